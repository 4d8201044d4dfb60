"""Keeps the trace checker from reporting a correct Raft server whose threads log its effects late.

A *trace* is a real cluster's log of its steps. Its lines may omit fields, so a server has several
possible states, called *beliefs*.

In Figure 2, a step changes the state and sends its messages at once. With threads, a step *comes
apart*: the term may show before the vote, and a message may leave when the server is already in
another term. If the rules reject a step, `Past.explanations` therefore tries it again:

- The change of state is checked with each recently received message as its cause.
- Each message or answer to a client is checked separately, and must be legal in one of the server's
  last states in each role and term. For example, a follower of term 3 may still send an
  AppendEntries that it built as the leader of term 2.
- After a crash, the stored state may be older or newer than the one that was seen last. It must
  only have what the server's messages have promised: `Past._stored` for the log, and `promises` for
  the term and the vote.

A candidate may also show before its vote for itself (`VOTES_LATER`). For a step that remains
unexplained, `may_only_be_late` lists further cases that are only potential violations.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain

from msgspec import UNSET, UnsetType

from model_check.trace.belief import Belief, as_observed
from model_check.trace.candidates import StepContext
from model_check.trace.estimator import CheckedStep, EstimatedServer
from model_check.trace.outputs import outputs_of
from model_check.trace.promises import Promises, last_index
from model_check.trace.steps import ElidedEntries, ObservedMessage, TraceStep, is_to_itself, term_of
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Index,
    InstallSnapshot,
    Leader,
    NotLeader,
    Output,
    Receive,
    RequestVote,
    Restart,
    RoleName,
    Send,
    Term,
)
from raft_ref.messages import LeaderRequest, as_append_entries
from spec.monitor.checker import RuleChecker
from spec.monitor.deviations import Deviation
from spec.observation.events import ObservedEvent
from spec.observation.extensions.disk import holds_base
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import Chain, SharedLog, differences
from spec.rule_forms import Rule
from spec.rules.append import append_truthful
from spec.rules.commit import commit_quorum
from spec.rules.election import elect_quorum
from spec.rules.vote import vote_self

MAX_MESSAGES = 32
"""The number of messages whose effects may still show."""
MAX_SNAPSHOTS = 4
"""The number of snapshots whose effects may still show. They are counted separately, because any
number of heartbeats may arrive while a snapshot is being stored."""
MAX_ROLES = 64
"""The number of past (term, role) pairs that are kept to explain messages that are sent late."""


VOTES_LATER = Deviation(
    "votes-later",
    vote_self,
    "The role of a candidate shows before its vote for itself, which it records next.",
    lambda step: step.after.state.voted_for is None,
)
"""A deviation that is allowed for every server whose trace does not claim ``synchronous``."""


@dataclass(slots=True)
class Past:
    """A server's recent messages and states, which may explain a delayed effect or message."""

    doubtful_term: Term = 0
    """The term at a crash, while no line has shown whether that term and its vote survived;
    otherwise 0."""
    _received: deque[Receive] = field(default_factory=lambda: deque(maxlen=MAX_MESSAGES))
    """The last messages, the latest first."""
    _snapshots: deque[Receive] = field(default_factory=lambda: deque(maxlen=MAX_SNAPSHOTS))
    """The last snapshots, the latest first."""
    _roles: dict[tuple[Term, RoleName], list[Belief]] = field(default_factory=dict)
    """The server's last possible states in each term and role; the latest come last."""
    _stored: Chain | None = None
    """The part of its log that a crash must leave; None if no message has promised any."""

    def add(
        self, context: StepContext, allowed: Sequence[CheckedStep], server: EstimatedServer
    ) -> None:
        """Record a step, taken in one of the ``allowed`` ways, that has led to ``server``."""
        logs = {each.after.log for each in allowed}
        if isinstance(context.event, Restart):
            self._received.clear()
            self._snapshots.clear()
        if len(logs) == 1:
            self._promise(logs.pop(), _promised(context.step, allowed[0]))
        if isinstance(context.event, Receive):
            (self._snapshots if context.step.snapshot else self._received).appendleft(context.event)
        latest: dict[tuple[Term, RoleName], list[Belief]] = {}
        for belief in server.beliefs:
            latest.setdefault((belief.current_term, belief.role), []).append(belief)
        for key, beliefs in latest.items():
            self._roles.pop(key, None)
            self._roles[key] = beliefs
        while len(self._roles) > MAX_ROLES:
            del self._roles[next(iter(self._roles))]

    def update_doubt(self, step: TraceStep, beliefs: Sequence[Belief], promises: Promises) -> None:
        """Update `doubtful_term` for a step that has led to ``beliefs``."""
        term = step.observed.current_term
        vote = step.observed.voted_for
        # The doubt ends when a line shows both the term and the vote, or a later term is known.
        if UNSET not in (term, vote) or max(term or 0, promises.term) > self.doubtful_term:
            self.doubtful_term = 0
        if isinstance(step.cause, Restart):
            # It begins when a restart's line omits a term or a vote that no message has promised.
            latest = max(each.current_term for each in beliefs)
            kept = promises.voted_for if latest == promises.term else None
            may_lose_vote = vote is UNSET and all(each.voted_for != kept for each in beliefs)
            if may_lose_vote or (term is UNSET and latest > promises.term):
                self.doubtful_term = latest

    def _promise(self, log: Chain, promised: Index) -> None:
        """Record that the entries of ``log`` up to index ``promised`` must survive a crash."""
        covered = log.beginning.last_index
        has_new_snapshot = (self._stored and self._stored.beginning) is not log.beginning
        if promised < covered and has_new_snapshot:
            # A crash may leave the new snapshot, or the log that it replaces.
            self._stored = self._stored and self._stored.until(covered)
            return
        kept = 0 if self._stored is None else self._stored.meeting(log)
        self._stored = log.until(max(kept, promised))

    def _may_be_left(self, log: Chain) -> bool:
        """Whether a crash may leave this log."""
        if self._stored is None:
            return True
        stored = SharedLog(self._stored)
        lost = differences(stored, SharedLog(log), until=stored.last_index)
        return holds_base(SharedLog(log), stored) and next(lost, None) is None

    def explanations(
        self, server: EstimatedServer, context: StepContext, checker: RuleChecker
    ) -> list[CheckedStep]:
        """The completions of a step that obey the rules once delayed effects and messages are
        allowed."""
        for who, event in self._attempts(server, context):
            apart = replace(context, event=event, has_late_outputs=True)
            allowed = [
                each
                for each in who.possible_steps(apart, checker)
                if not each.broken and self._has_made_outputs(server, context, each.after, checker)
            ]
            if allowed:
                return allowed
        return []

    def _attempts(
        self, server: EstimatedServer, context: StepContext
    ) -> Iterator[tuple[EstimatedServer, ObservedEvent]]:
        """The events that may have caused the step, each with the server before it."""
        yield server, context.event
        if isinstance(context.event, Restart):
            # No disk stores a role, so the rules decide whether the server may have it.
            seen = replace(context.step.observed, role=UNSET)
            chains = context.chains
            left = dict.fromkeys(as_observed(each, seen, chains) for each in server.beliefs)
            possible = tuple(each for each in left if self._may_be_left(each.log))
            end = last_index(seen)
            committed = seen.commit_index
            # A stored commit index is a promise, too: that the entries up to it are stored.
            if end is None or isinstance(committed, UnsetType) or committed <= end:
                yield replace(server, beliefs=possible), context.event
            return
        match context.event:
            case Receive(AppendEntries(entries=entries) as request) if entries:
                # The server may not have written the entries yet.
                yield server, Receive(replace(request, entries=()))
            case _:
                pass
        # The step may show the delayed effect of an earlier message.
        noted = server.having_noted(context.event)
        yield from ((noted, event) for event in (*self._received, *self._snapshots))

    def _old_leaders(self, step: TraceStep, since: Sequence[Belief]) -> Iterator[Belief]:
        """The server as the leader of an earlier term, but with the log of a later term.

        A thread may send to one follower until it notices that the term has ended. Its requests
        then have the old term, with the present entries and commit index. That is safe: logs match,
        and committed entries stay committed.
        """
        for term in {term_of(sent.message) for sent in step.sent}:
            if (term, "leader") in self._roles:
                later = (each for each in since if each.current_term > term)
                yield from (replace(each, current_term=term, role="leader") for each in later)

    def _has_made_outputs(
        self, server: EstimatedServer, context: StepContext, now: Belief, checker: RuleChecker
    ) -> bool:
        """Whether each output of the step could have been made in some state up to ``now``."""
        past = (now, *chain.from_iterable(reversed(self._roles.values())))
        unexplained = set(range(len(_late_outputs(context.step, now))))
        for belief in chain(past, self._old_leaders(context.step, past)):
            if not unexplained:
                break
            made = _late_outputs(context.step, belief)
            unexplained = {
                number
                for number in unexplained
                if not server.may_put_out(made[number], belief, checker)
            }
        return not unexplained


