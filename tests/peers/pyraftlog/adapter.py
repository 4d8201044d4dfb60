#!/usr/bin/env python3
"""An adapter for pyraftlog: its `Node`, without the threads.

The library has a thread for each neighbour. Here the events do what these threads would do: at a
timeout that of each of them in turn, on an answer that of the thread that had waited for it.
"""

from __future__ import annotations

import json
import logging
import pickle
from functools import lru_cache
from typing import Any

from pyraftlog import message as wire
from pyraftlog.node import NODE_MODE_ACTIVE, Node
from pyraftlog.state import STATE_ROLE_CANDIDATE, STATE_ROLE_FOLLOWER, STATE_ROLE_LEADER
from pyraftlog.storage import Storage

from raft_ref.adapter import AdapterServer, Json, Unsupported, serve

logging.disable()  # nobody reads the logs

ROLES = {
    STATE_ROLE_FOLLOWER: "follower",
    STATE_ROLE_CANDIDATE: "candidate",
    STATE_ROLE_LEADER: "leader",
}


class Memory(Storage):  # type: ignore[misc]  # the library has no types
    """Its `PickleStorage`, without the file."""

    def __init__(self) -> None:
        self._content: bytes | None = None

    def retrieve(self, state: Any) -> Any:
        if self._content is not None:
            state.populate(pickle.loads(self._content))  # noqa: S301 - our own
        return state

    def persist(self, state: Any) -> None:
        self._content = pickle.dumps(state, 2)

    def fields(self) -> Json:
        """The persisted fields. Unlike their pickles, they are equal for equal states."""
        return {} if self._content is None else _fields_in(self._content)


@lru_cache(maxsize=1 << 8)
def _fields_in(content: bytes) -> Json:
    state = pickle.loads(content)  # noqa: S301 - our own
    return {name: _plain(value) for name, value in state.__getstate__().items()}


class Outbox:
    """A transport that is connected to all neighbours, and only collects messages."""

    def __init__(self, neighbours: list[str]) -> None:
        self.sent: list[Any] = []
        self._neighbours = neighbours

    def publish(self, _node: Any, message: Any) -> None:
        self.sent.append(message)

    def connected(self) -> list[str]:
        return self._neighbours


class CrashableNode(Node):  # type: ignore[misc]  # the library has no types
    """A `Node` that does not write to its disk when it crashes."""

    def __del__(self) -> None: ...


class PyraftlogServer(AdapterServer):
    """A server of the library."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        if options not in ({}, {"basic": "true"}):
            raise Unsupported("the only option is basic=true")
        self._reduces = not options
        self._terms = {0: 0}
        """The term of each entry that it has had, since it forgets those that it discards."""
        self._name, self._nodes = str(node), [str(each) for each in nodes]
        self._disk = Memory()
        self._start()

    def _start(self) -> None:
        self._node = CrashableNode(NODE_MODE_ACTIVE, self._name, self._nodes, self._disk)
        self._node.neighbours.sort()
        self._node.state.log_reduction = self._reduces
        self._outbox = Outbox(self._node.neighbours)

    def features(self) -> list[str]:
        """It discards the entries that all servers have applied, so it sends no snapshot."""
        return ["snapshots"] if self._reduces else []

    def election_timeout(self) -> list[Json]:
        node = self._node
        if node.state.role == STATE_ROLE_FOLLOWER:
            # Only the thread of the silent leader acts on this timeout.
            node.on_timeout_follower(self._outbox, node.leader[0] or node.neighbours[0])
        waiting = list(node.neighbours)
        while waiting and node.state.role == STATE_ROLE_CANDIDATE:
            term, neighbour = node.state.current_term, waiting.pop(0)
            node.on_timeout_candidate(self._outbox, neighbour)
            if node.state.current_term != term:  # a new election has reset all timeouts
                waiting = [each for each in node.neighbours if each != neighbour]
                # The threads before it have asked in the old term, which one step cannot show.
                self._outbox.sent = [it for it in self._outbox.sent if it.term != term]
        return self._settle()

    def heartbeat_timeout(self) -> list[Json]:
        if self._node.is_leader():
            self._send_to_all()
        return self._settle()

    def propose(self, command: str) -> list[Json]:
        if self._node.append_entry(command):  # which wakes all threads
            self._send_to_all()
        return self._settle()

    def deliver(self, source: int, payload: str) -> list[Json]:
        message = wire.Message(**json.loads(payload))
        was_leader = self._node.is_leader()
        reply = self._node.on_message(message)
        if reply is not None:
            self._outbox.sent.append(reply)
        if self._node.is_leader() and not was_leader:
            self._send_to_all()  # its election has reset all timeouts
        elif message.procedure == wire.APPEND_RESPONSE:
            self._send_missing(message.sender)
        return self._settle()

    def restart(self) -> list[Json]:
        self._start()
        return self._settle()

    def state(self) -> Json:
        state = self._node.state
        vote = state.voted_for.get(state.current_term)
        return {
            "current_term": state.current_term,
            "voted_for": None if vote is None else int(vote),
            "role": ROLES[state.role],
            "log": [{"term": entry.term, "command": entry.value} for entry in state.log.entries],
            "commit_index": state.commit_index,
            "snapshot_index": state.log.offset,
            "snapshot_term": self._terms[state.log.offset],
        }

    def fingerprint(self) -> str:
        unread = UNREAD | {name for name, role in OF_ROLE.items() if role != self._node.state.role}
        fields = {**vars(self._node), **vars(self._node.state)}
        read = [(name, _plain(fields[name])) for name in sorted(fields.keys() - unread)]
        return repr([*read, self._disk.fields(), self._terms[self._node.state.log.offset]])

    def _send_to_all(self) -> None:
        """Do what the threads of a leader do after their timeouts."""
        for neighbour in self._node.neighbours:
            if not self._send_missing(neighbour):
                self._node.on_timeout_leader(self._outbox, neighbour)

    def _send_missing(self, neighbour: str) -> bool:
        """Do what a leader's thread does as soon as there are entries to send."""
        is_behind: bool = self._node.state.missing_entries(neighbour)
        if is_behind:
            self._node.on_behind_entries(self._outbox, neighbour)
        return is_behind

    def _settle(self) -> list[Json]:
        """Collect the messages sent, then apply committed entries, as the apply thread does."""
        sent, self._outbox.sent = self._outbox.sent, []
        messages = [_encode(message) for message in sent]
        state = self._node.state
        self._terms |= {entry.idx: entry.term for entry in state.log.entries}
        while state.commit_index > state.last_applied:
            self._node.apply_entry(state)
        return messages


