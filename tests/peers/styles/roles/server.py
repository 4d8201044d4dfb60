"""Raft with the State pattern: a class for each role."""

import logging
from dataclasses import dataclass, field

from log import Entry, Log

log = logging.getLogger("raft")


@dataclass(frozen=True, slots=True)
class Message:
    sender: int
    term: int


@dataclass(frozen=True, slots=True)
class RequestVote(Message):
    last_log_index: int
    last_log_term: int


@dataclass(frozen=True, slots=True)
class Vote(Message):
    granted: bool


@dataclass(frozen=True, slots=True)
class AppendEntries(Message):
    prev_index: int
    prev_term: int
    entries: tuple[Entry, ...]
    commit: int


@dataclass(frozen=True, slots=True)
class Accepted(Message):
    match_index: int


@dataclass(frozen=True, slots=True)
class Rejected(Message):
    conflict_index: int
    conflict_term: int | None = None


@dataclass
class PersistentState:
    term: int = 0
    voted_for: int | None = None
    log: Log = field(default_factory=Log)


class Role:
    def __init__(self, server):
        self.server = server
        self.stable = server.stable

    def enter(self):
        pass

    def election_timeout(self):
        self.server.become(Candidate)

    def heartbeat_timeout(self):
        pass

    def client_request(self, command):
        return False

    def on_request_vote(self, msg):
        stable = self.stable
        fresh = (msg.last_log_term, msg.last_log_index) >= (stable.log.last_term, len(stable.log))
        granted = fresh and stable.voted_for in {None, msg.sender}
        if granted:
            stable.voted_for = msg.sender
        self.server.send(msg.sender, Vote, granted)

    def on_vote(self, msg):
        pass

    def on_append_entries(self, msg):
        pass

    def on_accepted(self, msg):
        pass

    def on_rejected(self, msg):
        pass


class Follower(Role):
    def on_append_entries(self, msg):
        entries = self.stable.log
        if msg.prev_index > len(entries):
            self.server.send(msg.sender, Rejected, len(entries) + 1)
        elif (term := entries.term_at(msg.prev_index)) != msg.prev_term:
            self.server.send(
                msg.sender, Rejected, entries.first_index_of_term(msg.prev_index), term
            )
        else:
            entries.splice(msg.prev_index, msg.entries)
            matched = msg.prev_index + len(msg.entries)
            self.server.commit(min(msg.commit, matched))
            self.server.send(msg.sender, Accepted, matched)


class Candidate(Role):
    def enter(self):
        self.stable.term += 1
        self.stable.voted_for = self.server.id
        self.voters = [self.server.id]
        for peer in self.server.peers:
            self.server.send(peer, RequestVote, len(self.stable.log), self.stable.log.last_term)
        self._count()

    def on_vote(self, msg):
        if msg.granted and msg.sender not in self.voters:
            self.voters.append(msg.sender)
            self._count()

    def _count(self):
        if len(self.voters) >= self.server.quorum:
            self.server.become(Leader)

    def on_append_entries(self, msg):
        self.server.become(Follower)
        self.server.role.on_append_entries(msg)


class Leader(Role):
    BATCH_SIZE = 10

    def enter(self):
        self.next_index = {peer: len(self.stable.log) + 1 for peer in self.server.peers}
        self.match_index = dict.fromkeys(self.server.peers, 0)
        self.heartbeat_timeout()

    def election_timeout(self):
        pass

    def heartbeat_timeout(self):
        for peer in self.server.peers:
            self._replicate(peer)

    def client_request(self, command):
        self.stable.log.append(Entry(self.stable.term, command))
        self._advance_commit()
        self.heartbeat_timeout()
        return True

    def on_accepted(self, msg):
        if msg.match_index <= self.match_index[msg.sender]:
            return
        self.match_index[msg.sender] = msg.match_index
        self.next_index[msg.sender] = msg.match_index + 1
        self._advance_commit()
        if msg.match_index < len(self.stable.log):
            self._replicate(msg.sender)

    def on_rejected(self, msg):
        retry = msg.conflict_index
        if msg.conflict_term is not None:
            last = self.stable.log.last_index_with_term(msg.conflict_term)
            if last is not None:
                retry = last + 1
        if self.match_index[msg.sender] < retry < self.next_index[msg.sender]:
            self.next_index[msg.sender] = retry
            self._replicate(msg.sender)

    def _replicate(self, peer):
        index, entries = self.next_index[peer], self.stable.log
        self.server.send(
            peer,
            AppendEntries,
            index - 1,
            entries.term_at(index - 1),
            entries.since(index, self.BATCH_SIZE),
            self.server.commit_index,
        )

    def _advance_commit(self):
        for index in range(self.server.commit_index + 1, len(self.stable.log) + 1):
            if self.stable.log[index].term != self.stable.term:
                continue
            holders = [peer for peer, match in self.match_index.items() if match >= index]
            if len(holders) + 1 >= self.server.quorum:
                self.server.commit(index)


class Server:
    HANDLERS = {
        RequestVote: "on_request_vote",
        Vote: "on_vote",
        AppendEntries: "on_append_entries",
        Accepted: "on_accepted",
        Rejected: "on_rejected",
    }

    def __init__(self, id, members, stable, transport, state_machine):
        self.id = id
        self.peers = [member for member in members if member != id]
        self.quorum = len(members) // 2 + 1
        self.stable = stable
        self.transport = transport
        self.state_machine = state_machine
        self.commit_index = 0
        self.role = Follower(self)

    def become(self, role_class):
        log.debug("%s becomes %s in term %d", self.id, role_class.__name__, self.stable.term)
        self.role = role_class(self)
        self.role.enter()

    def send(self, to, message_class, *args):
        self.transport.send(to, message_class(self.id, self.stable.term, *args))

    def commit(self, index):
        while self.commit_index < index:
            self.commit_index += 1
            self.state_machine.apply(self.commit_index, self.stable.log[self.commit_index])

    def receive(self, msg):
        if msg.term < self.stable.term:
            if isinstance(msg, RequestVote):
                self.send(msg.sender, Vote, False)
            elif isinstance(msg, AppendEntries):
                self.send(msg.sender, Rejected, len(self.stable.log) + 1)
            return
        if msg.term > self.stable.term:
            self.stable.term, self.stable.voted_for = msg.term, None
            self.become(Follower)
        getattr(self.role, self.HANDLERS[type(msg)])(msg)
