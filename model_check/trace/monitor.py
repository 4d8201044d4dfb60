"""Checks the steps of a *trace*, a real Raft cluster's log of what its servers did, one at a time.

`judge` feeds it the steps in causal order. A line may omit fields, so the monitor keeps a set of
possible states for each server, its *beliefs*. The *fast path* (`routine`) accepts ordinary
replication without them.

`TraceMonitor.check` takes one step. It verifies that an arriving message was sent, and checks what
the line proves by itself. It then asks the `TracedServer` for the legal ways to take the step,
advances the server's beliefs, and checks the cluster properties, snapshots and reads. `check_plain`
first tries the fast path.

If no way is legal, there are three outcomes. A *violation* is proven whatever lines are missing. A
*potential violation* is noted, and the check goes on from the state that the line shows. The step
is *inconclusive* if the trace shows too little to apply the rules.

The *profile* lists the *deviations*, the differences from the paper, that the check allows.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from msgspec import UNSET, UnsetType, structs

from model_check.trace import inconclusive
from model_check.trace.belief import contradiction
from model_check.trace.candidates import StepContext
from model_check.trace.cluster_properties import ClusterProperties
from model_check.trace.delivery import Delivery
from model_check.trace.describe import describe_belief, describe_observed_message
from model_check.trace.estimator import MAX_BELIEFS, CheckedStep, allowed_changes
from model_check.trace.lookahead import Lookahead, end_of
from model_check.trace.outputs import with_entries
from model_check.trace.property_checks import PropertyChecks
from model_check.trace.reads import TracedReads
from model_check.trace.routine.cluster import RoutineCluster
from model_check.trace.routine.steps import PlainStep
from model_check.trace.server import BrokenRule, TracedServer
from model_check.trace.single_steps import (
    describe_impossible_log,
    describe_intermediate,
    passes_through,
    possible_messages,
)
from model_check.trace.spilling import NumberedDict
from model_check.trace.state_machines import TracedStateMachine
from model_check.trace.steps import (
    ElidedEntries,
    MessageArrival,
    ObservedMessage,
    OpaqueMessage,
    Shutdown,
    Start,
    TraceStep,
    UnmodelledEvent,
    source_of,
    term_of,
)
from model_check.trace.verdict import (
    BEGINNING,
    NEVER_SENT,
    THE_LOG,
    WITHIN,
    InconclusiveStep,
    TraceViolation,
)
from model_check.trace.whole import Trace
from raft_ref import (
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    InstallSnapshot,
    Message,
    NodeId,
    PreVote,
    ReadIndexReply,
    Receive,
    Restart,
)
from raft_ref.tracing import kind_name
from spec.monitor.fallbacks import Fallbacks
from spec.monitor.profiles import Profile
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.shared_log import Chains

_NOT_SENT = "was never sent, though the first line says that every message sent has a line"


@dataclass(slots=True)
class TraceMonitor:
    """The state of the check after some steps of a trace."""

    trace: Trace
    profile: Profile
    delivery: Delivery
    potential: list[TraceViolation]
    """The potential violations: steps that a missing line or a delayed effect may explain."""
    chains: Chains = field(default_factory=lambda: Chains(NumberedDict(), NumberedDict()))
    properties: PropertyChecks = field(init=False)
    servers: dict[NodeId, TracedServer] = field(default_factory=dict)
    lookahead: Lookahead = field(init=False)
    reads: TracedReads = field(init=False)
    routine: RoutineCluster = field(init=False)
    state_machines: dict[NodeId, TracedStateMachine] | None = None
    """None if the trace says nothing about loading snapshots."""
    removed: set[NodeId] = field(default_factory=set)
    """If ids must be unique: the servers that a leader has removed."""
    fallbacks: Fallbacks = ()
    """The deviations that are allowed besides those of the profile."""

    def __post_init__(self) -> None:
        replaced = self.profile.replaced_properties
        cluster = ClusterProperties(self.trace.changes_members)
        self.properties = PropertyChecks(
            self.trace, self.profile, self.delivery, self.servers, cluster, self.fallbacks
        )
        self.lookahead = Lookahead(self.trace)
        self.reads = TracedReads(
            self.trace, self.delivery, counts_commits="LinearizableReads" not in replaced
        )
        self.routine = RoutineCluster(self.servers, self.chains, cluster)
        claims = map(self.trace.claims_of, self.trace.steps.by_server)
        if self.trace.steps.has_restores or any(each.has_all_restores for each in claims):
            self.state_machines = defaultdict(TracedStateMachine)

    def check(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Check the next step; None if Raft allows it, or it is a potential violation."""
        self.routine.hand_back(step.server)
        found = self._check_step(step)
        if isinstance(found, TraceViolation):
            return found
        # The remaining checks rest on the lines alone, so they run even after an inconclusive step.
        shown: TraceViolation | InconclusiveStep | None = self.properties.check_base(step)
        if shown is None and self.state_machines is not None and step.server in self.servers:
            broken = self.state_machines[step.server].check(step, self.servers[step.server])
            shown = self.properties.check_restored(step) or self._shown_by_lines(step, broken)
        if shown is None and isinstance(step.cause, Restart):
            shown = self._shown_by_lines(
                step, self.servers[step.server].behind_its_log(step.observed)
            )
        if shown is None and self.trace.steps.has_reads:
            shown = self.reads.check(step)
        if not isinstance(shown, TraceViolation):
            return found or shown or self.properties.doubt_about(step)
        if self.potential and self.potential[-1].step is step:
            self.potential.pop()  # the proven violation replaces the step's potential one
        return shown

    def check_plain(
        self, step: PlainStep, previous: TraceStep
    ) -> TraceViolation | InconclusiveStep | None:
        """Like `check`, but try the fast path (`routine`) first. ``previous`` supplies the fields
        that ``step`` omits; see `PlainStep.after`."""
        if not self._try_fast_path(step, previous):
            return self.check(step.after(previous))
        return self.reads.check_routine(step, previous) if self.trace.steps.has_reads else None

    def _try_fast_path(self, step: PlainStep, previous: TraceStep) -> bool:
        """Record ``step`` and return True if the fast path accepts it."""
        received = step.received
        sent = self.delivery.routine
        # The fast path did not see this message sent, so check its arrival in full.
        if received is not None and received.key not in sent[received.block]:
            whole = structs.replace(step, sent=[], applied=[]).after(previous)
            assert isinstance(whole.cause, MessageArrival)
            if not self.delivery.was_sent(whole.cause) or self.properties.check_sender(whole):
                return False
        machine = None if self.state_machines is None else self.state_machines[previous.server]
        if machine is not None and not machine.goes_on_with(step):
            return False
        if not self.routine.take(previous.server, step):
            return False
        if machine is not None:
            machine.take_routine(step, previous)
        for each in step.sent:
            sent[each.block][each.key] = True
        return True

    def _shown_by_lines(self, step: TraceStep, broken: BrokenRule | None) -> TraceViolation | None:
        """Return the violation of ``broken`` if it is proven. Otherwise add it to `potential`."""
        if broken is None:
            return None
        found = TraceViolation(step, broken.rule.id, str(broken.mismatch), mismatch=broken.mismatch)
        if not broken.is_proven and not (self.potential and self.potential[-1].step is step):
            self.potential.append(found)
        return found if broken.is_proven else None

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
        event = self._event(step)
        server = self.servers[step.server]
        context = self._context(step, event)
        server.prepare(context)
        beliefs = server.estimated.beliefs
        reason = inconclusive.unclear_members(step, self.trace, beliefs)
        if reason is None:
            violation = self.properties.check_sender(step) or self.properties.check_line(step)
            if violation is not None:
                return violation
            reason = inconclusive.unknown_entries(step, event, beliefs)
        if reason is not None:
            return self._inconclusive(step, event, reason)
        found = self._check_rules(context)
        # The trace assumes that no removed server's id is used again; stop if one is.
        if found is None and self.trace.has_unique_ids:
            reason = inconclusive.track_removed_ids(self.removed, beliefs, server.estimated.beliefs)
            return InconclusiveStep(step, reason, is_final=True) if reason else None
        return found

    def _start(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Begin to follow a server, whose start may have no line."""
        server = TracedServer.beginning(step, self.trace, self.profile, self.chains)
        self.servers[step.server] = server
        if not isinstance(step.cause, Start):
            violation = self.properties.check_line(step)
            self._add_sent(step, ())
            reason = "no earlier line shows the state of the server"
            return violation or InconclusiveStep(step, reason, is_final=False)
        impossible = contradiction(server.estimated.beliefs[0])
        if impossible is not None:
            return TraceViolation(step, BEGINNING, impossible)
        return self.properties.check_cluster(step)

    # --- the event ---

    def _event(self, step: TraceStep) -> ObservedEvent:
        """The cause of a step as rules look at it."""
        cause = step.cause
        assert not isinstance(cause, Start | UnmodelledEvent)
        if isinstance(cause, Compact) and UNSET in (step.observed.log, step.observed.commit_index):
            return HeartbeatTimeout()  # entries and commits that no line has shown may come first
        if not isinstance(cause, MessageArrival):
            return HeartbeatTimeout() if isinstance(cause, Shutdown) else cause
        if source_of(cause.message) == step.server:
            # A message from the server to itself stands for a timer or a spontaneous action.
            term = max(each.current_term for each in self.servers[step.server].estimated.beliefs)
            shown = (step.observed.current_term or 0, *(term_of(it.message) for it in step.sent))
            campaigns = max(shown) > term or any(
                isinstance(it.message, PreVote) for it in step.sent
            )
            return ElectionTimeout() if campaigns else HeartbeatTimeout()
        # A duplicated reply answers an earlier request than the one that now has its id.
        if isinstance(cause.message, ReadIndexReply) and step.place in self.trace.copies:
            return Receive(replace(cause.message, id=self.trace.copies[step.place]))
        message = self.delivery.full_message(cause) or self._as_taken(step, cause.message)
        if message is not None:
            return Receive(message)
        if step.snapshot is not None:
            return UnknownMessage(step.snapshot.source, kind_name(InstallSnapshot))
        kind = cause.message.kind if isinstance(cause.message, OpaqueMessage) else "AppendEntries"
        return UnknownMessage(source_of(cause.message), kind)

    def _as_taken(self, step: TraceStep, message: ObservedMessage) -> Message | None:
        """``message`` with its unlogged entries filled in from the receiver's log; None if that log
        does not determine them."""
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

    def _context(self, step: TraceStep, event: ObservedEvent) -> StepContext:
        return StepContext(step, event, self.lookahead.upcoming, self.lookahead.entry, self.chains)

    def _check_rules(self, context: StepContext) -> TraceViolation | InconclusiveStep | None:
        step = context.step
        event = context.event
        server = self.servers[context.server]
        allowed = server.allowed_steps(context)
        if not allowed:
            return self._check_broken(context)
        # Keep the ways that also agree with the states that lines show within the step.
        passing = [each for each in allowed if passes_through(step, each)]
        if not passing:
            found = TraceViolation(step, WITHIN, describe_intermediate(step))
            if server.is_exact:
                return found
            self._note_potential(found, event)
            return None
        # If every belief already rests on a rule that could not be checked, that is not said again.
        was_undecided = all(each.undecided for each in server.estimated.beliefs)
        server.take(context, passing)
        self._add_sent(step, passing)
        premature = server.premature(step, passing)
        if premature is not None:
            return TraceViolation(step, premature[0].id, str(premature[1]))
        violation = self.properties.check_step(step, passing) if server.is_certain else None
        if violation is not None:
            return violation
        count = len(server.estimated.beliefs)
        if count > MAX_BELIEFS:
            reason = f"the server may be in any of {count} states: log more of its state"
            return self._inconclusive(step, event, reason)
        return None if was_undecided else inconclusive.undecided_rule(step, passing)

    def _add_sent(self, step: TraceStep, allowed: Sequence[CheckedStep]) -> None:
        """Record a step's messages: they may now arrive, and they bind their sender."""
        for sent in step.sent:
            self.delivery.add(sent, possible_messages(sent, allowed))
            self.servers[step.server].promise(sent.message)

    def _check_broken(self, context: StepContext) -> TraceViolation | InconclusiveStep | None:
        """Return the violation in a step that the rules reject; None if it is only potential."""
        step = context.step
        server = self.servers[context.server]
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
            found = TraceViolation(
                step, broken.rule.id, str(broken.mismatch), mismatch=broken.mismatch
            )
        # The deviations that would allow the step; the caller may enable one and check again.
        suspected = server.refusals.tolerating(step)
        found = replace(found, suspected=suspected, has_all_suspects=server.is_exact)
        is_proven = server.is_exact if broken is None else broken.is_proven
        if not is_proven or (broken and self.properties.may_follow_unread(step, broken.rule)):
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
        """Return the result for a step that cannot be checked. The check ends there if the server's
        state was certain; otherwise it goes on from the state that the step shows."""
        server = self.servers.get(step.server)
        is_final = server is None or server.is_certain
        if not is_final:
            self._go_on_from(step, event)
        return InconclusiveStep(step, reason, is_final)

    def _go_on_from(self, step: TraceStep, event: ObservedEvent) -> None:
        self.servers[step.server].go_on_from(self._context(step, event))
        self._add_sent(step, ())
