"""Runs of entries, ranges of reads and the request ``repeat``."""

from contextlib import closing

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage
from model_check.encoding.number_sets import lowest_absent, numbers_in
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.protocol.declarations import BASIC_NAMES
from model_check.stepped.protocol.observed import Arrival, ObservedState
from model_check.stepped.protocol.replies import RepeatOk
from model_check.stepped.protocol.reported_outputs import lost_reads
from model_check.stepped.protocol.reported_state import observed_state
from model_check.stepped.protocol.step_failure import StepFailed
from raft_ref import ElectionTimeout, Entry, ReadLost, ReadReady, ReadRequest, Restart
from tests.stepped.test_adapter_protocol import REPLY, STATE, VALIDATOR, decoded


def state_with(log=(), pending=()) -> ObservedState:
    reply = REPLY | {"state": STATE | {"log": [*log], "reads": {"round": 0, "pending": [*pending]}}}
    return observed_state(decoded(reply, 7).state, "f", BASIC_NAMES | {"read"})


def run(command, count, term=1):
    return {"term": term, "command": command, "count": count}


def test_a_run_stands_for_its_entries() -> None:
    change = {"term": 2, "command": None, "members": {"voters": [1]}}
    for count in (40, 99, 2):
        runs = [run("v8", count), change, run("v8", 2, term=2)]
        log = state_with(runs).log
        assert log.entries[:count] == tuple(Entry(1, f"v{8 + each}") for each in range(count))
        assert log.entries[count + 1 :] == (Entry(2, "v8"), Entry(2, "v9"))
        assert [log.configuration_index(each) for each in (count, count + 3)] == [0, count + 1]
    VALIDATOR.validate(REPLY | {"state": STATE | {"log": runs}})


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"log": [run("v07", 2)]}, "needs a command such as 'v7'"),
        ({"log": [run(None, 2)]}, "needs a command"),
        ({"log": [run("v1", 2) | {"members": {"voters": [1]}}]}, "no members"),
        ({"log": [run("v1", 0)]}, r">= 1.*count"),
        ({"log": [run("v1", 10**12)]}, "more than 1,000,000 entries"),
        ({"pending": [[3, 2]]}, "first <= last"),
        ({"pending": [[1, 10**12]]}, "at most 1,000,000"),
        ({"pending": [[1, 2, 3]]}, r"length <= 2.*pending"),
    ],
)
def test_a_wrong_run_or_range_is_the_adapters_fault(fields, error: str) -> None:
    with pytest.raises(AdapterProtocolError, match=error):
        state_with(**fields)


RANGES = st.lists(st.lists(st.integers(0, 90), min_size=2, max_size=2).map(sorted), max_size=3)


@settings(max_examples=30)
@given(RANGES, RANGES)
def test_ranges_behave_as_the_set_of_their_numbers(one, other) -> None:
    plain, less = ({n for low, high in it for n in range(low, high + 1)} for it in (one, other))
    numbers = numbers_in(one)
    assert {numbers} == {numbers_in((*plain,))}
    assert ({*numbers}, len(numbers)) == ({n for n in range(99) if n in numbers}, len(plain))
    assert numbers - numbers_in(other) == plain - less
    assert lowest_absent(numbers) == min({*range(1, 99)} - plain)


def test_each_of_many_reads_is_accounted_for() -> None:
    before, after = state_with(pending=[[1, 99]]), state_with(pending=[1, [4, 100]])
    assert lost_reads(before, ReadRequest(100), after, [ReadReady(2, 0)]) == (ReadLost(3),)
    with pytest.raises(AdapterProtocolError, match="read 100 "):
        lost_reads(before, ElectionTimeout(), after, [])
    with pytest.raises(AdapterProtocolError, match="read 5 "):
        lost_reads(before, ElectionTimeout(), before, [ReadReady(5, 0)])


def test_a_long_history_is_repeated_and_a_known_step_is_still_taken() -> None:
    adapter = Adapter(command=COMMAND, servers=2, step_timeout=60)
    with closing(adapter.start()) as cluster:
        history = [(1, ElectionTimeout()), *[(1, Restart())] * 255, (1, ElectionTimeout())]
        last = cluster.repeat(2, history)
        assert isinstance(last[1], RepeatOk)
        assert [each.state.current_term for each in last.values()] == [2, 0]

        reader = StepReader.of(adapter, cluster)
        steps = [reader.taken(cluster, 2, reader.initial[1], ElectionTimeout()) for _ in range(2)]
        assert [outcome.state.current_term for outcome, _ in steps] == [1, 2]

        with pytest.raises(StepFailed) as failed:
            cluster.repeat(2, [(1, Arrival(AdapterMessage(2, 1, "k", "{}", "no payload")))])
        assert "failed on an event of its history" in str(failed.value.as_adapters_fault())
