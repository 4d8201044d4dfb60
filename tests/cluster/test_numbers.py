"""Numbers are parsed as in Redis, from the same entry on at all servers."""

import pytest

from raft_ref.cluster.server import jobs
from raft_ref.cluster.server.batch import CommandRequested
from raft_ref.cluster.server.numbers import NO_INTEGER
from raft_ref.cluster.server.replies import Count
from raft_ref.cluster.server.roster import PROTOCOL_ENTRY
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.simulation.files import SimulatedFiles
from tests.cluster.test_server import SET, elected, new_server


def through_snapshot(machine):
    files, restored = SimulatedFiles(), StateMachine()
    file = jobs.run_job(jobs.WriteSnapshot(1, machine.freeze()), files).result
    restored.restore(jobs.load(file, files))
    return restored


@pytest.mark.parametrize("word", ["007", "-0", "00", "-01"])
def test_entries_of_earlier_releases_keep_their_effect(word):
    entry = f'[["SET","k","{word}"],["INCR","k"],["DEL","k"],["incrby","k","{word}"]]'
    machine = through_snapshot(StateMachine())
    assert machine.apply(entry)[1::2] == (Count(int(word) + 1), Count(int(word)))
    machine.apply(PROTOCOL_ENTRY)
    assert through_snapshot(machine).apply(entry)[1::2] == (NO_INTEGER, NO_INTEGER)


def test_a_leader_appends_the_protocol_entry_once_and_before_any_command():
    leader = elected(new_server(protocol=9))
    for request in (1, 2):
        leader.handle(2, [CommandRequested(request, SET)])
    payloads = [each.payload for each in leader.state.log.entries]
    assert payloads == [None, PROTOCOL_ENTRY, f"[{SET}]", f"[{SET}]"]
