"""The rules and the property of reads, and the clock assumption: what breaks each, and what is odd
but legal."""

from dataclasses import replace
from functools import reduce

import pytest

from model_check.raft.bounds import Bounds, ClockKind, ReadKind
from model_check.raft.check import Means, Setup, check
from raft_ref import (
    Apply,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Event,
    InstallSnapshot,
    LeaseExpired,
    Output,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    TransferRequest,
)
from raft_ref.disk import AsyncDisk
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.observation.extensions.disk import from_durable_state, with_disk
from spec.observation.extensions.reads import ALL_ROUNDS
from spec.properties import LinearizableReads, RaftStep
from spec.property_forms import Step
from spec.rules import FEATURE_RULES
from tests.support.diagnoses import assert_reads_well
from tests.support.observed_steps import LEADER, LED, A, append, request_vote, server, success, vote
from tests.support.read_steps import AT_0, AT_1, COMMITTED, EMPTY, READ, TICK, answer, heartbeat
from tests.support.step_histories import ORDER, ORDERED, STANDING, History, violations

CONFIRMED: History = (READ, [heartbeat(1)], answer(1))
IN_TERM_2: History = (READ, [heartbeat(1, 2)], answer(1, 2))
LEASED: History = (EMPTY, TICK, [heartbeat(1)], answer(1))
RECEIVED: History = (server(), heartbeat(1, source=2))
PROMISED: History = (*RECEIVED, [answer(1, source=1)])
VOTES: History = (request_vote(2), server(2, 2))
SNAPSHOT = InstallSnapshot(
    source=2, destination=1, term=1, last_included_index=1, last_included_term=1, round=1
)
BY_TRANSFER = replace(request_vote(2, source=1), by_transfer=True)

BREACHES: list[tuple[str, History]] = [
    ("READ-LEADER", (server(), READ, [AT_0])),
    ("READ-LEADER", (EMPTY, READ, append(term=2), server(2), [AT_0])),
    ("READ-OWN-TERM", (server(2, 1, LEADER, (A,)), *IN_TERM_2, [AT_0])),
    ("READ-INDEX", (COMMITTED, *CONFIRMED, [AT_0])),
    ("READ-CONFIRMED", (EMPTY, READ, [AT_0])),
    ("READ-CONFIRMED", (*LEASED, READ, [AT_0])),
    ("READ-CONFIRMED", (EMPTY, TICK, [heartbeat(1)], *CONFIRMED, [AT_0])),
    ("READ-CONFIRMED", (EMPTY, READ, [heartbeat(1)], success(0), [AT_0])),
    ("READ-CONFIRMED", (server(2, 1, LEADER), READ, [heartbeat(1, 2)], answer(1), [AT_0])),
    ("READ-CONFIRMED", (EMPTY, READ, [heartbeat(1)], replace(answer(1), source=4), [AT_0])),
    ("READ-ROUND", (*RECEIVED, [answer(2, source=1)])),
    ("READ-ROUND", (server(2), heartbeat(1, source=2), [answer(1, 2, source=1)])),
    ("READ-ROUND", (*RECEIVED, [replace(answer(1, 2, source=1), success=False)])),
    ("READ-APPLIED", (EMPTY, ClientRequest("a"), LED, success(1), COMMITTED, *CONFIRMED, [AT_1])),
    ("LEASE-GRANT", (EMPTY, TICK, [heartbeat(1)], READ, [AT_0])),
    ("LEASE-GRANT", (*LEASED, LeaseExpired(1), READ, [AT_0])),
    ("LEASE-GRANT", (EMPTY, TICK, [heartbeat(1)], LeaseExpired(1), answer(1), READ, [AT_0])),
    ("LEASE-KEPT", (*PROMISED, *VOTES)),
    ("LEASE-KEPT", (*PROMISED, Restart(), *VOTES)),
    ("LEASE-KEPT", (*PROMISED, vote(2, granted=False), server(2), *VOTES)),
    ("LEASE-TRANSFER", (*LEASED, TransferRequest(2), [ORDER], READ, [AT_0])),
    ("LEASE-TRANSFER", (server(), TransferRequest(2), [ORDER])),
    ("LEASE-TRANSFER", (server(), ElectionTimeout(), STANDING, [BY_TRANSFER])),
    ("READ-ROUND", (server(), SNAPSHOT, [answer(2, source=1)])),
]
LEGAL: dict[str, History] = {
    "no entry is inherited, so no no-op is needed": (EMPTY, *CONFIRMED, [AT_0]),
    "all inherited entries are known to be committed": (
        server(2, 1, LEADER, (A,), commit=1),
        *IN_TERM_2,
        [AT_1],
    ),
    "the index is that of the beginning": (
        LED,
        *CONFIRMED,
        success(1),
        COMMITTED,
        [Apply(1, A), AT_0],
    ),
    "one round for two reads": (EMPTY, ReadRequest(2), *CONFIRMED, [AT_0, ReadReady(2, 0)]),
    "the round of a snapshot is answered": (server(), SNAPSHOT, [answer(1, source=1)]),
    "a rejection confirms": (
        EMPTY,
        READ,
        [heartbeat(1)],
        replace(answer(1), success=False),
        [AT_0],
    ),
    "a confirmed read outlasts the leadership": (
        EMPTY,
        *CONFIRMED,
        append(term=2),
        server(2),
        TICK,
        [AT_0],
    ),
    "a read waits for the server's election": (
        server(),
        READ,
        ElectionTimeout(),
        STANDING,
        vote(2),
        server(2, 1, LEADER),
        [heartbeat(1, 2)],
        answer(1, 2),
        [AT_0],
    ),
    "a late answer to a round": (*RECEIVED, heartbeat(2, source=2), TICK, [answer(1, source=1)]),
    "a vote after a round that it has not answered": (*RECEIVED, *VOTES),
    "a vote after the timeout": (*PROMISED, ContactLost(), *VOTES),
    "a vote in the leader's own term": (*PROMISED, request_vote(1), server(1, 2)),
    "a vote in a transfer": (*PROMISED, replace(request_vote(2), by_transfer=True), server(2, 2)),
    "a vote after a later leader": (*PROMISED, append(term=2), server(2), *VOTES),
    "the target of a transfer stands": (*PROMISED, ORDERED, STANDING, [BY_TRANSFER]),
    "a round after a transfer": (EMPTY, TransferRequest(2), [ORDER], *CONFIRMED, [AT_0]),
}


