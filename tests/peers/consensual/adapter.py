#!/usr/bin/env python3
"""An adapter for consensual: its `Node`, with our own sender and event loop.

The library awaits the reply to each call. The sender reports the call as a message and keeps its
future; the receiver's return value is a message, too, and resolves that future. Time does not pass:
the adapter does what a timer would do. An event is complete when every task waits.
"""

from __future__ import annotations

import asyncio
import json
import logging
import traceback
from collections import deque
from collections.abc import Callable, Coroutine
from functools import cache
from hashlib import sha256
from typing import Any

import consensual.core.raft.node as library
from consensual.core.raft.cluster import DisjointCluster, JointCluster
from consensual.core.raft.cluster_id import ClusterId
from consensual.core.raft.messages import MessageKind, SyncStatus, VoteStatus
from consensual.core.raft.role import RoleKind
from yarl import URL

from raft_ref.adapter import AdapterServer, Json, Unsupported, sent, serve

logging.disable()  # nobody reads the logs

HEARTBEAT = 5
NOW = 1000.0


class TaskError(Exception):
    """An exception has ended a task of the library."""


class StoppedLoop(asyncio.AbstractEventLoop):
    """An event loop whose clock stands still, so none of its timers fires."""

    def __init__(self) -> None:
        self._ready: deque[asyncio.Handle] = deque()
        self._errors: list[BaseException] = []

    def run(self) -> None:
        """Run until every task waits. Raises `TaskError` if an exception has ended one."""
        asyncio._set_running_loop(self)
        try:
            while self._ready:
                if not (handle := self._ready.popleft()).cancelled():
                    handle._run()
        finally:
            asyncio._set_running_loop(None)
        if self._errors:
            error = self._errors[0]  # its text may be a whole cluster
            place = traceback.extract_tb(error.__traceback__)[-1]
            raise TaskError(f"{type(error).__name__} in {place.name}:{place.lineno}") from error

    def call_soon(self, callback: Any, *arguments: Any, context: Any = None) -> Any:
        self._ready.append(asyncio.Handle(callback, arguments, self, context))
        return self._ready[-1]

    def call_later(self, delay: float, callback: Any, *arguments: Any, **_: Any) -> Any:
        return asyncio.Handle(callback, arguments, self)

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task(self, coroutine: Any, **_: Any) -> Any:
        task = asyncio.Task(coroutine, loop=self)
        task.add_done_callback(self._note_failure)
        return task

    def _note_failure(self, task: asyncio.Task[Any]) -> None:
        if not task.cancelled() and (error := task.exception()):
            self._errors.append(error)

    def call_exception_handler(self, context: Json) -> None:
        if "handle" in context:
            self._errors.append(context["exception"])

    def run_in_executor(self, _: Any, function: Callable[..., Any], *arguments: Any) -> Any:
        return function(*arguments)

    def time(self) -> float:
        return NOW

    def get_debug(self) -> bool:
        return False


