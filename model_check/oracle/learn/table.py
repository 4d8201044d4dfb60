"""The steps of foreign servers that were learnt: what each event does in each state.

A table can be kept in a `table_file`. Every step is written as soon as it is learnt, so an
interrupted exploration loses nothing, and the next one continues where it ended.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import TypeAlias, get_args

import msgspec

from model_check.oracle.adapter.cluster import Adapter, Cluster
from model_check.oracle.adapter.configurations import require_initial_voters
from model_check.oracle.adapter.observed import (
    NO_READS,
    ForeignEvent,
    ForeignMessage,
    ObservedState,
    foreign_message,
    observed_state,
    reported_outputs,
)
from model_check.oracle.adapter.protocol import (
    AdapterProtocolError,
    AnyEventReply,
    EventReply,
    InitOk,
    OptionalName,
    StateField,
    decode_strictly,
)
from model_check.oracle.adapter.schedule import decode_local_event, encode_local_event
from model_check.oracle.describe import describe_log
from model_check.oracle.foreign.step import ForeignStep
from model_check.oracle.learn.table_file import StepRow, TableFile, UntrustedTable
from model_check.oracle.learn.table_file import TableError as TableError
from raft_ref import (
    NodeId,
    role_name,
)
from raft_ref.features import MEMBERSHIP, events_of
from spec.describe import members_text

LocalEvent: TypeAlias = tuple[NodeId, ObservedState, ForeignEvent]
"""An event at a server, with the state of the server before it."""


_OBSERVABLE = frozenset[str]({*get_args(StateField), *get_args(OptionalName)})


class Table:
    """The steps of all servers, by state and event, and how each state was first reached.

    Raises:
        TableError: if the file ``path`` is not a table, or is one for other settings.
    """

    def __init__(self, init: InitOk, identity: Mapping[str, str], path: Path | None = None) -> None:
        self.init = init
        self.servers = len(init.states)
        self._provided = init.provided
        wanted = _OBSERVABLE.union(events_of(init.features))
        self.hidden: frozenset[str] = wanted - self._provided | {"last_applied"}
        """The fields of states and replies that the adapter does not give, and the events of its
        features that it cannot cause."""
        self.initial = tuple(
            observed_state(each.state, each.fingerprint, self._provided) for each in init.states
        )
        self.notes: list[str] = []
        """Remarks on the file, as sentences."""
        self._forget()
        self._file: TableFile | None = None
        if path is not None:
            self._open(TableFile(path, identity))

    def _forget(self) -> None:
        """Know only the initial states."""
        self._steps: dict[LocalEvent, ForeignStep] = {}
        self._origins: dict[tuple[NodeId, ObservedState], LocalEvent | None] = dict.fromkeys(
            enumerate(self.initial, start=1)
        )
        self._states: dict[tuple[NodeId, str], ObservedState] = {
            (node, state.fingerprint): state for node, state in self._origins
        }
        self._messages: dict[ForeignMessage, ForeignMessage] = {}
        self._row_of: dict[tuple[NodeId, ObservedState], int] = dict.fromkeys(self._origins, 0)

    @classmethod
    def of(cls, adapter: Adapter, cluster: Cluster, path: Path | None = None) -> Table:
        """The table for a process that has just been started. On an error, the process is ended.

        Raises:
            AdapterFailed: if the adapter has violated the protocol at ``init``.
            TableError: if ``path`` is not a table of this adapter.
        """
        try:
            if not MEMBERSHIP.isdisjoint(cluster.init.features):
                logs = [each.log for each in cls(cluster.init, {}).initial]
                require_initial_voters(logs, adapter.initial_voters)
            return cls(cluster.init, adapter.identity(cluster.init), path)
        except AdapterProtocolError as error:
            cluster.close()
            raise cluster.failed(f"at init: {error}", cluster.init) from None
        except BaseException:
            cluster.close()
            raise

    def __len__(self) -> int:
        return len(self._steps)

    def __contains__(self, key: LocalEvent) -> bool:
        return key in self._steps

    def __getitem__(self, key: LocalEvent) -> ForeignStep:
        return self._steps[key]

    @property
    def states(self) -> int:
        """The number of local states, of all servers together."""
        return len(self._origins)

    @property
    def messages(self) -> Iterable[ForeignMessage]:
        """Every message that a server sent in some step."""
        return self._messages

    def history(self, node: NodeId, state: ObservedState) -> list[tuple[ForeignEvent, ForeignStep]]:
        """The events that lead ``node`` from its initial state to ``state``, with their steps."""
        steps = []
        origin = self._origins[node, state]
        while origin is not None:
            _, before, event = origin
            steps.append((event, self._steps[origin]))
            origin = self._origins[node, before]
        return steps[::-1]

    def read(self, node: NodeId, reply: EventReply) -> ForeignStep:
        """The step of ``node`` in ``reply``.

        Raises:
            AdapterProtocolError: if the reply violates the protocol, or gives the fingerprint of
                another state.
        """
        state = observed_state(reply.state, reply.fingerprint, self._provided)
        known = self._states.get((node, reply.fingerprint))
        if known is not None:
            if known != state:
                raise AdapterProtocolError(
                    f"two different states of server {node} have the same fingerprint: "
                    f"{_describe(known)}, and {_describe(state)}"
                )
            state = known
        messages = (foreign_message(part, node) for part in reply.messages)
        interned = tuple(self._messages.setdefault(each, each) for each in messages)
        return ForeignStep(state, interned, *reported_outputs(reply, self._provided))

    def read_from(self, cluster: Cluster, node: NodeId, reply: EventReply) -> ForeignStep:
        """As `read`; ``reply`` is the last one of ``cluster``.

        Raises:
            AdapterFailed: if the reply violates the protocol.
        """
        try:
            return self.read(node, reply)
        except AdapterProtocolError as error:
            raise cluster.failed(str(error), reply) from None

    def add(self, key: LocalEvent, learnt: EventReply | str) -> None:
        """Add a step: the reply to an event, or how the server failed on it."""
        row = 0
        if self._file is not None:
            node, before, event = key
            row = self._file.add(
                node,
                self._row_of[node, before],
                encode_local_event(node, event),
                None if isinstance(learnt, str) else msgspec.json.encode(learnt),
                learnt if isinstance(learnt, str) else None,
            )
        self._enter(key, learnt, row)

    def save(self) -> None:
        """Commit all added steps to the file, if there is one."""
        if self._file is not None:
            self._file.save()

    def close(self) -> None:
        """Save, and close the file."""
        if self._file is not None:
            self._file.save()
            self._file.close()
            self._file = None

    def _enter(self, key: LocalEvent, learnt: EventReply | str, row: int) -> None:
        node, before, _ = key
        if isinstance(learnt, str):
            self._steps[key] = ForeignStep(before, failure=learnt)
            return
        step = self._steps[key] = self.read(node, learnt)
        if (node, step.state) not in self._origins:
            self._origins[node, step.state] = key
            self._states[node, step.state.fingerprint] = step.state
            self._row_of[node, step.state] = row

    # --- the file ----------------------------------------------------------------------------

    def _open(self, file: TableFile) -> None:
        try:
            try:
                self._load(file.rows())
            except UntrustedTable as reason:
                self._forget()
                file.begin_again()
                self.notes.append(f"the table is learnt again, since {file.path} {reason}")
        except BaseException:
            file.close()
            raise
        self._file = file

    def _load(self, rows: Sequence[StepRow]) -> None:
        states = {(node, 0): state for node, state in enumerate(self.initial, start=1)}
        try:
            for row, node, origin, event, reply, failure in rows:
                key = node, states[node, origin], decode_local_event(event, self.servers)
                self._enter(key, failure or decode_strictly(reply or b"", _EVENT_REPLIES), row)
                states[node, row] = self._steps[key].state
        except (AdapterProtocolError, KeyError, TypeError) as error:
            raise UntrustedTable(f"is damaged ({error})") from None


_EVENT_REPLIES: msgspec.json.Decoder[AnyEventReply] = msgspec.json.Decoder(AnyEventReply)


def _describe(state: ObservedState) -> str:
    role = role_name(state.role)
    reads = "" if state.reads == NO_READS else f", reads {msgspec.to_builtins(state.reads)}"
    members = "" if state.members is None else f", {members_text(state.members)}"
    return (
        f"{role} of term {state.current_term}, voted for {state.voted_for}, "
        f"log {describe_log(state.log)}, commit {state.commit_index}{reads}{members}"
    )
