"""The table of learnt steps: what each event does in each state of a server behind an adapter.

A process can return to a state only by repeating events. So `Table` also keeps the step that first
led to each state, and `history` follows these steps back to the initial state.

A table can be kept in a `table_file`. Every step is written as soon as it is learnt, so an
interrupted exploration loses nothing, and the next exploration continues where it ended.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from pathlib import Path

import msgspec

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.messages import AdapterMessage
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.exploring.table_file import StepRow, TableFile, UntrustedTable
from model_check.stepped.exploring.table_file import TableError as TableError
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.declarations import PARTIAL_FINGERPRINTS
from model_check.stepped.protocol.observed import AdapterEvent, ObservedState, observed_event
from model_check.stepped.protocol.replies import AnyEventReply, EventReply, InitOk
from model_check.stepped.protocol.schedule import decode_local_event, encode_local_event
from raft_ref import NodeId, Restart

type LocalEvent = tuple[NodeId, ObservedState, AdapterEvent]
"""An event at a server, with the state of the server before it."""


class Table(StepReader):
    """The steps of all servers, by state and event, and how each state was first reached.

    Raises:
        TableError: if the file ``path`` is not a table, or is one for other settings.
    """

    def __init__(self, init: InitOk, identity: Mapping[str, str], path: Path | None = None) -> None:
        super().__init__(init)
        self.notes: list[str] = []
        """Remarks on the file, as sentences."""
        self._file: TableFile | None = None
        if path is not None:
            self._open(TableFile(path, identity))

    def _forget(self) -> None:
        super()._forget()
        self.has_lossy_restart = False
        """Whether a restart has changed the term, vote or log of a server without a disk."""
        self._messages: dict[AdapterMessage, AdapterMessage] = {}
        self._steps: dict[LocalEvent, AdapterStep] = {}
        self._origins: dict[tuple[NodeId, ObservedState], LocalEvent | None] = dict.fromkeys(
            enumerate(self.initial, start=1)
        )
        """For each state, the step that first led to it; None for an initial state."""
        self._row_of: dict[tuple[NodeId, ObservedState], int] = dict.fromkeys(self._origins, 0)
        """For each state, the row of that step in the file; 0 for an initial state."""

    def _interned(self, messages: list[AdapterMessage]) -> tuple[AdapterMessage, ...]:
        return tuple(map(self._messages.setdefault, messages, messages, strict=True))

    @staticmethod
    def of(adapter: Adapter, cluster: Cluster, path: Path | None = None) -> Table:
        """The table for a process that has just been started. On an error, the process is ended.

        Raises:
            AdapterFailed: if the adapter has violated the protocol at ``init``.
            TableError: if ``path`` is not a table of this adapter.
        """
        init = StepReader.of(adapter, cluster).init
        try:
            # Only a file needs the identity, which takes a digest of the whole executable.
            return Table(init, {} if path is None else adapter.identity(init), path)
        except BaseException:
            cluster.close()
            raise

    def __len__(self) -> int:
        return len(self._steps)

    def __contains__(self, key: LocalEvent) -> bool:
        return key in self._steps

    def __getitem__(self, key: LocalEvent) -> AdapterStep:
        return self._steps[key]

    def items(self) -> Iterable[tuple[LocalEvent, AdapterStep]]:
        """Return all steps. The step that first reaches a state precedes the steps from it."""
        return self._steps.items()

    @property
    def states(self) -> int:
        """The number of local states, of all servers together."""
        return len(self._origins)

    @property
    def local_states(self) -> list[tuple[NodeId, ObservedState]]:
        """Each server with each of its states, in the order in which they were first reached."""
        return list(self._origins)

    @property
    def messages(self) -> Iterable[AdapterMessage]:
        """Every message that a server sent in some step."""
        return self._messages

    def history(self, node: NodeId, state: ObservedState) -> list[tuple[AdapterEvent, AdapterStep]]:
        """The events that lead ``node`` from its initial state to ``state``, with their steps."""
        steps = []
        origin = self._origins[node, state.as_reported]
        while origin is not None:
            _, before, event = origin
            steps.append((event, self._steps[origin]))
            origin = self._origins[node, before]
        return steps[::-1]

    def events_to(self, node: NodeId, state: ObservedState) -> list[AdapterEvent]:
        """The events of `history`."""
        return [event for event, _ in self.history(node, state)]

    @property
    def merges_states(self) -> bool:
        """Whether two histories that lead to the same fingerprint have led to the same state."""
        return PARTIAL_FINGERPRINTS not in self.init.reports

    def identified(self, key: LocalEvent, step: AdapterStep) -> AdapterStep:
        """Return ``step`` with a fingerprint that identifies its state. A partial fingerprint is
        replaced by a digest of the server's history."""
        if self.merges_states:
            return step
        node, before, event = key
        digest = sha256((before.fingerprint + encode_local_event(node, event)).encode())
        return replace(step, state=replace(step.state, fingerprint=digest.hexdigest()))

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
        node, before, event = key
        if isinstance(learnt, str):
            self._steps[key] = AdapterStep(before, failure=learnt)
            return
        step = self._steps[key] = self.identified(key, self.read(node, learnt))
        if before.disk is None and isinstance(observed_event(event), Restart):
            self.has_lossy_restart |= step.state.persistent != before.persistent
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
        # By server and row: the state after that row's step. Row 0 stands for the initial state.
        states = {(node, 0): state for node, state in enumerate(self.initial, start=1)}
        try:
            for row, node, origin, event, reply, failure in rows:
                key = node, states[node, origin], decode_local_event(event, self.servers)
                self._enter(key, failure or decode_strictly(reply or b"", _EVENT_REPLIES), row)
                states[node, row] = self._steps[key].state
        except (AdapterProtocolError, KeyError, TypeError) as error:
            raise UntrustedTable(f"is damaged ({error})") from None


_EVENT_REPLIES: msgspec.json.Decoder[AnyEventReply] = msgspec.json.Decoder(AnyEventReply)
