"""A Raft of another build, with its adapter: one task polls an inbox, messages go one way over
lasting connections, and servers and entries are numbered from 0."""

import asyncio
import enum
import pickle
import secrets
import time
from collections import deque
from dataclasses import dataclass, field

from raft_ref.aio import AsyncioServer, State, serve

Role = enum.Enum("Role", "FOLLOWER CANDIDATE LEADER")


@dataclass
class VoteRequest:
    term: int
    last_idx: int
    last_term: int


@dataclass
class VoteResponse:
    term: int
    granted: bool


@dataclass
class Append:
    term: int
    prev_idx: int
    prev_term: int
    entries: list
    commit: int


@dataclass
class AppendResponse:
    term: int
    ok: bool
    match_idx: int = -1
    sent_at: float = field(default_factory=time.time)


class Receiver(asyncio.Protocol):
    def __init__(self, inbox):
        self.inbox, self.buffer = inbox, b""

    def data_received(self, data):
        self.buffer += data
        while len(self.buffer) >= (end := 4 + int.from_bytes(self.buffer[:4], "little")):
            self.inbox.append(pickle.loads(self.buffer[4:end]))  # noqa: S301
            self.buffer = self.buffer[end:]


class Actor:
    def __init__(self, me, size, disk, clock=time.monotonic):
        self.me, self.size, self.disk, self.clock = me, size, disk, clock
        self.term, self.vote, log = disk.get("state", (0, -1, ()))
        self.log, self.role, self.commit = [*log], Role.FOLLOWER, -1
        self.inbox, self.links = deque(), {}

    async def run(self):
        loop = asyncio.get_running_loop()
        await asyncio.sleep(0.5)
        await loop.create_server(lambda: Receiver(self.inbox), "localhost", 7000 + self.me)
        for peer in set(range(self.size)) - {self.me}:
            address = "localhost", 7000 + peer
            self.links[peer], _ = await loop.create_connection(asyncio.Protocol, *address)
        self.postpone()
        while True:
            await asyncio.sleep(0.01)
            while self.inbox:
                self.receive(*self.inbox.popleft())
            if self.clock() >= self.deadline:
                (self.replicate if self.role is Role.LEADER else self.campaign)()
            self.save()

    def save(self):
        self.disk["state"] = self.term, self.vote, tuple(self.log)

    def postpone(self):
        self.deadline = self.clock() + 1 + secrets.randbelow(1000) / 1000

    def send(self, peer, message):
        self.save()
        data = pickle.dumps((self.me, message))
        self.links[peer].write(len(data).to_bytes(4, "little") + data)

    def term_at(self, index):
        return self.log[index][0] if index >= 0 else -1

    def campaign(self):
        self.term, self.vote, self.role, self.votes = self.term + 1, self.me, Role.CANDIDATE, 0
        self.postpone()
        last = len(self.log) - 1
        for peer in self.links:
            self.send(peer, VoteRequest(self.term, last, self.term_at(last)))
        self.count_vote()

    def count_vote(self):
        self.votes += 1  # TCP repeats nothing
        if 2 * self.votes > self.size:
            self.role, self.matched = Role.LEADER, dict.fromkeys(self.links, -1)
            self.log.append((self.term, {"op": "noop"}))
            self.replicate()

    def replicate(self):
        self.deadline = self.clock() + 0.1
        index = sorted([len(self.log) - 1, *self.matched.values()])[(self.size - 1) // 2]
        if self.term_at(index) == self.term:
            self.commit = max(self.commit, index)
        for peer, last in self.matched.items():
            entries = self.log[last + 1 :]
            self.send(peer, Append(self.term, last, self.term_at(last), entries, self.commit))

    def receive(self, peer, message):
        if message.term > self.term:
            if self.role is Role.LEADER:
                self.postpone()
            self.term, self.vote, self.role = message.term, -1, Role.FOLLOWER
        last = len(self.log) - 1
        match message:
            case VoteRequest(term, index, last_term):
                is_free = term == self.term and self.vote in (-1, peer)
                if grants := is_free and (last_term, index) >= (self.term_at(last), last):
                    self.vote = peer
                    self.postpone()
                self.send(peer, VoteResponse(self.term, grants))
            case VoteResponse(self.term, True) if self.role is Role.CANDIDATE:
                self.count_vote()
            case Append():
                self.send(peer, self.append(message))
            case AppendResponse(self.term, True, index) if self.role is Role.LEADER:
                self.matched[peer] = max(self.matched[peer], index)

    def append(self, message):
        if message.term < self.term:
            return AppendResponse(self.term, False)
        self.role, start = Role.FOLLOWER, message.prev_idx + 1
        self.postpone()
        if start > len(self.log) or self.term_at(start - 1) != message.prev_term:
            return AppendResponse(self.term, False)
        end = start + len(message.entries)
        if self.log[start:end] != message.entries:
            self.log[start:] = message.entries
        self.commit = max(self.commit, min(message.commit, end - 1))
        return AppendResponse(self.term, True, end - 1)


class ActorServer(AsyncioServer):
    def node_id(self, server):
        return server - 1

    def address(self, server):
        return "localhost", 6999 + server

    async def start(self):
        self.node = Actor(self.id - 1, len(self.servers), self.disk)
        await self.node.run()

    async def propose(self, command):
        if self.node.role is Role.LEADER:
            self.node.log.append((self.node.term, {"op": "set", "key": command}))
            self.node.save()

    def state(self):
        node = self.node
        return State(node.term, node.vote, node.role, node.log, node.commit)


if __name__ == "__main__":
    serve(ActorServer)
