# Generated from docs/tutorial/write-a-raft.md by `python -m tests.regenerate`.
import asyncio
import json
import os
import random
import socket
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

SERVERS, MAJORITY = (1, 2, 3), 2


@dataclass
class Node:
    id: int
    term: int = 0
    voted_for: int | None = None
    # An entry is [term, command]. A dummy at index 0 lets indexes begin at 1, as in the paper.
    log: list = field(default_factory=lambda: [[0, None]])
    role: str = "follower"
    commit: int = 0
    votes: set = field(default_factory=set)
    next_index: dict = field(default_factory=dict)
    match_index: dict = field(default_factory=dict)
    resets_timer: bool = False

    @property
    def peers(self):
        return [each for each in SERVERS if each != self.id]

    def message(self, to, kind, **fields):
        return {"kind": kind, "from": self.id, "to": to, "term": self.term, **fields}


HANDLERS = {}


def handler(function):
    HANDLERS[function.__name__] = function
    return function


def step(node, event):
    if event.get("term", 0) > node.term:  # a later term makes a follower of anyone
        node.term, node.voted_for, node.role = event["term"], None, "follower"
    return HANDLERS[event["kind"]](node, event) or []


class Simulation(dict):
    def __init__(self):
        super().__init__({each: Node(each) for each in SERVERS})

    def run(self, server, kind, among=SERVERS, **fields):
        """An event, and all that follows. Messages to servers not `among` these are lost."""
        in_flight = [{"kind": kind, "to": server, **fields}]
        while in_flight:
            event = in_flight.pop(0)
            if event["to"] in among:
                in_flight += step(self[event["to"]], event)

    def show(self):
        for node in self.values():
            print(node.id, node.role, "term", node.term, node.log[1:], "commit", node.commit)


def log_end(node):
    return [node.log[-1][0], len(node.log) - 1]  # compared by term first, then by index


def is_up_to_date(node, request):
    return request["log_end"] >= log_end(node)


@handler
def timeout(node, event):
    node.resets_timer = True
    if node.role != "leader":
        node.term, node.role = node.term + 1, "candidate"
        node.voted_for, node.votes = node.id, {node.id}
        return [node.message(peer, "request_vote", log_end=log_end(node)) for peer in node.peers]


@handler
def request_vote(node, request):
    is_free = node.voted_for in (None, request["from"])
    granted = request["term"] == node.term and is_free and is_up_to_date(node, request)
    if granted:
        node.voted_for, node.resets_timer = request["from"], True
    return [node.message(request["from"], "vote", granted=granted)]


@handler
def vote(node, reply):
    if node.role == "candidate" and reply["term"] == node.term and reply["granted"]:
        node.votes.add(reply["from"])  # a set, since the network may repeat a reply
        if len(node.votes) >= MAJORITY:
            node.role = "leader"
            node.next_index = dict.fromkeys(node.peers, len(node.log))
            node.match_index = dict.fromkeys(node.peers, 0)


def entries_for(node, peer):
    before = node.next_index[peer] - 1
    previous, entries = [before, node.log[before][0]], node.log[before + 1 : before + 9]
    return node.message(peer, "append", previous=previous, entries=entries, commit=node.commit)


@handler
def heartbeat(node, event):
    if node.role == "leader":
        return [entries_for(node, peer) for peer in node.peers]


@handler
def client(node, request):
    if node.role == "leader":
        node.log.append([node.term, request["command"]])
        return heartbeat(node, request)


@handler
def append(node, request):
    rejection = [node.message(request["from"], "appended", match=None)]
    if request["term"] < node.term:
        return rejection
    node.role, node.resets_timer = "follower", True
    before, its_term = request["previous"]
    if before >= len(node.log) or node.log[before][0] != its_term:
        return rejection
    for index, entry in enumerate(request["entries"], start=before + 1):
        # Cut the log only at a conflict: this request may be an old one.
        if index == len(node.log) or node.log[index][0] != entry[0]:
            node.log[index:] = [entry]
    match = before + len(request["entries"])
    node.commit = max(node.commit, min(request["commit"], match))
    return [node.message(request["from"], "appended", match=match)]


