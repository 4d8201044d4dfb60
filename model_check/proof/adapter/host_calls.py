"""Follows the calls that the host makes of the user's code besides the events.

They are no steps of the proof. So each must be followed to its end, and must change nothing that a
step can read.
"""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

from model_check.proof.adapter.plain_data import require_json
from model_check.proof.interpreter.terms import TRUE
from model_check.proof.symbolic.branches import Snapshot, with_merged_paths
from model_check.proof.symbolic.execution import RUN, note_traceback
from model_check.proof.symbolic.heap import copy_described, described
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.paths import Path, Refused

_AT_THE_START = (
    *("state", "fingerprint", "sample_election_timeouts", "custom_events", "sole_voter_waits"),
    *("progress_capabilities", "features", "requires", "harmless_kinds", "left_out"),
    *("unconfirmed", "slow_part", "documented_promises"),
)
"""The methods that the host calls on a new server, besides ``provides``."""
_SETTINGS = ("fixed_servers", "quick_share", "failing_disk")
_REPORTS = ("applied", "redirect", "initial_snapshot", "write_answers")
_TIMER = "election_timer_was_reset"


def new_server(start: Callable[..., Any], node: int, nodes: Sequence[int], options: Any) -> Any:
    """Make a server on the current path."""
    RUN.is_starting = True
    try:
        return RUN.models.called(start, node, sequence([*nodes]), dict(options))
    finally:
        RUN.is_starting = False


def refusals_of_settings(settings: Any, nodes: Sequence[int], options: Any) -> list[Refused]:
    """The refusals of a function that `serve` has got for its settings."""

    def call() -> None:
        arguments = sequence([*nodes]), dict(options)
        with _declaring(*arguments):  # the host passes the same objects to the constructors
            _exactly(partial(RUN.models.called, settings, *arguments))

    return _refusals(RUN.paths(TRUE, call)) if callable(settings) else []


def refusals_of_first_servers(
    library: Mapping[str, Any], start: Callable[..., Any], options: Mapping[int, Any]
) -> list[Refused]:
    """The refusals of all that the request ``init`` runs. No server may have been made before,
    since a constructor could take another path the first time."""

    def first(node: int) -> object:
        server = new_server(start, node, [*options], options[node])
        description = described(server)
        with _declaring(server):
            _ask_for_declarations(library, server)
        return description

    RUN.scope = None
    paths = [path for node in options for path in RUN.paths(TRUE, partial(first, node))]
    if refusals := _refusals(paths):
        return refusals
    # The loggers are all that a constructor may change outside its server.
    loggers = _state_of_loggers()
    again, keeps_loggers = [], True
    for node in options:
        again += RUN.paths(TRUE, partial(first, node))
        keeps_loggers &= _state_of_loggers() == loggers
    if keeps_loggers and [it.value for it in again] == [it.value for it in paths]:
        return []
    what = "a constructor whose result depends on the servers that were made before"
    remedy = "Make a server from its number, its cluster and the options alone."
    return [Refused(what, remedy, next(iter(paths[0].places), None))]


def _refusals(paths: Sequence[Path]) -> list[Refused]:
    return [each.error for each in paths if isinstance(each.error, Refused)]


def _state_of_loggers() -> list[object]:
    loggers = logging.root, *logging.root.manager.loggerDict.values()
    return [(it.name, it.level, *it.handlers) for it in loggers if isinstance(it, logging.Logger)]


@contextmanager
def _declaring(*roots: object) -> Iterator[None]:
    """Within this, code must run to its end, and leave these objects as they are."""
    try:
        with Snapshot(*roots).only_read():
            yield
    except Exception as error:
        what = f"a {type(error).__name__} that may be raised while the adapter starts"
        RUN.refuse(what, "Let it raise nothing.", next(reversed(note_traceback(error)), None))


def _exactly(function: Callable[[], object]) -> None:
    """Call a function whose one answer in plain Python is taken for that of every process."""
    was_exact, RUN.path.is_exact = RUN.path.is_exact, True
    function()
    if not RUN.path.is_exact:
        RUN.refuse("a declaration that depends on a clock or on chance", "Return a constant.")
    RUN.path.is_exact = was_exact


def _ask_for_declarations(library: Mapping[str, Any], server: Any) -> None:
    def ask(name: str) -> None:
        RUN.models.called(getattr(server, name))

    for name in _AT_THE_START:
        if name in ("custom_events", "features", "harmless_kinds"):
            _exactly(partial(ask, name))
        else:
            with_merged_paths(partial(ask, name))
    for name in _SETTINGS:
        _exactly(partial(getattr, server, name))
    for name in library["_BASIC_EVENTS"]:
        _exactly(partial(RUN.models.called, server.provides, name))
    with RUN.plainly():
        marked = library["_marked_events"](type(server))
    for name in (*_REPORTS, _TIMER, *marked):
        _exactly(partial(library["_reports"], server, name))


def call_between_steps(
    library: Mapping[str, Any], server: Any, *, has_timer: bool, has_disk: bool
) -> None:
    """Make the calls that may follow any step, but for that of ``state``."""
    with Snapshot(server).only_read():
        if bool(library["_reports"](server, _TIMER)) != has_timer:
            RUN.refuse("a `provides` whose answer changes", "Let it depend only on the options.")
        if library["_failing_disk"](server) is not None and not has_disk:
            RUN.refuse("a `failing_disk` that the first server lacks", "Set it in the constructor.")
        require_json(copy_described(RUN.models.called(server.fingerprint)), "`fingerprint`")
    RUN.models.called(server.close)  # it may change the server, which is dropped then
