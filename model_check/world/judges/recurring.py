"""Finds the errors that keep coming back in a *stall*, a simulated cluster that does not recover.

An error is a reply that one server gives another, a failed system call of a Linux program, or a
line of a server's output. Errors are of one *kind* if they differ only in numbers. A kind counts if
it still recurs late in the stall, and healthy clusters do not have it after their faults.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from pathlib import PurePosixPath
from typing import NamedTuple

from msgspec import json

from model_check.world.judges.output import PrintedLine, is_complaint
from model_check.world.judges.story import time_text
from model_check.world.sources import without_numbers
from raft_ref.support.text import abridged

_LEAST_REPETITIONS = 3
"""The least number of errors of a kind in the second half of the stall."""
_LONGEST_TEXT = 160
_DATA_DIRECTORY = PurePosixPath("/raft-ref/data")
"""The directory that the world gives each server for its files."""
_NOT_FOUND = "no such file or directory", "not a directory"


class ServerError(NamedTuple):
    """An error with its time in milliseconds."""

    time: float
    server: int
    text: str
    """The words that follow the server's name, such as ``prints: no such snapshot``."""
    is_complaint: bool = True
    """False for a printed line that does not look like an error."""

    @property
    def kind(self) -> str:
        """The text without its numbers."""
        return without_numbers(self.text)

    def __str__(self) -> str:
        return f"server {self.server} {abridged(self.text, _LONGEST_TEXT)}"


def errors_in(
    noted: Iterable[tuple[str, str]], printed: Iterable[PrintedLine] = (), named: str = ""
) -> Iterator[ServerError]:
    """Yield the failed requests and system calls among the notes, and all ``printed`` lines.

    Imports, loaders and printers of backtraces look for many files in vain. So a missing file
    counts only if it lies where the servers keep their state, or is ``named`` in that text.
    """
    stores = {_DATA_DIRECTORY}
    for kind, text in noted:
        if kind == "failed_request":
            note = json.decode(text)
            words = f"answers {note['method']} of server {note['sender']} with: {note['error']}"
            yield ServerError(note["t"], note["server"], words)
        elif kind == "file_call":
            note = json.decode(text)
            if note["kind"] == "synced":
                stores.add(PurePosixPath(note["file"]).parent)
            elif note["kind"] == "failed" and not _is_search(note, stores, named):
                words = f"fails in {note['file']}: {note['detail']}"
                yield ServerError(note["t"], int(note["server"]), words)
    for line in printed:
        yield ServerError(line.time, line.server, f"prints: {line.text}", is_complaint(line.text))


def _is_search(failed: Mapping[str, str], stores: Set[PurePosixPath], named: str) -> bool:
    """Return whether a ``failed`` call has only looked for a file that does not matter."""
    call, _, subject = failed["file"].partition(" on ")
    path = PurePosixPath(subject)
    if not (call.startswith("readlink") or failed["detail"] in _NOT_FOUND):
        return False
    is_stored = _DATA_DIRECTORY in path.parents or path.parent in stores
    return not (is_stored or path.name in re.findall(r"[\w.-]*\w", named))


def recurring_errors(
    errors: Iterable[ServerError],
    faults_end: float,
    end: float,
    healthy: Sequence[Iterable[ServerError]],
) -> list[str]:
    """Return the words for each kind of the ``errors`` that recurs until the ``end`` of a stall,
    but is in less than half of the ``healthy`` runs. Complaints lead, and then the oldest."""
    usual = Counter(kind for run in healthy for kind in {error.kind for error in run})
    by_kind = defaultdict[tuple[int, str], list[ServerError]](list)
    for error in sorted(errors):
        if 2 * usual[error.kind] < max(len(healthy), 1):
            by_kind[error.server, error.kind].append(error)
    middle = (faults_end + end) / 2
    recurring = dict[str, list[ServerError]]()
    for (_, kind), own in by_kind.items():
        if sum(error.time > middle for error in own) >= _LEAST_REPETITIONS:
            recurring.setdefault(kind, own)
    ordered = sorted(recurring.values(), key=lambda own: not own[0].is_complaint)
    return [f"since {time_text(own[0].time)}, {own[-1]}" for own in ordered]
