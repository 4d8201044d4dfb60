"""Lists the states in which a Raft server may be after a step that it has logged only in part.

The checker of *traces*, a real cluster's logs of its steps, accepts a step if any values of the
omitted fields make it legal. It starts from a *belief*, one possible state before the step, and
tries each *candidate* for the state after it.

`candidates` yields every combination of a term, role, vote, log, snapshot index and commit index.
An observed field has one value. Any other field has the values that the event may have caused. For
example, after an AppendEntries with two new entries, the log may have none, one or both of them.
Most candidates break a rule; `estimator` rejects those.

The values include everything that Raft allows, with three restrictions that exclude no run:

- A term that no message names rises by one at most.
- The commit index is one that some rule may give as the highest, or the one that is observed next.
- A log is compacted only when that shows, or when a snapshot arrives.

A log's *base* is the last entry that its snapshot covers.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import product

from msgspec import UnsetType

from model_check.trace.belief import Belief
from model_check.trace.lookahead import Upcoming, log_ends, log_hints
from model_check.trace.shown_logs import changed_log, holds_entry, rebased_log, with_base_members
from model_check.trace.steps import LogBase, LogChange, TraceStep, term_of
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    Entry,
    Index,
    InstallSnapshot,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    RoleName,
    Term,
    TimeoutNow,
)
from spec.monitor.profiles import Profile
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.shared_log import Chain, Chains
from spec.rules.vote import vote_once, vote_requested

MAX_PREFIXES = 64
"""If a request has at most this many entries, a follower may have taken any prefix of them. For a
longer request, only the prefixes that the trace suggests are tried."""

GUESSED_ROLES: tuple[RoleName, ...] = ("follower", "candidate", "leader")
"""The roles to try if a line shows none. Pre-candidate is omitted, because a follower may do
everything that a pre-candidate may."""

MAX_GROWTH = 1 << 16
"""The most entries that a leader is assumed to append in one step without showing them."""


@dataclass(frozen=True, slots=True)
class StepContext:
    """A step of a server, and what the rest of the trace says about it."""

    step: TraceStep
    event: ObservedEvent
    look_ahead: Callable[[TraceStep], Upcoming]
    """Computes `upcoming`. It is called only on demand, because it reads all steps of the
    server."""
    entry: Callable[[Index, Term], Entry | None]
    """Returns the entry with this index and term, if any line of the trace has shown it."""
    chains: Chains
    has_late_outputs: bool = False
    """Whether the step's messages may have been built earlier, and so say nothing about it."""

    @property
    def upcoming(self) -> Upcoming:
        """The observations of the server from this step on."""
        return self.look_ahead(self.step)

    @property
    def server(self) -> NodeId:
        """The server that takes the step."""
        return self.step.server

    @property
    def received(self) -> Message | None:
        """The message that arrives; None if none does, or it cannot be read."""
        return self.event.message if isinstance(self.event, Receive) else None


def candidates(context: StepContext, before: Belief, profile: Profile) -> Iterator[Belief]:
    """The states after the step that agree with the observation, without evidence."""
    seen = context.step.observed
    terms = _choices(seen.current_term, _terms(context, before))
    roles = _choices(seen.role, GUESSED_ROLES)
    for term, role in product(terms, roles):
        votes = _choices(seen.voted_for, _votes(context, before, term, profile))
        for vote, log in product(votes, tuple(_logs(context, before, term, role))):
            commits = _choices(seen.commit_index, _commits(context, before, log))
            is_installed = before.is_installed or log.beginning is not before.log.beginning
            for base, commit in product(_bases(context, before, log), commits):
                yield Belief(log, term, vote, role, commit, base=base, is_installed=is_installed)


def _choices[X](observed: X | UnsetType, otherwise: Iterable[X]) -> tuple[X, ...]:
    return tuple(dict.fromkeys(otherwise)) if isinstance(observed, UnsetType) else (observed,)


def _terms(context: StepContext, before: Belief) -> Iterator[Term]:
    yield before.current_term
    if isinstance(context.event, ElectionTimeout) or isinstance(context.received, PreVoteReply):
        yield before.current_term + 1
    named = [term_of(sent.message) for sent in context.step.sent]
    match context.event:
        case Receive(TimeoutNow(term=term)):
            named += [term, term + 1]
        case Receive(message):
            named += [term_of(message), message.term]
        case UnknownMessage():  # its term may show only later
            named.append(context.upcoming.current_term or 0)
        case _:  # only a message can bring a term
            pass
    yield from (term for term in named if term > before.current_term)


