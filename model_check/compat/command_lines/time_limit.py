"""The time limit of ``--max-seconds``, which counted less than ``--budget`` does."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from model_check.kernel.deadline import Deadline

_PREPARING = (
    "starting the adapter",
    "reading the trace",
    "reading the history",
    "writing the obligations",
    "writing the state graph",
)
"""The phases that have no limit. The time counts from their end, so there is always a report."""
_FOLLOWING = (
    "checking the rules on the learnt steps",
    "confirming what was",
    "looking for a run",
    "looking for runs",
)
"""How the phases begin that follow an exploration of an adapter. Each has the whole time."""


class SearchDeadline(Deadline):
    """A deadline that limits each search, and not the work before it."""

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """A phase of work, which may start the time anew."""
        if name.startswith(_FOLLOWING):
            self._started = self._clock()
        seconds, is_preparing = self.seconds, name in _PREPARING
        self.seconds = None if is_preparing else seconds
        try:
            with super().phase(name):
                yield
        finally:
            if is_preparing:
                self.seconds, self._started = seconds, self._clock()
