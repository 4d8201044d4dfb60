"""Checks each step of a Raft cluster's run against the rules of `spec.rules`.

A rule may depend on earlier messages, such as the votes that a new leader has received. So a
`RunMonitor` keeps a record of these, the *evidence*, for each server. Pass it the steps in order;
`observe` returns the rules that each breaks:

>>> from raft_ref import Config, ElectionTimeout, NodeState, step
>>> config = Config(id=1, servers=frozenset({1, 2, 3}))
>>> monitor = RunMonitor((NodeState(),) * 3)
>>> elected = step(config, NodeState(), ElectionTimeout())
>>> monitor.observe(Step(1, NodeState(), ElectionTimeout(), elected.state, elected.outputs))
()
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from raft_ref.events import Output, Send
from raft_ref.messages import AppendEntriesReply, RequestVoteReply
from raft_ref.types import Members, NodeId, NodeState
from spec.monitor.checker import STRICT, RuleChecker
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent
from spec.observation.evidence import UNREAD_EVIDENCE, Evidence, initial_evidence
from spec.observation.extensions.disk import Released, ReportedState, disk_of
from spec.observation.extensions.pulling import paper_type
from spec.observation.held import Held, held_after, merged_arrival
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.property_forms import Step
from spec.rule_forms import Mismatch, NotDecidable, Rule

type MonitoredStep = Step[NodeState, ObservedEvent, Output | Released]
type StepVerdicts = tuple[MonitorState, list[tuple[Rule, Mismatch | NotDecidable]]]
"""A server after a step, and the verdicts on that step."""

_REPORTABLE = frozenset({RequestVoteReply.__name__, AppendEntriesReply.__name__})


class Ticked(NamedTuple):
    """The first output of a step in which time passes, so that any timer may have fired. The rules
    must know of each timeout, so none is checked from that step on."""


class RuleViolation(NamedTuple):
    """A step of a run breaks a rule."""

    action: int
    """The number of the action, from 1."""
    node: NodeId
    rule: Rule
    mismatch: Mismatch


class RunMonitor:
    """The knowledge of all servers as a run goes on, and the verdict on each step."""

    def __init__(self, initial: tuple[NodeState, ...], checker: RuleChecker = STRICT) -> None:
        """``initial`` are the states of the servers 1, 2, ..., which all have a vote."""
        members = Members.all_voting(range(1, len(initial) + 1))
        self._checker = checker
        self._has_ticked = False
        self.undecided: dict[str, tuple[str, ...]] = {}
        """By the id of a rule that could not be decided: what was not observable, the first time.
        """
        self.has_merged = False
        """Whether a step was checked together with requests that its server had held."""
        self._held: dict[NodeId, Held] = {}
        """Not part of the evidence, so that caches and explorations need not distinguish it."""
        needed = checker.evidence | UNREAD_EVIDENCE
        self._servers = {
            node: MonitorState(
                node, members, state, initial_evidence(state).recording(needed), disk_of(state)
            )
            for node, state in enumerate(initial, start=1)
        }

    def copy(self) -> RunMonitor:
        """A monitor that knows the same, for another continuation of the run."""
        other = shallow_copy(self)
        other.undecided = dict(self.undecided)
        other._servers = dict(self._servers)
        other._held = dict(self._held)
        return other

    def evidence(self, node: NodeId) -> Evidence:
        """The evidence that has reached a server so far."""
        return self._servers[node].evidence

    def observe(self, step: MonitoredStep) -> tuple[tuple[Rule, Mismatch], ...]:
        """The rules that the next step of the run breaks, in their order."""
        if self._has_ticked or (step.outputs and isinstance(step.outputs[0], Ticked)):
            self._has_ticked = True
            return ()
        # Once a server is seen to vote or acknowledge in a message of Figure 2, a message that the
        # monitor cannot read is no longer taken for a possible vote or acknowledgement.
        if step.outputs and not self._checker.reported >= _REPORTABLE:
            self._note_reported_kinds(step.outputs)
        if isinstance(step.after, ReportedState):  # the core holds no requests
            step = self._with_held(step)
        self._servers[step.node], verdicts = self._checked(self._servers[step.node], step)
        broken = []
        for rule, verdict in verdicts:
            if isinstance(verdict, Mismatch):
                broken.append((rule, verdict))
            else:
                self.undecided.setdefault(rule.id, verdict.unobserved)
        return tuple(broken)

    def _with_held(self, step: MonitoredStep) -> MonitoredStep:
        """The step, with its request merged with earlier ones that a follower may have buffered."""
        held = self._held.get(step.node, frozenset())
        self._held[step.node] = held_after(held, step)
        if (arrival := merged_arrival(held, step)) is None:
            return step
        self.has_merged = True
        return replace(step, event=arrival)

    def _checked(self, server: MonitorState, step: MonitoredStep) -> StepVerdicts:
        observed = observe(server, step.event, step.after, step.outputs, disk_of(step.after))
        return observed.after, [*self._checker.verdicts(observed)]

    def _note_reported_kinds(self, outputs: Iterable[Output | Released]) -> None:
        """Remember the kinds of messages in which votes and acknowledgements are reported."""
        for output in outputs:
            reply = output.message if isinstance(output, Send) else None
            if not (
                (isinstance(reply, RequestVoteReply) and reply.vote_granted)
                or (isinstance(reply, AppendEntriesReply) and reply.success and reply.match_index)
            ):
                continue
            kind = paper_type(reply).__name__
            if kind not in self._checker.reported:
                reported = self._checker.reported | {kind}
                self._checker = replace(self._checker, reported=reported)


def rule_violations(
    initial: tuple[NodeState, ...],
    steps: Iterable[MonitoredStep | None],
    checker: RuleChecker = STRICT,
) -> Iterator[RuleViolation]:
    """Every violation of a rule in a run, in the order of the actions.

    There is a step for each action, or None where no server took part in it.
    """
    monitor = RunMonitor(initial, checker)
    for number, step in enumerate(steps, start=1):
        if step is not None:
            for rule, mismatch in monitor.observe(step):
                yield RuleViolation(number, step.node, rule, mismatch)