def _votes(
    context: StepContext, before: Belief, term: Term, profile: Profile
) -> Iterator[NodeId | None]:
    yield before.voted_for if term == before.current_term else None
    match context.received:
        case RequestVote(source=candidate):
            yield candidate
        case RequestVoteReply() | AppendEntries() | AppendEntriesReply() | None:
            pass
        case PreVote() | PreVoteReply() | TimeoutNow() | InstallSnapshot():
            pass
        case ReadIndex() | ReadIndexReply():
            pass
    yield context.server
    if isinstance(context.event, UnknownMessage):  # it may be a request of either kind
        yield context.event.source
    # The profile may allow a server to clear its vote, to keep it in a new term, or to record the
    # leader as its vote.
    if any(profile.deviating_from(vote_once)):
        yield None
    if any(profile.deviating_from(vote_requested)):
        yield before.voted_for
        if isinstance(context.received, AppendEntries | InstallSnapshot):
            yield context.received.source


def _commits(context: StepContext, before: Belief, log: Chain) -> Iterator[Index]:
    """The possible commit indexes, up to the commit index that the trace shows next."""
    next_observed = context.upcoming.commit_index
    least = before.commit_index
    highest = log.last_index if next_observed is None else min(log.last_index, next_observed)
    if isinstance(context.event, Restart):
        yield 0
        least = min(least, highest)  # the commit index is volatile
    yield least
    yield from (index for index in sorted(_limits(context, before)) if least < index < highest)
    yield max(least, highest)


def _limits(context: StepContext, before: Belief) -> set[Index]:
    """The indexes that some rule may give as the highest commit index."""
    evidence = before.evidence
    known = {evidence.leader_commit, evidence.confirmed_index, *evidence.match_index.values()}
    known |= {context.upcoming.committed, before.base}
    match context.received:
        case AppendEntries() as request:
            known |= {request.leader_commit, request.prev_log_index + len(request.entries)}
        case AppendEntriesReply() as reply:
            known.add(reply.match_index)
        case InstallSnapshot(last_included_index=index):
            known.add(index)
        case RequestVote() | RequestVoteReply() | PreVote() | PreVoteReply() | TimeoutNow() | None:
            pass
        case ReadIndex() | ReadIndexReply():
            pass
    return known


# --- logs ----------------------------------------------------------------------------------------


def _logs(context: StepContext, before: Belief, term: Term, role: RoleName) -> Iterator[Chain]:
    """The possible logs that agree with the observation."""
    seen = context.step.observed
    chains = context.chains
    # A base below `unshown` lies among the entries from before the trace, which logs do not hold.
    base = (
        seen.base if isinstance(seen.base, LogBase) and seen.base.index >= before.unshown else None
    )
    sources: Iterable[Chain] = _possible_logs(context, before, term, role)
    if isinstance(seen.log, LogChange):
        # Entries that are added and compacted in one step never show.
        hides = base and seen.log.start == base.index + 1 and not holds_entry(before.log, base)
        sources = sources if hides else (before.log, *_installed(context, before.log))
    # None stands for a source to which the observed change cannot apply.
    logs = [changed_log(each, seen.log, chains) for each in sources]
    if base is not None:
        held = (each for each in logs if each and holds_entry(each, base))
        logs = [with_base_members(each, base, chains) for each in held]
        logs = logs or [rebased_log(before.log, base, seen.log, chains)]
    elif isinstance(context.event, Restart) and isinstance(seen.base, LogBase):
        logs = logs if any(logs) else [_shorter_than_unshown(context, before, seen.base)]
    # Keep the logs whose end agrees with the line's last index and term, where it shows them.
    for log in dict.fromkeys(filter(None, logs)):
        ends = ((seen.last_log_index, log.last_index), (seen.last_log_term, log.last_term))
        agrees = all(isinstance(shown, UnsetType) or shown == value for shown, value in ends)
        if agrees or isinstance(seen.log, LogChange):
            yield log


def _shorter_than_unshown(context: StepContext, before: Belief, base: LogBase) -> Chain | None:
    """The log after a restart that has lost some of the entries from before the trace; None unless
    the line shows the whole log, and that log ends before `Belief.unshown`."""
    shown = context.step.observed.log
    if not isinstance(shown, LogChange) or shown.start != base.index + 1:
        return None
    log = rebased_log(before.log, base, shown, context.chains)
    return log if log and log.last_index < before.unshown else None


