"""Frees the memory of finished searches.

A search leaves reference cycles that hold all its runs. They have survived into the oldest
generation, which Python almost never collects at the threshold that a check sets for speed.
"""

from __future__ import annotations

import gc
import sys

MOST_GROWTH = 150_000
"""The number of new memory blocks, about 12 MiB, that is worth a full collection."""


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
