"""Why an index and a term can stand for one request of a client, as obligations.

An entry is *created* when the leader of its term appends it. The obligations say:

- An index and a term beyond a leader's log belong to no created entry.
- Only a leader that appends creates an entry, and it stays the only one of its index and term.
- Every entry in a log, and every entry that is applied, was created.

The proof of the core adds that a leader creates an entry with a command only for a request, and
names it in its answer. So an entry that is applied with that index and term is the request's, and
no other entry is. A request that is refused has no entry in any log.

Like those of `spec.proof.received`, the obligations follow from the invariants.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from spec.proof.actions import ACTIONS
from spec.proof.actions.action import SERVER
from spec.proof.extended import state as extended_state
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.consequences import EXTENDED_CONSEQUENCES
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.obligations import ExtendedObligation
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Not
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.obligations import Obligation
from spec.proof.state import PRE, ClusterState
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
    known = {each.name: each.formula(PRE) for each in (*INVARIANTS, *CONSEQUENCES)}
    yield from _obligations(Obligation, "", known, _of_states(PRE))
    for action in ACTIONS:
        usable = {**known, **action.hypotheses(), **action.lemmas}
        yield from _obligations(Obligation, action.name, usable, _of_actions(PRE, action.post))
    if not with_changes:
        return
    pre = extended_state.PRE
    known = {each.name: each.formula(pre) for each in EXTENDED_INVARIANTS}
    known |= {each.name: each.formula for each in EXTENDED_CONSEQUENCES}
    yield from _obligations(ExtendedObligation, "", known, _of_states(pre))
    for own in EXTENDED_ACTIONS:
        if goals := _of_actions(pre, own.post):
            usable = {**known, **own.hypotheses, **{it.name: it.formula for it in own.lemmas}}
            yield from _obligations(ExtendedObligation, own.name, usable, goals)


def _obligations(
    kind: type[Obligation], action: str, known: dict[str, Expr], goals: dict[str, Expr]
) -> Iterator[Obligation]:
    for name, goal in goals.items():
        needed = {each: known[each] for each in _NEEDED[name] if each in known}
        yield kind("lemma", name, action, 0, needed, goal)
