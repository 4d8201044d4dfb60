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
from functools import lru_cache
from typing import Any

import pysyncobj.syncobj
from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.journal import Journal
from pysyncobj.node import Node
from pysyncobj.version import VERSION
from stand_ins import MemoryFile, MemoryMeta, Outbox

from raft_ref.adapter import AdapterServer, Json, Unsupported, serve

logging.disable()  # nobody reads the logs

NOW = 1000.0
pysyncobj.syncobj.monotonicTime = lambda: NOW

ROLES = ("follower", "candidate", "leader")

BATCH = "appendEntriesBatchSizeBytes"
"""An option of the library: messages are filled with entries up to this many bytes."""

FEATURES = {
    "check_quorum": ("check_quorum", "quorum_check"),
    "membership": ("single_server_changes", "change"),
    "snapshots": ("snapshots", "compact"),
} | ({"transfer": ("transfer", "transfer")} if hasattr(SyncObj, "transferLeadership") else {})
"""Each option, with the feature that it declares and the event of that."""

MEMBERSHIP = pysyncobj.syncobj._COMMAND_TYPE.MEMBERSHIP


class Replicated(SyncObj):  # type: ignore[misc]  # the library has no types
    """A replicated object that ignores the commands it applies."""

    @replicated  # type: ignore[untyped-decorator]  # the library has no types
    def put(self, command: str) -> None:
        """A command."""


class PySyncObjServer(AdapterServer):
    """A server of the library."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._sizes, self._features = _chosen(options)
        self._node, self._nodes = node, nodes
        self._journal = f"journal of {node}"
        self._meta = f"{self._journal}.meta"
        self.bootstrap(nodes)

    def bootstrap(self, voters: list[int]) -> None:
        MemoryFile.contents.pop(self._journal, None)
        MemoryMeta.contents.pop(self._meta, None)
        self._voters = voters
        self._base: Json = {"snapshot_index": 0, "snapshot_term": 0}
        self._base_voters = voters
        self._start(None)

    def _start(self, snapshot: Any) -> None:
        conf = SyncObjConf(
            autoTick=False,
            journalFile=self._journal,
            pollerType="select",
            dynamicMembershipChange="membership" in self._features,
            **self._sizes,
        )
        self._outbox = Outbox()
        partners = [Node(each) for each in self._voters if each != self._node]
        self._raft = Replicated(Node(self._node), partners, conf, transport=self._outbox)
        for other in self._nodes:
            if other != self._node:
                self._outbox.connect(Node(other))
        if snapshot is not None:
            self._get("serializer").content = snapshot
            self._get("loadDumpFile")(clearJournal=False)
        self._reported = self._get("raftLastApplied")
        self._raft.doTick()

    def features(self) -> list[str]:
        return [FEATURES[name][0] for name in self._features]

    def provides(self, method: str) -> bool:
        if method == "applied":
            return "snapshots" in self._features
        if method in ("quorum_check", "change", "compact", "transfer"):
            return any(FEATURES[name][1] == method for name in self._features)
        return super().provides(method)

    def _get(self, name: str) -> Any:
        return getattr(self._raft, PRIVATE + name)

    def _set(self, name: str, value: Any) -> None:
        setattr(self._raft, PRIVATE + name, value)

    def _role(self) -> str:
        return ROLES[self._get("raftState")]

    def election_timeout(self) -> list[Json]:
        """A server that is no member has not been started yet, or has been stopped."""
        if self._role() != "leader" and self._node in self._latest_voters():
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

    def quorum_check(self) -> list[Json]:
        """The time of an answer is `NOW` if it has arrived since the last check."""
        answered = self._get("lastResponseTime")
        answered.update({node: 0 for node in answered if answered[node] < NOW})
        messages = self._tick()
        self._begin_period()
        return messages

    def _begin_period(self) -> None:
        answered = self._get("lastResponseTime")
        answered.update(dict.fromkeys(answered, NOW - 1))

    def transfer(self, target: int) -> list[Json]:
        self._raft.transferLeadership(Node(target))
        return self._tick()

    def compact(self, index: int) -> list[Json]:
        """One tick takes a snapshot of all that is applied, and the next discards entries."""
        if index > self._get("raftLastApplied"):
            return []
        committed, earlier = self._get("raftCommitIndex"), self._tick()
        if earlier or self._get("raftCommitIndex") != committed:  # that is a step of its own
            return earlier
        log = self._get("raftLog")[:]
        self._raft.forceLogCompaction()
        messages = self._tick() + self._tick()
        # The first entry that it keeps is only the one before the next.
        first = self._get("raftLog")[0]
        if first[1] > max(1, self._base["snapshot_index"]):
            self._base_voters = self._latest_voters([it for it in log if it[1] <= first[1]])
            self._base = {"snapshot_index": first[1], "snapshot_term": first[2]}
        return messages

    def change(self, members: Json) -> list[Json]:
        """As `addNodeToCluster` and `removeNodeFromCluster`, but the entry also has all voters."""
        changed = set(members["voters"]) ^ set(self._latest_voters())
        is_simple = len(changed) == 1 and not members["outgoing"] and not members["learners"]
        if self._role() == "leader" and is_simple:
            (node,) = changed
            request = ["add" if node in members["voters"] else "rem", node, Node(node)]
            self._raft._applyCommand(pickle.dumps([*request, members["voters"]]), None, MEMBERSHIP)
        return self._tick()

    def deliver(self, source: int, payload: str) -> list[Json]:
        """A server refuses the connections of strangers, but is told of its leader."""
        message, role = _message(payload), self._role()
        if Node(source) in self._get("otherNodes") or message["type"] == "append_entries":
            self._outbox.receive(Node(source), message)
        if "serialized" in message and message["term"] == self._get("raftCurrentTerm"):
            (_, self._reported, term), _, self._base_voters = message["serialized"][0]
            self._base = {"snapshot_index": self._reported, "snapshot_term": term}
        if "check_quorum" in self._features and role != self._role() == "leader":
            self._begin_period()
        return self._tick()

    def restart(self) -> list[Json]:
        self._start(self._get("serializer").content)
        return self._collect()

    def _log(self) -> list[Any]:
        return [it for it in self._get("raftLog")[:] if it[1] > self._base["snapshot_index"]]

    def _latest_voters(self, log: list[Any] | None = None) -> list[int]:
        changes = [it["members"] for it in _entries(log or self._log()) if "members" in it]
        return changes[-1]["voters"] if changes else self._base_voters

    def applied(self) -> list[Json]:
        first, self._reported = self._reported, self._get("raftLastApplied")
        if self._reported <= first:  # the first entry is applied from the start
            return []
        done = [it for it in self._log() if (first if first > 1 else 0) < it[1] <= self._reported]
        return [entry | {"index": it[1]} for it, entry in zip(done, _entries(done), strict=True)]

    def state(self) -> Json:
        snapshot = self._get("serializer").content
        state = {
            "current_term": self._get("raftCurrentTerm"),
            "voted_for": self._get("votedForNodeId"),
            "role": self._role(),
            "log": _entries(self._log()),
            # After a restart, the stored commit index may be behind the snapshot.
            "commit_index": max(self._get("raftCommitIndex"), snapshot[0][1] if snapshot else 0),
            **self._base,
        }
        if "membership" in self._features:
            state["snapshot_members"] = {"voters": self._base_voters}
        return state

    def fingerprint(self) -> str:
        fields = vars(self._raft)
        names = _read_fields((*fields,), self._role(), has_features=bool(self._features))
        read = [(name, _plain(fields[private])) for name, private in names]
        # The journal on disk equals that in memory. The metadata does not: the commit index is
        # stored only with the next new term or vote.
        stored = _plain(MemoryMeta.contents.get(self._meta)), self._get("serializer").content
        return repr([*read, *stored, self._base, self._base_voters])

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

READ_BY_LEADERS = {"lastResponseTime", "noopIDx"}
"""Of `UNREAD`, the fields that matter with features."""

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
    # without answers steps down, which needs a feature.
    "lastInitTryTime", "lastReadonlyCheck", "lastResponseTime", "lastSerializedTime",
    "newAppendEntriesTime", "raftElectionDeadline", "startTime",
    # Fields for applications, and for membership changes.
    "leaderCommitIndex", "noopIDx", "onReadyCalled",
}
# fmt: on
"""Fields without influence on the server's future behaviour."""