OF_ROLE = {
    "votes": STATE_ROLE_CANDIDATE,
    "next_index": STATE_ROLE_LEADER,
    "synchronised": STATE_ROLE_LEADER,
}
"""Fields that are read only in one role, and set when a server enters it. ``match_index`` is not
among them, because a new leader keeps its old value."""

# fmt: off
UNREAD = {
    # The setup, which does not change, and fields that are compared separately.
    "_name", "election_timeout", "heartbeat_timeout", "logger", "mode", "neighbourhood",
    "neighbours", "request_address", "state", "storage", "transport", "vote_timeout",
    # Threads, and fields that only they use.
    "active", "apply_event", "apply_thread", "lock", "neighbour_threads", "processing_message",
    "shutdown_flag", "timeout_event", "transport_thread",
    # Times, which only determine when a thread acts, and statistics.
    "back_offs", "last_heard", "start_time", "statistics", "time_in_state", "time_outs",
}
# fmt: on
"""Fields without influence on the server's future behaviour."""


def _plain(value: Any) -> Any:
    """``value`` in a form whose text is the same for equal values."""
    if isinstance(value, dict):
        return sorted(value.items())
    if hasattr(value, "entries"):  # a log
        return [value.offset, value.cur_idx, *map(tuple, value.entries)]
    return value


def _encode(message: Any) -> Json:
    names = ("procedure", "sender", "recipient", "term", "mode", "data")
    payload = json.dumps({name: getattr(message, name) for name in names}, sort_keys=True)
    kind, fields = _describe(message)
    return {
        "from": int(message.sender),
        "to": int(message.recipient),
        "kind": kind,
        "fields": {"term": message.term, **fields},
        "payload": payload,
    }


def _describe(message: Any) -> tuple[str, Json]:
    data = message.data
    match message.procedure:
        case wire.VOTE_REQUEST:
            names = ("last_log_index", "last_log_term")
            return "RequestVote", {name: data[name] for name in names}
        case wire.VOTE_RESPONSE:
            return "RequestVoteReply", {"vote_granted": data["response"]}
        case wire.APPEND_ENTRIES:
            entries = [{"term": entry[0], "command": entry[2]} for entry in data["entries"]]
            return "AppendEntries", {
                "prev_log_index": data["prev_log_index"],
                "prev_log_term": data["prev_log_term"],
                "entries": entries,
                "leader_commit": data["leader_commit"],
            }
        case _:
            match_index = data["last_appended"] if data["response"] else 0
            return "AppendEntriesReply", {"success": data["response"], "match_index": match_index}


if __name__ == "__main__":
    serve("pyraftlog 3.0.0", PyraftlogServer)
