"""Episodes in which a disk pauses, and the messages that only other implementations send."""

from dataclasses import replace
from random import Random

import pytest

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import RELAYED_READ, AdapterMessage
from model_check.raft.situations import unmatched
from model_check.simulator.choosers import backlogs
from model_check.simulator.choosers.backlogs import BacklogEnvironment, environment_for
from model_check.simulator.choosers.environment import Environment
from model_check.simulator.run import Run
from model_check.stepped.protocol.observed import Arrival, observed_event
from raft_ref import ElectionTimeout, Receive, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.messages import ReadIndex
from spec.observation.events import HarmlessMessage
from spec.observation.extensions.disk import disk_of
from tests.support.simulated_servers import core, only


def servers_with(*features):
    return core({"noop", *features}, required=True).drawn(Random(0))  # noqa: S311 - no secret


@pytest.mark.parametrize(
    ("feature", "is_core", "kind"),
    [
        ("async_disk", False, BacklogEnvironment),
        ("async_disk", True, Environment),
        ("snapshots", False, Environment),
    ],
)
def test_only_other_implementations_with_slow_threads_get_episodes(feature, is_core, kind):
    servers = servers_with(feature)
    servers.is_white_box = is_core
    assert environment_for(servers) is kind


def replaces_an_unwritten_entry(seed):
    run, chance = Run(servers_with("async_disk")), Random(seed)  # noqa: S311 - no secret
    rates = replace(only("request"), delivery=1, writing=1)
    environment = BacklogEnvironment(run, rates, chance, lambda *_: 0)
    while len(run.moves) < 130:
        for move in environment.moves():
            step = run.take(move)
            assert run.violated is None
            environment.notice(step, 9)
            logs = (each.persistent.log for each in disk_of(step.after).writes)
            if any(unmatched(it.last_index, it.last_term, step.after.log) for it in logs):
                return True
    return False


def test_a_disk_pauses_until_the_next_leader_replaces_its_entries(monkeypatch):
    monkeypatch.setattr(backlogs, "AT_COMMIT", 1)
    assert any(map(replaces_an_unwritten_entry, range(8)))


def test_a_server_crashes_between_two_writes_and_then_campaigns(monkeypatch):
    monkeypatch.setattr(backlogs, "CRASH_RATES", (1,))
    monkeypatch.setattr(backlogs, "SKIP_CHANCE", 0)
    servers = servers_with("async_disk", "snapshots")  # the write of a compaction sends nothing
    servers.splits_writes = True
    run, chance, steps = Run(servers), Random(0), []  # noqa: S311 - no secret
    rates = replace(only("request"), weights={"request": 1, "compact": 1}, delivery=0.7)
    environment = environment_for(servers)(run, rates, chance, lambda *_: 9)
    while len(steps) < 200:
        for move in environment.moves():
            steps.append(run.take(move))
            environment.notice(steps[-1], 9)
    at = [step.event for step in steps].index(Restart())
    write, crash = steps[at - 1 : at + 1]
    assert (write.node, write.event) == (crash.node, WriteCompleted())
    assert disk_of(write.after).writes
    assert next(step.node for step in steps[at:] if step.event == ElectionTimeout()) == crash.node


def relayed(fields):
    return observed_event(Arrival(AdapterMessage(1, 2, RELAYED_READ, fields, "")))


def test_a_relayed_read_arrives_as_a_request_of_its_origin():
    request = ReadIndex(source=3, destination=2, term=4, id=5)
    assert relayed('{"term":4,"id":5,"origin":3}') == Receive(request)
    assert relayed('{"term":4,"id":5,"origin":2}') == HarmlessMessage(1, RELAYED_READ)
    with pytest.raises(AdapterProtocolError, match="origin"):
        relayed('{"term":4,"id":5}')
