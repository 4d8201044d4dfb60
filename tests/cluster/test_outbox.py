"""The queue of frames for a peer: their order, and which are dropped when it is full."""

from collections.abc import Iterable
from dataclasses import replace

import pytest

from raft_ref.cluster.server.frames import Forward, ForwardedReply, ForwardId, Frame, RaftFrame
from raft_ref.cluster.server.outbox import MAX_QUEUED, Outbox
from raft_ref.cluster.server.replies import Failed, Value
from raft_ref.messages import AppendEntries, RequestVoteReply
from raft_ref.types import Entry

VOTE = RaftFrame(RequestVoteReply(source=1, destination=2, term=1, vote_granted=True))
HEARTBEAT = AppendEntries(
    source=1,
    destination=2,
    term=3,
    prev_log_index=5,
    prev_log_term=2,
    entries=(),
    leader_commit=4,
)
ENTRIES = tuple(Entry(3, str(number)) for number in range(5))
QUARTER, QUARTER_BYTES = "x" * (MAX_QUEUED // 4), bytes(MAX_QUEUED // 4)


def request(number: int, length: int = 10) -> Frame:
    return Forward(ForwardId(1, number), 1, "x" * length)


def taken(outbox: Outbox) -> list[Frame]:
    frames = []
    while (frame := outbox.take()) is not None:
        frames.append(frame)
    assert not outbox
    return frames


def queued(frames: Iterable[Frame]) -> tuple[list[Frame], int]:
    """The frames that remain in the queue, and the number of frames dropped."""
    outbox = Outbox()
    dropped = sum(map(outbox.put, frames))
    return taken(outbox), dropped


def test_raft_messages_overtake_requests() -> None:
    outbox = Outbox()
    for number in range(3):
        outbox.put(request(number))
    assert outbox.take() == request(0)
    outbox.put(VOTE)
    answer = ForwardedReply(ForwardId(1, 1), None)
    outbox.put(answer)
    assert taken(outbox) == [VOTE, request(1), request(2), answer]


@pytest.mark.parametrize(
    "frames",
    [
        [Forward(ForwardId(1, number), 1, QUARTER) for number in range(10)],
        [ForwardedReply(ForwardId(1, number), Value(QUARTER_BYTES)) for number in range(10)],
        [ForwardedReply(ForwardId(1, number), Failed("ERR", QUARTER)) for number in range(10)],
        [
            RaftFrame(replace(HEARTBEAT, prev_log_index=number, entries=(Entry(3, QUARTER),)))
            for number in range(1, 11)
        ],
    ],
)
def test_the_oldest_frames_are_dropped(frames: list[Frame]) -> None:
    assert queued(frames) == (frames[-3:], 7)


def test_empty_frames_have_a_size(monkeypatch: pytest.MonkeyPatch) -> None:
    """A million of them are too many; so a thousand are for a queue of a thousandth."""
    monkeypatch.setattr("raft_ref.cluster.server.outbox.MAX_QUEUED", MAX_QUEUED // 1000)
    left, dropped = queued([VOTE] * 1000)
    assert dropped > 0
    assert len(left) + dropped == 1000


@pytest.mark.expensive
def test_requests_and_raft_messages_do_not_displace_each_other() -> None:
    large = [request(number, MAX_QUEUED // 2) for number in range(5)]
    message = RaftFrame(replace(HEARTBEAT, entries=(Entry(3, "x" * (MAX_QUEUED - 1000)),)))
    assert queued([*large, message, VOTE, *large]) == ([message, VOTE, large[-1]], 9)


@pytest.mark.expensive
def test_a_frame_larger_than_the_queue_is_sent_alone() -> None:
    assert queued([request(1), request(2, 2 * MAX_QUEUED)]) == ([request(2, 2 * MAX_QUEUED)], 1)


# --- AppendEntries that contain an earlier one ---------------------------------------------------


def test_a_message_replaces_the_previous_one_if_it_contains_it() -> None:
    repeated = [
        *(replace(HEARTBEAT, entries=ENTRIES[:count]) for count in (0, 2, 2, 5)),
        replace(HEARTBEAT, entries=ENTRIES, leader_commit=7),
    ]
    assert queued(map(RaftFrame, repeated)) == ([RaftFrame(repeated[-1])], 0)


@pytest.mark.parametrize(
    "later",
    [
        replace(HEARTBEAT, entries=ENTRIES[:1]),
        replace(HEARTBEAT, entries=ENTRIES, term=4),
        replace(HEARTBEAT, entries=ENTRIES, prev_log_index=7),
        replace(HEARTBEAT, entries=ENTRIES, leader_commit=3),
    ],
)
def test_a_message_with_fewer_or_other_entries_does_not(later: AppendEntries) -> None:
    both = [RaftFrame(replace(HEARTBEAT, entries=ENTRIES[:2])), RaftFrame(later)]
    assert queued(both) == (both, 0)


def test_only_the_previous_message_is_replaced() -> None:
    between: list[Frame] = [RaftFrame(HEARTBEAT), VOTE, RaftFrame(HEARTBEAT)]
    assert queued(between) == (between, 0)
