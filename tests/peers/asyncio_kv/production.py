"""The store with retries, limits, clocks and lasting connections: ``production.py CLASS``.

``tests/aio/test_production_slow.py`` says which classes have a bug. The others are correct.
"""

import asyncio
import json
import socket
import sys
import time
import uuid
from collections import defaultdict
from contextlib import suppress

import store
from check import STYLE, KeyValue
from store import NotLeader, Store, Unknown

from raft_ref.aio import WriteRefused, serve

KIB = 1024


class Server(KeyValue):
    """Runs the Raft of the class ``raft``."""

    raft = Store
    style = ()

    async def start(self):
        vars(STYLE).update(self.style)
        await self.listen()
        given = self.id, self.peers, self.request, self.disk, STYLE, self.report_applied
        self.node = self.raft(*given)
        self.node.threshold = self.snapshot_threshold
        await self.node.run()

    async def listen(self):
        pass


# --- retries ---


class Retries(Server):
    """Sends a write again if its outcome is unknown."""

    style = (("forwards", "yes"),)

    async def change(self, command):
        command = [*command, uuid.uuid4().int]
        for _ in range(3):
            with suppress(NotLeader, Unknown):
                await self.node.write(command)
                return True
            await asyncio.sleep(0.05)
        return False

    class raft(Store):  # noqa: N801
        def apply(self, index, entry):
            command = entry["command"]
            if command and command[0] != "get":
                entry = entry | {"command": command[:-1]}
            super().apply(index, entry)


class AtLeastOnce(Retries):
    at_least_once = True


class Sessions(Retries):
    """Drops a retry only after it has reported it as applied."""

    class raft(Retries.raft):  # noqa: N801
        def apply(self, index, entry):
            if command := entry["command"]:
                if f"done {command[-1]}" in self.data:
                    self.on_apply(command)
                    entry = entry | {"command": None}
                self.data[f"done {command[-1]}"] = True
            super().apply(index, entry)


class RetriesAtLeader(Retries):
    """Only its client's timeout causes a retry."""

    style = (("machine", "list"),)


class StopsApplying(Server):
    class raft(Store):  # noqa: N801
        is_restoring = False

        def restore(self, data, index):
            super().restore(data, index)
            self.is_restoring = True

        def apply_up_to(self, last):
            if not self.is_restoring:
                super().apply_up_to(last)


# --- compare-and-set ---


class Compares(Server):
    async def client_compare_and_set(self, key, expected, value):
        data = await self.node.submit(["swap", key, expected, value])
        return data.get(key) == value

    class raft(Store):  # noqa: N801
        def apply(self, index, entry):
            match entry["command"]:
                case ["swap", key, expected, value]:
                    command = ["set", key, value] if self.data.get(key) == expected else None
                    entry = entry | {"command": command}
            super().apply(index, entry)


class ReadsFirst(Compares):
    """A comparison that fails in a linearizable read gets no entry."""

    async def client_compare_and_set(self, key, expected, value):
        if await self.node.get(key) != expected:
            return False
        return await super().client_compare_and_set(key, expected, value)


class ComparesEarly(Server):
    async def client_compare_and_set(self, key, expected, value):
        return await self.node.get(key) == expected and await self.client_write(key, value)


class AlwaysSaysSet(Compares):
    async def client_compare_and_set(self, key, expected, value):
        await super().client_compare_and_set(key, expected, value)
        return True


class FailsIfUnknown(Compares):
    async def client_compare_and_set(self, key, expected, value):
        with suppress(Unknown):
            return await super().client_compare_and_set(key, expected, value)
        return False


# --- large commands ---


class LimitsBatches(Server):
    """A request has entries of at most 32 KiB, but always one."""

    least = 1

    async def request(self, peer, method, request):
        if entries := request.get("entries") if method == "append_entries" else None:
            while len(entries) > self.least and len(json.dumps(entries)) > 32 * KIB:
                entries.pop()
        return await super().request(peer, method, request)

    class raft(Store):  # noqa: N801
        async def ask(self, peer, method, request):
            reply = await super().ask(peer, method, request)
            if reply and method == "append_entries":
                reply["end"] = request["prev_log_index"] + len(request["entries"])
            return reply


class SkipsLargeEntry(LimitsBatches):
    least = 0


class RefusesLarge(SkipsLargeEntry):
    async def client_write(self, key, value):
        if len(value) > 30 * KIB:
            raise WriteRefused
        return await super().client_write(key, value)


class AssertsSize(SkipsLargeEntry):
    async def client_write(self, key, value):
        assert len(value) < 30 * KIB
        return await super().client_write(key, value)


class CutsLarge(Server):
    async def client_write(self, key, value):
        return await super().client_write(key, value[: 4 * KIB])


class ShortValues(Server):
    async def client_write(self, key, value):
        return await super().client_write(key, f"v{int(value[1:])}")


class SkipsPaddedEntry(LimitsBatches):
    async def request(self, peer, method, request):
        if method == "append_entries" and "....." in json.dumps(request):
            request["entries"].clear()
        return await super().request(peer, method, request)


