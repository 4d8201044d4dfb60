"""Guards are equivalent to rules on random steps."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from functools import cache

import pytest

from spec.observation.observed_step import ObservedStep
from spec.proof.guards import GUARDS, Guard
from spec.proof.logic.formulas import And, Expr, Not, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import APPEND_ENTRIES, REQUEST_VOTE
from spec.rules import RULES_BY_ID
from spec.rules.rule import Rule
from tests.support.guards import GUARDED, UNDEFINED, finite
from tests.support.random_steps import random_steps


@cache
def usual_steps() -> tuple[ObservedStep, ...]:
    return tuple(random_steps(0, 5000))


def disagreement(rule: Rule, guard: Guard, steps: Iterable[ObservedStep]) -> ObservedStep | None:
    """A step that only one of a rule and a guard allows, if there is one."""
    for number, step in enumerate(steps):
        guard_on_step = finite(guard, step.after.members.voters, number // 2 % len(UNDEFINED))
        if guard_on_step.obeys(step) is not (rule.predicate(step) is None):
            return step
    return None


def test_random_steps_often_obey_and_often_break_each_rule() -> None:
    obeyed: Counter[str] = Counter()
    for step in usual_steps():
        obeyed.update(rule.id for rule in GUARDED if rule.predicate(step) is None)
    assert all(10 < obeyed[rule.id] < len(usual_steps()) - 10 for rule in GUARDED), obeyed


@pytest.mark.parametrize("rule", GUARDED, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_on_random_steps(rule: Rule) -> None:
    assert disagreement(rule, GUARDS[rule.id], usual_steps()) is None


def test_a_guard_that_forbids_what_raft_needs_is_found() -> None:
    """One lets no candidate request votes on a timeout, the other no leader answer a message."""
    too_strong: dict[str, Guard] = {
        "VOTE-REQUEST-TRUTHFUL": lambda step: And(
            GUARDS["VOTE-REQUEST-TRUTHFUL"](step),
            Not(And(step.event.is_timeout, step.sends(REQUEST_VOTE))),
        ),
        "APPEND-LEADER": lambda step: And(
            GUARDS["APPEND-LEADER"](step),
            Or(Not(step.event.is_receipt), Not(step.sends(APPEND_ENTRIES))),
        ),
    }
    for rule_id, guard in too_strong.items():
        assert disagreement(RULES_BY_ID[rule_id], guard, usual_steps()) is not None


def test_the_definitions_of_a_step_hold_of_every_step() -> None:
    def definitions(step: SymbolicStep) -> Expr:
        return step.definitions

    for number, step in enumerate(usual_steps()):
        assert finite(definitions, step.after.members.voters, number // 2 % len(UNDEFINED)).obeys(
            step
        )


@pytest.mark.parametrize(
    "rule_id",
    [
        "VOTE-UP-TO-DATE",
        "FOLLOWER-PREV-MATCH",
        "APPEND-TRUTHFUL",
        "APPLY-COMMITTED",
        "SNAPSHOT-TRUTHFUL",
    ],
)
def test_a_guard_that_looks_at_discarded_entries_is_found(rule_id: str) -> None:
    def on_whole_logs(step: SymbolicStep) -> Expr:
        before, after = (replace(each, log=each.log.whole) for each in (step.before, step.after))
        return GUARDS[rule_id](replace(step, before=before, after=after))

    assert disagreement(RULES_BY_ID[rule_id], on_whole_logs, usual_steps()) is not None
