"""Finds the code whose changes of files a crash has undone, or that has got an error from a file.

If a finding in a simulated run needs a disk fault, `model_check.world.evidence` repeats the run
with the command prefix `REPORTING`. The servers then report each call on a file with its stack.
`file_clues` picks the calls to blame. Each `Clue` is a stack with words for the user, such as
"closed raft.log without a sync".
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from pathlib import PurePosixPath
from posixpath import dirname
from typing import Any

from msgspec import json

from model_check.findings.location import Clue
from model_check.findings.stall import PROGRESS
from model_check.world.judges.notes import EventNote, LossNote
from model_check.world.sources import RunFinding

REPORTING = "env", "RAFT_REF_FILE_CALLS=1"
DISK_CONDITIONS = frozenset({"lost write", "write error", "sync error", "read error"})
_CHANGE_WORDS = {"create": "created", "rename": "renamed a file to", "remove": "removed"}
_TIME_TO_SYNC = 0.01
"""The milliseconds after a change within which a crash may merely have preceded its sync."""


def file_clues(
    noted: Iterable[tuple[str, str]], finding: RunFinding, needs: Set[str], only: Set[str]
) -> list[Clue]:
    """Return the calls behind the errors and losses that ``finding`` ``needs``, of ``only`` some
    files if any are given. Errors lead, then its own server, the latest event, and lost data."""
    calls_of_life = defaultdict[str, list[Mapping[str, Any]]](list)
    found: list[tuple[Any, Clue]] = []
    # An interrupted write is mostly the loader's to repair. But these findings show no faulty step.
    is_only_clue = bool(only) and (finding.rule == PROGRESS or finding.server is None)
    for kind, text in noted:
        if kind == "file_call":
            call = json.decode(text)
            calls_of_life[call["server"]].append(call)
        elif kind == "event":
            event = json.decode(text, type=EventNote)
            calls = calls_of_life[str(event.server)]
            if event.what.kind == "restart" or event.t > finding.time:
                calls.clear()
            elif calls and event.what.error and needs & DISK_CONDITIONS - {"lost write"}:
                clue = Clue(calls[-1]["stack"], f"got {event.what.error}", is_of_error=True)
                found.append(((0, event.server != finding.server, -event.t), clue))
        elif kind == "loss" and "lost write" in needs:
            loss = json.decode(text, type=LossNote)
            if loss.t > finding.time or (only and loss.file not in only):
                continue
            for call, did in _unsynced(calls_of_life[str(loss.server)], loss):
                is_left = call["kind"] == "close" or loss.t - call["t"] > _TIME_TO_SYNC
                if is_left or is_only_clue:
                    age = call["t"] if loss.change else 0
                    order = 1, loss.server != finding.server, -loss.t, age
                    found.append((order, Clue(call["stack"], did)))
    return [clue for _, clue in sorted(found, key=lambda pair: pair[0])]


def _unsynced(
    calls: Sequence[Mapping[str, Any]], loss: LossNote
) -> Iterator[tuple[Mapping[str, Any], str]]:
    """Yield the last close and the first write of a file that has lost bytes, or the call for a
    lost change of its name, each with what it did; but no call after which a sync has begun."""
    name = loss.file
    change = loss.change
    # No call has the present name of a file whose directory was renamed since.
    parts = name, *map(str, PurePosixPath(name).parents)
    known = (
        it["file"] + name[len(part) :]
        for part in parts
        for it in calls
        if it["file"].endswith(f"/{part}")
    )
    path = next(known, name)
    # Walk back to the last sync, keeping the first write and the last call of each other kind.
    since = dict[str, Mapping[str, Any]]()
    for call in reversed(calls):
        kind = call["kind"].replace("truncate", "write")
        file = call["file"]
        if kind == "sync" and file == (dirname(path) if change else path):
            break
        if file == path and (kind == "write" or kind not in since):
            since[kind] = call
        if kind == "move" and not change and f"{path}/".startswith(f"{file}/"):
            path = call["earlier"] + path[len(file) :]
    if call_of_change := since.get(change):
        yield call_of_change, f"{_CHANGE_WORDS[change]} {name} without a sync of its directory"
    elif loss.size and "write" in since:
        if "close" in since:
            yield since["close"], f"closed {name} without a sync"
        size = loss.size
        lost = f"byte of {name} that was" if size == 1 else f"{size} bytes of {name} that were"
        yield since["write"], f"wrote the {lost} lost"
