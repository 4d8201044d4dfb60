"""Traces of the core on asynchronous disks: it is never accused, and its bugs are."""

import random
from collections.abc import Iterator
from dataclasses import replace

import pytest

from model_check.kernel.network import Replayable
from model_check.raft.bounds import Bounds
from model_check.raft.disk import with_disks
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.node import MutantNode
from model_check.raft.system import RaftNode
from raft_ref import Apply, ElectionTimeout, Message, NodeState, Receive, Restart, Send
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.tracing import EVENTS, TracePart, event_line, output_lines, start_line, state_part
from spec.observation.extensions.disk import disk_of
from tests.support.trace_lines import (
    ENTRY,
    RESTART,
    SECOND,
    START,
    UNCLAIMED,
    Json,
    campaign,
    encoded,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)
from tests.trace.test_traces_apart import (
    ACKNOWLEDGES,
    HOLDS,
    LED,
    NOTHING,
    ONE,
    PROPOSE,
    WRITES,
    persists,
)

BOUNDS = Bounds(disk="async", max_writes=999, max_term=99, max_log=99, max_entries=2, restarts=True)
WEIGHTS: dict[type, float] = {Restart: 0.05, ElectionTimeout: 0.12, WriteCompleted: 1.5}
HEADER: Json = UNCLAIMED | {"servers": [1, 2, 3]}
EVERYTHING: Json = HEADER | {"complete": [*EVENTS, "persist"]}


def random_lines(
    seed: int,
    mutant: str | None = None,
    log: str = "log",
    bounds: Bounds = BOUNDS,
    steps: int = 250,
) -> Iterator[TracePart]:
    """The lines of a random run; those of writes show the ``log``, or its ``last_log_index``."""
    chance = random.Random(seed)  # noqa: S311
    core = RaftNode(bounds) if mutant is None else MutantNode(bounds, MUTANTS[mutant])
    node = with_disks(core, Replayable[Message]())
    states = {server: node.initial(server) for server in (1, 2, 3)}
    yield from (start_line(server, state_part(each, start=1)) for server, each in states.items())
    in_flight: list[Message] = []
    for _ in range(steps):
        events: list[tuple[int, ServerEvent]] = [node.arrival(each) for each in in_flight[-8:]]
        events += [(at, each) for at, state in states.items() for each in node.events(at, state)]
        weights = [WEIGHTS.get(type(each), 0.4) for _, each in events]
        ((server, event),) = chance.choices(events, weights)
        if isinstance(event, Receive) and chance.random() < 0.9:
            in_flight.remove(event.message)
        (outcome,) = node.outcomes(server, states[server], event)
        states[server] = outcome.state
        in_flight += outcome.messages
        yield line_of(server, event, outcome.state, log)
        for output in outcome.outputs:
            yield from output_lines(server, output) if isinstance(output, Apply) else ()
        for message in outcome.messages:
            yield from output_lines(server, Send(message))


def line_of(server: int, event: ServerEvent, state: NodeState, log: str) -> TracePart:
    if not isinstance(event, WriteCompleted):
        return event_line(server, event, state_part(state, start=1, has_base=True))
    disk = disk_of(state)
    assert disk is not None
    shown = dict(state_part(NodeState(disk.durable), start=1))
    shown["last_log_index"] = disk.durable.log.last_index
    names = ("current_term", "voted_for", log, "snapshot_index", "snapshot_term")
    durable = {name: shown[name] for name in names if name in shown}
    return {"event": "persist", "server": server, "durable": durable}


@pytest.mark.expensive
@pytest.mark.parametrize(("seed", "steps"), [(1, 60), (2, 60)])
def test_a_correct_use_of_the_disk_is_not_accused(seed: int, steps: int) -> None:
    mutant = "leader-writes-in-parallel" if seed & 1 else None
    lines = list(random_lines(seed, mutant, "log" if seed & 2 else "last_log_index", steps=steps))
    require_conformance(lines)


@pytest.mark.expensive
@pytest.mark.parametrize(("seed", "steps"), [(0, 130)])
def test_snapshots_that_a_crash_may_lose_are_not_accused(seed: int, steps: int) -> None:
    log = "log" if seed & 1 else "last_log_index"
    lines = list(random_lines(seed, None, log, replace(BOUNDS, snapshots=True), steps))
    assert seed or any(line["event"] == "compact" for line in lines)
    require_conformance(lines)


