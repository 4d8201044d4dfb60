"""A Raft server built on the State pattern: the behaviour lives in the role objects."""

from abc import ABC

from messages import (
    AppendAccepted,
    AppendRejected,
    AppendRequest,
    LogEntry,
    VoteRequest,
    VoteResponse,
)
from persistence import Ballot, Journal


class Role(ABC):
    name = ""

    def __init__(self, server):
        self.server = server

    def enter(self):
        """Called once the server has taken this role."""

    def on_election_timeout(self):
        self.server.transition_to(Candidate)

    def on_heartbeat_timeout(self):
        """Only leaders send heartbeats."""

    def on_command(self, command):
        """Only leaders take commands."""

    def on_VoteRequest(self, sender, request):
        self.server.send(sender, VoteResponse(self.server.term, granted=False))

    def ignore(self, sender, message):
        """The message means nothing in this role."""


class Follower(Role):
    name = "follower"

    def on_VoteRequest(self, sender, request):
        server = self.server
        granted = server.ballot.is_available_to(sender) and not self._is_ahead_of(request)
        if granted:
            server.ballot.cast(sender)
        server.send(sender, VoteResponse(server.term, granted))

    def _is_ahead_of(self, request):
        journal = self.server.journal
        if journal.last_term == request.last_term:
            return len(journal) > request.last_index
        return journal.last_term > request.last_term

    def on_AppendRequest(self, sender, request):
        self.server.send(sender, self._append(request))

    def _append(self, request):
        server, journal = self.server, self.server.journal
        if request.prev_index > len(journal):
            return AppendRejected(server.term, len(journal) + 1)
        if journal[request.prev_index].term != request.prev_term:
            return AppendRejected(server.term, journal.start_of_term_at(request.prev_index))

        for index, entry in enumerate(request.entries, start=request.prev_index + 1):
            if index <= len(journal) and journal[index].term == entry.term:
                continue
            journal.discard_from(index)
            journal.append(entry)

        verified = request.prev_index + len(request.entries)
        server.commit_through(min(request.commit_index, verified))
        return AppendAccepted(server.term, verified)


class Candidate(Role):
    name = "candidate"

    def __init__(self, server):
        super().__init__(server)
        self.supporters = []

    def enter(self):
        server = self.server
        server.ballot.open_term(server.term + 1)
        server.ballot.cast(server.identity)
        request = VoteRequest(server.term, len(server.journal), server.journal.last_term)
        for peer in server.peers:
            server.send(peer, request)
        self._count(server.identity)

    def on_VoteResponse(self, sender, response):
        if response.granted:
            self._count(sender)

    def on_AppendRequest(self, sender, request):
        self.server.transition_to(Follower)
        self.server.role.on_AppendRequest(sender, request)

    def _count(self, voter):
        if voter not in self.supporters:
            self.supporters.append(voter)
        if self.server.is_quorum(len(self.supporters)):
            self.server.transition_to(Leader)


class Replicator:
    """Keeps one follower up to date."""

    def __init__(self, server, peer):
        self._server = server
        self._peer = peer
        self.next_index = len(server.journal) + 1
        self.match_index = 0

    def push(self):
        server, previous = self._server, self.next_index - 1
        entries = server.journal.since(self.next_index)
        server.send(
            self._peer,
            AppendRequest(
                server.term, previous, server.journal[previous].term, entries, server.commit_index
            ),
        )

    def acknowledge(self, index):
        self.match_index = max(self.match_index, index)
        self.next_index = self.match_index + 1

    def rewind(self, index):
        index = max(index, self.match_index + 1)
        if index < self.next_index:
            self.next_index = index
            self.push()


class Leader(Role):
    name = "leader"

    def __init__(self, server):
        super().__init__(server)
        self.replicators = {peer: Replicator(server, peer) for peer in server.peers}

    def enter(self):
        self.on_command(None)

    def on_election_timeout(self):
        """A leader has no election timer."""

    def on_heartbeat_timeout(self):
        for replicator in self.replicators.values():
            replicator.push()

    def on_command(self, command):
        self.server.journal.append(LogEntry(self.server.term, command))
        self._update_commit_index()
        self.on_heartbeat_timeout()

    def on_AppendAccepted(self, sender, response):
        self.replicators[sender].acknowledge(response.last_index)
        self._update_commit_index()

    def on_AppendRejected(self, sender, response):
        self.replicators[sender].rewind(response.resume_at)

    def _copies_of(self, index):
        return 1 + sum(r.match_index >= index for r in self.replicators.values())

    def _update_commit_index(self):
        server = self.server
        committable = (
            index
            for index in range(server.commit_index + 1, len(server.journal) + 1)
            if server.journal[index].term == server.term
            and server.is_quorum(self._copies_of(index))
        )
        server.commit_through(max(committable, default=0))


class RaftServer:
    def __init__(self, identity, members, meta_store, log_store, transport, state_machine):
        self.identity = identity
        self.peers = tuple(member for member in members if member != identity)
        self.ballot = Ballot(meta_store)
        self.journal = Journal(log_store)
        self.commit_index = 0
        self._transport = transport
        self._state_machine = state_machine
        self.transition_to(Follower)

    @property
    def term(self):
        return self.ballot.term

    def is_quorum(self, count):
        return count * 2 > len(self.peers) + 1

    def transition_to(self, role_class):
        self.role = role_class(self)
        self.role.enter()

    def send(self, peer, message):
        self._transport.post(peer, message)

    def commit_through(self, index):
        while self.commit_index < index:
            self.commit_index += 1
            self._state_machine.execute(self.commit_index, self.journal[self.commit_index])

    def receive(self, sender, message):
        if message.term < self.term:
            self._refuse(sender, message)
            return
        if message.term > self.term:
            self.ballot.open_term(message.term)
            self.transition_to(Follower)
        handler = getattr(self.role, f"on_{type(message).__name__}", self.role.ignore)
        handler(sender, message)

    def _refuse(self, sender, message):
        if isinstance(message, VoteRequest):
            self.send(sender, VoteResponse(self.term, granted=False))
        elif isinstance(message, AppendRequest):
            self.send(sender, AppendRejected(self.term, len(self.journal) + 1))
