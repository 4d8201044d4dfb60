"""Works out the conventions of a user's Raft from all *samples* of its state in one simulated run.

A sample is a reading of a server's term, role, log and commit index. Rafts differ: a log may begin
at 0 or 1, and a commit index may count entries. Judged by the paper's conventions, a correct Raft
would look wrong. So `states` asks these functions first. A *life* is a server's process, from a
start to a crash.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from model_check.world.judges.notes import (
    LifeId,
    Note,
    ReportedEntry,
    StateNote,
    notes_of,
    values_in,
)

type IndexedEntry = tuple[int, ReportedEntry]


def entries_of_leaders(notes: Sequence[Note]) -> dict[int | None, dict[int, set[IndexedEntry]]]:
    """Return by term the servers with the role leader in it, each with all entries it ever has."""
    entries = defaultdict[int, set[IndexedEntry]](set)
    for note, index, entry in added_entries(notes):
        entries[note.server].add((index, entry))
    leaders = defaultdict[int | None, dict[int, set[IndexedEntry]]](dict)
    terms = dict[LifeId, int]()
    roles = dict[LifeId, str]()
    for note in notes_of(StateNote, notes):
        if note.term is not UNSET:
            terms[note.life_id] = note.term
        if note.role is not UNSET:
            roles[note.life_id] = note.role
        if roles.get(note.life_id) == "leader":
            leaders[terms.get(note.life_id)][note.server] = entries[note.server]
    return leaders


def added_entries(notes: Iterable[Note]) -> Iterator[tuple[StateNote, int, ReportedEntry]]:
    """Yield each entry that a sample adds to a log, with the sample and the index."""
    for note in notes:
        if type(note) is StateNote and note.log and note.log.add:
            for index, entry in enumerate(note.log.add, note.log.start):
                yield note, index, entry


def _is_nested(one: str | None, other: str | None) -> bool:
    """Return whether one entry has all values of the other."""
    values = {*values_in(one)}
    others = {*values_in(other)}
    return values <= others or values >= others


def alters_entries(notes: Iterable[Note]) -> bool:
    """Return whether some life drops or adds values of an entry that keeps its index and term."""
    seen: dict[tuple[LifeId, int, int], str | None] = {}
    for note, index, (term, values) in added_entries(notes):
        old = seen.setdefault((note.life_id, index, term), values)
        # The first entry may be a placeholder.
        if old != values and note.log and index > note.log.first and _is_nested(old, values):
            return True
    return False


def with_first_values(notes: Iterable[Note]) -> Sequence[Note]:
    """Return ``notes``, in which each entry has the values that were first seen at its index and
    term, if it only has more or fewer of them."""
    first: dict[tuple[int, int], str | None] = {}

    def restored(note: Note) -> Note:
        if not (type(note) is StateNote and note.log and note.log.add):
            return note
        entries = []
        for index, (term, values) in enumerate(note.log.add, note.log.start):
            old = first.setdefault((index, term), values)
            entries.append((term, old if _is_nested(old, values) else values))
        return replace(note, log=replace(note.log, add=entries))

    return [*map(restored, notes)]


def numbering(notes: Sequence[Note]) -> tuple[int, int]:
    """Return the first index of a log that was never compacted, and by how much a reported commit
    index exceeds the index of the last committed entry.

    Some Rafts number their entries from 0, and count the committed ones. Their first commit index
    is then 0, although the log is empty.
    """
    commit = None
    samples = [*notes_of(StateNote, notes)]
    # Even in its first life, a server may get its first entries after a snapshot.
    lowest = min((max(it.log.first, 1) for it in samples if it.log), default=1)
    # All servers may crash before the first entry. A later life may load a compacted log.
    for note in sorted(samples, key=lambda it: it.life > 1):
        if commit is None and note.commit is not UNSET:
            commit = note.commit
        if note.log and note.log.add:
            origin = note.log.first
            (term, value) = note.log.add[0]
            # The log began empty if its first entry is a real one, and no sentinel.
            is_empty = note.log.start == origin and (term > 0 or bool(value))
            return min(origin, 1 if note.life > 1 else lowest), is_empty * (origin == commit == 0)
    return 1, 0
