"""A step with a long log costs about as much as one with a short log, and shows the same states."""

import json
import pickle
import sys
import tracemalloc
from contextlib import closing
from random import Random
from unittest.mock import Mock

import pytest

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.entries import EntryRun, entries_in
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol import prefix_logs
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.protocol.core_fingerprints import fingerprint
from model_check.stepped.protocol.declarations import BASIC_NAMES
from model_check.stepped.protocol.kept_entries import completed
from model_check.stepped.protocol.observed import Arrival
from model_check.stepped.protocol.prefix_logs import sharing_entries
from model_check.stepped.protocol.reported_state import LONGEST_FINGERPRINT, observed_state
from model_check.stepped.protocol.states import DiskPart, StatePart, StoredPart, WritePart
from model_check.stepped.schedules import interpreter, mailbox
from raft_ref import ClientRequest, ElectionTimeout, Entry, Log, Members, NodeState, Restart
from raft_ref.adapter import AdapterServer, _AdapterHost
from raft_ref.disk import WriteCompleted
from spec.observation.long_log import indexed
from tests.stepped.test_adapter_protocol import REPLY, STATE, VALIDATOR, decoded
from tests.support.paths import ROOT
from tests.support.schedules import played

LENGTH = 300
IN_PYTHON = sys.executable, str(ROOT / "adapters/benchmarks/tinyraft/adapter.py")


def entries(count, term=1):
    return tuple(Entry(term, f"put {each}") for each in range(count))


@pytest.mark.expensive
def test_logs_that_share_entries_keep_their_values():
    chance = Random(1)  # noqa: S311 - it must repeat
    change = Entry(1, None, Members(frozenset({1})))
    plain = [Log(entries(LENGTH), 7, 1)]
    for number in range(3 * prefix_logs._MOST_IN_USE):
        log = chance.choice(plain[-3:])
        kept = log.truncate_from(log.last_index - chance.choice([-1, -1, -1, 2]))
        plain.append(kept.append(chance.choice([change, Entry(1, f"v{number}")])))
    shared = [*map(sharing_entries, plain)]
    for one, other in chance.sample([*zip(shared, plain, strict=True)] * 2, 2 * len(plain)):
        assert one == other == pickle.loads(pickle.dumps(one))  # noqa: S301
        assert hash(one) == hash(other)
        for index in (other.last_index - 2, other.last_index):
            assert one.configuration_index(index) == other.configuration_index(index)
        assert one.append(change).members_at(other.last_index + 1) == change.members


def test_the_versions_of_a_log_take_much_less_memory_than_their_tuples():
    longest = entries(4000)
    tracemalloc.start()
    try:
        logs = [sharing_entries(Log(longest[:length])) for length in range(3000, 4000)]
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size < sum(sys.getsizeof(each.entries) for each in logs) / 5


def test_a_fingerprint_of_the_core_identifies_a_long_log():
    def of(some, make=Log):
        return fingerprint(NodeState().with_log(make(some)), frozenset())

    whole = entries(LENGTH)
    changed = [(*whole[:at], Entry(1, "other"), *whole[at + 1 :]) for at in (0, 255, 256, LENGTH)]
    found = [of(each) for each in (whole, whole[:-1], *changed)]
    assert len({*found}) == len(found)
    assert of(entries(LENGTH), lambda some: indexed(Log(some))) == found[0]
    assert max(map(len, found)) < 1000


def test_long_fingerprints_of_an_adapter_are_kept_short_and_distinct():
    part = decoded(REPLY, 7).state
    found = {observed_state(part, "f" * LONGEST_FINGERPRINT + end, BASIC_NAMES) for end in "aab"}
    assert len(found) == 2
    assert all(len(each.fingerprint) < 100 for each in found)


