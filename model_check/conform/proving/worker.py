"""Proves one size of cluster in the user's Python, and writes the result to a file.

`raft_ref.entry.prover` calls `main` in a new process. All that the user's code prints is dropped. A
timer ends the process if a call of that code does not return, or if raft-ref itself is gone.
"""

import faulthandler
import json
import os
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict
from importlib import import_module
from pathlib import Path
from time import monotonic
from types import FrameType
from typing import Any, NoReturn

from model_check.conform.proving.messages import WorkerFailure, WorkerRequest, WorkerResult
from model_check.proof.adapter.result import CodeLine
from raft_ref.entry.definitions import is_library
from raft_ref.support.installation import how_to_add

_WATCH_SECONDS = 0.5


def main(fields: Mapping[str, Any]) -> NoReturn:
    """Answer the `WorkerRequest` with these ``fields``, and exit."""
    request = WorkerRequest(**fields)
    # The parent reads this stream only for the stack of a crash.
    crash_log = open(os.dup(2), "w", encoding="utf-8", errors="backslashreplace")  # noqa: SIM115
    faulthandler.enable(crash_log)
    from_parent = os.dup(0)
    for descriptor in (0, 1, 2):
        os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)

    def pause() -> None:
        Path(request.survey_file).touch()
        os.read(from_parent, 1)

    # A second thread could free the solver's objects while the solver runs, and corrupt its memory.
    signal.signal(signal.SIGALRM, _Watchdog(request).check)
    signal.setitimer(signal.ITIMER_REAL, _WATCH_SECONDS, _WATCH_SECONDS)
    try:
        _finish(request, _result(request, pause))
    finally:  # `_finish` never returns
        traceback.print_exc(file=crash_log)
        crash_log.flush()
        os._exit(1)


def _result(request: WorkerRequest, after_survey: Callable[[], None]) -> WorkerResult:
    try:
        import_module("z3")
        from model_check.proof.adapter.loading import NotAnAdapterServer
        from model_check.proof.adapter.prove import prove_sizes
    except ImportError as error:
        problem = f"the adapter's Python, {sys.executable}, cannot load the prover ({error})"
        return WorkerResult(unprovable=f"{problem}. Install it there: {how_to_add('proof')}")
    try:
        (proof,) = prove_sizes(
            request.arguments,
            [request.servers],
            request.options,
            constants=request.constants,
            after_survey=after_survey,
        )
    except NotAnAdapterServer as error:
        return WorkerResult(unprovable=f"cannot prove this adapter: {error}. Try raft-ref conform")
    except BaseException as error:  # the user's code may raise anything
        failure = WorkerFailure(
            reason=f"the prover has failed with {type(error).__name__}: {error}",
            remedy="The adapter starts in plain Python, so this may be a bug of raft-ref. Please "
            "report it with the details.",
            stack=_users_lines(traceback.walk_tb(error.__traceback__)),
            output=traceback.format_exc(),
        )
        return WorkerResult(failure=failure)
    return WorkerResult(proof=proof)


class _Watchdog:
    """Ends the process once its parent has ended, or one call of the user's code is too long."""

    def __init__(self, request: WorkerRequest) -> None:
        self._request = request
        self._parent = os.getppid()
        self._running: FrameType | None = None
        self._since = monotonic()

    def check(self, _: int, innermost: FrameType | None) -> None:
        """Handle the timer's signal, which has interrupted the frame ``innermost``."""
        if os.getppid() != self._parent:
            os._exit(1)
        stack = [*traceback.walk_stack(innermost)][::-1]
        outermost = next((frame for frame, _ in stack if _is_the_users(frame)), None)
        seconds = self._request.step_seconds
        if outermost is None or outermost is not self._running:
            self._running, self._since = outermost, monotonic()
        elif monotonic() - self._since >= seconds:
            failure = WorkerFailure(
                reason=f"a call of your code has not returned in {seconds:g} seconds",
                remedy="Let each event end, without waiting. If it is only slow, raise the step "
                "timeout.",
                stack=_users_lines(stack),
            )
            _finish(self._request, WorkerResult(failure=failure))


def _is_the_users(frame: FrameType) -> bool:
    file = frame.f_code.co_filename
    return not file.startswith("<") and not is_library(file)


def _users_lines(stack: Iterable[tuple[FrameType, int]]) -> tuple[CodeLine, ...]:
    return tuple(
        CodeLine(frame.f_code.co_filename, number or 0, frame.f_code.co_name)
        for frame, number in stack
        if _is_the_users(frame)
    )


def _finish(request: WorkerRequest, result: WorkerResult) -> NoReturn:
    """Write ``result``, and exit without waiting for the user's threads and exit handlers."""
    signal.signal(signal.SIGALRM, signal.SIG_IGN)
    Path(request.result_file).write_text(json.dumps(asdict(result), default=repr), "ascii")
    os._exit(0)
