"""Reconstructs the leaders' logs from recorded messages, and reports contradictions.

Each AppendEntries shows a piece of its leader's log. For example, prevLogIndex=4, prevLogTerm=1 and
one entry of term 3 show term 1 at index 4, and that term 3 begins at index 5. `EntryTree` reads all
such pieces on construction, and keeps three things:

- For each leader, the range of indexes at which it has shown each term (`ShownRun`). The ranges
  must not overlap, and their terms must rise with the index: see `_contradicts`.
- For each term, its first index and the term before it (`RunStart`). These links join all logs into
  one tree. If another request has term 3 begin at index 6, Log Matching is violated.
- For each index and term, the command. A different command also violates Log Matching.

Two leaders of one term are reported too. The other checks then query the tree, mainly by `term_at`
and `shared`, which walk a log backwards along the links. Where the tree has a gap, nothing is
concluded. A leader's log only grows, so the order of its requests does not matter.

Here a *run* is the entries of one term. ``request.runs`` is unrelated: it lists a request's entries
as ranges of *item numbers*, under which the recording stores them.

``origins`` says how the implementation numbers entries; ``origins.empty`` is the index at which an
empty log ends. `NO_TERM` stands for an absent term or index.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from model_check.wire.calls import NO_TERM, EntryIndexTerm, MemberChange, TappedItem, TappedRequest
from model_check.wire.carried import CarriedIndexes
from model_check.wire.checks import WireFindings
from model_check.wire.recording import WireRecording
from model_check.wire.report import LEADER_REMARK
from model_check.wire.shapes import NotUnderstood
from model_check.wire.storage import BLOCK_BITS, PackedTable

_MAX_CHECKED_RANGES = 4096
_Commands = dict[int, tuple[Any, int]]
"""The commands at an index by their terms, each with its first line."""


@dataclass(slots=True)
class ShownRun:
    """The lowest and the highest index at which a term was shown, each with its line."""

    low: int
    low_line: int
    high: int
    high_line: int


@dataclass(slots=True)
class ShownLog:
    """The part of a leader's log that its requests have shown, and its first request."""

    first: TappedRequest
    runs: dict[int, ShownRun] = field(default_factory=dict)
    """The known range of indexes of each term in the log."""
    last_term: int = NO_TERM


class RunStart(NamedTuple):
    """The first entry of a term."""

    first: int
    parent: int
    """The term of the entry before it."""
    line: int


