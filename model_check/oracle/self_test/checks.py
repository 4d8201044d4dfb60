"""The checks of the self-test.

Each repeats recorded steps, and changes one thing more than the check before it: the process, then
a reset, then the other servers, then the way to a state. So the first that fails names the cause.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Literal, TypeAlias

from model_check.drive.configurations import last_members
from model_check.findings.conditions import CUSTOM
from model_check.kernel.deadline import Deadline
from model_check.oracle.adapter.cluster import RESET, Adapter, Cluster, OptionsRefused, StepFailed
from model_check.oracle.adapter.declarations import EVENT_TYPES, REPEAT
from model_check.oracle.adapter.observed import Arrival, ForeignEvent, ObservedState
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.replies import AdapterReply, InitOk
from model_check.oracle.adapter.settings import BASE, DEFAULTS, free_settings, preset_names
from model_check.oracle.describe import describe_event
from model_check.oracle.foreign.difference import difference
from model_check.oracle.foreign.failures import failure_label
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.step import ForeignStep
from model_check.oracle.self_test.old_cluster import try_old_start
from model_check.oracle.self_test.recording import RecordedStep, RunRecorder, step_in
from model_check.oracle.wire.messages import understood
from model_check.raft.custom_events import as_custom
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    HeartbeatTimeout,
    Leader,
    NodeId,
    Restart,
)
from raft_ref.disk import WriteCompleted

AdapterCheck: TypeAlias = Literal["protocol", "determinism", "reset", "isolation", "fingerprint"]
SelfTestVerdict: TypeAlias = Literal["passed", "adapter-failed", "inconclusive"]

CHECKS: dict[AdapterCheck, str] = {
    "protocol": "every reply is valid",
    "determinism": "a new process does the same",
    "reset": "a server does the same after a reset",
    "isolation": "a server does the same without the others",
    "fingerprint": "the same events lead to the same fingerprint, and it determines the next step",
}
"""The claim of each check, in their order."""

_NOT_DETERMINISTIC = (
    "a new process does not do the same: fix seeds, clocks, and the order of sets and maps"
)
_NOT_RESET = "a reset leaves something behind: reset the disk and global variables, too"
_NOT_ISOLATED = "a server depends on the others in the process: let them share no variable or file"
_NOT_REPEATED = "repeat leads to another state than its events do one by one"
_UNSTABLE = "the same events lead to another fingerprint: leave out addresses, times and statistics"
_INCOMPLETE = "two different states have the same fingerprint: add what distinguishes them"

RANDOM_RUNS = 3
REPETITIONS = 12
"""An event that leads to a new fingerprint so often in a row probably does so for ever."""


@dataclass(frozen=True)
class EndlessFingerprint:
    """A warning that repeating one event gives a server a new fingerprint each time."""

    problem: str
    difference: str | None
    """How the last two states differ."""

    def __str__(self) -> str:
        return f"{self.problem}; {self.difference}"


@dataclass(frozen=True, kw_only=True)
class SelfTest:
    """The result of a self-test."""

    adapter: Adapter
    init: InitOk | None = None
    """None if the adapter did not start."""
    hidden: frozenset[str] = frozenset()
    """The fields of states and replies that the adapter does not give."""
    steps: tuple[RecordedStep, ...] = ()
    passed: tuple[AdapterCheck, ...] = ()
    failure: AdapterFailed | None = None
    """The fault of the adapter, in the first check that it has not passed."""
    shortfalls: tuple[str, ...] = ()
    """The reasons why the runs tested too little. The Raft may be at fault, or the adapter."""
    endless_fingerprints: tuple[EndlessFingerprint, ...] = ()
    failed_step: str = ""
    """The label of the failure of a server, if that is the shortfall."""
    custom_failure: str = ""
    """How a server failed in the run with custom events. It is no shortfall: such events provoke
    bugs, which searches report, and a baseline may know."""
    replayed_steps: int = 0
    """The steps of simulated runs that a replay has verified."""
    low_speed: float | None = None
    """The simulated steps a second, if they were far fewer than the adapter declares."""

    @property
    def warnings(self) -> tuple[str, ...]:
        """The oddities that do not fail the test, as sentences."""
        return (*map(str, self.endless_fingerprints), *filter(None, [self.custom_failure]))

    @property
    def verdict(self) -> SelfTestVerdict:
        """The verdict on the adapter; it says nothing about the Raft."""
        if self.failure is not None:
            return "adapter-failed"
        return "inconclusive" if self.shortfalls else "passed"

    @property
    def can_be_played(self) -> bool:
        """Whether runs can be played. Only exploration needs isolation and fingerprints."""
        return "reset" in self.passed

    @property
    def events(self) -> dict[str, int]:
        """How often each event was caused."""
        kinds = {**EVENT_TYPES, "deliver": Arrival, "persist": WriteCompleted}
        caused = [type(step.history[-1]) for step in self.steps]
        custom = filter(None, (as_custom(step.history[-1]) for step in self.steps))
        standard = {name: caused.count(kind) for name, kind in kinds.items() if kind in caused}
        return standard | Counter(CUSTOM + event.name for event in custom)

    @property
    def kinds(self) -> dict[str, bool]:
        """The kinds of the messages sent, and whether the rules can read each."""
        messages = (each for step in self.steps for each in step.result.messages)
        return {each.kind: understood(each) is not None for each in messages}


def self_test(adapter: Adapter, deadline: Deadline | None = None) -> SelfTest:
    """Test ``adapter`` in two processes, one after the other, up to its first fault.

    Raises:
        OutOfTime: at the deadline.
    """
    result, check_time = SelfTest(adapter=adapter), (deadline or Deadline()).check
    try:
        with closing(adapter.start()) as cluster:
            reader = StepReader.of(adapter, cluster)
            result = replace(result, init=reader.init, hidden=reader.hidden)
            refused = _refused_presets(adapter, cluster)
            runs, failed = _record(cluster, reader.initial, check_time)
            if cluster.init.events and not failed:
                steps, failure_text = _record_custom_events(cluster, reader.initial, check_time)
                runs, result = [*runs, steps], replace(result, custom_failure=failure_text)
        result = replace(result, steps=tuple(chain(*runs)), passed=("protocol",))
        if failed:
            why = f"server {failed.node} failed on an event: {failed.description}"
            result = replace(result, shortfalls=(why,), failed_step=failure_label(failed.how))
        else:
            result = replace(result, shortfalls=(*_shortfalls(result), *refused))
        with closing(adapter.start()) as cluster:
            repeater = _Repeater(cluster, reader.initial, check_time)
            for name in repeater.checks(adapter, runs):
                result = replace(result, passed=(*result.passed, name))
            endless = tuple(_endless_fingerprints(cluster, result.steps))
            return replace(result, endless_fingerprints=endless)
    except AdapterFailed as failure:
        return replace(result, failure=failure)
    except StepFailed as failure:
        return replace(result, failure=failure.as_adapters_fault())


def _refused_presets(adapter: Adapter, cluster: Cluster) -> list[str]:
    """Start the defaults and each preset, and return a shortfall for each refusal: searches would
    draw again in silence. Afterwards, the servers are new and have their first settings."""
    declared, refused = cluster.init.settings, []
    if not declared:
        return []
    # A setting that the user has pinned may rule a preset out.
    is_pinned = free_settings(declared, dict(adapter.options)) != declared
    for name in (DEFAULTS, *preset_names(declared)):
        try:
            cluster.configure(((BASE, name),))
        except OptionsRefused as refusal:
            if not is_pinned:
                refused.append(f"the adapter refuses {BASE}={name}: {refusal}")
    cluster.configure(adapter.settings)
    if cluster.age is not None:
        cluster.begin_at(cluster.age)
    return refused


def _record(
    cluster: Cluster, initial: tuple[ObservedState, ...], check_time: Callable[[], None]
) -> tuple[list[list[RecordedStep]], StepFailed | None]:
    """The runs, up to the failure of a server; and that failure."""
    runs: list[list[RecordedStep]] = []
    plans: list[Callable[[RunRecorder], Iterator[RecordedStep]]] = [RunRecorder.orderly]
    plans += [RunRecorder.lagging] if "snapshots" in cluster.init.features else []
    plans += [RunRecorder.changing] if "change" in cluster.init.provided else []
    plans += [partial(RunRecorder.random, seed=seed + 1) for seed in range(RANDOM_RUNS)]
    try:
        for plan in plans:
            runs.append([])
            for step in plan(RunRecorder(cluster, initial)):
                runs[-1].append(step)
                check_time()
            for node in range(1, len(initial) + 1):
                cluster.perform(node, [], from_start=True)
    except StepFailed as failed:
        if failed.position == RESET:
            raise
        return runs, failed
    return runs, None


def _record_custom_events(
    cluster: Cluster, initial: tuple[ObservedState, ...], check_time: Callable[[], None]
) -> tuple[list[RecordedStep], str]:
    """A run with the adapter's own events, up to the failure of a server; and that failure."""
    steps = []
    try:
        for step in RunRecorder(cluster, initial).custom():
            steps.append(step)
            check_time()
    except StepFailed as failed:
        return steps, f"server {failed.node} failed in the run with custom events: {failed.how}"
    return steps, ""


