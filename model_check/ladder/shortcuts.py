"""When a guided rung on an adapter takes `model_check.oracle.guided.shortcuts`."""

from __future__ import annotations

from collections.abc import Callable

from model_check.ladder.rungs import Rung
from model_check.ladder.subject import RungResult
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.foreign.finding import Finding


def repeats_whole_runs(rung: Rung) -> bool:
    """Shortcuts undo whatever fingerprints omit, such as a count of stale messages. So some rungs
    take none."""
    return bool(rung.strata) or (rung.depth != "quick" and rung.bounds.servers == 3)


def with_shortcuts(guided: Callable[..., RungResult[Finding]]) -> RungResult[Finding]:
    """The result of ``guided`` with shortcuts; without them, if they cause a failure.

    Raises:
        AdapterFailed: also if the failure does not recur. Fingerprints that omit something mislead
            the same search at the same request each time, so they do not explain it.
    """
    try:
        return guided(shortcuts=True)
    except AdapterFailed as failed:
        first = failed
    exact = guided(shortcuts=False)
    if exact.faults or exact.incomplete or not exact.size:
        return exact
    try:
        again = guided(shortcuts=True)
    except AdapterFailed as failed:
        if failed.request == first.request:
            return exact
    else:
        if again.faults or again.incomplete or not again.size:
            return again
    raise first
