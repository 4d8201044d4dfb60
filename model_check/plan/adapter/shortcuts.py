"""Decides when a search may restore the states of an adapter's servers by shortcuts.

A process cannot be put into an earlier state; it must be reset and given events again. A *shortcut*
is the shortest known sequence of events to a state with the same fingerprint, in place of the whole
run (`model_check.stepped.servers.shortcuts`). That is faster, but wrong if the fingerprint omits
part of the state, and the adapter then seems to fail.
"""

from collections.abc import Callable
from dataclasses import replace

from model_check.plan.results import SearchResult
from model_check.plan.search import LargeRuns, RandomRuns, SimulatedRuns
from model_check.stepped.confirming.determinism import (
    FEW_PROCESSES,
    NotRepeated,
    shown_nondeterminism,
)
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.process import AdapterFailed


def repeats_whole_runs(search: RandomRuns) -> bool:
    """Return whether ``search`` must take no shortcuts.

    Shortcuts lose whatever fingerprints omit, such as a count of stale messages. To find bugs in
    such state, large runs take none, nor do searches on three servers beyond ``--depth quick``.
    The replays of a simulation restore no state.
    """
    return isinstance(search, LargeRuns | SimulatedRuns) or (
        search.depth != "quick" and search.bounds.servers == 3
    )


def with_shortcuts(
    search: Callable[..., SearchResult[ReplayedViolation]],
) -> SearchResult[ReplayedViolation]:
    """Return the result of ``search`` with shortcuts, or without them if they make the adapter
    fail.

    If the search without shortcuts finds nothing, a third search takes them again. A failure at the
    same request shows that the shortcuts were to blame, since they mislead a search the same way
    each time.

    Raises:
        AdapterFailed: if the adapter fails without shortcuts, too, or fails unrepeatably.
    """
    try:
        return search(shortcuts=True)
    except AdapterFailed as failed:
        first_failure = failed
    if shown := shown_nondeterminism(first_failure, FEW_PROCESSES):
        raise shown
    exact = search(shortcuts=False)
    # Only a whole search without findings leaves open why the first one has failed.
    if exact.findings or exact.incomplete or not exact.size:
        return exact
    try:
        again = search(shortcuts=True)
    except AdapterFailed as failed:
        if failed.request == first_failure.request:
            return exact
    else:
        if again.findings or again.incomplete or not again.size:
            return again
    # The same shortcuts have not failed in the same way, so only nondeterminism explains it.
    if isinstance(first_failure, NotRepeated):
        raise replace(first_failure, is_certain=True)
    raise first_failure
