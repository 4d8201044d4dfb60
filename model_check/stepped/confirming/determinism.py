"""Decides whether a run that did not repeat shows nondeterminism, and finds the step that differs.

A search often notices a difference long after its cause, and an incomplete fingerprint has the same
symptoms. So the search raises `NotRepeated` with the inputs of its run. `diagnosed` gives exactly
these inputs to several new processes. That involves no fingerprint, so any difference is
nondeterminism.

Each process takes the run several times, with resets in between. Every such *pass* is compared with
the first (`first_difference`).
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace

from model_check.kernel.actions import Occur
from model_check.simulator.servers import ServersUnusable
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.reader import StepReader, step_in
from model_check.stepped.confirming.step import AdapterStep, without_fingerprint
from model_check.stepped.describe import describe_event
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.observed import AdapterEvent
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import (
    DETERMINISM,
    AdapterAction,
    NetworkPart,
    Schedule,
    local_event,
)
from model_check.stepped.protocol.step_failure import StepFailed
from raft_ref import NodeId

PROCESSES = 8
"""The most processes to compare. Eight miss a random two-way choice once in 128 times."""
FEW_PROCESSES = 2
"""The processes to compare before a search is repeated without relying on fingerprints. The number
is low, since an adapter with incomplete fingerprints pays for it in every search."""
PASSES = 3
"""How often each process takes the run, with resets in between."""

type _Pass = Sequence[AdapterStep | StepFailed]
"""The initial state of each server, then the result of each event up to the first failure."""


@dataclass(frozen=True)
class RunInputs:
    """The events that the servers of an adapter get, with the exact payloads of messages."""

    adapter: Adapter
    events: tuple[tuple[NodeId, AdapterEvent], ...]

    @classmethod
    def of(cls, adapter: Adapter, actions: Iterable[AdapterAction]) -> RunInputs:
        """Return the inputs of the run with these ``actions``."""
        return cls(adapter, tuple(filter(None, map(local_event, actions))))

    @classmethod
    def at(cls, adapter: Adapter, node: NodeId, history: Iterable[AdapterEvent]) -> RunInputs:
        """Return the inputs of a single server."""
        return cls(adapter, tuple((node, event) for event in history))

    def not_repeated(self, failed: AdapterFailed, *, is_certain: bool = True) -> NotRepeated:
        """Return ``failed`` with these inputs, on which the servers behaved differently before."""
        lines = failed.request, failed.reply, failed.stderr
        return NotRepeated(failed.reason, *lines, inputs=self, is_certain=is_certain)


@dataclass(eq=False)
class NotRepeated(AdapterFailed):
    """Servers have not repeated their earlier steps. `diagnosed` finds out why."""

    inputs: RunInputs | None = None
    is_certain: bool = True
    """Whether only nondeterminism can explain the difference, and not a faulty fingerprint."""


@dataclass(eq=False)
class NotDeterministic(AdapterFailed, ServersUnusable):
    """The same inputs have had different results, so no search can go on."""

    inputs: RunInputs | None = None

    @property
    def saved_run(self) -> Schedule:
        """The inputs as a schedule, whose replay looks for the difference again."""
        assert self.inputs is not None
        adapter = self.inputs.adapter
        return Schedule(
            servers=adapter.servers,
            voters=adapter.voters,
            age=adapter.age,
            options=adapter.all_options,
            network=NetworkPart(name="replayable"),
            finding=f"{DETERMINISM}: {self.reason}",
            actions=tuple(Occur(*node_event) for node_event in self.inputs.events),
        )


def diagnosed(failed: AdapterFailed) -> AdapterFailed:
    """Return ``failed`` as `NotDeterministic` if it is a `NotRepeated` that nondeterminism
    explains, and otherwise as a plain failure."""
    if not isinstance(failed, NotRepeated) or failed.inputs is None:
        return failed
    if shown := shown_nondeterminism(failed):
        return shown
    lines = failed.request, failed.reply, failed.stderr
    if not failed.is_certain:
        return AdapterFailed(failed.reason, *lines)
    reason = (
        f"{failed.reason} (in a cluster of {failed.inputs.adapter.servers}; new processes showed "
        "no difference, so it is rare, or depends on earlier runs)"
    )
    return NotDeterministic(reason, *lines, inputs=failed.inputs)


def as_nondeterminism(failed: AdapterFailed) -> NotDeterministic:
    """Return the `diagnosed` failure if it is nondeterminism, and raise it otherwise."""
    if isinstance(cause := diagnosed(failed), NotDeterministic):
        return cause
    raise cause


def shown_nondeterminism(
    failed: AdapterFailed, processes: int = PROCESSES
) -> NotDeterministic | None:
    """Return the `first_difference` in the inputs of ``failed``, if it has any."""
    if isinstance(failed, NotDeterministic):
        return failed
    if isinstance(failed, NotRepeated) and failed.inputs is not None:
        with suppress(AdapterFailed):  # a further fault must not hide the first
            return first_difference(failed.inputs, processes)
    return None


def first_difference(inputs: RunInputs, processes: int = PROCESSES) -> NotDeterministic | None:
    """Give ``inputs`` to new processes, and return the first step whose results differ, if any.

    Raises:
        AdapterFailed: if the adapter violates the protocol.
    """
    first: _Pass = ()
    for process in range(processes):
        with closing(inputs.adapter.start()) as cluster:
            for resets, now in enumerate(_passes(inputs, cluster)):
                first = first or now
                where = "after a reset" if resets else "in a new process"
                if found := _compared(inputs, first, now, where, cluster):
                    return found
        if process and isinstance(last := first[-1], StepFailed) and last.has_hung:
            break  # each further process would cost a step timeout
    return None


def _passes(inputs: RunInputs, cluster: Cluster) -> Iterator[_Pass]:
    """Yield the passes of one process, up to a failure of a server, which may have damaged it."""
    for resets in range(PASSES):
        if resets:
            cluster.begin_at(cluster.age)
        steps = [*map(AdapterStep, StepReader.of(inputs.adapter, cluster).initial)]
        try:
            for node, event in inputs.events:
                (reply,) = cluster.perform(node, [event], from_start=False)
                steps.append(step_in(reply, node, cluster))
        except StepFailed as failed:
            yield [*steps, failed]
            return
        yield steps


def _compared(
    inputs: RunInputs, first: _Pass, now: _Pass, where: str, cluster: Cluster
) -> NotDeterministic | None:
    """Return the first step in which two passes differ, if any. ``where`` describes the second."""
    servers = inputs.adapter.servers
    # A pass begins with the initial states, which get the numbers up to 0. Events count from 1.
    for number, pair in enumerate(zip(first, now, strict=False), start=1 - servers):
        if change := _change(*pair, cluster):
            events = inputs.events[: max(number, 0)]
            step = (
                f"step {number} ({describe_event(*events[-1])})"
                if events
                else f"the initial state of S{number + servers}"
            )
            return NotDeterministic(
                f"the servers are not deterministic: in a cluster of {servers}, {step} differs "
                f"{where}: {change}",
                inputs=replace(inputs, events=events),
            )
    return None


def _change(
    before: AdapterStep | StepFailed, now: AdapterStep | StepFailed, cluster: Cluster
) -> str:
    """Return how two results of a step differ; empty if they do not. Any two failures count as
    equal, since their texts can name memory addresses."""
    if isinstance(now, StepFailed):
        return "" if isinstance(before, StepFailed) else f"it fails now: {now.how}"
    if isinstance(before, StepFailed):
        return f"it failed the first time: {before.how}"
    before = without_fingerprint(before)
    now = without_fingerprint(now)
    return "" if before == now else difference(before, now, cluster.decoded)
