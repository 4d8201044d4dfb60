"""An event loop for tests whose clients and servers share one thread."""

import asyncio
import selectors


class _IdleSelector(selectors.DefaultSelector):
    idle_seconds = 0.0

    def select(self, timeout=None):
        ready = super().select(timeout)
        # A busy iteration counts a little, so that timers also fire in a loop that is never idle.
        self.idle_seconds += 1e-4 if ready or not timeout else timeout
        return ready


class IdleTimeLoop(asyncio.SelectorEventLoop):
    """A loop whose clock counts the time in which it has nothing to do.

    So work that is ready comes before a timeout, however slow the machine is.
    """

    def __init__(self):
        self._idle = _IdleSelector()
        super().__init__(self._idle)

    def time(self):
        return self._idle.idle_seconds


def run_in_idle_time(coroutine):
    """As `asyncio.run`, on an `IdleTimeLoop`."""
    with asyncio.Runner(loop_factory=IdleTimeLoop) as runner:
        return runner.run(coroutine)
