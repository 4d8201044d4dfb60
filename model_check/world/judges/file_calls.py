"""Finds the code whose changes of files a crash has undone, or that has got an error from a file.

If a finding in a simulated run needs a disk fault, its calls on files tell whom to blame. The run
is repeated with the command prefix `REPORTING`, and the servers then report each call with its
stack. `file_clues` picks among them. Each `Clue` is a stack with words for the user, such as
"closed raft.log without a sync".
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from itertools import pairwise
from pathlib import PurePosixPath
from posixpath import basename, dirname

from msgspec import Struct, json

from model_check.findings.location import Clue
from model_check.findings.stall import PROGRESS
from model_check.world.judges.notes import EventNote, LossNote
from model_check.world.sources import RunFinding

REPORTING = "env", "RAFT_REF_FILE_CALLS=1"
DISK_CONDITIONS = frozenset({"lost write", "write error", "sync error", "read error"})
_CHANGE_WORDS = {"create": "created", "rename": "renamed a file to", "remove": "removed"}
_LAST_WORDS = {**_CHANGE_WORDS, "truncate": "truncated", "close": "closed"}
_OPERATIONS = r"(?i)(?:trunc|reset|clear|cut|compact|release|purge|roll|rotate|snap)[^.]*$"
"""Matches the names of functions that change several files of a store."""
_TIME_TO_SYNC = 0.01
"""The milliseconds after a change within which a crash may merely have preceded its sync."""
_TIME_TO_STOP = 5
"""The milliseconds after an error within which a server that stops has done so for that error."""


class FileCall(Struct, frozen=True, kw_only=True):
    """A call on a file, with its time in milliseconds."""

    t: float
    server: int
    kind: str
    """Such as ``write``, ``sync`` for the start of a sync, and ``synced`` for its effect. A write
    of clients' values also has a call ``values``. ``failed`` is any system call of a program."""
    file: str
    detail: str = ""
    """The earlier name for a ``move``, the ``values``, or the error if it has ``failed``."""
    stack: str = ""


_CALL = json.Decoder(FileCall, strict=False)  # the disk has the server's number as a text
_NOTES: dict[str, json.Decoder[EventNote] | json.Decoder[LossNote]] = {
    "event": json.Decoder(EventNote),
    "loss": json.Decoder(LossNote),
}


def file_calls(noted: Iterable[tuple[str, str]]) -> list[FileCall]:
    """Return the calls among the notes of a run."""
    return [_CALL.decode(text) for kind, text in noted if kind == "file_call"]


def file_clues(
    noted: Sequence[tuple[str, str]], finding: RunFinding, needs: Set[str], only: Set[str]
) -> list[Clue]:
    """Return the calls behind the errors and losses that ``finding`` ``needs``, of ``only`` some
    files if any are given. Errors lead, then its own server, the latest event, and lost data."""
    errors = _error_clues(noted, finding) if needs & DISK_CONDITIONS - {"lost write"} else []
    return errors + (_loss_clues(noted, finding, only) if "lost write" in needs else [])


def last_changes(noted: Sequence[tuple[str, str]], finding: RunFinding) -> list[Clue]:
    """Return the calls that have left the files from which the server of ``finding`` cannot start.
    Plain appends are the least likely to do that. A file that the error names comes first."""
    life_events = (it for it, _ in _with_calls(noted, finding.time) if it.server == finding.server)
    kinds = [(it.what.kind, it.t) for it in life_events if isinstance(it, EventNote)]
    # The starts that fail also close files.
    failed = (
        t for (kind, t), (after, _) in pairwise(kinds) if (kind, after) == ("restart", "exit")
    )
    end = next(failed, finding.time)
    own = (it for it in reversed(file_calls(noted)) if it.server == finding.server and it.t < end)
    calls = [it for it in own if it.kind in _LAST_WORDS]
    named = [it for it in calls if basename(it.file) in finding.summary.replace("/", " ").split()]
    for call in named or [it for it in calls if it.kind in ("truncate", "remove")]:
        did = f"{_LAST_WORDS[call.kind]} {basename(call.file)} before the crash"
        return [Clue(call.stack, did, operation=_OPERATIONS)]
    return []


