"""Follows one Raft server through its *trace*, its log of its steps, and decides what proves a bug.

A line may omit fields, so the server has a set of possible states, its *beliefs*. Whole lines may
be missing too. A broken rule that a missing line could explain is only a *potential violation*.

The monitor drives a `TracedServer` through each step. `prepare` records the cause, such as a
completed write. `allowed_steps` returns the legal *ways* to take the step, each a `CheckedStep`
with one choice of values for the omitted fields, and `take` makes their results the new beliefs. If
no way is legal, `broken_rule` picks the rule to report.

How much that proves depends on the server. If it is *certain*, none of its steps is missing. If it
is also *exact*, each line shows a whole step, and a broken rule is a violation. A server that is
only certain may show its effects late (`late`), which exempts some rules. For an uncertain server,
nearly every broken rule is only a potential violation.

The disk is followed through ``persist`` lines. A restart must keep what they stored
(`_lost_write`), and a message must not leave before its state is durable (`premature`).

The *claims* are the trace's own statements on which lines it never omits. A *deviation* is an
allowed difference from the paper. A sent message is a *promise* of the state that it reports, such
as a vote. A field that a line omits is `UNSET`; a vote of None means "for nobody".
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from typing import NamedTuple

from msgspec import UNSET, UnsetType

from model_check.trace.belief import Belief, belief_amid, first_belief, recording
from model_check.trace.candidates import StepContext
from model_check.trace.claims import WHOLE_STEP_RULES, Claims
from model_check.trace.earlier_states import EarlierStates
from model_check.trace.estimator import CheckedStep, EstimatedServer
from model_check.trace.late import VOTES_LATER, Past, is_late, may_only_be_late
from model_check.trace.promises import Promises, last_index, last_term
from model_check.trace.refusals import Refusals
from model_check.trace.steps import (
    ElidedEntries,
    LogBase,
    MessageArrival,
    ObservedFields,
    ObservedMessage,
    OpaqueMessage,
    Shutdown,
    Start,
    TraceStep,
    is_to_itself,
    term_of,
)
from model_check.trace.whole import Trace
from model_check.trace.writes import StoredLog, StoredVote
from raft_ref import (
    AppendEntriesReply,
    Index,
    InstallSnapshot,
    PersistentState,
    RequestVote,
    RequestVoteReply,
    Restart,
    Term,
)
from raft_ref.disk import AsyncDisk, WriteCompleted
from raft_ref.features import MEMBERSHIP
from spec.extensions.disk.rules import ack_durable, vote_durable, vote_request_durable
from spec.extensions.snapshots.rules import snapshot_committed
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import Profile
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import Chains, SharedLog
from spec.rule_forms import Mismatch, Rule
from spec.rules import ALL_RULES
from spec.rules.apply import apply_order
from spec.rules.commit import commit_quorum
from spec.rules.restart import restart_log, restart_term, restart_vote

MAX_GUESSES = 16
"""The maximum number of beliefs that are kept for a server whose state is not certain."""

DISK_RULES: Mapping[type, Rule] = {
    RequestVote: vote_request_durable,
    RequestVoteReply: vote_durable,
    AppendEntriesReply: ack_durable,
}
"""For each kind of message, the rule on what must be durable when it leaves."""


class BrokenRule(NamedTuple):
    """A rule that a step seems to break."""

    rule: Rule
    mismatch: Mismatch
    is_proven: bool
    """Whether the step breaks the rule no matter which lines are missing."""


@dataclass(slots=True)
class TracedServer:
    """A server with steps in a trace."""

    claims: Claims
    checker: RuleChecker
    estimated: EstimatedServer
    is_certain: bool
    """Whether the server is certainly in one of the estimated states: no line is missing, and no
    step was a potential violation. Otherwise only the lines themselves can prove a violation."""
    durable: tuple[PersistentState, ...]
    """The states that the server's disk may hold; they differ only in the log. Empty if ``persist``
    lines may be missing, so that nothing is known."""
    first_base: LogBase | UnsetType
    """The snapshot base in the server's first line, which need not be committed."""
    first_term: Term | UnsetType
    """The term in that line."""
    may_lose_writes: bool
    """Whether a crash may undo steps that its lines have shown."""
    has_writes: bool
    """Whether the trace has ``persist`` lines."""
    vote: StoredVote
    """The term and the vote that a restart must keep. Unlike `durable`, this and `_log` also work
    if some writes have no line."""
    _log: StoredLog
    promises: Promises = field(default_factory=Promises)
    offered: Index = 0
    """The highest index of a snapshot that has arrived."""
    refusals: Refusals = field(default_factory=Refusals)
    _past: Past = field(default_factory=Past)
    """Recent messages and roles, which explain late effects."""
    _earlier: EarlierStates = field(default_factory=EarlierStates)
    """Recent beliefs, to which a crash may return."""
    _running: RuleChecker | None = None
    """While the server is shut down: the checker to use again after its restart."""

    @classmethod
    def beginning(
        cls, step: TraceStep, trace: Trace, profile: Profile, chains: Chains
    ) -> TracedServer:
        """The server at its first step in the trace: a start, unless that has no line."""
        claims = trace.claims_of(step.server)
        # The evidence that missing lines may falsify; a rule that needs it is undecided.
        incomplete = frozenset[str]() if claims.has_all_applied else frozenset({"last_applied"})
        if not claims.is_synchronous:
            profile = replace(profile, deviations=(*profile.deviations, VOTES_LATER))
        ignored = frozenset(claims.unjudged(trace.features))
        if claims.ignores_apply_order:
            ignored = ignored | {apply_order.id}
            incomplete = frozenset()
        features = trace.features | {"snapshots"}
        checker = RuleChecker(profile, incomplete=incomplete, ignored=ignored, features=features)
        belief = (first_belief if isinstance(step.cause, Start) else belief_amid)(step, chains)
        belief = recording(belief, checker.evidence, frozenset(trace.names), claims.has_all_sends)
        # A majority of one may lose a term in which it has led, and lead it again.
        may_lose_terms = not claims.is_synchronous and len(trace.servers | trace.joining) == 1
        return cls(
            claims,
            checker,
            EstimatedServer(step.server, trace.servers, (belief,)),
            is_certain=claims.has_all_steps and not (may_lose_terms or trace.lacking_for_members),
            durable=(belief.state.persistent,) if claims.has_all_writes else (),
            first_base=step.observed.base,
            first_term=step.observed.current_term,
            has_writes=trace.steps.has_writes,
            vote=StoredVote(step.server, profile),
            _log=StoredLog(belief.unshown),
            may_lose_writes=(
                claims.has_all_writes or trace.steps.has_torn_writes or not claims.is_synchronous
            ),
        )

    @property
    def is_exact(self) -> bool:
        """Whether the server's state `is_certain`, and each of its lines shows a whole step."""
        return self.is_certain and self.claims.is_synchronous

    def allowed_steps(self, context: StepContext) -> list[CheckedStep]:
        """The ways to take a step that obey the rules, and lose no completed write."""
        allowed = self._obeying(context)
        has_stored = self.has_writes or self.promises.changed_votes
        if not (has_stored and isinstance(context.event, Restart)):
            return allowed
        if self._lost_write(context.step.observed):
            return []
        # If no way keeps the writes, the disk was ahead of the states that lines have shown.
        return [way for way in allowed if self._keeps_writes(way.after)] or allowed

    def _obeying(self, context: StepContext) -> list[CheckedStep]:
        possible = self.estimated.possible_steps(context, self.checker)
        allowed = [each for each in possible if not each.broken]
        if len(allowed) < len(possible):
            self.refusals.add(possible)
        if not self.claims.is_synchronous:
            return allowed or self._past.explanations(self.estimated, context, self.checker)
        # Only a restart with known disk contents has further ways: from what is on the disk.
        if not self.durable or not isinstance(context.event, Restart):
            return allowed
        seen = context.step.observed
        if allowed and UNSET not in (seen.current_term, seen.voted_for, seen.log):
            return allowed
        # The crash may have lost all but `durable`. That is legal, since `premature` has checked
        # that no message relied on more.
        known = self._earlier.evidence_in(self.durable[0].current_term)
        left = (self.estimated.with_only(durable, known) for durable in self.durable)
        ways = (way for server in left for way in server.possible_steps(context, self.checker))
        return allowed + [way for way in ways if not way.broken]

    def broken_rule(self, context: StepContext) -> BrokenRule | None:
        """The rule to report for a step that cannot be completed legally; None if no event leads to
        the observed log.

        Of all the ways to complete the step, the one is chosen that breaks the fewest rules; of
        these, the one whose first broken rule comes last in the order of Figure 2.
        """
        if isinstance(context.event, Restart) and (lost := self._lost_write(context.step.observed)):
            return lost
        possible = self._possible_ways(context)
        if not possible:
            return None
        ways = [each.broken for each in possible]
        proven = [
            tuple(broken for broken in each.broken if self._proves(broken[0], each.observed))
            for each in possible
        ]
        # The step is a violation only if every way breaks some rule provably.
        is_proven = all(proven) and not self._sends_late_requests(context)
        (rule, mismatch), *_ = min(proven if is_proven else ways, key=_severity)
        return BrokenRule(rule, mismatch, is_proven)

    def _possible_ways(self, context: StepContext) -> list[CheckedStep]:
        """All ways to complete a step, with all the rules that each breaks."""
        if not self.claims.is_synchronous:
            apart = replace(context, has_late_outputs=True)
            possible = self.estimated.possible_steps(apart, self.checker, all_broken=True)
            if all(each.broken for each in possible):
                return possible  # whenever its messages were made
        return self.estimated.possible_steps(context, self.checker, all_broken=True)

    def _sends_late_requests(self, context: StepContext) -> bool:
        """Whether the step sends a request of a term that the server has left, as a slow thread
        may. Such a request cannot harm a follower that obeys Figure 2."""
        term = max(each.current_term for each in self.estimated.beliefs)
        late = any(is_late(sent.message, term) for sent in context.step.sent)
        return late and not self.claims.is_synchronous

    def _proves(self, rule: Rule, step: ObservedStep) -> bool:
        """Whether a breach of ``rule`` in ``step`` is proven: neither a missing line nor a delayed
        effect can explain it."""
        # It may have installed a snapshot in a step that has no line, or long after it arrived.
        installed = 0 if self.is_exact else self.offered
        if rule is apply_order:
            may_skip = step.is_restart or step.before.evidence.last_applied < installed
            return self.claims.has_all_applied and not (installed and may_skip)
        if rule is snapshot_committed and step.after.state.log.snapshot_index <= installed:
            return False
        if not self.is_certain or self.claims.is_synchronous:
            return self.is_certain
        end = step.after.state.log.last_index
        promises = self.promises
        # The restart has lost only entries that the server could acknowledge before writing them.
        if rule is restart_log and promises.acknowledged <= end < promises.maybe_unwritten:
            return False
        may_be_late = rule in WHOLE_STEP_RULES or may_only_be_late(rule, step)
        return not (may_be_late or self._past.doubtful_term)

    def prepare(self, context: StepContext) -> None:
        """Record the effects of a step's cause, before the rules check that step."""
        step = context.step
        if self.may_lose_writes:
            self._earlier.add(step.place, self.estimated.beliefs)
        if isinstance(context.event, UnknownMessage) and context.event.source is not None:
            source = context.event.source
            self.vote.unread |= {(each.current_term, source) for each in self.estimated.beliefs}
        match step.cause:
            case MessageArrival(InstallSnapshot(last_included_index=index)):
                self.offered = max(self.offered, index)
            case WriteCompleted():
                self.store(context)
            case Shutdown():  # the rules that serve liveness no longer bind it
                self._running = running = self._running or self.checker
                idle = (each.id for each in running.rules if each.serves_liveness)
                self.checker = replace(running, ignored=running.ignored.union(idle))
            case Restart():
                self.checker = self._running or self.checker
                self._running = None
                if not isinstance(term := step.stored.current_term, UnsetType):
                    known = self._earlier.evidence_in(term)
                    earlier = self._earlier.after(step.written_until or step.place)
                    self.estimated = self.estimated.after_torn_write(step.stored, known, earlier)
            case _:
                pass

    def behind_its_log(self, seen: ObservedFields) -> BrokenRule | None:
        """Return the broken rule if the server restarts in a term below its last entry's term.

        The violation is proven only if the term is also below the snapshot's term, which is
        committed. Other entries may just have been written before the term, which promises nothing.
        """
        term = seen.current_term
        base = seen.base
        if isinstance(term, UnsetType):
            return None
        # etcd starts a cluster with a snapshot of term 1, in term 0.
        is_first = term == 0 and (self.first_base, self.first_term) == (base, 0)
        covered = base.term if isinstance(base, LogBase) else 0
        least = covered if covered > term else last_term(seen) or 0
        if least <= term or (is_first and least == covered):
            return None
        expected = f"at least {least}, that of its {'snapshot' if covered > term else 'last entry'}"
        mismatch = Mismatch("the term after a restart", expected, str(term), key="restart-term")
        return BrokenRule(restart_term, mismatch, is_proven=covered > term)

    # --- the disk ---

    def store(self, context: StepContext) -> None:
        """Record a completed write, and update the possible states of the disk."""
        stored = context.step.stored
        beliefs = self.estimated.beliefs
        self.promises.add_stored(stored)
        self.vote.store(stored, beliefs, self.first_term or 0)
        base = stored.base
        logs = [durable.log for durable in self.durable] or [*map(SharedLog, self._log.logs)]
        if (
            isinstance(base, LogBase)
            and last_index(stored) is None
            and all(log.term_at(base.index) != base.term for log in logs)
        ):  # The snapshot replaces the log.
            stored = replace(stored, last_log_index=base.index, last_log_term=base.term)
        self._log.store(context, stored, beliefs)
        if (end := last_index(stored)) is not None:
            written = self._log.logs or dict.fromkeys(each.log.until(end) for each in beliefs)
            logs = [*map(SharedLog, written)]
        if self.durable:
            old = self.durable[0]
            term = stored.current_term
            vote = stored.voted_for
            term = old.current_term if isinstance(term, UnsetType) else term
            vote = old.voted_for if isinstance(vote, UnsetType) else vote
            self.durable = tuple(PersistentState(term, vote, log) for log in logs)

    def _lost_write(self, seen: ObservedFields) -> BrokenRule | None:
        """The rule that a restart in this state breaks since it lacks what a write has stored."""
        term = seen.current_term
        vote = seen.voted_for
        if isinstance(term, UnsetType):  # assume the latest possible term, to report no false loss
            term = max(self.vote.term, *(each.current_term for each in self.estimated.beliefs))
        if lost := self.vote.lost_term(term):
            return BrokenRule(restart_term, lost, is_proven=True)
        if vote is not UNSET and (lost := self.vote.lost_vote(term, vote or None)):
            is_proven = self.is_exact if seen.current_term is UNSET else self.is_certain
            return BrokenRule(restart_vote, lost, is_proven)
        if lost := self._log.lost_snapshot(seen):
            return BrokenRule(restart_log, lost, is_proven=True)
        is_proven = self.is_exact or (self.is_certain and self._log.is_explained)
        lost = self._log.lost_entries(seen)
        return BrokenRule(restart_log, lost, is_proven) if lost else None

    def _keeps_writes(self, left: Belief) -> bool:
        term = left.current_term
        lost = self.vote.lost_term(term) or self.vote.lost_vote(term, left.voted_for)
        return not lost and self._log.is_kept_in(left.log)

    def premature(
        self, step: TraceStep, allowed: Sequence[CheckedStep]
    ) -> tuple[Rule, Mismatch] | None:
        """The rule that a step breaks since a message or a commit relies on what is not durable."""
        if not self.durable:
            return None
        now = self.estimated.beliefs[0]
        for sent in step.sent:
            message = sent.message
            if isinstance(message, ElidedEntries | OpaqueMessage) or is_to_itself(message):
                continue
            rule = DISK_RULES.get(type(message))
            # Entries acknowledged in an earlier term may have been replaced since then.
            is_late = term_of(message) < now.current_term
            if rule is None or (rule is ack_durable and (is_late or not self.is_certain)):
                continue
            mismatch = self.estimated.sent_before_durable(message, self.durable, rule)
            if mismatch is not None:
                return rule, mismatch
        # A commit is premature if it lacks a quorum in every way, once the server counts only the
        # entries on its disk.
        is_shown = not isinstance(step.observed.commit_index, UnsetType)
        if not (is_shown and self.is_certain):
            return None
        found = None
        for way, durable in product((each.observed for each in allowed), self.durable):
            on_disk = replace(way, after=replace(way.after, disk=AsyncDisk(durable)))
            if not isinstance(verdict := self.checker.check(commit_quorum, [on_disk]), Mismatch):
                return None
            found = found or (commit_quorum, verdict)
        return found

    # --- after a step ---

    def take(self, context: StepContext, allowed: Sequence[CheckedStep]) -> None:
        """Advance the beliefs to the results of the ``allowed`` steps."""
        self._follow_disk(context, allowed)
        if len(allowed) == 1:
            self.estimated = replace(self.estimated, beliefs=(allowed[0].after,))
        else:
            self.estimated = self.estimated.after(allowed, context.upcoming.committed)
        if not self.is_certain:
            # Any of these may explain what follows. If none does, that proves no violation.
            self.estimated = replace(self.estimated, beliefs=self.estimated.beliefs[:MAX_GUESSES])
        self._restore(context.event, context.step.observed)
        if self.claims.is_synchronous:
            return
        self._past.add(context, allowed, self.estimated)
        self._past.update_doubt(context.step, self.estimated.beliefs, self.promises)
        if isinstance(context.event, Restart) and isinstance(context.step.observed.log, UnsetType):
            self.is_certain = False  # it may have lost entries that it had not acknowledged
        if isinstance(context.event, Restart) and self.estimated.may_decide_alone:
            self.is_certain = False  # or a term in which it has led

    def promise(self, message: ObservedMessage) -> None:
        """Record the promise that a sent message makes. A request does not always promise the
        server's own vote: a server that is no longer a voter may still be elected (dissertation
        §4.2.2)."""
        if is_to_itself(message):
            return
        counts_itself = MEMBERSHIP.isdisjoint(self.checker.features) or (
            self.is_certain and self.estimated.stands_as_voter(term_of(message))
        )
        self.promises.add(message, counts_itself=counts_itself, committed=self._committed(message))

    def _committed(self, message: ObservedMessage) -> Index:
        """The index up to which the server may acknowledge entries that it has not yet written. A
        snapshot must be stored first, since the leader may discard the entries that it covers."""
        if self.claims.is_synchronous or not isinstance(message, AppendEntriesReply):
            return 0
        return max(
            (
                each.evidence.leader_commit
                for each in self.estimated.beliefs
                if each.current_term == message.term
                and each.log.beginning.last_index < message.match_index
            ),
            default=0,
        )

    def go_on_from(self, context: StepContext) -> None:
        """Continue from the state that a step shows, without checking it. The server's state is
        uncertain from now on."""
        self.is_certain = False
        self._follow_disk(context, ())
        self.estimated = self.estimated.as_observed(context.step, context.event, context.chains)
        self._restore(context.event, context.step.observed)

    def _follow_disk(self, context: StepContext, allowed: Sequence[CheckedStep]) -> None:
        """Record the vote and the entries that a step may have begun to write."""
        step = context.step
        self.refusals.may_hide_votes |= step.observed.voted_for is UNSET or not self.is_exact
        self.vote.add(step, allowed)
        if not self.is_exact:
            self.vote.add_arrival(step, self.estimated.beliefs)
        elif step.observed.voted_for is not UNSET:
            self.vote.unread.clear()
        if self.has_writes:
            self._log.add(context, self.estimated.beliefs, allowed)

    def _restore(self, event: ObservedEvent, seen: ObservedFields) -> None:
        """After a restart, reset the possible disk states to the state that the server has
        recovered."""
        if self.durable and isinstance(event, Restart):
            left = self.estimated.beliefs[0].state.persistent
            old = self.durable[0]
            # A vote that the line does not show is a guess, which must not replace a stored vote.
            if seen.voted_for is UNSET and left.current_term == old.current_term:
                left = replace(left, voted_for=old.voted_for or left.voted_for)
            logs = {belief.log: belief.state.log for belief in self.estimated.beliefs}
            self.durable = tuple(replace(left, log=log) for log in logs.values())


def _severity(broken: Sequence[tuple[Rule, Mismatch]]) -> tuple[int, int]:
    """A sort key that prefers fewer broken rules, and then a first rule later in Figure 2."""
    return len(broken), -ALL_RULES.index(broken[0][0])