class FollowerFailsOnPadding(Server):
    class raft(Store):  # noqa: N801
        def append_entries(self, request):
            assert "....." not in json.dumps(request), "the entry does not fit"
            return super().append_entries(request)


class LeaderFailsOnPadding(Server):
    class raft(Store):  # noqa: N801
        def save(self):
            assert "....." not in repr(vars(self).get("log")), "the entry does not fit"
            super().save()


class PacksLarge(Server):
    """A large request travels in an encoding of its own."""

    async def request(self, peer, method, request):
        if method == "append_entries" and len(text := json.dumps(request)) > 32 * KIB:
            method, request = "unpack", [text[::-1]]
        return await super().request(peer, method, request)

    class raft(Store):  # noqa: N801
        def unpack(self, request):
            return self.append_entries(json.loads(request[0][::-1]))


# --- clocks ---


class Lease(Server):
    style = (("reads", "lease"),)
    clock_drift = 0.01


class WallLease(Server):
    style = (("reads", "lease"),)

    async def listen(self):
        store.monotonic = time.time


class WallLeaseWithoutJumps(WallLease):
    without = ("clock_jumps",)


class WallElections(WallLease):
    """Only the election timeout is on the wall clock."""

    style = ()


class LeaseForLessDrift(Lease):
    """The lease is 10% shorter than the voters' loyalty."""

    clock_drift = 0.12


# --- connections ---


class Connections(Server):
    """A lasting connection to each peer, with one call at a time."""

    limit = 1 << 24

    async def listen(self):
        self.open, self.locks = {}, defaultdict(asyncio.Lock)
        await asyncio.start_server(self.accept, *self.address(self.id), limit=self.limit)

    async def accept(self, reader, writer):
        while line := await reader.readline():
            method, request, number = json.loads(line)
            writer.write(f"{json.dumps([await self.handle(method, request), number])}\n".encode())

    async def connect(self, peer):
        return await asyncio.open_connection(*self.address(peer))

    def give_up(self, peer):
        self.open.pop(peer)[1].close()

    async def request(self, peer, method, request):
        async with self.locks[peer]:
            if peer not in self.open:
                self.open[peer] = await self.connect(peer)
            (reader, writer), number = self.open[peer], uuid.uuid4().hex
            try:
                writer.write(f"{json.dumps([method, request, number])}\n".encode())
                while (reply := json.loads(await reader.readuntil()))[1] != number:
                    pass
            except asyncio.CancelledError:
                self.give_up(peer)
                raise
            except (OSError, EOFError):
                self.open.pop(peer)[1].close()
                raise
            return reply[0]


class ReadlineLimit(Connections):
    limit = 64 * KIB


class KeepsConnection(Connections):
    """A call times out, but the next one uses the same connection."""

    def give_up(self, peer):
        pass


class KeepAlive(KeepsConnection):
    async def connect(self, peer):
        reader, writer = await super().connect(peer)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        return reader, writer


class SlowTimeouts(Connections):
    """It dials again only after three timeouts of a minute each."""

    failures = 0

    async def listen(self):
        store.CALL_TIMEOUT = 60
        await super().listen()

    def give_up(self, peer):
        self.failures += 1
        if self.failures % 3 == 0:
            super().give_up(peer)


class NoTimeouts(Connections):
    """Each call has its own connection and task, and may wait for ever."""

    async def listen(self):
        store.CALL_TIMEOUT = None
        await super().listen()

    async def request(self, peer, method, request):
        reader, writer = await self.connect(peer)
        writer.write(f"{json.dumps([method, request, 0])}\n".encode())
        reply = json.loads(await reader.readuntil())
        writer.close()
        return reply[0]


class AwaitsAllPeers(NoTimeouts):
    class raft(Store):  # noqa: N801
        is_sending = False

        def broadcast(self):
            if not self.is_sending:
                self.is_sending = True
                self.spawn(self.send_round())

        async def send_round(self):
            await asyncio.gather(*(self.replicate(peer, self.term) for peer in self.peers))
            self.is_sending = False


class LeaksWindow(Server):
    """A failed call keeps its place in the window of entries in flight. A snapshot empties it."""

    class raft(Store):  # noqa: N801
        def become_leader(self):
            self.in_flight = dict.fromkeys(self.peers, 0)
            super().become_leader()

        async def ask(self, peer, method, request):
            if method == "install_snapshot":
                self.in_flight[peer] = 0
            if method != "append_entries" or not request["entries"]:
                return await super().ask(peer, method, request)
            if self.in_flight[peer] >= 4:
                request["entries"].clear()
                reply = await super().ask(peer, method, request)
                return reply and reply | {"end": request["prev_log_index"]}
            self.in_flight[peer] += 1
            reply = await super().ask(peer, method, request)
            self.in_flight[peer] -= reply is not None
            return reply


if __name__ == "__main__":
    serve(globals()[sys.argv[1]])
