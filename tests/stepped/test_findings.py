"""Findings about an implementation: their witness, their diagnosis, and their confirmation."""

from dataclasses import replace

import pytest

from model_check.kernel.actions import Lose, Occur
from model_check.kernel.counterexample import replay
from model_check.kernel.explore import UNLIMITED
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, explore_system
from model_check.stepped.confirming.confirm import confirm
from model_check.stepped.confirming.finding import first_rule_violation
from model_check.stepped.confirming.servers import adapter_system
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode, ScheduledNode
from model_check.stepped.exploring.potential_violations import PotentialViolation
from model_check.stepped.exploring.witness import find_witness
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import AdapterAction
from raft_ref import ElectionTimeout, Restart
from spec.monitor.checker import RuleChecker
from spec.rule_forms import Mismatch
from spec.rules import RULES_BY_ID
from tests.stepped.test_conform_rules import TOY, adapter
from tests.support.explorations import MISBEHAVING
from tests.support.schedules import played

TWO_TIMEOUTS: list[AdapterAction] = [Occur(1, ElectionTimeout()), Occur(1, ElectionTimeout())]


def test_a_witness_leads_to_the_very_step_that_was_suspected() -> None:
    """A restart after the first timeout would break the same rule sooner."""
    space = Setup(bounds=Bounds(max_term=2, max_log=0, restarts=True, only_timeout=(1,)))
    with Learner(adapter(TOY, bug="forgets-vote"), 1) as learner:
        node = LearntNode(learner, space.bounds)
        before = node.initial(1)
        for _ in TWO_TIMEOUTS:
            before = node.step(1, before, ElectionTimeout()).state
        rule, broken = RULES_BY_ID["RESTART-VOTE"], Mismatch("x", "y", "z", key="")
        found = find_witness(
            PotentialViolation(rule, 1, before, Restart(), broken),
            node,
            space,
            RuleChecker(),
            lambda system, _=None: explore_system(system, UNLIMITED, Means(engine="reference")),
        )
    assert found.run is not None
    assert [each.action for each in found.run.moments] == [*TWO_TIMEOUTS, Occur(1, Restart())]


def test_a_lost_message_counts_among_the_actions_before_a_broken_rule() -> None:
    text = "network fifo\noption bug=forgets-vote\ntimeout 1\nlose 1 -> 2\ncrash 1"
    run = played(text, TOY).replay.run
    assert isinstance(run.moments[1].action, Lose)
    breach = first_rule_violation(run, RuleChecker())
    assert breach is not None
    assert (breach.rule.id, breach.action) == ("RESTART-VOTE", 3)


def test_no_rule_judges_a_step_that_failed() -> None:
    run = played("option bug=forgets-vote\ntimeout 1\ncrash 1", TOY).replay.run
    first, last = run.moments
    failed = replace(last, outcome=replace(last.outcome, failure="not today"))
    assert first_rule_violation(run, RuleChecker()) is not None
    assert first_rule_violation(replace(run, moments=(first, failed)), RuleChecker()) is None


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("first", "second", "words"),
    [
        ("error-13", "", "it failed the first time: .*not today"),
        ("", "error-13", "had different outcomes .*not today"),
    ],
)
def test_a_step_that_fails_on_only_one_of_two_processes_is_not_confirmed(
    first: str, second: str, words: str
) -> None:
    space = Setup(bounds=Bounds())
    with Learner(adapter((*MISBEHAVING, first)), 1) as learner:
        node = ScheduledNode(learner, space.bounds, TWO_TIMEOUTS)
        run = replay(adapter_system(node, space, ()), TWO_TIMEOUTS)
        table = learner.table
        with pytest.raises(AdapterFailed, match=words):
            confirm(adapter((*MISBEHAVING, second)), table, run, histories=table.events_to)


def with_last_outcome(run: AdapterReplay, **changes: object) -> AdapterReplay:
    *earlier, last = run.moments
    return replace(run, moments=(*earlier, replace(last, outcome=replace(last.outcome, **changes))))


@pytest.mark.expensive
def test_failures_are_the_same_if_their_first_lines_are() -> None:
    space = Setup(bounds=Bounds())
    with Learner(adapter((*MISBEHAVING, "error-13")), 1) as learner:
        node = ScheduledNode(learner, space.bounds, TWO_TIMEOUTS)
        run = replay(adapter_system(node, space, ()), TWO_TIMEOUTS)
        failure = run.moments[-1].outcome.failure
        learner.confirm(with_last_outcome(run, failure=f"{failure}\nat line 3"))
        with pytest.raises(AdapterFailed, match=r"it fails now: .*not today"):
            learner.confirm(with_last_outcome(run, failure="no answer in 1 s"))
