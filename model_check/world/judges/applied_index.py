"""Checks the applied index in the states of a Linux program (Figure 2, rules for all servers).

The input is the *samples* of the servers' states in one simulated run. A *life* is a server's
process from a start to a crash. `states` compares the entries up to that index between servers.

The applied index of a correct Raft may exceed its commit index, which is not stored: a life may
load a snapshot or a durable state machine, and a follower may receive a snapshot. So only an index
that rises is judged, and only where neither can explain that.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from msgspec import UNSET

from model_check.world.judges.notes import LifeId, Note, StateNote, notes_of
from model_check.world.sources import Moment, RunFinding, observed_finding

WENT_BACK = "applied-index"
BEYOND_COMMIT = "beyond-commit"
"""The keys of the findings."""


@dataclass(frozen=True)
class _Progress:
    """The parts of a life's last sample that bear on its applied index."""

    term: int | None = None
    role: str | None = None
    commit: int | None = None
    applied: int | None = None
    is_loaded: bool = False
    """Whether its start is over: it had no files to load, or its commit index has risen."""

    def after(self, note: StateNote) -> _Progress:
        """Return the progress with the next sample."""
        parts = {name: getattr(note, name) for name in ("term", "role", "commit", "applied")}
        new = replace(self, **{name: it for name, it in parts.items() if it is not UNSET})
        has_risen = self.commit is not None and (new.commit or 0) > self.commit
        return replace(new, is_loaded=self.is_loaded or has_risen)


def applied_index_findings(notes: Sequence[Note], *, may_snapshot: bool) -> Iterator[RunFinding]:
    """Yield each sample whose applied index goes back, or rises beyond the commit index.
    ``may_snapshot`` is false if the run is known to have no snapshots."""
    samples = [*notes_of(StateNote, notes)]
    if all(note.applied is UNSET for note in samples):
        return
    lives = dict[LifeId, _Progress]()
    for note in samples:
        old = lives.get(note.life_id) or _Progress(is_loaded=note.life <= 1)
        new = lives[note.life_id] = old.after(note)
        if old.applied is None or new.applied is None or new.applied == old.applied:
            continue
        has_led = old.role == new.role == "leader" and old.term == new.term is not None
        is_by_entries = has_led or (old.is_loaded and not may_snapshot)
        if new.applied < old.applied:
            does = f"had applied index {old.applied}, and goes back to {new.applied}"
            yield _finding("StateMachineOrder", WENT_BACK, note, does)
        elif is_by_entries and new.commit is not None and new.applied > new.commit:
            does = f"applies index {new.applied}, but its commit index is {new.commit}"
            yield _finding("APPLY-COMMITTED", BEYOND_COMMIT, note, does)


def _finding(rule: str, key: str, note: StateNote, does: str) -> RunFinding:
    text = f"server {note.server} {does}"
    return observed_finding(rule, key, Moment(note.t, note.line, note.server, text))
