"""Checks a trace, step by step, up to the first step that Raft does not allow."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from msgspec import UNSET, UnsetType

from model_check.kernel.deadline import Deadline
from model_check.oracle.traces import inconclusive
from model_check.oracle.traces.belief import contradiction
from model_check.oracle.traces.candidates import StepContext
from model_check.oracle.traces.cluster_properties import ClusterProperties, PropertyViolation
from model_check.oracle.traces.delivery import Delivery, in_order
from model_check.oracle.traces.describe import (
    describe_belief,
    describe_observed_message,
)
from model_check.oracle.traces.estimator import (
    MAX_BELIEFS,
    CheckedStep,
    allowed_changes,
)
from model_check.oracle.traces.late import in_time
from model_check.oracle.traces.lookahead import Lookahead, end_of
from model_check.oracle.traces.outputs import COVERED_ENTRY, with_entries
from model_check.oracle.traces.reads import TracedReads
from model_check.oracle.traces.server import TracedServer
from model_check.oracle.traces.single_steps import (
    describe_impossible_log,
    describe_intermediate,
    passes_through,
    possible_messages,
    violated_property,
)
from model_check.oracle.traces.spilling import SpillingDict
from model_check.oracle.traces.steps import (
    ElidedEntries,
    LogBase,
    MessageArrival,
    ObservedMessage,
    OpaqueMessage,
    Start,
    Trace,
    TraceStep,
    UnmodelledEvent,
    is_elided,
    source_of,
)
from model_check.oracle.traces.verdict import InconclusiveStep, TraceVerdict, TraceViolation
from raft_ref import (
    AppendEntries,
    Apply,
    Compact,
    HeartbeatTimeout,
    InstallSnapshot,
    Message,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
)
from raft_ref.disk import WriteCompleted
from raft_ref.tracing import kind_name
from raft_ref.types import Members
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import PAPER, Profile
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.observation.shared_log import Chains
from spec.rule_forms import Mismatch
from spec.rules.message import message_well_formed, with_unknown_log

NEVER_SENT = "a message that was not sent"
"""Names the fault: the network may lose, repeat and reorder messages, but not forge them."""

_NOT_SENT = "was never sent, though the first line says that every message sent has a line"

BEGINNING = "the initial state"
"""Names the fault: a server starts in a state that Raft never reaches."""

WITHIN = "a state within the step"
"""Names the fault: the lines of a step contradict each other."""

THE_LOG = "the log"
"""Names the fault: no event leads to the log that is shown."""


def judge_trace(
    trace: Trace,
    profile: Profile = PAPER,
    deadline: Deadline | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> TraceVerdict:
    """Check the steps of ``trace`` against rules and properties, up to the first violation.

    ``on_progress`` is called now and then with the number of steps checked. At the deadline, or an
    interrupt, the rest of the trace is inconclusive.
    """
    deadline = deadline or Deadline()
    potential: list[TraceViolation] = []
    checked, last, unclear = 0, None, None
    step: TraceStep | None = None
    try:
        monitor = _TraceMonitor(trace, profile, Delivery.of(trace), potential)
        for step in in_order(trace):
            deadline.check()
            found = monitor.check(step)
            matched = checked - len(potential)
            if isinstance(found, TraceViolation):
                return TraceVerdict(trace, profile, matched, last, found, unclear, tuple(potential))
            unclear = unclear or found
            if found is not None and found.is_final:
                break
            checked, last = checked + 1, step.end
            if checked % 100 == 0:
                on_progress(checked)
    except KeyboardInterrupt as interrupt:
        if step is None:
            raise
        unclear = InconclusiveStep(step, deadline.interrupted(interrupt), is_final=True)
    if step is not None and len(trace.steps.starts) == len(trace.steps):
        reason = "the trace shows how servers started, and nothing that they did"
        unclear = unclear or InconclusiveStep(step, reason, is_final=False)
    matched = checked - len(potential)
    return TraceVerdict(trace, profile, matched, last, None, unclear, tuple(potential))


@dataclass(slots=True)
class _TraceMonitor:
    """The state of the check after some steps of a trace."""

    trace: Trace
    profile: Profile
    delivery: Delivery
    potential: list[TraceViolation]
    """The steps that would be violations if no line were missing, and no step came apart."""
    chains: Chains = field(default_factory=lambda: Chains(SpillingDict(), SpillingDict()))
    properties: ClusterProperties = field(init=False)
    servers: dict[NodeId, TracedServer] = field(default_factory=dict)
    lookahead: Lookahead = field(init=False)
    reads: TracedReads = field(init=False)

    def __post_init__(self) -> None:
        self.properties = ClusterProperties(self.trace.changes_members)
        self.lookahead = Lookahead(self.trace)
        self.reads = TracedReads(self.delivery, self.trace.is_chronological)

    def check(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Check the next step; None if Raft allows it, or it is a potential violation."""
        found = self._check_step(step)
        if isinstance(found, TraceViolation):
            return found
        shown: TraceViolation | InconclusiveStep | None = self._check_base(step)
        if shown is None and self.trace.steps.has_reads:
            shown = self.reads.check(step)
        if not isinstance(shown, TraceViolation):
            return found or shown
        if self.potential and self.potential[-1].step is step:
            self.potential.pop()
        return shown

    def _check_step(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        cause = step.cause
        if isinstance(cause, UnmodelledEvent):
            feature = f"the rules do not cover this event: {cause.feature}"
            return self._inconclusive(step, HeartbeatTimeout(), feature)
        if isinstance(cause, Start) or step.server not in self.servers:
            return self._start(step)
        if isinstance(cause, MessageArrival) and not self.delivery.was_sent(cause):
            explanation = f"{describe_observed_message(cause.message)} {_NOT_SENT}"
            return TraceViolation(step, NEVER_SENT, explanation)
        event, server = self._event(step), self.servers[step.server]
        if isinstance(cause, WriteCompleted):
            server.store(step.stored)
        if step.snapshot is not None:
            server.offered = max(server.offered, step.snapshot.last_included_index)
        beliefs = server.estimated.beliefs
        reason = inconclusive.unclear_members(step, self.trace, beliefs)
        if reason is None:
            violation = self._check_sender(step) or self._check_line(step)
            if violation is not None:
                return violation
            reason = inconclusive.unknown_entries(step, event, beliefs)
        if reason is not None:
            return self._inconclusive(step, event, reason)
        return self._check_rules(step, event)

    def _start(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Begin to follow a server, whose start may have no line."""
        server = TracedServer.beginning(step, self.trace, self.profile, self.chains)
        self.servers[step.server] = server
        if not isinstance(step.cause, Start):
            violation = self._check_line(step)
            self._add_sent(step, ())
            reason = "no earlier line shows the state of the server"
            return violation or InconclusiveStep(step, reason, is_final=False)
        impossible = contradiction(server.estimated.beliefs[0])
        if impossible is not None:
            return TraceViolation(step, BEGINNING, impossible)
        return self._check_cluster(step)

    # --- the event ---

    def _event(self, step: TraceStep) -> ObservedEvent:
        """The cause of a step as rules look at it."""
        cause = step.cause
        assert not isinstance(cause, Start | UnmodelledEvent)
        if isinstance(cause, Compact) and UNSET in (step.observed.log, step.observed.commit_index):
            return HeartbeatTimeout()  # entries and commits that no line has shown may come first
        if not isinstance(cause, MessageArrival):
            return cause
        if source_of(cause.message) == step.server:
            return HeartbeatTimeout()  # a message to itself is no message: it acts spontaneously
        message = self.delivery.full_message(cause) or self._as_taken(step, cause.message)
        if message is not None:
            return Receive(message)
        if step.snapshot is not None:
            return UnknownMessage(step.snapshot.source, kind_name(InstallSnapshot))
        kind = cause.message.kind if isinstance(cause.message, OpaqueMessage) else "AppendEntries"
        return UnknownMessage(source_of(cause.message), kind)

    def _as_taken(self, step: TraceStep, message: ObservedMessage) -> Message | None:
        """A request with the entries that the receiver's log shows that it had; None if it does not
        show them."""
        shown = step.observed.log
        if not isinstance(message, ElidedEntries) or isinstance(shown, UnsetType):
            return None
        logs = {
            self.chains.extended(belief.log.until(shown.start - 1), *shown.entries)
            for belief in self.servers[step.server].estimated.beliefs
        }
        possible = {with_entries(message, log) for log in logs}
        has_all = all(log.last_index >= end_of(message) for log in logs)
        return possible.pop() if has_all and len(possible) == 1 else None

    # --- rules ---

    def _check_rules(
        self, step: TraceStep, event: ObservedEvent
    ) -> TraceViolation | InconclusiveStep | None:
        server = self.servers[step.server]
        upcoming = self.lookahead.upcoming(step)
        context = StepContext(step, event, upcoming, self.lookahead.entry, self.chains)
        allowed = server.allowed_steps(context)
        if not allowed:
            return self._check_broken(context)
        passing = [each for each in allowed if passes_through(step, each)]
        if not passing:
            found = TraceViolation(step, WITHIN, describe_intermediate(step))
            if server.is_exact:
                return found
            self._note_potential(found, event)
            return None
        was_undecided = all(each.undecided for each in server.estimated.beliefs)
        server.take(context, passing)
        self._add_sent(step, passing)
        premature = server.premature(step, passing)
        if premature is not None:
            return TraceViolation(step, premature[0].id, str(premature[1]))
        violation = self._check_properties(step, passing) if server.is_certain else None
        if violation is not None:
            return violation
        count = len(server.estimated.beliefs)
        if count > MAX_BELIEFS:
            reason = f"the server may be in any of {count} states: log more of its state"
            return self._inconclusive(step, event, reason)
        return None if was_undecided else inconclusive.undecided_rule(step, passing)

    def _add_sent(self, step: TraceStep, allowed: Sequence[CheckedStep]) -> None:
        """Add the messages of a step to those that may arrive, and to what was promised."""
        for sent in step.sent:
            self.delivery.add(sent, possible_messages(sent, allowed))
            self.servers[step.server].promise(sent.message)

    def _check_broken(self, context: StepContext) -> TraceViolation | InconclusiveStep | None:
        """The violation in a step that no rule allows; None if it is a potential one."""
        step, server = context.step, self.servers[context.server]
        broken = server.broken_rule(context)
        reason = None
        if broken is None:
            reason = inconclusive.ends_before_trace(step, server.estimated.beliefs)
        reason = reason or inconclusive.excessive_growth(context, server.estimated, server.checker)
        if reason is not None:
            return self._inconclusive(step, context.event, reason)
        if broken is None:
            found = TraceViolation(step, THE_LOG, describe_impossible_log(step))
        else:
            found = TraceViolation(step, broken.rule.id, str(broken.mismatch))
        if not (server.is_exact if broken is None else broken.is_proven):
            self._note_potential(found, context.event)
            return None
        before = tuple(dict.fromkeys(map(describe_belief, server.estimated.beliefs)))
        changes = tuple(allowed_changes(server.estimated, context, server.checker))
        return replace(found, before=before, allowed=changes)

    # --- steps that cannot be judged ---

    def _note_potential(self, found: TraceViolation, event: ObservedEvent) -> None:
        """Note a step that would be a violation if the trace claimed more, and go on."""
        self.potential.append(found)
        self._go_on_from(found.step, event)

    def _inconclusive(self, step: TraceStep, event: ObservedEvent, reason: str) -> InconclusiveStep:
        """A step that cannot be checked. The check ends with it if what follows depends on it."""
        server = self.servers.get(step.server)
        is_final = server is None or server.is_certain
        if not is_final:
            self._go_on_from(step, event)
        return InconclusiveStep(step, reason, is_final)

    def _go_on_from(self, step: TraceStep, event: ObservedEvent) -> None:
        self.servers[step.server].go_on_from(step, event, self.chains)
        self._add_sent(step, ())

    # --- what lines say by themselves ---

    def _check_line(self, step: TraceStep) -> TraceViolation | None:
        """Check what a line says whatever lines are missing before it."""
        server = self.servers[step.server]
        if server.is_exact:
            return None  # the rules say more
        broken = server.promises.broken_by(step)
        if broken is not None:
            rule, mismatch = broken
            return TraceViolation(step, rule.id, str(mismatch))
        server.promises.add_shown(step.observed)
        if isinstance(step.cause, Restart) and step.observed.role == "follower":
            server.promises.add_stored(step.observed)  # it was read from the disk
        return _violation(step, next(self.properties.show(step), None))

    def _check_base(self, step: TraceStep) -> TraceViolation | None:
        """Check a snapshot that a line shows against the commits of all servers."""
        base, server = step.observed.base, self.servers.get(step.server)
        if server is None or not isinstance(base, LogBase) or base == server.first_base:
            return None
        return _violation(step, next(self.properties.snapshot(step.server, base), None))

    # --- properties ---

    def _check_properties(
        self, step: TraceStep, allowed: list[CheckedStep]
    ) -> TraceViolation | None:
        return (
            self._check_step_properties(step, allowed)
            or self._check_applied(step, allowed)
            or self._check_cluster(step)
        )

    def _check_step_properties(
        self, step: TraceStep, allowed: list[CheckedStep]
    ) -> TraceViolation | None:
        """The property that a step violates, however it was taken. No profile tolerates that."""
        has_all_applied = self.servers[step.server].claims.has_all_applied
        violated = [violated_property(each, has_all_applied=has_all_applied) for each in allowed]
        return None if None in violated else _violation(step, violated[0])

    def _check_applied(self, step: TraceStep, allowed: list[CheckedStep]) -> TraceViolation | None:
        """Check the entries that a step applies, if they are the same however it was taken."""
        first, *others = (each.observed.outputs for each in allowed)
        for output in first:
            if not isinstance(output, Apply) or output.entry is COVERED_ENTRY:
                continue
            if all(output in each for each in others):
                violated = self.properties.apply(step.server, output.index, output.entry)
                if violated is not None:
                    return _violation(step, violated)
        return None

    def _check_sender(self, step: TraceStep) -> TraceViolation | None:
        """Check what a message that arrives says about its sender: a request must be well-formed,
        and the cluster properties must hold."""
        match step.cause:
            case MessageArrival(message) if (
                source_of(message) in self.trace.servers | self.trace.joining
            ):
                return self._check_request(step, message) or _violation(
                    step, next(self.properties.tell(message), None)
                )
            case _:
                return None  # an unlisted address may be another name of a server

    def _check_request(self, step: TraceStep, message: ObservedMessage) -> TraceViolation | None:
        """Check a request or a vote whose sender has no line for it; others were checked there."""
        if not isinstance(
            message, RequestVote | RequestVoteReply | AppendEntries | InstallSnapshot
        ):
            return None
        if isinstance(message, RequestVoteReply) and not message.vote_granted:
            return None
        if is_elided(message) or not self.delivery.may_be_unlogged(message):
            return None
        is_synchronous = self.trace.claims_of(message.source).is_synchronous
        if isinstance(message, AppendEntries | InstallSnapshot) and not is_synchronous:
            message = in_time(message)
        sender = MonitorState(message.source, Members.all_voting(self.trace.servers), NodeState())
        sent = observe(sender, HeartbeatTimeout(), sender.state, (Send(message),))
        found = RuleChecker(self.profile).check(message_well_formed, [with_unknown_log(sent)])
        if not isinstance(found, Mismatch):
            return None
        return TraceViolation(step, message_well_formed.id, str(found))

    def _check_cluster(self, step: TraceStep) -> TraceViolation | None:
        """Check the cluster properties on what is certain of the server after the step."""
        server = self.servers[step.server]
        if not server.is_certain:
            return _violation(step, next(self.properties.show(step), None))
        violated = self.properties.update(
            step.server, server.estimated.beliefs, is_durable=server.claims.is_synchronous
        )
        return _violation(step, next(violated, None))


def _violation(step: TraceStep, violated: PropertyViolation | None) -> TraceViolation | None:
    if violated is None:
        return None
    return TraceViolation(step, violated.property, violated.explanation)
