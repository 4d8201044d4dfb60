"""Drives an adapter of the asyncio kit by hand. The kit patches its process, so it gets its own."""

import json
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from textwrap import dedent

ROOT = Path(__file__).parents[2]
PEER = ROOT / "tests/peers/asyncio_raft"


class AdapterError(Exception):
    pass


class Driver:
    def __init__(self, process):
        self.process, self.in_flight, self.states = process, [], {}

    def request(self, kind, **fields):
        print(
            json.dumps({"type": kind, "msg_id": 1, **fields}), file=self.process.stdin, flush=True
        )
        reply = json.loads(self.process.stdout.readline())
        if reply["type"] == "error":
            raise AdapterError(f"{reply['code']}: {reply['text']}")
        return reply

    def init(self, **options):
        self.in_flight = []
        reply = self.request("init", protocol_version=1, nodes=[1, 2, 3], options=options)
        self.states = {each["node"]: each["state"] for each in reply["states"]}
        return reply

    def event(self, kind, node, **fields):
        reply = self.request(kind, node=node, **fields)
        self.in_flight += reply["messages"]
        self.states[node] = reply["state"]
        return reply

    def custom(self, node, name, argument=0):
        return self.event("custom", node, name=name, argument=argument)

    def finish(self, node):
        """Take the due events of a server, and return their replies."""
        replies = []
        while due := self.states[node].get("due"):
            replies.append(self.custom(node, **due[0]))
        return replies

    def take(self, source, to):
        message = next(m for m in self.in_flight if (m["from"], m["to"]) == (source, to))
        self.in_flight.remove(message)
        return message

    def hand_over(self, message):
        fields = {name: message[name] for name in ("from", "payload")}
        return self.event("deliver", message["to"], **fields)

    def deliver(self, source, to):
        return self.hand_over(self.take(source, to))

    def settle(self):
        """Deliver everything, and return the messages."""
        delivered = []
        while any([*map(self.finish, self.states)]) or self.in_flight:
            if self.in_flight:
                delivered.append(self.in_flight.pop(0))
                self.hand_over(delivered[-1])
        return delivered

    def commit(self):
        """Elect server 1, let all servers commit v1, and return the messages."""
        self.event("election_timeout", 1)
        delivered = self.settle()
        self.event("propose", 1, command="v1")
        for _ in range(3):
            self.event("heartbeat_timeout", 1)
            delivered += self.settle()
        return delivered


@contextmanager
def driving(directory, *arguments):
    environment = os.environ | {"PYTHONPATH": f"{ROOT}:{PEER}", "PYTHONHASHSEED": "0"}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    command = [sys.executable, *arguments]
    with subprocess.Popen(command, cwd=directory, env=environment, **pipes) as process:  # noqa: S603
        yield Driver(process)


def driving_source(directory, source):
    """Drive the class ``Mine`` in ``source``, which sees the names of the example's adapter."""
    (directory / "mine.py").write_text(f"from adapter import *\n{dedent(source)}\nserve(Mine)\n")
    return driving(directory, "mine.py")
