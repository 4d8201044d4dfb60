"""Repeats a recorded run as it would have gone without some of its breaches of the rules.

The state of another implementation cannot be edited, so no server takes part. The rules stand in
for the servers. Each step is taken as it was recorded, unless that now breaks a rule. Then the
nearest legal step replaces it (`corrections`). A message that is no longer sent does not arrive.
So a repair changes exactly the later steps that relied on the breach.

For example, S3 votes for a candidate with an empty log, and the candidate wins. The repair of that
vote sends no reply, and the candidate stays a candidate. If the winner also clears its own vote,
the repair of that keeps the vote, and the election still happens.

The constructor of `RepairedRun` does the whole repetition, and its attributes hold the result. The
breaches that are not repaired stay allowed in their steps.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from operator import is_not
from typing import Any, NamedTuple

from model_check.simulator.consequences.corrections import stand_ins
from raft_ref import Log, Message, NodeId, NodeState, PersistentState, Receive, Send, Term
from raft_ref.disk import AsyncDisk
from spec.monitor.checker import RuleChecker
from spec.monitor.exemptions import is_outdated
from spec.monitor.run import MonitoredStep, RuleViolation, RunMonitor
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import DiskState, ExtendedState, Released, disk_of, storage_of
from spec.rule_forms import Rule

MOST_TRIALS = 5_000
"""The number of stand-in steps that are tried in one run. It bounds the time for a long run."""

type _Vote = tuple[Term, NodeId | None]


class RecordedRun(NamedTuple):
    """A run as the rules see it, with a step for each action; None for a loss or a failure."""

    initial: tuple[NodeState, ...]
    steps: Sequence[MonitoredStep | None]
    checker: RuleChecker


class NoRepair(Exception):
    """No legal step was found to replace a faulty step, as when a rule demands an action."""


class RepairedRun:
    """The ``recorded`` run without the ``repaired`` breaches.

    Raises:
        NoRepair: if a step cannot be made legal.
    """

    def __init__(self, recorded: RecordedRun, repaired: Collection[RuleViolation]) -> None:
        self.states = [*recorded.initial]
        """The states at the end."""
        self.steps: list[MonitoredStep | None] = []
        """The step of each action; None also if its message is no longer sent."""
        self.breaches: set[tuple[int, str]] = set()
        """The breaches that remain, each as the number of its action and its rule."""
        self.with_other_messages: set[int] = set()
        """The numbers of the actions whose messages differ from the recorded messages."""
        self._repaired = {(breach.action, breach.rule.id) for breach in repaired}
        self._monitor = RunMonitor(recorded.initial, recorded.checker)
        self._messages: dict[Message, Message | None] = {}
        """The replacement of each recorded message; None if it is no longer sent."""
        self._synchronous: set[NodeId] = set()
        """The servers whose repair is to complete each write within its step."""
        self._votes: dict[tuple[NodeId, _Vote], _Vote] = {}
        """The term and vote that a server writes in place of each recorded pair."""
        self._logs: dict[tuple[NodeId, Log], Log] = {}
        """The log that a server writes in place of each recorded log."""
        self._trials = 0
        original = RunMonitor(recorded.initial, recorded.checker)
        for number, step in enumerate(recorded.steps, start=1):
            broken = {rule.id for rule, _ in original.observe(step)} if step else set()
            self.steps.append(step and self._take(number, step, broken))

    def _take(self, number: int, recorded: MonitoredStep, broken: set[str]) -> MonitoredStep | None:
        """Take the legal step that is nearest to ``recorded``, which has ``broken`` some rules."""
        event: Any = recorded.event
        if isinstance(event, Receive):
            message = self._messages.get(event.message, event.message)
            if message is None:
                self._note_messages(number, recorded, [None] * len(recorded.outputs))
                return None
            event = Receive(message)

        def is_forbidden(rule: Rule) -> bool:
            if (number, rule.id) in self._repaired:
                return True
            # The messages that wait for a write stay as recorded, so disks are not judged anew.
            return not (rule.id in broken or rule.serves_liveness or rule.group == "disk")

        planned = replace(recorded, before=self.states[recorded.node - 1], event=event)
        is_faulty = any((number, rule) in self._repaired for rule in broken)
        for proposed, is_synchronous in self._proposals(planned, is_faulty=is_faulty):
            step = self._completed(recorded, proposed, is_synchronous=is_synchronous)
            # After an error of the server's disk, a repair must add no outdated messages.
            if storage_of(step.before).has_error and _outdated(step) - _outdated(recorded):
                continue  # the rules would take them for messages that a failed write has delayed
            monitor = self._monitor.copy()
            rules = [rule for rule, _ in monitor.observe(step)]
            if not any(map(is_forbidden, rules)):
                break
        else:
            raise NoRepair
        self._monitor = monitor
        self.states[step.node - 1] = step.after
        if is_synchronous:
            self._synchronous.add(step.node)
        self.breaches.update((number, rule.id) for rule in rules)
        self._note_messages(number, recorded, proposed.outputs)
        return step

    def _proposals(
        self, planned: MonitoredStep, *, is_faulty: bool
    ) -> Iterator[tuple[MonitoredStep, bool]]:
        """Yield the steps to try, each with whether its server completes its writes at once."""
        is_synchronous = planned.node in self._synchronous
        yield planned, is_synchronous
        if is_faulty and disk_of(planned.after) is not None:
            yield planned, True
        for step in stand_ins(planned):
            self._trials += 1
            if self._trials > MOST_TRIALS:
                raise NoRepair
            yield step, is_synchronous

    def _note_messages(self, number: int, recorded: MonitoredStep, outputs: Sequence[Any]) -> None:
        """Record the ``outputs`` that stand in for those of ``recorded``, place by place."""
        for old, new in zip(recorded.outputs, outputs, strict=True):
            if isinstance(old, Send):
                if new != old:
                    self.with_other_messages.add(number)
                if self._messages.get(old.message) != old.message:  # else a true copy was sent
                    earlier = self._messages.get(old.message)
                    self._messages[old.message] = new.message if new else earlier

    def _completed(
        self, recorded: MonitoredStep, proposed: MonitoredStep, *, is_synchronous: bool
    ) -> MonitoredStep:
        """Return ``proposed`` without the gaps in its outputs, and with a disk that fits it."""
        node = proposed.node
        after = proposed.after
        outputs = [*filter(partial(is_not, None), proposed.outputs)]
        if (disk := disk_of(after)) is None:
            return replace(proposed, outputs=tuple(outputs))
        if is_synchronous:
            outputs = [output for output in outputs if not isinstance(output, Released)]
            disk = AsyncDisk(after.persistent)
        else:
            self._votes[node, _vote_in(recorded.after.persistent)] = _vote_in(after.persistent)
            self._logs[node, recorded.after.log] = after.log
            writes = (
                replace(write, persistent=self._written(node, write.persistent))
                for write in disk.writes
            )
            disk = AsyncDisk(self._written(node, disk.durable), tuple(writes))
        return replace(proposed, after=_with_disk(after, disk), outputs=tuple(outputs))

    def _written(self, node: NodeId, recorded: PersistentState) -> PersistentState:
        """Return what a server writes in place of ``recorded``."""
        vote = self._votes.get((node, _vote_in(recorded)), _vote_in(recorded))
        return PersistentState(*vote, self._logs.get((node, recorded.log), recorded.log))

    def evidence(self, node: NodeId) -> Evidence:
        """Return what a server has been told in its term, and has applied, at the end."""
        return self._monitor.evidence(node)


def _outdated(step: MonitoredStep) -> set[Message]:
    sent = (output.message for output in step.outputs if isinstance(output, Send))
    return {message for message in sent if is_outdated(message, step.after)}


def _vote_in(persistent: PersistentState) -> _Vote:
    return persistent.current_term, persistent.voted_for


def _with_disk(state: Any, disk: AsyncDisk) -> Any:
    """Return ``state`` with another disk, at the place where `disk_of` finds it."""
    if isinstance(state, ExtendedState) and not isinstance(state, DiskState):
        return replace(state, server=_with_disk(state.server, disk))
    return replace(state, disk=disk)
