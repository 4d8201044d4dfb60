"""A small language for the guided scenarios of the explorer, the page that steps through a Raft
run.

A scenario, such as Figure 8 of the paper, is written as calls on a `Story`: elect this server, send
that message, say this. The story runs the real Raft as it goes, and records the moves with their
captions and exercises. `scenarios` has the scenarios.
"""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

from model_check.explorer.address import ClusterAddress
from model_check.explorer.moves import Move, Moves
from model_check.explorer.run import LivePosition, take
from model_check.explorer.subjects import core_subject
from raft_ref import NodeId


class Caption(NamedTuple):
    """A remark on a position. With an answer, it is an exercise, and its text is a question."""

    label: str
    text: str
    answer: str = ""


@dataclass
class Story:
    """A run that is being written. Servers are given as digits: ``"23"`` is S2 and S3."""

    cluster: ClusterAddress
    moves: Moves = ()
    captions: dict[Moves, Caption] = field(default_factory=dict)
    """By the moves that lead to them, on any branch."""

    @property
    def position(self) -> LivePosition:
        """The cluster now."""
        return take(core_subject(self.cluster.setup()), self.moves)[-1]

    def fork(self) -> Story:
        """Another continuation, whose captions belong to this story."""
        return replace(self)

    def say(self, label: str, text: str, answer: str = "") -> None:
        """Give this position a caption."""
        self.captions[self.moves] = Caption(label, text, answer)

    def do(self, word: str, server: NodeId, number: int | None = None) -> None:
        """Add the event ``word`` at a server, with its ``number`` if it takes one; see `moves`."""
        self.moves += (Move(word, server, str(number or "")),)

    def request(self, server: NodeId, times: int = 1) -> None:
        """Clients send new commands."""
        for _ in range(times):
            number = 1 + sum(move.word == "request" for move in self.moves)
            self.moves += (Move("request", server, f"v{number}"),)

    def change(self, server: NodeId, members: str) -> None:
        """Ask a server to change the members, which are written as in `moves`."""
        self.moves += (Move("change", server, members),)

    def send(self, source: NodeId, to: str, fate: str = "deliver") -> None:
        """Deliver the latest message of ``source`` to each server, or apply another ``fate``."""
        for receiver in map(int, to):
            sent = sorted(
                (each.last_sent, each.number)
                for each in self.position.messages
                if (each.message.source, each.message.destination) == (source, receiver)
            )
            self.moves += (Move(fate, sent[-1][1]),)

    def exchange(self, source: NodeId, peers: str) -> None:
        """The latest request of ``source`` reaches each of its peers, and the reply comes back."""
        for peer in peers:
            self.send(source, peer)
            self.send(int(peer), str(source))

    def elect(self, server: NodeId, term: int, voters: str) -> None:
        """Time a server out until it is in ``term``, then exchange messages with ``voters``."""
        while self.position.servers[server - 1].current_term < term:
            self.do("timeout", server)
        self.exchange(server, voters)

    def repair(self, leader: NodeId, followers: str) -> None:
        """Exchange messages with each follower until it has the leader's log."""
        for follower in followers:
            while len({self.position.servers[at - 1].log for at in (leader, int(follower))}) > 1:
                self.exchange(leader, follower)
