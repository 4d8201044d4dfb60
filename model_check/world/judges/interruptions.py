"""Finds the function whose work on files a crash has cut in two.

A server may need several calls to get from one valid state of its files to the next, as when it
replaces its log by a snapshot. If it makes them in the wrong order, a crash between two of them
leaves files that do not fit together, although each is synced.

The calls are those of the run without that crash, which is the same until then. An *operation* is
a series of calls that one goroutine makes without a break. The function to blame is the innermost
one that leads to both a change before the crash and a change after it.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from posixpath import basename
from typing import NamedTuple

from model_check.findings.location import Clue
from model_check.world.judges.failures import FRAME
from model_check.world.judges.file_calls import FileCall
from model_check.world.sources import without_numbers

_CHANGES = frozenset({"write", "truncate", "create", "rename", "remove"})
_BREAK = 0.05
"""The milliseconds between two calls, besides those of a sync, that end an operation."""


class Interruption(NamedTuple):
    """The function that a crash has interrupted, and the time at which its operation would end."""

    clue: Clue
    end: float


def interruption(calls: Iterable[FileCall], server: int, crash: float) -> Interruption | None:
    """Return what a crash of ``server`` at a time interrupts, given the ``calls`` without it."""
    own = [call for call in calls if call.server == server and call.stack]
    last = next((call for call in reversed(own) if call.t <= crash), None)
    if last is None:
        return None
    same_goroutine = [call for call in own if _goroutine(call) == _goroutine(last)]
    operation = next(it for it in _operations(same_goroutine) if any(last is call for call in it))
    changes = [call for call in operation if call.kind in _CHANGES]
    done = [call for call in changes if call.t <= crash]
    undone = changes[len(done) :]
    if not (done and undone):
        return None
    renamed = {call.detail: call.file for call in operation if call.kind == "move"}

    def differ(one: FileCall, other: FileCall) -> bool:
        return len({without_numbers(renamed.get(it.file, it.file)) for it in (one, other)}) > 1

    # Each kind of file has a helper of its own. The order among the kinds is their caller's.
    pairs = [(it, undone[0]) for it in done if differ(it, undone[0])][-1:]
    pairs += [(done[-1], it) for it in undone if differ(it, done[-1])][:1]
    stacks = {pair: _shared_stack(*pair) for pair in pairs or [(done[-1], undone[0])]}
    pair = max(stacks, key=lambda it: stacks[it].count("\n"))
    files = " and ".join(dict.fromkeys(basename(renamed.get(it.file, it.file)) for it in pair))
    reason = f"is cut off by a crash between its changes of {files}"
    return Interruption(Clue(stacks[pair], reason), operation[-1].t)


def _goroutine(call: FileCall) -> str:
    return call.stack.partition(" [")[0]


def _operations(calls: Sequence[FileCall]) -> list[list[FileCall]]:
    """Split the calls of a goroutine at its breaks."""
    operations = [[calls[0]]]
    half_of_sync = 0.0
    for previous, call in pairwise(calls):
        gap = call.t - previous.t
        # A sync is reported at its start and in its middle.
        if previous.kind == "sync":
            half_of_sync = gap
        elif gap > _BREAK + half_of_sync * (previous.kind == "synced"):
            operations.append([])
        operations[-1].append(call)
    return operations


def _shared_stack(first: FileCall, second: FileCall) -> str:
    """Return the stack of ``first`` from the innermost function that also leads to ``second``."""
    frames, others = ([*FRAME.finditer(call.stack)][::-1] for call in (first, second))
    start = 0
    for frame, other in zip(frames, others, strict=False):
        if frame["function"] != other["function"]:
            break
        start = frame.start()
        if frame["line"] != other["line"]:
            break
    return first.stack[start:]
