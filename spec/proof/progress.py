"""Two facts about an arriving AppendEntries, which the proof of Raft's progress takes from safety.

That proof (`model_check.proof.progress`) looks at one server at a time, which cannot know, for
example, that no other server leads its term. So it assumes these facts. They are proved here from
the invariants of the cluster, as *obligations* for a solver.
"""

from collections.abc import Iterator

from spec.proof.actions.action import DELIVERY, MESSAGE, RECEIVED, SERVER
from spec.proof.induction import Obligation
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.logic.formulas import And, Distinct, Equal, Implies
from spec.proof.state import PRE
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    LEADER,
    kind,
    message_term,
    prev_log_index,
    prev_log_term,
    source,
)

_SENDER = source(MESSAGE)
_TERM = message_term(MESSAGE)
_PREVIOUS = prev_log_index(MESSAGE)
_IS_ACKNOWLEDGED = And(
    Equal(PRE.current_term(_SENDER), _TERM),
    _PREVIOUS >= 1,
    PRE.acknowledged_index(_SENDER, SERVER) >= _PREVIOUS,
)
_FACTS = {
    "request-has-no-rival": (
        Implies(Equal(PRE.current_term(SERVER), _TERM), Distinct(PRE.role(SERVER), LEADER)),
        ("append-entries-are-from-leaders", "leaders-are-recorded", "one-leader-per-term"),
    ),
    "acknowledged-entry-matches": (
        Implies(_IS_ACKNOWLEDGED, PRE.log(SERVER).has_term(_PREVIOUS, prev_log_term(MESSAGE))),
        (
            "received-acknowledgements-are-matched",
            "matches-are-in-leader-log",
            "matches-last-for-their-term",
            "append-entries-match-leader-log",
        ),
    ),
}
"""By name: each fact, and the invariants and consequences from which it follows."""


def progress_obligations() -> Iterator[Obligation]:
    """The obligations that the facts hold when a peer's request of a current term arrives."""
    invariants = {each.name: each for each in (*INVARIANTS, *CONSEQUENCES)}
    is_request = And(RECEIVED, Equal(kind(MESSAGE), APPEND_ENTRIES), Distinct(_SENDER, SERVER))
    is_current = And(is_request, PRE.current_term(SERVER) <= _TERM)
    for name, (fact, needed) in _FACTS.items():
        known = {"delivery": DELIVERY, **{it: invariants[it].formula(PRE) for it in needed}}
        yield Obligation("lemma", name, "", 0, known, Implies(is_current, fact))
