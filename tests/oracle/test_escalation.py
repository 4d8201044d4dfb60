"""Escalation: from a broken rule to a run that also violates a property."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import pytest

from model_check.kernel.actions import Occur
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget
from model_check.oracle.adapter.observed import ForeignReplay
from model_check.oracle.foreign.servers import ForeignSystem
from model_check.oracle.learn.escalation import _scripts, escalation
from model_check.oracle.learn.exploration import ForeignExploration
from model_check.oracle.learn.learner import Learner
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, explore_system
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import breaking
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.scripts import scripted
from raft_ref import ChangeRequest, HeartbeatTimeout, Restart
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.oracle.test_conform_rules import TOY, adapter

VOTES_TWICE = adapter(TOY, bug="votes-twice")


@pytest.fixture(scope="module")
def learner() -> Iterator[Learner]:
    with Learner(VOTES_TWICE, 1) as started:
        yield started


def escalated(
    learner: Learner, rule: str, bounds: Bounds, most_states: int
) -> tuple[ForeignReplay | None, bool]:
    """The run that was found, and whether anything was explored."""
    explored: list[ForeignSystem] = []

    def explore(system: ForeignSystem, max_states: int | None = None) -> ForeignExploration:
        explored.append(system)
        return explore_system(system, Budget(max_states=most_states), Means(engine="reference"))

    setup = ForeignSetup(adapter=VOTES_TWICE, space=Setup(bounds=bounds, rules=True))
    space, checker = setup.space, setup.checker(learner.table.hidden)
    run = escalation(
        RULES_BY_ID[rule], learner, space, space.chosen_properties, checker, explore, Deadline()
    )
    return run, bool(explored)


@pytest.mark.parametrize(
    ("rule", "bounds", "is_tried"),
    [
        ("VOTE-SELF", Bounds(), True),
        ("VOTE-SELF", Bounds(servers=2), False),
        ("VOTE-SELF", Bounds(snapshots=True, reads="index", membership="single"), True),
        ("VOTE-SELF", Bounds(servers=4, voters=3, membership="single"), True),
        ("VOTE-SELF", Bounds(voters=2, membership="single"), False),
        ("SNAPSHOT-AHEAD", Bounds(snapshots=True), True),
        ("SNAPSHOT-AHEAD", Bounds(), False),
        ("READ-LEADER", Bounds(reads="index"), True),
        ("READ-LEADER", Bounds(reads="lease"), False),
        ("READ-LEADER", Bounds(), False),
        ("MEMBERS-ADJACENT", Bounds(membership="single"), True),
        ("MEMBERS-ADJACENT", Bounds(membership="both"), True),
        ("MEMBERS-ADJACENT", Bounds(membership="joint"), True),
        ("MEMBERS-ADJACENT", Bounds(membership="single", effective="apply"), False),
        ("MEMBERS-ADJACENT", Bounds(), False),
        pytest.param("VOTE-DURABLE", Bounds(), False, id="no-recorded-run"),
        pytest.param("PREVOTE-QUORUM", Bounds(pre_vote=True), False, id="serves-liveness"),
    ],
)
def test_only_the_runs_of_bugs_that_fit_the_cluster_are_tried(
    learner: Learner, rule: str, bounds: Bounds, is_tried: bool
) -> None:
    assert escalated(learner, rule, bounds, most_states=1) == (None, is_tried)


def test_an_escalation_may_break_rules_that_only_serve_liveness(learner: Learner) -> None:
    """The toy has no pre-votes, so each of its elections breaks PREVOTE-QUORUM."""
    run, _ = escalated(learner, "VOTE-ONCE", Bounds(pre_vote=True), most_states=200)
    assert run is not None
    assert run.violation is not None
    assert run.violation.property == "VoteOncePerTerm"


def test_an_escalation_breaks_no_other_rule_of_safety(learner: Learner) -> None:
    """The toy's second vote would violate a property, but it breaks VOTE-ONCE."""
    assert escalated(learner, "VOTE-SELF", Bounds(), most_states=200) == (None, True)


@pytest.mark.parametrize("rule", [each.id for each in SAFETY_RULES])
def test_the_run_of_a_bug_stays_within_the_bounds_that_are_made_of_it(rule: str) -> None:
    """And they allow no restart, command or configuration that the run does not need."""
    for name in (each for each in breaking(RULES_BY_ID[rule]) if each in recorded_runs()):
        bug, run = MUTANTS[name], recorded_runs()[name]
        events = [(each.node, each.event) for each in run if isinstance(each, Occur)]
        lines = [scripted(*each) for each in events if each[1] != HeartbeatTimeout()]
        script = (*filter(None, lines), "heartbeats")
        given = replace(bug.bounds, script=(), max_rounds=bug.bounds.max_rounds + 1)
        fitting = [each for each in _scripts(RULES_BY_ID[rule], given) if each.script == script]
        asked = {event.members.voters for _, event in events if isinstance(event, ChangeRequest)}
        assert fitting, name
        for bounds in fitting:
            assert bounds.restarts == (Restart() in (event for _, event in events))
            assert bounds.features == given.features - {"conflict_hints", "pipelining"}
            assert bounds.max_rounds < given.max_rounds or "read" not in " ".join(script)
        configured = (
            {frozenset(map(int, c.split("+"))) for c in b.configurations} for b in fitting
        )
        assert asked in configured
