"""The transition in which a leader appends commands or configurations, in the extended proof.

It builds on `spec.proof.actions.log.propose`, for ``SERVER`` in the cluster's state ``PRE``. For
each new entry, *ghost variables* record its members, and the *settled* entry: the last that the
leader had committed by then. The *lemmas*, small claims that solvers prove in turn, show that a
change of the voters waits until the one before it is settled (§6).
"""

from dataclasses import replace

from spec.proof.actions import log
from spec.proof.actions.action import SERVER
from spec.proof.actions.log import NEW_LOG
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.actions.log import changing_entries, new_members
from spec.proof.extended.in_force import SETTLED
from spec.proof.extended.invariants.members import is_orderly_change
from spec.proof.extended.own_step import own_members
from spec.proof.extended.state import PRE
from spec.proof.extended.vocabulary import CHANGES_MEMBERS, holds
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    If,
    Implies,
    Not,
    Or,
    expr_of,
)
from spec.proof.vocabulary import entry_term

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)
_BASE = PRE.log_base(SERVER)

_ACTION = changing_entries(
    log.propose(),
    "LEADER-APPEND-ONLY",
    "LEADER-ENTRY-TERM",
    "MEMBERS-ADJACENT",
    "MEMBERS-ONE",
    "MEMBERS-OWN-TERM",
)
_STEP = _ACTION.step


def _is_new(term: Expr, index: Expr) -> Expr:
    return And(Equal(term, _TERM), _LOG.length < index)


_POST = replace(
    _ACTION.post,
    created_members=lambda t, i: If(_is_new(t, i), new_members(i), PRE.created_members(t, i)),
    settled_index=lambda t, i: If(_is_new(t, i), SETTLED, PRE.settled_index(t, i)),
)


def propose() -> ExtendedAction:
    """A leader appends entries. Each is recorded with its members, and with the settled entry."""
    lemmas = (
        *_ACTION.lemmas,
        *_entry_lemmas(),
        _old_members_stay,
        *_member_lemmas(),
        *_settled_lemmas(),
        _new_changes_are_orderly,
        _old_changes_stay_orderly,
    )
    action = _ACTION.requiring("effective-is-committed", lambda step: step.effective_is_committed)
    return replace(action, post=_POST, lemmas=lemmas)


def _entry_lemmas() -> tuple[Lemma, ...]:
    """The log is the one recorded for the term, and grows by entries of that term."""
    leader = PRE.leader_log(_TERM)
    is_recorded = And(
        PRE.has_leader(_TERM),
        Equal(_LOG.length, leader.length),
        _LOG.has_prefix(leader, _LOG.length),
        _LOG.length <= NEW_LOG.length,
    )

    def is_own(i: Expr) -> Expr:
        return Implies(And(_LOG.length < i, i <= NEW_LOG.length), holds(NEW_LOG, _TERM, i))

    return plain({"log-is-recorded": is_recorded, "new-entries-are-own": ForAll(("Int",), is_own)})


@lemma("Int", by_induction=True)
def _old_members_stay(index: Expr) -> LemmaProof:
    """The members that the log defines as of an old entry do not change."""
    before = index - 1
    return LemmaProof(
        given=And(index >= _BASE, index <= _LOG.length),
        steps={"before": Implies(index > _BASE, Equal(new_members(before), own_members(before)))},
        shows=Equal(new_members(index), own_members(index)),
    )


def _member_lemmas() -> tuple[Lemma, ...]:
    """The recorded members are those that the new log defines, and earlier records stay."""

    def is_recorded(i: Expr) -> Expr:
        is_in_log = And(i >= _BASE, i <= NEW_LOG.length)
        return Implies(is_in_log, Equal(_POST.members_in(NEW_LOG, i), new_members(i)))

    def is_unchanged(t: Expr, i: Expr) -> Expr:
        old, new = PRE.leader_log(t), _POST.leader_log(t)
        is_same = Equal(_POST.members_in(new, i), PRE.members_in(old, i))
        return Implies(And(PRE.has_leader(t), i <= old.length), is_same)

    return plain(
        {
            "members-are-recorded": ForAll(("Int",), is_recorded),
            "recorded-members-stay": ForAll(("Int", "Int"), is_unchanged),
        }
    )


def _settled_lemmas() -> tuple[Lemma, ...]:
    """The settled entry was counted, and covers the index by which the rules judge a change."""
    is_counted = And(
        expr_of(0) <= _BASE,
        _STEP.settled_index <= SETTLED,
        _LOG.length >= SETTLED,
        Or(Equal(SETTLED, 0), PRE.is_counted(entry_term(_LOG.at(SETTLED)), SETTLED)),
    )
    has_committed = _STEP.before.log.has_term(_STEP.settled_index, _TERM)
    is_own = Or(Not(has_committed), holds(_LOG, _TERM, SETTLED))
    return plain({"settled-is-counted": is_counted, "settled-is-own": is_own})


@lemma("Int")
def _new_changes_are_orderly(index: Expr) -> LemmaProof:
    """A new entry that changes the voters is a configuration, so the rules on members bind it."""
    old, new = (_POST.leader_voters(_TERM, each) for each in (index - 1, index))
    return LemmaProof(
        given=And(_LOG.length < index, index <= NEW_LOG.length),
        steps={
            "has-voters": And(
                Equal(old, _STEP.voters_at(index - 1)), Equal(new, _STEP.voters_at(index))
            ),
            "is-configuration": Implies(
                Distinct(old, new), And(CHANGES_MEMBERS, _STEP.appends_configuration(index))
            ),
        },
        shows=is_orderly_change(_POST, _TERM, index),
    )


@lemma("Int", "Int")
def _old_changes_stay_orderly(term: Expr, index: Expr) -> LemmaProof:
    """An earlier change keeps the voters before and after it."""

    def stays(i: Expr) -> Expr:
        return Equal(_POST.leader_voters(term, i), PRE.leader_voters(term, i))

    return LemmaProof(
        given=PRE.is_created(term, index),
        steps={
            "was-orderly": is_orderly_change(PRE, term, index),
            "voters-stay": And(stays(index - 1), stays(index)),
        },
        shows=is_orderly_change(_POST, term, index),
    )
