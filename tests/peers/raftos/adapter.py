#!/usr/bin/env python3
"""An adapter for raftos: its `State`, with our own server, timers and files.

Time does not pass. A timer fires when the adapter calls its callback. An event is complete when the
event loop has no tasks left, so that all messages were sent.
"""

from __future__ import annotations

import asyncio
import io
import json
from collections.abc import Callable
from typing import Any

import raftos.state
import raftos.storage
from raftos.conf import configure
from raftos.serializers import JSONSerializer

from raft_ref.adapter import AdapterServer, Json, Unsupported, serve

LOOP = asyncio.new_event_loop()
asyncio.set_event_loop(LOOP)

# The library looks for it here, where it was until Python 3.8.
asyncio.futures.InvalidStateError = asyncio.InvalidStateError  # type: ignore[attr-defined]

# The default serializer does not work with msgpack 1 and later. The log path is the root, which
# exists, so that the library creates no directory.
configure({"log_path": "/", "serializer": JSONSerializer})


class Timer:
    """A timer that fires only when the adapter calls its callback."""

    def __init__(self, _interval: object, callback: Callable[[], None]) -> None:
        self.callback = callback

    def start(self) -> None: ...

    def stop(self) -> None: ...

    def reset(self) -> None: ...


class MemoryFile(io.BytesIO):
    """A file in memory. As with real files, contents that were written survive a crash of the
    process; a crash of the operating system is not modelled."""

    contents: dict[str, bytes] = {}  # noqa: RUF012 - shared by all servers, like files

    def __init__(self, name: str, mode: str) -> None:
        if mode == "rb" and name not in self.contents:
            raise FileNotFoundError(name)
        super().__init__(b"" if mode == "wb" else self.contents.get(name, b""))
        self.seek(0, io.SEEK_END if mode[0] == "a" else io.SEEK_SET)
        self._name = name

    def close(self) -> None:
        if not self.closed:
            self.contents[self._name] = self.getvalue()
        super().close()


raftos.state.Timer = Timer
raftos.storage.open = MemoryFile


class Wire:
    """Takes the place of the library's server: it knows the cluster, and sends messages."""

    def __init__(self, node: int, nodes: list[int]) -> None:
        self.host, self.port, self.loop = "server", node, LOOP
        self.cluster = [("server", other) for other in nodes if other != node]
        self.sent: list[tuple[Json, int]] = []

    @property
    def cluster_count(self) -> int:
        return len(self.cluster)

    async def send(self, data: Json, destination: str | tuple[str, int]) -> None:
        to = destination.split(":")[1] if isinstance(destination, str) else destination[1]
        self.sent.append((dict(data), int(to)))

    def broadcast(self, data: Json) -> None:
        for destination in self.cluster:
            asyncio.ensure_future(self.send(data, destination), loop=LOOP)


