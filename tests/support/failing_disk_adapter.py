"""The toy Raft on a disk that fails. ``does=A,B`` chooses how it reacts; by default, it stops."""

import json
import sys

from raft_ref.adapter import AdapterServer, FailingDisk, sent, serve
from raft_ref.examples.toy import ToyRaft, describe, in_words

COMMAND = (sys.executable, __file__)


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
        self.failing_disk = FailingDisk("write", "read")
        self.damaged_from, self.damaged_in = 0, -1
        self.machine, self.unreported = 0, []
        self.restart()

    def restart(self):
        self.failing_disk.call("read", self.load)
        self.is_silent = False
        self.resumed_at = self.machine
        if self.machine:
            self.raft.applied = self.machine - ("repeats" in self.does) + ("skips" in self.does)
        return []

    def load(self):
        self.raft = ToyRaft(self.node, self.nodes, dict(self.disk), None)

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
        if self.is_silent:
            return []
        raft.save()
        old, commit = dict(raft.disk), raft.commit
        handler(*arguments)
        raft.save()
        outbox, raft.outbox = raft.outbox, []
        try:
            if raft.disk != old:
                self.failing_disk.call("write", lambda: self.disk.update(raft.disk))
        except OSError:
            if "refuses" in self.does:
                raft.term, raft.vote, raft.log = old["term"], old["vote"], old["log"]
                raft.role, raft.commit = "follower", commit
                return []
            self.is_silent = "is-silent" in self.does
            if self.is_silent:
                return []
            if "interrupts" in self.does:  # as if the handler had not yet come to its vote
                raft.vote = None if raft.term > old["term"] else raft.vote
            if "ignores" not in self.does:
                raise
        raft.apply(raft.commit)
        self.unreported, raft.machine = raft.machine, []
        self.machine = max(self.machine, raft.applied)
        return [
            sent(message["to"], kind, json.dumps(message), term=message["term"], **fields)
            for message, (kind, fields) in zip(outbox, map(describe, outbox), strict=True)
        ]

    def custom_events(self):
        return [{"name": "raft.torn_record", "description": "damage", "like": "restart"}]

    def custom_event(self, name, argument, like):
        if self.node == 1 and (log := self.disk["log"]):
            self.damaged_from, self.damaged_in = len(log), self.disk["term"]
            self.disk["log"], self.machine = log[:-1], 0
            self.disk |= {"vote": None} if "forgets-vote" in self.does else {}
        commit, messages = self.raft.commit, self.restart()
        if "keeps-commit" in self.does:
            self.raft.commit = commit
        return messages

    def applied(self):
        applied, self.unreported = self.unreported, []
        return applied

    def state(self):
        raft = self.raft
        return shown({"term": raft.term, "vote": raft.vote, "log": raft.log}) | {
            "role": raft.role,
            "commit_index": raft.commit,
            "disk": {"durable": shown(self.disk), "writes": []},
            "damaged_from": self.damaged_from,
            "resumed_at": self.resumed_at,
        }

    def fingerprint(self):
        raft = self.raft
        own = self.is_silent, self.damaged_in, self.machine
        return str((self.state(), sorted(raft.votes), raft.match, raft.applied, own))


if __name__ == "__main__":
    serve("toy on a failing disk", FailingDiskServer)