def may_only_be_late(rule: Rule, step: ObservedStep) -> bool:
    """Whether a server may break ``rule`` only since a part of its state does not show yet.

    - A leader may enter a new term before it steps down. In a term that it leads, it has also voted
      for itself.
    - A leader may write its newest entries to its disk while it sends them, and commit them before,
      if a majority of others has them (dissertation §10.2.1).
    - A thread may still count the answers to a round when the server has stepped down.
    """
    after = step.after.state
    last = step.after.state.log.last_index
    if rule.group == "read":
        return not isinstance(after.role, Leader)
    if rule is elect_quorum:
        return after.voted_for != step.after.id
    if rule is commit_quorum:
        others = step.holders(after.commit_index) - {step.after.id}
        return after.commit_index > last and step.committing_members.is_quorum(others)
    # Each position in a request is in the log, or lies beyond it and has the request's term.
    return rule is append_truthful and all(
        after.log.term_at(index) == term if index <= last else term == request.term
        for request in step.sent(AppendEntries)
        for index, term in enumerate(
            (request.prev_log_term, *(entry.term for entry in request.entries)),
            start=request.prev_log_index,
        )
    )


def is_late(message: ObservedMessage, term: Term) -> bool:
    """Whether a server in ``term`` sends a request that it made as an earlier term's leader."""
    is_request = isinstance(message, AppendEntries | ElidedEntries | InstallSnapshot)
    return is_request and term_of(message) < term


