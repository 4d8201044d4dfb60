"""An asyncio Raft in several correct styles, with bugs that can be switched on.

It knows nothing of raft-ref. ``call(peer, method, request)`` is its transport.
"""

import asyncio
import random
from contextlib import nullcontext, suppress
from datetime import datetime
from time import monotonic

HEARTBEAT, CALL_TIMEOUT = 0.05, 1.0


class Raft:
    def __init__(self, me, peers, call, storage, style="tasks", timer="poll", bug=None):
        self.me, self.peers, self.call, self.storage = me, peers, call, storage
        self.style, self.timer, self.bug = style, timer, bug
        self.term, self.voted_for, self.log = storage.load() or (0, None, [])
        self.role, self.commit_index = "follower", 0
        self.quorum = (len(peers) + 1) // 2 + 1
        self.lock = asyncio.Lock() if storage.is_slow else nullcontext()
        self.tasks, self.heard, self.alarm = set(), asyncio.Event(), None
        self.clock = (lambda: datetime.now().timestamp()) if timer == "datetime" else monotonic
        self.reset_timer()

    def spawn(self, coroutine):
        self.tasks.add(task := asyncio.create_task(coroutine))
        task.add_done_callback(self.tasks.discard)

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    async def save(self):
        vote = None if self.bug == "unsaved-vote" else self.voted_for
        saving = self.storage.save([self.term, vote, [*self.log]])
        if self.bug == "unawaited-write":
            self.spawn(saving)
        else:
            await saving

    async def observe_term(self, term):
        if term > self.term:
            self.term, self.voted_for, self.role = term, None, "follower"
            await self.save()

    # --- timers ---

    def reset_timer(self):
        self.timeout = 0.2 if self.bug == "fixed-timeout" else random.uniform(0.15, 0.3)  # noqa: S311
        self.deadline, self.elapsed = self.clock() + self.timeout, 0
        if self.timer != "call_later":
            self.heard.set()
            return
        if self.alarm:
            self.alarm.cancel()
        self.heard.clear()
        self.alarm = asyncio.get_running_loop().call_later(self.timeout, self.heard.set)

    async def election_timeout(self):
        if self.timer == "call_later":
            await self.heard.wait()
        elif self.timer == "count":
            while self.elapsed < self.timeout:
                await asyncio.sleep(0.02)
                self.elapsed += 0.02
        elif self.timer == "event":
            with suppress(TimeoutError):
                while True:
                    self.heard.clear()
                    async with asyncio.timeout(self.timeout):
                        await self.heard.wait()
        else:
            while self.clock() < self.deadline:
                await asyncio.sleep(0.0005 if self.timer == "fine" else 0.05)

    async def run(self):
        while True:
            await self.election_timeout()
            self.reset_timer()
            if self.role != "leader":
                await self.campaign()

    # --- requests ---

    async def ask(self, peer, method, request):
        try:
            return await asyncio.wait_for(self.call(peer, method, request), CALL_TIMEOUT)
        except (OSError, EOFError):
            return None

    async def for_each_peer(self, work):
        if self.style == "gather":
            await asyncio.gather(*map(work, self.peers))
            return
        for peer in self.peers:
            if self.style == "serial":
                await work(peer)
            else:
                self.spawn(work(peer))

    async def campaign(self):
        async with self.lock:
            self.term, self.voted_for, self.role = self.term + 1, self.me, "candidate"
            await self.save()
            term, voters, last = self.term, set(), len(self.log)
            request = {"term": term, "candidateId": self.me, "lastLogIndex": last}
            request["lastLogTerm"] = self.term_at(last)

        async def count(peer, reply):
            async with self.lock:
                await self.observe_term(reply["term"])
                if reply["voteGranted"]:
                    voters.add(peer)
                is_current = (self.term, self.role) == (term, "candidate")
                if self.bug == "no-recheck":
                    is_current = self.role != "leader"
                if is_current and len(voters) >= self.quorum:
                    self.role, self.match_index = "leader", dict.fromkeys(self.peers, 0)
                    self.next_index = dict.fromkeys(self.peers, len(self.log) + 1)
                    self.spawn(self.lead(self.term))

        async def solicit(peer):
            if reply := await self.ask(peer, "request_vote", request):
                await count(peer, reply)

        await count(self.me, {"term": term, "voteGranted": True})
        if self.style != "gather":
            await self.for_each_peer(solicit)
            return
        replies = await asyncio.gather(*(self.ask(p, "request_vote", request) for p in self.peers))
        for peer, reply in zip(self.peers, replies, strict=True):
            if reply:
                await count(peer, reply)

    async def lead(self, term):
        while (self.term, self.role) == (term, "leader"):
            await self.for_each_peer(self.replicate)
            async with self.lock:
                self.advance_commit_index()
            await asyncio.sleep(HEARTBEAT)

    async def replicate(self, peer):
        async with self.lock:
            if self.role != "leader" and self.bug != "deposed-sends":
                return
            term, start = self.term, min(self.next_index[peer] - 1, len(self.log))
            request = {"term": term, "prevLogIndex": start, "prevLogTerm": self.term_at(start)}
            request |= {"entries": self.log[start:], "leaderCommit": self.commit_index}
        reply = await self.ask(peer, "append_entries", request)
        if reply is None:
            return
        async with self.lock:
            await self.observe_term(reply["term"])
            if self.role != "leader" or (self.term != term and self.bug != "old-ack"):
                return
            if not reply["success"]:
                self.next_index[peer] = self.match_index[peer] + 1
                return
            end = start + len(request["entries"])
            if self.bug == "length-after-await":
                end = len(self.log)
            self.match_index[peer] = max(self.match_index[peer], end)
            self.next_index[peer] = self.match_index[peer] + 1
            self.advance_commit_index()

    def advance_commit_index(self):
        if self.role == "leader":
            lengths = sorted([len(self.log), *self.match_index.values()])
            index = min(lengths[-self.quorum], len(self.log))
            if self.term_at(index) == self.term or self.bug == "figure-8":
                self.commit_index = max(self.commit_index, index)

    # --- handlers ---

    async def submit(self, command):
        async with self.lock:
            if self.role != "leader":
                raise RuntimeError("not the leader")
            self.log.append({"term": self.term, "command": command})
            await self.save()

    async def request_vote(self, request):
        async with self.lock:
            await self.observe_term(request["term"])
            own = self.term_at(len(self.log)), len(self.log)
            grants = (
                request["term"] == self.term
                and self.voted_for in (None, request["candidateId"])
                and (request["lastLogTerm"], request["lastLogIndex"]) >= own
            )
            if grants:
                if self.bug == "await-in-vote":
                    await asyncio.to_thread(print, "voting")
                self.voted_for = request["candidateId"]
                await self.save()
                self.reset_timer()
            return {"term": self.term, "voteGranted": grants}

    async def append_entries(self, request):
        async with self.lock:
            await self.observe_term(request["term"])
            if request["term"] < self.term:
                return {"term": self.term, "success": False}
            self.role = "follower"
            if self.bug != "no-timer-reset":
                self.reset_timer()
            start, entries = request["prevLogIndex"], request["entries"]
            if start > len(self.log) or self.term_at(start) != request["prevLogTerm"]:
                return {"term": self.term, "success": False}
            end = start + len(entries)
            if self.log[start:end] != entries or self.bug == "truncates":
                self.log[start:] = entries
                await self.save()
            self.commit_index = max(self.commit_index, min(request["leaderCommit"], end))
            return {"term": self.term, "success": True}
