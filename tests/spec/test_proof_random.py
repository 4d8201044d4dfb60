"""Guards are equivalent to rules on random steps."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from itertools import islice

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

STEPS = 5000


@cache
def usual_steps() -> tuple[ObservedStep, ...]:
    return tuple(random_steps(0, STEPS))


def disagreement(rule: Rule, guard: Guard, steps: Iterable[ObservedStep]) -> ObservedStep | None:
    """A step that only one of a rule and a guard allows, if there is one."""
    for number, step in enumerate(steps):
        guard_on_step = finite(guard, step.after.members.voters, number // 2 % len(UNDEFINED))
        if guard_on_step.obeys(step) is not (rule.predicate(step) is None):
            return step
    return None


INTRICATE = ("MESSAGE-WELL-FORMED", "SNAPSHOT-TRUTHFUL", "TERM-ADOPT")
"""Rules with cases that few steps show."""


@pytest.mark.parametrize("rule", GUARDED, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_on_random_steps(rule: Rule) -> None:
    """On some breaches and some other steps. tests/slow/proofs takes many more."""
    usual = usual_steps()
    broken = [*islice((step for step in usual if rule.predicate(step) is not None), 50)]
    assert len(broken) > 10
    assert sum(rule.predicate(step) is None for step in usual[:200]) > 10
    steps = usual if rule.id in INTRICATE else (*usual[:200], *broken)
    assert disagreement(rule, GUARDS[rule.id], steps) is None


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

    for number, step in enumerate(usual_steps()[:2000]):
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
