"""Lemmas for the proof of safety, for a Raft whose configurations take effect when applied.

A leader then counts by voters that may be older than the last in its log. These lemmas bound that
lag, for any step that obeys the rules. The *effective* index is the one as of which the members are
in force.

No rule says directly that a leader's voters are at most one change behind its log. That follows by
an induction over the steps of one server. It is so when the server is elected, and MEMBERS-ONE
keeps it so. A new server is no leader, and a crash either changes nothing or leaves a follower.
"""

from dataclasses import replace

from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.extended.vocabulary import ON_APPLY
from spec.proof.lemma import Lemma, LemmaProof, lemma
from spec.proof.logic.formulas import And, Equal, Expr, If, Implies, Max, Min, Not
from spec.proof.vocabulary import LEADER

_STEP = ANY_EXTENDED_STEP
_OLD = _STEP.before.log
_NEW = _STEP.after.log
# Two views of the step, by which formulas about a log speak of the old one or of the new one.
_BEFORE = replace(_STEP, after=_STEP.before, members_after=_STEP.members_before)
_AFTER = replace(_STEP, before=_STEP.after, effective_before=_STEP.effective_after)

_WHILE_LEADING = Max(_STEP.effective_before, _NEW.base)
_WHEN_ELECTED = Min(_STEP.effective_after, Max(_STEP.before.commit_index, _NEW.base))
WITHIN_STEP = If(_STEP.leads, _WHILE_LEADING, _WHEN_ELECTED)
"""The effective index of the step's actions. It is committed before the step commits anything."""

LEADER_MIGHT_COUNT = Implies(Equal(_STEP.before.role, LEADER), _BEFORE.may_count)
"""The induction hypothesis: `leaders_may_count` of the step before."""


@lemma("Int", by_induction=True)
def leaders_keep_members(index: Expr) -> LemmaProof:
    """While a server leads, the members as of its old entries stay the same."""

    def stay(i: Expr) -> Expr:
        return Equal(_STEP.members_after(i), _STEP.members_before(i))

    is_entry = _NEW.base < index
    is_kept = Implies(is_entry, _NEW.has(index, _OLD.at(index)))
    return LemmaProof(
        given=And(ON_APPLY, _STEP.leads, _NEW.base <= index, index <= _OLD.length),
        steps={
            "keeps-entry": And(_OLD.base <= _NEW.base, is_kept),
            "before": If(is_entry, stay(index - 1), stay(index)),
        },
        shows=And(is_kept, stay(index)),
    )


@lemma("Int", by_induction=True)
def winners_keep_members(index: Expr) -> LemmaProof:
    """The entries that take effect in the step of an election name no members."""

    def stay(i: Expr) -> Expr:
        return Equal(_STEP.members_after(i), _STEP.members_after(_WHEN_ELECTED))

    is_new = And(index >= _WHEN_ELECTED, index <= _STEP.effective_after)
    return LemmaProof(
        given=And(ON_APPLY, _STEP.becomes_leader, is_new),
        steps={"before": Implies(index > _WHEN_ELECTED, stay(index - 1))},
        shows=stay(index),
    )


@lemma("Int", "Int")
def leaders_add_no_second_change(first: Expr, second: Expr) -> LemmaProof:
    """A leader's log has no two changes after the index that was effective before the step."""
    are_two = And(first < second, *map(_STEP.changes_voters, (first, second)))
    are_old = And(*map(_BEFORE.changes_voters, (first, second)))
    return LemmaProof(
        given=And(ON_APPLY, _STEP.leads, are_two),
        steps={
            "old-changes-stay": Implies(second <= _OLD.length, are_old),
            "new-change-waits": Implies(_OLD.length < second, first <= _STEP.effective_before),
        },
        shows=first <= _STEP.effective_before,
    )


@lemma()
def leaders_may_count() -> LemmaProof:
    """A leader may count by its voters after the step; unless it restarts, also by those within
    the step. A read may be confirmed by either."""
    within = replace(_AFTER, effective_before=WITHIN_STEP)
    grows = Implies(_STEP.leads, And(_OLD.length <= _NEW.length, _OLD.base <= _NEW.base))
    is_recent = And(_NEW.length >= WITHIN_STEP, _STEP.has_one_change_after(WITHIN_STEP))
    return LemmaProof(
        given=And(ON_APPLY, Equal(_STEP.after.role, LEADER)),
        steps={"log-grows": grows, "is-recent": is_recent},
        shows=And(
            grows,
            is_recent,
            _AFTER.may_count,
            Implies(Not(_STEP.event.is_restart), within.may_count),
        ),
    )


STEP_LEMMAS: tuple[Lemma, ...] = (
    leaders_keep_members,
    winners_keep_members,
    leaders_add_no_second_change,
    leaders_may_count,
)
"""Each is proved from the hypotheses of the step and the lemmas before it."""
