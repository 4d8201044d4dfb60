"""Tests an adapter by repeating recorded steps in several ways, and comparing the replies.

Each check changes one thing more than the check before it: a new process, then a reset, then each
server alone, then another history with the same fingerprint. So the first check that fails names
the cause.

An *adapter* runs another Raft one event at a time. Its *fingerprint* of a server must stand for the
whole state, unless the adapter declares `PARTIAL_FINGERPRINTS`.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import Literal

from model_check.stepped.confirming.determinism import NotDeterministic, RunInputs
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.reader import StepReader, step_in
from model_check.stepped.confirming.step import AdapterStep, without_fingerprint
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.declarations import PARTIAL_FINGERPRINTS, REPEAT
from model_check.stepped.protocol.observed import AdapterEvent, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import AdapterReply
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.self_test.old_cluster import try_old_start
from model_check.stepped.self_test.recording import RecordedStep
from raft_ref import NodeId

type AdapterCheck = Literal["protocol", "determinism", "reset", "isolation", "fingerprint"]

_NOT_DETERMINISTIC = (
    "a new process does not do the same: fix seeds, clocks, and the order of sets and maps"
)
_NOT_RESET = "a reset leaves something behind: reset the disk and global variables, too"
_NOT_ISOLATED = "a server depends on the others in the process: let them share no variable or file"
_NOT_REPEATED = "repeat leads to another state than its events do one by one"
_UNSTABLE = "the same events lead to another fingerprint: leave out addresses, times and statistics"
_INCOMPLETE = "two different states have the same fingerprint: add what distinguishes them"


class StepRepeater:
    """Repeats recorded steps on a new process, and raises `AdapterFailed` at a difference."""

    def __init__(
        self,
        adapter: Adapter,
        cluster: Cluster,
        initial: tuple[ObservedState, ...],
        check_time: Callable[[], None],
    ) -> None:
        self._adapter = adapter
        self._cluster = cluster
        self._check_time = check_time
        self._events: list[tuple[NodeId, AdapterEvent]] = []
        """The events of the last run that was repeated, as far as it has come."""
        self._initial = dict(enumerate(map(AdapterStep, initial), start=1))
        self._unstable: AdapterFailed | None = None
        """The first step in which only the fingerprint differed. The last check reports it."""

    def checks(self, runs: Sequence[Sequence[RecordedStep]]) -> Iterator[AdapterCheck]:
        """Run the checks on the recorded ``runs``, and yield the name of each that passes."""
        try:
            yield from self._checks(self._adapter, runs)
        except StepFailed as failed:
            fault = failed.as_adapters_fault()
            raise self._inputs.not_repeated(fault, is_certain=False) from None

    @property
    def _inputs(self) -> RunInputs:
        return RunInputs(self._adapter, tuple(self._events))

    def _checks(
        self, adapter: Adapter, runs: Sequence[Sequence[RecordedStep]]
    ) -> Iterator[AdapterCheck]:
        initial = StepReader.of(adapter, self._cluster).initial
        for node, state in enumerate(initial, start=1):
            pair = self._initial[node], AdapterStep(state)
            self._compare(*pair, _NOT_DETERMINISTIC, "At init", self._cluster.init)
        for run in runs:
            self._repeat(run, _NOT_DETERMINISTIC)
            for node in self._initial:
                self._cluster.perform(node, [], from_start=True)  # a reset, checked only below
        yield "determinism"
        # Also test a reset to a high term and index, if the adapter offers that.
        try_old_start(adapter, self._cluster, [*chain(*runs)])
        for run in runs:
            for node in self._initial:
                self._reset(node)
            self._repeat(run, _NOT_RESET)
        yield "reset"
        for run in runs:
            for node in self._initial:
                self._reset(node)
                self._repeat([step for step in run if step.node == node], _NOT_ISOLATED)
        for run in runs if REPEAT in self._cluster.init.provided else ():
            self._repeat_at_once({step.node: step for step in run}.values())
        yield "isolation"
        if PARTIAL_FINGERPRINTS not in self._cluster.init.provided:
            self._exchange_histories([*chain(*runs)])
            yield "fingerprint"

    def _reset(self, node: NodeId) -> None:
        (reply,) = self._cluster.perform(node, [], from_start=True)
        now = AdapterStep(step_in(reply, node, self._cluster).state)
        self._compare(self._initial[node], now, _NOT_RESET, f"At S{node}", reply)

    def _repeat(self, steps: Sequence[RecordedStep], fault: str) -> None:
        self._events = []
        for step in steps:
            self._events.append((step.node, step.history[-1]))
            (reply,) = self._cluster.perform(step.node, step.history[-1:], from_start=False)
            now = step_in(reply, step.node, self._cluster)
            self._compare(step.result, now, fault, step.when, reply)

    def _repeat_at_once(self, last_steps: Iterable[RecordedStep]) -> None:
        """Check that ``repeat`` with a server's whole history leads to its recorded state."""
        for step in last_steps:
            self._events = [(step.node, event) for event in step.history]
            reply = self._cluster.catch_up([step.node], {step.node: step.history})[step.node]
            now = AdapterStep(step_in(reply, step.node, self._cluster).state)
            self._compare(
                AdapterStep(step.result.state), now, _NOT_REPEATED, f"At S{step.node}", reply
            )

    def _compare(
        self, then: AdapterStep, now: AdapterStep, fault: str, where: str, reply: AdapterReply
    ) -> None:
        self._check_time()
        if then == now:
            return
        if without_fingerprint(then) != without_fingerprint(now):
            size = f"in a cluster of {self._adapter.servers}"
            steps = without_fingerprint(then), without_fingerprint(now)
            failed = self._difference(f"{fault}. {where}, {size}", *steps, reply)
            if fault in (_NOT_DETERMINISTIC, _NOT_RESET):  # all inputs were the same
                lines = failed.request, failed.reply, failed.stderr
                raise NotDeterministic(failed.reason, *lines, inputs=self._inputs)
            raise self._inputs.not_repeated(failed, is_certain=False)
        if self._unstable is None:
            self._unstable = self._cluster.failed(f"{_UNSTABLE}; {difference(then, now)}", reply)

    def _difference(
        self, start: str, then: AdapterStep, now: AdapterStep, reply: AdapterReply
    ) -> AdapterFailed:
        """Return the failure that begins with ``start``, and names the fields that differ."""
        failed = self._cluster.failed(start, reply)  # first, since decoding is a new exchange
        return replace(failed, reason=f"{start}: {difference(then, now, self._cluster.decoded)}")

    def _exchange_histories(self, steps: Sequence[RecordedStep]) -> None:
        """Take each step again after the shortest history that leads to the same fingerprint."""
        if self._unstable is not None:
            raise self._unstable
        shortest: dict[tuple[NodeId, str], tuple[tuple[AdapterEvent, ...], ObservedState]] = {
            (node, start.state.fingerprint): ((), start.state)
            for node, start in self._initial.items()
        }
        for step in sorted(steps, key=lambda step: len(step.history)):
            state = step.result.state
            _, other = shortest.setdefault((step.node, state.fingerprint), (step.history, state))
            if other != state:
                changed = difference(AdapterStep(other), AdapterStep(state))
                raise AdapterFailed(f"{_INCOMPLETE}. At S{step.node}: {changed}")
        for step in steps:
            self._check_time()
            history = (*shortest[step.node, step.before.fingerprint][0], step.history[-1])
            if history != step.history:
                self._events = [(step.node, event) for event in history]
                self._cluster.catch_up([step.node], {step.node: history[:-1]})
                (reply,) = self._cluster.perform(step.node, history[-1:], from_start=False)
                if difference(step.result, now := step_in(reply, step.node, self._cluster)):
                    failed = self._difference(
                        f"{_INCOMPLETE}. {step.when}", step.result, now, reply
                    )
                    raise self._inputs.not_repeated(failed, is_certain=False)
