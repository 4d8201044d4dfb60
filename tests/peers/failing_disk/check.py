"""The Raft of ``raft.py`` behind the kit: ``check.py [SETTING=VALUE]...``; see ``Style``."""

import asyncio
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress

from raft import SLEEP, Node, Style
from stores import Files, Keys

from raft_ref.aio import AsyncioServer, State, ThreadedServer, serve

STYLE = Style(**dict(each.split("=") for each in sys.argv[1:]))
ERRORS = ["write_errors", "sync_errors", "read_errors"]
FAULTS = {
    "errors": ERRORS,
    "damage": ["torn_records", "bad_records"],
    "": [*ERRORS, "reordered_writes", "reordered_completions", "torn_records", "bad_records"],
}


class Glue:
    fixed_servers = 3
    recovers_from_errors = bool(STYLE.recovers)
    disk_faults = FAULTS.get(STYLE.faults, STYLE.faults.split(","))

    def make_node(self):
        store = Files(STYLE.bug) if STYLE.store == "files" else Keys(STYLE.bug, self)
        stop = (lambda _: sys.exit(1)) if STYLE.error == "exit" else self.stop
        self.pool = ThreadPoolExecutor(int(STYLE.workers)) if STYLE.workers else None
        self.node = Node(self.id, self.peers, self.post, store, STYLE, stop)
        if STYLE.compacts:
            self.node.threshold = self.snapshot_threshold

    def post(self, peer, message):
        self.send(peer, "receive", message)

    def write_or_stop(self, write):
        """No later write may succeed in the pool after one has failed."""
        try:
            write()
        except OSError as error:
            self.stop(error)

    def state(self):
        node = self.node
        return State(node.term, node.vote, node.role, node.log, node.commit)

    if STYLE.compacts:

        def last_included(self):
            return self.node.base, self.node.base_term

    if STYLE.compacts or STYLE.machine:

        def applied_state(self):
            return self.node.machine

    if STYLE.store == "keys":

        def damage_record(self, damage):
            key = "snapshot" if damage.is_snapshot else damage.index
            if key in self.disk:
                self.disk[key] = "bad"


class OnAsyncio(Glue, AsyncioServer):
    async def start(self):
        self.lock = nullcontext() if STYLE.workers else asyncio.Lock()
        self.make_node()
        while True:
            await asyncio.sleep(0.05)
            if self.node.is_due():
                await self.run(self.node.tick)

    async def propose(self, command):
        await self.run(self.node.propose, command)

    async def handle(self, method, message):
        await self.run(self.node.receive, message)

    async def run(self, *handler):
        async with self.lock:
            step, error = self.node.step(*handler), None
            while call := resume(step, error):
                try:
                    error = await self.perform(call)
                except OSError as caught:
                    error = caught

    async def perform(self, call):
        if call is SLEEP:
            await asyncio.sleep(0.02)
        elif self.pool:
            await asyncio.get_running_loop().run_in_executor(self.pool, self.write_or_stop, call)
        elif STYLE.runs == "executor":
            await asyncio.to_thread(call)
        else:
            call()


class OnThreads(Glue, ThreadedServer):
    def start(self):
        self.lock = threading.Lock()
        self.make_node()
        while True:
            time.sleep(0.05)
            if self.node.is_due():
                self.run(self.node.tick)

    def propose(self, command):
        self.run(self.node.propose, command)

    def handle(self, method, message):
        self.run(self.node.receive, message)

    def run(self, *handler):
        with self.lock:
            step, error = self.node.step(*handler), None
            while call := resume(step, error):
                try:
                    error = self.perform(call)
                except OSError as caught:
                    error = caught

    def perform(self, call):
        if call is SLEEP:
            time.sleep(0.02)
        elif self.pool:
            future = self.pool.submit(self.write_or_stop, call)
            self.lock.release()
            try:
                future.result()
            finally:
                self.lock.acquire()
        else:
            call()


def resume(step, error):
    """Return the next call of a step, whose last call has raised ``error``; None at its end."""
    with suppress(StopIteration):
        return step.throw(error) if error else next(step)


if __name__ == "__main__":
    serve(OnThreads if STYLE.runs == "threads" else OnAsyncio)
