"""Pairs of a Raft and its glue: ``pairs.py NODE GLUE``. Each is one of the classes here."""

import asyncio
import enum
import json
import logging
import sys
from contextlib import suppress

from tiny import Node, Tiny

from raft_ref.aio import WriteRefused, serve

# --- correct Rafts ---


class Store(Node):
    """A key-value store whose leader reads after a round of heartbeats."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.values, self.applied = {}, 0

    def apply(self):
        self.values.update(entry["command"] for entry in self.log[self.applied : self.commit])
        self.applied = self.commit

    async def replicate(self, peer):
        await super().replicate(peer)
        self.apply()

    async def append_entries(self, m):
        reply = await super().append_entries(m)
        self.apply()
        return reply

    def knows_commit(self):
        return self.term_at(self.commit) == self.term

    async def is_confirmed(self):
        heartbeat = {"term": self.term, "leader_id": self.me, "entries": [], "leader_commit": 0}
        heartbeat |= {"prev_log_index": 0, "prev_log_term": 0}
        calls = [self.rpc(peer, "append_entries", heartbeat) for peer in self.peers]
        for call in asyncio.as_completed(calls):
            if await call:
                return True
        return False

    async def read(self, key):
        if self.role != "leader" or not self.knows_commit() or not await self.is_confirmed():
            raise RuntimeError("try again")
        return self.values.get(key)


class Compacting(Store):  # the entries up to `base` stay in the list, but are never read again
    every = 2

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.base, self.image = json.loads(self.disk.get("snapshot", "[0, {}]"))
        self.commit = self.applied = self.base
        self.values = dict(self.image)

    def compact(self, index=None):
        self.base, self.image = index or self.applied, dict(self.values)
        self.disk["snapshot"] = json.dumps([self.base, self.image])

    def apply(self):
        super().apply()
        if self.every and self.applied - self.base >= self.every:
            self.compact()

    async def replicate(self, peer):
        if self.role == "leader" and self.next[peer] <= self.base:
            index = self.base
            if await self.rpc(
                peer,
                "install_snapshot",
                {
                    "term": self.term,
                    "leader_id": self.me,
                    "last_included_index": index,
                    "last_included_term": self.term_at(index),
                    "data": self.image,
                },
            ):
                self.match[peer] = max(self.match[peer], index)
                self.next[peer] = self.match[peer] + 1
        else:
            await super().replicate(peer)

    async def append_entries(self, m):
        if (covered := self.base - m["prev_log_index"]) > 0:
            m = dict(
                m,
                prev_log_index=self.base,
                prev_log_term=self.term_at(self.base),
                entries=m["entries"][covered:],
            )
        return await super().append_entries(m)

    def is_news(self, index):
        return index > self.applied

    async def install_snapshot(self, m):
        self.see(m["term"])
        index, term = m["last_included_index"], m["last_included_term"]
        if m["term"] == self.term:
            self.role = "follower"
            self.rearm()
            if self.is_news(index):
                if index > len(self.log) or self.term_at(index) != term:
                    self.log = [{"term": term, "command": None}] * index
                self.values = dict(m["data"])
                self.commit = self.applied = max(self.applied, index)
                self.save()
                self.compact(index)
        return {"term": self.term}


class KeepsLastEntry(Compacting):
    """It can still send the last entry of its snapshot."""

    async def replicate(self, peer):
        await (Store if self.next[peer] == self.base else Compacting).replicate(self, peer)


class WithNoOp(Compacting):
    """A new leader can read before any client writes."""

    async def ask(self, peer, term):
        await super().ask(peer, term)
        if self.role == "leader" and self.term_at(len(self.log)) != self.term:
            self.submit(None)

    def apply(self):
        commands = (entry["command"] for entry in self.log[self.applied : self.commit])
        self.values.update(filter(None, commands))
        self.applied = self.commit
        super().apply()


class LateRole(Node):
    led = None  # the term in which this server won; every act of a leader checks it

    def see(self, term):
        if term > self.term and self.role == "leader":
            self.term, self.vote = term, None
            self.save()
            self.spawn(self.step_down())
        else:
            super().see(term)

    async def step_down(self):
        if self.role == "leader" and self.led != self.term:
            self.role = "follower"

    async def ask(self, peer, term):
        await super().ask(peer, term)
        if self.role == "leader" and self.term == term and self.vote == self.me:
            self.led = term

    async def replicate(self, peer):
        if self.led == self.term:
            await super().replicate(peer)

    def submit(self, command):
        if self.led != self.term:
            raise RuntimeError("not the leader")
        super().submit(command)


class CatchesLookups(Node):
    """It finds the end of its log by an exception."""

    async def append_entries(self, m):
        try:
            self.term_at(m["prev_log_index"])
        except Exception:
            m = dict(m, prev_log_term=-1)
        return await super().append_entries(m)


class InMemory(Node):
    def save(self):
        pass


# --- faulty Rafts ---


class CommitsAlone(Node):
    def submit(self, command):
        super().submit(command)
        self.commit = len(self.log)


class NeedsAll(Node):
    async def replicate(self, peer):
        before = self.commit
        await super().replicate(peer)
        if self.role == "leader" and self.commit > before:
            self.commit = max(before, min(self.commit, *self.match.values()))


class CountsFailedCalls(Node):
    async def rpc(self, peer, method, request):
        reply = await super().rpc(peer, method, request)
        is_lost = reply is None and request["term"] == self.term and method == "append_entries"
        return {"success": True} if is_lost else reply


class ForgetsVote(Node):
    def save(self):
        self.disk["s"] = json.dumps([self.term, None, self.log])


class ForgetsLog(Node):
    def save(self):
        self.disk["s"] = json.dumps([self.term, self.vote, []])


class VotesTwice(Node):
    async def request_vote(self, m):
        self.vote = None if self.role == "follower" else self.vote
        return await super().request_vote(m)


class NeverJoins(Node):
    def __init__(self, me, peers, *others):
        super().__init__(me, [peer for peer in peers if peer != 3], *others)


class NeverCampaigns(Node):
    async def run(self):
        while True:
            await asyncio.sleep(1)


class NeverAsks(Node):
    async def ask(self, peer, term):
        pass


class NeverVotes(Node):
    async def request_vote(self, m):
        return {"term": self.term, "vote_granted": False}


class RefusesBySilence(Node):
    async def request_vote(self, m):
        reply = await super().request_vote(m)
        if not reply["vote_granted"] and self.vote is not None:
            await asyncio.Event().wait()
        return reply


class NeverCountsVotes(Node):
    role = property(lambda self: self.shown, lambda self, role: self.show(role))

    def show(self, role):
        self.shown = "candidate" if role == "leader" else role


class NeverReplicates(Node):
    async def replicate(self, peer):
        pass


class NeverCommits(Node):
    commit = property(lambda self: 0, lambda self, index: None)


class SwapsCommands(Node):
    async def append_entries(self, m):
        entries = [dict(entry, command="v99") for entry in m["entries"]]
        return await super().append_entries(dict(m, entries=entries))


class FailsAtGaps(Node):
    async def append_entries(self, m):
        if m["prev_log_index"] > len(self.log):
            self.note_gap()
        return await super().append_entries(m)


class LogsFailures(FailsAtGaps):
    async def append_entries(self, m):
        try:
            return await super().append_entries(m)
        except Exception:
            logging.exception("append_entries failed")
            return {"term": self.term, "success": False}


class ReadsLocally(Store):
    async def is_confirmed(self):
        return True


class ReadsEarly(Store):
    def knows_commit(self):
        return True


class NeverReads(Store):
    async def is_confirmed(self):
        try:
            await self.confirm_leadership()
        except Exception as error:
            logging.error("probe failed: %s", error)
            raise RuntimeError("no quorum") from None


class LeasesAlone(Store):
    """Its voters do not honour the lease."""

    asked = term_asked = 0

    async def rpc(self, peer, method, request):
        now = asyncio.get_running_loop().time()
        if (reply := await super().rpc(peer, method, request)) and method == "append_entries":
            self.asked, self.term_asked = max(now, self.asked), request["term"]
        return reply

    async def is_confirmed(self):
        now = asyncio.get_running_loop().time()
        return self.term_asked == self.term and now < self.asked + 0.9


class OnlyLeaderApplies(Store):
    def apply(self):
        if self.role == "leader":
            super().apply()


class InstallsLateSnapshot(Compacting):
    def is_news(self, index):
        return index > self.base


class RefusesOldSnapshot(Compacting):
    """It refuses what its snapshot covers, so a leader may send an older snapshot for ever."""

    async def append_entries(self, m):
        if m["term"] >= self.term and m["prev_log_index"] < self.base:
            await Node.append_entries(self, dict(m, prev_log_index=len(self.log) + 1))
            return {"term": self.term, "success": False}
        return await super().append_entries(m)


class IgnoresSnapshotData(WithNoOp):
    async def install_snapshot(self, m):
        return await super().install_snapshot(dict(m, data=self.values))


class RestartsWithoutData(WithNoOp):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.values = {}


# --- glue ---


class Swallows(Tiny):
    async def handle(self, *arguments):
        with suppress(Exception):
            return await super().handle(*arguments)
        return {"term": self.node.term, "success": False, "vote_granted": False}

    async def propose(self, command):
        with suppress(Exception):
            self.node.submit(command)


class HidesVote(Tiny):
    def state(self):
        return super().state()._replace(voted_for=None)


class HidesCommit(Tiny):
    def state(self):
        return super().state()._replace(commit_index=0)


class NoLog(Tiny):
    def state(self):
        return super().state()._replace(log=None, commit_index=None)


class NoCommit(Tiny):
    def state(self):
        return super().state()._replace(commit_index=None)


class HidesCommands(Tiny):
    def entry(self, entry):
        return entry["term"], None


class HidesTerm(Tiny):
    def state(self):
        return super().state()._replace(current_term=1)


class NeverRestarts(Tiny):
    restarts = False


class Status(enum.IntEnum):
    OK = 0
    REJECTED = 1


class Coded(Tiny):
    """On the wire, its reply to AppendEntries has a status."""

    async def start(self):
        self.node = self.node_class(self.id, list(self.peers), self.ask, self.disk)
        await self.node.run()

    async def ask(self, peer, method, request):
        reply = await self.call(peer, method, request)
        if "status" in reply:
            return {"term": reply["term"], "success": reply["status"] == Status.OK}
        return reply

    async def handle(self, method, request):
        reply = await getattr(self.node, method)(request)
        if "success" in reply:
            status = Status.OK if reply["success"] else Status.REJECTED
            return {"term": reply["term"], "status": status}
        return reply


class Clients(Tiny):
    async def client_write(self, key, value):
        node = self.node
        if node.role != "leader":
            raise WriteRefused
        node.submit([key, value])
        index, term = len(node.log), node.term
        while node.commit < index and node.term == term:
            await asyncio.sleep(0.05)
        return node.term == term

    async def client_read(self, key):
        return await self.node.read(key)

    def applied_state(self):
        return self.node.values


class ClientsWithoutLog(NoLog, Clients):
    pass


class ClientsWithoutCommit(NoCommit, Clients):
    pass


class NeverAcknowledges(Clients):
    async def client_write(self, key, value):
        await super().client_write(key, value)


class EveryTwo(Clients):
    def last_included(self):
        return self.node.base, self.node.term_at(self.node.base)

    def state(self):
        return super().state()._replace(log=self.node.log[self.node.base :])


class Drawn(EveryTwo):
    least = 1

    async def start(self):
        self.node = self.node_class(self.id, list(self.peers), self.call, self.disk)
        self.node.every = max(self.least, self.snapshot_threshold)
        await self.node.run()


class ShowsKeptEntry(Drawn):
    def state(self):
        log = [dict(entry, index=index) for index, entry in enumerate(self.node.log, 1)]
        return super().state()._replace(log=log[max(self.node.base - 1, 0) :])


class OnlyReads(Drawn):
    applied_state, least = None, 8


class OnlyWrites(OnlyReads):
    client_read = None


class OnlyProposes(OnlyWrites):
    client_write = None

    async def propose(self, command):
        self.node.submit(["x", command])


class CompactsRarely(Drawn):
    least = 1000


class OnRequest(EveryTwo):
    async def start(self):
        self.node = self.node_class(self.id, list(self.peers), self.call, self.disk)
        self.node.every = 0
        await self.node.run()

    def take_snapshot(self):
        self.node.compact()


if __name__ == "__main__":
    node, glue = (globals()[name] for name in sys.argv[1:])
    serve(type(glue.__name__, (glue,), {"node_class": node}))
