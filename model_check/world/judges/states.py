"""Checks the states that servers report by the properties of Figure 3.

The input is one simulated run of a user's Raft. A *life* is a server's process from a start to a
crash. `StateJudge` follows the states of each life in the order of time.

`spec.properties` checks single steps of complete states. Here a state is a *sample* of a server's
memory, so each check allows for these differences:

- Any part may be missing, and many steps may lie between two samples.
- A restart loses what was not stored, so a log is compared only with those of running servers.
- The first entry of a compacted log may be a placeholder, and is ignored.
- A server may adopt a term before another goroutine ends its leadership. So a leader that may have
  won an earlier term leads its present term only once its vote or a new entry shows that, or it
  still commits in that role an election timeout later.
- A Raft may drop the command of an entry from memory, or add a result to it.
- A follower's commit index may exceed its log, and its term may be older than its commits.
- A follower may take a snapshot's commit index before the snapshot replaces its log.
- An applied entry counts as committed, even if the commit index is lower, as after a restart.
- After an error of its storage, a leader may take back entries that are not committed.

An entry is a pair: ``entry[0]`` is its term, and ``entry[1]`` the clients' values in it, or None. A
*sentinel* is a dummy first entry with neither. A sample has only the parts that have changed; the
others are `UNSET`.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain, count, dropwhile, islice, pairwise, takewhile
from typing import NamedTuple

from msgspec import UNSET

from model_check.building.errors import TargetError
from model_check.world.judges.notes import (
    DiskErrorNote,
    LifeId,
    LifeNote,
    LogChange,
    Note,
    ReportedEntry,
    StallNote,
    StateNote,
    WorldNote,
    notes_of,
    values_in,
)
from model_check.world.judges.samples import (
    IndexedEntry,
    added_entries,
    alters_entries,
    entries_of_leaders,
    numbering,
    with_first_values,
)
from model_check.world.sources import Moment, RunFinding, observed_finding

_CRASHES = "kill", "power", "torn-record", "bad-record", "stop"


@dataclass
class ReportedLife:
    """The last sample of a life, and what its earlier samples have shown."""

    server: int
    term: int | None = None
    vote: int | str | None = None
    role: str = ""
    commit: int | None = None
    applied: int | None = None
    log: dict[int, ReportedEntry] = field(default_factory=dict)
    """The entries by index, in order."""
    has_log: bool = False
    is_compacted: bool = False
    """Whether its log has ever lacked its beginning."""
    leads: int | None = None
    """The term of which it is the leader."""
    claim: StateNote | None = None
    """The first sample with the role leader in its term, unless it had it in the last too."""
    checked: int = -1
    """The index up to which its committed entries have been compared with those of the others."""
    committed: list[tuple[str, StateNote]] = field(default_factory=list)
    """The clients' values in its committed entries, each with the sample that first shows that."""
    leaderships: list[list[float]] = field(default_factory=list)
    """The times of the first and the last sample of each period in which it has led."""

    def update(self, note: StateNote, commit_excess: int) -> None:
        """Take all parts of a sample but its log; see `numbering` for ``commit_excess``."""
        was_leader = self.role == "leader"
        self.term = self.term if note.term is UNSET else note.term
        self.vote = self.vote if note.vote is UNSET else note.vote
        self.role = self.role if note.role is UNSET else note.role
        self.commit = self.commit if note.commit is UNSET else note.commit - commit_excess
        self.applied = self.applied if note.applied is UNSET else note.applied - commit_excess
        if self.role == "leader" and not was_leader:
            self.claim = note
        elif self.role != "leader" or note.term is not UNSET:
            self.claim = None
        if self.role != "leader" or self.term != self.leads:
            self.leads = None

    @property
    def final_index(self) -> int | None:
        """The highest index that it has committed or applied."""
        return max((it for it in (self.commit, self.applied) if it is not None), default=None)

    def verb_for(self, index: int) -> str:
        """Return what it does with the entry at an index up to `final_index`."""
        return "commits" if self.commit is not None and index <= self.commit else "applies"


class _Commit(NamedTuple):
    """A committed entry, with the first sample that shows it."""

    entry: ReportedEntry
    term: int
    """No leader of a later term may lack it."""
    note: StateNote
    verb: str


