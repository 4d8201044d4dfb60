"""Actions of the disk: a write is submitted or completed, a message leaves, the server crashes."""

from __future__ import annotations

from dataclasses import replace

from spec.proof.actions import read
from spec.proof.actions.action import SERVER, step_to, updated
from spec.proof.extended.actions.action import ExtendedAction, with_disk
from spec.proof.extended.actions.output import discarded_is_committed, disk_has_discarded
from spec.proof.extended.guards.disk import first_promised, vote_stored_with_term
from spec.proof.extended.invariants.disk import is_acknowledged_safely
from spec.proof.extended.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.extended.state import PRE, WRITTEN, WRITTEN_WITH_LOG, extended_post
from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.extended.vocabulary import (
    HAS_ASYNCHRONOUS_DISKS,
    agree_up_to,
    hold_bases,
    holds,
    holds_base,
)
from spec.proof.logic.formulas import (
    TRUE,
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
from spec.proof.vocabulary import (
    FOLLOWER,
    entry_term,
    is_acknowledgement,
    match_index,
    message_term,
    source,
)

_UNCHANGED = with_disk(step_to(PRE.server(SERVER)))
_LOG, _DURABLE = PRE.log(SERVER), PRE.durable(SERVER)
_COMPLETED, _LATEST = PRE.durable_write(SERVER), PRE.latest_write(SERVER)


def submit() -> ExtendedAction:
    """A write is submitted: a term and a vote, and the log as the server has it or no log.

    A write of the whole persistent state is always allowed. So a synchronous disk, and a crash that
    loses nothing, are this action and `complete`.
    """
    write = replace(
        ANY_EXTENDED_STEP.write, is_submitted=TRUE, previous=PRE.written(SERVER, _LATEST)
    )

    def written(name: str, stored: StateSymbol) -> StateSymbol:
        old = getattr(PRE, f"written_{name}")
        return lambda n, w, *index: If(
            And(Equal(n, SERVER), Equal(w, _LATEST + 1)), stored(*index), old(n, w, *index)
        )

    def with_log(name: str) -> StateSymbol:
        current, previous = getattr(PRE, name), getattr(PRE.as_written(_LATEST), name)
        return lambda *index: If(
            write.stores_log, current(SERVER, *index), previous(SERVER, *index)
        )

    stored: dict[str, StateSymbol] = {
        "current_term": lambda: write.term,
        "has_voted": lambda: write.has_voted,
        "voted_for": lambda: write.voted_for,
        **{name: with_log(name) for name in WRITTEN_WITH_LOG},
    }
    return ExtendedAction(
        "submit",
        "submits a write",
        replace(_UNCHANGED, write=write),
        replace(
            PRE,
            latest_write=updated(PRE.latest_write, _LATEST + 1),
            **{f"written_{name}": written(name, value) for name, value in stored.items()},
        ),
        ("VOTE-STORED-WITH-TERM", "log-is-stored-with-term"),
    )


def enabling_lemmas() -> tuple[Lemma, ...]:
    """Lemmas that no invariant needs. They show that the actions allow what disks do: `submit` may
    always store the term and the vote that a server has, and `common_entries_may_be_kept`."""
    own, step = PRE.server(SERVER), submit().step
    write = replace(
        step.write, term=own.current_term, has_voted=own.has_voted, voted_for=own.voted_for
    )
    is_allowed = vote_stored_with_term(replace(step, write=write))
    return (*plain({"whole-write-is-allowed": is_allowed}), common_entries_may_be_kept)


def complete() -> ExtendedAction:
    """The disk completes the outstanding writes up to one of them."""
    write = constant("completed_write", "Int")
    return ExtendedAction(
        "complete",
        "has writes completed",
        _UNCHANGED,
        replace(PRE, durable_write=updated(PRE.durable_write, write)),
        conditions={"is-outstanding": PRE.may_return_to(SERVER, write)},
    )


def release() -> ExtendedAction:
    """A message that the server has made since its last crash leaves it."""
    message = ANY_EXTENDED_STEP.leaving.message
    leaving = replace(ANY_EXTENDED_STEP.leaving, is_leaving=TRUE, made_in=PRE.made_in(message))
    step, made, term = (
        replace(_UNCHANGED, leaving=leaving),
        leaving.made_in.log,
        message_term(message),
    )

    @lemma("Int")
    def acknowledges_safely(index: Expr) -> LemmaProof:
        """An acknowledged entry that is neither committed nor overruled is still in memory. So it
        has not been replaced, and ACK-DURABLE asks for it on the disk."""
        leader, base = PRE.leader_log(term), _DURABLE.log.base
        is_open = And(
            holds(leader, term, index),
            PRE.committed_index(term) < index,
            Not(PRE.overruled(term, index)),
        )
        is_durable, is_later = holds(_DURABLE.log.whole, term, index), term < _DURABLE.log.last_term
        is_compared = And(is_open, HAS_ASYNCHRONOUS_DISKS, base < index, Not(is_later))
        known = Max(PRE.log_base(SERVER), PRE.received_leader_commit(SERVER))
        return LemmaProof(
            given=And(
                Not(PRE.released(message)),
                is_acknowledgement(message),
                expr_of(1) <= index,
                index <= match_index(message),
            ),
            steps={
                "is-matched": And(
                    PRE.matched(SERVER, term, index), PRE.has_leader(term), leader.covers(index)
                ),
                "is-in-memory": Implies(
                    is_open, And(holds(_LOG, term, index), _LOG.has_prefix(leader, index))
                ),
                "was-made-with-it": Implies(
                    is_open, And(made.base < index, made.whole.has_prefix(leader, index))
                ),
                "made-holds-base": Implies(is_compared, holds_base(made, _DURABLE.log)),
                "is-not-known": Implies(
                    And(is_open, Equal(term, PRE.current_term(SERVER))), known < index
                ),
                "is-not-promised": Implies(is_compared, index < first_promised(step)),
                "is-written": Implies(
                    is_compared,
                    And(holds_base(_DURABLE.log, made), index < leaving.first_unwritten),
                ),
                "later-is-created": Implies(
                    And(is_open, is_later),
                    PRE.is_created(_DURABLE.log.last_term, _DURABLE.log.length),
                ),
                "later-log-has-it": Implies(And(is_open, is_later), is_durable),
                "is-durable": Implies(is_open, is_durable),
            },
            shows=is_acknowledged_safely(PRE, SERVER, term, index),
        )

    return ExtendedAction(
        "release",
        "lets a message leave",
        step,
        replace(PRE, released=lambda m: Or(PRE.released(m), Equal(m, message))),
        (
            "VOTE-DURABLE",
            "VOTE-REQUEST-DURABLE",
            "ACK-DURABLE",
            "synchronous-is-durable",
        ),
        lambda step: {"first-unwritten": step.defines_first_unwritten},
        {"was-made": And(PRE.sent(message), Equal(source(message), SERVER))},
        (*disk_has_discarded(), *discarded_is_committed(), acknowledges_safely),
    )


def crash() -> ExtendedAction:
    """The server returns to its durable state as a follower, as in `MonitorState.after_crash`.
    Outstanding writes and waiting messages are lost. Its restart is then an ordinary step.

    It may keep its commit index, and what it has applied or confirmed, as far as its disk has its
    log. If it loses its term, it keeps as confirmed only what that of the disk had confirmed.

    One condition goes beyond the rules: a server that loses its term also forgets the commits that
    it has learnt of since it submitted its durable log. A leader of a term in between might
    otherwise overwrite entries that the server still takes for committed.
    """
    kept, confirmed = constant("kept_index", "Int"), constant("kept_confirmed_index", "Int")
    term, stored = _DURABLE.current_term, PRE.as_written(_COMPLETED)
    keeps_term, known = Equal(term, PRE.current_term(SERVER)), stored.known_index(SERVER)

    def restored(name: str) -> StateSymbol:
        old, new = getattr(PRE, name), getattr(stored, name)
        return lambda n, *index: If(Equal(n, SERVER), new(SERVER, *index), old(n, *index))

    def up_to_kept(part: StateSymbol) -> Expr:
        return If(kept < part(SERVER), kept, part(SERVER))

    def of_term(name: str) -> StateSymbol:
        old = getattr(PRE, name)
        return lambda n, *m: If(And(Equal(n, SERVER), Not(keeps_term)), 0, old(n, *m))

    def stays_matched(t: Expr, i: Expr) -> Expr:
        is_durable = And(t <= term, _DURABLE.log.whole.has(i, PRE.leader_entry(t, i)))
        return And(PRE.matched(SERVER, t, i), is_durable)

    numbers = ("acknowledged_index", "received_leader_commit", "led_commit_index")
    rounds = ("sent_round", "received_round", "acknowledged_round")
    post = replace(
        extended_post(read.forget().post, **{name: restored(name) for name in WRITTEN}),
        **{name: of_term(name) for name in (*numbers, *rounds)},
    )
    post = replace(
        post,
        role=updated(PRE.role, FOLLOWER),
        latest_write=updated(PRE.latest_write, _COMPLETED),
        commit_index=updated(PRE.commit_index, up_to_kept(PRE.commit_index)),
        ever_applied=updated(PRE.ever_applied, up_to_kept(PRE.ever_applied)),
        known_index=updated(PRE.known_index, Max(known, up_to_kept(PRE.known_index))),
        commit_term=updated(
            PRE.commit_term, If(keeps_term, PRE.commit_term(SERVER), stored.commit_term(SERVER))
        ),
        confirmed_index=updated(
            PRE.confirmed_index, If(keeps_term, up_to_kept(PRE.confirmed_index), confirmed)
        ),
        votes_granted=lambda n, m: And(
            PRE.votes_granted(n, m), Or(Distinct(n, SERVER), keeps_term)
        ),
        sent=lambda m: And(PRE.sent(m), Or(PRE.released(m), Distinct(source(m), SERVER))),
        voted=lambda n, t, c: And(
            PRE.voted(n, t, c), Or(Distinct(n, SERVER), _DURABLE.keeps_vote(t, c))
        ),
        matched=lambda n, t, i: If(Equal(n, SERVER), stays_matched(t, i), PRE.matched(n, t, i)),
    )
    was_confirmed = ForAll(
        ("Int",), lambda i: Implies(And(expr_of(1) <= i, i <= confirmed), stays_matched(term, i))
    )
    conditions = {
        "disk-has-kept-entries": And(
            kept <= _LOG.length, _DURABLE.log.whole.has_prefix(_LOG, kept)
        ),
        "disk-has-confirmed-entries": Or(keeps_term, was_confirmed),
        "commits-are-lost-with-term": Or(keeps_term, kept <= known),
    }

    @lemma("Int", "Int")
    def disk_has_prefix(led: Expr, index: Expr) -> LemmaProof:
        log, leader = _DURABLE.log.whole, PRE.leader_log(led)
        return LemmaProof(
            given=And(PRE.has_leader(led), leader.covers(index), log.has(index, leader.at(index))),
            shows=log.has_prefix(leader, index),
        )

    return ExtendedAction(
        "crash", "crashes", _UNCHANGED, post, conditions=conditions, lemmas=(disk_has_prefix,)
    )


@lemma("Int")
def common_entries_may_be_kept(index: Expr) -> LemmaProof:
    """`crash` lets a server keep all up to the last index that its log has in common with its
    durable log, as a monitor does."""
    log, durable = PRE.server(SERVER).log, _DURABLE.log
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
