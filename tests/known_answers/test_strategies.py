"""The moves of each strategy of the search for consequences, and the rates of simulated runs."""

from random import Random

import pytest

from model_check.raft.custom_events import EventDeclaration
from model_check.simulator.consequences.monitor import ConsequenceChecker
from model_check.simulator.consequences.violation_strategies import ViolationStrategies
from model_check.simulator.goals import GoalDriver
from model_check.simulator.run import Run
from model_check.stepped.describe import describe_action
from model_check.stepped.simulation.mixes import SCRIPTS, draw_mix
from raft_ref import ChangeRequest, ReadRequest, Restart
from tests.known_answers.answers import digest
from tests.known_answers.test_guided import core

FEATURES = {"noop", "snapshots", "transfer", "single_server_changes"}


def driving(run, seed, slow=()):
    def take(move):
        run.take(move)
        run.violated = None

    driver = GoalDriver(run, take, frozenset(slow))
    stressed = {ChangeRequest, ReadRequest, Restart, "ElectionSafety", "LinearizableReads"}
    return driver, ViolationStrategies(driver, Random(seed), {}, stressed)  # noqa: S311 - no secret


def on_offer(strategies):
    return [*strategies._preparations(), *strategies._violation_attempts()]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "more",
    [["read_index"], ["async_disk", "read_index"], ["lease_reads", "check_quorum"]],
    ids=" ".join,
)
def test_each_strategy(more, known):
    """A search draws some of them too seldom for its own known answer."""
    servers = core((), {*FEATURES, *more}, mutant="vote-not-persisted")
    start, lines = Run(servers), []
    start.checker = ConsequenceChecker(servers.checks.only(""), servers.initial, frozenset())
    driver, _ = driving(start, 0)
    for reach_stage in (
        lambda: driver.start_election(1, [2], 1),
        lambda: (driver.ask(1, [2]), driver.commit(1, [2], 1)),
        lambda: (driver.occur(2, Restart()), driver.occur(1, ReadRequest(1))),
        lambda: (driver.start_election(2, [3], 2), driver.ask(2, [3])),
    ):
        reach_stage()
        offers, taken = on_offer(driving(start, 0)[1]), []
        for number in range(len(offers)):
            run = start.copy()
            _, strategies = driving(run, f"{more} {len(lines)} {number}", run.nodes[number % 3 :])
            on_offer(strategies)[number][1]()
            taken += (describe_action(move.action) for move in run.moves[len(start.moves) :])
            taken.append(strategies._chance.random())
        lines.append(f"weights {' '.join(f'{weight:g}' for weight, _ in offers)}: {digest(taken)}")
    known(*lines)


def test_the_mixes_of_simulated_runs(known):
    chance = Random(0)  # noqa: S311 - no secret
    events = [
        EventDeclaration(name="Often", description="Any time.", weight=3),
        EventDeclaration(name="Listed", description="If offered.", weight=0.5, listed_only=True),
    ]
    mixes = (draw_mix(chance, 3, events[: number % 3]) for number in range(40))
    known(digest(SCRIPTS.items()), digest(mixes))
