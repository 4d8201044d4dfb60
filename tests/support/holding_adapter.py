"""The toy Raft, whose leader pipelines entries, and whose followers keep a request that is early.

``--option bug=NAME`` plants one of `BUGS`.
"""

import json

from raft_ref.examples import toy

BUGS = ("other-entry", "other-commit", "skips-check", "earlier-term", "survives-restart")


class HoldingRaft(toy.ToyRaft):
    def __init__(self, node, ids, disk, bug):
        super().__init__(node, ids, disk, bug)
        self.early = disk.get("early") if bug == "survives-restart" else None

    def save(self):
        super().save()
        if self.early and self.early["term"] < self.term and self.bug != "earlier-term":
            self.early = None
        self.disk["early"] = json.loads(json.dumps(self.early, sort_keys=True))  # the fingerprint

    def propose(self, command):
        answer = super().propose(command)
        for message in self.outbox:
            message.update(prev=len(self.log) - 1, entries=self.log[-1:])
            message.update(prev_term=self.log[-2][0] if message["prev"] else 0)
        return answer

    def matches(self, m):
        prev = m["prev"]
        return prev == 0 or (prev <= len(self.log) and self.log[prev - 1][0] == m["prev_term"])

    def on_append(self, m, stale):
        self.save()
        if not stale and not self.matches(m):
            self.role, self.timer, self.early = "follower", "reset", m
            return
        super().on_append(m, stale)
        if stale or not (early := self.early) or early["prev"] > len(self.log):
            return
        if self.bug == "skips-check":
            early["prev_term"] = self.log[early["prev"] - 1][0]
        if self.bug == "other-entry":
            early["entries"] = [[self.term, "invented"]]
        if self.bug == "other-commit":
            early["commit"] += 1
        if self.matches(early):
            self.early = None
            super().on_append(early, stale=False)


if __name__ == "__main__":
    toy.ToyRaft, toy.BUGS = HoldingRaft, BUGS
    toy.main()
