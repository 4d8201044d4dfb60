"""Frames are delivered however the stream is cut, a limited number at a time."""

import asyncio
from unittest.mock import Mock

import pytest

from raft_ref.cluster.io.frame_reader import FRAMES_PER_TURN, FrameReader
from raft_ref.cluster.io.wire import MAX_FRAME, with_length
from raft_ref.cluster.server.frames import Malformed


def delivered(pieces, found, transport):
    async def main():
        reader = FrameReader()
        reader.feed_data(pieces[0])  # as if it had come with the handshake
        reading = asyncio.create_task(reader.deliver_all(found.append, transport))
        for piece in pieces[1:]:
            await asyncio.sleep(0)
            reader.feed_data(piece)
        for _ in range(5):
            await asyncio.sleep(0)
        reader.feed_eof()
        await reading

    asyncio.run(main())


@pytest.mark.parametrize("size", [1, 3, 7, 1000])
def test_frames_arrive_whole_and_in_order(size):
    frames, found = [b"one", b"", b"three" * 9], []
    content = b"".join(map(with_length, frames))
    delivered([content[at : at + size] for at in range(0, len(content), size)], found, Mock())
    assert found == frames


def test_nothing_is_read_while_frames_wait_for_their_turn():
    found, transport, paused_at = [], Mock(), []
    transport.pause_reading = lambda: paused_at.append(len(found))
    delivered([with_length(b"x") * (2 * FRAMES_PER_TURN + 1)], found, transport)
    assert paused_at == [FRAMES_PER_TURN, 2 * FRAMES_PER_TURN]
    assert (len(found), transport.resume_reading.call_count) == (2 * FRAMES_PER_TURN + 1, 1)


def test_a_frame_that_is_too_long_is_refused_by_its_length():
    found, too_long = [], (MAX_FRAME + 1).to_bytes(4, "big")
    with pytest.raises(Malformed, match="the limit is"):
        delivered([with_length(b"one"), too_long, with_length(b"later")], found, Mock())
    assert found == [b"one"]
