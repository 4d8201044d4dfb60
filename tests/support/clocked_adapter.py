"""The toy Raft with timers that run by ticks, and a disk that can fail.

Its arguments are habits: ``resets-on-term``, ``ignores-errors``, ``eager``, ``slow-watchdog`` and
``chatty`` are legal. ``promises`` declares progress under a failing disk, and ``no-errors`` keeps
the disk from failing. ``stopped-timer`` and ``panics`` are bugs.
"""

import json
import sys

from raft_ref.adapter import serve
from tests.support.custom_adapter import CallingServer

COMMAND = (sys.executable, "-m", "tests.support.clocked_adapter")
EVENTS = [
    {"name": "raft.tick", "description": "a tick", "argument": "number", "listed_only": True},
    {"name": "raft.disk_fails", "description": "the disk is full", "listed_only": True},
]
PROMISE = {
    "name": "raft.survives.failing-disk",
    "text": "A leader that cannot write steps down.",
    "source": "manual, Storage",
    "harm": "progress",
}


class ClockedServer(CallingServer):
    def restart(self):
        self.elapsed, self.fails = 0, False
        return super().restart()

    def custom_events(self):
        return EVENTS[:1] if "no-errors" in sys.argv else EVENTS

    def documented_promises(self):
        return [PROMISE] * ("promises" in sys.argv)

    def custom_event(self, name, argument, like):
        if name == "raft.disk_fails":
            self.fails = True
            return []
        self.elapsed += 1
        is_eager = "eager" in sys.argv
        if self.raft.role == "leader":
            return [] if self.elapsed % (2 if is_eager else 5) else self.heartbeat_timeout()
        timeout = 19 - argument // 100 if is_eager else 10 + argument // 100
        if self.elapsed < timeout or self.fails or "stopped-timer" in sys.argv:
            return []
        self.elapsed = 0
        return self.election_timeout()

    def propose(self, command):
        if not self.fails:
            return super().propose(command)
        if "panics" in sys.argv:
            raise OSError("no space left")
        waits = "slow-watchdog" in sys.argv and self.elapsed < 400
        if "ignores-errors" not in sys.argv and not waits:
            self.raft.role = "follower"
        return []

    def deliver(self, source, payload):
        if self.fails:
            return []
        raft, message = self.raft, json.loads(payload)
        is_later, led = message["term"] > raft.term, raft.role == "leader"
        sent = super().deliver(source, payload)
        accepts = message["kind"] == "append" or (message["kind"] == "ask" and raft.vote == source)
        if message["term"] == raft.term and (
            accepts or (is_later and (led or "resets-on-term" in sys.argv))
        ):
            self.elapsed = 0
        if "chatty" in sys.argv and led and raft.role == "leader" and self.elapsed:
            sent = sent or self.heartbeat_timeout()  # answers each reply, once its clock runs
        return sent

    def state(self):
        return super().state() | {"offered": []}

    def fingerprint(self):
        return str((super().fingerprint(), self.elapsed, self.fails))


if __name__ == "__main__":
    serve("toy with a clock", ClockedServer)