class EntryTree:
    """All logs of leaders. Contradictions between them go to ``findings``."""

    def __init__(self, wire: WireRecording, findings: WireFindings) -> None:
        self._wire = wire
        self._origins = wire.origins
        self._findings = findings
        self.leaders: dict[int, ShownLog] = {}
        """The log of each leader, by the term that it leads."""
        self.changes: dict[EntryIndexTerm, tuple[MemberChange, int]] = {}
        """The entries that change the members, each with its first line."""
        self.carried: dict[int, CarriedIndexes] = defaultdict(CarriedIndexes)
        """The indexes of the entries that requests have carried, by the term of the entries."""
        self._inconsistent_leaders: set[tuple[int, int]] = set()
        """The terms and lives of crashed leaders whose last requests contradict the tree."""
        self._starts: dict[int, RunStart] = {}
        """The first entry of each term, once a request has carried that entry."""
        self._lowest: dict[int, tuple[int, int]] = {}
        """For each term, the lowest index at which any leader has shown that term, and the line.
        Unlike in `_starts`, the term may begin earlier."""
        self._commands: PackedTable[_Commands] = PackedTable(_Commands)
        """The commands that were sent for each index."""
        self._checked: dict[tuple[int, int], tuple[int, int]] = {}
        """The range of item numbers already checked, by the leader's term and the offset from item
        number to log index. It saves time, since leaders send the same entries many times."""
        self._index_offset: int | None = None
        """The index that entries state for themselves, minus the index computed here."""
        for request in wire.leader_requests():
            try:
                self._add(request)
            except NotUnderstood as problem:
                wire.note_unread(request.method, request.line, problem)
        for request in wire.leader_requests(after_crash=True):
            self._add_after_crash(request)

    def is_of_leader(self, request: TappedRequest) -> bool:
        """Return whether a request comes from the log that the tree has for its term."""
        log = self.leaders.get(request.term)
        if log is None or log.first.sender != request.sender:
            return False
        return not (
            request.is_after_crash and (request.term, request.life) in self._inconsistent_leaders
        )

    def last_shown(self, leader_term: int) -> EntryIndexTerm | None:
        """Return the index and term of the last entry that a leader has shown, if any."""
        log = self.leaders.get(leader_term)
        return (log.runs[log.last_term].high, log.last_term) if log and log.runs else None

    def has_unsent_entry(self, leader_term: int, start: int) -> bool:
        """Whether a leader's log may have an entry after ``start`` that no request has carried."""
        for high, term, _ in self._run_ends(leader_term):
            if high <= start:
                return False
            first = self._starts[term].first if term in self._starts else NO_TERM
            if self.carried[term].lacks(max(first, start + 1), high):
                return True
        return False

    def term_at(self, leader_term: int, index: int) -> tuple[int, int] | None:
        """Return (term, line that shows it) for a leader's entry; None if it is not known."""
        log = self.leaders.get(leader_term)
        if log and (run := log.runs.get(log.last_term)) and run.low <= index <= run.high:
            return log.last_term, run.high_line
        for high, term, line in self._run_ends(leader_term):
            if index > high:
                break
            if index >= self._lowest[term][0]:
                return term, line
        return None

    def shared(self, position: EntryIndexTerm, leader_term: int) -> EntryIndexTerm | None:
        """Return the last entry that the log ending at ``position`` is known to share with a
        leader's.

        Logs with the terms 1 1 2 and 1 1 3 share (2, 1). The result has `NO_TERM` if they share no
        entry, and is None if the tree cannot tell.
        """
        index, term = position
        run_term = NO_TERM
        if term == NO_TERM:
            return None
        for high, run_term, _ in self._run_ends(leader_term):
            while term > run_term:
                if term not in self._starts:
                    return None
                index, term = self._starts[term].first - 1, self._starts[term].parent
            if term == run_term:
                return min(index, high), term
        # No term is common. That is certain only if one log was followed back to its start.
        is_whole = run_term in self._starts and self._starts[run_term].parent == NO_TERM
        return (NO_TERM, NO_TERM) if term == NO_TERM or is_whole else None

    def _run_ends(self, leader_term: int) -> Iterator[tuple[int, int, int]]:
        """Yield (last known index, term, line) for each run of a leader's log, the last first.

        A run ends just before the start of the next. If that start is unknown, the walk jumps over
        the gap, to the next lower term that this leader has shown.
        """
        log = self.leaders.get(leader_term)
        if log is None or not log.runs:
            return
        term = log.last_term
        high = log.runs[term].high
        line = log.runs[term].high_line
        while True:
            yield high, term, line
            if start := self._starts.get(term):
                high = start.first - 1
                term = start.parent
                line = log.runs[term].high_line if term in log.runs else line
            else:
                term = max((shown for shown in log.runs if shown < term), default=NO_TERM)
                if term != NO_TERM:
                    high = log.runs[term].high
                    line = log.runs[term].high_line
            if term not in self._lowest:
                return

    def _add_after_crash(self, request: TappedRequest) -> None:
        """Add a request that a leader's thread sent after the recorded crash. Followers may
        acknowledge it, so the tree needs it; but a contradiction only marks the leader, and is not
        reported."""
        if (key := (request.term, request.life)) in self._inconsistent_leaders:
            return
        # These requests are added last, so a throwaway collector can replace the real one.
        self._findings = WireFindings()
        try:
            self._add(request)
        except NotUnderstood:
            self._inconsistent_leaders.add(key)
        if self._findings.violations:
            self._inconsistent_leaders.add(key)

    def _add(self, request: TappedRequest) -> None:
        """Add all that a request shows: who leads its term, its previous entry, and its entries."""
        log = self.leaders.get(request.term)
        if log is None:
            log = self.leaders[request.term] = ShownLog(request)
        first = log.first
        origins = self._origins
        if first.sender != request.sender:
            self._findings.add(
                "ElectionSafety",
                request.line,
                f"servers {first.sender} and {request.sender} both lead term {request.term}",
                (first.line, f"server {first.sender} leads"),
                (request.line, f"server {request.sender} leads"),
                key="two-leaders",
            )
            return
        index = request.index
        previous_term = request.index_term
        if request.kind == "snapshot":
            # Skip a snapshot if it is unclear how its index converts to a prevLogIndex.
            if origins.snapshot.least != origins.snapshot.most:
                return
            index += origins.snapshot.least
        elif origins.names_no_entry(request):  # a heartbeat that leaves its previous entry unset
            return
        if index > origins.empty:
            self._show(log, request, index, previous_term)
        if request.runs and self._wire.has_dropped_placeholder:
            self._require_new_entry(request)
        # For example, items 20 to 22 after prevLogIndex=4 are at indexes 5 to 7: the offset is -15.
        for run in request.runs:
            low, high = run
            previous_term = self._add_items(log, request, index + 1 - low, run, previous_term)
            index += high - low + 1

    def _add_items(
        self,
        log: ShownLog,
        request: TappedRequest,
        offset: int,
        run: tuple[int, int],
        previous_term: int,
    ) -> int:
        """Add a range of entries, given by their item numbers in the recording, and return the last
        term. An item number plus ``offset`` is a log index."""
        number, high = run
        key = (request.term, offset)
        seen_low, seen_high = self._checked.get(key, (0, -1))
        while number <= high:
            entry = self._wire.entries.entry(number, request.line)
            if number + offset > self._origins.empty:
                self._add_entry(log, request, number + offset, entry, previous_term)
            # Skip the entries that an earlier request of this leader has already shown.
            if seen_low <= number < seen_high:
                number = min(seen_high, high)
                entry = self._wire.entries.entry(number, request.line)
            number = number + 1
            previous_term = entry.term
        if len(self._checked) > _MAX_CHECKED_RANGES:
            self._checked.clear()
        is_joined = run[0] <= seen_high and seen_low <= high
        self._checked[key] = (min(run[0], seen_low), max(high, seen_high)) if is_joined else run
        return previous_term

    def _add_entry(
        self,
        log: ShownLog,
        request: TappedRequest,
        index: int,
        entry: TappedItem,
        previous_term: int,
    ) -> None:
        """Add an entry, and compare its predecessor and its command with those seen before."""
        term = entry.term
        line = request.line
        # Entries that state their own index reveal whether the request was read correctly.
        if entry.own_index is not None and self._precedes_failures(request):
            self._require_offset(entry.own_index - index)
        if not self._show(log, request, index, term):
            return
        self.carried[term].add(index)
        if entry.change:
            self.changes.setdefault((index, term), (entry.change, line))
        if index == self._origins.empty + 1:
            previous_term = NO_TERM  # the log's first entry has no predecessor
        if term > previous_term:
            self._begin_run(term, RunStart(index, previous_term, line))
        if entry.command is not None:
            commands = self._commands[index >> BLOCK_BITS].setdefault(index, {})
            command, earlier = commands.setdefault(term, (entry.command, line))
            if command != entry.command:
                self._report_two_commands(request, (index, term), earlier)

    def _report_two_commands(
        self, request: TappedRequest, index_term: EntryIndexTerm, earlier: int
    ) -> None:
        index, term = index_term
        if self._precedes_failures(request):
            raise NotUnderstood(
                f"it has another command at index {index} than line {earlier}, before "
                "any failure; its entries may not be those after the previous index"
            )
        self._report_mismatch(
            earlier,
            request.line,
            f"entry {index} of term {term} has two commands",
            key="two-commands",
        )

    def _begin_run(self, term: int, new: RunStart) -> None:
        """Record a term's first entry, and report if another request contradicts it."""
        start = self._starts.setdefault(term, new)
        if (start.first, start.parent) != (new.first, new.parent):
            self._report_mismatch(
                start.line,
                new.line,
                f"the entries of term {term} begin in two ways",
                key="two-predecessors",
            )
        elif self._lowest[term][0] < new.first:
            self._report_mismatch(
                self._lowest[term][1],
                new.line,
                f"term {term} begins at two indexes",
                key="two-first-indexes",
            )

    def _require_new_entry(self, request: TappedRequest) -> None:
        """Raise `NotUnderstood` if a request's first entry repeats its previous entry.

        Some request has carried a *placeholder*, the dummy entry at the start of a log. So the
        leader may send ``log[prevLogIndex:]`` instead of ``log[prevLogIndex + 1:]``, and all its
        entries would be read one index too high.
        """
        first = next(self._wire.entries.of(request))
        previous = self._commands.at(request.index)
        known = (previous or {}).get(request.index_term)
        if known and (first.term, first.command) == (request.index_term, known[0]):
            raise NotUnderstood(
                "its first entry is the same as the previous one, and other requests begin with a "
                "placeholder: the leader may send entries from one index too early"
            )

    def _require_offset(self, offset: int) -> None:
        """Raise `NotUnderstood` unless entries' stated indexes all differ from ours by one
        offset."""
        if self._index_offset is None:
            self._index_offset = offset
        elif offset != self._index_offset:
            raise NotUnderstood("by their own indexes, its entries do not follow the previous one")

    def _precedes_failures(self, request: TappedRequest) -> bool:
        """Return whether there has been only one leader, and no restart. A contradiction then more
        likely comes from misread fields than from a bug."""
        crash = self._wire.first_restart
        return len(self.leaders) == 1 and (crash is None or request.line < crash)

    def _report_mismatch(self, line: int, other_line: int, summary: str, *, key: str) -> None:
        citations = (line, "one version"), (other_line, "another version")
        self._findings.add("LogMatching", max(line, other_line), summary, *citations, key=key)

    def _show(self, log: ShownLog, request: TappedRequest, index: int, term: int) -> bool:
        """Note that a leader has this entry, and return whether that is possible.

        For example, term 2 is known at indexes 4 to 6. Term 2 at index 8 extends that run. At index
        3 it does too, but violates Log Matching if a request has shown that term 2 begins at 4.
        """
        run = log.runs.get(term)
        line = request.line
        if run and run.low <= index:
            if index <= run.high:
                return True
            if term == log.last_term and term >= self._origins.first_term:
                run.high = index
                run.high_line = line
                return True
        if self._contradicts(log, request, index, term):
            return False
        if run is None:
            log.runs[term] = ShownRun(index, line, index, line)
            log.last_term = max(log.last_term, term)
        elif index > run.high:
            run.high = index
            run.high_line = line
        else:
            run.low = index
            run.low_line = line
        if term not in self._lowest or index < self._lowest[term][0]:
            if start := self._starts.get(term):
                self._report_mismatch(
                    start.line, line, f"term {term} begins at two indexes", key="two-first-indexes"
                )
            else:
                self._lowest[term] = index, line
        return True

    def _contradicts(self, log: ShownLog, request: TappedRequest, index: int, term: int) -> bool:
        """Report an entry that cannot be in a leader's log, and return whether it was reported. For
        example, terms never fall, so term 1 at index 5 contradicts term 2 at index 4."""
        shows = f"server {request.sender}, leader of term {request.term}, shows term {term}"
        shows = f"{shows} at index {index}"
        here = (request.line, f"term {term} at index {index}")
        for other, run in log.runs.items():
            if (other < term and run.high >= index) or (other > term and run.low <= index):
                other_index, line = (
                    (run.high, run.high_line) if other < term else (run.low, run.low_line)
                )
                self._findings.add(
                    "LEADER-APPEND-ONLY" if run.low <= index <= run.high else "APPEND-TRUTHFUL",
                    request.line,
                    f"{shows}, and term {other} at index {other_index}",
                    here,
                    (line, f"term {other} at index {other_index}"),
                    (log.first.line, LEADER_REMARK) if line == request.line else None,
                    key="contradicting-terms",
                )
                return True
        # Bootstrap entries, which are written before the first election, may have term 0.
        lowest = 0 if index <= self._origins.bootstrap else self._origins.first_term
        if lowest <= term <= request.term:
            return False
        summary = f"{shows}, which no entry of its log can have"
        self._findings.add(
            "APPEND-TRUTHFUL",
            request.line,
            summary,
            here,
            (log.first.line, LEADER_REMARK),
            key="impossible-term",
        )
        return True
