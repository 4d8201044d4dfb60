"""The queue of inputs: their order, and its limits."""

from raft_ref.cluster.server.frames import OVERHEAD, Forward, ForwardedReply, ForwardId, RaftFrame
from raft_ref.cluster.server.inbox import (
    MAX_BATCH,
    MAX_BATCH_SIZE,
    MAX_WAITING,
    MAX_WAITING_SIZE,
    Inbox,
)
from raft_ref.cluster.server.replies import Value
from raft_ref.cluster.server.server import CommandRequested, FrameArrived
from raft_ref.messages import RequestVoteReply

VOTE = FrameArrived(
    2, RaftFrame(RequestVoteReply(source=2, destination=1, term=1, vote_granted=True))
)


def command(number: int, length: int = 10) -> CommandRequested:
    return CommandRequested(number, "x" * length)


def test_raft_messages_overtake_requests() -> None:
    inbox = Inbox()
    for number in range(2 * MAX_BATCH):
        inbox.put_command(command(number))
    inbox.put_frame(VOTE)
    assert inbox.take() == [VOTE, *map(command, range(MAX_BATCH - 1))]
    assert inbox.take() == list(map(command, range(MAX_BATCH - 1, 2 * MAX_BATCH - 1)))
    assert inbox.take() == [command(2 * MAX_BATCH - 1)]
    assert not inbox
    assert inbox.take() == []


def test_requests_stay_in_order() -> None:
    inbox = Inbox()
    frames = [
        FrameArrived(2, Forward(ForwardId(1, 1), 1, "[]")),
        FrameArrived(3, ForwardedReply(ForwardId(1, 1), None)),
    ]
    inbox.put_frame(frames[0])
    inbox.put_command(command(1))
    inbox.put_frame(frames[1])
    assert inbox.take() == [frames[0], command(1), frames[1]]


def test_the_size_of_a_batch_is_limited() -> None:
    inbox = Inbox()
    long = [command(number, MAX_BATCH_SIZE // 2 - OVERHEAD) for number in range(5)]
    for each in long:
        inbox.put_command(each)
    assert [inbox.take() for _ in range(3)] == [long[:2], long[2:4], long[4:]]
    longest = command(9, 2 * MAX_BATCH_SIZE)
    inbox.put_command(longest)
    assert inbox.take() == [longest]


def test_the_number_of_frames_is_limited() -> None:
    inbox = Inbox()
    answer = FrameArrived(2, ForwardedReply(ForwardId(1, 1), None))
    assert [inbox.put_frame(answer) for _ in range(MAX_WAITING + 1)] == [True] * MAX_WAITING + [
        False
    ]
    assert inbox.put_frame(VOTE), "Raft messages have a limit of their own"


def test_the_size_of_waiting_frames_is_limited() -> None:
    inbox = Inbox()
    large = FrameArrived(2, ForwardedReply(ForwardId(1, 1), Value(bytes(MAX_WAITING_SIZE // 4))))
    assert [inbox.put_frame(large) for _ in range(5)] == [True] * 3 + [False] * 2
    inbox.take()
    assert inbox.put_frame(large), "there is room again"
