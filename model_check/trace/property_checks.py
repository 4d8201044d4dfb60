"""Checks that a step in a *trace*, a real Raft's log of its steps, agrees with earlier steps.

The *rules* say whether one step of one server is legal, and `monitor` applies them. This module
adds the *properties*, such as Election Safety, which relate steps and servers. A *deviation* is a
safe departure from the paper, and the *profile* lists those that the check allows.

The monitor calls `PropertyChecks` at several points of a step. Before the rules, `check_sender`
checks what an arriving message proves about its sender, and `check_line` whether the server
contradicts its own earlier votes and acknowledgements. After the rules, `check_step` checks the
properties on the estimated state.

The hard case is a server with two votes in one term. Some deviations clear or move a vote when the
leader's request arrives, and that request may have no line. So the change is accepted if the
profile and a known leader explain it (`_is_allowed`). It is inconclusive if such a request merely
may have arrived (`_note_doubt`), and otherwise a violation.

A server's *promises* are the term, vote and entries that its messages have reported. *Fallbacks*
are deviations that the caller enables, to check again, if a violation names them as *suspected*.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import chain

from msgspec import UNSET

from model_check.trace.cluster_properties import ChangedVote, ClusterProperties, PropertyViolation
from model_check.trace.delivery import Delivery
from model_check.trace.estimator import CheckedStep
from model_check.trace.late import in_time
from model_check.trace.outputs import COVERED_ENTRY
from model_check.trace.refusals import changing_a_vote, custom_vote_deviations
from model_check.trace.server import TracedServer
from model_check.trace.single_steps import violated_property
from model_check.trace.steps import (
    LogBase,
    MessageArrival,
    ObservedMessage,
    TraceStep,
    is_elided,
    is_to_itself,
    source_of,
)
from model_check.trace.unshown_leaders import PossibleLeaders
from model_check.trace.verdict import InconclusiveStep, TraceViolation
from model_check.trace.whole import Trace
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
from spec.monitor.deviations import Deviation
from spec.monitor.fallbacks import FALLBACKS, Fallbacks
from spec.monitor.profiles import Profile
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rule_forms import Mismatch, Rule
from spec.rule_text import candidate_text
from spec.rules.message import message_well_formed, with_unknown_log
from spec.rules.restart import restart_vote
from spec.rules.vote import vote_once, vote_requested, vote_truthful


@dataclass(slots=True)
class PropertyChecks:
    """The checks that need no search for a step that the rules allow. Each also records what the
    step shows of the cluster."""

    trace: Trace
    profile: Profile
    delivery: Delivery
    servers: Mapping[NodeId, TracedServer]
    """The servers that have begun, as `monitor` follows them."""
    cluster: ClusterProperties
    fallbacks: Fallbacks = ()
    _leaders: PossibleLeaders | None = None
    """Built on first use, since it reads the whole trace."""
    _doubt: InconclusiveStep | None = None
    """The last step that `_note_doubt` has made inconclusive; `doubt_about` returns it."""

    # --- what lines say by themselves ---

    def check_line(self, step: TraceStep) -> TraceViolation | None:
        """Check the server's promises and the cluster properties from this step's lines alone, so
        that missing lines cannot affect the result."""
        server = self.servers[step.server]
        if server.is_exact:
            return None  # the rules check all this, and more
        broken = server.promises.broken_by(step)
        suspected = frozenset[Deviation]()
        if broken is not None and broken[0] in (vote_once, restart_vote):
            promised = server.promises
            new = step.observed.voted_for or None
            assert promised.voted_for is not None
            change = ChangedVote(promised.term, step.server, promised.voted_for, new)
            suspected = self._changing_vote(change)
            is_allowed = not suspected.isdisjoint(self.profile.deviations)
            if is_allowed or self._note_doubt(step, change, suspected):
                server.vote.take_over(promised, step)
                broken = promised.broken_by(step)
                suspected = frozenset()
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
        return self._first_proven(step, self.cluster.show(step))

    def _changing_vote(self, change: ChangedVote) -> frozenset[Deviation]:
        """The deviations that explain why a line shows a vote other than the promised vote."""
        term, voter, old, new = change
        among = *FALLBACKS, *self.profile.deviations
        return changing_a_vote(term, voter, self.cluster.leader_of(term), old, new, among)

    def _note_doubt(
        self, step: TraceStep, change: ChangedVote, suspected: frozenset[Deviation] | None
    ) -> bool:
        """Make the step inconclusive, and return True, if the vote may have been changed by a
        custom deviation, or by a leader's request that no line has shown so far."""
        among = self._vote_deviations()
        custom = custom_vote_deviations(self.profile)
        if not among or (suspected and not suspected.isdisjoint(among) and not custom):
            return False  # the caller enables the suspected deviation instead
        term, voter, first, second = change
        promised = self.servers[step.server].promises
        # If the first vote is this server's own promise, the order of the votes is known, and the
        # request must have arrived by now. Otherwise either order and any time are possible.
        if (promised.term, step.server, promised.voted_for) == (term, voter, first):
            heard = [*self._possible_leaders().heard(change, step.place), *self._unread(change)]
            possible = self._explaining(change, heard)
        else:
            heard = [*self._possible_leaders().heard(change, None)]
            possible = [it for way in change.in_any_order() for it in self._explaining(way, heard)]
        condition = "if it has heard the leader in between" if possible else "in certain steps"
        possible = possible or custom
        if possible:
            reason = (
                f"the vote of S{voter} in term {term} shows as {candidate_text(first)} and as "
                f"{candidate_text(second)}; {min(possible)} allows that only {condition}: "
                f"log every receive of S{voter} in that term, with voted_for"
            )
            self._doubt = InconclusiveStep(step, reason, is_final=False)
        return bool(possible)

    def _is_allowed(self, change: ChangedVote) -> bool:
        """Whether the profile explains two votes, by the voter's lines or by a known leader."""
        among = [*self.profile.deviating_from(vote_once)]
        if not among:
            return False
        term, voter, _, _ = change
        orders = [(each.first, each.second) for each in change.in_any_order()]
        server = self.servers.get(voter)
        if server and any(server.vote.may_have_changed(term, *each) for each in orders):
            return True
        leaders = self._possible_leaders()
        return any(
            changing_a_vote(term, voter, leader, old, new, among)
            for leader in leaders.heard(change, None)
            if leaders.has_sent(term, leader) or leader == self.cluster.leader_of(term)
            for old, new in orders
        )

    def may_follow_unread(self, step: TraceStep, rule: Rule) -> bool:
        """Whether a step may break ``rule`` only since an unreadable message changed the vote."""
        if rule not in (vote_once, restart_vote, vote_requested, vote_truthful):
            return False
        seen = step.observed
        sent = (each.message for each in step.sent)
        grants = (it for it in sent if isinstance(it, RequestVoteReply) and it.vote_granted)
        votes: set[NodeId | None] = {each.destination for each in grants}
        if seen.voted_for is not UNSET:
            votes = {seen.voted_for or None}
        changes = (
            ChangedVote(each.current_term, step.server, each.voted_for, vote)
            for each in self.servers[step.server].estimated.beliefs
            if each.voted_for is not None and seen.current_term in (UNSET, each.current_term)
            for vote in votes - {each.voted_for}
        )
        return any(self._explaining(each, self._unread(each)) for each in changes)

    def _unread(self, change: ChangedVote) -> list[NodeId]:
        """The possible leaders of the term from which the voter has had an unreadable message."""
        unread = self.servers[change.voter].vote.unread
        leaders = self._possible_leaders().elected(change) if unread else ()
        return [each for each in leaders if (change.term, each) in unread]

    def _explaining(self, change: ChangedVote, leaders: Iterable[NodeId]) -> list[str]:
        """The ids of the allowed deviations by which one of ``leaders`` may cause the change."""
        term, voter, old, new = change
        return [
            each.id
            for leader in leaders
            if self.cluster.leader_of(term) in (None, leader)
            for each in changing_a_vote(term, voter, leader, old, new, self._vote_deviations())
        ]

    def _vote_deviations(self) -> list[Deviation]:
        return [it for it in (*self.fallbacks, *self.profile.deviations) if it.rule is vote_once]

    def _possible_leaders(self) -> PossibleLeaders:
        self._leaders = self._leaders or PossibleLeaders(self.trace, self.delivery)
        return self._leaders

    def doubt_about(self, step: TraceStep) -> InconclusiveStep | None:
        """The step just checked, if it shows a change of a vote that may or may not be allowed."""
        return self._doubt if self._doubt and self._doubt.step is step else None

    def _first_proven(
        self, step: TraceStep, violated: Iterable[PropertyViolation]
    ) -> TraceViolation | None:
        """Return the first of ``violated`` that no allowed or possible change of a vote
        explains."""
        for each in violated:
            if each.change and self._is_allowed(each.change):
                self.cluster.allowed_changes.add(each.change)
            elif not (each.change and self._note_doubt(step, each.change, each.suspected)):
                return _violation(step, each)
        return None

    def check_base(self, step: TraceStep) -> TraceViolation | None:
        """Check a snapshot that a line shows against the commits of all servers."""
        base = step.observed.base
        server = self.servers.get(step.server)
        if server is None or not isinstance(base, LogBase) or base == server.first_base:
            return None
        return _violation(step, next(self.cluster.snapshot(step.server, base), None))

    def check_restored(self, step: TraceStep) -> TraceViolation | None:
        """Check the snapshots that a step loads against the commits of all servers."""
        first = self.servers[step.server].first_base
        bases = (LogBase(it.index, it.term) for it in step.restored if isinstance(it.term, int))
        found = (self.cluster.snapshot(step.server, each) for each in bases if each != first)
        return _violation(step, next(chain.from_iterable(found), None))

    # --- properties ---

    def check_step(self, step: TraceStep, allowed: list[CheckedStep]) -> TraceViolation | None:
        """Check a step that the rules allow in these ways, of a server whose state is certain."""
        ways = [each.observed for each in allowed]
        # The server may win an election and step down within one step. It has certainly led if it
        # does so in some way, and is elected in the same term in all others.
        has_led = any(it.leads_within for it in ways) and all(
            it.leads_within or (it.becomes_leader and it.keeps_term) for it in ways
        )
        return (
            self._check_step_properties(step, allowed)
            or self._check_applied(step, allowed)
            or self.check_cluster(step, has_led=has_led)
        )

    def _check_step_properties(
        self, step: TraceStep, allowed: list[CheckedStep]
    ) -> TraceViolation | None:
        """Return a violation of a step property if each of the ``allowed`` ways violates one."""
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
            case MessageArrival(message) if self._is_from_peer(message):
                return self._check_request(step, message) or self._first_proven(
                    step, self.cluster.tell(message)
                )
            case _:
                return None  # an unlisted address may be another name of a server

    def _is_from_peer(self, message: ObservedMessage) -> bool:
        peers = self.trace.servers | self.trace.joining
        return source_of(message) in peers and not is_to_itself(message)

    def _check_request(self, step: TraceStep, message: ObservedMessage) -> TraceViolation | None:
        """Check that an arriving request or vote is well-formed, if its sending may be unlogged. A
        logged message was already checked in the step that sent it."""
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
        # Check the rule on a made-up step in which a server with an unknown log sends the message.
        sender = MonitorState(message.source, Members.all_voting(self.trace.servers), NodeState())
        sent = observe(sender, HeartbeatTimeout(), sender.state, (Send(message),))
        found = RuleChecker(self.profile).check(message_well_formed, [with_unknown_log(sent)])
        if not isinstance(found, Mismatch):
            return None
        return TraceViolation(step, message_well_formed.id, str(found))

    def check_cluster(self, step: TraceStep, *, has_led: bool = False) -> TraceViolation | None:
        """Check the cluster properties on what is certain of the server after the step."""
        server = self.servers[step.server]
        if not server.is_certain:
            return self._first_proven(step, self.cluster.show(step))
        violated = self.cluster.update(
            step.server,
            server.estimated.beliefs,
            is_durable=not server.may_lose_writes,
            has_led=has_led,
        )
        return self._first_proven(step, violated)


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
