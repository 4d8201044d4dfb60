"""Limits on AppendEntries that fit together, and messages that are merged or delayed."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as some

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Config,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    NodeState,
    PersistentState,
    Receive,
    RequestVoteReply,
    Role,
    Send,
    Window,
)
from raft_ref.cluster.io.wire import (
    LENGTH_SIZE,
    MAX_ENTRY,
    MAX_FRAME,
    MAX_FRAME_ENTRIES,
    MAX_NUMBER,
    decode_frame,
    encode_frame,
)
from raft_ref.cluster.server.coalescing import Coalescer, ServerStep
from raft_ref.cluster.server.commands import as_text
from raft_ref.cluster.server.frames import RaftFrame
from raft_ref.cluster.server.outbox import MAX_QUEUED, Outbox
from raft_ref.cluster.server.replication import MAX_ENTRIES, MAX_SIZE, WINDOW, server_config
from raft_ref.cluster.server.server import CommandRequested, FrameArrived, Server
from raft_ref.cluster.server.timers import Timing
from raft_ref.extensions.pipelining import of_size

WITHOUT_CONTACT = {"pre_vote": False, "sticky": False, "check_quorum": False}
CONFIG = server_config(1, frozenset({1, 2, 3}))
LARGEST_CHARACTER = "\U0010ffff"


def append(
    prev_log_index: int, *entries: Entry, term: int = 2, commit: int = 0, peer: int = 2
) -> AppendEntries:
    return AppendEntries(
        source=1,
        destination=peer,
        term=term,
        prev_log_index=prev_log_index,
        prev_log_term=2,
        entries=entries,
        leader_commit=commit,
    )


def entries(first: int, count: int, size: int = 5) -> tuple[Entry, ...]:
    return tuple(Entry(2, f"{number:0>{size}}") for number in range(first, first + count))


# --- limits ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "commands",
    [
        [LARGEST_CHARACTER * (MAX_SIZE // MAX_ENTRIES)] * MAX_ENTRIES,
        [LARGEST_CHARACTER * (MAX_ENTRY // 4)] * (MAX_SIZE // (MAX_ENTRY // 4)),
        ["x" * MAX_ENTRY] * (MAX_SIZE // MAX_ENTRY),
    ],
    ids=["as many as travel", "the longest", "the longest of ASCII"],
)
def test_the_largest_message_can_be_decoded(commands: list[str]) -> None:
    sent = tuple(Entry(MAX_NUMBER, command) for command in commands)
    assert len(sent) <= MAX_ENTRIES <= MAX_FRAME_ENTRIES
    assert of_size((*sent, Entry(1, "x")), MAX_SIZE) == sent, "it is within the limits"
    message = replace(
        append(MAX_NUMBER, *sent, term=MAX_NUMBER, commit=MAX_NUMBER), prev_log_term=MAX_NUMBER
    )
    content = encode_frame(RaftFrame(message))[LENGTH_SIZE:]
    assert len(content) <= MAX_FRAME
    reader = replace(CONFIG, id=2)
    assert decode_frame(content, reader, 1, MAX_NUMBER) == RaftFrame(message)


def test_the_longest_entry_fits_into_a_message() -> None:
    assert MAX_ENTRY <= MAX_SIZE


@pytest.mark.expensive
def test_the_queue_holds_several_windows() -> None:
    assert WINDOW.max_size is not None
    size = WINDOW.max_size // WINDOW.max_entries
    outbox, dropped = Outbox(), 0
    for times in range(4):
        first = times * WINDOW.max_entries + 1
        for index in range(first, first + WINDOW.max_entries):
            dropped += outbox.put(RaftFrame(append(index, *entries(index, 1, size))))
    assert dropped == 0
    assert 4 * WINDOW.max_size < MAX_QUEUED


# --- merged messages ---------------------------------------------------------------------------


def step(*messages: AppendEntries | RequestVoteReply) -> ServerStep:
    return ServerStep(HeartbeatTimeout(), NodeState(), NodeState(), tuple(map(Send, messages)))


def merged(*messages: AppendEntries | RequestVoteReply, config: Config = CONFIG) -> list[object]:
    """The messages that leave when each step sends one."""
    steps = Coalescer(config).coalesce([step(message) for message in messages])
    assert len(steps) == len(messages)
    return [output.message for each in steps for output in each.outputs if isinstance(output, Send)]


def test_consecutive_messages_are_merged() -> None:
    vote = RequestVoteReply(source=1, destination=2, term=2, vote_granted=True)
    one, two, three = append(3, *entries(4, 2)), append(5, commit=1), append(5, *entries(6, 1))
    whole = append(3, *entries(4, 3), commit=2)
    assert merged(one, vote, two, replace(three, leader_commit=2)) == [vote, whole]
    (at_once,) = Coalescer(CONFIG).coalesce([step(one, vote, two, replace(three, leader_commit=2))])
    assert at_once.outputs == (Send(vote), Send(whole))


def test_messages_to_different_peers_are_not_merged() -> None:
    messages = [append(number, *entries(number + 1, 1), peer=2 + number) for number in range(2)]
    both = [append(0, *entries(1, 3), peer=peer) for peer in (2, 3)]
    more = [append(peer - 1, *entries(peer, 4 - peer), peer=peer) for peer in (2, 3)]
    assert merged(*messages) == messages
    assert (
        merged(
            append(0, *entries(1, 1), peer=2),
            append(0, *entries(1, 2), peer=3),
            *more,
        )
        == both
    )


@pytest.mark.parametrize(
    "later",
    [
        append(4, *entries(5, 2)),
        append(6, *entries(7, 1)),
        append(3, *entries(4, 5)),
        append(5, *entries(6, 1), term=3),
    ],
    ids=["overlapping", "with a gap", "repeating", "of another term"],
)
def test_other_messages_are_not_merged(later: AppendEntries) -> None:
    earlier = append(3, *entries(4, 2))
    assert merged(earlier, later) == [earlier, later]


def test_merged_messages_stay_within_the_limits() -> None:
    config = replace(CONFIG, max_entries_per_append=3, max_size_per_append=20)
    few = [append(index, *entries(index + 1, 1)) for index in range(5)]
    assert merged(*few, config=config) == [append(0, *entries(1, 3)), append(3, *entries(4, 2))]
    large = [append(index, *entries(index + 1, 1, size=10)) for index in range(3)]
    assert merged(*large, config=config) == [
        append(0, *entries(1, 2, size=10)),
        append(2, *entries(3, 1, size=10)),
    ]


@pytest.mark.expensive
@given(some.lists(some.tuples(some.integers(0, 6), some.integers(0, 4)), max_size=8))
def test_merging_neither_drops_nor_adds_entries(places: list[tuple[int, int]]) -> None:
    messages = [append(prev, *entries(prev + 1, count)) for prev, count in places]
    config = replace(CONFIG, max_entries_per_append=5)
    left = merged(*messages, config=config)

    def sent(found: list[AppendEntries]) -> set[tuple[int, Entry]]:
        return {
            (each.prev_log_index + number, entry)
            for each in found
            for number, entry in enumerate(each.entries, start=1)
        }

    kept = [each for each in left if isinstance(each, AppendEntries)]
    assert sent(kept) == sent(messages)
    assert bool(kept) == bool(messages)


def test_a_message_of_an_earlier_term_leaves_with_its_own_step() -> None:
    earlier, later = append(3, *entries(4, 1)), append(4, *entries(5, 1), term=3)
    first, second = Coalescer(CONFIG).coalesce([step(earlier), step(later)])
    assert (first.outputs, second.outputs) == ((Send(earlier),), (Send(later),))


# --- delayed messages --------------------------------------------------------------------------


class LeaderOutput:
    """The messages of the leader of term 2 after coalescing."""

    def __init__(self) -> None:
        self.coalescer = Coalescer(CONFIG)
        self.role: Role = self.acknowledged(0)

    def acknowledged(self, index: int) -> Leader:
        """Server 2 has acknowledged the entries up to an index."""
        self.role = Leader(IndexMap.uniform((2, 3), 1), IndexMap(((2, index), (3, 0))))
        return self.role

    def after(self, event: Event, *messages: AppendEntries, term: int = 2) -> list[object]:
        """The messages that leave in a batch of one step."""
        state = NodeState(PersistentState(term), self.role)
        batch = [ServerStep(event, state, state, tuple(map(Send, messages)))]
        (after,) = self.coalescer.coalesce(batch)
        return [output.message for output in after.outputs if isinstance(output, Send)]


REQUEST, HEARTBEAT = ClientRequest("c"), HeartbeatTimeout()
ACKNOWLEDGED = Receive(
    AppendEntriesReply(source=2, destination=1, term=2, success=True, match_index=1)
)


@pytest.fixture
def sender() -> LeaderOutput:
    """The first entry was sent, and two more wait."""
    sender = LeaderOutput()
    first = append(0, *entries(1, 1))
    assert sender.after(REQUEST, first) == [first]
    for index in (1, 2):
        assert sender.after(REQUEST, append(index, *entries(index + 1, 1))) == []
    return sender


def test_new_entries_leave_when_earlier_ones_are_acknowledged(sender: LeaderOutput) -> None:
    sender.acknowledged(1)
    assert sender.after(ACKNOWLEDGED) == [append(1, *entries(2, 2))]
    assert sender.after(ACKNOWLEDGED) == [], "they are sent once"
    assert sender.after(REQUEST, append(3, *entries(4, 1))) == [], "the two are not acknowledged"


def test_new_entries_leave_with_the_next_heartbeat(sender: LeaderOutput) -> None:
    assert sender.after(HEARTBEAT, append(3, commit=1)) == [append(1, *entries(2, 2), commit=1)]


def test_a_heartbeat_does_not_wait_for_new_entries(
    sender: LeaderOutput,
) -> None:
    state = NodeState(PersistentState(2), sender.role)
    batch: list[tuple[Event, AppendEntries]] = [
        (HEARTBEAT, append(3)),
        (REQUEST, append(3, *entries(4, 1))),
    ]
    steps = [ServerStep(event, state, state, (Send(message),)) for event, message in batch]
    _, last = sender.coalescer.coalesce(steps)
    assert last.outputs == (Send(append(1, *entries(2, 3))),)


def test_new_entries_leave_before_repeated_ones(sender: LeaderOutput) -> None:
    again = append(0, *entries(1, 1))
    assert sender.after(ACKNOWLEDGED, again) == [append(1, *entries(2, 2)), again]


def test_new_entries_do_not_wait_for_other_peers(sender: LeaderOutput) -> None:
    for_other = append(0, *entries(1, 3), peer=3)
    assert sender.after(REQUEST, for_other) == [for_other]


def test_waiting_entries_are_dropped_when_the_leader_steps_down(sender: LeaderOutput) -> None:
    sender.role = Follower(2)
    assert sender.after(ACKNOWLEDGED, term=3) == []
    sender.acknowledged(0)
    first = append(3, *entries(4, 1), term=4)
    assert sender.after(REQUEST, first, term=4) == [first]


def test_waiting_entries_are_dropped_when_the_term_changes(sender: LeaderOutput) -> None:
    sender.acknowledged(0)
    first = append(3, *entries(4, 1), term=4)
    assert sender.after(REQUEST, first, term=4) == [first]


# --- an unreachable server -----------------------------------------------------------------------


def test_the_queue_for_an_unreachable_server_holds_one_window() -> None:
    config = replace(CONFIG, pipelining=Window(max_entries=10), **WITHOUT_CONTACT)
    timing = Timing(election_timeout=1, heartbeat_interval=0.25, request_timeout=10)
    server = Server(config, PersistentState(), timing, Random(1), now=0)  # noqa: S311
    vote = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
    server.handle(2, [])
    batches = [server.handle(2, [FrameArrived(2, RaftFrame(vote))])]
    for number in range(100):
        index = server.state.log.last_index
        reply = AppendEntriesReply(source=2, destination=1, term=1, success=True, match_index=index)
        request = CommandRequested(number, as_text((b"SET", b"k", b"v")))
        batches.append(server.handle(2 + number / 10, [FrameArrived(2, RaftFrame(reply)), request]))
    outbox, queued = Outbox(), []
    for batch in batches:
        for destination, frame in batch.sends:
            if destination == 3:
                assert outbox.put(frame) == 0
    while (taken := outbox.take()) is not None:
        assert isinstance(taken, RaftFrame)
        assert isinstance(taken.message, AppendEntries)
        queued.append(taken.message)
    assert server.state.commit_index >= 99
    assert sum(len(message.entries) for message in queued) == 10
    assert [len(message.entries) for message in queued].count(0) == 1
