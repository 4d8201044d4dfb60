#!/usr/bin/env python3
"""An adapter for PySyncObj: its `SyncObj`, with our own transport and files, ticked by the adapter.

Time does not pass. To let a timer fire, the adapter sets its deadline to the past. Every event ends
with one tick, because only ticks commit and apply entries and accept clients' commands. No other
timer fires in that tick, since no other deadline is in the past.
"""

from __future__ import annotations

import ast
import logging
import pickle
from typing import Any

import pysyncobj.journal
import pysyncobj.syncobj
from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.journal import Journal
from pysyncobj.node import Node
from pysyncobj.transport import Transport
from pysyncobj.version import VERSION

from raft_ref.adapter import AdapterServer, Json, Unsupported, serve

logging.disable()  # nobody reads the logs

NOW = 1000.0
pysyncobj.syncobj.monotonicTime = lambda: NOW

ROLES = ("follower", "candidate", "leader")

BATCH = "appendEntriesBatchSizeBytes"
"""An option of the library: messages are filled with entries up to this many bytes."""


class MemoryFile:
    """A `ResizableFile` in memory. As with real files, contents that were written survive a crash
    of the process; a crash of the operating system is not modelled."""

    contents: dict[str, bytearray] = {}  # noqa: RUF012 - shared by all servers, like files

    def __init__(self, name: str, defaultContent: bytes) -> None:  # noqa: N803 - the library's
        self._content = self.contents.setdefault(name, bytearray(defaultContent))

    def write(self, offset: int, values: bytes) -> None:
        self._content[offset : offset + len(values)] = values

    def read(self, offset: int, size: int) -> bytes:
        return bytes(self._content[offset : offset + size])


class MemoryMeta:
    """A `MetaStorer` in memory."""

    contents: dict[str, Json] = {}  # noqa: RUF012 - shared by all servers, like files

    def __init__(self, name: str) -> None:
        self._name = name

    def getMeta(self) -> Json:  # noqa: N802 - the library's
        return dict(self.contents.get(self._name, {}))

    def storeMeta(self, meta: Json) -> None:  # noqa: N802 - the library's
        self.contents[self._name] = dict(meta)


pysyncobj.journal.ResizableFile = MemoryFile
pysyncobj.journal.MetaStorer = MemoryMeta


class Outbox(Transport):  # type: ignore[misc]  # the library has no types
    """A transport that is connected to all servers, and only collects messages."""

    def __init__(self) -> None:
        super().__init__(None, None, [])
        self.sent: list[tuple[int, Json]] = []

    def send(self, node: Any, message: Json) -> bool:
        self.sent.append((node.id, message))
        return True

    def connect(self, node: Any) -> None:
        self._onNodeConnected(node)

    def receive(self, node: Any, message: Json) -> None:
        self._onMessageReceived(node, message)


class Replicated(SyncObj):  # type: ignore[misc]  # the library has no types
    """A replicated object that ignores the commands it applies."""

    @replicated  # type: ignore[untyped-decorator]  # the library has no types
    def put(self, command: str) -> None:
        """A command."""


