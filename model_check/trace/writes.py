"""Checks that a Raft server still has, after a restart, what it had stored before the crash.

The input is a *trace*, the server's own log of its steps, in which a ``persist`` line reports a
completed write. A *belief* is one state in which the server may be, and a *way* is one legal choice
of the values that a step's lines omit.

`StoredVote` follows the term and the vote, and `StoredLog` the log and the snapshot. In each,
``add`` sees every step, ``store`` sees a completed write, and the ``lost_...`` methods compare a
restart with what was stored.

A write may complete long after its step, and its line may show only a last index. So
`StoredLog.store` seeks the stored log among the prefixes of all logs that the server has held, was
sent, or may have made as leader.

A crash may also keep writes that have no line yet. For example, entries 1 to 5 are stored, and a
later leader sends another entry 4. A restart must then have only entries 1 to 3, which
`StoredLog.required` computes. Such writes may also raise the term, or change the vote under a
deviation. An older snapshot and the entries after it may stand for the stored snapshot.

A *deviation* is an allowed difference from the paper, and the *profile* lists those in force. A log
is a `Chain`: equal logs are the same object, and ``until`` returns a prefix.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from msgspec import UNSET, UnsetType

from model_check.trace.belief import Belief
from model_check.trace.candidates import MAX_GROWTH, StepContext, new_entries
from model_check.trace.estimator import CheckedStep
from model_check.trace.promises import Promises, last_index, last_term
from model_check.trace.refusals import changing_a_vote
from model_check.trace.shown_logs import changed_log, holds_entry
from model_check.trace.steps import (
    ElidedEntries,
    LogBase,
    LogChange,
    MessageArrival,
    ObservedFields,
    TraceStep,
)
from raft_ref import AppendEntries, Index, InstallSnapshot, NodeId, Receive, Restart, Term
from spec.describe import entry_text
from spec.monitor.profiles import Profile
from spec.observation.events import UnknownMessage
from spec.observation.extensions.disk import last_common_index
from spec.observation.shared_log import Chain, Chains, SharedLog
from spec.rule_forms import Mismatch
from spec.rule_text import candidate_text

_NO_BASE = LogBase(0, 0)


@dataclass(slots=True)
class StoredVote:
    """The term and the vote that a server has stored."""

    server: NodeId
    profile: Profile
    term: Term = 0
    unread: set[tuple[Term, NodeId]] = field(default_factory=set)
    """The term and the sender of each unreadable message that may have changed the vote."""
    _votes: dict[Term, NodeId | None] = field(default_factory=dict)
    _changes: set[tuple[Term, NodeId | None, NodeId | None]] = field(default_factory=set)
    """The term, the old vote and the new vote, wherever a deviation may have changed the vote."""
    _heard: dict[Term, tuple[NodeId, bool]] = field(default_factory=dict)
    """By term: the leader that the server has heard, and whether it may have been a candidate."""

    def store(self, stored: ObservedFields, beliefs: Iterable[Belief], first: Term) -> None:
        """Record a completed write. A vote that is logged without its term is recorded only if just
        one term is possible. ``first`` is the server's term at its start."""
        term = stored.current_term
        if isinstance(term, UnsetType):
            term = max(each.current_term for each in beliefs)
            # If the term has risen since the last stored one, the vote may belong to either.
            if term != max(self.term, first, 1):
                return
        else:
            self.term = max(self.term, term)
        if isinstance(stored.voted_for, int):
            self._votes[term] = stored.voted_for

    def add(self, step: TraceStep, allowed: Iterable[CheckedStep]) -> None:
        """Add a step that was taken in one of the ``allowed`` ways."""
        term = step.observed.current_term
        vote = step.observed.voted_for
        if not isinstance(step.cause, Restart):
            for way in allowed:
                old, new = way.before.voted_for, way.after.voted_for
                if old not in (None, new) and way.observed.keeps_term:
                    self._changes.add((way.after.current_term, old, new))
        elif not isinstance(term, UnsetType) and not isinstance(vote, UnsetType):
            # No write is outstanding any more.
            self._changes = set()
            self._heard = {}
            if term in self._votes:
                self._votes[term] = vote

    def add_arrival(self, step: TraceStep, beliefs: Iterable[Belief]) -> None:
        """Record the arrival of a leader's request, which may change the vote unseen."""
        message = step.cause.message if isinstance(step.cause, MessageArrival) else None
        request = message.request if isinstance(message, ElidedEntries) else message
        if isinstance(request, AppendEntries | InstallSnapshot) and request.term not in self._heard:
            stands = any(it.role == "candidate" or it.current_term < request.term for it in beliefs)
            self._heard[request.term] = request.source, stands

    def take_over(self, promises: Promises, step: TraceStep) -> None:
        """Let ``promises`` accept the vote that ``step`` shows, since a deviation may have changed
        it.

        A restart changes no vote itself, so `lost_vote` must find an earlier step that did.
        """
        new = step.observed.voted_for or None
        promises.changed_votes |= {new}
        if isinstance(step.cause, Restart):
            self._votes[promises.term] = promises.voted_for
        else:
            self._changes.add((promises.term, promises.voted_for, new))

    def lost_term(self, term: Term) -> Mismatch | None:
        """The mismatch if a restart in ``term`` has lost the stored term; otherwise None."""
        if term >= self.term:
            return None
        return _lost("the term", f"at least {self.term}", term, key="restart-term")

    def lost_vote(self, term: Term, vote: NodeId | None) -> Mismatch | None:
        """The mismatch if a restart with ``term`` and ``vote`` has lost the stored vote; otherwise
        None."""
        stored = self._votes.get(term)
        if stored is None or stored == vote or self.may_have_changed(term, stored, vote):
            return None
        return _lost("the vote", candidate_text(stored), candidate_text(vote), key="restart-vote")

    def may_have_changed(self, term: Term, old: NodeId, new: NodeId | None) -> bool:
        """Whether a deviation may have changed the vote in ``term`` from ``old`` to ``new``."""
        # A vote that was cleared may be given again.
        if (term, old, new) in self._changes or (term, old, None) in self._changes:
            return True
        leader, stands = self._heard.get(term, (None, False))
        among = self.profile.deviations
        return bool(
            changing_a_vote(term, self.server, leader, old, new, among, may_be_candidate=stands)
        )


