"""Runs the self-test: records some runs, checks what they reach, and repeats them.

`self_test` records runs on one process, and a `StepRepeater` repeats them on a second process, to
pass the `CHECKS` one by one. In between, `_shortfalls` looks for things that the runs should have
shown, such as a leader, a commit, or an answered read. Last, `_endless_fingerprints` warns if a
fingerprint changes although nothing else does, as with a counter of heartbeats.

The self-test checks an *adapter*, the program that runs a user's Raft one event at a time, and not
that Raft. A *fingerprint* is the adapter's text for a server's whole state. A *shortfall* is a
reason why the runs tested too little. A *preset* is a named set of the library's settings.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Literal

from model_check.encoding.messages import understood
from model_check.findings.conditions import CUSTOM
from model_check.raft.custom_events import as_custom
from model_check.simulator.configurations import last_members
from model_check.stepped.confirming.determinism import NotDeterministic, diagnosed
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.confirming.reader import StepReader, step_in
from model_check.stepped.confirming.step import AdapterStep, without_fingerprint
from model_check.stepped.protocol.cluster import Adapter, Cluster, OptionsRefused
from model_check.stepped.protocol.declarations import EVENT_TYPES, PARTIAL_FINGERPRINTS, SLOW_START
from model_check.stepped.protocol.observed import AdapterEvent, Arrival, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import EventReply, InitOk
from model_check.stepped.protocol.settings import BASE, DEFAULTS, free_settings, preset_names
from model_check.stepped.protocol.step_failure import RESET, StepFailed
from model_check.stepped.self_test.recording import RecordedStep, RunRecorder, directed_plans
from model_check.stepped.self_test.repeating import AdapterCheck, StepRepeater
from model_check.support.deadline import Deadline
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ChangeRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    Restart,
)
from raft_ref.disk import WriteCompleted
from spec.describe import members_text
from spec.observation.key_value import KEY_VALUE, ReadValue

type SelfTestVerdict = Literal["passed", "adapter-failed", "inconclusive"]

CHECKS: dict[AdapterCheck, str] = {
    "protocol": "every reply is valid",
    "determinism": "a new process does the same",
    "reset": "a server does the same after a reset",
    "isolation": "a server does the same without the others",
    "fingerprint": "the same events lead to the same fingerprint, and it determines the next step",
}
"""The claim of each check, in their order."""

NO_MESSAGE = "no server sent a message: election_timeout must start an election"

CUT_SHORT = "only some runs were repeated, since the adapter is too slow for this --budget"
RECORDING_SHARE = 0.03
LEAST_RECORDING_SECONDS = 1.5
"""The share of the budget, and the least seconds, after which no more runs are recorded, and only
the first is repeated. The searches that follow have over 50 times the steps, so they could only
fail, not pass."""
RANDOM_RUNS = 3
REPETITIONS = 12
"""If repeating an event gives this many new fingerprints, it probably always will."""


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
    """How a server failed in the run with custom events. This is only a warning: such events
    provoke bugs of the Raft, which the searches report and a baseline may accept."""
    replayed_steps: int = 0
    """The steps of simulated runs that a replay has verified."""
    five_servers: str = ""
    """The result with five servers, in words; empty if they were not tried as well."""
    lacks_five: bool = False
    """Whether the adapter does not start with five servers, or their runs tested too little."""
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
        return "reset" in self.passed and not isinstance(self.failure, NotDeterministic)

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
        messages = (message for step in self.steps for message in step.result.messages)
        return {message.kind: understood(message) is not None for message in messages}


def self_test(
    adapter: Adapter,
    deadline: Deadline | None = None,
    *,
    is_brief: bool = False,
    start: Callable[[Adapter], Cluster] | None = None,
) -> SelfTest:
    """Test ``adapter`` in two processes, one after the other, up to its first fault. A test
    that ``is_brief`` takes only one random run. ``start`` replaces `Adapter.start`.

    Raises:
        OutOfTime: at the deadline.
    """
    deadline = deadline or Deadline()
    result = SelfTest(adapter=adapter)
    check_time = deadline.check
    start = start or type(adapter).start
    try:
        with closing(start(adapter)) as cluster:
            reader = StepReader.of(adapter, cluster)
            result = replace(result, init=reader.init, hidden=reader.hidden)
            refused = _refused_presets(adapter, cluster)
            is_slow = _slowness_test(deadline)
            runs, failed = _record(cluster, reader.initial, check_time, is_slow, is_brief=is_brief)
            is_cut = is_slow()
            if cluster.init.events and not (failed or is_cut):
                steps, failure_text = _record_custom_events(cluster, reader.initial, check_time)
                runs = [*runs, steps]
                result = replace(result, custom_failure=failure_text)
            if SLOW_START in cluster.init.provided and not (adapter.reuses_processes or is_cut):
                cluster.discard()  # a shared process would not show a fault at its exit
        result = replace(result, steps=tuple(chain(*runs)), passed=("protocol",))
        if failed:
            why = f"server {failed.node} failed on an event: {failed.summary}"
            result = replace(result, shortfalls=(why,), failed_step=failure_label(failed.how))
        else:
            result = replace(result, shortfalls=(*_shortfalls(result), *refused))
        if is_cut:
            runs = runs[:1]
            result = replace(result, shortfalls=(*result.shortfalls, CUT_SHORT))
        with closing(start(adapter)) as cluster:
            repeater = StepRepeater(adapter, cluster, reader.initial, check_time)
            for name in repeater.checks(runs):
                result = replace(result, passed=(*result.passed, name))
            if PARTIAL_FINGERPRINTS in reader.init.provided:
                return result
            endless = tuple(_endless_fingerprints(cluster, result.steps))
            return replace(result, endless_fingerprints=endless)
    except AdapterFailed as failure:
        return replace(result, failure=diagnosed(failure))
    except StepFailed as failure:
        return replace(result, failure=failure.as_adapters_fault())


def _slowness_test(deadline: Deadline) -> Callable[[], bool]:
    """Return a test of whether the recording that begins now has taken too much of the budget."""
    if (before := deadline.left) is None or deadline.seconds is None:
        return lambda: False
    most = max(RECORDING_SHARE * deadline.seconds, LEAST_RECORDING_SECONDS)
    return lambda: before - (deadline.left or 0) > most


def with_five_servers(result: SelfTest) -> SelfTest:
    """Repeat a passed self-test with five servers, where unordered sets of peers show more often.

    Return the new result if the adapter fails, and otherwise ``result`` with a note on the outcome.
    An adapter need not support five servers.
    """
    if result.verdict != "passed":
        return result
    five = self_test(replace(result.adapter, servers=5), is_brief=True)
    if five.init is None:
        words = f"not supported, so conform misses bugs that need five: {five.failure}"
    elif five.failure is not None:
        return replace(five, five_servers=f"FAILED, although {result.adapter.servers} passed")
    elif five.shortfalls:
        words = f"tested too little: {'; '.join(five.shortfalls)}"
    else:
        words = f"passed too, in {len(five.steps):,} steps"
    return replace(result, five_servers=words, lacks_five=five.verdict != "passed")


def _refused_presets(adapter: Adapter, cluster: Cluster) -> list[str]:
    """Try the defaults and each preset, and return a message for each that the adapter refuses. A
    search would skip them silently. Afterwards, the servers are new, with their first settings."""
    declared = cluster.init.settings
    refused = []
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
    cluster: Cluster,
    initial: tuple[ObservedState, ...],
    check_time: Callable[[], None],
    is_slow: Callable[[], bool],
    *,
    is_brief: bool,
) -> tuple[list[list[RecordedStep]], StepFailed | None]:
    """The runs, up to the failure of a server; and that failure."""
    runs: list[list[RecordedStep]] = []
    plans = directed_plans(cluster.init)
    walks = [partial(RunRecorder.random, seed=seed + 1) for seed in range(RANDOM_RUNS)]
    plans += walks[:1] if is_brief else walks
    try:
        for plan in plans:
            if plan in walks and is_slow():
                break
            runs.append([])
            for step in plan(RunRecorder(cluster, initial)):
                runs[-1].append(step)
                check_time()
            for node in range(1, len(initial) + 1):
                cluster.perform(node, [], from_start=True)  # a reset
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
        return steps, f"server {failed.node} failed in the run with custom events: {failed.summary}"
    return steps, ""


def _shortfalls(result: SelfTest) -> Iterator[str]:
    states = [step.result.state for step in result.steps]
    if not result.kinds and result.adapter.servers > 1:
        yield NO_MESSAGE
    elif "role" not in result.hidden and not any(
        isinstance(state.role, Leader) for state in states
    ):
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
    steps = [step.result for step in result.steps]
    sent = (understood(message) for step in steps for message in step.messages)
    carried = [
        entry for message in sent if isinstance(message, AppendEntries) for entry in message.entries
    ]
    applied = [applied.entry for step in steps for applied in step.applied]
    if all(
        last_members(step.before.log) == last_members(step.result.state.log)
        for step in result.steps
    ):
        yield (
            "the adapter provides change, but no log got an entry with other members: "
            + _declined_change_remedy(result)
        )
        return
    for place, entries in (("an AppendEntries", carried), ("applied", applied)):
        if entries and not any(entry.members for entry in entries):
            yield f"the members changed, but no entry in {place} had members"


def _declined_change_remedy(result: SelfTest) -> str:
    """Return the first change that was requested, and what to do about its refusal."""
    events = (step.history[-1] for step in result.steps)
    request = next(event for event in events if isinstance(event, ChangeRequest))
    declined = f"S1 declined the change to {members_text(request.members)}"
    if request.members.outgoing:
        return f"{declined}; pass it on, or do not declare joint_consensus"
    return (
        f"{declined}; pass it on, or, if the library changes voters only jointly, declare "
        "joint_consensus without single_server_changes (in a kit, replace Change by ChangeLearner)"
    )


def _idle_events(result: SelfTest) -> Iterator[str]:
    """The compactions and reads that had no visible effect, so that their rules are not tested."""
    steps = result.steps
    if "compact" in result.events and all(
        step.result.state.log.base == step.before.log.base for step in steps
    ):
        yield "the adapter provides compact, but no server's snapshot_index rose"
    if "read" not in result.events:
        return
    sent = (understood(message) for step in steps for message in step.result.messages)
    if result.init and KEY_VALUE in result.init.features:
        if not any(isinstance(each, ReadValue) for step in steps for each in step.result.store):
            yield "the adapter provides read, but no read returned a value"
    elif not any(step.result.answers for step in steps):
        yield "the adapter provides read, but no server answered one in read_ready"
    elif not any(isinstance(message, AppendEntriesReply) and message.round for message in sent):
        yield "reads were answered, but no AppendEntriesReply had a round to confirm them"


def _endless_fingerprints(
    cluster: Cluster, steps: Sequence[RecordedStep]
) -> Iterator[EndlessFingerprint]:
    """Yield a warning if repeating a heartbeat or a restart changes the fingerprint every time,
    although the visible state and the messages stay the same."""
    for kind in (HeartbeatTimeout, Restart):
        step = next((step for step in steps if isinstance(step.history[-1], kind)), None)
        if step is None:
            continue
        history = step.history + step.history[-1:] * REPETITIONS
        with suppress(StepFailed):  # a crash on a new step is a bug of the Raft
            replies = cluster.perform(step.node, history, from_start=True)[-REPETITIONS:]
            states = [AdapterStep(step_in(reply, step.node, cluster).state) for reply in replies]
            # Warn only if all the fingerprints differ, and nothing else does.
            if len(set(states)) < REPETITIONS or len(set(map(without_fingerprint, states))) > 1:
                continue
            if _counts_tokens(cluster, step.node, history, replies):
                continue
            yield EndlessFingerprint(
                f"{step.when}, the fingerprint is new each of {REPETITIONS} times, so an "
                "exploration may never end",
                difference(states[-2], states[-1]),
            )
        return


def _counts_tokens(
    cluster: Cluster, node: NodeId, history: Sequence[AdapterEvent], replies: Sequence[EventReply]
) -> bool:
    """Whether the last repetition in ``history`` changes the server's messages, as a counter of
    requests does. Such a counter belongs in the fingerprint. ``replies`` answer the repetitions."""
    one, other = replies[-2:]
    # A restart may send nothing. A counter then shows in the next vote request.
    if not other.messages and "election_timeout" in cluster.init.provided:
        one, other = (
            cluster.perform(node, [*events, ElectionTimeout()], from_start=True)[-1]
            for events in (history[:-1], history)
        )
    return [message.payload for message in one.messages] != [
        message.payload for message in other.messages
    ]
