"""Tracks when a leader may rightly hold a lease (dissertation §6.4.1).

Each server's clock stands still between its events, so others can elect a leader during a lease.
Real clocks exclude that. So a read that such a lease may have justified is marked for the checker.
The packets carry the times, which the Raft never sees.
"""

from raft_ref.aio.messages import APPEND_REPLY, LEADER_REQUESTS, OTHER, Message
from raft_ref.aio.process import Process


class Lease:
    """The longest safe lease of ``process``, from when a majority was asked."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._answered: dict[int, tuple[int, float]] = {}
        """For each peer, the term and the time of the latest request that it has answered."""

    def term(self) -> int | None:
        """The term of the lease, if the server may hold one now."""
        process = self._process
        term = self._process.state.current_term
        oldest = term, process.loop.now - process.longest_lease
        votes = 1 + sum(each > oldest for each in self._answered.values())
        is_held = process.state.role == "leader" and 2 * votes > len(process.member.servers)
        return term if is_held else None

    def receive(self, message: Message) -> None:
        """Note a message that is about to be delivered."""
        if message.kind == APPEND_REPLY and "asked" in message.packet:
            term, time = message.packet["asked"]
            earlier = self._answered.get(message.peer, (0, 0.0))
            self._answered[message.peer] = max(earlier, (term, time))
        reading = self._process.clients.reading
        if lease := message.packet.get("lease") or self.term():
            reading.update({read: lease for read in reading if reading[read] is None})

    def mark_sent(self) -> None:
        """Add the times to the messages of the last event."""
        for message in self._process.sent:
            if message.kind in LEADER_REQUESTS:
                message.packet["asked"] = message.fields["term"], self._process.loop.now
            elif message.request and "asked" in message.request.packet:
                message.packet["asked"] = message.request.packet["asked"]
            elif message.kind == OTHER and (term := self.term()):  # it may answer a follower's read
                message.packet["lease"] = term
