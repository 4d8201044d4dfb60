"""Checks a step of a trace against the properties, and against what other lines have shown."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import chain

from model_check.oracle.traces.cluster_properties import ClusterProperties, PropertyViolation
from model_check.oracle.traces.delivery import Delivery
from model_check.oracle.traces.estimator import (
    CheckedStep,
)
from model_check.oracle.traces.late import in_time
from model_check.oracle.traces.outputs import COVERED_ENTRY
from model_check.oracle.traces.refusals import changing_a_vote
from model_check.oracle.traces.server import TracedServer
from model_check.oracle.traces.single_steps import (
    violated_property,
)
from model_check.oracle.traces.steps import (
    LogBase,
    MessageArrival,
    ObservedMessage,
    TraceStep,
    is_elided,
    is_to_itself,
    source_of,
)
from model_check.oracle.traces.verdict import TraceViolation
from model_check.oracle.traces.whole import Trace
from raft_ref import (
    AppendEntries,
    Apply,
    HeartbeatTimeout,
    InstallSnapshot,
    NodeId,
    NodeState,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
)
from raft_ref.types import Members
from spec.monitor.checker import RuleChecker
from spec.monitor.departures import Departure
from spec.monitor.fallbacks import FALLBACKS
from spec.monitor.profiles import Profile
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rule_forms import Mismatch
from spec.rules.message import message_well_formed, with_unknown_log
from spec.rules.restart import restart_vote
from spec.rules.vote import vote_once


@dataclass(frozen=True, slots=True)
class PropertyChecks:
    """The checks that need no search for a step that the rules allow. Each also records what the
    step shows of the cluster."""

    trace: Trace
    profile: Profile
    delivery: Delivery
    servers: Mapping[NodeId, TracedServer]
    """The servers that have begun, as `monitor` follows them."""
    cluster: ClusterProperties

    # --- what lines say by themselves ---

    def check_line(self, step: TraceStep) -> TraceViolation | None:
        """Check what a line says whatever lines are missing before it."""
        server = self.servers[step.server]
        if server.is_exact:
            return None  # the rules say more
        broken, suspected = server.promises.broken_by(step), frozenset[Departure]()
        if broken is not None and broken[0] in (vote_once, restart_vote):
            suspected = self._changing_vote(step)
        if not suspected.isdisjoint(self.profile.departures):
            server.vote.take_over(server.promises, step)
            broken, suspected = server.promises.broken_by(step), frozenset()
        if broken is not None:
            rule, mismatch = broken
            return TraceViolation(
                step,
                rule.id,
                str(mismatch),
                suspected=suspected,
                has_all_suspects=rule is vote_once,
            )
        server.promises.add_shown(step.observed)
        if isinstance(step.cause, Restart) and step.observed.role == "follower":
            server.promises.add_stored(step.observed)  # it was read from the disk
        return _violation(step, next(self.cluster.show(step), None))

    def _changing_vote(self, step: TraceStep) -> frozenset[Departure]:
        """The departures that explain why a line shows another vote than the promised one."""
        promised, new = self.servers[step.server].promises, step.observed.voted_for or None
        leader = self.cluster.leader_of(promised.term)
        if promised.voted_for is None:
            return frozenset()
        among = *FALLBACKS, *self.profile.departures
        return changing_a_vote(promised.term, step.server, leader, promised.voted_for, new, among)

    def check_base(self, step: TraceStep) -> TraceViolation | None:
        """Check a snapshot that a line shows against the commits of all servers."""
        base, server = step.observed.base, self.servers.get(step.server)
        if server is None or not isinstance(base, LogBase) or base == server.first_base:
            return None
        return _violation(step, next(self.cluster.snapshot(step.server, base), None))

    def check_restored(self, step: TraceStep) -> TraceViolation | None:
        """Check the snapshots that a step loads likewise."""
        first = self.servers[step.server].first_base
        bases = (LogBase(it.index, it.term) for it in step.restored if isinstance(it.term, int))
        found = (self.cluster.snapshot(step.server, each) for each in bases if each != first)
        return _violation(step, next(chain.from_iterable(found), None))

    # --- properties ---

    def check_step(self, step: TraceStep, allowed: list[CheckedStep]) -> TraceViolation | None:
        """Check a step that the rules allow in these ways, of a server whose state is certain."""
        return (
            self._check_step_properties(step, allowed)
            or self._check_applied(step, allowed)
            or self.check_cluster(step)
        )

    def _check_step_properties(
        self, step: TraceStep, allowed: list[CheckedStep]
    ) -> TraceViolation | None:
        """The property that a step violates, however it was taken."""
        has_all_applied = self.servers[step.server].claims.has_all_applied
        replaced = self.profile.replaced_properties
        violated = [
            violated_property(each, has_all_applied=has_all_applied, replaced=replaced)
            for each in allowed
        ]
        return None if None in violated else _violation(step, violated[0])

    def _check_applied(self, step: TraceStep, allowed: list[CheckedStep]) -> TraceViolation | None:
        """Check the entries that a step applies, if they are the same however it was taken."""
        first, *others = (each.observed.outputs for each in allowed)
        for output in first:
            if not isinstance(output, Apply) or output.entry is COVERED_ENTRY:
                continue
            if all(output in each for each in others):
                violated = self.cluster.apply(step.server, output.index, output.entry)
                if violated is not None:
                    return _violation(step, violated)
        return None

    def check_sender(self, step: TraceStep) -> TraceViolation | None:
        """Check what a message that arrives says about its sender: a request must be well-formed,
        and the cluster properties must hold."""
        match step.cause:
            case MessageArrival(message) if source_of(
                message
            ) in self.trace.servers | self.trace.joining and not is_to_itself(message):
                return self._check_request(step, message) or _violation(
                    step, next(self.cluster.tell(message), None)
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

    def check_cluster(self, step: TraceStep) -> TraceViolation | None:
        """Check the cluster properties on what is certain of the server after the step."""
        server = self.servers[step.server]
        if not server.is_certain:
            return _violation(step, next(self.cluster.show(step), None))
        violated = self.cluster.update(
            step.server, server.estimated.beliefs, is_durable=not server.may_lose_writes
        )
        return _violation(step, next(violated, None))


def _violation(step: TraceStep, violated: PropertyViolation | None) -> TraceViolation | None:
    if violated is None:
        return None
    return TraceViolation(
        step,
        violated.property,
        violated.explanation,
        suspected=violated.suspected or frozenset(),
        has_all_suspects=violated.suspected is not None,
    )
