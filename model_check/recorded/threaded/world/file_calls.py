"""Finds the code whose changes of files a crash has undone, or that has got an error from a file.

With `REPORTING`, the servers of a run report each call on a file with its stack.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from pathlib import PurePosixPath
from posixpath import dirname
from typing import Any

from msgspec import json

from model_check.findings.location import Clue
from model_check.findings.stall import PROGRESS
from model_check.recorded.threaded.sources import RunFinding

REPORTING = "env", "RAFT_REF_FILE_CALLS=1"
DISK_CONDITIONS = frozenset({"lost write", "write error", "sync error", "read error"})
_LOSS = re.compile(r"(\d+) unsynced bytes? of (\S+)|the (creat|remov|renam)\w+ (?:of|to) (\S+)")
_ERROR = re.compile(r"gets (E[A-Z]+ from [^,]*)")
_TIME_TO_SYNC = 0.01
"""The milliseconds after a change within which a crash may merely have preceded its sync."""


def file_clues(
    noted: Iterable[tuple[str, str]], finding: RunFinding, needs: Set[str], only: Set[str]
) -> list[Clue]:
    """Return the calls behind the errors and losses that ``finding`` ``needs``, of ``only`` some
    files if any are given. Errors lead, then its own server, the latest event, and lost data."""
    lives, found = dict[str, list[Mapping[str, Any]]](), list[tuple[Any, Clue]]()
    # An interrupted write is mostly the loader's to repair. But these findings show no faulty step.
    is_only_clue = bool(only) and (finding.rule == PROGRESS or finding.server is None)
    for kind, note in ((k, json.decode(it)) for k, it in noted if k in ("file_call", "event")):
        calls, text = lives.setdefault(str(note.get("server")), []), note.get("text", "")
        order = note.get("server") != finding.server, -note["t"]
        if kind == "file_call":
            calls.append(note)
        elif text.endswith(" restarts") or note["t"] > finding.time:
            calls.clear()
        elif calls and (error := _ERROR.search(text)) and needs & DISK_CONDITIONS - {"lost write"}:
            found.append(((0, order), Clue(calls[-1]["stack"], f"got {error[1]}", True)))
        for size, file, change, name in _LOSS.findall(text) if "lost write" in needs else ():
            for call, did in _unsynced(calls, file or name, size, change):
                is_left = call["kind"] == "close" or note["t"] - call["t"] > _TIME_TO_SYNC
                if (is_left or is_only_clue) and (not only or (file or name) in only):
                    age = call["t"] if change else 0
                    found.append(((1, order, age), Clue(call["stack"], did)))
    return [clue for _, clue in sorted(found, key=lambda pair: pair[0])]


def _unsynced(
    calls: Sequence[Mapping[str, Any]], name: str, size: str, change: str
) -> Iterator[tuple[Mapping[str, Any], str]]:
    """Yield the last close and the first write of a file that has lost ``size`` bytes, or the call
    for its lost ``change``, each with what it did; but no call after which a sync has begun."""
    # No call has the present name of a file whose directory was renamed since.
    parts = name, *map(str, PurePosixPath(name).parents)
    known = (
        it["file"] + name[len(part) :]
        for part in parts
        for it in calls
        if it["file"].endswith(f"/{part}")
    )
    path = next(known, name)
    since = dict[str, Mapping[str, Any]]()
    for call in reversed(calls):
        kind, file = call["kind"].replace("truncate", "write"), call["file"]
        if kind == "sync" and file == (dirname(path) if change else path):
            break
        if file == path and (kind == "write" or kind not in since):
            since[kind] = call
        if kind == "move" and not change and f"{path}/".startswith(f"{file}/"):
            path = call["earlier"] + path[len(file) :]
    if call_of_change := since.get(f"{change}e"):
        did = "renamed a file to" if change == "renam" else f"{change}ed"
        yield call_of_change, f"{did} {name} without a sync of its directory"
    elif size and "write" in since:
        if "close" in since:
            yield since["close"], f"closed {name} without a sync"
        lost = f"byte of {name} that was" if size == "1" else f"{size} bytes of {name} that were"
        yield since["write"], f"wrote the {lost} lost"
