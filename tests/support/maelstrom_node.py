"""A key-value store on Raft that speaks Maelstrom's protocol, with bugs that can be turned on.

    python maelstrom_node.py [BUG] [SECONDS]

SECONDS is the shortest election timeout. It imports only the standard library, to start fast.
"""

import json
import queue
import random
import sys
import threading
import time

BUGS = {
    "truncates": "FOLLOWER-SPLICE-CONFLICT",
    "commits-old-term": "COMMIT-CURRENT-TERM",
    "matches-own-end": "COMMIT-QUORUM",
    "counts-old-votes": "ELECT-QUORUM",
    "votes-twice": "VOTE-ONCE",
    "compares-lengths": "VOTE-UP-TO-DATE",
    "follows-old-leader": "FOLLOWER-CURRENT-TERM",
    "reads-locally": "not-linearizable",
    "refuses-when-deposed": "not-linearizable",
}
"""Each with the rule or the verdict that shows it."""


class StoreNode:
    """``send`` takes a receiver and a body. Time comes with each call."""

    def __init__(self, send, chance, bug="", timeout=0.15):
        self.send, self.chance, self.bug, self.timeout = send, chance, bug, timeout
        self.name, self.peers, self.now, self.due, self.numbers = None, [], 0, float("inf"), 0
        self.term, self.vote, self.role, self.leader, self.votes = 0, None, "follower", None, set()
        self.log, self.commit, self.store = [], 0, {}
        self.next, self.match, self.waiting, self.forwarded = {}, {}, {}, {}

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    def ask(self, peer, **body):
        self.numbers += 1
        self.send(peer, {"msg_id": self.numbers, **body})

    def reply(self, source, request, **body):
        self.send(source, {**body, "in_reply_to": request.get("msg_id")})

    def wait(self):
        self.due = self.now + self.timeout * (1 + self.chance.random())

    def tick(self, now):
        self.now = now
        if now < self.due:
            return
        if self.role == "leader":
            self.replicate()
            return
        self.term, self.vote, self.role, self.leader = self.term + 1, self.name, "candidate", None
        self.votes, last = set(), len(self.log)
        self.wait()
        for peer in self.peers:
            self.ask(peer, type="request_vote", term=self.term, **self.end(last, "last"))
        self.count_vote(self.name)

    def end(self, index, prefix):
        return {f"{prefix}_log_index": index, f"{prefix}_log_term": self.term_at(index)}

    def replicate(self):
        self.due = self.now + self.timeout / 3
        for peer in self.peers:
            self.append_to(peer)

    def append_to(self, peer):
        index = self.next[peer] - 1
        fields = {"entries": self.log[index:], "leader_commit": self.commit}
        self.ask(peer, type="append_entries", term=self.term, **self.end(index, "prev"), **fields)

    def receive(self, source, body, now):
        self.now = now
        if body.get("term", 0) > self.term:
            self.term, self.vote = body["term"], None
            self.follow(None)
        if body.get("in_reply_to") in self.forwarded and "term" not in body:
            self.reply(*self.forwarded.pop(body["in_reply_to"]), **body)
        else:
            getattr(self, f"on_{body['type']}")(source, body)

    def follow(self, leader):
        if self.role == "leader":
            self.wait()
            for asked in self.waiting.values() if self.bug == "refuses-when-deposed" else ():
                self.reply(*asked, type="error", code=11, text="deposed")
        self.role, self.leader, self.waiting = "follower", leader, {}

    def on_init(self, source, body):
        self.name = body["node_id"]
        self.peers = [each for each in body["node_ids"] if each != self.name]
        self.wait()
        self.reply(source, body, type="init_ok")

    def on_request_vote(self, source, body):
        theirs, own = (body["last_log_term"], body["last_log_index"]), len(self.log)
        is_current = theirs >= (self.term_at(own), own)
        if self.bug == "compares-lengths":
            is_current = theirs[1] >= own
        is_free = self.vote in (None, source) or (
            self.bug == "votes-twice" and self.vote != self.name
        )
        grants = body["term"] == self.term and is_free and is_current
        if grants:
            self.vote = source
            self.wait()
        self.reply(source, body, type="request_vote_ok", term=self.term, vote_granted=grants)

    def on_request_vote_ok(self, source, body):
        if body["vote_granted"] and (body["term"] == self.term or self.bug == "counts-old-votes"):
            self.count_vote(source)

    def count_vote(self, voter):
        self.votes.add(voter)
        if self.role == "candidate" and 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.leader = "leader", self.name
            self.next = dict.fromkeys(self.peers, len(self.log) + 1)
            self.match = dict.fromkeys(self.peers, 0)
            self.replicate()

    def on_append_entries(self, source, body):
        index, entries = body["prev_log_index"], body["entries"]
        accepts = body["term"] == self.term or self.bug == "follows-old-leader"
        if accepts:
            self.follow(source)
            self.wait()
        accepts = (
            accepts and index <= len(self.log) and self.term_at(index) == body["prev_log_term"]
        )
        if accepts:
            held = self.log[index : index + len(entries)]
            if self.bug == "truncates" or held != entries:
                self.log[index:] = entries
            self.apply(min(body["leader_commit"], index + len(entries)))
        term = min(self.term, body["term"]) if accepts else self.term
        upto = index + len(entries) if accepts else min(index - 1, self.commit)
        self.reply(source, body, type="append_entries_ok", term=term, success=accepts, upto=upto)

    def on_append_entries_ok(self, source, body):
        if self.role != "leader" or body["term"] != self.term:
            return
        if not body["success"]:
            if body["upto"] + 1 < self.next[source]:
                self.next[source] = body["upto"] + 1
                self.append_to(source)
            return
        match = len(self.log) if self.bug == "matches-own-end" else body["upto"]
        self.match[source] = max(self.match[source], min(match, len(self.log)))
        self.next[source] = max(self.next[source], body["upto"] + 1)
        self.advance()

    def advance(self):
        held = sorted([len(self.log), *self.match.values()])[len(self.peers) // 2]
        if self.term_at(held) == self.term or self.bug == "commits-old-term":
            self.apply(held)

    def apply(self, commit):
        while self.commit < min(commit, len(self.log)):
            self.commit += 1
            result = self.execute(self.log[self.commit - 1]["op"])
            if asked := self.waiting.pop(self.commit, None):
                self.reply(*asked, **result)

    def execute(self, op):
        key = op["key"]
        if op["type"] != "write" and key not in self.store:
            return {"type": "error", "code": 20}
        if op["type"] == "read":
            return {"type": "read_ok", "value": self.store[key]}
        if op["type"] == "cas" and self.store[key] != op["from"]:
            return {"type": "error", "code": 22}
        self.store[key] = op["value" if op["type"] == "write" else "to"]
        return {"type": f"{op['type']}_ok"}

    def on_write(self, source, body):
        op = {name: value for name, value in body.items() if name != "msg_id"}
        if self.role == "leader" and self.bug == "reads-locally" and op["type"] == "read":
            self.reply(source, body, **self.execute(op))
        elif self.role == "leader":
            self.log.append({"term": self.term, "op": op})
            self.waiting[len(self.log)] = source, body
            if self.bug == "commits-alone":  # unlike the `BUGS`, it shows in every run
                self.apply(len(self.log))
            self.replicate()
            self.advance()
        elif self.leader and source not in self.peers:
            self.ask(self.leader, **op)
            self.forwarded[self.numbers] = source, body
        else:
            self.reply(source, body, type="error", code=11, text="no leader")

    on_read = on_cas = on_write


def main(bug="", timeout="0.15"):
    def send(target, body):
        print(json.dumps({"src": node.name, "dest": target, "body": body}), flush=True)

    def read():
        for line in sys.stdin:
            lines.put(json.loads(line))
        lines.put(None)

    node, lines = StoreNode(send, random.Random(), bug, float(timeout)), queue.Queue()  # noqa: S311
    threading.Thread(target=read, daemon=True).start()
    while True:
        node.tick(time.monotonic())
        try:
            message = lines.get(timeout=min(max(node.due - time.monotonic(), 0), 1))
        except queue.Empty:
            continue
        if message is None:
            return
        node.receive(message["src"], message["body"], time.monotonic())


if __name__ == "__main__":
    main(*sys.argv[1:])