def require_conformance(lines: list[TracePart]) -> None:
    without_writes = [line for line in lines if line["event"] != "persist"]
    for trace in (
        [EVERYTHING, *lines],
        [HEADER, *lines],
        [HEADER | {"complete": EVENTS}, *without_writes],
    ):
        found = verdict_on(encoded(trace))
        assert (found.violation, found.reason) == (None, None)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("bug", "seed", "rule"),
    [
        ("vote-sent-before-it-is-durable", 0, "VOTE-DURABLE"),
        ("vote-requested-before-own-is-durable", 0, "VOTE-REQUEST-DURABLE"),
        ("vote-sent-between-two-writes", 0, "VOTE-DURABLE"),
        ("vote-cleared-before-term-is-stored", 17, "RESTART-VOTE"),
        ("entries-acknowledged-before-durable", 0, "ACK-DURABLE"),
    ],
)
def test_a_misuse_of_the_disk_violates(bug: str, seed: int, rule: str) -> None:
    """Random runs rarely show the other four bugs; their traces are below."""
    found = verdict_on(encoded([EVERYTHING, *random_lines(seed, bug, steps=50)]))
    assert found.violation.name == rule


def acknowledgement(source: int) -> Json:
    return receives("AppendEntriesReply", source, term=1, success=True, match_index=1)


REPLACES = showing(request(2, [SECOND], 0), current_term=2, log={"from": 1, "entries": [SECOND]})
ACKNOWLEDGES_SECOND = sends("AppendEntriesReply", term=2, success=True, match_index=1)
APPENDS = [*LED, persists(current_term=1, voted_for=1), showing(PROPOSE, **ONE)]
LEADER: Json = {"current_term": 1, "voted_for": 1, "role": "leader", **ONE}
COMMITS = showing(acknowledgement(2), commit_index=1, **LEADER)
FOLLOWS = showing(request(1, [ENTRY], 1), current_term=1, commit_index=1, **ONE)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("lines", "rule"),
    [
        pytest.param(
            [HOLDS, persists(last_log_index=1), ACKNOWLEDGES],
            "ACK-DURABLE",
            id="entries-before-their-term",
        ),
        pytest.param(
            [HOLDS, REPLACES, persists(current_term=2, **ONE), ACKNOWLEDGES_SECOND],
            "ACK-DURABLE",
            id="only-the-replaced-entry-is-durable",
        ),
        pytest.param(
            [HOLDS, REPLACES, persists(current_term=2, last_log_index=1), ACKNOWLEDGES_SECOND],
            None,
            id="either-entry-may-be-durable",
        ),
        pytest.param(
            [
                HOLDS,
                REPLACES,
                persists(current_term=1, last_log_index=1),
                showing(RESTART, current_term=1, **ONE),
            ],
            None,
            id="a-crash-brings-the-replaced-entry-back",
        ),
        pytest.param(
            [
                HOLDS,
                persists(current_term=1, last_log_index=1),
                showing(RESTART, current_term=1, **NOTHING),
            ],
            "RESTART-LOG",
            id="a-written-entry-is-lost-before-its-acknowledgement",
        ),
        pytest.param([*APPENDS, COMMITS], "COMMIT-QUORUM", id="a-leader-counts-itself-too-early"),
        pytest.param(
            [*APPENDS, persists(last_log_index=1), COMMITS], None, id="a-leader-counts-itself"
        ),
        pytest.param(
            [*APPENDS, showing(acknowledgement(3), commit_index=0, **LEADER), COMMITS],
            None,
            id="a-leader-counts-the-others",
        ),
        pytest.param(
            [FOLLOWS, showing(RESTART, current_term=1, commit_index=1, **NOTHING)],
            "RESTART-LOG",
            id="a-commit-index-without-its-entries",
        ),
        pytest.param(
            [FOLLOWS, showing(RESTART, current_term=1, commit_index=0, **NOTHING)],
            None,
            id="both-are-lost",
        ),
    ],
)
def test_entries_count_once_they_are_durable(lines: list[Json], rule: str | None) -> None:
    found = verdict_on(encoded([WRITES, START, *lines]))
    assert (found.violation and found.violation.name, found.reason) == (rule, None)


