"""Compares the records of two runs that should be the same.

A simulated run must repeat exactly, or a finding could be neither shortened nor replayed. So some
runs are made twice, and a replay is compared with its saved run.

A *record* is a recorded message, or the simulator's note of an event. Stacks are left out, since
any edit moves their lines. A *checkpoint* is a time, and a checksum of all records before it.
"""

import re
import zlib
from collections.abc import Iterable, Sequence
from itertools import zip_longest
from typing import NamedTuple

from msgspec import Struct

from model_check.world.runner.process import EndedRun
from raft_ref.support.text import shortened

_EVENTS = frozenset({"item", "event", "life", "state", "applied", "acknowledged"})
_TIME = re.compile(r'"t": ?([\d.e+]+)')
_MEANING = re.compile(r',"what":\{.*\}(?=\}$)')
"""Matches the last field of an event, which the checksums in saved runs do not include."""
_SHOWN = 70
"""The number of characters of a record that are shown around a difference."""

type Checkpoint = tuple[float, str]


class Record(NamedTuple):
    """A record with its time in milliseconds."""

    time: float
    text: str


class Difference(Struct, frozen=True, kw_only=True):
    """The first record in which two runs of one seed differ."""

    seed: int
    time: float
    """The time in milliseconds."""
    first: str
    """The part of the record that differs, in the first run."""
    second: str


def records_of(ended: EndedRun) -> list[Record]:
    """Return the records of a run, in the order of time."""
    notes = (f"{kind} {_MEANING.sub('', text)}" for kind, text in ended.noted if kind in _EVENTS)
    lines = [*ended.wire.read_text("utf-8", "replace").splitlines(), *notes]
    return sorted(map(_record, lines), key=lambda record: record.time)


def _record(text: str) -> Record:
    time = _TIME.search(text)
    return Record(float(time[1]) if time else 0, text)


def first_difference(
    seed: int, first: Sequence[Record], second: Sequence[Record]
) -> Difference | None:
    """Return the first difference between the records of two runs, if there is one."""
    ended = Record(float("inf"), "the run has ended")
    for one, other in zip_longest(first, second, fillvalue=ended):
        if one != other:
            pairs = enumerate(zip(one.text, other.text, strict=False))
            start = max(next((at for at, (a, b) in pairs if a != b), 0) - _SHOWN // 2, 0)
            texts = [
                "..." * bool(start) + shortened(it.text[start:], _SHOWN) for it in (one, other)
            ]
            time = min(one.time, other.time)
            return Difference(seed=seed, time=time, first=texts[0], second=texts[1])
    return None


def checkpoints(records: Sequence[Record], times: Iterable[float]) -> list[Checkpoint]:
    """Return a checkpoint for each distinct time, in order."""
    found = []
    checksum = 0
    position = 0
    for time in sorted({*times}):
        while position < len(records) and records[position].time < time:
            checksum = zlib.crc32(records[position].text.encode(), checksum)
            position += 1
        found.append((time, f"{checksum:08x}"))
    return found
