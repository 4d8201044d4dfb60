#!/usr/bin/env python3
"""An adapter for chillaxd: its `Raft`, with stand-ins for ZeroMQ's sockets and timers.

A timer fires when the adapter calls its callback. The library keeps nothing on a disk.
"""

from __future__ import annotations

import logging
import sys
from importlib import import_module
from types import SimpleNamespace
from typing import Any

from raft_ref.adapter import AdapterServer, Json, Unsupported, sent, serve

logging.disable()  # nobody reads the logs

POLLIN = 1
# The library imports ZeroMQ, but uses it only in `start` and in its peers, which are replaced.
sys.modules["zmq"] = SimpleNamespace(POLLIN=POLLIN)  # type: ignore[assignment]
sys.modules["zmq.eventloop"] = SimpleNamespace(ioloop=None)  # type: ignore[assignment]

commands = import_module("chillaxd.commands")
log, message, raft = (
    import_module(f"chillaxd.consensus.{it}") for it in ("log", "message", "raft")
)

# The id of a command only finds the client that waits for it.
commands.uuid = SimpleNamespace(uuid4=lambda: "id")  # type: ignore[attr-defined]


def _idle(*_: object) -> None:
    pass


class ChillaxdServer(AdapterServer):
    """A server of the library."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        if options:
            raise Unsupported("there are no options")
        if len(nodes) == 1:
            raise Unsupported("one server alone runs without Raft")
        others = [str(other) for other in nodes if other != node]
        self._outbox, self._reported = list[Json](), 0
        self._raft = raft.Raft(str(node), "clients", others)
        self._raft._remote_peers = {each.encode(): self._peer(int(each)) for each in others}
        self._raft._socket_for_commands = SimpleNamespace(send_multipart=_idle)
        timer = SimpleNamespace(start=_idle, stop=_idle)
        self._raft._checking_leader_timeout = self._raft._heartbeating = timer

    def _peer(self, to: int) -> SimpleNamespace:
        def send_message(data: bytes) -> None:
            kind, fields = _describe(*message.decode_message(data))
            self._outbox.append(sent(to, kind, data.hex(), **fields))

        return SimpleNamespace(send_message=send_message)

    def election_timeout(self) -> list[Json]:
        """The timer is periodic. If a leader is known, it takes two periods."""
        if self._raft._state != raft.Raft._LEADER:
            for _ in range(2 if self._raft._leader else 1):
                self._raft._election_timeout_task()
        return self._collect()

    def heartbeat_timeout(self) -> list[Json]:
        if self._raft._state == raft.Raft._LEADER:
            self._raft._broadcast_ae_heartbeat()
        return self._collect()

    def propose(self, command: str) -> list[Json]:
        _, data = commands.build_set_data("/", command)
        self._raft._process_command_message(_socket(b"client", data), POLLIN)
        return self._collect()

    def deliver(self, source: int, payload: str) -> list[Json]:
        self._raft._process_internal_message(
            _socket(b"%d" % source, bytes.fromhex(payload)), POLLIN
        )
        return self._collect()

    def _collect(self) -> list[Json]:
        messages, self._outbox = self._outbox, []
        return messages

    def features(self) -> list[str]:
        return ["noop"]

    def applied(self) -> list[Json]:
        first, self._reported = self._reported, self._raft._last_applied
        entries = self.state()["log"][first : self._reported]
        return [entry | {"index": index} for index, entry in enumerate(entries, first + 1)]

    def state(self) -> Json:
        vote = self._raft._voted_for
        return {
            "current_term": self._raft._current_term,
            "voted_for": vote and int(vote),
            "role": self._raft._state.lower(),
            "log": _entries(self._raft._log.entries_from_index(1)),
            "commit_index": self._raft._commit_index,
        }

    def fingerprint(self) -> str:
        """The state machine and the waiting clients influence only the answers to clients."""
        server = self._raft
        progress = server._next_index, server._match_index
        votes = sorted(map(int, server._voters))
        stored = sorted(server._log._log.items())  # it may have gaps, and entries beyond its end
        return repr([self.state(), stored, server._leader, server._last_applied, votes, progress])


def _socket(*parts: bytes) -> SimpleNamespace:
    return SimpleNamespace(recv_multipart=lambda: parts)


def _entries(entries: list[bytes]) -> list[Json]:
    decoded = map(log.decode_log_entry, entries)
    return [{"term": term, "command": _command(data)} for _, term, data in decoded]


def _command(data: bytes) -> str | None:
    kind, _, arguments = commands.decode_command(data)
    return None if kind == commands.NO_OPERATION else str(arguments[1], "utf-8")


def _describe(kind: int, values: tuple[Any, ...]) -> tuple[str, Json]:
    if kind == message.REQUEST_VOTE:
        names = "term", "last_log_index", "last_log_term"
        return "RequestVote", dict(zip(names, values, strict=True))
    if kind == message.REQUEST_VOTE_RESPONSE:
        return "RequestVoteReply", {"term": values[0], "vote_granted": values[1]}
    if kind == message.APPEND_ENTRY_RESPONSE:
        term, success, last_index, _ = values
        return "AppendEntriesReply", {
            "term": term, "success": success, "match_index": last_index or 0,
        }  # fmt: skip
    term, prev_index, prev_term, commit_index, entries = values
    return "AppendEntries", {
        "term": term,
        "prev_log_index": prev_index,
        "prev_log_term": prev_term,
        "entries": _entries(entries),
        "leader_commit": commit_index,
    }


if __name__ == "__main__":
    serve("chillaxd 0.1a2", ChillaxdServer)
