"""A small, correct Raft with the least glue. `pairs` gives it bugs and habits."""

import asyncio
import json
import random

from raft_ref.aio import AsyncioServer, State


class Node:
    def __init__(self, me, peers, call, disk):
        self.me, self.peers, self.call, self.disk = me, peers, call, disk
        self.term, self.vote, self.log = json.loads(disk.get("s", "[0, null, []]"))
        self.role, self.commit, self.tasks = "follower", 0, set()
        self.rearm()

    def save(self):
        self.disk["s"] = json.dumps([self.term, self.vote, self.log])

    def rearm(self):
        self.deadline = asyncio.get_running_loop().time() + random.uniform(1, 2)  # noqa: S311

    def spawn(self, work):
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    def see(self, term):
        if term > self.term:
            self.term, self.vote, self.role = term, None, "follower"
            self.save()

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    async def run(self):
        while True:
            await asyncio.sleep(0.2)
            if self.role == "leader":
                for peer in self.peers:
                    self.spawn(self.replicate(peer))
            elif asyncio.get_running_loop().time() >= self.deadline:
                self.term, self.vote, self.role, self.votes = (
                    self.term + 1,
                    self.me,
                    "candidate",
                    {self.me},
                )
                self.save()
                self.rearm()
                for peer in self.peers:
                    self.spawn(self.ask(peer, self.term))

    async def rpc(self, peer, method, request):
        try:
            reply = await self.call(peer, method, request)
        except (TimeoutError, OSError, asyncio.IncompleteReadError):
            return None
        self.see(reply["term"])
        return reply if request["term"] == self.term else None

    async def ask(self, peer, term):
        reply = await self.rpc(
            peer,
            "request_vote",
            {
                "term": term,
                "candidate_id": self.me,
                "last_log_index": len(self.log),
                "last_log_term": self.term_at(len(self.log)),
            },
        )
        if reply and reply["vote_granted"] and self.role == "candidate":
            self.votes.add(peer)
            if 2 * len(self.votes) > len(self.peers) + 1:
                self.role = "leader"
                self.next, self.match = (
                    dict.fromkeys(self.peers, len(self.log) + 1),
                    dict.fromkeys(self.peers, 0),
                )

    async def replicate(self, peer):
        if self.role != "leader":
            return
        prev, last = self.next[peer] - 1, len(self.log)
        reply = await self.rpc(
            peer,
            "append_entries",
            {
                "term": self.term,
                "leader_id": self.me,
                "prev_log_index": prev,
                "prev_log_term": self.term_at(prev),
                "entries": self.log[prev:],
                "leader_commit": self.commit,
            },
        )
        if not reply or self.role != "leader":
            return
        if not reply["success"]:
            self.next[peer] = max(self.match[peer] + 1, min(self.next[peer], prev))
            return
        self.match[peer] = max(self.match[peer], last)
        self.next[peer] = self.match[peer] + 1
        held = sorted([len(self.log), *self.match.values()])[len(self.peers) // 2]
        if held > self.commit and self.term_at(held) == self.term:
            self.commit = held

    async def request_vote(self, m):
        self.see(m["term"])
        fresh = (m["last_log_term"], m["last_log_index"]) >= (
            self.term_at(len(self.log)),
            len(self.log),
        )
        granted = m["term"] == self.term and self.vote in (None, m["candidate_id"]) and fresh
        if granted:
            self.vote = m["candidate_id"]
            self.save()
            self.rearm()
        return {"term": self.term, "vote_granted": granted}

    async def append_entries(self, m):
        self.see(m["term"])
        prev = m["prev_log_index"]
        if m["term"] == self.term:
            self.role = "follower"
            self.rearm()
        if (
            m["term"] < self.term
            or prev > len(self.log)
            or self.term_at(prev) != m["prev_log_term"]
        ):
            return {"term": self.term, "success": False}
        for index, entry in enumerate(m["entries"], prev + 1):
            if index > len(self.log) or self.term_at(index) != entry["term"]:
                self.log[index - 1 :] = [entry]
        self.save()
        self.commit = max(self.commit, min(m["leader_commit"], prev + len(m["entries"])))
        return {"term": self.term, "success": True}

    def submit(self, command):
        if self.role != "leader":
            raise RuntimeError("not the leader")
        self.log.append({"term": self.term, "command": command})
        self.save()


class Tiny(AsyncioServer):
    fixed_servers = 3
    node_class = Node

    async def start(self):
        self.node = self.node_class(self.id, list(self.peers), self.call, self.disk)
        await self.node.run()

    async def propose(self, command):
        self.node.submit(command)

    def state(self):
        n = self.node
        return State(n.term, n.vote, n.role, n.log, n.commit)
