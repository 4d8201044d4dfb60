"""Checks that all state machines apply the same entries in the same order, each once.

The input is the notes of one simulated run of a user's Raft. Its *adapter*, the user's glue code,
reports each applied entry, perhaps without an index. A *life* is a server's process from a start to
a crash. Each write of a client has a unique value, which identifies its entry.

The entries that a life applies between two snapshots form a *segment*. A segment may begin anywhere
in the log, since a state machine may be durable. A command may be in the log twice, which `effects`
judges. If the adapter reports where a durable state machine resumes, a segment begins there.

An adapter may not report that a snapshot has replaced its state machine. So a gap or a repetition
is a violation only if no snapshot can explain it; see `AppliedJudge._is_proved`.

A life is identified by a pair: its server, and its number, which is 1 before any restart.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations, pairwise
from typing import NamedTuple

from msgspec.structs import replace

from model_check.world.judges.notes import AppliedNote, LifeId, values_in
from model_check.world.judges.states import ReportedLife
from model_check.world.sources import Moment, RunFinding, observed_finding

_ORDER = "StateMachineOrder"
_SAFETY = "StateMachineSafety"


@dataclass
class Segment:
    """The entries that one life has applied in a row."""

    life: LifeId
    snapshot: AppliedNote | None
    """The note of the snapshot or of the durable state with which it begins, if any."""
    notes: list[AppliedNote] = field(default_factory=list)
    values: list[tuple[str, AppliedNote]] = field(default_factory=list)
    """The clients' values in those entries."""


class _Batch(NamedTuple):
    """The commands that one life has applied at one index."""

    note: AppliedNote
    """The first note, but with all values."""
    may_lack_start: bool
    """Whether it begins a later life, whose durable state machine may have the first commands."""
    may_lack_end: bool
    """Whether it ends its segment, so that a crash or the end of the run may have cut it short."""

    @property
    def values(self) -> list[str]:
        return values_in(self.note.value)

    def is_part_of(self, other: _Batch) -> bool:
        """Return whether ``other`` has these values, and further ones only where it may."""
        own = self.values
        others = other.values
        starts = range(len(others) if own and self.may_lack_start else 1)
        stop = len(own) if own and self.may_lack_end else None
        return any(others[start:][:stop] == own for start in starts)


