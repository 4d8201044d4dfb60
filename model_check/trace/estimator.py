"""Tracks the possible states of a Raft server while its *trace*, its log of its steps, is checked.

A line may omit fields, so the checker keeps a set of possible states, the *beliefs*. A step is
legal if Raft's rules allow it from some belief to some state that agrees with the line. A belief
also has *evidence*: the history that the rules need, such as the votes received.

`EstimatedServer.possible_steps` pairs each belief with each of its `candidates`, and runs the rules
on the pair. `EstimatedServer.after` makes the results of the legal pairs the new beliefs. Other
methods roll the beliefs back after a crash that lost writes, or overwrite them with what a line
shows.

An unobserved commit index would multiply the beliefs, so only the highest is kept that the rules
allow and that does not exceed the one observed next. Knowing early that an entry is committed
forbids a server nothing, so this excludes no run. The same goes for the snapshot index. A commit
index is *guessed* if no rule can check it, because a message could not be read or arrived before
the trace. It may then be kept beside the highest checked index.

Two kinds of rules are stricter with a higher commit index. A read is therefore compared only with
what lines have shown to be committed, and `claims` turns off three rules of membership.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from msgspec import UNSET, UnsetType

from model_check.trace.belief import BEFORE_THE_TRACE, Belief, as_observed
from model_check.trace.candidates import StepContext, candidates
from model_check.trace.describe import describe_change
from model_check.trace.lookahead import Upcoming, committed_by
from model_check.trace.outputs import outputs_of
from model_check.trace.steps import NOTHING_OBSERVED, ObservedFields, TraceStep
from raft_ref import (
    HeartbeatTimeout,
    Index,
    Message,
    NodeId,
    NotLeader,
    Output,
    PersistentState,
    Restart,
    Send,
    Term,
)
from raft_ref.disk import AsyncDisk
from raft_ref.types import Members
from spec.describe import describe_undecidable
from spec.monitor.checker import RuleChecker
from spec.observation.events import ObservedEvent
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import last_common_index
from spec.observation.monitor_state import MonitorState, updated_evidence
from spec.observation.observed_step import ObservedStep, observe
from spec.observation.shared_log import Chains, SharedLog
from spec.rule_forms import Mismatch, NotDecidable, Rule
from spec.rules.commit import commit_claimed

MAX_BELIEFS = 512
"""With more beliefs than this after a step, a trace is inconclusive."""


@dataclass(frozen=True, slots=True)
class CheckedStep:
    """A step that a server may have taken, and what the rules say about it."""

    before: Belief
    after: Belief
    observed: ObservedStep
    """The step as rules and properties look at it."""
    broken: tuple[tuple[Rule, Mismatch], ...]
    undecided: tuple[tuple[Rule, NotDecidable], ...]


@dataclass(frozen=True, slots=True)
class EstimatedServer:
    """A server, and the states in which it may be."""

    server: NodeId
    servers: frozenset[NodeId]
    """The servers that have a vote, as long as its log names no others."""
    beliefs: tuple[Belief, ...]

    def possible_steps(
        self, context: StepContext, checker: RuleChecker, *, all_broken: bool = False
    ) -> list[CheckedStep]:
        """All steps that agree with the observation, whether or not they break a rule.

        Each step lists only the first rule that it breaks, unless ``all_broken`` is set.
        """
        steps: list[CheckedStep] = []
        for before in self.beliefs:
            known = self._known_before(context, before, checker)
            steps += (
                self._checked(context, known, before, after, checker, all_broken)
                for after in candidates(context, before, checker.profile)
            )
        return steps

    def _known_before(
        self, context: StepContext, before: Belief, checker: RuleChecker
    ) -> MonitorState:
        """The server in the state ``before``, as a monitor knows it when the step begins."""
        evidence = _with_read(before.evidence, context.event)
        if "last_applied" in checker.incomplete and isinstance(context.event, Restart):
            # It may have applied, without a line, all that it considered committed.
            applied = max(evidence.highest_applied, before.commit_index)
            evidence = replace(evidence, highest_applied=applied)
        return replace(self._known(before), evidence=evidence)

    @staticmethod
    def _checked(
        context: StepContext,
        known: MonitorState,
        before: Belief,
        after: Belief,
        checker: RuleChecker,
        all_broken: bool,
    ) -> CheckedStep:
        outputs = tuple(
            output
            for output in outputs_of(context.step, before, after)
            if not (context.has_late_outputs and isinstance(output, Send | NotLeader))
        )
        state = after.reporting(context.step.observed.members)
        observed = observe(known, context.event, state, outputs)
        broken: list[tuple[Rule, Mismatch]] = []
        undecided: list[tuple[Rule, NotDecidable]] = []
        for rule, verdict in checker.verdicts(observed):
            if isinstance(verdict, NotDecidable):
                undecided.append((rule, verdict))
            else:
                broken.append((rule, verdict))
                if not all_broken:
                    break
        if _commits_unshown(observed, after):
            undecided.append((commit_claimed, NotDecidable((BEFORE_THE_TRACE,))))
        after = replace(
            after,
            evidence=_with_shown_commit(
                observed.after.evidence, before, committed_by(context.step)
            ),
            undecided=before.undecided or next(map(_reason, undecided), None),
            is_commit_guessed=context.step.observed.commit_index is UNSET
            and (_is_commit_undecided(undecided) or _keeps_guess(before, after)),
        )
        return CheckedStep(before, after, observed, tuple(broken), tuple(undecided))

    def _known(self, belief: Belief) -> MonitorState:
        """The server in the state ``belief``, as a monitor knows it."""
        members = Members.all_voting(self.servers)
        return MonitorState(self.server, members, belief.state, belief.evidence)

    @property
    def may_decide_alone(self) -> bool:
        """Whether the server may be a quorum by itself."""
        alone = frozenset({self.server})
        return any(self._known(each).members.is_quorum(alone) for each in self.beliefs)

    def stands_as_voter(self, term: Term) -> bool:
        """Whether the server is a candidate in ``term``, and a voter in its own configuration."""
        return all(
            (each.role, each.current_term) == ("candidate", term)
            and self._known(each).members.is_voter(self.server)
            for each in self.beliefs
        )

    def having_noted(self, event: ObservedEvent) -> EstimatedServer:
        """The server after an event that has not changed its state yet, but counts as evidence."""
        noted = (
            replace(each, evidence=self._evidence_after(each, event, each)) for each in self.beliefs
        )
        return replace(self, beliefs=tuple(noted))

    def after_torn_write(
        self, stored: ObservedFields, known: Evidence, earlier: Iterable[Belief]
    ) -> EstimatedServer:
        """The server after a crash that has left only the term, vote and last index in ``stored``.
        The log may be that of an ``earlier`` state. ``known`` is the last evidence in the stored
        term."""
        now = self.beliefs[0]
        end = stored.last_log_index
        assert not isinstance(end, UnsetType)

        def left(belief: Belief) -> Belief:
            log = belief.log.until(end)
            term = stored.current_term
            vote = stored.voted_for
            own = belief.evidence if belief.current_term == term else known
            return replace(
                belief,
                log=log,
                current_term=belief.current_term if isinstance(term, UnsetType) else term,
                voted_for=belief.voted_for if isinstance(vote, UnsetType) else vote,
                role="follower",
                commit_index=min(belief.commit_index, log.last_index),
                evidence=_after_loss(now.evidence, own).up_to(log.last_index),
            )

        possible = [
            each
            for each in (*self.beliefs, *earlier)
            if each.log.beginning.last_index <= end <= each.log.last_index
        ]
        return replace(self, beliefs=tuple(dict.fromkeys(map(left, possible or self.beliefs))))

    def with_only(self, durable: PersistentState, known: Evidence) -> EstimatedServer:
        """The server after a crash that has lost everything but ``durable``. ``known`` is its last
        evidence in the durable term."""
        log = durable.log
        assert isinstance(log, SharedLog)

        def left(belief: Belief) -> Belief:
            kept = last_common_index(belief.state.log, log)
            return replace(
                belief,
                log=log.chain,
                base=min(belief.base, log.snapshot_index),
                current_term=durable.current_term,
                voted_for=durable.voted_for,
                role="follower",
                commit_index=min(belief.commit_index, kept),
                evidence=_after_loss(belief.evidence, known).up_to(kept),
            )

        return replace(self, beliefs=tuple(dict.fromkeys(map(left, self.beliefs))))

    def as_observed(self, step: TraceStep, event: ObservedEvent, chains: Chains) -> EstimatedServer:
        """The server in the state that ``step`` shows. No rule is checked."""
        before = self.beliefs[0]
        seen = as_observed(before, step.observed, chains)
        evidence = self._evidence_after(before, event, seen, tuple(outputs_of(step, before, seen)))
        return replace(self, beliefs=(replace(seen, evidence=evidence),))

    def _evidence_after(
        self, before: Belief, event: ObservedEvent, after: Belief, outputs: tuple[Output, ...] = ()
    ) -> Evidence:
        known = replace(self._known(before), evidence=_with_read(before.evidence, event))
        return _with_shown_commit(updated_evidence(known, event, after.state, outputs), before, ())

    def sent_before_durable(
        self, message: Message, durable: Iterable[PersistentState], rule: Rule
    ) -> Mismatch | None:
        """The mismatch if sending ``message`` breaks the durability rule ``rule`` for every belief
        and every possible disk state in ``durable``; otherwise None."""
        found = None
        # Build a step that only sends the message. The timeout is a cause that changes nothing.
        sent = (Send(message),)
        for disk in map(AsyncDisk, durable):
            for now in self.beliefs:
                known = replace(self._known(now), disk=disk)
                mismatch = rule.predicate(observe(known, HeartbeatTimeout(), now.state, sent, disk))
                if mismatch is None:
                    return None
                found = found or mismatch
        return found

    def may_put_out(self, output: Output, belief: Belief, checker: RuleChecker) -> bool:
        """Whether the rules allow an output to a server in the state ``belief``."""
        step = observe(self._known(belief), HeartbeatTimeout(), belief.state, (output,))
        return not any(isinstance(found, Mismatch) for _, found in checker.verdicts(step))

    def after(self, steps: Iterable[CheckedStep], needed: Index = 0) -> EstimatedServer:
        """The server after one of ``steps``, none of which breaks a rule.

        Among beliefs that differ only in the commit index, the highest index that the rules could
        check is kept. A higher, unchecked index is kept as well if it is at most ``needed``, the
        commit index that the trace requires next. For example, with the checked indexes 3 and 4,
        the unchecked indexes 6 and 9, and ``needed=6``, the beliefs with 4 and 6 remain.
        """
        best: dict[Belief, Belief] = {}
        for belief in _with_shared_logs([step.after for step in steps]):
            alike = _without_progress(belief)
            if alike not in best or _rank(best[alike], needed) < _rank(belief, needed):
                best[alike] = belief
        certain = {key: belief for key, belief in best.items() if not belief.is_commit_guessed}
        return replace(
            self,
            beliefs=tuple(
                belief
                for key, belief in best.items()
                if not _is_useless_guess(
                    belief, certain.get(replace(key, is_commit_guessed=False)), needed
                )
            ),
        )


def _without_progress(belief: Belief) -> Belief:
    """The key by which `EstimatedServer.after` groups beliefs: ``belief`` without the fields that
    `_rank` compares."""
    evidence = belief.evidence
    if evidence.effective_index:
        # Members take effect on apply, so only the last configuration up to that index matters.
        configured = belief.log.until(evidence.effective_index).configuration_index
        evidence = replace(evidence, effective_index=configured)
    return replace(belief, commit_index=0, base=0, undecided=None, evidence=evidence)


def _commits_unshown(step: ObservedStep, after: Belief) -> bool:
    """Whether a step commits entries from before the trace, without evidence. To the rules these
    are in a snapshot, and so committed anyway."""
    index = after.commit_index
    evidence = step.after.evidence
    if not max(step.before.state.commit_index, after.base) < index <= after.unshown:
        return False
    # The evidence is a quorum of acknowledgements, or for a follower a matching request.
    if after.role == "leader":
        return not step.counted
    return index > min(evidence.confirmed_index, evidence.leader_commit)


def _with_read(evidence: Evidence, event: ObservedEvent) -> Evidence:
    """``evidence`` with the read that ``event`` begins, if any. The read is added before the step,
    so that it does not record a commit index that was only estimated."""
    reads = evidence.reads and evidence.reads.with_begun(event)
    return evidence if reads is evidence.reads else replace(evidence, reads=reads)


def _with_shown_commit(evidence: Evidence, before: Belief, shown: Iterable[Index]) -> Evidence:
    """Return ``evidence`` with the commit index that later reads must reflect lowered to the
    highest index that a line has shown. An estimated index could cause a false positive."""
    reads = evidence.reads
    earlier = before.evidence.reads
    if reads is None or earlier is None:
        return evidence
    committed = min(reads.commit_index, max((earlier.commit_index, *shown)))
    return replace(evidence, reads=replace(reads, commit_index=committed))


def _with_shared_logs(beliefs: Sequence[Belief]) -> Iterable[Belief]:
    """Return ``beliefs`` with one shared chain for a log that a snapshot has replaced in some
    beliefs, and only compacted in others. Otherwise no later line could ever merge these
    beliefs."""
    if len({each.log.beginning for each in beliefs}) == 1:
        yield from beliefs
        return
    latest_first = sorted(beliefs, key=lambda each: -each.log.beginning.last_index)
    longest = {(each.log.last_index, each.log.last_term): each for each in latest_first}
    for belief in beliefs:
        other = longest[belief.log.last_index, belief.log.last_term]
        is_same = SharedLog(other.log, belief.base) == belief.state.log
        yield replace(belief, log=other.log, is_installed=other.is_installed) if is_same else belief


def _rank(belief: Belief, needed: Index) -> tuple[Index, bool, Index]:
    """The sort key by which `EstimatedServer.after` chooses among similar beliefs; higher wins."""
    commit_index = belief.commit_index
    is_too_high = belief.is_commit_guessed and commit_index > needed
    # A guess beyond what is needed ranks below all others, and the lowest such guess is best.
    return -commit_index if is_too_high else commit_index, belief.undecided is None, belief.base


def _is_useless_guess(belief: Belief, certain: Belief | None, needed: Index) -> bool:
    """Whether a guessed commit index explains nothing that the ``certain`` one does not."""
    if not belief.is_commit_guessed or certain is None:
        return False
    return not certain.commit_index < belief.commit_index <= needed


def _is_commit_undecided(undecided: Iterable[tuple[Rule, NotDecidable]]) -> bool:
    return any(rule.group == "commit" for rule, _ in undecided)


def _keeps_guess(before: Belief, after: Belief) -> bool:
    """Whether the commit index is still a guess, since the step did not raise it by a rule."""
    return before.is_commit_guessed and after.commit_index <= before.commit_index


def _reason(undecided: tuple[Rule, NotDecidable]) -> str:
    """Say why a rule could not be checked."""
    rule, verdict = undecided
    if "last_applied" in verdict.unobserved:
        return (
            f"{rule.id} cannot be checked, since lines of the events apply, start and receive may "
            'be missing; if none is, add "complete": ["apply", "start", "receive"] to the first '
            "line"
        )
    others = [each for each in verdict.unobserved if each != BEFORE_THE_TRACE]
    reasons = [describe_undecidable(others, rule.observes)] if others else []
    if BEFORE_THE_TRACE in verdict.unobserved:
        reasons.append("a message that arrived before the trace began may have allowed the step")
    return f"{rule.id} cannot be checked, since {', and '.join(reasons)}"


def allowed_changes(
    server: EstimatedServer, context: StepContext, checker: RuleChecker
) -> list[str]:
    """Describe in words how Raft would have allowed the server to change in a step."""
    # Keep only the cause of the step, so that the candidates are all that it could lead to.
    unseen = replace(
        context.step,
        observed=NOTHING_OBSERVED,
        sent=(),
        applied=(),
        redirected=(),
        answered=(),
        restored=(),
    )
    blind = replace(context, step=unseen, look_ahead=lambda _: Upcoming())
    steps = server.possible_steps(blind, checker)
    allowed = [step for step in steps if not step.broken]
    best = server.after(allowed).beliefs
    changes = [
        describe_change(before, after)
        for before in server.beliefs
        for after in best
        if any(step.before is before and step.after == after for step in allowed)
    ]
    return list(dict.fromkeys(changes))


def _after_loss(evidence: Evidence, known: Evidence) -> Evidence:
    """The evidence after a crash has lost writes. As in any restart, the surviving entries remain
    confirmed, since the term's leader may still count the server's acknowledgements."""
    return replace(
        evidence.in_next_term(),
        confirmed_index=known.confirmed_index,
        leader_commit=known.leader_commit,
        leaders=known.leaders,
    )
