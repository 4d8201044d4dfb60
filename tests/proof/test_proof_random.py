"""Guards are equivalent to rules on random steps."""

from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from itertools import islice

import pytest

from raft_ref import Log, NodeState, PersistentState, Receive, RequestVote, TimeoutNow
from raft_ref.types import Members
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.proof.guards import GUARDS, Guard
from spec.proof.logic.formulas import And, Expr, Not, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import APPEND_ENTRIES, REQUEST_VOTE
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID
from tests.support.finite_guards import FiniteGuard
from tests.support.guards import GUARDED, UNDEFINED, as_guarded, finite
from tests.support.random_steps import random_steps


@cache
def usual_steps() -> tuple[ObservedStep, ...]:
    return tuple(random_steps(0, 2500))


def disagreement(rule: Rule, guard: Guard, steps: Iterable[ObservedStep]) -> ObservedStep | None:
    """A step that only one of a rule and a guard allows, if there is one."""
    for number, step in enumerate(steps):
        guard_on_step = finite(guard, step.after.members.voters, number // 2 % len(UNDEFINED))
        if guard_on_step.obeys(step) is not (rule.predicate(as_guarded(rule, step)) is None):
            return step
    return None


INTRICATE = ("MESSAGE-WELL-FORMED", "SNAPSHOT-TRUTHFUL", "TERM-ADOPT")
"""Rules with cases that few steps show."""


def vote_with_compacted_log(last_log_term: int) -> ObservedStep:
    """A step that is too rare among the random ones."""
    before, after = (NodeState(PersistentState(3, vote, Log((), 1, 2))) for vote in (None, 2))
    request = RequestVote(
        source=2, destination=1, term=3, last_log_index=1, last_log_term=last_log_term
    )
    return observe(
        MonitorState(1, Members.all_voting({1, 2, 3}), before), Receive(request), after, ()
    )


@cache
def sample_for(rule: Rule) -> tuple[ObservedStep, ...]:
    """Some breaches of a rule, and some other steps."""
    usual = usual_steps()
    if rule.id in INTRICATE:
        return usual
    broken = islice((step for step in usual if rule.predicate(step) is not None), 50)
    return (*map(vote_with_compacted_log, (1, 2, 3)), *usual[:200], *broken)


@pytest.mark.expensive
@pytest.mark.parametrize("rule", GUARDED, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_on_random_steps(rule: Rule) -> None:
    """`.ci/slow proofs` takes many more."""
    steps = sample_for(rule)
    obeyed = sum(rule.predicate(step) is None for step in steps)
    assert 10 < obeyed < len(steps) - 10
    assert disagreement(rule, GUARDS[rule.id], steps) is None


@pytest.mark.expensive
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
        rule = RULES_BY_ID[rule_id]
        assert disagreement(rule, guard, sample_for(rule)) is not None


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

    rule = RULES_BY_ID[rule_id]
    assert disagreement(rule, on_whole_logs, sample_for(rule)) is not None


@pytest.mark.parametrize("term", [1, 2])
def test_a_timeout_now_allows_the_next_term(term: int) -> None:
    """Random steps hardly have one."""
    server = MonitorState(1, Members.all_voting((1, 2, 3)), NodeState(PersistentState(2)))
    event = Receive(TimeoutNow(source=2, destination=1, term=term))
    step = observe(server, event, NodeState(PersistentState(3, 1)), ())
    assert RULES_BY_ID["TERM-ADOPT"].predicate(step) is None
    assert FiniteGuard.of(GUARDS["TERM-ADOPT"], server.members.voters, 1, UNDEFINED[0]).obeys(step)
