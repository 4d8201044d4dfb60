from __future__ import annotations

import json
from dataclasses import asdict, replace

import core

from raft_ref.adapter import AdapterServer, sent, serve

KINDS = {
    kind.__name__: kind
    for kind in (
        core.RequestVote,
        core.RequestVoteReply,
        core.AppendEntries,
        core.AppendEntriesReply,
    )
}


def encode(to: int, message: core.Message) -> dict:
    kind, body = type(message).__name__, asdict(message)
    fields = {name: value for name, value in body.items() if name != "retry_after"}
    return sent(to, kind, json.dumps([kind, body]), **fields)


def decode(payload: str) -> core.Message:
    kind, body = json.loads(payload)
    if "entries" in body:
        body["entries"] = tuple(core.Entry(**entry) for entry in body["entries"])
    return KINDS[kind](**body)


class Shell(AdapterServer):
    def __init__(self, me: int, members: list[int], options: dict[str, str]) -> None:
        self.disk = core.Durable()
        self.node = core.boot(me, tuple(members), self.disk)
        self.output: list[tuple[int, core.Entry]] = []

    def run(self, step: core.Step) -> list[dict]:
        node, messages = step
        self.disk = core.durable(node)
        self.output += core.newly_committed(self.node, node)
        self.node = node
        return [encode(to, message) for to, message in messages]

    def election_timeout(self) -> list[dict]:
        return self.run(core.campaign(self.node))

    def heartbeat_timeout(self) -> list[dict]:
        return self.run(core.heartbeat(self.node))

    def propose(self, command: str) -> list[dict]:
        return self.run(core.propose(self.node, command))

    def deliver(self, source: int, payload: str) -> list[dict]:
        return self.run(core.receive(self.node, source, decode(payload)))

    def restart(self) -> list[dict]:
        self.node = core.boot(self.node.me, self.node.members, self.disk)
        return []

    def applied(self) -> list[dict]:
        output, self.output = self.output, []
        return [{"index": i, "term": e.term, "command": e.command} for i, e in output]

    def state(self) -> dict:
        return {
            "current_term": self.node.term,
            "voted_for": self.node.vote,
            "role": self.node.role,
            "log": [{"term": e.term, "command": e.command} for e in self.node.log],
            "commit_index": self.node.commit,
        }

    def fingerprint(self) -> str:
        return repr((replace(self.node, supporters=sorted(self.node.supporters)), self.disk))


if __name__ == "__main__":
    serve("no_op", Shell)