class AppliedJudge:
    """Checks the applied entries of a run on construction.

    ``lives`` are the servers' reported states. ``may_snapshot`` is false if the run is known to
    have no snapshots.
    """

    def __init__(
        self,
        notes: Sequence[AppliedNote],
        lives: Mapping[LifeId, ReportedLife],
        *,
        may_snapshot: bool,
    ) -> None:
        self._lives = lives
        self._hides_snapshots = may_snapshot and not any(note.restore for note in notes)
        self.segments = _segments(notes)
        self._first_applied = {
            value: note.t for note in reversed(notes) for value in values_in(note.value)
        }
        self.findings: list[RunFinding] = []
        self.has_unjudged_gap = False
        """Whether only an unreported snapshot would explain what some life has applied."""
        self._repeated = {
            value
            for segment in self.segments
            for value, count in Counter(value for value, _ in segment.values).items()
            if count > 1
        }
        self._replays_log = self._restarts_from_first_value()
        if all(note.index is not None for segment in self.segments for note in segment.notes):
            self._check_indexes()
        else:
            for first, second in combinations(self.segments, 2):
                self._compare(first, second)
            self._check_repeats()

    @property
    def whole_segments(self) -> Iterator[Segment]:
        """The segments that lack no entry since the beginning of the log."""
        for segment in self.segments:
            is_first = segment.life[1] <= 1 or self._replays_log
            if is_first and not segment.snapshot and self._excludes_snapshot(segment.life):
                yield segment

    def repetitions(self) -> Iterator[tuple[str, AppliedNote, AppliedNote]]:
        """Yield each value that two entries apply, with the first note of each."""
        pairs = [(*pair, it) for it in self.segments for pair in it.values]
        first = dict[tuple[str, int], AppliedNote]()
        reported = set[str]()
        for value, note, segment in sorted(pairs, key=lambda triple: triple[1].t):
            # Only an index shows that two lives apply different entries.
            known = first.setdefault((value, id(segment) * (note.index is None)), note)
            if known is note or value in reported:
                continue
            is_repeated = self._is_proved(note) if note.index is None else note.index != known.index
            if is_repeated:
                reported.add(value)
                yield value, known, note

    def _restarts_from_first_value(self) -> bool:
        """Return whether the run shows that a restarted server applies its whole log again.

        A durable state machine may repeat its last value. One that is stored now and then, as in a
        snapshot, resumes in the middle of what it had applied.
        """
        if self._hides_snapshots or any(segment.snapshot for segment in self.segments):
            return False
        orders = {it.life: [value for value, _ in it.values] for it in self.segments if it.values}
        # For each later life: the position of its first value in the first life, and that one's
        # length.
        resumed = [
            (first.index(order[0]), len(first))
            for (server, life), order in orders.items()
            if life > 1 and order[0] in (first := orders.get((server, 1), []))
        ]
        return not any(at for at, _ in resumed) and any(length > 1 for _, length in resumed)

    def _excludes_snapshot(self, life: LifeId) -> bool:
        """Return whether ``life`` has installed no snapshot that the adapter has left unreported.
        A log shows each snapshot."""
        state = self._lives.get(life)
        return not self._hides_snapshots or bool(state and state.log and not state.is_compacted)

    def _is_proved(self, note: AppliedNote, missed: str | None = None) -> bool:
        """Return whether no snapshot can explain that a life applies ``note`` out of order, or
        without the values ``missed``. Otherwise note the doubt.

        A snapshot has only values that some life has applied before. A leader receives none.
        """
        is_proved = self._excludes_snapshot(note.life_id)
        if values := values_in(missed):
            state = self._lives.get(note.life_id)
            periods = state.leaderships if state else ()
            # Entries without an index may be polled, and so be noted long after they are applied.
            now = float("inf") if note.index is None else note.t
            # The last moment at which a snapshot can have come: before the present leadership.
            latest = min((start for start, end in periods if start <= note.t < end), default=now)
            is_proved |= max(self._first_applied[value] for value in values) > latest
        self.has_unjudged_gap |= not is_proved
        return is_proved

    def _check_indexes(self) -> None:
        """Check entries that have their indexes. The commands of a batch share an index."""
        batches = [pair for segment in self.segments for pair in _batches(segment).items()]
        longest: dict[int, _Batch] = {}
        for index, batch in sorted(batches, key=lambda pair: -len(pair[1].values)):
            known = longest.setdefault(index, batch)
            if not batch.is_part_of(known):
                self._report_conflict(known.note, batch.note, f"at index {index}")
        for segment in self.segments:
            for before, after in pairwise(_indexed_notes(segment)):
                self._check_successor(before, after, longest)

    def _check_successor(
        self,
        before: AppliedNote,
        after: AppliedNote,
        applied: Mapping[int, _Batch],
    ) -> None:
        last = before.index or 0
        index = after.index or 0
        what = "a snapshot up to index" if before.restore else "index"
        if before.resume:
            what = "its state machine has resumed at index"
        does = f"server {after.server} applies index {index} after {what} {last}"
        is_same = after.value and (before.restore or before.resume or after.value == before.value)
        if index < last or (index == last and is_same):
            is_proved = before.resume or self._is_proved(after)
            if is_proved:
                self._report(_ORDER, "repeated", _moment(before), _moment(after, does))
        elif index > last + 1:
            # No-ops and configurations need not reach the state machine.
            missed = (applied[at].note for at in sorted(applied) if last < at < index)
            proved = (it for it in missed if it.value and self._is_proved(after, it.value))
            skipped = next(proved, None)
            if skipped:
                text = f"{does}, and skips {skipped.value} at index {skipped.index}"
                self._report(_ORDER, "skipped", _moment(skipped), _moment(after, text))

    def _compare(self, first: Segment, second: Segment) -> None:
        """Compare two segments without indexes, from the first value that they share."""
        if (starts := self._alignment(first, second)) is None:
            return
        one = first.values[starts[0] :]
        other = second.values[starts[1] :]
        pairs = enumerate(zip(one, other, strict=False))
        if (at := next((at for at, (a, b) in pairs if a[0] != b[0]), None)) is None:
            return
        value, note = one[at]
        other_value, other_note = other[at]
        # `one` has skipped entries if its value comes later in `other`, and the reverse.
        one_skips = any(later == value for later, _ in other[at:])
        other_skips = any(later == other_value for later, _ in one[at:])
        place = f"after {one[at - 1][0]}" if at else "first"
        # Unless both orders occur, a snapshot on either side may explain the difference.
        gaps = [(note, other_value)] * (not other_skips) + [(other_note, value)] * (not one_skips)
        if not gaps and {value, other_value} & self._repeated:
            gaps = [(note, other_value), (other_note, value)]
        is_proved = all(self._is_proved(*gap) for gap in gaps)
        if not is_proved:
            return
        if one_skips == other_skips:
            self._report_conflict(note, other_note, place)
            return
        wrong, right = (note, other_note) if one_skips else (other_note, note)
        if any(right.value == earlier for earlier, _ in (other if one_skips else one)[:at]):
            text = (
                f"server {right.server} applies {right.value} twice, unlike server {wrong.server}"
            )
            self._report(_ORDER, "repeated", _moment(right, text))
        else:
            text = f"server {wrong.server} applies {wrong.value} {place}, and skips {right.value}"
            self._report(_ORDER, "skipped", _moment(right), _moment(wrong, text))

    def _alignment(self, first: Segment, second: Segment) -> tuple[int, int] | None:
        """Return a position in each segment at which both apply the same entry of the log."""
        whole = [id(segment) for segment in self.whole_segments]
        if id(first) in whole and id(second) in whole:
            return 0, 0
        positions = {value: at for at, (value, _) in enumerate(second.values)}
        for at, (value, _) in enumerate(first.values):
            if value in positions and value not in self._repeated:
                return at, positions[value]
        return None

    def _check_repeats(self) -> None:
        """Report a value that a life applies more often than its whole log has it."""
        for segment in self.segments if self._repeated else ():
            state = self._lives.get(segment.life)
            if state is None or state.is_compacted:
                continue
            left = Counter(value for _, joined in state.log.values() for value in values_in(joined))
            for value, note in segment.values:
                # The last sample of a life may be older than its last applied entry.
                if left.get(value) == 0 and not self._is_logged_twice(value):
                    text = f"server {note.server} applies {value} twice, but its log has it once"
                    self._report(_ORDER, "repeated", _moment(note, text))
                    break
                if value in left:
                    left[value] -= 1

    def _is_logged_twice(self, value: str) -> bool:
        return any(
            sum(values_in(joined).count(value) for _, joined in life.log.values()) > 1
            for life in self._lives.values()
        )

    def _report_conflict(self, one: AppliedNote, other: AppliedNote, place: str) -> None:
        earlier, later = sorted([one, other], key=lambda note: note.t)
        text = (
            f"server {later.server} applies {later.value or 'no command'} {place}, where server "
            f"{earlier.server} has applied {earlier.value or 'no command'}"
        )
        self._report(_SAFETY, "applied-entry", _moment(earlier), _moment(later, text))

    def _report(self, rule: str, key: str, *moments: Moment) -> None:
        """Keep a finding, unless one of its kind is proved earlier."""
        new = observed_finding(rule, key, *moments)
        alike = [found for found in self.findings if found.signature == new.signature]
        if all(new.time < found.time for found in alike):
            self.findings = [*(found for found in self.findings if found not in alike), new]