def state(term: int, vote: int | None, *entries: Json, commit: int = 0) -> Json:
    shown: Json = {"current_term": term, "voted_for": vote, "role": "follower"}
    return shown | {"commit_index": commit, "log": {"from": 1, "entries": list(entries)}}


VOTES_FOR_2 = showing(campaign(2, source=2), **state(2, 2))
VOTES_FOR_3 = [
    showing(RESTART, **state(0, None)),
    showing(campaign(2, source=3), **state(2, 3)),
    persists(current_term=2, voted_for=3),
    sends("RequestVoteReply", 3, term=2, vote_granted=True),
]
STORED = [
    showing(request(1, [ENTRY], 0), **state(1, None, ENTRY)),
    persists(current_term=1, **ONE),
    ACKNOWLEDGES,
]
COMMITS_BY_HEARTBEAT = [
    showing(RESTART, **state(1, None, ENTRY)),
    showing(request(1, [], 1), **state(1, None, ENTRY, commit=1)),
]
UNWRITTEN = showing(request(1, [ENTRY, ENTRY], 0), **state(1, None, ENTRY, ENTRY))
NEXT_TERM = showing(campaign(2), **state(2, 3, ENTRY))


@pytest.mark.parametrize(
    ("lines", "rule"),
    [
        pytest.param([VOTES_FOR_2, *VOTES_FOR_3], None, id="a-vote"),
        pytest.param(
            [VOTES_FOR_2, persists(current_term=2, voted_for=2), *VOTES_FOR_3],
            "RESTART-TERM",
            id="but-not-a-written-one",
        ),
        pytest.param([*STORED, UNWRITTEN, *COMMITS_BY_HEARTBEAT], None, id="a-later-entry"),
        pytest.param([*STORED, NEXT_TERM, *COMMITS_BY_HEARTBEAT], None, id="a-later-term"),
    ],
)
def test_a_crash_undoes_only_the_unwritten_steps(lines: list[Json], rule: str | None) -> None:
    found = verdict_on(encoded([WRITES | {"synchronous": True}, START, *lines]))
    assert (found.violation and found.violation.name, found.reason) == (rule, None)


@pytest.mark.parametrize(
    ("stored", "term", "rule"), [(2, 2, None), (None, 2, "VOTE-DURABLE"), (2, 3, "VOTE-DURABLE")]
)
def test_a_restart_that_shows_no_vote_keeps_the_stored_vote_of_its_term(stored, term, rule):
    lines = [
        showing(campaign(2, source=2), **state(2, stored)),
        persists(current_term=2, voted_for=stored),
        showing(campaign(4, source=3), current_term=4),
        showing(RESTART, current_term=term, **NOTHING),
        campaign(term, source=2),
        sends("RequestVoteReply", 2, term=term, vote_granted=True),
    ]
    found = verdict_on(encoded([WRITES, START, *lines]))
    assert (found.violation and found.violation.name) == rule


@pytest.mark.expensive
@pytest.mark.parametrize("hidden", [["voted_for"], ["role"], [*ONE], [*LEADER]], ids=str)
@pytest.mark.parametrize("is_written", [False, True])
def test_a_commit_needs_the_leaders_write_whatever_else_the_line_hides(hidden, is_written):
    shown = {name: value for name, value in LEADER.items() if name not in hidden}
    commits = showing(acknowledgement(2), commit_index=1, **shown)
    writes = [persists(last_log_index=1)] * is_written
    found = verdict_on(encoded([WRITES, START, *APPENDS, *writes, commits]))
    rule = None if is_written else "COMMIT-QUORUM"
    assert (found.violation and found.violation.name, found.reason) == (rule, None)


@pytest.mark.parametrize(("written", "rule"), [(1, None), (0, "ACK-DURABLE")])
def test_a_write_may_be_the_first_line_that_shows_an_entry(written, rule):
    lines = [request(1, [ENTRY], 0), persists(current_term=1, last_log_index=written)]
    found = verdict_on(encoded([WRITES, START, *lines, ACKNOWLEDGES]))
    assert (found.violation and found.violation.name, found.reason) == (rule, None)