def _with_calls(
    noted: Iterable[tuple[str, str]], until: float
) -> Iterator[tuple[EventNote | LossNote, Sequence[FileCall]]]:
    """Yield the events and losses up to a time, each with the calls of its server's life."""
    calls_of_life = defaultdict[int | None, list[FileCall]](list)
    for kind, text in noted:
        if kind == "file_call":
            call = _CALL.decode(text)
            calls_of_life[call.server].append(call)
        elif kind in _NOTES and (note := _NOTES[kind].decode(text)).t <= until:
            if isinstance(note, EventNote) and note.what.kind == "restart":
                calls_of_life[note.server].clear()
            yield note, calls_of_life[note.server]


def _error_clues(noted: Iterable[tuple[str, str]], finding: RunFinding) -> list[Clue]:
    """Return the calls that have got an error, unless their server has stopped for it in time."""
    errors = dict[FileCall, str]()
    for event, calls in _with_calls(noted, finding.time):
        if not (isinstance(event, EventNote) and calls):
            continue
        if event.what.error:
            errors[calls[-1]] = f"got {event.what.error}"
        elif event.what.kind in ("stop", "exit") and event.t < finding.time:
            handled = {call for call in calls if event.t - call.t < _TIME_TO_STOP}
            errors = {call: words for call, words in errors.items() if call not in handled}
    failed = sorted(errors, key=lambda call: (call.server != finding.server, -call.t))
    return [Clue(call.stack, errors[call], is_of_error=True) for call in failed]


def _loss_clues(
    noted: Iterable[tuple[str, str]], finding: RunFinding, only: Set[str]
) -> list[Clue]:
    """Return the calls whose changes a crash has undone."""
    found: list[tuple[tuple[bool, float, float], Clue]] = []
    # An interrupted write is mostly the loader's to repair. But these findings show no faulty step.
    is_only_clue = bool(only) and (finding.rule == PROGRESS or finding.server is None)
    for loss, calls in _with_calls(noted, finding.time):
        if not isinstance(loss, LossNote) or (only and loss.file not in only):
            continue
        for call, did in _unsynced(calls, loss):
            is_left = call.kind == "close" or loss.t - call.t > _TIME_TO_SYNC
            if is_left or is_only_clue:
                order = loss.server != finding.server, -loss.t, call.t if loss.change else 0
                found.append((order, Clue(call.stack, did)))
    return [clue for _, clue in sorted(found, key=lambda pair: pair[0])]


def _unsynced(calls: Sequence[FileCall], loss: LossNote) -> Iterator[tuple[FileCall, str]]:
    """Yield the last close and the first write of a file that has lost bytes, or the call for a
    lost change of its name, each with what it did; but no call after which a sync has begun."""
    name = loss.file
    change = loss.change
    # No call has the present name of a file whose directory was renamed since.
    parts = name, *map(str, PurePosixPath(name).parents)
    known = (
        it.file + name[len(part) :]
        for part in parts
        for it in calls
        if it.file.endswith(f"/{part}")
    )
    path = next(known, name)
    # Walk back to the last sync, keeping the first write and the last call of each other kind.
    since = dict[str, FileCall]()
    for call in reversed(calls):
        kind = call.kind.replace("truncate", "write")
        file = call.file
        if kind == "sync" and file == (dirname(path) if change else path):
            break
        if file == path and (kind == "write" or kind not in since):
            since[kind] = call
        if kind == "move" and not change and f"{path}/".startswith(f"{file}/"):
            path = call.detail + path[len(file) :]
    if call_of_change := since.get(change):
        yield call_of_change, f"{_CHANGE_WORDS[change]} {name} without a sync of its directory"
    elif loss.size and "write" in since:
        if "close" in since:
            yield since["close"], f"closed {name} without a sync"
        size = loss.size
        lost = f"byte of {name} that was" if size == 1 else f"{size} bytes of {name} that were"
        yield since["write"], f"wrote the {lost} lost"
