"""A key-value store on an asyncio Raft, in several correct styles, with bugs to switch on.

It knows nothing of raft-ref. ``call(peer, method, request)`` is its transport, and ``disk`` a dict.
"""

import asyncio
import json
import random
from contextlib import suppress
from dataclasses import dataclass
from time import monotonic

HEARTBEAT, ELECTION, CALL_TIMEOUT, POLL = 0.05, 0.15, 1.0, 0.01


class NotLeader(Exception):
    """The request has had no effect."""


class Unknown(Exception):
    """The request may still have an effect."""


@dataclass
class Style:
    reads: str = "index"  # or log, lease, follower
    apply: str = "inline"  # or task, poll, thread
    machine: str = "dict"  # or list
    durable: str = ""
    forwards: str = ""
    compact: str = "2"  # applied entries between snapshots
    chunk: str = "0"  # characters of a snapshot in one message
    bug: str = ""


class Store:
    def __init__(self, me, peers, call, disk, style, on_apply=lambda command: None):
        self.me, self.peers, self.call, self.disk = me, peers, call, disk
        self.style, self.bug, self.on_apply = style, style.bug, on_apply
        self.term, self.voted_for, self.log = json.loads(disk.get("raft", "[0, null, []]"))
        self.base, self.base_term, self.snapshot = disk.get("snapshot", (0, 0, "[{}, []]"))
        self.load(self.snapshot if self.bug != "restart-ignores-snapshot" else "[{}, []]")
        self.commit_index = self.last_applied = self.base
        if style.durable and "machine" in disk:
            self.load(disk["machine"][1])
            if self.bug != "durable-reapplies":
                self.last_applied = disk["machine"][0]
        if self.bug == "restart-skips-applied":
            self.last_applied = max(self.base, disk.get("applied", 0))
        self.role, self.leader, self.quorum = "follower", None, (len(peers) + 1) // 2 + 1
        self.tasks, self.waiting, self.chunks = set(), {}, {}
        self.progress, self.heard = asyncio.Event(), monotonic()
        self.reset_timer()

    def spawn(self, coroutine):
        self.tasks.add(task := asyncio.create_task(coroutine))
        task.add_done_callback(self.tasks.discard)

    def save(self):
        self.disk["raft"] = json.dumps([self.term, self.voted_for, self.log])
        self.disk["snapshot"] = self.base, self.base_term, self.snapshot

    @property
    def last_index(self):
        return self.base + len(self.log)

    def term_at(self, index):
        return self.log[index - self.base - 1]["term"] if index > self.base else self.base_term

    def signal(self):
        self.progress.set()
        self.progress = asyncio.Event()

    async def until(self, condition):
        async with asyncio.timeout(5):
            while not condition():
                await (asyncio.sleep(POLL) if self.style.apply == "poll" else self.progress.wait())

    async def ask(self, peer, method, request):
        with suppress(OSError):
            return await asyncio.wait_for(self.call(peer, method, request), CALL_TIMEOUT)

    # --- elections ---

    def reset_timer(self):
        self.deadline = monotonic() + random.uniform(ELECTION, 2 * ELECTION)  # noqa: S311

    def observe_term(self, term):
        if term > self.term:
            self.term, self.voted_for, self.role, self.leader = term, None, "follower", None
            if self.bug in ("refuses-at-step-down", "ok-at-step-down"):
                for index in [*self.waiting]:
                    self.answer(index, NotLeader() if self.bug[0] == "r" else None)
            self.save()
            self.signal()

    async def run(self):
        if self.style.apply != "inline":
            self.spawn(self.apply_in_background())
        while True:
            await asyncio.sleep(max(self.deadline - monotonic(), POLL))
            if monotonic() >= self.deadline:
                self.reset_timer()
                if self.role != "leader":
                    self.campaign()

    def campaign(self):
        self.term, self.voted_for, self.role = self.term + 1, self.me, "candidate"
        self.leader, term, voters = None, self.term, set()
        self.save()
        request = {"term": term, "candidate": self.me, "last_log_index": self.last_index}
        request["last_log_term"] = self.term_at(self.last_index)

        def count(voter):
            voters.add(voter)
            if (self.term, self.role) == (term, "candidate") and len(voters) >= self.quorum:
                self.become_leader()

        async def solicit(peer):
            if reply := await self.ask(peer, "request_vote", request):
                self.observe_term(reply["term"])
                if reply["vote_granted"]:
                    count(peer)

        count(self.me)
        for peer in self.peers:
            self.spawn(solicit(peer))

    def request_vote(self, request):
        self.observe_term(request["term"])
        own = self.term_at(self.last_index), self.last_index
        grants = (
            request["term"] == self.term
            and self.voted_for in (None, request["candidate"])
            and (request["last_log_term"], request["last_log_index"]) >= own
            and not (self.style.reads == "lease" and monotonic() < self.heard + ELECTION)
        )
        if grants:
            self.voted_for = request["candidate"]
            self.save()
            self.reset_timer()
        return {"term": self.term, "vote_granted": grants}

    # --- the leader ---

    def become_leader(self):
        self.role, self.leader = "leader", self.me
        self.next_index = dict.fromkeys(self.peers, self.last_index + 1)
        self.match_index, self.round = dict.fromkeys(self.peers, 0), 0
        self.confirmed, self.asked_at = dict.fromkeys(self.peers, 0), dict.fromkeys(self.peers, 0)
        self.append(None)
        self.spawn(self.lead(self.term))

    async def lead(self, term):
        await asyncio.sleep(HEARTBEAT)
        while (self.term, self.role) == (term, "leader"):
            self.broadcast()
            await asyncio.sleep(HEARTBEAT)

    def append(self, command):
        self.log.append({"term": self.term, "command": command})
        self.save()
        self.broadcast()
        self.advance_commit_index()

    def broadcast(self):
        for peer in self.peers:
            self.spawn(self.replicate(peer, self.term))

    async def replicate(self, peer, term):
        if (self.term, self.role) != (term, "leader"):
            return
        start, number, began = self.next_index[peer] - 1, self.round, monotonic()
        if start < self.base:
            end, reply = self.base, await self.send_snapshot(peer, term)
        else:
            request = {"term": term, "leader": self.me, "leader_commit": self.commit_index}
            request |= {"prev_log_index": start, "prev_log_term": self.term_at(start)}
            request["entries"], end = self.log[start - self.base :], self.last_index
            reply = await self.ask(peer, "append_entries", request)
        if reply is None:
            return
        if self.bug == "read-counts-refusals" and self.role == "leader":
            self.confirmed[peer] = max(self.confirmed[peer], number)
        self.observe_term(reply["term"])
        if (self.term, self.role) != (term, "leader"):
            return
        number = self.round if self.bug == "read-counts-old-acks" else number
        began = monotonic() if self.bug == "lease-from-reply" else began
        self.confirmed[peer] = max(self.confirmed[peer], number)
        self.asked_at[peer] = max(self.asked_at[peer], began)
        if reply.get("success", True):
            self.match_index[peer] = max(self.match_index[peer], end)
        self.next_index[peer] = self.match_index[peer] + 1
        self.advance_commit_index()
        self.signal()

    async def send_snapshot(self, peer, term):
        request = {"term": term, "leader": self.me, "last_included_index": self.base}
        request["last_included_term"], data = self.base_term, self.snapshot
        if self.bug == "sends-live-state":
            data = self.dump()
        size = int(self.style.chunk) or len(data)
        for offset in range(0, len(data), size):
            chunk = {"offset": offset, "data": data[offset : offset + size]}
            chunk["done"] = offset + size >= len(data)
            reply = await self.ask(peer, "install_snapshot", request | chunk)
            if not reply or reply["term"] != term or not reply.get("success", True):
                break
            if (self.term, self.role) != (term, "leader"):
                return None
        return reply

    def of_majority(self, own, others):
        return sorted([own, *others.values()])[-self.quorum]

    def advance_commit_index(self):
        index = self.of_majority(self.last_index, self.match_index)
        if index > self.commit_index and self.term_at(index) == self.term:
            self.commit(index)

    # --- followers ---

    def follow(self, request):
        self.observe_term(request["term"])
        if request["term"] == self.term:
            self.role, self.leader, self.heard = "follower", request["leader"], monotonic()
            self.reset_timer()
        return request["term"] == self.term

    def append_entries(self, request):
        start, entries = request["prev_log_index"], request["entries"]
        if not self.follow(request) or start > self.last_index:
            return {"term": self.term, "success": False}
        if start >= self.base and self.term_at(start) != request["prev_log_term"]:
            return {"term": self.term, "success": False}
        for index, entry in enumerate(entries, start + 1):
            if index > self.last_index or (
                index > self.base and self.term_at(index) != entry["term"]
            ):
                self.log[index - self.base - 1 :] = [entry]
        self.save()
        if self.bug == "applies-uncommitted":
            self.apply_up_to(self.last_index)
        self.commit(min(request["leader_commit"], start + len(entries)))
        return {"term": self.term, "success": True}

    def install_snapshot(self, request):
        index, term = request["last_included_index"], request["last_included_term"]
        if not self.follow(request):
            return {"term": self.term}
        if index <= (self.base if self.bug == "installs-old-snapshot" else self.known_commit):
            return {"term": self.term}
        received = self.chunks.get((self.term, index), "")
        if request["offset"] > len(received):
            return {"term": self.term, "success": False}
        data = received[: request["offset"]] + request["data"]
        self.chunks[self.term, index] = max(data, received, key=len)
        if request["done"]:
            matches = index <= self.last_index and self.term_at(index) == term
            keeps = matches and self.bug != "install-drops-suffix"
            self.log = self.log[index - self.base :] if keeps else []
            self.base, self.base_term = index, term
            if self.bug != "install-not-stored":
                self.snapshot = data
            self.restore(data, index)
            self.save()
        return {"term": self.term}

    @property
    def known_commit(self):
        return max(self.commit_index, self.last_applied)

    # --- the state machine ---

    def dump(self):
        return json.dumps([self.data, self.history if self.style.machine == "list" else []])

    def load(self, text):
        self.data, self.history = json.loads(text)

    def restore(self, data, index):
        old = self.data
        if self.bug != "install-skips-restore":
            self.load(data)
        if self.bug == "install-merges":
            self.data = old | self.data
        self.commit_index, self.last_applied = max(self.commit_index, index), index
        if self.bug == "install-skips-next":
            self.last_applied += 1
        self.store_machine()
        self.signal()

    def store_machine(self):
        self.disk["applied"] = self.last_applied
        if self.style.durable:
            self.disk["machine"] = self.last_applied, self.dump()

    def commit(self, index):
        self.commit_index = max(self.commit_index, index)
        if self.style.apply == "inline":
            self.apply_up_to(self.commit_index)
        self.signal()

    async def apply_in_background(self):
        while True:
            if self.last_applied >= self.commit_index:
                await (asyncio.sleep(POLL) if self.style.apply == "poll" else self.progress.wait())
                continue
            if self.style.apply == "thread":
                await asyncio.to_thread(int)
            self.apply_up_to(min(self.last_applied + 1, self.commit_index))
            self.signal()

    def apply_up_to(self, last):
        indexes = [*range(self.last_applied + 1, last + 1)]
        if self.bug == "applies-batch-reversed":
            indexes.reverse()
        if self.bug == "applies-last-of-batch":
            indexes = indexes[-1:]
        if self.bug == "applies-twice" and len(indexes) > 1:
            indexes.append(last)
        before = self.dump()
        for index in indexes:
            before = self.dump()
            self.apply(index, self.log[index - self.base - 1])
        self.last_applied = max(self.last_applied, last)
        self.store_machine()
        if indexes and 0 < int(self.style.compact) <= self.last_applied - self.base:
            self.take_snapshot(before if self.bug == "snapshot-lacks-last" else None)

    def apply(self, index, entry):
        match command := entry["command"]:
            case ["set", key, value]:
                self.data[key] = value
            case ["delete", key]:
                self.data.pop(key, None)
        if command and command[0] != "get":
            self.history.append(command)
            self.on_apply(command)
        if index in self.waiting:
            is_own = self.waiting[index][0] == entry["term"] or self.bug == "ok-if-overwritten"
            self.answer(index, None if is_own else Unknown())

    def take_snapshot(self, data=None):
        index = self.commit_index if self.bug == "snapshot-at-commit" else self.last_applied
        if index > self.base and index <= self.commit_index:
            term = self.term if self.bug == "snapshot-has-current-term" else self.term_at(index)
            self.log, self.base, self.base_term = self.log[index - self.base :], index, term
            self.snapshot = data or self.dump()
            self.save()

    # --- clients ---

    def answer(self, index, error):
        _, future = self.waiting.pop(index)
        if not future.done():
            future.set_result((error, {**self.data}))

    async def submit(self, command):
        """Return the store's data once the command is applied."""
        if self.role != "leader":
            raise NotLeader
        future = asyncio.get_running_loop().create_future()
        self.waiting[self.last_index + 1] = self.term, future
        self.append(command)
        if self.bug == "ok-at-append":
            return self.data
        try:
            error, data = await asyncio.wait_for(future, 5)
        except TimeoutError:
            raise Unknown from None
        if error:
            raise error
        return data

    async def write(self, command):
        if self.role == "leader" or not (self.style.forwards and self.leader):
            await self.submit(command)
            return
        reply = await self.ask(self.leader, "forwarded_write", command)
        if reply is None and self.bug == "refuses-lost-forward":
            raise NotLeader
        if reply != "done" and not (reply and self.bug == "ok-for-any-forward"):
            raise Unknown

    async def forwarded_write(self, command):
        try:
            await self.submit(command)
        except (NotLeader, Unknown):
            return "failed"
        return "done"

    async def get(self, key):
        if self.style.reads == "log":
            return (await self.submit(["get", key])).get(key)
        if self.role != "leader" and self.style.reads == "follower" and self.leader:
            if not (reply := await self.ask(self.leader, "forwarded_read", None)):
                raise Unknown
            index = 0 if self.bug == "follower-read-before-apply" else reply["position"]
        else:
            index = await self.read_index()
        if self.bug != "read-before-apply":
            await self.until(lambda: self.last_applied >= index)
        return self.data.get(key)

    async def forwarded_read(self, _):
        with suppress(NotLeader, TimeoutError):
            return {"position": await self.read_index()}

    async def read_index(self):
        def is_deposed():
            return (self.term, self.role) != (term, "leader")

        if self.role != "leader":
            raise NotLeader
        term = self.term
        if self.bug != "read-before-first-commit":
            await self.until(lambda: is_deposed() or self.term_at(self.commit_index) == term)
        if is_deposed():
            raise NotLeader
        index = self.commit_index
        if self.bug == "read-unconfirmed" or self.has_lease():
            return index
        number = self.round = self.round + 1
        self.broadcast()
        await self.until(lambda: is_deposed() or self.of_majority(number, self.confirmed) >= number)
        is_answered = self.of_majority(number, self.confirmed) >= number
        if is_deposed() and not (is_answered and self.bug == "read-counts-refusals"):
            raise NotLeader
        return index

    def has_lease(self):
        length = ELECTION * (10 if self.bug == "lease-too-long" else 0.9)
        start = self.of_majority(monotonic(), self.asked_at)
        return self.style.reads == "lease" and monotonic() < start + length
