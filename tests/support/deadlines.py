"""Deadlines that come when a test says so."""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from model_check.support.deadline import Deadline


def out_of_time_when(phase: str, *, times: int = 1, late: float = 0.5) -> Deadline:
    """The time runs out as soon as a phase has begun whose name begins with ``phase``, the
    ``times``-th of them, and it is ``late`` seconds after the deadline then."""
    long_before = -1e5  # so that no real alarm, which is set by the time left, comes at random
    begun, now = 0, long_before

    def note(name: str) -> None:
        nonlocal begun, now
        begun += name.startswith(phase)
        now = long_before if begun < times else 1.0 + late

    return Deadline(1.0, started=0.0, clock=lambda: now, on_phase=note)


def use_deadline(monkeypatch, deadline: Deadline) -> None:
    """Give every command this deadline."""
    monkeypatch.setattr("model_check.cli.options.budget.Deadline", lambda *_, **__: deadline)


def interrupted_when(phase: str) -> Deadline:
    """Ctrl-C comes when a phase begins whose name begins with ``phase``."""

    def note(name: str) -> None:
        if name.startswith(phase):
            raise KeyboardInterrupt

    return Deadline(on_phase=note)


@contextmanager
def alarm_at_call(monkeypatch, start: Callable, calls: int) -> Iterator[Deadline]:
    """A deadline that passes this many calls of the checker's functions after the function
    ``start`` begins. Its signal comes at once, if it is enforced then."""
    now, left = 0.0, None

    def count(frame, event, _argument):
        nonlocal now, left
        if left is None and frame.f_code is start.__code__:
            left = calls
        if left and event == "call" and frame.f_globals["__name__"].startswith("model_check"):
            left -= 1
            if not left:
                now = 2000.0
                sys.setprofile(None)
                if callable(signal.getsignal(signal.SIGALRM)):
                    signal.raise_signal(signal.SIGALRM)

    monkeypatch.setattr(signal, "setitimer", lambda *_: None)
    handler = signal.signal(signal.SIGALRM, signal.SIG_IGN)
    sys.setprofile(count)
    try:
        yield Deadline(1000, clock=lambda: now)
    finally:
        sys.setprofile(None)
        signal.signal(signal.SIGALRM, handler)
