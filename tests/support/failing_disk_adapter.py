"""The toy Raft on a disk that fails. ``does=A,B`` chooses how it reacts; by default, it stops."""

from __future__ import annotations

import json
import sys

from raft_ref.adapter import AdapterServer, sent, serve
from raft_ref.examples.toy import ToyRaft, describe, in_words

COMMAND = (sys.executable, __file__)
EVENTS = [
    {"name": "raft.write_error", "arms": True, "argument": "number", "max": 1},
    {"name": "raft.writes_fail", "arms": True},
    {"name": "raft.disk_recovers", "listed_only": True},
    {"name": "raft.start", "like": "restart", "listed_only": True},
    {"name": "raft.torn_record", "like": "restart"},
]


def shown(stored):
    return {
        "current_term": stored["term"],
        "voted_for": stored["vote"],
        "log": in_words(stored["log"]),
    }


class FailingDiskServer(AdapterServer):
    def __init__(self, node, nodes, options):
        self.node, self.nodes, self.does = node, nodes, options.get("does", "").split(",")
        self.disk = {"term": 0, "vote": None, "log": []}
        self.effect, self.is_failing, self.damaged_from, self.damaged_in = None, False, 0, -1
        self.machine, self.unreported = 0, []
        self.restart()

    def restart(self):
        self.raft = ToyRaft(self.node, self.nodes, dict(self.disk), None)
        self.has_error = self.is_stopped = False
        self.resumed_at = self.machine
        if self.machine:
            self.raft.applied = self.machine - ("repeats" in self.does) + ("skips" in self.does)
        return []

    @property
    def abstains(self):
        return "abstains" in self.does and self.raft.last()[0] <= self.damaged_in

    def election_timeout(self):
        return [] if self.abstains else self.step(self.raft.timeout)

    def heartbeat_timeout(self):
        return self.step(self.raft.heartbeat)

    def propose(self, command):
        return self.step(self.raft.propose, command)

    def deliver(self, source, payload):
        message = json.loads(payload)
        if self.abstains and message["kind"] == "ask":
            return []
        return self.step(self.raft.receive, message)

    def step(self, handler, *arguments):
        raft = self.raft
        if self.is_stopped or (self.has_error and "is-silent" in self.does):
            return []
        raft.save()
        old, commit = dict(raft.disk), raft.commit
        handler(*arguments)
        raft.save()
        outbox, raft.outbox = raft.outbox, []
        if raft.disk != old and not self.write(raft.disk) and "ignores" not in self.does:
            if "refuses" in self.does:
                raft.term, raft.vote, raft.log = old["term"], old["vote"], old["log"]
                raft.role, raft.commit = "follower", commit
            self.is_stopped = {"refuses", "is-silent"}.isdisjoint(self.does)
            return []
        raft.apply(raft.commit)
        self.unreported, raft.machine = raft.machine, []
        self.machine = max(self.machine, raft.applied)
        return [
            sent(message["to"], kind, json.dumps(message), term=message["term"], **fields)
            for message, (kind, fields) in zip(outbox, map(describe, outbox), strict=True)
        ]

    def write(self, stored):
        fails = self.is_failing or self.effect is not None
        if not fails or self.effect:
            self.disk = dict(stored)
        self.effect, self.has_error = None, self.has_error or fails
        return not fails

    def custom_events(self):
        return [event | {"description": "a fault of the disk"} for event in EVENTS]

    def custom_event(self, name, argument, like):
        match name:
            case "raft.write_error":
                self.effect = argument
            case "raft.writes_fail":
                self.is_failing = True
            case "raft.disk_recovers":
                self.effect, self.is_failing = None, False
            case "raft.torn_record" if self.node == 1 and (log := self.disk["log"]):
                self.damaged_from, self.damaged_in = len(log), self.disk["term"]
                self.disk["log"], self.machine = log[:-1], 0
                self.disk |= {"vote": None} if "forgets-vote" in self.does else {}
        return self.restart() if like else []

    def applied(self):
        applied, self.unreported = self.unreported, []
        return applied

    def state(self):
        raft = self.raft
        due = ["raft.disk_recovers"] if self.is_failing else ["raft.start"] * self.is_stopped
        return shown({"term": raft.term, "vote": raft.vote, "log": raft.log}) | {
            "role": raft.role,
            "commit_index": raft.commit,
            "disk": {"durable": shown(self.disk), "writes": []},
            "shut_down": self.is_stopped,
            "disk_error": self.has_error,
            "fault_armed": self.effect is not None,
            "damaged_from": self.damaged_from,
            "resumed_at": self.resumed_at,
            "due": [{"name": name} for name in due],
        }

    def fingerprint(self):
        raft = self.raft
        own = self.effect, self.damaged_in, self.machine
        return str((self.state(), sorted(raft.votes), raft.match, raft.applied, own))


if __name__ == "__main__":
    serve("toy on a failing disk", FailingDiskServer)
