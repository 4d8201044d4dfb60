"""Controls Python's garbage collector, which is slow in a process that keeps millions of objects.

`without_garbage_collection` suspends it, and `collect_garbage_rarely` raises its threshold. A
search leaves reference cycles that hold all its runs, and at that threshold Python almost never
collects them. So `COLLECTOR` frees them between searches.
"""

import gc
import sys
from collections.abc import Iterator
from contextlib import contextmanager

MOST_GROWTH = 150_000
"""The number of new memory blocks, about 12 MiB, that is worth a full collection."""


@contextmanager
def without_garbage_collection() -> Iterator[None]:
    """Suspend the collector, which would traverse all states or operations again and again."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def collect_garbage_rarely() -> None:
    """Make garbage collections rare. In a process that keeps many runs, the default rate costs a
    tenth of the time."""
    gc.set_threshold(100_000)


class GrowthCollector:
    """Collects garbage only if the heap has grown, so that short searches do not pay for it."""

    def __init__(self) -> None:
        self._least = sys.maxsize
        """The least number of blocks that was seen since the last collection."""

    def collect_if_grown(self) -> None:
        """Run a full collection if the heap has grown by `MOST_GROWTH`."""
        blocks = sys.getallocatedblocks()
        self._least = min(self._least, blocks)
        if blocks - self._least > MOST_GROWTH:
            gc.collect()
            self._least = sys.getallocatedblocks()


COLLECTOR = GrowthCollector()
"""The collector of this process."""