def _batches(segment: Segment) -> dict[int, _Batch]:
    """Return the batches of a segment by their indexes. `_check_successor` reports repetitions."""
    notes = defaultdict[int, list[AppliedNote]](list)
    for note in segment.notes:
        notes[note.index or 0].append(note)
    batches = {}
    for index, own in notes.items():
        values = dict.fromkeys(value for note in own for value in values_in(note.value))
        batches[index] = _Batch(
            replace(own[0], value=",".join(values) or None),
            may_lack_start=own[0] is segment.notes[0] and segment.life[1] > 1,
            may_lack_end=own[-1] is segment.notes[-1],
        )
    return batches


def _indexed_notes(segment: Segment) -> list[AppliedNote]:
    """Return the entries of a segment, after its beginning if that has an index."""
    start = segment.snapshot
    notes = segment.notes
    if start and start.resume:
        # Entries without a value may be replayed. With a first index of 0, that may mean none.
        last = start.index or 0
        notes = [it for it in notes if (it.index or 0) > last or (it.value and last)]
    return [start, *notes] if start and (start.index or start.resume) else notes


def _segments(notes: Sequence[AppliedNote]) -> list[Segment]:
    segments = list[Segment]()
    current = dict[LifeId, Segment]()
    for note in notes:
        if note.resume and note.life <= 1:  # it holds nothing, so the segment is whole
            continue
        begins = note.restore or note.resume
        if begins or note.life_id not in current:
            current[note.life_id] = Segment(note.life_id, note if begins else None)
            segments.append(current[note.life_id])
        if not begins:
            current[note.life_id].notes.append(note)
            current[note.life_id].values += ((value, note) for value in values_in(note.value))
    return segments


def _moment(note: AppliedNote, text: str = "") -> Moment:
    place = "" if note.index is None else f" at index {note.index}"
    if note.restore:
        text = f"server {note.server} restores a snapshot up to index {note.index}"
    elif note.resume:
        text = (
            f"the state machine of server {note.server} holds the entries up to index {note.index}"
        )
    text = text or f"server {note.server} applies {note.value or 'no command'}{place}"
    return Moment(note.t, note.line, note.server, text)
