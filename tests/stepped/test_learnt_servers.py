"""Servers whose steps are learnt: the events that bounds allow, their timers, and the learner."""

import sqlite3
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from threading import Event

import pytest

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.liveness.adapter import TimedAdapter
from model_check.raft.bounds import Bounds
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterMoment,
    AdapterOutcome,
    AdapterSend,
    ObservedState,
)
from model_check.stepped.protocol.replies import EventReply
from model_check.stepped.protocol.states import ReadProgress
from model_check.support.deadline import Deadline, OutOfTime
from raft_ref import (
    Compact,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    LeaseExpired,
    Log,
    PersistentState,
    QuorumCheck,
    ReadRequest,
    Restart,
)
from raft_ref.disk import WriteCompleted
from spec.observation.observed_step import BARE_ROLES
from tests.stepped.test_adapter_snapshots_reads import REFERENCE, adapter
from tests.support.campaigns import TOY, ballot, sent
from tests.support.paths import SUPPORT

WITH_LEASES = adapter(REFERENCE, "snapshots lease_reads")
FOLLOWER = ObservedState(PersistentState(current_term=2))
LEADER = ObservedState(PersistentState(current_term=2, voted_for=1), BARE_ROLES["leader"])


@pytest.fixture(scope="module")
def learner() -> Iterator[Learner]:
    with Learner(WITH_LEASES, 1) as started:
        yield started


# --- within bounds -------------------------------------------------------------------------------


