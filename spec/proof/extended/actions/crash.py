"""The transition of the proof's model in which a server with an asynchronous disk crashes.

It builds, as formulas, the cluster's state after ``SERVER`` has crashed in the state ``PRE``. The
server falls back to its last completed write. The *ghost variables*, which record history for the
invariants, must fall back with it: a vote that never reached the disk counts as never given.
"""

from dataclasses import replace

from spec.proof.actions import read
from spec.proof.actions.action import SERVER, updated
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.own_step import UNCHANGED
from spec.proof.extended.state import PRE, WRITTEN, ExtendedClusterState, extended_post
from spec.proof.extended.vocabulary import agree_up_to, hold_bases, holds
from spec.proof.lemma import LemmaProof, lemma
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    If,
    Implies,
    Max,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.state import StateSymbol
from spec.proof.vocabulary import FOLLOWER, entry_term, source

_LOG = PRE.log(SERVER)
_DURABLE = PRE.durable(SERVER)
_STORED = PRE.as_written(PRE.durable_write(SERVER))
_KEEPS_TERM = Equal(_DURABLE.current_term, PRE.current_term(SERVER))

_KEPT = constant("kept_index", "Int")
"""The index up to which the server keeps what it knows about its log."""
_CONFIRMED = constant("kept_confirmed_index", "Int")
"""The confirmed index of the term to which it returns, if that is an earlier one."""

_NUMBERS_OF_TERM = (
    "acknowledged_index",
    "received_leader_commit",
    "led_commit_index",
    "sent_round",
    "received_round",
    "acknowledged_round",
)
"""The evidence that is lost with the term."""


def crash() -> ExtendedAction:
    """The server returns to its durable state as a follower, as in `MonitorState.after_crash`.
    Outstanding writes and waiting messages are lost. Its restart is then an ordinary step.

    It may keep its commit index, and what it has applied or confirmed, as far as its disk has its
    log. If it loses its term, it keeps as confirmed only what that of the disk had confirmed.

    One condition goes beyond the rules: a server that loses its term also forgets the commits that
    it has learnt of since it submitted its durable log. A leader of a term in between might
    otherwise overwrite entries that the server still takes for committed.
    """
    was_confirmed = ForAll(
        ("Int",),
        lambda i: Implies(
            And(expr_of(1) <= i, i <= _CONFIRMED), _stays_matched(_DURABLE.current_term, i)
        ),
    )
    conditions = {
        "disk-has-kept-entries": And(
            _LOG.length >= _KEPT, _DURABLE.log.whole.has_prefix(_LOG, _KEPT)
        ),
        "disk-has-confirmed-entries": Or(_KEEPS_TERM, was_confirmed),
        "commits-are-lost-with-term": Or(_KEEPS_TERM, _STORED.known_index(SERVER) >= _KEPT),
    }
    post = _without_promises(_without_knowledge(_from_disk()))
    return ExtendedAction(
        "crash", "crashes", UNCHANGED, post, conditions=conditions, lemmas=(_disk_has_prefix,)
    )


def _from_disk() -> ExtendedClusterState:
    """The state in which the server is a follower with its durable state, and no write or read."""

    def restored(name: str) -> StateSymbol:
        old, new = getattr(PRE, name), getattr(_STORED, name)
        return lambda n, *index: If(Equal(n, SERVER), new(SERVER, *index), old(n, *index))

    return extended_post(
        read.forget().post,
        role=updated(PRE.role, FOLLOWER),
        latest_write=updated(PRE.latest_write, PRE.durable_write(SERVER)),
        **{name: restored(name) for name in WRITTEN},
    )


def _without_knowledge(state: ExtendedClusterState) -> ExtendedClusterState:
    """A state without what the server knew about a lost term and lost entries."""

    def up_to_kept(part: StateSymbol) -> Expr:
        return If(part(SERVER) > _KEPT, _KEPT, part(SERVER))

    def of_term(name: str) -> StateSymbol:
        old = getattr(PRE, name)
        return lambda n, *m: If(And(Equal(n, SERVER), Not(_KEEPS_TERM)), 0, old(n, *m))

    known = Max(_STORED.known_index(SERVER), up_to_kept(PRE.known_index))
    commit_term = If(_KEEPS_TERM, PRE.commit_term(SERVER), _STORED.commit_term(SERVER))
    confirmed = If(_KEEPS_TERM, up_to_kept(PRE.confirmed_index), _CONFIRMED)
    return replace(
        state,
        commit_index=updated(PRE.commit_index, up_to_kept(PRE.commit_index)),
        ever_applied=updated(PRE.ever_applied, up_to_kept(PRE.ever_applied)),
        known_index=updated(PRE.known_index, known),
        commit_term=updated(PRE.commit_term, commit_term),
        confirmed_index=updated(PRE.confirmed_index, confirmed),
        votes_granted=lambda n, m: And(
            PRE.votes_granted(n, m), Or(Distinct(n, SERVER), _KEEPS_TERM)
        ),
        **{name: of_term(name) for name in _NUMBERS_OF_TERM},
    )


def _without_promises(state: ExtendedClusterState) -> ExtendedClusterState:
    """A state without the server's waiting messages, and the votes and matches that its disk
    lacks."""
    return replace(
        state,
        sent=lambda m: And(PRE.sent(m), Or(PRE.released(m), Distinct(source(m), SERVER))),
        voted=lambda n, t, c: And(
            PRE.voted(n, t, c), Or(Distinct(n, SERVER), _DURABLE.keeps_vote(t, c))
        ),
        matched=lambda n, t, i: If(Equal(n, SERVER), _stays_matched(t, i), PRE.matched(n, t, i)),
    )


def _stays_matched(term: Expr, index: Expr) -> Expr:
    has_entry = _DURABLE.log.whole.has(index, PRE.leader_entry(term, index))
    return And(PRE.matched(SERVER, term, index), And(term <= _DURABLE.current_term, has_entry))


@lemma("Int", "Int")
def _disk_has_prefix(led: Expr, index: Expr) -> LemmaProof:
    """A disk that has an entry of a leader's log has all entries before it."""
    log = _DURABLE.log.whole
    leader = PRE.leader_log(led)
    return LemmaProof(
        given=And(PRE.has_leader(led), leader.covers(index), log.has(index, leader.at(index))),
        shows=log.has_prefix(leader, index),
    )


@lemma("Int")
def common_entries_may_be_kept(index: Expr) -> LemmaProof:
    """`crash` lets a server keep all up to the last index that its log has in common with its
    durable log, as a monitor does."""
    log = PRE.server(SERVER).log
    durable = _DURABLE.log
    base = Max(log.base, durable.base)
    return LemmaProof(
        given=agree_up_to(log, durable, index),
        steps={
            "have-bases": And(
                *(And(expr_of(0) <= it.base, it.base <= it.length) for it in (log, durable)),
                *(it.whole.has_term(it.base, it.base_term) for it in (log, durable)),
            ),
            "disk-has-discarded": _LOG.has_prefix(durable.whole, durable.base),
            "share-later-base": Implies(
                And(hold_bases(log, durable), expr_of(0) < base),
                holds(durable.whole, entry_term(log.at(base)), base),
            ),
        },
        shows=And(index <= log.length, durable.whole.has_prefix(_LOG, index)),
    )