def _shortfalls(result: SelfTest) -> Iterator[str]:
    states = [step.result.state for step in result.steps]
    if not result.kinds and result.adapter.servers > 1:
        yield "no server sent a message: election_timeout must start an election"
    elif "role" not in result.hidden and not any(isinstance(each.role, Leader) for each in states):
        yield "no leader was elected, although all messages were delivered"
    elif "commit_index" not in result.hidden and not any(
        step.result.state.commit_index > step.before.commit_index for step in result.steps
    ):
        yield "no entry was committed, although all messages were delivered"
    elif result.init is not None and result.adapter.servers > 1:
        if "pre_vote" in result.init.features and "raft.PreVote" not in result.kinds:
            yield "the adapter declares pre_vote, but no server sent a raft.PreVote"
        if (
            "transfer" in result.events
            and "transfer" in result.init.features
            and "raft.TimeoutNow" not in result.kinds
        ):
            yield "the adapter declares transfer, but no leader sent a raft.TimeoutNow"
        yield from _idle_events(result)
        yield from _invisible_changes(result) if "change" in result.events else ()


def _invisible_changes(result: SelfTest) -> Iterator[str]:
    """The places in which configurations never appeared. The rules would count wrong quorums."""
    steps = [each.result for each in result.steps]
    sent = (understood(each) for step in steps for each in step.messages)
    carried = [entry for each in sent if isinstance(each, AppendEntries) for entry in each.entries]
    applied = [each.entry for step in steps for each in step.applied]
    if all(
        last_members(each.before.log) == last_members(each.result.state.log)
        for each in result.steps
    ):
        yield "the adapter provides change, but no log got an entry with other members"
        return
    for place, entries in (("an AppendEntries", carried), ("applied", applied)):
        if entries and not any(each.members for each in entries):
            yield f"the members changed, but no entry in {place} had members"


