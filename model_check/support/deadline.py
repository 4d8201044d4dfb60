"""Deadlines: a time budget for a whole command, whatever it is doing when the time is up.

A command creates one `Deadline` and passes it to everything that may take long. Time is wall-clock
time. The message of the exception names the phase that was interrupted. Loops call
`Deadline.check`; code that cannot is interrupted by a signal (`enforced`). Both raise `OutOfTime`,
which is a `KeyboardInterrupt`: code that handles Ctrl-C also handles a deadline.
"""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from math import inf
from threading import current_thread, main_thread
from time import monotonic
from types import FrameType

from model_check.support.stop_reason import StopReason

INTERRUPT = StopReason("interrupt", "an interrupt")
"""The reason to give for an interrupt without a message, such as Ctrl-C."""

COMPILING = "compiling the engine (only once, about half a minute)"
"""The name of a phase that takes long and reports no progress."""
RESUMING = "reading the checkpoint"
"""The name of the phase that restores a checkpoint. It, too, reports no progress."""

GRACE = 0.5
"""Seconds that loops have to notice a deadline before a signal interrupts them."""
REPEAT = 2.0
"""Seconds until the signal is repeated: an exception raised in a destructor is lost."""
RECHECK = 0.25
"""Seconds between two signals while work that must be finished is going on."""

REPLAY_GRACE = 1.0
"""Seconds after a deadline in which a finding may still be replayed, since only then it counts."""
OVERTIME = 0.05
"""The share of a budget by which saving and locating the findings may exceed it."""

_INTERRUPTS = [each for each in signal.Signals if each.name in ("SIGINT", "SIGTERM", "SIGALRM")]
"""The signals that `interrupts_deferred` delays, as far as this platform has them."""


class OutOfTime(KeyboardInterrupt):
    """A deadline has passed. The message is the reason, as in "stopped by ...".

    It is a `KeyboardInterrupt`, so that no ``except Exception`` catches it.
    """


class Deadline:
    """The end of a time budget that several phases of work share.

    After an interrupt (`interrupted`), the deadline counts as passed, so that no later phase
    begins.
    """

    def __init__(
        self,
        seconds: float | None = None,
        *,
        started: float | None = None,
        clock: Callable[[], float] = monotonic,
        on_phase: Callable[[str], None] = lambda phase: None,
    ) -> None:
        """The deadline is ``seconds`` after ``started``, a time of ``clock`` that is now by
        default; it never passes if ``seconds`` is None. ``on_phase`` is called with the name of
        each phase that begins."""
        self.seconds = seconds
        self._clock = clock
        self._on_phase = on_phase
        self._started = clock() if started is None else started
        self._phases: list[str] = []
        self._extra: list[float] = []
        """The seconds after the deadline that each enclosing `finishing` allows."""
        self.spared = 0.0
        """The seconds by which `sparing` has brought the deadline forward."""
        self.finished_count = 0
        """The number of `finishing` contexts that have ended."""
        self.ended: str | None = None
        """Why some of the work was ended early, as in "stopped by ..."; None if none was."""

    @property
    def left(self) -> float | None:
        """The seconds that are left, at least 0; None if there is no limit."""
        if self.seconds is None:
            return None
        return max(0.0, self._started + self.seconds - self._clock())

    def with_overtime(self) -> Deadline:
        """Return a deadline that is later by `OVERTIME`, and that no earlier interrupt ends."""
        seconds = self.seconds and self.seconds * (1 + OVERTIME)
        return Deadline(seconds, started=self._started, clock=self._clock)

    def check(self, spare: float = 0.0) -> None:
        """Return if more than ``spare`` seconds are left and there was no interrupt.

        Raises:
            OutOfTime: otherwise, unless the current work must be finished (`finishing`).
        """
        extra = max(self._extra) if self._extra else None
        if extra is None and self.ended is not None:
            raise OutOfTime(self.ended)
        if self.seconds is None:
            return
        over = self._clock() - self._started - self.seconds
        if over >= (-max(spare, self.spared) if extra is None else extra):
            phase = f", while {': '.join(self._phases)}" if self._phases else ""
            raise OutOfTime(StopReason("time", f"the budget of {self.seconds:g} seconds{phase}"))

    def interrupted(self, interrupt: KeyboardInterrupt) -> str:
        """Record that ``interrupt`` ended some of the work, so that no further work begins.

        Returns the reason to report, which is that of the first interrupt.
        """
        typed = (reason for reason in interrupt.args if isinstance(reason, StopReason))
        self.ended = self.ended or next(typed, str(interrupt)) or INTERRUPT
        return self.ended

    @contextmanager
    def interruptible(self) -> Iterator[None]:
        """Work that an interrupt or the deadline ends without an exception; see `interrupted`."""
        try:
            yield
        except KeyboardInterrupt as interrupt:
            self.interrupted(interrupt)

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """A phase of work. An `OutOfTime` raised in it says "while" and ``name``.

        Raises:
            OutOfTime: at once, if `check` does.
        """
        self._phases.append(name)
        try:
            self.check()
            self._on_phase(name)
            yield
        finally:
            self._phases.pop()

    @contextmanager
    def sparing(self, seconds: float) -> Iterator[None]:
        """A context in which the deadline is ``seconds`` earlier, to reserve time for later
        work."""
        before, self.spared = self.spared, max(self.spared, seconds)
        try:
            yield
        finally:
            self.spared = before

    @contextmanager
    def finishing(self, extra: float = inf) -> Iterator[None]:
        """Short work that may exceed the deadline by ``extra`` seconds, even after an interrupt.

        For work without which a finding would be lost.
        """
        self._extra.append(extra)
        try:
            yield
        finally:
            self._extra.pop()
            self.finished_count += 1


