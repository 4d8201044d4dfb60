"""The transitions of the proof's model for an asynchronous disk: a write is submitted, a write is
completed, or a message that has waited leaves its server.

Each function returns an `ExtendedAction` (`action`): formulas for that change at ``SERVER``, from
the cluster's state ``PRE``. An entry is *overruled* once a later leader has been elected without
it. The invariants protect an acknowledged entry only until then.
"""

from dataclasses import replace

from spec.proof.actions.action import SERVER, updated
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.actions.crash import common_entries_may_be_kept
from spec.proof.extended.actions.output import discarded_is_committed, disk_has_discarded
from spec.proof.extended.guards.disk import first_promised, vote_stored_with_term
from spec.proof.extended.invariants.disk import is_acknowledged_safely
from spec.proof.extended.own_step import UNCHANGED
from spec.proof.extended.state import PRE, WRITTEN_WITH_LOG
from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.extended.vocabulary import HAS_ASYNCHRONOUS_DISKS, holds, holds_base
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import (
    TRUE,
    And,
    Equal,
    Expr,
    If,
    Implies,
    Max,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.state import StateSymbol
from spec.proof.vocabulary import is_acknowledgement, match_index, message_term, source

_LOG = PRE.log(SERVER)
_DURABLE = PRE.durable(SERVER)
_LATEST = PRE.latest_write(SERVER)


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
        current = getattr(PRE, name)
        previous = getattr(PRE.as_written(_LATEST), name)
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
        replace(UNCHANGED, write=write),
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
    own = PRE.server(SERVER)
    step = submit().step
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
        UNCHANGED,
        replace(PRE, durable_write=updated(PRE.durable_write, write)),
        conditions={"is-outstanding": PRE.may_return_to(SERVER, write)},
    )


_MESSAGE = ANY_EXTENDED_STEP.leaving.message
_LEAVING = replace(ANY_EXTENDED_STEP.leaving, is_leaving=TRUE, made_in=PRE.made_in(_MESSAGE))
_RELEASE = replace(UNCHANGED, leaving=_LEAVING)


def release() -> ExtendedAction:
    """A message that the server has made since its last crash leaves it."""
    return ExtendedAction(
        "release",
        "lets a message leave",
        _RELEASE,
        replace(PRE, released=lambda m: Or(PRE.released(m), Equal(m, _MESSAGE))),
        ("VOTE-DURABLE", "VOTE-REQUEST-DURABLE", "ACK-DURABLE", "synchronous-is-durable"),
        lambda step: {"first-unwritten": step.defines_first_unwritten},
        {"was-made": And(PRE.sent(_MESSAGE), Equal(source(_MESSAGE), SERVER))},
        (*disk_has_discarded(), *discarded_is_committed(), _acknowledges_safely),
    )


@lemma("Int")
def _acknowledges_safely(index: Expr) -> LemmaProof:
    """An acknowledged entry that is neither committed nor overruled is still in memory. So it has
    not been replaced, and ACK-DURABLE asks for it on the disk, unless a later leader's log is."""
    made = _LEAVING.made_in.log
    disk = _DURABLE.log
    term = message_term(_MESSAGE)
    leader = PRE.leader_log(term)
    known = Max(PRE.log_base(SERVER), PRE.received_leader_commit(SERVER))
    is_uncommitted = PRE.committed_index(term) < index
    is_later = term < disk.last_term
    # An open entry is one that its leader may yet count. If the disk's log ends in a later term,
    # that log has it. Otherwise ACK-DURABLE compares the disk with the log ``made``.
    is_open = And(holds(leader, term, index), is_uncommitted, Not(PRE.overruled(term, index)))
    is_compared = And(is_open, HAS_ASYNCHRONOUS_DISKS, disk.base < index, Not(is_later))
    is_written = And(holds_base(disk, made), index < _LEAVING.first_unwritten)
    is_durable = holds(disk.whole, term, index)
    is_current = Equal(term, PRE.current_term(SERVER))
    return LemmaProof(
        given=And(
            Not(PRE.released(_MESSAGE)),
            is_acknowledgement(_MESSAGE),
            expr_of(1) <= index,
            index <= match_index(_MESSAGE),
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
            "made-holds-base": Implies(is_compared, holds_base(made, disk)),
            "is-not-known": Implies(And(is_open, is_current), known < index),
            "is-not-promised": Implies(is_compared, index < first_promised(_RELEASE)),
            "is-written": Implies(is_compared, is_written),
            "later-is-created": Implies(
                And(is_open, is_later), PRE.is_created(disk.last_term, disk.length)
            ),
            "later-log-has-it": Implies(And(is_open, is_later), is_durable),
            "is-durable": Implies(is_open, is_durable),
        },
        shows=is_acknowledged_safely(PRE, SERVER, term, index),
    )
