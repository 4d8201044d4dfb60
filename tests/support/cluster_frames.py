"""Valid, invalid and mutated frames for a server without connections.

They are derived from the state of the server, so that most accepted frames have an effect. Correct
peers never send such a mixture, so Raft's properties need not hold. But the server must refuse or
handle each frame, and never raise an error.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

from raft_ref.cluster.io.wire import LENGTH_SIZE, decode_frame, encode_frame
from raft_ref.cluster.server.frames import (
    Forward,
    ForwardedReply,
    ForwardId,
    Frame,
    Malformed,
    RaftFrame,
)
from raft_ref.cluster.server.replies import Done, Value
from raft_ref.cluster.server.server import CommandRequested, FrameArrived, Input, Server
from raft_ref.cluster.server.timers import Timing
from raft_ref.config import Config
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    Message,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.types import Entry, NodeId, PersistentState, Term
from tests.support.cluster_streams import mutated

CONFIG = Config(id=1, servers=frozenset({1, 2, 3}))
COMMAND = '["SET","k","v"]'
LIFETIME = 1000
"""The number of frames for one server. Then its log rarely accepts further entries."""


@dataclass(slots=True)
class FrameCounts:
    """The number of frames accepted and refused."""

    accepted: int = 0
    refused: int = 0


def send_frames(count: int, seed: int) -> FrameCounts:
    """Send frames to one server after another. An error of a server is a failure."""
    chance, counts = Random(seed), FrameCounts()  # noqa: S311 - no secret
    for first in range(0, count, LIFETIME):
        now = 0.0
        server = Server(CONFIG, PersistentState(), Timing(), chance, now)
        for number in range(first, min(first + LIFETIME, count)):
            now += chance.choice((0.001, 0.05, 0.3))
            server.handle(now, list(_inputs(chance, server, number, counts)))
    return counts


def _inputs(chance: Random, server: Server, number: int, counts: FrameCounts) -> Iterator[Input]:
    source = chance.choice((2, 3))
    content = encode_frame(_frame(chance, server, source))[LENGTH_SIZE:]
    if chance.random() < 0.5:
        content = mutated(chance, content)
    try:
        yield FrameArrived(source, decode_frame(content, CONFIG, source, server.state.current_term))
        counts.accepted += 1
    except Malformed:
        counts.refused += 1
    if chance.random() < 0.3:
        yield CommandRequested(number, COMMAND)


def _frame(chance: Random, server: Server, source: NodeId) -> Frame:
    term = max(1, server.state.current_term + chance.choice((-1, 0, 0, 0, 0, 1)))
    match chance.randrange(6):
        case 0:
            return Forward(ForwardId(chance.randint(0, 3), chance.randint(0, 999)), term, COMMAND)
        case 1:
            reply = chance.choice((None, Done(), Value(b"x")))
            return ForwardedReply(
                ForwardId(server._requests.incarnation, chance.randint(0, 50)), reply
            )
        case _:
            return RaftFrame(_message(chance, server, source, term))


def _message(chance: Random, server: Server, source: NodeId, term: Term) -> Message:
    log = server.state.log
    index = chance.randint(0, log.last_index + 1)
    term_at_index = min(term, log.term_at(index) or 1) if index else 0
    match chance.randrange(4):
        case 0:
            return RequestVote(
                source=source,
                destination=1,
                term=term,
                last_log_index=index,
                last_log_term=term_at_index,
            )
        case 1:
            return RequestVoteReply(source=source, destination=1, term=term, vote_granted=True)
        case 2:
            is_success = chance.random() < 0.7
            return AppendEntriesReply(
                source=source,
                destination=1,
                term=term,
                success=is_success,
                match_index=index if is_success else 0,
            )
        case _:
            return AppendEntries(
                source=source,
                destination=1,
                term=term,
                prev_log_index=index,
                prev_log_term=term_at_index,
                entries=(Entry(term, f"[{COMMAND}]"),) * chance.randint(0, 3),
                leader_commit=chance.randint(0, log.last_index + 3),
            )
