"""The *most general server*: in each step it may do everything that Raft's rules (`spec.rules`)
allow, and nothing else.

It simulates every server that obeys the rules. So whatever holds of its clusters holds of every
cluster that obeys the rules, and exploring it without a rule shows whether that rule is needed.

It does not implement Raft. It finds what is allowed by trying: each field of the state takes each
value within a small `Scope`, in the order of `FIELDS`, and every rule is checked as soon as all
that it observes is chosen. Where trying everything would take too long, only candidates that may
pass are tried (`spec.most_general.logs` and `spec.most_general.messages`); the rules are
checked all the same.

Seven simplifications lose nothing:

- *Silence.* A message that may be sent in a state is sent when the state is entered. On a network
  that keeps all messages and delivers any of them at any time, a message need not arrive. A reply
  that needs its request (`Scope.direct_replies`) is sent when that arrives again.
- *Weaker messages.* If two messages differ only in how much of a log, or of what is committed, they
  claim, only the stronger one is sent: it allows its receiver everything that the weaker one does.
- *Rejections.* A refused vote or append carries no information but a term, and a server may enter a
  later term at any `ElectionTimeout`. (With `Scope.commit_claims`, refused votes are sent.)
- *Simultaneous steps.* On a message, a server either records it as evidence or does what only the
  message allows. What the new evidence allows, it does in a later step.
- *Delayed application.* A server applies an entry in the step in which it commits it; after a
  restart, it applies again, in the restart, what it had applied before. Applied later, it would be
  the same entry, since committed entries never change (CommitStability, Leader Completeness), and
  no rule allows anything else because of it. (A configuration that takes effect on apply does, so
  it may be applied later; and so may every entry with `Scope.late_applying`.)
- *Timers of extensions.* No rule of safety tells `ContactLost`, `QuorumCheck` or the events of a
  transfer from a `HeartbeatTimeout`, which therefore stands for them. An `ElectionTimeout` stands
  for every other event on which a server may choose a later term, such as a completed write.
- *One lost write.* With an asynchronous disk, a write is either completed at once, or lost in the
  next crash with all that follow it. A write that is completed later lets its messages leave later,
  and those need not arrive at once anyway. A server that a crash returns to an earlier term has
  no evidence of that term: the requests that had confirmed its log may arrive again.

With leases, a timeout is not free: the clock assumption delays it. There, a server may enter a
later term at any step, as a rejection would allow it. See also `spec.most_general.reads`.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import product, starmap
from typing import assert_never

from raft_ref.disk import AsyncDisk, ServerEvent, Write, WriteCompleted
from raft_ref.events import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Event,
    ExtensionEvent,
    HeartbeatTimeout,
    NotLeader,
    Output,
    Receive,
    Restart,
    Send,
)
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    claim_in,
)
from raft_ref.types import Candidate, Follower, IndexMap, Leader, NodeState, PersistentState, Role
from spec.most_general.copies import ending_in, with_indexes, with_persistent, with_role
from spec.most_general.dead_messages import is_dead
from spec.most_general.events import is_enabled_by, possible_events
from spec.most_general.logs import LogCandidates
from spec.most_general.messages import AllowedMessages
from spec.most_general.reads import read_outputs
from spec.most_general.scope import Scope
from spec.observation.changed import changed
from spec.observation.events import ObservedEvent
from spec.observation.evidence import APPLY_EVIDENCE, MESSAGE_EVIDENCE, NO_EVIDENCE, UNREAD_EVIDENCE
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, becomes_leader, observe
from spec.rule_forms import Rule
from spec.rules import SAFETY_RULES
from spec.rules.commit import commit_stable
from spec.rules.election import elect_quorum
from spec.rules.term import term_adopt

GUARDS: tuple[Rule, ...] = tuple(rule for rule in SAFETY_RULES if rule is not commit_stable)
"""The rules that the most general server obeys. COMMIT-STABLE follows from the others and is
checked as a property; as a guard, it would hide that it does not follow."""

FIELDS = ("current_term", "voted_for", "role", "log", "commit_index")
"""The fields of a state, in the order in which their values are chosen. Outputs follow."""

ROLES: tuple[Role, ...] = (Follower(), Candidate(frozenset()), Leader(IndexMap(), IndexMap()))
"""Roles without their contents: votes and match indexes are part of the monitor's evidence."""


@dataclass(frozen=True, slots=True)
class AllowedStep:
    """A state that a server may enter, with its outputs."""

    after: MonitorState
    outputs: tuple[Output, ...]


