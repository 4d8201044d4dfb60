"""Interrupts a command at its first report of progress."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from model_check.kernel.explore import Figures


@contextmanager
def interrupting(_starting: str) -> Iterator[Callable[[Figures], None]]:
    """In place of `live_progress`: an interrupt in every exploration, once it has begun."""
    yield interrupt


def interrupt(found: Figures) -> None:
    if found.depth > 1:
        raise KeyboardInterrupt