def _idle_events(result: SelfTest) -> Iterator[str]:
    """The compactions and reads that had no visible effect, so that their rules are not tested."""
    steps = result.steps
    if "compact" in result.events and all(
        each.result.state.log.base == each.before.log.base for each in steps
    ):
        yield "the adapter provides compact, but no server's snapshot_index rose"
    if "read" not in result.events:
        return
    sent = (understood(each) for step in steps for each in step.result.messages)
    if not any(each.result.answers for each in steps):
        yield "the adapter provides read, but no server answered one in read_ready"
    elif not any(isinstance(each, AppendEntriesReply) and each.round for each in sent):
        yield "reads were answered, but no AppendEntriesReply had a round to confirm them"


class _Repeater:
    """Repeats recorded steps on a new process, and raises `AdapterFailed` at a difference."""

    def __init__(
        self, cluster: Cluster, initial: tuple[ObservedState, ...], check_time: Callable[[], None]
    ) -> None:
        self._cluster, self._check_time = cluster, check_time
        self._initial = dict(enumerate(map(ForeignStep, initial), start=1))
        self._unstable: AdapterFailed | None = None
        """The first difference of fingerprints alone, which only the last check reports."""

    def checks(
        self, adapter: Adapter, runs: Sequence[Sequence[RecordedStep]]
    ) -> Iterator[AdapterCheck]:
        """The checks as they are passed."""
        initial = StepReader.of(adapter, self._cluster).initial
        for node, state in enumerate(initial, start=1):
            pair = self._initial[node], ForeignStep(state)
            self._compare(*pair, f"{_NOT_DETERMINISTIC}. At init", self._cluster.init)
        for run in runs:
            self._repeat(run, _NOT_DETERMINISTIC)
            for node in self._initial:
                self._cluster.perform(node, [], from_start=True)
        yield "determinism"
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
        if REPEAT in self._cluster.init.provided:
            for run in runs:
                self._repeat_at_once({step.node: step for step in run}.values())
        yield "isolation"
        self._exchange_histories([*chain(*runs)])
        yield "fingerprint"

    def _reset(self, node: NodeId) -> None:
        (reply,) = self._cluster.perform(node, [], from_start=True)
        now = ForeignStep(step_in(reply, node, self._cluster).state)
        self._compare(self._initial[node], now, f"{_NOT_RESET}. At S{node}", reply)

    def _repeat(self, steps: Sequence[RecordedStep], fault: str) -> None:
        for step in steps:
            (reply,) = self._cluster.perform(step.node, step.history[-1:], from_start=False)
            now = step_in(reply, step.node, self._cluster)
            self._compare(step.result, now, f"{fault}. {_when(step)}", reply)

    def _repeat_at_once(self, last_steps: Iterable[RecordedStep]) -> None:
        for step in last_steps:
            reply = self._cluster.catch_up([step.node], {step.node: step.history})[step.node]
            now = ForeignStep(step_in(reply, step.node, self._cluster).state)
            self._compare(ForeignStep(step.result.state), now, _NOT_REPEATED, reply)

    def _compare(
        self, then: ForeignStep, now: ForeignStep, fault: str, reply: AdapterReply
    ) -> None:
        self._check_time()
        if _visible(then) != _visible(now):
            changed = difference(_visible(then), _visible(now))
            raise self._cluster.failed(f"{fault}: {changed}", reply)
        if then != now and self._unstable is None:
            self._unstable = self._cluster.failed(f"{_UNSTABLE}; {difference(then, now)}", reply)

    def _exchange_histories(self, steps: Sequence[RecordedStep]) -> None:
        """Take each step again after the shortest history that leads to the same fingerprint."""
        if self._unstable is not None:
            raise self._unstable
        shortest: dict[tuple[NodeId, str], tuple[tuple[ForeignEvent, ...], ObservedState]] = {
            (node, each.state.fingerprint): ((), each.state) for node, each in self._initial.items()
        }
        for step in sorted(steps, key=lambda each: len(each.history)):
            state = step.result.state
            _, other = shortest.setdefault((step.node, state.fingerprint), (step.history, state))
            if other != state:
                changed = difference(ForeignStep(other), ForeignStep(state))
                raise AdapterFailed(f"{_INCOMPLETE}. At S{step.node}: {changed}")
        for step in steps:
            self._check_time()
            history = (*shortest[step.node, step.before.fingerprint][0], step.history[-1])
            if history != step.history:
                *_, reply = self._cluster.perform(step.node, history, from_start=True)
                if changed := difference(step.result, step_in(reply, step.node, self._cluster)):
                    raise self._cluster.failed(f"{_INCOMPLETE}. {_when(step)}: {changed}", reply)


def _endless_fingerprints(
    cluster: Cluster, steps: Sequence[RecordedStep]
) -> Iterator[EndlessFingerprint]:
    """A warning if a repeated event changes the fingerprint each time, and nothing that bounds
    limit."""
    for kind in (HeartbeatTimeout, Restart):
        step = next((each for each in steps if isinstance(each.history[-1], kind)), None)
        if step is None:
            continue
        history = step.history + step.history[-1:] * REPETITIONS
        with suppress(StepFailed):  # a new step, so a matter of the Raft
            replies = cluster.perform(step.node, history, from_start=True)[-REPETITIONS:]
            states = [ForeignStep(step_in(each, step.node, cluster).state) for each in replies]
            if len(set(states)) < REPETITIONS or len(set(map(_visible, states))) > 1:
                continue
            yield EndlessFingerprint(
                f"{_when(step)}, the fingerprint is new each of {REPETITIONS} times, so an "
                "exploration may never end",
                difference(*states[-2:]),
            )
        return


def _visible(step: ForeignStep) -> ForeignStep:
    return replace(step, state=replace(step.state, fingerprint=""))


def _when(step: RecordedStep) -> str:
    return f"When {describe_event(step.node, step.history[-1])}"