@lru_cache
def _read_fields(
    fields: tuple[str, ...], role: str, *, has_features: bool
) -> list[tuple[str, str]]:
    """Those that a server reads in ``role``, each without and with its prefix."""
    unread = UNREAD | {name for name, reader in OF_ROLE.items() if reader != role}
    if has_features:
        unread -= {"otherNodes"} | (READ_BY_LEADERS if role == "leader" else set())
    names = sorted((each.removeprefix(PRIVATE), each) for each in fields)
    return [each for each in names if each[0] not in unread]


def _chosen(options: dict[str, str]) -> tuple[dict[str, int], list[str]]:
    """The settings of the library, and the features. Without options, all are on."""
    switches = {name: value for name, value in options.items() if name != BATCH}
    if switches.keys() - {"basic", *FEATURES} or {*switches.values()} - {"true", "false"}:
        raise Unsupported(f"there are {BATCH}, and, true or false: basic, {', '.join(FEATURES)}")
    features = [name for name in FEATURES if not options or options.get(name) == "true"]
    return {BATCH: int(options[BATCH])} if BATCH in options else {}, features


def _plain(value: Any) -> Any:
    """``value`` in a form whose text is the same for equal values."""
    if value is None or isinstance(value, int):
        return value
    if isinstance(value, Node):
        return value.id
    if isinstance(value, Journal):
        return value[:]
    if isinstance(value, set):
        return sorted(map(_plain, value))
    if isinstance(value, dict):
        return sorted((_plain(key), item) for key, item in value.items())
    return value


def _entries(entries: list[Any]) -> list[Json]:
    return [_entry(entry[0], entry[2]) for entry in entries]


@lru_cache(maxsize=1 << 12)
def _entry(data: bytes, term: int) -> Json:
    return {"term": term, "command": _command(data)} | _members(data)


@lru_cache(maxsize=1 << 12)
def _message(payload: str) -> Any:
    """The library does not change a message."""
    return ast.literal_eval(payload)


def _members(data: bytes) -> Json:
    if data[0] != MEMBERSHIP:
        return {}
    return {"members": {"voters": pickle.loads(data[1:])[3]}}  # noqa: S301 - our own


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
                # A leader whose nextIndex is beyond its log names no entry, and sends none.
                "prev_log_index": message["prevLogIdx"] or 0,
                "prev_log_term": message["prevLogTerm"] or 0,
                "entries": _entries(message["entries"]),
                "leader_commit": message["commit_index"],
            }
        case "append_entries" if "serialized" in message:
            (_, index, last_term), _, voters = message["serialized"][0]
            return "raft.InstallSnapshot", {
                "term": message["term"],
                "last_included_index": index,
                "last_included_term": last_term,
                "members": {"voters": voters},
            }
        case "timeout_now":
            return "raft.TimeoutNow", {"term": message["term"]}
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