def test_kept_entries_come_from_the_previous_log():
    previous = [EntryRun(term=1, command="v1", count=3)]
    new = EntryRun(term=2, command="new")
    write = WritePart(durable=StoredPart(log=[new], log_kept=2), messages=[])
    disk = DiskPart(durable=StoredPart(log=[], log_kept=1), writes=[write])
    state = completed(StatePart(log=[new], disk=disk), previous)
    parts = state, state.disk.durable, state.disk.writes[0].durable
    commands = [[entry.payload for entry in entries_in(each.log)] for each in parts]
    assert commands == [["new"], ["v1"], ["v1", "v2", "new"]]
    VALIDATOR.validate(REPLY | {"state": STATE | {"log_kept": 2}})


@pytest.mark.parametrize(
    ("state", "error"),
    [
        (StatePart(log=[], log_kept=4), "has only 3 entries"),
        (StatePart(log_kept=1), "needs the field log"),
        (StatePart(log=[EntryRun(term=1, command="v1", count=3)] * 2, log_kept=3), "more than 8"),
    ],
)
def test_wrong_kept_entries_are_the_adapters_fault(state, error, monkeypatch):
    monkeypatch.setattr("model_check.stepped.protocol.kept_entries.MAX_EXPANDED", 8)
    with pytest.raises(AdapterProtocolError, match=error):
        completed(state, [EntryRun(term=1, command="v1", count=3)])


def test_an_initial_state_keeps_no_entries():
    part = decoded(REPLY | {"state": STATE | {"log_kept": 1}}, 7).state
    with pytest.raises(AdapterProtocolError, match="no previous reply"):
        observed_state(part, "f", BASIC_NAMES)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("command", "options"), [(COMMAND, ()), (COMMAND, (("disk", "async"),)), (IN_PYTHON, ())]
)
@pytest.mark.usefixtures("real_processes")
def test_abridged_replies_give_the_whole_logs(command, options):
    adapter = Adapter(command=command, servers=3, options=options, step_timeout=30)
    run = played("timeout 1\nsettle", command).replay.run
    votes = [each.action.message for each in run.moments[1:] if each.node == 1]
    with closing(adapter.start()) as cluster:
        reader = StepReader.of(adapter, cluster)
        written = [WriteCompleted()] * bool(options)
        cluster.perform(1, [ElectionTimeout(), *written, *map(Arrival, votes)], from_start=False)
        wanted = entries(LENGTH)
        events = [event for each in wanted for event in (ClientRequest(each.payload), *written)]
        replies = cluster.perform(1, [*events, Restart()], from_start=False)
        logs = [reader.read(1, each).state.log.entries for each in replies]
        assert logs[: -1 : 1 + len(written)] == [wanted[: 1 + each] for each in range(LENGTH)]
        assert logs[-1] == wanted
        assert len(cluster._exchanged[-1][1]) < len(repr(wanted)) / 5 + len(replies[-1].fingerprint)


def test_an_entry_that_is_changed_in_place_is_sent_again():
    log = [{"term": 1, "command": "a"} for _ in range(LENGTH)]

    class Idle(AdapterServer):
        election_timeout = propose = deliver = lambda *_: []

        def state(self):
            return {"log": log}

        def fingerprint(self):
            return ""

    def state():
        request = {"type": "election_timeout", "msg_id": 2, "node": 1}
        return json.loads(host.reply(request))["state"]

    host = _AdapterHost("idle", lambda *_: Idle())
    host.reply({"type": "init", "msg_id": 1, "protocol_version": 1, "nodes": [1], "options": {}})
    assert [state(), state()] == [{"log": log}, {"log": [], "log_kept": LENGTH}]
    log[0]["command"] = "b"
    assert state() == {"log": log}


@pytest.mark.expensive
def test_a_schedule_does_not_look_again_at_messages_to_a_silent_server(monkeypatch):
    def looks(rounds):
        spy.reset_mock()
        assert played("timeout 1\nsettle 1 2\ncrash 1\n" * rounds, COMMAND).verdict == "played"
        return spy.call_count

    spy = Mock(wraps=mailbox.link_of)
    for module in (mailbox, interpreter):
        monkeypatch.setattr(module, "link_of", spy)
    assert looks(40) <= 4 * looks(10)
