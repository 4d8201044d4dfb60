"""A Raft that survives a failing disk in several ways, with bugs to switch on.

It knows nothing of raft-ref. A step is a generator that yields its calls of the store, so that
asyncio or threads can run it.
"""

import random
from dataclasses import dataclass
from time import monotonic

from stores import BadRecord

SLEEP = object()
"""Yielded for a pause before a retry."""
MEMORY = "term", "vote", "role", "log", "base", "base_term", "snapshot"
VOLATILE = "commit", "applied", "machine"


@dataclass
class Style:
    runs: str = "asyncio"  # or executor, threads
    store: str = "files"  # or keys
    faults: str = ""
    error: str = "stop"  # or exit, silent, step-down, refuse, retry
    damage: str = "stop"  # or abstain
    workers: str = ""  # the threads that write, without a lock
    compacts: str = ""
    machine: str = ""  # or durable
    commit: str = ""  # or stored
    recovers: str = ""  # whether it claims to make progress without a restart
    bug: str = ""


class Node:
    def __init__(self, me, peers, send, store, style, stop):
        self.me, self.peers, self.send, self.store = me, peers, send, store
        self.style, self.bug, self.stop = style, style.bug, stop
        self.role, self.is_silent, self.outbox = "follower", False, []
        self.threshold = 2  # applied entries between snapshots
        self.load()
        self.postpone()

    # --- storage ---

    def load(self):
        store = self.store
        self.term, self.vote, self.abstains = store.get("state", (0, None, False))
        self.base, self.base_term, self.snapshot, self.log = 0, 0, [], []
        try:
            if self.style.compacts:
                self.base, self.base_term, self.snapshot = store.get("snapshot", (0, 0, []))
            records, self.is_dirty = store.records(), store.is_torn
        except BadRecord as bad:
            records, self.is_dirty = bad.records, True
            self.on_damage()
        entries = {}
        for index, term, command in records:
            entries = {at: entry for at, entry in entries.items() if at < index}
            entries[index] = {"term": term, "command": command}
        if entries.get(self.base, {"term": self.base_term})["term"] == self.base_term:
            while self.last_index + 1 in entries:
                self.log.append(entries[self.last_index + 1])
        self.is_dirty |= len(self.log) != len(entries)
        self.commit, self.applied, self.machine = self.base, self.base, self.snapshot
        if self.style.commit:
            self.commit = max(self.commit, store.get("commit", 0))
        if self.style.machine and (stored := store.get("machine", None)) and stored[0] > self.base:
            self.applied, self.machine = stored
            if self.bug in ("index-stored-late", "index-stored-early"):
                self.applied = max(self.base, store.get("applied", 0))
        self.stored, self.durable, self.announced = self.memory(), self.last_index, self.commit

    def on_damage(self):
        if self.bug == "damage-is-the-end":
            return
        if self.style.damage != "abstain":
            self.stop("a record is bad")
        self.abstains = True
        self.store.put("state", (self.term, self.vote, True))

    def memory(self):
        return {name: getattr(self, name) for name in MEMORY}

    def writes(self):
        """Return a function that stores what has changed; after an error, everything."""
        old, new, store = self.stored, self.memory(), self.store
        records = [[at, it["term"], it["command"]] for at, it in enumerate(self.log, self.base + 1)]
        state, snapshot, log = [], [], []
        if self.is_dirty or (old["term"], old["vote"]) != (self.term, self.vote):
            state = [(store.put, "state", (self.term, self.vote, self.abstains))]
        if self.is_dirty or old["base"] != self.base:
            saved = self.base, self.base_term, self.snapshot
            snapshot = [(self.save_snapshot, saved)] * bool(self.style.compacts)
            log = [(store.rewrite, records)]
        elif old["log"] != self.log:
            same = sum(a == b for a, b in zip(old["log"], self.log, strict=False))  # §5.3
            log = [(store.append, records[same:])]
        calls = {
            "state-after-entries": snapshot + log + state,
            "log-cut-before-snapshot": state + log + snapshot,
        }.get(self.bug, state + snapshot + log)
        if self.bug == "commit-before-entries" and self.announced > self.commit:
            calls.insert(0, (store.put, "commit", self.announced))
        if self.bug == "state-not-ordered" and state:
            calls.append((store.sync,))
        self.stored, self.is_dirty = new, False
        return lambda: [function(*arguments) for function, *arguments in calls]

    def save_snapshot(self, snapshot):
        try:
            self.store.put("snapshot", snapshot)
        except OSError:
            if self.bug != "snapshot-error-ignored":
                raise

    def persist(self, before):
        """Store the memory, and return whether the step may go on."""
        while True:
            try:
                if self.is_dirty or self.stored != self.memory() or self.style.workers:
                    yield self.writes()
            except OSError as error:
                if self.bug == "error-ignored":
                    return True
                if self.bug == "handler-dies":
                    raise
                self.is_dirty = True
                if self.style.error != "retry":
                    self.give_up(before, error)
                    return False
                yield SLEEP
            else:
                return True

    def give_up(self, before, error):
        match self.style.error:
            case "refuse":
                vars(self).update(before)
                self.is_dirty = self.bug != "refused-write-stays"
                self.stored = self.memory()
            case "step-down":
                self.role = "follower"
            case "silent":
                self.is_silent = True
            case _:
                self.stop(error)

    def step(self, handler, *arguments):
        if self.is_silent:
            return
        before = self.memory() | {name: getattr(self, name) for name in VOLATILE}
        self.outbox, self.announced = [], self.commit
        handler(*arguments)
        outbox, announced, term, last = self.outbox, self.announced, self.term, self.last_index
        if not (yield from self.persist(before)):
            return
        if term == self.term:
            self.durable = last
            self.commit = max(self.commit, announced, self.majority_index())
        for peer, message in outbox:
            self.send(peer, message)
        if self.applied < self.commit and (self.style.machine or self.style.compacts):
            yield from self.apply()
        elif self.style.commit and self.commit > before["commit"]:
            yield from self.store_or_stop(("commit", self.commit))

    def store_or_stop(self, *pairs):
        try:
            yield lambda: [self.store.put(*pair) for pair in pairs]
        except OSError as error:
            self.stop(error)

    def apply(self):
        new = self.log[self.applied - self.base : self.commit - self.base]
        self.machine = self.machine + [entry["command"] for entry in new]
        self.applied = self.commit
        if self.style.machine:
            machine, index = ("machine", (self.applied, self.machine)), ("applied", self.applied)
            order = {"index-stored-late": [machine, index], "index-stored-early": [index, machine]}
            yield from self.store_or_stop(*order.get(self.bug, [machine]))
        if self.style.compacts and self.applied >= self.base + self.threshold:
            before, self.base_term = self.memory(), self.term_at(self.applied)
            self.log, self.base = self.log[self.applied - self.base :], self.applied
            self.snapshot = self.machine
            yield from self.persist(before)

    # --- Figure 2 ---

    @property
    def last_index(self):
        return self.base + len(self.log)

    def term_at(self, index):
        return self.log[index - self.base - 1]["term"] if index > self.base else self.base_term

    def postpone(self):
        self.deadline = monotonic() + random.uniform(0.3, 0.6)  # noqa: S311

    def post(self, peer, kind, **fields):
        self.outbox.append((peer, {"type": kind, "term": self.term, "sender": self.me, **fields}))

    def is_due(self):
        return self.role == "leader" or (monotonic() > self.deadline and not self.abstains)

    def tick(self):
        if not self.is_due():
            return
        self.postpone()
        if self.role == "leader":
            self.replicate()
            return
        self.term, self.vote, self.role = self.term + 1, self.me, "candidate"
        last = {"last_log_index": self.last_index, "last_log_term": self.term_at(self.last_index)}
        for peer in self.peers:
            self.post(peer, "request_vote", **last)

    def propose(self, command):
        if self.role == "leader":
            self.log = [*self.log, {"term": self.term, "command": command}]
            self.replicate()

    def replicate(self):
        for peer, at in self.sent.items():
            if (at := min(at, self.last_index)) < self.base:
                end = {"last_included_index": self.base, "last_included_term": self.base_term}
                self.post(peer, "install_snapshot", data=self.snapshot, **end)
            else:
                start = {"prev_log_index": at, "prev_log_term": self.term_at(at)}
                entries = self.log[at - self.base :]
                self.post(
                    peer, "append_entries", entries=entries, leader_commit=self.commit, **start
                )
                self.sent[peer] = self.last_index if self.style.workers else at

    def majority_index(self):
        if self.role != "leader":
            return 0
        index = sorted([self.durable, *self.match.values()])[1]
        return index if index > self.base and self.term_at(index) == self.term else 0

    def receive(self, message):
        if message["term"] > self.term:
            self.term, self.vote, self.role = message["term"], None, "follower"
        getattr(self, "on_" + message["type"])(message["sender"], message)

    def on_request_vote(self, peer, m):
        own = self.term_at(self.last_index), self.last_index
        is_fresh = (m["last_log_term"], m["last_log_index"]) >= own and not self.abstains
        if grants := m["term"] == self.term and self.vote in (None, peer) and is_fresh:
            self.vote = peer
            self.postpone()
        self.post(peer, "request_vote_reply", vote_granted=grants)

    def on_request_vote_reply(self, peer, m):
        if m["term"] == self.term and self.role == "candidate" and m["vote_granted"]:
            self.role, self.match = "leader", dict.fromkeys(self.peers, 0)  # two of three
            self.sent = dict.fromkeys(self.peers, self.last_index)

    def follows(self, m):
        if m["term"] == self.term:
            self.role = "follower"
            self.postpone()
        return m["term"] == self.term

    def holds(self, index, term):
        return index < self.base or (index <= self.last_index and self.term_at(index) == term)

    def on_append_entries(self, peer, m):
        at = m["prev_log_index"]
        if not self.follows(m) or not self.holds(at, m["prev_log_term"]):
            self.post(peer, "append_entries_reply", success=False, match_index=0)
            return
        for entry in m["entries"]:
            if not self.holds(at := at + 1, entry["term"]):
                self.log = [*self.log[: at - self.base - 1], entry]
        self.announced = max(self.commit, min(m["leader_commit"], at))
        self.post(peer, "append_entries_reply", success=True, match_index=at)

    def on_install_snapshot(self, peer, m):
        index, term = m["last_included_index"], m["last_included_term"]
        if not self.follows(m):
            self.post(peer, "append_entries_reply", success=False, match_index=0)
            return
        if index > max(self.commit, self.applied):
            self.log = self.log[index - self.base :] if self.holds(index, term) else []
            self.base, self.base_term, self.snapshot = index, term, m["data"]
            self.commit, self.applied, self.machine = index, index, m["data"]
        self.post(peer, "append_entries_reply", success=True, match_index=index)

    def on_append_entries_reply(self, peer, m):
        if m["term"] == self.term and self.role == "leader":
            self.match[peer] = max(self.match[peer], m["match_index"])
            self.sent[peer] = max(self.match[peer], self.sent[peer] * m["success"])
