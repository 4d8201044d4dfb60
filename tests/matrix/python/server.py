"""`kvraft` on asyncio, with a timer, files, and a JSON message in each line of a TCP stream."""

import asyncio
import json
import os
import random
from contextlib import suppress

from journal import File, Journal
from kvraft import Node, Refused

HEARTBEAT = 0.1
ELECTION_TIMEOUTS = 1.0, 2.0
CONNECTION_LIFETIME = 30.0
"""A connection is never answered on, so only a new one is known to work."""
LONGEST_LINE = 1 << 24


class Server:
    def __init__(self, me, addresses, directory, **options):
        os.makedirs(directory, exist_ok=True)
        journal = Journal(lambda name: File(os.path.join(directory, name)))
        self.addresses = addresses
        self.queues = {peer: asyncio.Queue() for peer in addresses if peer != me}
        self.node = Node(me, [*self.queues], journal, self.send, **options)
        self.timer = None
        self.timer_resets = None

    async def run(self):
        host, port = self.addresses[self.node.me]
        await asyncio.start_server(self.listen, host, port, limit=LONGEST_LINE)
        self.arm_timer()
        await asyncio.gather(self.beat(), *map(self.talk_to, self.queues))

    def arm_timer(self):
        if self.timer_resets != self.node.timer_resets:
            self.timer_resets = self.node.timer_resets
            if self.timer:
                self.timer.cancel()
            delay = random.uniform(*ELECTION_TIMEOUTS)  # noqa: S311 - no secret
            self.timer = asyncio.get_running_loop().call_later(delay, self.time_out)

    def time_out(self):
        self.node.election_timeout()
        self.timer_resets = None
        self.arm_timer()

    async def beat(self):
        while True:
            await asyncio.sleep(HEARTBEAT)
            self.node.heartbeat()

    def send(self, to, message):
        self.queues[to].put_nowait(json.dumps(message).encode() + b"\n")

    async def talk_to(self, peer):
        writer, opened = None, 0.0
        clock = asyncio.get_running_loop().time
        while line := await self.queues[peer].get():
            if writer and (writer.is_closing() or clock() > opened + CONNECTION_LIFETIME):
                writer.close()
                writer = None
            with suppress(OSError):
                if writer is None:
                    _, writer = await asyncio.open_connection(*self.addresses[peer])
                    opened = clock()
                writer.write(line)

    async def listen(self, reader, writer):
        with suppress(OSError):
            while (line := await reader.readline()).endswith(b"\n"):
                self.node.receive(json.loads(line))
                self.arm_timer()
        writer.close()

    async def write(self, key, value):
        """Return whether the write has taken effect."""
        outcome = asyncio.get_running_loop().create_future()
        self.node.write(key, value, outcome.set_result)
        return await outcome

    async def read(self, key):
        outcome = asyncio.get_running_loop().create_future()
        self.node.read(key, outcome.set_result)
        if isinstance(value := await outcome, Refused):
            raise value
        return value
