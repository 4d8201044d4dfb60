"""Turns the Raft messages that pass the proxy of ``raft-ref record etcd`` into records.

The result is a *wire*, the recording that ``raft-ref wire`` checks. A *life* is one run of a
server's process, and a *gap* is a record which says that messages may be missing.

Each member ID is one server of the recording. So a member that is removed, and added again with an
empty directory, is a new server, and is not reported for losing its log. See
``spec/formats/wire_format.md``.

Users' data is replaced by keyed digests. The key is random and never stored, so that nobody can
test a guess of a short value.
"""

import asyncio
import hashlib
import secrets
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

import msgspec

from model_check.wire.format import (
    ClusterRecord,
    DeliverRecord,
    DownRecord,
    GapRecord,
    SendRecord,
    UpRecord,
)
from model_check.wire.proxy.members import MemberProcess, ProxiedMember, member_at
from model_check.wire.proxy.output import WireFile
from model_check.wire.proxy.rafthttp import Transit
from model_check.wire.proxy.raftpb import MemberId, RaftConfChange, RaftEntry, RaftMessage
from model_check.wire.proxy.voters import FirstMembers, ListedMember, UnknownVoters, first_members

_TRANSFER = b"CampaignTransfer"
"""The context by which etcd marks the vote request of a leadership transfer."""
_BOOTSTRAP_TERM = 1
"""The term of the entries, one for each member, with which a new cluster begins. It has no
leader."""


@dataclass(slots=True)
class RecordedCounts:
    """The totals of a recording, for its summary."""

    messages: int = 0
    servers: int = 0
    restarts: int = 0
    gaps: set[str] = field(default_factory=set)
    """The reasons for its gaps."""


@dataclass(slots=True)
class _Server:
    """A member ID's name in the recording, with its latest process and life."""

    name: str
    process: MemberProcess | None = None
    life: int = 0