class ConsensualServer(AdapterServer):
    """A server of the library, and its sender."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        if options:
            raise Unsupported("there are no options")
        self._node, self._loop, self._outbox = node, StoppedLoop(), list[Json]()
        self._calls: dict[int, asyncio.Future[Json]] = {}
        self._translated: dict[int, tuple[Any, Json, str]] = {}
        self._made = self._reported = 0
        self._vote: str | None = None
        self.urls: Any = ()
        self.bootstrap(nodes)

    def bootstrap(self, voters: list[int]) -> None:
        """The voters begin as a cluster. Any other server is on its own, as after `from_url`."""
        self._initial = {"voters": voters}
        self._raft = library.Node.from_url(
            _url(self._node),
            heartbeat=HEARTBEAT,
            loop=self._loop,
            processors={"put": len},
            sender=self,
        )
        if self._node in voters:
            urls = {library.node_url_to_id(_url(each)): _url(each) for each in voters}
            self._raft._update_cluster(
                DisjointCluster(ClusterId("0"), heartbeat=HEARTBEAT, nodes_urls=urls, stable=True)
            )

    async def send(self, *, kind: MessageKind, message: Json, url: URL) -> Json:
        self._made = number = self._made + 1
        self._calls[number] = self._loop.create_future()
        name, fields = _describe_call(kind, message)
        self._outbox.append(sent(url.port, name, json.dumps([number, kind, message]), **fields))
        try:
            return await self._calls[number]
        finally:
            del self._calls[number]

    async def _answer(self, source: int, number: int, kind: MessageKind, call: Json) -> None:
        reply = await self._raft.receive(kind=kind, message=call)
        name, fields = _describe_reply(kind, reply)
        self._outbox.append(sent(source, name, json.dumps([number, None, reply]), **fields))

    def features(self) -> list[str]:
        return ["sticky", "joint_consensus", "auto_leave"]

    def requires(self) -> list[str]:
        return ["unique_ids"]

    def election_timeout(self) -> list[Json]:
        raft = self._raft
        is_set = not raft._reelection_task.cancelled() or not raft._election_task.done()
        if is_set and raft._cluster.id and not self._leads():
            self.contact_lost()
            raft._cancel_reelection_timer()
            raft._restart_election_timer()
        return self._settle()

    def contact_lost(self) -> list[Json]:
        if not self._leads():
            self._raft._last_heartbeat_time = -HEARTBEAT
        return []

    def heartbeat_timeout(self) -> list[Json]:
        """The calls that are still unanswered have failed by then."""
        if self._leads():
            self._raft._restart_sync_timer()
        return self._settle()

    def propose(self, command: str) -> list[Json]:
        return self._settle(self._raft.enqueue("put", command))

    def change(self, members: Json) -> list[Json]:
        """The library adds servers or removes some, and leaves the joint configuration itself."""
        old, new = set(_members(self._raft._cluster)["voters"]), set(members["voters"])
        if not self._leads() or members["learners"] or set(members["outgoing"]) != old:
            return []
        # In the place of a random name: no other entry has this term and index.
        name = f"{self._raft._role.term}.{len(self._raft._history.log)}"
        library.generate_cluster_id = lambda: ClusterId(name)
        urls = [_url(each) for each in sorted(old ^ new)]
        if old < new:
            return self._settle(self._raft.attach_nodes(urls))
        return self._settle(self._raft.detach_nodes(urls)) if new < old else []

    def deliver(self, source: int, payload: str) -> list[Json]:
        number, kind, message = json.loads(payload)
        if self._has_left():
            return []
        if kind is not None:
            return self._settle(self._answer(source, number, MessageKind(kind), message))
        if number in self._calls:
            self._calls[number].set_result(message)
        return self._settle()

    def _settle(self, coroutine: Coroutine[Any, Any, Any] | None = None) -> list[Json]:
        if coroutine is not None:
            self._loop.create_task(coroutine)
        self._loop.run()
        if not self._has_left():  # leaving clears the vote, but the server never votes again
            self._vote = self._raft._role.supported_node_id
        messages, self._outbox = self._outbox, []
        return messages

    def _leads(self) -> bool:
        return self._raft._role.kind is RoleKind.LEADER

    def _has_left(self) -> bool:
        """A server that has left refuses every call, until its user resets it."""
        return not self._raft._cluster.id and self._raft._role.term > 0 and bool(self._log())

    def _log(self) -> list[Json]:
        return [entry for _, entry, _ in self._records()]

    def _records(self) -> list[tuple[Any, Json, str]]:
        """Each record of the log, with its entry and its text. Records do not change."""
        log = self._raft._history.log
        for record in log:
            if id(record) not in self._translated:
                fields = record.as_json()
                text = json.dumps(fields, sort_keys=True)
                self._translated[id(record)] = record, _entry(fields), text
        return [self._translated[id(record)] for record in log]

    def applied(self) -> list[Json]:
        """The library applies entries as it commits them."""
        first, self._reported = self._reported, self._raft._commit_length
        entries = self._log()[first : self._reported]
        return [entry | {"index": index} for index, entry in enumerate(entries, first + 1)]

    def state(self) -> Json:
        raft, log = self._raft, self._log()
        latest = [self._initial, *(entry["members"] for entry in log if "members" in entry)][-1]
        return {
            "current_term": raft._role.term,
            "voted_for": self._vote and _number(self._vote),
            "role": raft._role.kind.name.lower(),
            "log": log,
            "commit_index": raft._commit_length,
            "snapshot_members": self._initial,
            "members": _members(raft._cluster) if raft._cluster.id else latest,
            "shut_down": self._has_left(),
        }

    def fingerprint(self) -> str:
        raft, role, history = self._raft, self._raft._role, self._raft._history
        votes = [getattr(role, f"{each}_nodes_ids", ()) for each in ("supporters", "rejectors")]
        progress = [getattr(history, f"{each}_lengths", {}) for each in ("accepted", "sent")]
        log = sha256("".join(text for _, _, text in self._records()).encode()).hexdigest()
        return json.dumps(
            [
                [role.kind, role.term, role.leader_node_id, self._vote],
                [log, raft._commit_length],
                [[sorted(each) for each in votes], progress, raft._cluster.as_json()],
                [raft._reelection_task.cancelled(), raft._election_task.done()],
                [raft._last_heartbeat_time, self._made, sorted(self._calls)],
            ],
            sort_keys=True,
        )


@cache
def _url(node: int) -> URL:
    """Only a name: nothing connects to it."""
    return URL.build(scheme="http", host="127.0.0.1", port=node)


def _number(node_id: str) -> int:
    return int(node_id.split(":")[1])


def _members(cluster: Any) -> Json:
    if isinstance(cluster, JointCluster):
        return _members(cluster.new) | {"outgoing": _members(cluster.old)["voters"]}
    return {"voters": sorted(map(_number, cluster.nodes_ids))}


def _entry(record: Json) -> Json:
    term, command = record["term"], record["command"]
    if not command["internal"]:
        return {"term": term, "command": command["parameters"]}
    is_joint = command["action"] == library.InternalAction.SEPARATE_CLUSTERS
    cluster = (JointCluster if is_joint else DisjointCluster).from_json(**command["parameters"])
    return {"term": term, "command": None, "members": _members(cluster)}


def _describe_call(kind: MessageKind, call: Json) -> tuple[str, Json]:
    if kind is MessageKind.VOTE:
        last = {"last_log_index": call["log_length"], "last_log_term": call["log_term"]}
        return "RequestVote", {"term": call["term"], **last}
    if kind is MessageKind.SYNC:
        return "AppendEntries", {
            "term": call["term"],
            "prev_log_index": call["prefix_length"],
            "prev_log_term": call["prefix_term"],
            "entries": [_entry(record) for record in call["suffix"]],
            "leader_commit": call["commit_length"],
        }
    return "LogCall", {"command": call["command"]["parameters"]}


def _describe_reply(kind: MessageKind, reply: Json) -> tuple[str, Json]:
    if kind is MessageKind.VOTE:
        is_granted = reply["status"] == VoteStatus.SUPPORTS
        return "RequestVoteReply", {"term": reply["term"], "vote_granted": is_granted}
    if kind is MessageKind.SYNC:
        return "AppendEntriesReply", {
            "term": reply["term"],
            "success": reply["status"] == SyncStatus.SUCCESS,
            "match_index": reply["accepted_length"],
        }
    return "LogReply", reply


if __name__ == "__main__":
    serve("consensual 0.2.3", ConsensualServer)