def in_time(request: LeaderRequest) -> LeaderRequest:
    """``request`` with its term raised to the highest entry term in it. A request that is sent late
    may combine an old term with newer entries, and must not count as malformed for that."""
    said = as_append_entries(request)
    terms = (said.term, said.prev_log_term, *(entry.term for entry in said.entries))
    return replace(request, term=max(terms))


def _promised(step: TraceStep, taken: CheckedStep) -> Index:
    """The index up to which the log must be durable for the messages of a step, and for a leader to
    count itself."""
    term = taken.after.current_term
    promised = [0]
    for sent in step.sent:
        match sent.message:
            case message if is_to_itself(message):
                pass
            case AppendEntriesReply(success=True, match_index=index) if sent.message.term == term:
                promised.append(index)
            case RequestVote(last_log_index=index) if sent.message.term == term:
                promised.append(index)
            case _:
                pass
    observed = taken.observed
    if observed.commits_as_leader:
        index = taken.after.commit_index
        others = observed.holders(index) - {observed.after.id}
        if not observed.committing_members.is_quorum(others):
            promised.append(index)
    return max(promised)


def _late_outputs(step: TraceStep, belief: Belief) -> list[Output]:
    """The outputs that may be late, as a server would have made them in the state ``belief``."""
    return [each for each in outputs_of(step, belief, belief) if isinstance(each, Send | NotLeader)]