class EtcdRecorder:
    """Writes the wire of one cluster."""

    def __init__(
        self, members: Sequence[ProxiedMember], file: WireFile, warn: Callable[[str], None]
    ) -> None:
        self._members = members
        self._file = file
        self._warn = warn
        self._key = secrets.token_bytes(32)
        self._started = time.monotonic()
        self._beginning = asyncio.Lock()
        self._cluster_id: bytes | None = None
        self._first: FirstMembers | None = None
        self._servers: dict[MemberId, _Server] = {}
        self.counts = RecordedCounts()

    async def message(
        self, transit: Transit, sender: MemberProcess, receiver: MemberProcess
    ) -> bool:
        """Record a message as sent and delivered. Return False if the proxy must drop it instead,
        as any network may: the voters are not known yet, or one of the two processes has ended."""
        if self._cluster_id is None and not await self._begin(transit):
            return False
        if sender.has_ended or receiver.has_ended:
            return False
        if transit.cluster_id != self._cluster_id:
            self.gap("members of a second cluster use the proxy; give each cluster a recording")
        elif not self._file.is_cut_off:
            source = self._running_server(transit.sender, sender)
            target = self._running_server(transit.receiver, receiver)
            number = self.counts.messages = self.counts.messages + 1
            method = transit.message.type
            value = self._message_fields(transit.sender, transit.message)
            self._file.write(
                SendRecord(
                    id=number, life=source.life, to=target.name, method=method, v=value, t=self._now
                ),
                DeliverRecord(id=number, call=number, life=target.life),
            )
        return True

    def death(self, process: MemberProcess) -> None:
        """Write that a process has ended."""
        for server in self._servers.values():
            if server.process is process:
                self._file.write(DownRecord(server=server.name, t=self._now))

    def gap(self, reason: str) -> None:
        """Write that traffic passes unrecorded, once for each reason."""
        if reason not in self.counts.gaps:
            self.counts.gaps.add(reason)
            self._file.write(GapRecord(reason=reason, t=self._now))
            self._warn(f"the recording has a gap: {reason}")

    @property
    def _now(self) -> int:
        return round(1000 * (time.monotonic() - self._started))

    async def _begin(self, transit: Transit) -> bool:
        """Describe the cluster before its first message; False if that is not yet possible."""
        async with self._beginning:
            if self._cluster_id is not None:
                return True
            try:
                first = await first_members(self._members)
            except UnknownVoters as problem:
                self._file.write(ClusterRecord(changes="on_apply"))
                self.gap(f"the first voters are unknown: {problem}")
            else:
                if first is None:
                    self._warn("no message passes until a majority of the voters runs")
                    return False
                self._write_cluster(first, transit.message)
            self._cluster_id = transit.cluster_id
            return True

    def _write_cluster(self, first: FirstMembers, message: RaftMessage) -> None:
        """Write the first voters, and whether the cluster is new. For example, a new cluster of
        three has never run, and its first ``message`` asks for a vote with three entries of term
        1."""
        self._first = first
        names = {
            member_id: self._server(member_id, member.name).name
            for member_id, member in first.members.items()
        }
        is_new = (
            first.is_new
            and not any(member.process.was_running for member in self._members)
            and message.type in ("MsgVote", "MsgPreVote")
            and (message.log_term, message.log_index) == (_BOOTSTRAP_TERM, len(first.voters))
        )
        voters = sorted(names[voter] for voter in first.voters)
        bootstrap = len(voters) if is_new else None
        self._file.write(ClusterRecord(voters=[*voters], changes="on_apply", bootstrap=bootstrap))

    def _server(self, member_id: MemberId, name: str) -> _Server:
        """Return the server with this ID. A new server gets ``name``, with the ID added if that is
        taken."""
        if member_id not in self._servers:
            is_taken = any(server.name == name for server in self._servers.values())
            self._servers[member_id] = _Server(f"{name}-{member_id:x}" if is_taken else name)
        return self._servers[member_id]

    def _running_server(self, member_id: MemberId, process: MemberProcess) -> _Server:
        """Return the server with this ID, and record its start if ``process`` is new."""
        server = self._server(member_id, process.name)
        counts = self.counts
        if server.process is not process:
            is_first = server.process is None
            counts.servers += is_first
            counts.restarts += not is_first
            server.process = process
            # Lives are numbered across all servers, in the order of their starts.
            server.life = counts.servers + counts.restarts
            joins = is_first and self._first is not None and member_id not in self._first.voters
            running = is_first and process.was_running
            self._file.write(
                UpRecord(
                    server=server.name,
                    life=server.life,
                    voter=False if joins else None,
                    running=running,
                    keeps_role=None if is_first else False,
                    t=self._now,
                )
            )
        return server

    def _message_fields(self, sender: MemberId, message: RaftMessage) -> dict[str, Any]:
        """Return the fields to record for a message, without those that are zero or empty."""
        value: dict[str, Any] = {
            "From": f"{sender:x}",
            "Term": message.term,
            "LogTerm": message.log_term,
            "Index": message.log_index,
            "Commit": message.commit,
            "Reject": message.reject,
            "RejectHint": message.reject_hint,
            "Entries": [*map(self._entry_fields, message.entries)],
            "Context": message.context == _TRANSFER and _TRANSFER.decode(),
        }
        if snapshot := message.snapshot:
            configuration = {
                "Voters": [*map(self._label, snapshot.voters)],
                "Learners": [*map(self._label, snapshot.learners)],
                "VotersOutgoing": [*map(self._label, snapshot.voters_outgoing)],
            }
            last = {"Index": snapshot.log_index, "Term": snapshot.term}
            value["Snapshot"] = {"Metadata": {**last, "ConfState": configuration}}
        return {name: content for name, content in value.items() if content}

    def _entry_fields(self, entry: RaftEntry) -> dict[str, Any]:
        """Return the fields to record for a log entry, with a digest in place of its data."""
        digest = hashlib.blake2b(entry.data, digest_size=8, key=self._key).hexdigest()
        value = {"Term": entry.term, "Index": entry.log_index, "Data": digest if entry.data else ""}
        if entry.type == "EntryNormal":
            return value
        changes = [*map(self._change_fields, entry.changes)]
        if entry.type == "EntryConfChange":
            return {**value, "Type": entry.type, **changes[0]}
        return {**value, "Type": entry.type, "Changes": changes, "Joint": entry.enters_joint}

    def _change_fields(self, change: RaftConfChange) -> dict[str, str]:
        """Return a membership change's fields. Record a gap if a member leaves the proxy."""
        if change.type == "UpdateNode" and not member_at(self._members, _peer_urls(change)):
            self.gap(f"member {change.node:x} gets a peer URL that is not the proxy's")
        return {"Change": change.type, "Node": self._label(change.node)}

    def _label(self, member_id: MemberId) -> str:
        """Return how configurations refer to a member. An initial member has its name, since it may
        never send its ID. A later member keeps its ID, so that an entry reads the same before and
        after that member starts."""
        is_first = self._first is not None and member_id in self._first.members
        return self._servers[member_id].name if is_first else f"{member_id:x}"


def _peer_urls(change: RaftConfChange) -> list[str]:
    try:
        return msgspec.json.decode(change.context, type=ListedMember).peer_urls
    except msgspec.DecodeError:
        return []