@dataclass(slots=True)
class StoredLog:
    """The log and the snapshot that a server has stored."""

    unshown: Index
    """The last index of the entries from before the trace, which it may still have."""
    logs: tuple[Chain, ...] = ()
    """The logs that the last write may have stored; empty if no line explains it."""
    _end: Index = 0
    """The last index that a write has stored. It is known even if `logs` is empty."""
    _base: LogBase = _NO_BASE
    """The last entry of the stored snapshot."""
    _least_term: Term = 0
    """The server's highest term since it started. It rejects the requests of earlier terms."""
    _offered: dict[tuple[Term, Chain], Chain] = field(default_factory=dict)
    """The longest log that the server may have taken from a leader, by term and log beginning."""
    _replaced: dict[tuple[Term, Chain], Index] = field(default_factory=dict)
    """The last index that stayed when a step truncated or replaced a log, by term and log."""
    _led: dict[Term, tuple[Chain, ...]] = field(default_factory=dict)
    """By term: the server's last logs as leader, to which it may have appended unseen."""
    _has_unread: bool = False
    """Whether a message has arrived whose effect on the log is not known."""

    @property
    def is_explained(self) -> bool:
        """Whether lines show where the stored entries came from, and what may replace them."""
        return bool(self.logs) and not self._has_unread

    def store(
        self, context: StepContext, stored: ObservedFields, beliefs: Iterable[Belief]
    ) -> None:
        """Record a completed write, and find the logs that it may have stored."""
        if isinstance(stored.base, LogBase):
            self._base = stored.base
        if (end := last_index(stored)) is None:
            return
        # As leader, the server may have appended and written entries that no line has shown.
        grown = (
            context.chains.extended(log, *new_entries(context, log, end - log.last_index, term))
            for term, logs in self._led.items()
            for log in logs
            if end - log.last_index <= MAX_GROWTH
        )
        prefixes = dict.fromkeys(log.until(end) for log in (*self._known(beliefs), *grown))
        self._end = end
        term = last_term(stored)
        self.logs = tuple(
            log for log in prefixes if log.last_index == end and term in (None, log.last_term)
        )
        # Writes complete in order, so none will bring back a log from before these.
        self._forget(min((log.last_term for log in self.logs), default=0))
        self._led = {at: it for at, it in self._led.items() if at >= (stored.current_term or 0)}

    def add(
        self, context: StepContext, beliefs: Iterable[Belief], allowed: Sequence[CheckedStep]
    ) -> None:
        """Add a step that was taken from one of ``beliefs`` in one of the ``allowed`` ways."""
        seen = context.step.observed
        match context.event:
            case Restart():
                self._restart(seen)
            case Receive(AppendEntries() | InstallSnapshot() as request):
                if request.term >= self._least_term:
                    for log in _taken(request, self._known(beliefs), context.chains):
                        key = request.term, log.beginning
                        if self._offered.get(key, log).last_index <= log.last_index:
                            self._offered[key] = log
            case UnknownMessage():
                self._has_unread |= seen.log is UNSET
            case _:
                pass
        shown = seen.current_term or context.step.stored.current_term or 0
        self._least_term = max(self._least_term, shown)
        leaders = [way.after for way in allowed if way.after.role == "leader"]
        for term in {each.current_term for each in leaders}:
            logs = (each.log for each in leaders if each.current_term == term)
            self._led[term] = tuple(dict.fromkeys(logs))
        for way in allowed:
            old, new = way.before.log, way.after.log
            # The step did not merely append: it removed entries, which a write may yet make
            # durable.
            if new.until(old.last_index) is not old:
                key = way.after.current_term, old
                kept = old.meeting(new) if old.beginning is new.beginning else _agreed(old, new)
                self._replaced[key] = min(kept, self._replaced.get(key, kept))

    def _restart(self, seen: ObservedFields) -> None:
        self._least_term = 0
        if self.lost_snapshot(seen) or self.lost_entries(seen):
            # A loss is reported once.
            self.logs = ()
            self._end = 0
            self._base = _NO_BASE
        if seen.log is not UNSET:  # which shows what has become of the outstanding writes
            self.logs = tuple(
                kept if _lacking(log, seen) else log
                for log, kept in zip(self.logs, self.required(), strict=True)
                if not _lacking(kept, seen)
            )
            self._offered = {}
            self._replaced = {}
            self._led = {}
            self._has_unread = False

    def _forget(self, term: Term) -> None:
        """Forget the logs from before ``term``, and the logs that the snapshot has replaced."""
        self._offered = {
            key: log
            for key, log in self._offered.items()
            if key[0] >= term and log.last_index >= self._base.index
        }
        self._replaced = {
            (at, log): kept
            for (at, log), kept in self._replaced.items()
            if at > term or (log.last_term == term and log.last_index >= self._base.index)
        }
        self._led = {at: logs for at, logs in self._led.items() if at >= term}

    def _known(self, beliefs: Iterable[Belief]) -> list[Chain]:
        """The logs of which a write may store a prefix."""
        held = (*(each.log for each in beliefs), *(log for _, log in self._replaced))
        return [*dict.fromkeys((*held, *self._offered.values(), *self.logs))]

    def required(self) -> Iterator[Chain]:
        """Yield, for each log in `logs`, the prefix that no outstanding write can remove."""
        for log in self.logs:
            # An outstanding write may cut the log where a later leader's log conflicts with it, or
            # where a step has already removed the same entries in memory.
            later = (new for (term, _), new in self._offered.items() if term > log.last_term)
            ends = [log.last_index, *(_agreed(log, new) for new in later)]
            for (term, old), kept in self._replaced.items():
                removed = old.term_at(kept + 1)
                if term >= log.last_term and removed and removed == log.term_at(kept + 1):
                    ends.append(kept)
            yield log.until(min(ends))

    def lost_snapshot(self, seen: ObservedFields) -> Mismatch | None:
        """The mismatch if the restart state ``seen`` lacks the stored snapshot's last entry;
        otherwise None."""
        index, term = self._base.index, self._base.term
        if isinstance(seen.base, LogBase) and seen.base.index >= index:
            return None
        if isinstance(seen.log, LogChange) and 0 <= index - seen.log.start < len(seen.log.entries):
            found = seen.log.entries[index - seen.log.start].term
            if found != term:
                return _lost(f"the term of entry {index}", str(term), found, key="entry")
        return _ends_before(index, term, seen) if index else None

    def lost_entries(self, seen: ObservedFields) -> Mismatch | None:
        """The mismatch if the restart state ``seen`` lacks entries, whichever of `logs` was stored;
        otherwise None."""
        found = [_lacking(log, seen) or self._gap(log, seen) for log in self.required()]
        found = found or [_shorter(self._end, seen)]
        return found[0] if all(found) else None

    def _gap(self, log: Chain, seen: ObservedFields) -> Mismatch | None:
        """The mismatch if ``seen`` shows no log, and a snapshot older than the one installed in
        ``log``. The server had the entries in between only in that snapshot."""
        installed = min(log.beginning.last_index, self._base.index)
        if not isinstance(seen.base, LogBase) or seen.log is not UNSET:
            return None
        if installed <= max(seen.base.index, self.unshown):
            return None
        least = f"at least {installed}"
        return _lost("the last index of the snapshot", least, seen.base.index, key="log-snapshot")

    def is_kept_in(self, log: Chain) -> bool:
        """Whether a crash may leave ``log``."""
        return not self.logs or any(
            each.last_index < log.beginning.last_index
            or log.term_at(each.last_index) == each.last_term
            for each in self.required()
        )