def test_each_server_starts_in_its_own_state(
    learner: Learner, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The fingerprints of many implementations contain the server's id."""
    initial = tuple(ObservedState(fingerprint=f"S{node}") for node in (1, 2, 3))
    monkeypatch.setattr(learner.table, "initial", initial)
    assert tuple(map(LearntNode(learner, Bounds()).initial, (1, 2, 3))) == initial


def offered(node: LearntNode, state: ObservedState, kind: type) -> list[AdapterEvent]:
    return [each for each in node.events(1, state) if isinstance(each, kind)]


@pytest.mark.parametrize(("most", "indexes"), [(None, [2, 3, 4]), (1, [2, 3]), (0, [])])
def test_a_limit_on_compactions_is_used_only_for_committed_entries(
    learner: Learner, most: int | None, indexes: list[int]
) -> None:
    log = Log((Entry(1, "v1"),) * 3, snapshot_index=1, snapshot_term=1)
    state = ObservedState(PersistentState(current_term=1, log=log), commit_index=3)
    node = LearntNode(learner, Bounds(snapshots=True, max_compactions=most))
    assert offered(node, state, Compact) == [*map(Compact, indexes)]


@pytest.mark.parametrize(
    ("state", "bounds", "reads"),
    [
        (LEADER, Bounds(max_rounds=2), [2]),
        (LEADER, Bounds(max_rounds=1), []),
        (LEADER, Bounds(max_rounds=2, max_reads=1), [2]),
        (LEADER, Bounds(max_rounds=2, max_reads=0), []),
        (FOLLOWER, Bounds(max_rounds=2), []),
        (FOLLOWER, Bounds(max_rounds=2, redirects=True), [2]),
    ],
)
def test_a_further_read_begins_only_within_the_bounds(
    learner: Learner, state: ObservedState, bounds: Bounds, reads: list[int]
) -> None:
    state = replace(state, reads=ReadProgress(pending=frozenset({1}), round=1))
    assert offered(LearntNode(learner, bounds), state, ReadRequest) == [*map(ReadRequest, reads)]


@pytest.mark.parametrize(
    ("state", "expired", "rounds"),
    [(LEADER, 0, [1]), (LEADER, 1, [2]), (LEADER, 2, []), (FOLLOWER, 0, [])],
)
def test_the_leases_of_a_leader_expire_one_by_one(
    learner: Learner, state: ObservedState, expired: int, rounds: list[int]
) -> None:
    state = replace(state, reads=ReadProgress(pending=frozenset(), round=2, expired=expired))
    node = LearntNode(learner, Bounds())
    assert offered(node, state, LeaseExpired) == [*map(LeaseExpired, rounds)]


def test_an_event_without_effect_is_a_step(learner: Learner) -> None:
    """It may change state that the adapter hides."""
    node = LearntNode(learner, Bounds())
    assert node.outcomes(1, node.initial(1), HeartbeatTimeout()) == (Outcome(node.initial(1)),)


def test_a_server_waits_for_its_disk_at_the_bound_on_writes() -> None:
    careless = (sys.executable, str(SUPPORT / "careless_adapter.py"))
    with Learner(adapter(careless, "mistake=slow-disk"), 1) as slow:
        one, two = (LearntNode(slow, Bounds(max_writes=most)) for most in (1, 2))
        (writing,) = one.outcomes(1, one.initial(1), ElectionTimeout())
        assert writing.state.outstanding_writes == 1
        assert not one.outcomes(1, writing.state, ElectionTimeout())
        assert two.outcomes(1, writing.state, ElectionTimeout())
        enabled: list[AdapterEvent] = [HeartbeatTimeout(), WriteCompleted(), Restart()]
        for event in enabled:
            assert one.outcomes(1, writing.state, event), event


# --- on the timing network -----------------------------------------------------------------------


def moment(
    before: ObservedState,
    arriving: AdapterMessage | None,
    after: ObservedState,
    *made: AdapterMessage,
) -> AdapterMoment:
    """A step in which a message arrives, or else a heartbeat timer fires."""
    outcome: AdapterOutcome = Outcome(after, tuple(map(AdapterSend, made)), made)
    if arriving is None:
        return Moment(Occur(2, HeartbeatTimeout()), 2, before, outcome)
    return Moment(Deliver(arriving), 2, before, outcome)


def follower(term: int, vote: int | None) -> ObservedState:
    return ObservedState(PersistentState(current_term=term, voted_for=vote))


def heartbeat(term: int) -> AdapterMessage:
    empty = {"prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0}
    return sent("AppendEntries", {"term": term, **empty})


ASKS = sent("RequestVote", {"term": 2, "last_log_index": 0, "last_log_term": 0})


@pytest.mark.parametrize(
    ("step", "resets"),
    [
        pytest.param(moment(LEADER, None, LEADER), True, id="leads"),
        pytest.param(moment(FOLLOWER, None, FOLLOWER), False, id="no-message"),
        pytest.param(moment(FOLLOWER, ASKS, follower(2, 1)), True, id="votes"),
        pytest.param(moment(follower(1, 1), ASKS, follower(2, 1)), True, id="votes-in-new-term"),
        pytest.param(moment(follower(1, 1), ASKS, FOLLOWER), False, id="only-adopts-term"),
        pytest.param(
            moment(follower(2, 1), ASKS, follower(2, 1), ballot(granted=True)), True, id="grants"
        ),
        pytest.param(
            moment(follower(2, 3), ASKS, follower(2, 3), ballot(granted=False)), False, id="refuses"
        ),
        pytest.param(moment(FOLLOWER, heartbeat(2), FOLLOWER), True, id="hears-leader"),
        pytest.param(moment(FOLLOWER, heartbeat(1), FOLLOWER), False, id="hears-earlier-leader"),
    ],
)
def test_an_election_timer_is_reset_as_in_figure_2(
    learner: Learner, step: AdapterMoment, resets: bool
) -> None:
    assert TimedAdapter(learner).resets_timer(step) == resets


def test_an_unknown_message_resets_the_timer_if_the_leader_of_the_term_sent_it(
    learner: Learner,
) -> None:
    servers, ping, gossip = TimedAdapter(learner), sent("Ping", {}), sent("Gossip", {})
    servers.resets_timer(moment(LEADER, None, LEADER, ping))
    servers.resets_timer(moment(FOLLOWER, None, FOLLOWER, gossip))
    assert servers.resets_timer(moment(FOLLOWER, ping, FOLLOWER))
    assert not servers.resets_timer(moment(FOLLOWER, gossip, FOLLOWER))
    assert not servers.resets_timer(moment(follower(3, None), ping, follower(3, None)))


@pytest.mark.parametrize(
    ("on_timeout", "has_timer"),
    [
        pytest.param(AdapterStep(LEADER), True, id="ignores"),
        pytest.param(AdapterStep(LEADER, (heartbeat(2),)), True, id="sends-heartbeats"),
        pytest.param(AdapterStep(follower(2, 1)), True, id="steps-down"),
        pytest.param(AdapterStep(follower(2, 1), (sent("Poll", {}),)), False, id="campaigns"),
        pytest.param(AdapterStep(follower(3, 1)), False, id="raises-term"),
        pytest.param(AdapterStep(LEADER, failure="no such timer"), False, id="fails"),
    ],
)
def test_a_leader_checks_its_quorum_on_an_election_timeout_unless_it_campaigns_or_fails(
    learner: Learner, monkeypatch: pytest.MonkeyPatch, on_timeout: AdapterStep, has_timer: bool
) -> None:
    monkeypatch.setattr(learner, "step", lambda _: on_timeout)
    servers = TimedAdapter(learner)
    event = servers.timer_event(1, servers.states.number(LEADER), QuorumCheck())
    assert event == (ElectionTimeout() if has_timer else None)


# --- the learner ---------------------------------------------------------------------------------


def test_no_further_step_is_asked_for_after_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    """The deadline passes during the first of three steps."""
    asked: list[int] = []
    has_passed, perform = Event(), Cluster.perform

    def slowly(
        cluster: Cluster, node: int, events: Sequence[AdapterEvent], *, from_start: bool
    ) -> Sequence[EventReply]:
        asked.append(node)
        has_passed.wait(60)
        return perform(cluster, node, events, from_start=from_start)

    monkeypatch.setattr(Cluster, "perform", slowly)
    deadline = Deadline(0.01, clock=lambda: len(asked))
    with Learner(adapter(TOY, ""), 1, deadline=deadline) as late:
        initial = enumerate(late.table.initial, start=1)
        with pytest.raises(OutOfTime):
            late.learn((node, state, ElectionTimeout()) for node, state in initial)
        has_passed.set()
        late._pool.shutdown()  # waits for the worker
    assert asked == [1]


def test_no_step_of_a_damaged_table_is_used(tmp_path) -> None:
    def learnt(learner: Learner) -> int:
        initial = enumerate(learner.table.initial, start=1)
        learner.learn((node, state, ElectionTimeout()) for node, state in initial)
        return learner.calls

    toy, path = adapter(TOY, ""), tmp_path / "table"
    with Learner(toy, 1, path) as first:
        assert learnt(first) == 3
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("UPDATE steps SET reply = x'00' WHERE id = 3")
    with Learner(toy, 1, path) as second:
        assert learnt(second) == 3
        assert "is damaged" in second.table.notes[0]
