"""The servers behind an adapter: how to start them, and what they do on each event."""

from __future__ import annotations

import hashlib
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import count
from pathlib import Path

from msgspec import UNSET

from model_check.oracle.adapter.observed import (
    Arrival,
    ForeignEvent,
    foreign_message,
    observed_state,
    reported_outputs,
)
from model_check.oracle.adapter.process import NO_ANSWER, AdapterFailed, AdapterProcess, Unanswered
from model_check.oracle.adapter.replies import (
    AnyReply,
    ErrorReply,
    EventReply,
    ImpossibleReply,
    InitOk,
)
from model_check.oracle.adapter.requests import (
    EVENT_REQUESTS,
    PROTOCOL_VERSION,
    CrashRequest,
    DeliverRequest,
    InitRequest,
    NodeRequest,
    ResetRequest,
)
from model_check.oracle.wire.decoding import AdapterProtocolError
from raft_ref import (
    NodeId,
    Restart,
)
from raft_ref.features import MEMBERSHIP


@dataclass(frozen=True, kw_only=True)
class Adapter:
    """How to start an adapter."""

    command: tuple[str, ...]
    servers: int
    options: tuple[tuple[str, str], ...] = ()
    step_timeout: float
    """Seconds within which each request must be answered."""
    voters: int | None = None
    """How many of the servers are members at the start; by default, all."""

    @property
    def initial_voters(self) -> frozenset[NodeId]:
        """The voters at the start."""
        return frozenset(range(1, (self.voters or self.servers) + 1))

    def start(self) -> Cluster:
        """Start a new process.

        Raises:
            AdapterFailed: if it does not start, or violates the protocol at ``init``.
        """
        return Cluster(self)

    def identity(self, init: InitOk) -> dict[str, str]:
        """The identity of the implementation and its setup: what was learnt about it is valid only
        as long as none of this changes. Files that the command names count with their contents."""
        digests = []
        for word in self.command:
            path = Path(shutil.which(word) or word)
            if path.is_file():
                digests.append(hashlib.sha256(path.read_bytes()).hexdigest())
        return {
            "adapter": init.name,
            "command": " ".join(self.command),
            "contents": " ".join(digests),
            "servers": str(self.servers),
            "voters": str(len(self.initial_voters)),
            "options": " ".join(f"{name}={value}" for name, value in sorted(self.options)),
        }


RESET = -1
"""The position of a reset, which precedes the events of a history."""


@dataclass(eq=False)
class StepFailed(Exception):
    """A server failed on an event: it crashed, hung, or produced an impossible number."""

    position: int
    """The index of the event in the history; `RESET` if it failed on the reset before it."""
    node: NodeId
    how: str
    is_last: bool
    """Whether it was the last of the events to perform."""
    is_alive: bool
    """Whether the process still runs, so that the server can be reset."""
    request: str = ""
    """The request that was not answered, as it was written."""
    stderr: tuple[str, ...] = ()
    """The last lines of standard error."""

    def __post_init__(self) -> None:
        # An exception is unpickled from its args.
        process = self.is_alive, self.request, self.stderr
        self.args = (self.position, self.node, self.how, self.is_last, *process)

    def __str__(self) -> str:
        return self.how

    @property
    def has_hung(self) -> bool:
        """Whether the step timeout has passed."""
        return not self.is_alive and self.how.startswith(NO_ANSWER)

    @property
    def description(self) -> str:
        """How it failed, with the last lines of standard error."""
        return self.how + "".join(f"\n  {line}" for line in self.stderr[-5:])

    def as_adapters_fault(self) -> AdapterFailed:
        """The exception to raise instead if the server only repeated what it had done before."""
        if self.position == RESET:
            reason = f"{self.how}, at a reset of server {self.node}"
        else:
            reason = (
                f"server {self.node} failed on event {self.position + 1} of its history, on which "
                f"it had not failed before: {self.how}"
            )
        return AdapterFailed(reason, self.request, stderr=self.stderr)


