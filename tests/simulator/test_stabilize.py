"""The loop of `model_check.simulator.stabilize`, and the links and observers of its run."""

from random import Random

import pytest

from model_check.simulator.links import RunLinks, SentMessage
from model_check.simulator.run import Run, RunMove
from model_check.simulator.situation_observer import SituationObserver
from model_check.simulator.stabilize import Stabilized, stabilize, stabilizing, take_moves
from raft_ref import ElectionTimeout, Leader, Restart
from tests.support.simulated_servers import core

TIMEOUT = RunMove(1, ElectionTimeout())


def standing(features=(), **setup):
    run = Run(core(features, required=True, **setup))
    run.take(TIMEOUT)
    return run


@pytest.mark.parametrize("features", [(), ["async_disk"]])
def test_it_ends_when_nothing_is_left_among_its_servers(features):
    run = standing(features)
    assert stabilize(run, (1, 2), limit=50) is Stabilized.QUIET
    assert isinstance(run.states[0].role, Leader)
    assert ({each.link for each in run.pending}, [*run.work_left(run.nodes)]) == ({(1, 3)}, [])


@pytest.mark.parametrize(("limit", "end"), [(3, Stabilized.LIMIT), (4, Stabilized.QUIET)])
def test_the_limit_is_reported_only_if_a_move_is_left(limit, end):
    run = standing()
    assert (stabilize(run, (1, 2), limit=limit), len(run.moves)) == (end, 1 + limit)


def test_it_ends_at_its_goal():
    run = standing()
    end = stabilize(run, (1, 2), limit=2, until=lambda: isinstance(run.states[0].role, Leader))
    assert (end, len(run.moves)) == (Stabilized.REACHED, 3)


def test_rejected_work_stays_undone():
    run = standing(["async_disk"])
    moves = stabilizing(run, run.nodes, only_work=lambda move: move.node != 3)
    assert take_moves(run, moves, limit=50) is Stabilized.QUIET
    assert isinstance(run.states[0].role, Leader)
    assert [move.node for move in run.work_left(run.nodes)] == [3]


def test_no_move_follows_a_violation():
    run = standing(core="tests.stateful.test_machines:forgetful")
    assert take_moves(run, [RunMove(1, Restart()), TIMEOUT], limit=9) is Stabilized.VIOLATED
    assert len(run.moves) == 2


@pytest.mark.parametrize(("network", "term"), [("once", 2), ("fifo", 0)])
def test_a_rejected_message_stays_and_holds_up_an_ordered_link(network, term):
    run = standing(network=network)
    first = run.pending[0]
    run.take(TIMEOUT)
    stabilize(run, (1, 2), limit=50, only=lambda each: each is not first)
    assert (run.pending[0], run.states[1].current_term) == (first, term)


@pytest.mark.parametrize(("network", "moves"), [("replayable", 3), ("once", 2), ("fifo", 2)])
def test_recorded_actions_repeat_a_message_only_if_the_network_does(network, moves):
    run = standing(network=network)
    delivery = RunMove(2, None, run.pending[0]).action
    assert len(Run.of(run.servers, [TIMEOUT.action, delivery, delivery]).moves) == moves


def test_a_copy_has_observers_of_its_own():
    run = Run(core(()))
    observer, copy = run.observer(SituationObserver), run.copy()
    run.take(TIMEOUT)
    assert observer.state_classes[0].role == "candidate"
    assert copy.observer(SituationObserver).state_classes[0].role == "follower"


def test_links_agree_with_plain_lists():
    chance = Random(0)  # noqa: S311 - no secret
    links, pending, delayed = RunLinks("once", 1), [], []
    cuts = frozenset({(1, 2)}), frozenset({(1, 3)})
    for place in range(2000):
        match chance.choice(["send", "send", "consume", "cut", "release", "copy"]):
            case "send":
                new = SentMessage(chance.randrange(30), None, (1, chance.randint(2, 4)), place)
                is_new = all(each.message != new.message for each in pending + delayed)
                assert links.send(new) == is_new
                pending += [new] * is_new
            case "consume" if queue := chance.choice([pending, delayed]):
                links.consume(queue.pop(chance.randrange(len(queue))))
            case "cut":
                links.hold_back_on(cut := chance.choice(cuts))
                delayed += [each for each in pending if each.link in cut]
                pending = [each for each in pending if each.link not in cut]
            case "release":
                links.release(2)
                pending, delayed = pending + delayed[-2:], delayed[:-2]
            case "copy":
                old, links = links, links.copy()
                old.discard(pending + delayed)
        assert ([*links.oldest_first()], links.delayed) == (pending, delayed)