class RaftosServer(AdapterServer):
    """A server of the library."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._goes_on = _goes_on(**options)
        self._node, self._nodes = node, nodes
        for name in [name for name in MemoryFile.contents if name.startswith(f"/server_{node}.")]:
            del MemoryFile.contents[name]
        self._start()

    def _start(self) -> None:
        self._wire = Wire(self._node, self._nodes)
        # A subclass for each server, because the library keeps the leader in a class attribute.
        self._raft = type("State", (raftos.state.State,), {})(self._wire)
        self._raft.start()

    def election_timeout(self) -> list[Json]:
        # A candidate steps down on this timeout; a follower begins an election.
        return self._fire("election_timer")

    def heartbeat_timeout(self) -> list[Json]:
        return self._fire("heartbeat_timer")

    def propose(self, command: str) -> list[Json]:
        if isinstance(self._raft.state, raftos.state.Leader):
            # This runs until the coroutine waits for the command to be applied.
            self._raft.state.execute_command({"x": command}).send(None)
        return self._settle()

    def deliver(self, source: int, payload: str) -> list[Json]:
        try:
            self._raft.request_handler({**json.loads(payload), "sender": ("server", source)})
        except Exception:
            if not self._goes_on:
                raise
        return self._settle()

    def restart(self) -> list[Json]:
        self._start()
        return self._settle()

    def close(self) -> None:
        self._finish(forgive=True)  # after an error, tasks may be left

    def state(self) -> Json:
        raft = self._raft
        vote = raft.storage.voted_for
        return {
            "current_term": raft.storage.term,
            "voted_for": None if vote is None else int(vote.split(":")[1]),
            "role": type(raft.state).__name__.lower(),
            "log": _entries(raft.log.cache),
            "commit_index": raft.log.commit_index,
        }

    def fingerprint(self) -> str:
        """The files are omitted: they contain the same as the caches, and the state machine, which
        only applications read."""
        role = type(self._raft.state).__name__
        parts = (self._raft.state, self._raft.log, self._raft.storage)
        return repr([role, *(_read(part, role) for part in parts)])

    def _fire(self, timer: str) -> list[Json]:
        """Let a timer fire, if the server has it in its current role."""
        if hasattr(self._raft.state, timer):
            getattr(self._raft.state, timer).callback()
        return self._settle()

    def _settle(self) -> list[Json]:
        """Run all tasks, and collect the messages sent."""
        self._finish(forgive=self._goes_on)
        sent, self._wire.sent = self._wire.sent, []
        return [_encode(self._node, _without_number(data), to) for data, to in sent]

    def _finish(self, *, forgive: bool) -> None:
        """Run all tasks to their end, including those that they start."""
        while tasks := asyncio.all_tasks(LOOP):
            LOOP.run_until_complete(asyncio.gather(*tasks, return_exceptions=forgive))


def _goes_on(exceptions: str = "raised", **others: str) -> bool:
    """Whether a server continues after an exception in its code. Under asyncio, which logs the
    exception, it does."""
    if others or exceptions not in ("raised", "logged"):
        raise Unsupported("there is but one option, exceptions: raised or logged")
    return exceptions == "logged"


# fmt: off
UNREAD = {
    # The setup, which does not change, and fields that are compared separately.
    "filename", "id", "log", "loop", "serializer", "state", "state_machine", "storage",
    # Timers; fields for a leader's step-down without answers, which never happens here (see
    # `_without_number`); and what tells a client that its command was applied.
    "apply_future", "election_timer", "heartbeat_timer", "request_id", "response_map",
    "step_down_timer",
}
# fmt: on
"""Fields without influence on the server's future behaviour."""

OF_LEADERS = {"match_index", "next_index"}
"""Fields that only a leader reads, and that are set when it becomes leader."""


def _read(part: object, role: str) -> Json:
    """The fields of ``part`` that influence the server's behaviour."""
    unread = UNREAD if role == "Leader" else UNREAD | OF_LEADERS
    fields = {name: value for name, value in sorted(vars(part).items()) if name not in unread}
    return {name: _sorted(value) for name, value in fields.items()}


def _sorted(value: Any) -> Any:
    return sorted(value.items()) if isinstance(value, dict) else value


def _entries(entries: list[Json]) -> list[Json]:
    return [{"term": entry["term"], "command": entry["command"]["x"]} for entry in entries]


def _without_number(data: Json) -> Json:
    """A message without the number of its heartbeat, so that messages with the same meaning in Raft
    are equal."""
    return {**data, "request_id": 0} if "request_id" in data else data


def _encode(node: int, data: Json, to: int) -> Json:
    kind, fields = _describe(data)
    return {
        "from": node,
        "to": to,
        "kind": kind,
        "fields": {"term": data["term"], **fields},
        "payload": json.dumps(data, sort_keys=True),
    }


def _describe(data: Json) -> tuple[str, Json]:
    match data["type"]:
        case "request_vote":
            names = ("last_log_index", "last_log_term")
            return "RequestVote", {name: data[name] for name in names}
        case "request_vote_response":
            return "RequestVoteReply", {"vote_granted": data.get("vote_granted", False)}
        case "append_entries":
            return "AppendEntries", {
                "prev_log_index": data["prev_log_index"],
                "prev_log_term": data["prev_log_term"],
                "entries": _entries(data["entries"]),
                "leader_commit": data["commit_index"],
            }
        case _:
            fields = {"success": data["success"], "match_index": data.get("last_log_index", 0)}
            return "AppendEntriesReply", fields


if __name__ == "__main__":
    serve("raftos 0.2.6", RaftosServer)