class Cluster(AdapterProcess):
    """An adapter process, and its servers.

    Raises:
        AdapterFailed: if the process does not start, or violates the protocol at ``init``.
    """

    def __init__(self, adapter: Adapter) -> None:
        super().__init__(adapter.command, adapter.step_timeout)
        self._msg_ids = count(1)
        nodes, voters = list(range(1, adapter.servers + 1)), sorted(adapter.initial_voters)
        init = InitRequest(
            msg_id=next(self._msg_ids),
            protocol_version=PROTOCOL_VERSION,
            nodes=nodes,
            options=dict(adapter.options),
            voters=UNSET if voters == nodes else voters,
        )
        try:
            self.init = self._start_servers(init)
        except BaseException:
            self.close()
            raise

    def _start_servers(self, init: InitRequest) -> InitOk:
        try:
            (reply,) = self.exchange([init])
        except Unanswered as unanswered:
            raise AdapterFailed(
                f"{unanswered.how}, at init", unanswered.request, stderr=unanswered.stderr
            ) from None
        if isinstance(reply, ErrorReply):
            raise self.failed(f"error {reply.code} at init: {reply.text}", reply)
        assert isinstance(reply, InitOk)
        if [each.node for each in reply.states] != init.nodes:
            raise self.failed(f"init_ok must give the states of {init.nodes}, in this order", reply)
        if init.voters is not UNSET and MEMBERSHIP.isdisjoint(reply.features):
            needed = " or ".join(sorted(MEMBERSHIP))
            raise self.failed(f"only some servers are voters, so init_ok must list {needed}", reply)
        return reply

    def perform(
        self, node: NodeId, events: Sequence[ForeignEvent], *, from_start: bool
    ) -> list[EventReply]:
        """Reset ``node`` if ``from_start``, then cause ``events``: one reply for each of these.

        Raises:
            AdapterFailed: if the adapter violates the protocol.
            StepFailed: if the server fails on one of the events, or on the reset.
        """
        return self._perform((node,) if from_start else (), [(node, each) for each in events])

    def repeat(
        self, servers: int, events: Sequence[tuple[NodeId, ForeignEvent]]
    ) -> dict[NodeId, EventReply]:
        """Reset all ``servers``, then cause ``events`` in this order: the last reply of each.

        Raises:
            AdapterFailed, StepFailed: as `perform` does.
        """
        nodes = range(1, servers + 1)
        answering = (*nodes, *(node for node, _ in events))
        return dict(zip(answering, self._perform(nodes, events), strict=True))

    def _perform(
        self, reset: Sequence[NodeId], events: Sequence[tuple[NodeId, ForeignEvent]]
    ) -> list[EventReply]:
        requests, positions = self._requests_for(reset, events)
        try:
            replies = self.exchange(requests)
        except Unanswered as unanswered:
            position = positions[unanswered.position]
            raise StepFailed(
                position,
                requests[unanswered.position].node,
                unanswered.how,
                is_last=position == positions[-1],
                is_alive=False,
                request=unanswered.request,
                stderr=unanswered.stderr,
            ) from None
        return self._event_replies(requests, positions, replies)

    def _event_replies(
        self, requests: list[NodeRequest], positions: list[int], replies: list[AnyReply]
    ) -> list[EventReply]:
        """The replies but for those to ``crash``, which is half of a restart."""
        wanted: list[EventReply] = []
        for number, reply in enumerate(replies):
            if isinstance(reply, EventReply):
                wanted.append(reply)
            elif isinstance(reply, ErrorReply):
                position, node = positions[number], requests[number].node
                if reply.code != ErrorReply.CRASH or position == RESET:
                    raise self.failed(f"error {reply.code}: {reply.text}", reply)
                if isinstance(reply, ImpossibleReply):
                    self._require_shape(node, reply)
                is_last = position == positions[-1]
                raise StepFailed(position, node, reply.text, is_last=is_last, is_alive=True)
        return wanted

    def _require_shape(self, node: NodeId, reply: ImpossibleReply) -> None:
        """The server is blamed for a number only if the adapter got all else right."""
        mended, provided = reply.mended, self.init.provided
        try:
            observed_state(mended.state, mended.fingerprint, provided)
            for message in mended.messages:
                foreign_message(message, node)
            reported_outputs(mended, provided)
        except AdapterProtocolError as error:
            raise self.failed(str(error), reply) from None

    def _requests_for(
        self, reset: Sequence[NodeId], events: Sequence[tuple[NodeId, ForeignEvent]]
    ) -> tuple[list[NodeRequest], list[int]]:
        """The requests, and for each the position of its event."""
        ids = self._msg_ids
        requests: list[NodeRequest] = [ResetRequest(msg_id=next(ids), node=each) for each in reset]
        positions = [RESET] * len(reset)
        for position, (node, event) in enumerate(events):
            positions.append(position)
            if isinstance(event, Arrival):
                source, payload = event.message.source, event.message.payload
                requests.append(
                    DeliverRequest(msg_id=next(ids), node=node, source=source, payload=payload)
                )
                continue
            if isinstance(event, Restart):
                positions.append(position)
                requests.append(CrashRequest(msg_id=next(ids), node=node))
            requests.append(EVENT_REQUESTS.part(event, msg_id=next(ids), node=node))
        return requests, positions