def _bases(context: StepContext, before: Belief, log: Chain) -> Iterator[Index]:
    """The possible snapshot indexes of ``log``, up to the index that the trace shows next."""
    shown = context.step.observed.base
    request = context.received
    if isinstance(shown, LogBase):
        yield shown.index
    elif log.beginning is not before.log.beginning:
        yield log.beginning.last_index
    else:
        yield min(before.base, log.last_index)
        if isinstance(request, InstallSnapshot) and holds_entry(log, _base_in(request)):
            index = request.last_included_index
            limit = context.upcoming.base
            if index > before.base and (limit is None or index <= limit):
                yield index


def _installed(context: StepContext, log: Chain) -> Iterator[Chain]:
    """Yield the log that results from installing the arriving snapshot, if there is one."""
    if isinstance(context.received, InstallSnapshot):
        base = _base_in(context.received)
        if holds_entry(log, base):
            yield log.until(base.index)
        else:  # a log names members only if they can change
            members = log.members and context.received.members
            yield context.chains.beginning(base.index, base.term, members)


def _base_in(request: InstallSnapshot) -> LogBase:
    return LogBase(request.last_included_index, request.last_included_term)


def _possible_logs(
    context: StepContext, before: Belief, term: Term, role: RoleName
) -> Iterator[Chain]:
    """The logs that the event may lead to, whatever was observed."""
    yield before.log
    if role == "leader":
        for count in _growths(context, before, term):
            entries = new_entries(context, before.log, count, term)
            yield context.chains.extended(before.log, *entries)
    match context.received:
        case AppendEntries() as request:
            yield from _merged(context, before.log, request)
        case InstallSnapshot():
            yield from _installed(context, before.log)
        case RequestVote() | RequestVoteReply() | AppendEntriesReply() | None:
            pass
        case PreVote() | PreVoteReply() | TimeoutNow() | ReadIndex() | ReadIndexReply():
            pass


def _merged(context: StepContext, log: Chain, request: AppendEntries) -> Iterator[Chain]:
    """The logs that result from cutting ``log`` at the request's previous index and appending a
    prefix of the request's entries. `MAX_PREFIXES` limits which prefixes are tried."""
    kept = log.until(request.prev_log_index)
    covered = kept.last_index - request.prev_log_index  # by a snapshot; mostly 0
    if covered < 0:
        return
    entries = request.entries[covered:]
    ends = {kept.last_index, kept.last_index + len(entries)}
    if len(entries) <= MAX_PREFIXES:
        ends |= set(range(kept.last_index, kept.last_index + len(entries)))
    else:
        ends |= {*log_ends(context.step), *log_hints(context.step)}
        ends |= {*context.upcoming.log_ends, *context.upcoming.log_hints}
    for entry in (None, *entries):
        kept = kept if entry is None else context.chains.extended(kept, entry)
        if kept.last_index in ends:
            yield kept


def _growths(context: StepContext, before: Belief, term: Term) -> Iterator[int]:
    """How many entries a leader may have appended, up to `MAX_GROWTH`.

    An entry is assumed to be appended as late as possible: when it shows, or in the last step that
    the server takes as leader.
    """
    upcoming = context.upcoming
    ends = [*log_ends(context.step), *log_hints(context.step), upcoming.next_log_start]
    if upcoming.may_end_leadership(term):
        ends += [*upcoming.log_ends, *upcoming.log_hints]
    if isinstance(context.event, ClientRequest | ChangeRequest):
        ends.append(before.log.last_index + 1)
    for growth in dict.fromkeys(end - before.log.last_index for end in ends):
        if 0 < growth <= MAX_GROWTH:
            yield growth


def new_entries(context: StepContext, log: Chain, count: int, term: Term) -> Iterator[Entry]:
    """The next ``count`` entries of a leader: as observed anywhere, or as the client requests."""
    event = context.event
    for number in range(count):
        index = log.last_index + 1 + number
        command = event.command if isinstance(event, ClientRequest) and number == 0 else ""
        members = event.members if isinstance(event, ChangeRequest) and number == 0 else None
        yield context.entry(index, term) or Entry(term, command, members)
