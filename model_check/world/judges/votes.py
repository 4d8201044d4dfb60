"""Follows each granted vote through the decoded messages of a simulated run.

That gives the exact evidence for the scenes in which two candidates ask one voter, which the world
can only infer from writes and packets. It also tells `restarts` which votes a server must keep.
The *wire* is the recording of all messages, whose line numbers serve as the run's clock.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from math import inf

from model_check.wire.calls import DELIVER, LEADER_REQUESTS, TappedEvent, TappedRequest
from model_check.wire.recording import WireRecording
from model_check.world.judges.notes import LifeNote

RIVALS = "rivals"
RESTARTED_VOTER = "restarted-voter"
WHY_MISSED = {
    RIVALS: "the messages show no second candidate that asks a voter in the term of its vote",
    RESTARTED_VOTER: (
        "the messages show no second candidate that asks a voter in the term of its vote, after "
        "that has crashed"
    ),
}
"""The scenes whose goals the messages show, each with the reason if they do not."""


@dataclass
class GrantedVote:
    """A vote for another server, with its time in milliseconds and the line of its reply."""

    voter: int
    request: TappedRequest
    time: float
    line: int
    is_certain: bool = True
    """Whether the reply surely answers that request."""
    open_until: float = inf
    """The line at which the voter meets a leader of that term, or a later term. From then on, it
    may refuse a rival whatever it knows of its vote."""
    rivals: list[int] = field(default_factory=list)
    """The lines before that, at which it is asked by a candidate whose log is no obstacle."""

    def see(self, request: TappedRequest, line: int) -> None:
        """Take a request that the voter sends or gets."""
        own = self.request
        if self.open_until < line or request.kind.startswith("pre-vote "):
            return
        # A pre-vote names either its sender's term, or the next.
        terms = (own.term - 1, own.term) if request.kind == "pre-vote" else (own.term,)
        if request.kind in ("vote", "pre-vote") and request.term in terms:
            is_rival = int(request.sender) not in (self.voter, int(own.sender))
            if is_rival and (request.index_term, request.index) >= (own.index_term, own.index):
                self.rivals.append(line)
        elif request.kind != "pre-vote":
            has_leader = request.term == own.term and request.kind in LEADER_REQUESTS
            if has_leader or request.term > own.term:
                self.open_until = line


def granted_votes(wire: WireRecording) -> list[GrantedVote]:
    """Return the first grant of each vote, in order."""
    votes = list[GrantedVote]()
    latest = dict[int, GrantedVote]()
    for event in wire.events():
        if type(event) is int and event & 1 == DELIVER:
            call = wire.call(event >> 1)
            if vote := latest.get(int(call.request.receiver)):
                vote.see(call.request, call.line)
            continue
        if type(event) is TappedRequest and (vote := latest.get(int(event.sender))):
            vote.see(event, event.line)
        if granted := _granted_by(event, wire):
            earlier = latest.get(granted.voter)
            if earlier is None or earlier.request.term < granted.request.term:
                latest[granted.voter] = granted
                votes.append(granted)
    return votes


def _granted_by(event: TappedEvent, wire: WireRecording) -> GrantedVote | None:
    """Return the vote that a reply grants, or a message of its own, as in etcd raft."""
    if type(event) is int and (reply := wire.reply(event >> 1)).success:
        request = reply.call.request
        if request.kind == "vote":
            voter = int(request.receiver)
            return GrantedVote(voter, request, reply.call.time or 0, reply.line, reply.is_binding)
    elif type(event) is TappedRequest and event.kind == "grant":
        asked = wire.messages.campaigns.get((event.receiver, event.term))
        return GrantedVote(int(event.sender), asked, event.time or 0, event.line) if asked else None
    return None


def goals_shown(
    votes: Iterable[GrantedVote], lives: Sequence[LifeNote], *, allows_power_losses: bool
) -> Iterator[str]:
    """Yield the scenes whose goals the ``votes`` show. A kill counts only as the harshest crash
    that is allowed, since a vote that is written but not synced survives it."""
    crash = "power" if allows_power_losses else "kill"
    for vote in votes:
        crashes = [it.line for it in lives if (it.server, it.event) == (vote.voter, crash)]
        for asked in vote.rivals:
            yield RIVALS
            if any(vote.line <= line < asked for line in crashes):
                yield RESTARTED_VOTER