@handler
def appended(node, reply):
    peer = reply["from"]
    if node.role != "leader" or reply["term"] != node.term:
        return []
    if reply["match"] is None:  # try one entry earlier
        node.next_index[peer] = max(node.next_index[peer] - 1, node.match_index[peer] + 1)
        return [entries_for(node, peer)]
    node.match_index[peer] = max(node.match_index[peer], reply["match"])
    node.next_index[peer] = node.match_index[peer] + 1
    advance_commit(node)


def advance_commit(node):
    """The next step replaces this."""


def advance_commit(node):
    held = sorted([len(node.log) - 1, *node.match_index.values()])[-MAJORITY]
    if node.log[held][0] == node.term:
        node.commit = max(node.commit, held)


def committed(node):
    """The commands that a state machine may apply, in their order."""
    return [command for _, command in node.log[1 : node.commit + 1]]


def durable(node):
    return json.dumps([node.term, node.voted_for, node.log])


def save(node, directory):
    """Replace the file at once, so that a crash leaves the old state or the new one."""
    new = Path(directory, f"{node.id}.new")
    with new.open("w") as file:
        file.write(durable(node))
        file.flush()
        os.fsync(file.fileno())
    new.replace(new.with_suffix(".json"))
    descriptor = os.open(directory, os.O_RDONLY)
    os.fsync(descriptor)  # the renaming must be durable, too
    os.close(descriptor)


def load(server, directory):
    path = Path(directory, f"{server}.json")
    return Node(server, *json.loads(path.read_text())) if path.exists() else Node(server)


class Server:
    def __init__(self, server, directory, ports):
        self.node, self.directory, self.ports = load(server, directory), directory, ports
        self.events = asyncio.Queue()

    async def run(self):
        with socket.socket(type=socket.SOCK_DGRAM) as self.socket:
            self.socket.bind(("127.0.0.1", 0))
            self.socket.setblocking(False)
            self.ports[self.node.id] = self.socket.getsockname()[1]
            async with asyncio.TaskGroup() as tasks:
                for work in (self.handle, self.tick, self.receive):
                    tasks.create_task(work())

    async def handle(self):
        while True:
            event, before = await self.events.get(), durable(self.node)
            messages = step(self.node, event)
            if durable(self.node) != before:
                save(self.node, self.directory)
            for message in messages:
                self.send(message)

    async def tick(self):
        left = random.randint(5, 15)  # random, so that candidates seldom split the vote
        while True:
            await asyncio.sleep(0.03)
            left = random.randint(5, 15) if self.node.resets_timer else left - 1
            self.node.resets_timer = False
            self.events.put_nowait({"kind": "heartbeat" if left else "timeout"})

    def send(self, message):
        address = "127.0.0.1", self.ports[message["to"]]
        with suppress(OSError):  # a lost message, which Raft expects
            self.socket.sendto(json.dumps(message).encode(), address)

    async def receive(self):
        while True:
            data = await asyncio.get_running_loop().sock_recv(self.socket, 65536)
            self.events.put_nowait(json.loads(data))


async def submit(servers, command):
    """Offer a command to each new leader, until all these servers have committed it."""
    asked = set()
    while not all(command in committed(server.node) for server in servers):
        for server in servers:
            if server.node.role == "leader" and server.node.term not in asked:
                asked.add(server.node.term)
                server.events.put_nowait({"kind": "client", "command": command})
        await asyncio.sleep(0.03)


async def main(directory):
    ports, running = {}, {}

    def start(number):
        server = Server(number, directory, ports)
        running[server] = asyncio.create_task(server.run())
        return server

    for number in SERVERS:
        start(number)
    await submit(running, "x")
    leader = max(running, key=lambda server: server.node.role == "leader")
    running.pop(leader).cancel()  # a crash
    await submit(running, "y")
    restarted = start(leader.node.id)
    await submit(running, "z")
    return list(dict.fromkeys(committed(restarted.node)))  # a retry may commit a command twice