class MostGeneralServer:
    """The most general server that obeys ``guards``, within a ``scope``."""

    def __init__(self, scope: Scope, guards: Iterable[Rule] = GUARDS) -> None:
        self.scope = scope
        guards = tuple(guards)
        self._rules = frozenset(rule.id for rule in guards)
        guards = self._guards = tuple(rule for rule in guards if matters(rule, scope))
        self._candidates = LogCandidates(scope, self._rules)
        self._messages = AllowedMessages(scope, guards)
        # ``rule.observes`` names the fields and outputs that a rule reads. ``rule.allowed_by``
        # names the *evidence* that it reads: the monitor's record of earlier messages.
        of_states = [rule for rule in guards if rule.observes <= {*FIELDS, "contact_lost"}]
        self._of_states = of_states
        self._of_applying = [rule for rule in guards if "applied" in rule.observes]
        if scope.on_apply:  # what is applied decides who counts
            self._of_applying += [rule for rule in of_states if rule.group in ("term", "election")]
        self._of_redirects = [rule for rule in guards if "redirect" in rule.observes]
        # Only redirects depend on the known leaders.
        unused = frozenset() if scope.redirects else frozenset({"leaders"})
        # To read a reply later is the same as to receive it later, which the network allows.
        read = (rule.allowed_by - {"arrival"} - UNREAD_EVIDENCE for rule in guards)
        on_apply = {"effective_index"} if scope.on_apply else ()
        self._evidence = MESSAGE_EVIDENCE.union(APPLY_EVIDENCE, on_apply, *read) - unused
        if "confirmed_index" in self._evidence:
            self._evidence |= {"confirmed_earlier"}  # a crash may return it to an earlier term
        self.initial_evidence = NO_EVIDENCE.recording(self._evidence, sees_answers=False)
        self._spontaneous = cache(self._find_spontaneous)
        # If no other rule reads the votes, `_states` checks ELECT-QUORUM after all others.
        of_votes = [rule for rule in of_states if "votes_granted" in rule.allowed_by]
        self._counts_votes_last = of_votes == [elect_quorum]
        staged = [rule for rule in of_states if not (self._counts_votes_last and rule in of_votes)]
        # A stage tries each value of one field, and checks the rules whose last field that is.
        self._stages = [
            (with_each, [rule for rule in staged if _settled_by(rule) == number])
            for number, with_each in enumerate((self._terms, self._votes, self._roles, self._logs))
        ]
        self._of_commits = [rule for rule in of_states if "commit_index" in rule.observes]
        self._read_before_commit = frozenset[str]().union(
            *(rule.allowed_by for _, rules in self._stages for rule in rules)
        )
        self._before_commit = cache(self._find_before_commit)
        self._staged_states = cache(self._find_staged_states)

    def events(self, server: MonitorState) -> Iterator[ServerEvent]:
        """The events that the environment may cause at a server in this state."""
        return possible_events(self.scope, server)

    def choices(self, before: MonitorState, event: ServerEvent) -> tuple[AllowedStep, ...]:
        """All steps that the server may take on ``event``, each with all messages that it may send.

        When a message arrives, the server may only record it, or do what it could not do without
        it.
        """
        if isinstance(event, WriteCompleted):
            return tuple(self._with_outputs(self._stored(before)))
        if isinstance(event, Restart) and before.disk is not None:
            before = replace(before.after_crash(), disk=AsyncDisk(before.durable))
        if isinstance(event, Receive):
            return self._on_arrival(before, event)
        return (*self._enabled_by(before, event), *self._of_reads(before, event))

    def _on_arrival(self, before: MonitorState, event: Receive) -> tuple[AllowedStep, ...]:
        # The step that only records the message. States that the server may enter from there
        # without a message are left to a later step.
        noted = self._observe(before, event, before.state, ())
        spontaneous = self._spontaneous(noted.after)
        allowed: Iterable[NodeState]
        match event.message:
            case TimeoutNow() if self.scope.transfers:  # it matters how the next term is entered
                allowed = [
                    each
                    for each in self._states(before, event)
                    if each.current_term > before.state.current_term
                ]
                spontaneous = frozenset()
            case (
                RequestVote()
                | AppendEntries()
                | PreVote()
                | PreVoteReply()
                | TimeoutNow()
                | InstallSnapshot()
            ):
                allowed = self._states(before, event)
            case RequestVoteReply() | AppendEntriesReply():
                # Without a claim, a reply allows no state that an election timeout does not.
                allowed = self._states(before, event) if claim_in(event.message) else ()
            case ReadIndexReply() if self.scope.read_commits:
                allowed = self._states(before, event)
            case ReadIndex() | ReadIndexReply():
                allowed = ()  # they are only evidence
            case _:
                assert_never(event.message)
        if self.scope.direct_replies and isinstance(event.message, RequestVote):
            # Keep new votes: they may be the only steps that use a deviation from VOTE-UP-TO-DATE.
            spontaneous = frozenset(
                each
                for each in spontaneous
                if not self._observe(before, event, each, ()).votes_for_another
            )
        states = [state for state in allowed if state not in spontaneous]
        more = self._with_outputs(self._observe(before, event, state, ()) for state in states)
        if noted.after == before:  # all other messages were sent when the state was entered
            replies = tuple(map(Send, self._messages.replies(before, event)))
            return (AllowedStep(before, replies), *more)
        return (*self._with_outputs([noted]), *more)

    def _enabled_by(self, before: MonitorState, event: Event) -> tuple[AllowedStep, ...]:
        """The steps with a new state on a local event, such as a timeout or a client's request."""
        if isinstance(event, ExtensionEvent) and not isinstance(event, Compact | ChangeRequest):
            return ()
        steps = (self._observe(before, event, state, ()) for state in self._states(before, event))
        if not self.scope.leases and not isinstance(event, ElectionTimeout | Restart):
            term = before.state.current_term
            steps = (each for each in steps if each.after.state.current_term <= term)
        asks_non_leaders = self.scope.redirects
        return tuple(
            self._with_outputs(each for each in steps if is_enabled_by(each, asks_non_leaders))
        )

    def _of_reads(self, before: MonitorState, event: Event) -> Iterator[AllowedStep]:
        for outputs in read_outputs(self.scope, before, event):
            step = self._observe(before, event, before.state, outputs)
            if _is_allowed(self._guards, step):
                yield AllowedStep(step.after, outputs)

    def _find_spontaneous(self, before: MonitorState) -> frozenset[NodeState]:
        """The states that a server may enter without receiving a message."""
        timed_out = () if self.scope.leases else self._states(before, ElectionTimeout())
        return frozenset((*self._states(before, HeartbeatTimeout()), *timed_out))

    def _states(self, before: MonitorState, event: Event) -> tuple[NodeState, ...]:
        """All states that the rules allow after ``event``."""
        if not self._counts_votes_last:
            return self._find_staged_states(before, event)
        # Servers that differ only in the votes that they have received share the other rules' work.
        no_votes = changed(before.evidence, votes_granted=frozenset())
        states = self._staged_states(changed(before, evidence=no_votes), event)
        return tuple(state for state in states if not self._lacks_votes(before, event, state))

    def _lacks_votes(self, before: MonitorState, event: Event, state: NodeState) -> bool:
        """Whether ELECT-QUORUM forbids the role in ``state``. Like every rule, it is checked with
        the later of the `FIELDS` still unchanged."""
        old = before.state
        if not becomes_leader(old, state):
            return False
        elected = with_persistent(old, changed(state.persistent, log=old.log))
        step = self._observe(before, event, with_role(elected, state.role), ())
        return elect_quorum.predicate(step) is not None

    def _find_staged_states(self, before: MonitorState, event: Event) -> tuple[NodeState, ...]:
        """The states that the rules of all stages, and those on the commit index, allow."""
        # Most of the work is shared by servers that differ only in what they know to be committed.
        state = before.state
        bare = state if self.scope.on_apply else with_indexes(state, 0, 0)
        evidence = before.evidence.only(self._read_before_commit)
        shared = MonitorState(before.id, before.default_members, bare, evidence, before.disk)
        found = []
        for chosen in self._before_commit(shared, event):
            # These rules read no evidence of a commit, so it is the same for all indexes.
            step = self._observe(before, event, chosen, ())
            for index in range(self.scope.max_log + 1):
                after = with_indexes(chosen, index, state.last_applied)
                if _is_allowed(self._of_commits, ending_in(step, after, step.after.evidence)):
                    found.append(after)
        return tuple(found)

    def _find_before_commit(self, before: MonitorState, event: Event) -> tuple[NodeState, ...]:
        """The allowed values of all fields but the last, the commit index."""
        steps = [self._observe(before, event, before.state, ())]
        for candidates, guards in self._stages:
            tried = (
                step if state is step.after.state else self._observe(before, event, state, ())
                for step in steps
                for state in candidates(step.after.state, before, event)
            )
            steps = [step for step in tried if _is_allowed(guards, step)]
        return tuple(step.after.state for step in steps)

    def _stored(self, before: MonitorState) -> Iterator[ObservedStep]:
        """The states of a disk that will not complete all writes before the next crash.

        A disk that completes all of them is as good as a synchronous one. So the server chooses
        only when the disk stops, and which fields it still stores after that.
        """
        assert before.disk is not None
        memory = before.state.persistent
        durable = before.durable
        stored = {memory: None}
        # A disk that has stopped may still store any mix of the old and the new fields.
        if before.disk.writes:
            votes = (durable.voted_for, memory.voted_for, None)
            terms = durable.current_term, memory.current_term
            fields = product(terms, votes, (durable.log, memory.log))
            stored = dict.fromkeys(starmap(PersistentState, fields))
            stored = {state: None for state in stored if state not in (durable, memory)}
        for state in stored:
            disk = AsyncDisk(state, (Write(memory),))
            step = self._observe(before, WriteCompleted(), before.state, (), disk)
            if _is_allowed(self._of_states, step):
                yield step

    def is_dead_message(self, before: MonitorState, message: Message) -> bool:
        """Whether a message can never again allow its receiver anything, nor add to its evidence:
        it is of an old term, asks for a vote that is given, or says what is known."""
        crashed = before.after_crash()
        is_dead_at = partial(is_dead, self.scope, self._rules, self._observe)
        return is_dead_at(before, message) and (crashed is before or is_dead_at(crashed, message))

    def _observe(
        self,
        before: MonitorState,
        event: ObservedEvent,
        state: NodeState,
        outputs: tuple[Output, ...],
        disk: AsyncDisk | None = None,
    ) -> ObservedStep:
        """A step, with only the evidence that the rules need. Without ``disk``, the disk goes on as
        before: it completes every write at once, or none."""
        if disk is None and before.disk is not None:
            latest = state.persistent
            stopped = AsyncDisk(before.durable, (Write(latest),))
            disk = stopped if before.disk.writes else AsyncDisk(latest)
        seen = observe(before, event, state, outputs, disk)
        evidence = seen.after.evidence.only(self._evidence)
        return ending_in(seen, state, evidence)

    # --- states ------------------------------------------------------------------------------

    def _terms(self, chosen: NodeState, before: MonitorState, _event: Event) -> Iterator[NodeState]:
        for term in self.scope.terms:
            if self.scope.may_enter(before.id, term):
                yield with_persistent(chosen, changed(chosen.persistent, current_term=term))

    def _votes(self, chosen: NodeState, before: MonitorState, _event: Event) -> Iterator[NodeState]:
        may_start_election = self.scope.may_start_election(before.id, chosen.current_term)
        for vote in (None, *sorted(before.default_members.voters)):
            if vote != before.id or may_start_election:
                yield with_persistent(chosen, changed(chosen.persistent, voted_for=vote))

    def _roles(self, chosen: NodeState, before: MonitorState, _event: Event) -> Iterator[NodeState]:
        may_start_election = self.scope.may_start_election(before.id, chosen.current_term)
        for role in ROLES if may_start_election else ROLES[:1]:
            yield with_role(chosen, role)
        if self.scope.election_extensions:
            yield with_role(chosen, BARE_ROLES["pre_candidate"])

    def _logs(self, chosen: NodeState, before: MonitorState, event: Event) -> Iterator[NodeState]:
        for log in self._candidates.logs(before.state.log, chosen, event):
            yield with_persistent(chosen, changed(chosen.persistent, log=log))

    # --- outputs -----------------------------------------------------------------------------

    def _with_outputs(self, steps: Iterable[ObservedStep]) -> Iterator[AllowedStep]:
        """The steps, with all messages that they may send and all that they may apply."""
        for step in steps:
            messages = tuple(map(Send, self._messages.messages(step.after)))
            for applied in self._candidates.applied(step):
                after = step.after
                seen = self._observe(step.before, step.event, after.state, applied, after.disk)
                if not _is_allowed(self._of_applying, seen):
                    continue
                after = seen.after
                # ``last_applied`` is what was really applied.
                state = replace(after.state, last_applied=after.evidence.last_applied)
                for named in self._redirected(step):
                    yield AllowedStep(replace(after, state=state), (*applied, *named, *messages))

    def _redirected(self, step: ObservedStep) -> Iterator[tuple[NotLeader, ...]]:
        """The answers that a non-leader may give to a client: nothing, or the name of a leader."""
        yield ()
        if self.scope.redirects and isinstance(step.event, ClientRequest) and not step.leads:
            for leader in sorted(step.after.default_members.voters):
                answer = (NotLeader(leader),)
                if _is_allowed(self._of_redirects, replace(step, outputs=answer)):
                    yield answer


def matters(rule: Rule, scope: Scope) -> bool:
    """Whether a rule is to be checked within a scope."""
    if rule.group == "snapshot":
        return scope.snapshots
    return rule.applies_with(scope.features) and not (scope.leases and rule is term_adopt)


def _settled_by(rule: Rule) -> int:
    """The number of the last field that a rule observes."""
    return max(FIELDS.index(field) for field in FIELDS if field in rule.observes)


def _is_allowed(guards: Iterable[Rule], step: ObservedStep) -> bool:
    for rule in guards:  # noqa: SIM110 - a generator costs more than most rules
        if rule.predicate(step) is not None:
            return False
    return True