class _Confinement:
    """The handler of Ctrl-C and SIGTERM in `interrupts_confined`."""

    def __init__(self) -> None:
        self.is_open = False
        """Whether the present work may be interrupted."""
        self.interrupted_at: float | None = None

    def __call__(self, _signal: int, _frame: FrameType | None) -> None:
        earlier = self.interrupted_at
        # A wrapper that passes on the terminal's signal makes it come twice.
        if earlier is not None and monotonic() - earlier < REPEAT:
            return
        self.interrupted_at = monotonic()
        if self.is_open or earlier is not None:
            raise KeyboardInterrupt


@contextmanager
def interrupts_confined() -> Iterator[None]:
    """Let Ctrl-C and SIGTERM end only work in `enforced`: the present one, and each later one at
    its start. The code between such work can then hand on its findings undisturbed.

    If another interrupt comes `REPEAT` seconds later, it ends any work.
    """
    if current_thread() is not main_thread():
        yield
        return
    confinement = _Confinement()
    handlers = {it: signal.signal(it, confinement) for it in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)


@contextmanager
def _open_to_interrupts() -> Iterator[None]:
    confinement = signal.getsignal(signal.SIGINT)
    if not (isinstance(confinement, _Confinement) and current_thread() is main_thread()):
        yield
        return
    was_open = confinement.is_open
    try:
        confinement.is_open = True
        if confinement.interrupted_at is not None:
            raise KeyboardInterrupt
        yield
    finally:
        confinement.is_open = was_open


@contextmanager
def enforced(deadline: Deadline | None) -> Iterator[None]:
    """Interrupt the main thread by a signal if it does not notice the deadline.

    Has no effect in another thread, or on a system without interval timers.

    Raises:
        OutOfTime: at any point, soon after the deadline.
        KeyboardInterrupt: at once, after an interrupt in `interrupts_confined`.
    """
    with _alarm_after(deadline), _open_to_interrupts():
        yield


@contextmanager
def _alarm_after(deadline: Deadline | None) -> Iterator[None]:
    left = None if deadline is None else deadline.left
    has_timer = current_thread() is main_thread() and hasattr(signal, "setitimer")
    if deadline is None or left is None or not has_timer:
        yield
        return

    is_winding_up = False
    finished_before = deadline.finished_count

    def on_alarm(_signal: int, _frame: FrameType | None) -> None:
        nonlocal is_winding_up
        signal.setitimer(signal.ITIMER_REAL, REPEAT)
        try:
            deadline.check()
        except OutOfTime:
            has_results = deadline.ended is not None or deadline.finished_count > finished_before
            if is_winding_up or not has_results:
                raise
            # The work has noticed, or has a finding to hand on. An exception now would lose that.
            is_winding_up = True
        else:
            is_winding_up = False  # the results of `finishing` must be collected too
            signal.setitimer(signal.ITIMER_REAL, RECHECK)

    def on_unraisable(lost: sys.UnraisableHookArgs) -> None:
        # A signal during a garbage collection is handled in a destructor. Python would print the
        # traceback, although nothing is wrong: the signal is repeated.
        if not isinstance(lost.exc_value, OutOfTime):
            print_unraisable(lost)

    print_unraisable, sys.unraisablehook = sys.unraisablehook, on_unraisable
    handler = signal.signal(signal.SIGALRM, on_alarm)
    signal.setitimer(signal.ITIMER_REAL, max(left - deadline.spared, 0) + GRACE)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, handler)
        sys.unraisablehook = print_unraisable


@contextmanager
def interrupts_deferred() -> Iterator[None]:
    """Handle Ctrl-C, SIGTERM and the signal of `enforced` only when the context ends.

    For short calls into libraries that an exception at an arbitrary point would corrupt. Has no
    effect in another thread, which signals do not interrupt.
    """
    if current_thread() is not main_thread():
        yield
        return
    arrived: dict[int, None] = {}
    handlers = {
        number: signal.signal(number, lambda number, _frame: arrived.setdefault(number))
        for number in _INTERRUPTS
    }
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        for each in arrived:
            signal.raise_signal(each)
