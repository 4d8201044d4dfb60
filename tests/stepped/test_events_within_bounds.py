"""Bounds allow exactly the events and steps that they describe, at the core and learnt servers."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import product
from types import SimpleNamespace

import pytest

from model_check.kernel.actions import Occur
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftNode
from model_check.stepped.confirming.step import AdapterStep, can_occur
from model_check.stepped.exploring.learnt_node import LearntNode, ScheduledNode
from model_check.stepped.protocol.observed import Arrival, ObservedState
from model_check.stepped.protocol.states import ReadProgress
from raft_ref import events as e
from raft_ref.disk import AsyncDisk, Write, WriteCompleted
from raft_ref.types import Entry, Follower, IndexMap, Leader, Members, NodeState, Reads, WaitingRead
from tests.support.arbitrary_steps import Arbitrary
from tests.support.campaigns import ballot, sent

NAMES = {
    e.ElectionTimeout: "election_timeout",
    e.HeartbeatTimeout: "heartbeat_timeout",
    e.ClientRequest: "propose",
    e.Restart: "restart",
    e.ContactLost: "contact_lost",
    e.QuorumCheck: "quorum_check",
    e.TransferRequest: "transfer",
    e.TransferTimeout: "transfer_timeout",
    e.Compact: "compact",
    e.ReadRequest: "read",
    e.LeaseExpired: "lease_expired",
    e.ChangeRequest: "change",
    WriteCompleted: "disk",
}
FIELDS = ("in_contact", "transferee", "commit_index")
EVENTS = [
    *(kind() for kind in (e.ElectionTimeout, e.HeartbeatTimeout, e.Restart, e.ContactLost)),
    *(e.QuorumCheck(), e.TransferTimeout(), WriteCompleted()),
    *(e.ClientRequest(command) for command in ("v1", "v2", "v3")),
    *(kind(n) for kind in (e.TransferRequest, e.ReadRequest, e.LeaseExpired) for n in range(5)),
    *map(e.Compact, range(7)),
]


@cache
def cases() -> list[tuple[Bounds, NodeState, frozenset[str]]]:
    """Bounds, a state of server 1, and the names that an adapter provides."""
    drawn, found = Arbitrary(5), []
    one, number = drawn.one, drawn.number
    for _ in range(120):
        switches = (
            "leader_timeouts",
            "heartbeats",
            "redirects",
            "restarts",
            "check_quorum",
            "transfer",
        )
        reads, snapshots = one("none", "index", "lease", "lease"), one(True, True, False)
        bounds = Bounds(
            **{name: one(False, True) for name in switches},
            **({"max_rounds": one(1, 2), "max_reads": one(None, 0, 1)} if reads != "none" else {}),
            max_term=drawn.term(),
            max_log=number(),
            values=one(1, 2),
            only_timeout=one((), (), (1, 2), (2,)),
            reads=reads,
            snapshots=snapshots,
            max_compactions=one(None, 0, 1) if snapshots else None,
        )
        for _ in range(12):
            last, waiting = (
                one(0, 1, 2),
                [WaitingRead(n, 1) for n in one((), (), (1,), (2,), (1, 2))],
            )
            rounds = Reads(tuple(waiting), last, one(0, last), expired=one(0, min(1, last), last))
            leader = Leader(IndexMap(), IndexMap(), transferee=one(None, 2), reads=rounds)
            state = drawn.state()
            role = one(leader, leader, Follower(2, True), Follower())
            provided = frozenset(
                n for n in (*NAMES.values(), *FIELDS) if drawn.chance.random() < 0.8
            )
            found.append((bounds, replace(state, role=role), provided))
    return found


def observed(state: NodeState, writes: int | None = None) -> ObservedState:
    reads = getattr(state.role, "reads", Reads())
    pending = frozenset(each.id for each in reads.waiting)
    disk = (
        None if writes is None else AsyncDisk(state.persistent, (Write(state.persistent),) * writes)
    )
    progress = ReadProgress(pending=pending, round=reads.round, expired=reads.expired)
    return ObservedState(
        state.persistent, state.role, state.commit_index, disk=disk, reads=progress
    )


def learner(provided: frozenset[str], step: AdapterStep | None = None):
    """Stands for a learner whose adapter answers every event with ``step``."""
    table = SimpleNamespace(
        initial=(ObservedState(),) * 3, init=SimpleNamespace(provided=provided, requires=())
    )
    return SimpleNamespace(table=table, step=lambda _: step, can_give=lambda _: True)


def of_figure_2(bounds: Bounds, state: NodeState) -> Iterator[tuple[object, object]]:
    """Events, each with whether the bounds allow it."""
    leads = isinstance(state.role, Leader)
    has_rounds = not leads or bounds.reads != "lease" or state.role.reads.round < bounds.max_rounds
    may_stand = state.current_term < bounds.max_term and bounds.only_timeout != (2,)
    yield e.ElectionTimeout(), may_stand and (bounds.leader_timeouts or not leads)
    yield e.HeartbeatTimeout(), leads and bounds.heartbeats and has_rounds
    yield e.Restart(), bounds.restarts
    for number in range(1, bounds.values + 1):
        is_asked = state.log.last_index < bounds.max_log if leads else bounds.redirects
        yield e.ClientRequest(f"v{number}"), is_asked
    for peer in (2, 3):
        is_idle = leads and state.role.transferee is None
        yield e.TransferRequest(peer), is_idle and state.current_term < bounds.max_term


def free_read(reads: Reads) -> int:
    return min({1, 2, 3} - {each.id for each in reads.waiting})


@pytest.mark.expensive
def test_the_core_gets_the_events_of_its_bounds() -> None:
    for bounds, state, _ in cases():
        role, log, leads = state.role, state.log, isinstance(state.role, Leader)
        reads, has_reads = getattr(role, "reads", Reads()), bounds.reads != "none"
        is_leased = bounds.reads == "lease" and reads.confirmed > reads.expired
        has_room = (
            free_read(reads) <= bounds.max_rounds and reads.round < bounds.max_rounds + is_leased
        )
        allowed = dict(of_figure_2(bounds, state))
        allowed |= {
            e.TransferRequest(n): allowed[e.TransferRequest(n)] and bounds.transfer for n in (2, 3)
        }
        last = log.last_index if bounds.max_compactions is None else state.last_applied
        allowed |= {
            e.ContactLost(): role == Follower(2, True),
            e.QuorumCheck(): leads and bounds.check_quorum,
            e.TransferTimeout(): leads and role.transferee,
            e.ReadRequest(free_read(reads)): has_reads
            and (has_room if leads else bounds.redirects),
            e.LeaseExpired(reads.expired + 1): bounds.reads == "lease"
            and reads.expired < reads.round,
            **{e.Compact(n): bounds.snapshots and log.snapshot_index < n for n in range(last + 1)},
        }
        events = list(RaftNode(bounds).events(1, state))
        assert sorted(events, key=repr) == sorted(filter(allowed.get, allowed), key=repr), (
            bounds,
            state,
        )


@pytest.mark.expensive
def test_a_learnt_server_gets_the_events_of_its_bounds_that_its_adapter_provides() -> None:
    for number, (bounds, state, provided) in enumerate(cases()):
        role, log, leads = state.role, state.log, isinstance(state.role, Leader)
        reads = getattr(role, "reads", Reads())
        seen = observed(state, number % 2 if "disk" in provided else None)
        has_room = len(reads.waiting) < bounds.max_rounds and bounds.max_reads != 0
        last = log.last_index * (bounds.max_compactions != 0)
        if bounds.max_compactions and "commit_index" in provided:
            last = min(last, state.commit_index)
        allowed = dict(of_figure_2(bounds, state)) | {
            e.ContactLost(): not leads and (role.in_contact or "in_contact" not in provided),
            e.QuorumCheck(): leads,
            e.TransferTimeout(): leads and (role.transferee or "transferee" not in provided),
            e.ReadRequest(free_read(reads)): has_room and (leads or bounds.redirects),
            e.LeaseExpired(reads.expired + 1): reads.expired < reads.round,
            WriteCompleted(): number % 2,
            **{e.Compact(n): log.snapshot_index < n for n in range(last + 1)},
        }
        expected = {each for each in allowed if allowed[each] and NAMES[type(each)] in provided}
        node = LearntNode(learner(provided), bounds)
        events = set(node.events(1, seen))
        changes = {each for each in events if isinstance(each, e.ChangeRequest)}
        assert events - changes == expected, (bounds, state, provided)
        assert all(can_occur(each, seen) for each in events)
        if seen.disk is None:
            assert bool(changes) == (
                leads and "change" in provided and log.last_index < bounds.max_log
            )
        assert {node.unsupported(each) for each in EVENTS} - {None} == {
            *NAMES.values()
        } - provided - {"change"}


def test_a_schedule_may_cause_any_event_that_the_protocol_allows() -> None:
    changes = [e.ChangeRequest(Members.all_voting(range(1, n))) for n in (2, 3, 4)]
    actions = [Occur(1, each) for each in (*EVENTS, *changes)] + [Occur(2, e.ClientRequest("x"))]
    for number, (bounds, state, provided) in enumerate(cases()[::4]):
        seen = observed(state, (None, 0, 1)[number % 3])
        log, reads = seen.log, seen.reads
        forbidden = {
            *(e.Compact(n) for n in range(7) if log.entry_at(n) is None),
            *map(e.ReadRequest, reads.pending),
            *(
                e.LeaseExpired(n)
                for n in range(5)
                if n - 1 not in range(reads.expired, reads.round)
            ),
            *[WriteCompleted()] * (number % 3 < 2),
            *changes[: seen.disk is not None],
        }
        expected = {
            each for each in (*EVENTS, *changes) if NAMES[type(each)] in provided
        } - forbidden
        assert set(ScheduledNode(learner(provided), bounds, actions).events(1, seen)) == expected


LEADER = NodeState(role=Leader(IndexMap(), IndexMap()))
PING, CHANGE = Arrival(sent("Ping", {})), e.ChangeRequest(Members.all_voting((1, 2)))
STEPS = (
    PING,
    Arrival(ballot(granted=True)),
    CHANGE,
    e.HeartbeatTimeout(),
    e.Restart(),
    WriteCompleted(),
    e.ElectionTimeout(),
)


@pytest.mark.parametrize("redirects", [False, True])
@pytest.mark.parametrize("grows", ["rounds", "entries", "writes"])
def test_a_learnt_step_is_left_out_only_if_it_goes_beyond_a_bound(grows: str, redirects: bool):
    bounds = Bounds(max_log=1, max_writes=1, max_rounds=1, reads="index", redirects=redirects)

    def state(size: int, leads: bool) -> ObservedState:
        own = LEADER.with_log(LEADER.log.append(*[Entry(0, "a")] * size * (grows == "entries")))
        own = observed(own if leads else replace(own, role=Follower()), size * (grows == "writes"))
        return replace(
            own, reads=ReadProgress(pending=frozenset(), round=size * (grows == "rounds"))
        )

    for old, new, leads, event in product(range(3), range(3), (False, True), STEPS):
        before, taught = state(old, leads), learner(frozenset(), AdapterStep(state(new, leads)))
        is_bound = {
            "rounds": event == e.HeartbeatTimeout(),
            "entries": event == PING and leads and redirects,
            "writes": event not in (e.Restart(), WriteCompleted()),
        }
        is_left_out = (is_bound[grows] and 1 <= old < new) or (event == CHANGE and old == new)
        assert len(LearntNode(taught, bounds).outcomes(1, before, event)) == (not is_left_out)
        assert len(ScheduledNode(taught, bounds, ()).outcomes(1, before, event)) == 1
