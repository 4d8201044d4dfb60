"""Proves that a log index and a term identify one request of a client.

The proof of the *core*, raft-ref's own Raft, looks at one server at a time, and assumes this of the
cluster. Here it is derived from the invariants of Raft's safety, as *obligations*: formulas that
``raft-ref prove`` gives to an SMT solver.

An entry is *created* when the leader of its term appends it. The obligations say:

- An index and a term beyond a leader's log belong to no created entry.
- Only a leader that appends creates an entry, and it stays the only one of its index and term.
- Every entry in a log, and every entry that is applied, was created.

The proof of the core adds that a leader creates an entry with a command only for a request, and
names it in its answer. So an entry that is applied with that index and term is the request's, and
no other entry is. A request that is refused has no entry in any log.

Like those of `spec.proof.received`, the obligations follow from the invariants.
"""

from collections.abc import Iterator, Mapping

from spec.proof.actions.action import SERVER
from spec.proof.established import established
from spec.proof.induction import Obligation
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Not
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.state import ClusterState
from spec.proof.vocabulary import LEADER, entry_term

_OF_LEADERS = (
    *("leader-logs-are-recorded", "leaders-are-recorded", "leader-of-term-was-leader"),
    *("leader", "only-appends", "no-other-leader", "log-is-recorded"),
)
_NEEDED: Mapping[str, tuple[str, ...]] = {
    "later-indexes-are-unused": ("leader-logs-are-recorded", "leaders-are-recorded"),
    "held-entries-were-created": ("logs-have-leader-prefixes",),
    "applied-entries-were-created": (
        *("applied-is-committed", "leader-logs-have-leader-prefixes"),
        *("committed-is-on-majority", "committed-index-is-counted"),
    ),
    "entries-stay-created": _OF_LEADERS,
    "only-leaders-create-entries": (*_OF_LEADERS, "logs-have-leader-prefixes"),
}
"""By statement: the hypotheses from which it follows, where a proof has them."""


def _is_created(state: ClusterState, index: Expr, entry: Expr) -> Expr:
    term = entry_term(entry)
    return And(state.has_leader(term), state.leader_log(term).has(index, entry))


def _of_states(state: ClusterState) -> dict[str, Expr]:
    def is_unused(n: Expr, i: Expr, e: Expr) -> Expr:
        return Implies(_is_beyond_leader_log(state, n, i, e), Not(_is_created(state, i, e)))

    def was_created(n: Expr, i: Expr) -> Expr:
        return Implies(state.log(n).covers(i), _is_created(state, i, state.log_entry(n, i)))

    return {
        "later-indexes-are-unused": ForAll(("Node", "Int", "Entry"), is_unused),
        "held-entries-were-created": ForAll(("Node", "Int"), was_created),
        "applied-entries-were-created": ForAll(
            ("Int", "Entry"), lambda i, e: Implies(state.applied(i, e), _is_created(state, i, e))
        ),
    }


def _is_beyond_leader_log(state: ClusterState, server: Expr, index: Expr, entry: Expr) -> Expr:
    leads = Equal(state.role(server), LEADER)
    is_of_term = Equal(state.current_term(server), entry_term(entry))
    return And(leads, is_of_term, state.log_length(server) < index)


def _of_actions(pre: ClusterState, post: ClusterState) -> dict[str, Expr]:
    def stays(i: Expr, e: Expr) -> Expr:
        return Implies(_is_created(pre, i, e), _is_created(post, i, e))

    def is_appended(i: Expr, e: Expr) -> Expr:
        appends = And(_is_beyond_leader_log(pre, SERVER, i, e), post.log(SERVER).has(i, e))
        return Implies(And(_is_created(post, i, e), Not(_is_created(pre, i, e))), appends)

    def created(state: ClusterState) -> Expr:
        return ForAll(("Int", "Entry"), lambda i, e: _is_created(state, i, e))

    if is_alpha_equivalent(created(pre), created(post)):
        return {}
    return {
        "entries-stay-created": ForAll(("Int", "Entry"), stays),
        "only-leaders-create-entries": ForAll(("Int", "Entry"), is_appended),
    }


def client_obligations(*, with_changes: bool) -> Iterator[Obligation]:
    """Those for `spec.proof`; ``with_changes``, also those for `spec.proof.extended`."""
    for theory in established(with_changes=with_changes):
        for name, goal in _of_states(theory.pre).items():
            yield theory.obligation("lemma", name, "", goal, {}, _NEEDED[name])
        for action in theory.actions:
            for name, goal in _of_actions(theory.pre, action.post).items():
                yield theory.obligation(
                    "lemma", name, action.name, goal, action.known, _NEEDED[name]
                )