def test_every_rule_has_a_breach_here() -> None:
    elsewhere = {"READ-REPLY"}  # test_follower_read_rules.py
    named = dict(BREACHES).keys() | elsewhere
    assert named == {rule.id for rule in FEATURE_RULES if rule.group == "read"}


@pytest.mark.parametrize(("name", "history"), BREACHES)
def test_a_breach_is_reported_by_its_rule_alone(name: str, history: History) -> None:
    bounds = Bounds(reads="lease" if name.startswith("LEASE") else "index")
    (found,) = violations(history, bounds.checker)
    assert found.rule.id == name
    assert_reads_well(str(found.mismatch))


@pytest.mark.parametrize("reads", ["index", "lease"])
@pytest.mark.parametrize("history", LEGAL.values(), ids=LEGAL)
def test_odd_but_legal(history: History, reads: ReadKind) -> None:
    assert violations(history, Bounds(reads=reads).checker) == []


def test_a_lease_need_only_last_until_the_read_begins() -> None:
    history: History = (*LEASED, READ, LeaseExpired(1), [AT_0])
    assert violations(history, Bounds(reads="lease").checker) == []


def at(node: int, event: Event, *outputs: Output) -> RaftStep:
    state = EMPTY if node == 1 else server()
    return Step(node, state, event, state, outputs)


COMMIT: RaftStep = Step(2, LED, TICK, COMMITTED, ())


@pytest.mark.parametrize(
    ("steps", "is_linearizable"),
    [
        ([COMMIT, at(1, READ, AT_0)], False),
        ([COMMIT, at(1, READ, AT_1)], True),
        ([at(1, READ, AT_1)], False),
        ([at(1, READ), COMMIT, at(1, TICK, AT_0)], True),
        ([at(1, READ), COMMIT, at(1, TICK, AT_1)], True),
        ([at(3, READ), COMMIT, at(1, READ), at(3, Restart()), at(1, TICK, AT_0)], False),
        ([at(1, READ, ReadLost(1)), COMMIT, at(1, READ, AT_0)], False),
        ([at(1, READ), at(1, Restart()), COMMIT, at(1, READ, AT_0)], False),
    ],
)
def test_linearizable_reads(steps: list[RaftStep], is_linearizable: bool) -> None:
    item = LinearizableReads()
    memory = reduce(item.remember, filter(None, map(item.fact, steps)), item.initial())
    assert (item.violation(memory) is None) == is_linearizable


@pytest.mark.parametrize(
    ("steps", "is_possible"),
    [
        ([at(2, ContactLost())], False),
        ([at(2, Restart()), at(2, ElectionTimeout())], False),
        ([at(1, LeaseExpired(1)), at(2, ContactLost())], False),
        ([at(1, LeaseExpired(2)), at(2, ContactLost())], True),
        ([at(1, LeaseExpired(2)), at(2, Receive(heartbeat(2))), at(2, ContactLost())], True),
        ([Step(1, EMPTY, Restart(), server(), ()), at(2, ContactLost())], True),
        ([at(3, ElectionTimeout())], True),
    ],
)
def test_timers_after_s2_has_received_round_2(steps: list[RaftStep], is_possible: bool) -> None:
    item, run = BoundedClockDrift(), [at(2, Receive(heartbeat(2))), *steps]
    memory = reduce(item.remember, filter(None, map(item.fact, run)), item.initial())
    assert (item.violation(memory) is None) == is_possible


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("clocks", "broken"), [("assumed", None), ("arbitrary", "LinearizableReads")]
)
def test_leases_are_safe_only_with_the_assumption(clocks: ClockKind, broken: str | None) -> None:
    script = ("timeout 1", "heartbeat 1", "timeout 2", "read 1")
    bounds = Bounds(max_term=2, values=1, noop=True, reads="lease", clocks=clocks, script=script)
    found = check(Setup(bounds=bounds), means=Means(eager=True, forget=True)).exploration
    assert (found.violation and found.violation.property) == broken
    assert {"lease_read", "election_with_entries"} <= found.reached.keys()


def test_leases_end_with_the_crash_of_a_leader_that_was_writing():
    durable = server(term=EMPTY.current_term - 1).persistent
    crash = Step(1, with_disk(EMPTY, AsyncDisk(durable)), Restart(), server(), ())
    seen = from_durable_state(crash)
    assert seen.before.persistent == durable
    assert BoundedClockDrift().fact(seen).expired == {(EMPTY.current_term, ALL_ROUNDS)}
