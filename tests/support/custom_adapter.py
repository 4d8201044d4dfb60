"""The toy Raft with calls, a storage fault and promises of its own; ``bugs=A,B`` plants bugs.

Without bugs it is correct, but odd: a leader campaigns, steps down unasked, appends batches, and
sends nothing while it fetches entries.
"""

import json
import sys

from raft_ref.adapter import AdapterServer, sent, serve
from raft_ref.examples.toy import ToyRaft, describe, in_words

COMMAND = (sys.executable, __file__)
NAME = "toy with calls"
EVENTS = [
    {"name": "Campaign", "description": "an election is forced", "like": "election_timeout"},
    {"name": "Stop", "description": "a clean shutdown", "like": "restart"},
    {"name": "Batch", "description": "more commands follow", "like": "propose"}
    | {"argument": "number", "max": 3},
    {"name": "StepDown", "description": "the leader resigns", "roles": ["leader"], "weight": 0.5},
    {"name": "Status", "description": "a peer's status is read", "argument": "server"},
    {"name": "Evict", "description": "the next read of the log must wait", "arms": True},
    {"name": "Fetched", "description": "the entries arrive", "listed_only": True},
    {"name": "Barrier", "description": "a client waits for the commit", "listed_only": True},
]
PROMISES = [
    {"name": name, "text": text, "source": f"manual, {source}", "harm": harm}
    for name, text, source, harm in [
        ("notifies", "Each election is announced.", "Notify", "minor"),
        ("batch-limit", "A batch has at most two commands.", "Batch", "minor"),
        ("true-status", "Only a leader reports progress.", "Status", "safety"),
        ("barrier-ends", "A barrier succeeds or fails.", "Barrier", "progress"),
    ]
]


class CallingServer(AdapterServer):
    def __init__(self, node, nodes, options):
        self.node, self.nodes, self.disk, self.broken = node, nodes, {}, []
        self.bugs = options.get("bugs", "").split(",")
        self.restart()

    def restart(self):
        self.raft = ToyRaft(self.node, self.nodes, self.disk, None)
        self.is_evicted, self.is_fetching, self.barrier = "cold" in self.bugs, False, 0
        return []

    def election_timeout(self):
        self.raft.timeout()
        self.check("notifies", "silent" not in self.bugs, "nobody is told")
        return self.flush()

    def heartbeat_timeout(self):
        self.raft.heartbeat()
        return self.flush()

    def propose(self, command):
        self.raft.propose(command)
        return self.flush()

    def deliver(self, source, payload):
        self.raft.receive(json.loads(payload))
        return self.flush()

    def custom_events(self):
        return EVENTS

    def custom_event(self, name, argument, like):
        raft, leads = self.raft, self.raft.role == "leader"
        match name:
            case "Campaign":
                raft.role = "follower"
                return self.election_timeout()
            case "Stop":
                self.disk.update({"vote": None} if "stop-forgets" in self.bugs else {})
                return self.restart()
            case "Batch" if leads:
                more = argument if "long-batch" in self.bugs else min(argument, 1)
                raft.log += [[raft.term, f"{like['command']}+{it}"] for it in range(more)]
                self.check("batch-limit", more < 2, f"it has {more + 1} commands")
                raft.propose(like["command"])
            case "StepDown":
                raft.role = "follower"
            case "Status" if "old-status" in self.bugs:
                self.check("true-status", leads or argument not in raft.match, "it is outdated")
            case "Evict":
                self.is_evicted = True
            case "Fetched" if self.is_fetching and "never-fetched" not in self.bugs:
                role, self.is_fetching = raft.role, False
                raft.role = "leader" if "deposed-sends" in self.bugs else role
                raft.heartbeat()
                raft.role = role
            case "Barrier" if leads:
                self.barrier = len(raft.log)
        return self.flush()

    def documented_promises(self):
        return PROMISES

    def check(self, promise, is_kept, details):
        self.broken += [] if is_kept else [{"promise": promise, "details": details}]

    def broken_promises(self):
        broken, self.broken = self.broken, []
        return broken

    def flush(self):
        raft = self.raft
        raft.save()
        if raft.role == "leader" and not raft.peers:  # the toy commits only on a reply
            raft.commit = len(raft.log) if raft.last()[0] == raft.term else raft.commit
        outbox, raft.outbox = raft.outbox, []
        if self.is_evicted and any(message["kind"] == "append" for message in outbox):
            self.is_evicted, self.is_fetching = False, True
        if raft.commit >= self.barrier if raft.role == "leader" else "hangs" not in self.bugs:
            self.barrier = 0
        return [
            sent(message["to"], kind, json.dumps(message), term=message["term"], **fields)
            for message, (kind, fields) in zip(outbox, map(describe, outbox), strict=True)
            if not (self.is_fetching and kind == "AppendEntries")
        ]

    def state(self):
        raft = self.raft
        is_busy = raft.role == "leader" and raft.commit < len(raft.log)
        return {
            "current_term": raft.term,
            "voted_for": raft.vote,
            "role": raft.role,
            "log": in_words(raft.log),
            "commit_index": raft.commit,
            "due": [{"name": "Fetched"}] * self.is_fetching,
            "offered": [{"name": "Barrier"}] * is_busy,
            "open_calls": [{"promise": "barrier-ends", "call": "Barrier"}] * bool(self.barrier),
        }

    def fingerprint(self):
        raft = self.raft
        return str((self.state(), sorted(raft.votes), raft.match, self.is_evicted, self.barrier))


if __name__ == "__main__":
    serve(NAME, CallingServer)