class PySyncObjServer(AdapterServer):
    """A server of the library."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._sizes = _sizes(options)
        self._node, self._others = node, [Node(other) for other in nodes if other != node]
        self._journal = f"journal of {node}"
        self._meta = f"{self._journal}.meta"
        MemoryFile.contents.pop(self._journal, None)
        MemoryMeta.contents.pop(self._meta, None)
        self._start()

    def _start(self) -> None:
        conf = SyncObjConf(
            autoTick=False, journalFile=self._journal, pollerType="select", **self._sizes
        )
        self._outbox = Outbox()
        self._raft = Replicated(Node(self._node), self._others, conf, transport=self._outbox)
        for other in self._others:
            self._outbox.connect(other)
        self._raft.doTick()

    def _get(self, name: str) -> Any:
        return getattr(self._raft, PRIVATE + name)

    def _set(self, name: str, value: Any) -> None:
        setattr(self._raft, PRIVATE + name, value)

    def _role(self) -> str:
        return ROLES[self._get("raftState")]

    def election_timeout(self) -> list[Json]:
        if self._role() != "leader":
            self._set("raftElectionDeadline", NOW - 1)
        return self._tick()

    def heartbeat_timeout(self) -> list[Json]:
        if self._role() == "leader":
            self._set("newAppendEntriesTime", NOW - 1)
        return self._tick()

    def propose(self, command: str) -> list[Json]:
        if self._role() == "leader":
            self._raft.put(command)
        return self._tick()

    def deliver(self, source: int, payload: str) -> list[Json]:
        (node,) = (other for other in self._others if other.id == source)
        self._outbox.receive(node, ast.literal_eval(payload))
        return self._tick()

    def restart(self) -> list[Json]:
        self._start()
        return self._collect()

    def state(self) -> Json:
        return {
            "current_term": self._get("raftCurrentTerm"),
            "voted_for": self._get("votedForNodeId"),
            "role": self._role(),
            "log": _entries(self._get("raftLog")[:]),
            "commit_index": self._get("raftCommitIndex"),
        }

    def fingerprint(self) -> str:
        unread = UNREAD | {name for name, role in OF_ROLE.items() if role != self._role()}
        fields = {name.removeprefix(PRIVATE): value for name, value in vars(self._raft).items()}
        read = [(name, _plain(fields[name])) for name in sorted(fields.keys() - unread)]
        # The journal on disk equals that in memory. The metadata does not: the commit index is
        # stored only with the next new term or vote.
        return repr([*read, _plain(MemoryMeta.contents.get(self._meta))])

    def _tick(self) -> list[Json]:
        self._raft.doTick()
        return self._collect()

    def _collect(self) -> list[Json]:
        sent, self._outbox.sent = self._outbox.sent, []
        term = self._get("raftCurrentTerm")
        return [_encode(self._node, to, message, term) for to, message in sent]


PRIVATE = "_SyncObj__"

OF_ROLE = {"votesCount": "candidate", "raftNextIndex": "leader", "raftMatchIndex": "leader"}
"""Fields that are read only in one role, and set when a server enters it."""

# fmt: off
UNREAD = {
    # The setup, which does not change.
    "conf", "consumers", "connectedNodes", "currentVersionFuncNames", "encryptor", "nodeClass",
    "otherNodes", "properies", "readonlyNodes", "selfCodeVersion", "selfNode",
    "_idToConsumer", "_idToMethod", "_methodToID",
    # Ticking, and queues for commands, messages and snapshots, which are empty after a tick.
    "commandsQueue", "initialised", "mainThread", "onTickCallbacks", "onTickCallbacksLock",
    "serializer", "thread", "transport", "_poller",
    # Times. They only determine when a timer fires, which the events do here, and when a leader
    # without answers steps down, which never happens here.
    "lastInitTryTime", "lastReadonlyCheck", "lastResponseTime", "lastSerializedTime",
    "newAppendEntriesTime", "raftElectionDeadline", "startTime",
    # Fields for applications, and for membership changes.
    "leaderCommitIndex", "noopIDx", "onReadyCalled",
}
# fmt: on
"""Fields without influence on the server's future behaviour."""


def _sizes(options: dict[str, str]) -> dict[str, int]:
    for name in options:
        if name != BATCH:
            raise Unsupported(f"no option {name}; there is {BATCH}")
    return {name: int(size) for name, size in options.items()}


def _plain(value: Any) -> Any:
    """``value`` in a form whose text is the same for equal values."""
    if isinstance(value, Node):
        return value.id
    if isinstance(value, Journal):
        return value[:]
    if isinstance(value, dict):
        return sorted((_plain(key), item) for key, item in value.items())
    return value


def _entries(entries: list[Any]) -> list[Json]:
    return [{"term": entry[2], "command": _command(entry[0])} for entry in entries]


def _command(data: bytes) -> str:
    """The client's command; empty for an entry of the library itself."""
    if data[:1] != b"\x00":
        return ""
    call = pickle.loads(data[1:])  # noqa: S301 - our own
    return str(call[1][0])


def _encode(node: int, to: int, message: Json, term: int) -> Json:
    kind, fields = _describe(message, term)
    return {"from": node, "to": to, "kind": kind, "fields": fields, "payload": repr(message)}


def _describe(message: Json, term: int) -> tuple[str, Json]:
    """The kind and fields of a message, by the paper's names where it has the same meaning.

    The library refuses a vote by not answering. Its answers to entries have no term, so they get
    the one in which they were sent.
    """
    match message["type"]:
        case "request_vote":
            names = ("term", "last_log_index", "last_log_term")
            return "RequestVote", {name: message[name] for name in names}
        case "response_vote":
            return "RequestVoteReply", {"term": message["term"], "vote_granted": True}
        case "append_entries" if "entries" in message:
            return "AppendEntries", {
                "term": message["term"],
                "prev_log_index": message["prevLogIdx"],
                "prev_log_term": message["prevLogTerm"],
                "entries": _entries(message["entries"]),
                "leader_commit": message["commit_index"],
            }
        case "next_node_idx":
            is_success = message["success"]
            match_index = message["next_node_idx"] - 1 if is_success else 0
            return "AppendEntriesReply", {
                "term": term, "success": is_success, "match_index": match_index,
            }  # fmt: skip
        case kind:
            fields = {name: repr(message[name]) for name in message if name != "type"}
            return str(kind), fields


if __name__ == "__main__":
    serve(f"PySyncObj {VERSION}", PySyncObjServer)
