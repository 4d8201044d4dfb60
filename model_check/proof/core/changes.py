"""Relates the abstract proof of Raft with membership changes to one symbolic step of the real code.

`spec.proof.extended` states its rules over abstract symbols, such as "the voters in force at this
server". `step_translation` says what each symbol means in terms of the core's own fields, so that
`goals` can ask a solver whether the code obeys those rules. `translation` does the same for fixed
members.

The disk is synchronous in such a step; `disks` reduces an asynchronous disk to that case.
"""

from collections.abc import Callable
from functools import cache, partial

from model_check.proof.core.configurations import (
    NOBODY,
    all_voting,
    are_same_entries,
    is_configuration,
    members_in,
    named_or,
)
from model_check.proof.core.translation import (
    SAME_ENTRIES,
    Meanings,
    StepTranslation,
    constants,
    of_step,
)
from model_check.proof.core.views import ConfigView, ServerView, part, term
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym
from model_check.proof.interpreter.values import SymObject, SymValue, lifted
from raft_ref.types import Members
from spec.extensions.membership import rules
from spec.proof.extended import vocabulary
from spec.proof.extended.own_step import EFFECTIVE
from spec.proof.extended.step import ANY_EXTENDED_STEP, SymbolicWrite
from spec.proof.extended.step_lemmas import WITHIN_STEP
from spec.proof.logic import formulas
from spec.proof.vocabulary import LEADER

_STEP = ANY_EXTENDED_STEP
_ANY_INDEX = formulas.constant("index", "Int")

COUNTS_AS_BEFORE = formulas.Implies(
    formulas.And(vocabulary.ON_APPLY, formulas.Equal(_STEP.after.role, LEADER)),
    formulas.Equal(WITHIN_STEP, _STEP.effective_before),
)
"""The goal which lets the actions of a leader's step count by the effective index before it."""


def step_translation(
    config: ConfigView,
    before: ServerView,
    event: SymObject | None,
    after: ServerView,
    *,
    is_exact: bool = False,
) -> StepTranslation:
    """The symbols of a step, but for its evidence and its output. Proofs hold either way; a model
    says which configurations are equal only if it ``is_exact``."""
    if not config.may_change:
        return of_step(config, before, event, after, {})

    def named_in(owner: SymObject) -> SymValue:
        return named_or(owner.fields.get("members"), all_voting(config))

    values = {
        vocabulary.HAS_ASYNCHRONOUS_DISKS: FALSE,
        vocabulary.CHANGES_MEMBERS: TRUE,
        vocabulary.ON_APPLY: config.on_apply,
        _STEP.effective_before: before.applied,
        _STEP.effective_after: after.applied,
        EFFECTIVE: before.applied,  # see `COUNTS_AS_BEFORE`
    }
    meanings: Meanings = {
        **constants(values),
        vocabulary.is_configuration.name: is_configuration,
        vocabulary.entry_members.name: named_in,
        vocabulary.sent_members.name: named_in,
        vocabulary.voters_of.name: _voters_of,
        vocabulary.are_adjacent.name: partial(by_rule, rules.are_adjacent),
        vocabulary.is_direct_change.name: partial(by_rule, rules.is_direct_change),
        _STEP.members_before(_ANY_INDEX).head: cache(partial(members_in, config, before.log)),
        _STEP.members_after(_ANY_INDEX).head: cache(partial(members_in, config, after.log)),
        **({} if is_exact else {SAME_ENTRIES: are_same_entries}),
    }
    step = of_step(config, before, event, after, meanings)
    # On a synchronous disk, the step's write holds the whole new state, and is durable at once.
    stored = _STEP.after
    vote = stored.has_voted, stored.voted_for
    whole = SymbolicWrite(formulas.TRUE, _STEP.before, stored.current_term, *vote, formulas.TRUE)
    return step.extended({**step.paired(_STEP.durable, stored), **step.paired(_STEP.write, whole)})


def _voters_of(members: SymValue) -> SymValue:
    halves = {name: part(members, name) for name in ("voters", "outgoing")}
    return SymObject(Members, {**halves, "learners": NOBODY})


def by_rule(relation: Callable[[Members, Members], bool], old: SymValue, new: SymValue) -> Sym:
    """A relation between configurations, from the source of the rule that defines it."""
    machine = new_machine()
    holds = term(machine.call(lifted(relation), old, new))
    assert not machine.mishaps
    return holds
