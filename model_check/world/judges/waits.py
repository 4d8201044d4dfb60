"""Tells who waits for what in a *stall*, a simulated cluster that does not recover from its faults.

At the end of an explained run, the world notes each blocked goroutine with its stack, or for a
Linux program each blocked thread with its system call. Most of them are idle, as a listener is. A
wait counts only if it has lasted for most of the stall, and healthy clusters seldom have its like.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from msgspec import Struct, field, json

from model_check.findings.location import Clue
from model_check.output.rows import count
from model_check.world.judges.failures import own_frames
from model_check.world.judges.story import time_text
from model_check.world.sources import without_numbers

type Noted = Iterable[tuple[str, str]]
"""The kind and the text of each note of a run."""

_LEAST_SHARE = 0.5
"""The share of the fault-free phase for which a thread must have waited."""
_SHOWN_FRAMES = 3


class _Wait(Struct, kw_only=True):
    state: str = field(name="for")
    stack: str = ""
    lasted: int
    """In nanoseconds."""


class _WaitsNote(Struct, kw_only=True):
    t: float
    server: int
    waits: list[_Wait] | None


class StuckThreads(NamedTuple):
    """The goroutines or threads of one server that are blocked in the same place."""

    since: float
    """The time in milliseconds at which the first began to wait."""
    server: int
    state: str
    """A goroutine's state, such as ``chan send``, or a thread's system call with its object."""
    stack: str
    """Empty for the threads of a program."""
    number: int = 1

    def __str__(self) -> str:
        frames = own_frames(self.stack)[:_SHOWN_FRAMES]
        who = count(self.number, "goroutine" if self.stack else "thread")
        place = " < ".join(f"{frame.function} ({frame.place})" for frame in frames)
        where = f"{self.state} at {place}" if place else self.state
        return f"server {self.server}: {who} since {time_text(self.since)}, in {where}"

    @property
    def clue(self) -> Clue:
        """The call that has not returned."""
        reason = f"has been blocked at server {self.server} since {time_text(self.since)}"
        return Clue(self.stack, reason, is_of_wait=True)


def stuck_threads(noted: Noted, faults_end: float, healthy: Sequence[Noted]) -> list[StuckThreads]:
    """Return the threads of a stall that are stuck, the longest wait first. A place is left out if
    at least half of the ``healthy`` runs end with a thread there."""
    idle = Counter(place for run in healthy for place in {it for it, _, _ in _waits(run)})
    stuck = dict[tuple[int, str], StuckThreads]()
    for place, note, wait in sorted(_waits(noted), key=lambda it: -it[2].lasted):
        lasted = wait.lasted / 1e6
        if lasted >= _LEAST_SHARE * (note.t - faults_end) and 2 * idle[place] < len(healthy):
            first = StuckThreads(max(note.t - lasted, 0), note.server, wait.state, wait.stack, 0)
            earlier = stuck.get((note.server, place), first)
            stuck[note.server, place] = earlier._replace(number=earlier.number + 1)
    # Of two that began together, the one with more calls has started the other.
    return sorted(stuck.values(), key=lambda it: (it.since, -len(own_frames(it.stack))))


def _waits(noted: Noted) -> Iterator[tuple[str, _WaitsNote, _Wait]]:
    """Yield each wait in the user's code, after a text for its place that fits other runs, too."""
    for note in (json.decode(text, type=_WaitsNote) for kind, text in noted if kind == "waits"):
        for wait in note.waits or ():
            frames = own_frames(wait.stack)
            if frames or not wait.stack:
                place = " ".join([without_numbers(wait.state), *(it.place for it in frames)])
                yield place, note, wait
