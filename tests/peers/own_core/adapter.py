#!/usr/bin/env python3
"""raft-ref's own Figure 2 behind a plain `AdapterServer`, as a user would write one.

`raft-ref prove core` reads this source with its own interpreter. With this adapter, `raft-ref
prove` reads it a second time, by running it.
"""

from __future__ import annotations

import base64
import pickle

from raft_ref import figure_2
from raft_ref.adapter import AdapterServer, Json, sent, serve
from raft_ref.config import Config
from raft_ref.events import (
    Apply,
    ClientRequest,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Receive,
    Restart,
    Send,
)
from raft_ref.messages import AppendEntries, Message
from raft_ref.types import Entry, NodeState, role_name

FIELDS = {
    "RequestVote": ("term", "last_log_index", "last_log_term"),
    "RequestVoteReply": ("term", "vote_granted"),
    "AppendEntries": ("term", "prev_log_index", "prev_log_term", "leader_commit"),
    "AppendEntriesReply": ("term", "success", "match_index"),
}


def shown(entry: Entry) -> Json:
    return {"term": entry.term, "command": entry.payload}


def described(message: Message) -> Json:
    kind = type(message).__name__
    fields = {name: getattr(message, name) for name in FIELDS[kind]}
    if isinstance(message, AppendEntries):
        fields["entries"] = [shown(entry) for entry in message.entries]
    payload = base64.b64encode(pickle.dumps(message)).decode()
    return sent(message.destination, kind, payload, **fields)


class OwnCore(AdapterServer):
    """A server of Figure 2, without any feature."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._config = Config(id=node, servers=frozenset(nodes))
        self._state = NodeState()
        self._applied: list[Json] = []

    def election_timeout(self) -> list[Json]:
        return self._step(ElectionTimeout())

    def heartbeat_timeout(self) -> list[Json]:
        return self._step(HeartbeatTimeout())

    def propose(self, command: str) -> list[Json]:
        return self._step(ClientRequest(command))

    def deliver(self, source: int, payload: str) -> list[Json]:
        message = pickle.loads(base64.b64decode(payload))  # noqa: S301 - a server has made it
        return self._step(Receive(message))

    def restart(self) -> list[Json]:
        return self._step(Restart())

    def applied(self) -> list[Json]:
        applied, self._applied = self._applied, []
        return applied

    def state(self) -> Json:
        state = self._state
        return {
            "current_term": state.current_term,
            "voted_for": state.voted_for,
            "role": role_name(state.role),
            "log": [shown(entry) for entry in state.log.entries],
            "commit_index": state.commit_index,
        }

    def fingerprint(self) -> str:
        return repr(self._state)

    def _step(self, event: Event) -> list[Json]:
        transition = figure_2.step(self._config, self._state, event)
        self._state = transition.state
        outputs = transition.outputs
        self._applied += [
            {"index": each.index, **shown(each.entry)}
            for each in outputs
            if isinstance(each, Apply)
        ]
        return [described(each.message) for each in outputs if isinstance(each, Send)]


if __name__ == "__main__":
    serve("raft-ref's Figure 2", OwnCore)
