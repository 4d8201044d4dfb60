"""Asks an adapter for the steps of single servers, and stores them in a table.

To learn what an event does in some state, the learner resets a server, repeats the events that led
to that state, and then causes the event. This works only if a server is a deterministic function of
its events. So every repeated step is verified to have the same outcome as before.
"""

import os
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor, Future, ThreadPoolExecutor, wait
from functools import cache
from math import inf
from pathlib import Path
from threading import Event

from model_check.encoding.decoding import AdapterProtocolError
from model_check.stepped.confirming.confirm import confirm
from model_check.stepped.confirming.determinism import NotRepeated, RunInputs
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.exploring.table import LocalEvent, Table
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterEvent, AdapterReplay, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import EventReply, InitOk
from model_check.stepped.protocol.step_failure import RESET, StepFailed
from model_check.support.deadline import Deadline
from raft_ref import NodeId

type _Past = list[tuple[AdapterEvent, AdapterStep]]
type _PastOf = Callable[[NodeId, ObservedState], _Past]
"""Returns the events and steps that led a server to a state, like `Table.history`."""


class Learner:
    """Fills a table of steps, with one adapter process for each worker.

    Raises:
        AdapterFailed: here or later, if the adapter is at fault.
        TableError: if ``table_path`` is not a table of this adapter.
    """

    def __init__(
        self,
        adapter: Adapter,
        workers: int | None,
        table_path: Path | None = None,
        *,
        deadline: Deadline | None = None,
        max_steps: int | None = None,
    ) -> None:
        """``workers`` are threads; by default, one for each processor.

        Learning ends after ``max_steps`` steps of the adapter. Each learnt step counts with the
        history that leads to it, since repeating long histories is most of the work.
        """
        self.max_steps = max_steps
        self._steps_left = inf if max_steps is None else max_steps
        self._remote: Executor | None = None
        self._adapter = adapter
        self._deadline = deadline or Deadline()
        self._closing = Event()
        first = _RepeatingCluster(adapter, self._closing)
        self.table = Table.of(adapter, first.process, table_path)
        self._clusters = [first]
        self._workers = workers or os.cpu_count() or 1
        self._pool = ThreadPoolExecutor(self._workers)
        self.calls = 0
        """The number of steps learnt from the adapter, as opposed to loaded from the file."""

    def __enter__(self) -> Learner:
        return self

    def __exit__(self, *_: object) -> None:
        """End all processes, and save the table."""
        self._closing.set()
        for cluster in self._clusters:
            cluster.process.kill()  # so that no worker waits for a reply
        self._pool.shutdown(cancel_futures=True)
        for cluster in self._clusters:
            cluster.process.close()
        self.table.close()

    def spread_over(self, remote: Executor, workers: int) -> None:
        """From now on, ask the processes of ``remote``, each of which starts the adapter."""
        self._remote = remote
        self._workers = workers

    def limit_to(self, max_steps: int) -> None:
        """End the learning after ``max_steps`` more steps of the adapter."""
        self.max_steps = self._steps_left = max_steps

    def can_give(self, key: LocalEvent) -> bool:
        """Whether `step` can answer: the step is in the table, or ``max_steps`` allows learning
        it."""
        return self._steps_left > 0 or key in self.table

    def step(self, key: LocalEvent) -> AdapterStep:
        """The effect of an event on a server, from the table or, if it is not there, learnt now."""
        if key not in self.table:
            self.learn([key])
        return self.table[key]

    def learn(self, keys: Iterable[LocalEvent]) -> None:
        """Learn the steps in ``keys`` that the table lacks, up to ``max_steps``.

        The states in which they begin must be in the table.

        Raises:
            OutOfTime: if the deadline passes first. Nothing more can be learnt after that.
        """
        unknown = []
        for key in dict.fromkeys(keys):
            if self._steps_left > 0 and key not in self.table:
                unknown.append(key)
                if self.max_steps is not None:
                    self._steps_left -= len(self.table.history(*key[:2])) + 1
        if not unknown:
            return
        self._deadline.check()
        # Each worker gets consecutive keys, since events of the same state stand together: after an
        # event that changes nothing, the server is already in the state that the next one needs.
        size = -(-len(unknown) // self._workers)
        shares = [unknown[start : start + size] for start in range(0, len(unknown), size)]
        futures = self._submit(shares)
        self._await(futures)
        for share, future in zip(shares, futures, strict=True):
            for key, learnt in zip(share, future.result(), strict=True):
                self.calls += 1
                try:
                    self.table.add(key, learnt)
                except AdapterProtocolError as error:  # it contradicts a reply of another process
                    raise AdapterFailed(str(error)) from None
        self.table.save()

    def confirm(self, run: AdapterReplay, before_each: Callable[[], None] = lambda: None) -> None:
        """Repeat a run of learnt steps on a new process, whose servers take it together.

        Raises:
            AdapterFailed: if a step has another outcome than the learnt one.
        """
        histories = self.table.events_to if self.table.merges_states else None
        confirm(self._adapter, self.table, run, before_each, histories=histories)

    def _submit(self, shares: list[list[LocalEvent]]) -> list[Future[list[EventReply | str]]]:
        table = self.table
        if self._remote is not None and sum(map(len, shares)) > 1:  # one is quicker to ask here
            starts = ({key[:2] for key in share} for share in shares)
            histories = ({start: table.history(*start) for start in each} for each in starts)
            return [
                self._remote.submit(_learn_remotely, self._adapter, table.init, *each)
                for each in zip(histories, shares, strict=True)
            ]
        while len(self._clusters) < len(shares):
            self._clusters.append(_RepeatingCluster(self._adapter, self._closing))
        return [
            self._pool.submit(cluster.learn, table, table.history, share)
            for cluster, share in zip(self._clusters, shares, strict=False)
        ]

    def _await(self, futures: Sequence[Future[list[EventReply | str]]]) -> None:
        """Wait for all ``futures``.

        Raises:
            KeyboardInterrupt: on an interrupt, or when the deadline passes. The workers stop then.
        """
        try:
            while wait(futures, self._deadline.left).not_done:
                self._deadline.check()
        except KeyboardInterrupt:
            self._closing.set()
            raise


def _learn_remotely(
    adapter: Adapter,
    init: InitOk,
    histories: dict[tuple[NodeId, ObservedState], _Past],
    keys: Sequence[LocalEvent],
) -> list[EventReply | str]:
    """Learn in a worker process. No call depends on an earlier call, so workers can be replaced."""
    return _cluster_of(adapter).learn(Table(init, {}), lambda *start: histories[start], keys)


@cache
def _cluster_of(adapter: Adapter) -> _RepeatingCluster:
    """The adapter of this worker process, which ends with the worker."""
    return _RepeatingCluster(adapter, Event())


class _RepeatingCluster:
    """An adapter process that can put each of its servers into any state of the table."""

    def __init__(self, adapter: Adapter, closing: Event) -> None:
        self._adapter = adapter
        self._closing = closing
        self.process = adapter.start()
        self._states: dict[NodeId, ObservedState] = {}
        """The current state of each server; a server that must be reset first is missing."""

    def learn(
        self, table: Table, past: _PastOf, keys: Sequence[LocalEvent]
    ) -> list[EventReply | str]:
        """The reply or the failure for each of ``keys``; fewer if the learner closes meanwhile."""
        return [self._learn(table, past, key) for key in keys if not self._closing.is_set()]

    def _learn(self, table: Table, past: _PastOf, key: LocalEvent) -> EventReply | str:
        try:
            return self._perform(table, past, key)
        except StepFailed as failed:
            if self._closing.is_set():  # it failed because its process was killed
                raise
            if failed.position == RESET:
                raise failed.as_adapters_fault() from None
            first = failed
        # A new process shows whether the server always fails on this event.
        self._start_again()
        try:
            reply = self._perform(table, past, key)
        except StepFailed as failed:
            if not failed.is_last:  # it fails on an event on which it did not fail before
                raise self._not_repeated(failed.as_adapters_fault(), past, key) from None
            if not failed.is_alive:
                self._start_again()
            return failed.description
        # ``is_last`` says that it failed on the new event, not on the history before it.
        if first.is_last:
            fault = AdapterFailed(
                f"server {key[0]} failed on an event, but not when a new process repeated the same "
                f"events: {first.how}",
                first.request,
                stderr=first.stderr,
            )
            raise self._not_repeated(fault, past, key)
        # The first process failed on its history, the second did not: an earlier event had damaged
        # the process, not the server.
        return reply

    def _not_repeated(self, failed: AdapterFailed, past: _PastOf, key: LocalEvent) -> NotRepeated:
        """Return ``failed`` with the events that the server has got. A fingerprint may be at fault:
        a step may have been learnt after another history."""
        node, before, event = key
        history = *(earlier for earlier, _ in past(node, before)), event
        return RunInputs.at(self._adapter, node, history).not_repeated(failed, is_certain=False)

    def _start_again(self) -> None:
        self.process.close()
        self.process = self._adapter.start()
        self._states = {}

    def _perform(self, table: Table, past: _PastOf, key: LocalEvent) -> EventReply:
        """Put a server into a state, cause an event, and return the reply to it.

        Raises:
            AdapterFailed: if the server does not reach the state as it did before.
            StepFailed: if the server fails on the event, or on the way to the state.
        """
        node, before, event = key
        in_place = self._states.pop(node, None) == before
        history = [] if in_place else past(node, before)
        events = [earlier for earlier, _ in history] + [event]
        *replies, reply = self.process.perform(node, events, from_start=not in_place)
        # ``replies`` begins with that to the reset, so the number 0 stands for the initial state.
        expected = [] if in_place else [AdapterStep(table.initial[node - 1])]
        expected += [step for _, step in history]
        for number, (step, again) in enumerate(zip(expected, replies, strict=True)):
            now = table.read_from(self.process, node, again)
            if number:
                now = table.identified((node, expected[number - 1].state, events[number - 1]), now)
            if now != step:
                what = (
                    f"server {node} is not deterministic: event {number} of its history had "
                    f"another outcome before"
                    if number
                    else f"a reset of server {node} does not restore its initial state"
                )
                fault = self.process.failed(f"{what}: {difference(step, now)}", again)
                raise self._not_repeated(fault, past, key)
        self._states[node] = table.identified(key, table.read_from(self.process, node, reply)).state
        return reply