def _taken(
    request: AppendEntries | InstallSnapshot, logs: Sequence[Chain], chains: Chains
) -> list[Chain]:
    """The leader's log up to the end of ``request``, as a server with one of ``logs`` takes it."""
    if isinstance(request, InstallSnapshot):
        base = LogBase(request.last_included_index, request.last_included_term)
        alone = chains.beginning(base.index, base.term, logs[0].members and request.members)
        return [log.until(base.index) if holds_entry(log, base) else alone for log in logs]
    previous = LogBase(request.prev_log_index, request.prev_log_term)
    merged = (
        changed_log(log, LogChange(previous.index + 1, request.entries), chains)
        for log in dict.fromkeys(each.until(previous.index) for each in logs)
        if log.last_index > previous.index or holds_entry(log, previous)
    )
    return [*filter(None, merged)]


def _agreed(log: Chain, other: Chain) -> Index:
    """The last index of ``log`` before it may conflict with ``other``."""
    end = min(log.last_index, other.last_index)
    terms = log.term_at(end), other.term_at(end)
    if None in terms or terms[0] == terms[1]:
        return log.last_index
    return last_common_index(SharedLog(log), SharedLog(other))


def _lacking(log: Chain, seen: ObservedFields) -> Mismatch | None:
    """The mismatch if the log in ``seen`` cannot begin with ``log``; otherwise None."""
    if isinstance(seen.log, LogChange):
        for index, entry in enumerate(seen.log.entries, seen.log.start):
            if (stored := log.entry_at(index)) and stored != entry:
                return _lost(f"entry {index}", entry_text(stored), entry_text(entry), key="entry")
    return _ends_before(log.last_index, log.last_term, seen)


def _ends_before(index: Index, least: Term, seen: ObservedFields) -> Mismatch | None:
    """The mismatch if the end of the log in ``seen`` rules out an entry of term ``least`` at
    ``index``; otherwise None."""
    if shorter := _shorter(index, seen):
        return shorter
    term = last_term(seen)
    is_as_long = last_index(seen) == index
    if term is None or term == least or (term > least and not is_as_long):
        return None
    expected = str(least) if is_as_long else f"at least {least}"
    return _lost("the term of the last entry", expected, term, key="entry")


def _shorter(least: Index, seen: ObservedFields) -> Mismatch | None:
    end = last_index(seen)
    if end is None or end >= least:
        return None
    return _lost("the last index of the log", f"at least {least}", end, key="last-index")


def _lost(what: str, stored: str, found: object, *, key: str) -> Mismatch:
    return Mismatch(f"{what} after a restart", f"{stored}, as it has stored", str(found), key=key)