def entry_text(entry: ReportedEntry | None) -> str:
    """Return an entry in words.

    >>> entry_text((2, "v0017")), entry_text((3, None)), entry_text(None)
    ('v0017 of term 2', 'an entry of term 3', 'no entry')
    """
    return f"{entry[1] or 'an entry'} of term {entry[0]}" if entry else "no entry"


class StateJudge:
    """Follows the samples of a run on construction, and keeps the first finding of each kind. With
    ``has_disk_faults``, it also checks the order of terms within a log that a restart loads.
    ``is_polled`` says that whole states may lie between two samples, such as an uncompacted log."""

    def __init__(
        self, notes: Sequence[Note], *, has_disk_faults: bool = False, is_polled: bool = False
    ) -> None:
        self._has_disk_faults = has_disk_faults
        self._failed = set[LifeId]()
        """The lives whose storage has returned an error."""
        self.lives: dict[LifeId, ReportedLife] = {}
        self.elections: dict[int, StateNote] = {}
        """By term, the first sample of its leader."""
        self.commits: dict[int, _Commit] = {}
        self.running: dict[int, ReportedLife] = {}
        """By server, its life that has not ended."""
        self._findings: dict[str, RunFinding] = {}
        self._highest_term = 0
        self._timeout = next((it.election_timeout_ms for it in notes_of(WorldNote, notes)), 0)
        # This Raft's first index, and 1 if its commit index counts entries that are numbered from
        # 0.
        self._origin, self._commit_excess = numbering(notes)
        if is_polled:
            self._origin = min(self._origin, 1)
        changes = (note.log for note in notes_of(StateNote, notes) if note.log)
        self.has_compaction = any(change.first > self._origin for change in changes)
        """Whether some log has lacked its beginning."""
        self.alters_entries = alters_entries(notes)
        """Whether the values in a log may be others than those that were committed."""
        self._notes = with_first_values(notes) if self.alters_entries else notes
        self._ends = [it for it in notes_of(LifeNote, notes) if it.event in _CRASHES]
        for note in self._notes:
            if type(note) is StateNote:
                self._take(note)
            elif type(note) is LifeNote:
                self.running.pop(note.server, None)
            elif type(note) is DiskErrorNote:
                self._failed.add(note.life_id)
            elif type(note) is StallNote and is_polled:
                self._take_lasting_claims(note)

    @property
    def findings(self) -> list[RunFinding]:
        """The violations, in the order of time."""
        return [*self._findings.values()]

    @property
    def properties(self) -> Iterator[str]:
        """The properties for which the samples have the parts."""
        # A sentinel alone shows nothing: the adapter may be reading a copy of the server.
        logs = (life.log.values() for life in self.lives.values())
        has_log = any(map(_is_real, chain.from_iterable(logs)))
        has_commits = any(_is_real(commit.entry) for commit in self.commits.values())
        yield from ["ElectionSafety"] * bool(self.elections)
        yield from ["LeaderAppendOnly"] * bool(self.elections and has_log)
        yield from ["LogMatching"] * has_log
        yield from ["LeaderCompleteness"] * bool(self.elections and has_commits)
        yield from ["StateMachineSafety"] * has_commits

    @property
    def first_committed(self) -> Iterator[tuple[str, StateNote]]:
        """The clients' values in the entries that any life has committed, up to the first index
        that no sample shows. Each log may have been compacted since."""
        for index in takewhile(self.commits.__contains__, count(self._origin)):
            commit = self.commits[index]
            yield from ((value, commit.note) for value in values_in(commit.entry[1]))

    def fate_of(self, value: str) -> Iterator[Moment]:
        """Yield the events at which ``value`` first enters a log, and at which another entry is
        committed at that index."""
        for note, index, entry in added_entries(self._notes):
            if value in values_in(entry[1]):
                text = f"server {note.server} appends {entry_text(entry)} at index {index}"
                yield _moment(note, text)
                if (commit := self.commits.get(index)) and commit.entry != entry:
                    yield _commit_moment(index, commit)
                return

    def _take(self, note: StateNote) -> None:
        if (life := self.lives.get(note.life_id)) is None:
            life = self.lives[note.life_id] = ReportedLife(note.server)
        self.running[note.server] = life
        was_leader = life.role == "leader"
        # The earliest term that it can have won since its last sample: a follower needs a new term.
        earliest = life.term
        if earliest is not None and life.role == "follower":
            earliest += 1
        life.update(note, self._commit_excess)
        self._highest_term = max(self._highest_term, life.term or 0)
        had_log = life.has_log
        added = self._change_log(life, note, note.log) if note.log else []
        if note.log is None:
            life.log = {}
            life.has_log = False
        # Before its start, a server's role may be the zero value of a type that lists leader first.
        # A Raft that bootstraps in term 0 shows its leader by a client's entry.
        has_started = (life.term or 0) > 0 or any(_is_real(life.log[index]) for index in added)
        is_new_leader = life.role == "leader" and life.leads is None and has_started
        is_new_leader &= life.term is not None
        # It has won this very term if it voted for itself, or cannot have won an earlier one.
        has_won = life.vote == life.server or not self._may_have_won(life, earliest)
        has_won = (has_won and not was_leader) or self._keeps_committing(life, note)
        if is_new_leader and (has_won or self._creates_entry(life, added)):
            life.leaderships.append([note.t, note.t])
            self._elect(life, note)
        elif life.leads is not None and life.has_log and not had_log:
            self._elect(life, note)  # only now can its log be compared with the commits
        # The end of a leadership is infinite until a sample shows that it is over.
        if life.leads is not None:
            life.leaderships[-1][1] = float("inf")
        elif life.leaderships and life.leaderships[-1][1] > note.t:
            life.leaderships[-1][1] = note.t
        self._check_order(life, note, added)
        self._check_loaded(life, note, added)
        self._check_matching(life, note, added)
        self._take_commits(life, note)

    def _may_have_won(self, life: ReportedLife, earliest: int | None) -> bool:
        """Return whether a server may have won a term from ``earliest`` on, before its present one.
        No election is held in term 0, and a term with another leader has had its winner."""
        terms = range(max(earliest, 1), life.term or 0) if earliest is not None else ()
        winners = (self.elections.get(term) for term in terms)
        return any(it is None or it.server == life.server for it in winners)

    def _keeps_committing(self, life: ReportedLife, note: StateNote) -> bool:
        """Return whether a server has claimed to lead for longer than a deposed leader would, and
        still runs. After a term without a winner, nothing else may show its election: a role that
        is a bool hides that it was a candidate."""
        return note.commit is not UNSET and self._is_lasting(life.claim, note.t)

    def _is_lasting(self, claim: StateNote | None, now: float) -> bool:
        return claim is not None and 0 < self._timeout <= now - claim.t

    def _take_lasting_claims(self, stall: StallNote) -> None:
        """Take each server for elected that has claimed to lead throughout a stall. The second
        leader of a term may never commit. Only polls show such a claim: a sample of a server's
        memory may show one that is stuck while it steps down."""
        for life in self.running.values():
            claim = life.claim
            if claim and life.term and life.leads is None and self._is_lasting(claim, stall.t):
                life.leaderships.append([claim.t, float("inf")])
                self._elect(life, claim)

    def _change_log(self, life: ReportedLife, note: StateNote, change: LogChange) -> list[int]:
        """Apply a change, check it if a leader makes it, and return the indexes of new entries."""
        old = life.log
        new = dict(enumerate(change.add or (), change.start))
        is_cut = change.first > self._origin
        lowest = change.first + is_cut  # skip a compacted log's first entry
        if old and next(iter(old)) == lowest and next(reversed(old)) == change.start - 1:
            old |= new  # most changes only append
            return [*new]
        log = {index: it for index, it in old.items() if lowest <= index < change.start}
        log |= {index: entry for index, entry in new.items() if index >= lowest}
        life.log = log
        life.has_log = True
        life.is_compacted = life.is_compacted or is_cut
        replaced = (index for index in old if index >= lowest and log.get(index) != old[index])
        if (index := next(replaced, None)) is not None:
            _require_indexes(note.server, old, log)
            life.checked = min(life.checked, index - 1)
            # An empty log does not show where it ends, so it may have been compacted.
            is_taken_back = note.life_id in self._failed and index > (life.commit or 0)
            if life.leads is not None and log and not is_taken_back:
                self._report(
                    "LeaderAppendOnly",
                    "changed-entry",
                    f"server {note.server}, the leader of term {life.leads}, had "
                    f"{entry_text(old[index])} at index {index}, and now has "
                    f"{entry_text(log.get(index))}",
                    note,
                )
        return [index for index in new if index in log and old.get(index) != log[index]]

    def _creates_entry(self, life: ReportedLife, added: Iterable[int]) -> bool:
        """Return whether ``life`` has added an entry of its term that no other server ever has as
        the leader of that term. That leader's sample with the entry may come later."""
        own = {(index, life.log[index]) for index in added if life.log[index][0] == life.term}
        return bool(own) and all(
            own.isdisjoint(entries)
            for server, entries in self._leaders[life.term].items()
            if server != life.server
        )

    @cached_property
    def _leaders(self) -> dict[int | None, dict[int, set[IndexedEntry]]]:
        return entries_of_leaders(self._notes)

    def _elect(self, life: ReportedLife, note: StateNote) -> None:
        assert life.term is not None
        term = life.leads = life.term
        first = self.elections.setdefault(term, note)
        if first.server != note.server:
            self._report(
                "ElectionSafety",
                "two-leaders",
                f"servers {first.server} and {note.server} both lead term {term}",
                note,
                _moment(first, f"server {first.server} becomes leader of term {term}"),
            )
        for index, commit in self.commits.items():
            self._check_completeness(life, index, commit, note)

    def _check_order(self, life: ReportedLife, note: StateNote, added: Sequence[int]) -> None:
        """Report an old entry that has stayed behind a new one of a later term. It conflicts with
        the leader's log, and misstates how up-to-date this log is."""
        if not added or (kept := life.log.get(added[-1] + 1)) is None:
            return
        if 0 < kept[0] < (new := life.log[added[-1]])[0]:
            self._report(
                "LogTermOrder",
                "falling-term",
                f"server {note.server} overwrites index {added[-1]} by {entry_text(new)}, but "
                f"keeps {entry_text(kept)} after it",
                note,
            )

    def _check_loaded(self, life: ReportedLife, note: StateNote, added: Sequence[int]) -> None:
        """Report an old tail that a restart loads after a snapshot or an entry of a later term."""
        # Only a sentinel may precede the entries that a start loads.
        if not (note.life > 1 and note.log and added and len(added) >= len(life.log) - 1):
            return
        start = f"server {note.server} restarts with"
        entry = life.log[added[0]]
        before = self.lives.get((note.server, note.life - 1))
        compacted = max((index for index in self.commits if index < note.log.first), default=None)
        # Some Rafts keep old entries that their snapshot covers, so the entry must have been gone.
        was_gone = before and before.has_log and before.log.get(added[0]) != entry
        if was_gone and compacted and 0 < entry[0] < (commit := self.commits[compacted]).entry[0]:
            text = (
                f"{start} {entry_text(entry)} at index {added[0]}, although its snapshot covers "
                f"an entry of term {commit.entry[0]}"
            )
            earlier = _commit_moment(compacted, commit)
            self._report("LogTermOrder", "falling-term", text, note, earlier)
        for (index, new), (_, kept) in pairwise(life.log.items()):
            if self._has_disk_faults and 0 < kept[0] < new[0]:
                text = f"{entry_text(new)} at index {index}, and {entry_text(kept)} after it"
                self._report("LogTermOrder", "falling-term", f"{start} {text}", note)

    def _check_matching(self, life: ReportedLife, note: StateNote, added: Iterable[int]) -> None:
        """Compare each new entry, and the term before it, with the logs of the running servers."""
        for index in added:
            entry = life.log[index]
            before = life.log.get(index - 1)
            for other in self.running.values():
                if (theirs := other.log.get(index)) is None or theirs[0] != entry[0]:
                    continue
                at = index
                own = entry
                # If the entries are equal, those before them must be, too.
                if theirs == entry and before and index - 1 in other.log:
                    at = index - 1
                    own = before
                    theirs = other.log[index - 1]
                if theirs == own:
                    continue
                key = "previous-entry"
                where = f"at index {at}"
                one, two = entry_text(own), entry_text(theirs)
                if at == index:
                    key = "same-index"
                    where = "there"
                    one, two = own[1] or "no command", theirs[1] or "no command"
                self._report(
                    "LogMatching",
                    key,
                    f"servers {note.server} and {other.server} both have an entry of term "
                    f"{entry[0]} at index {index}, but {where} one has {one} and the other {two}",
                    note,
                )

    def _take_commits(self, life: ReportedLife, note: StateNote) -> None:
        """Compare the entries that ``life`` newly takes as committed with those of the others."""
        # After a snapshot, the applied entry may be beyond the log, and the committed one not.
        ends = (it for it in (life.final_index, life.commit) if it in life.log)
        if (end := next(ends, None)) is None or end <= life.checked:
            return
        # A follower's own term may be older than the commit, so take the latest possible one.
        term = self._highest_term if life.leads is None else life.leads
        for index in range(max(life.checked + 1, next(iter(life.log))), end + 1):
            entry = life.log[index]
            known = self.commits.get(index)
            if known and known.entry != entry and self._awaits_snapshot(life, note):
                life.checked = index - 1
                return
            life.committed += ((value, note) for value in values_in(entry[1]))
            commit = _Commit(entry, term, note, life.verb_for(index))
            first = self.commits.setdefault(index, commit)
            if first.entry != entry:
                done = "committed" if first.verb == "commits" else "applied"
                self._report(
                    "StateMachineSafety",
                    "committed-entry",
                    f"{_commit_moment(index, commit).text}, where server {first.note.server} has "
                    f"{done} {entry_text(first.entry)}",
                    note,
                    _commit_moment(index, first),
                )
            elif first is commit:
                # A later leader that is gone again loses nothing.
                for other in self.running.values():
                    self._check_completeness(other, index, commit, note)
        life.checked = end

    def _awaits_snapshot(self, life: ReportedLife, note: StateNote) -> bool:
        """Return whether the next change of a follower's log replaces it by a snapshot of all that
        it takes as committed now. A crash may prevent that change."""
        if life.role == "leader" or not self.has_compaction:
            return False
        later = dropwhile(lambda other: other is not note, notes_of(StateNote, self._notes))
        own = (it.log for it in islice(later, 1, None) if it.life_id == note.life_id)
        change = next((it for it in own if it is not UNSET), UNSET)
        if change is UNSET:
            return any(it.life_id == note.life_id for it in self._ends)
        return change is None or change.first >= (life.final_index or 0)

    def _check_completeness(
        self, life: ReportedLife, index: int, commit: _Commit, now: StateNote
    ) -> None:
        """Check that ``life`` has a committed entry, if it leads a later term."""
        term = life.leads
        log = life.log
        leader = life.server
        if term is None or term <= commit.term or not life.has_log:
            return
        # Another server may have dropped a sentinel.
        if log.get(index) == commit.entry or not _is_real(commit.entry):
            return
        # An empty log does not show where it ends, so it may stand for a snapshot of all entries.
        is_compacted = life.is_compacted or (not log and self.has_compaction)
        if is_compacted and index < next(iter(log), index + 1):
            return
        self._report(
            "LeaderCompleteness",
            "missing-entry",
            f"server {leader} leads term {term} with {entry_text(log.get(index))} at index "
            f"{index}, where {entry_text(commit.entry)} is committed",
            now,
            _commit_moment(index, commit),
            server=leader,
        )

    def _report(
        self,
        rule: str,
        key: str,
        summary: str,
        note: StateNote,
        *earlier: Moment,
        server: int | None = None,
    ) -> None:
        if rule not in self._findings:
            last = Moment(note.t, note.line, note.server if server is None else server, summary)
            self._findings[rule] = observed_finding(rule, key, *earlier, last)


def _is_real(entry: ReportedEntry) -> bool:
    """Return whether an entry has a term or a value, unlike a sentinel."""
    return entry[0] > 0 or bool(entry[1])


def _require_indexes(
    server: int, old: dict[int, ReportedEntry], new: dict[int, ReportedEntry]
) -> None:
    """Raise `TargetError` if a log was compacted, but its remaining entries got lower indexes."""
    before, after = ({it: index for index, it in log.items() if it[1]} for log in (old, new))
    shifts = {index - after[entry] for entry, index in before.items() if entry in after}
    if len(shifts) == 1 and (shift := min(shifts)) > 0:
        entries = [*before]
        if entries[0] not in after and entries[-1] in after:
            raise TargetError(
                f"the log of server {server} has lost its first {shift} entries, and the others "
                "have moved to lower indexes: let State.FirstIndex, or in Python first_index, "
                "follow the Raft's snapshots"
            )


def _moment(note: StateNote, text: str) -> Moment:
    return Moment(note.t, note.line, note.server, text)


def _commit_moment(index: int, commit: _Commit) -> Moment:
    entry = entry_text(commit.entry)
    text = f"server {commit.note.server} {commit.verb} {entry} at index {index}"
    return _moment(commit.note, text)
