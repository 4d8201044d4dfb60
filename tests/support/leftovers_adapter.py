"""The toy Raft with ``--option variant=NAME``: quirks and bugs that could mislead a reduction."""

import json

from raft_ref.adapter import AdapterServer, sent, serve
from raft_ref.examples.toy import ToyRaft, describe, in_words


class Variant(ToyRaft):
    """`note` is a field that `state` does not show. Each variant uses it in its own way."""

    def __init__(self, node, nodes, disk, options):
        super().__init__(node, nodes, disk, options.get("bug"))
        self.variant = options.get("variant")
        self.note = disk.get("starts", 0)
        if self.variant == "counts-starts":
            disk["starts"] = self.note + 1

    def timeout(self):
        old = self.votes if self.variant == "keeps-votes" and self.role == "follower" else set()
        super().timeout()
        self.votes |= old
        self.win_if_elected()

    def heartbeat(self):
        self.note += self.variant == "counts-heartbeats" and self.role == "leader"
        super().heartbeat()

    def propose(self, command):
        if self.variant != "refuses-v2" or command != "v2":
            super().propose(command)

    def receive(self, m):
        if self.variant != "ignores-old" or m["term"] >= self.term:
            super().receive(m)

    def on_ask(self, m, stale):
        is_rival = not stale and self.role == "follower" and self.vote not in (None, m["from"])
        if self.variant == "s3-shuns-s2" and (self.id, m["from"]) == (3, 2):
            return
        if self.variant == "s3-votes-twice" and is_rival and (self.id, m["from"]) == (3, 1):
            self.vote = None
        if self.variant == "gives-in" and is_rival and self.note:
            self.vote = None
        if self.variant == "refuses-once" and is_rival and self.note:
            return
        if self.variant in ("gives-in", "refuses-once") and is_rival:
            self.note = 1
        super().on_ask(m, stale)

    def on_answer(self, m, stale):
        if self.variant == "answers-old-votes" and stale and self.role == "leader":
            self.heartbeat()
        if self.variant == "fails-on-old-votes" and stale and self.role == "leader":
            raise RuntimeError("an old vote")
        super().on_answer(m, stale)

    def on_append(self, m, stale):
        self.note += self.variant == "counts-requests"
        super().on_append(m, stale)


class Server(AdapterServer):
    def __init__(self, node, nodes, options):
        self._arguments = node, nodes, {}, options
        self._raft = Variant(*self._arguments)

    def _sent(self):
        self._raft.save()
        outbox, self._raft.outbox = self._raft.outbox, []
        described = [(m, *describe(m)) for m in outbox]
        return [
            sent(m["to"], kind, json.dumps(m), term=m["term"], **fields)
            for m, kind, fields in described
        ]

    def election_timeout(self):
        self._raft.timeout()
        return self._sent()

    def heartbeat_timeout(self):
        self._raft.heartbeat()
        return self._sent()

    def propose(self, command):
        self._raft.propose(command)
        return self._sent()

    def deliver(self, source, payload):
        self._raft.receive(json.loads(payload))
        return self._sent()

    def restart(self):
        self._raft = Variant(*self._arguments)
        return []

    def state(self):
        raft = self._raft
        return {
            "current_term": raft.term,
            "voted_for": raft.vote,
            "role": raft.role,
            "log": in_words(raft.log),
            "commit_index": raft.commit,
        }

    def fingerprint(self):
        raft = self._raft
        hidden = {"votes": sorted(raft.votes), "match": raft.match, "note": raft.note}
        return json.dumps(self.state() | hidden)


if __name__ == "__main__":
    serve("leftovers", Server)
