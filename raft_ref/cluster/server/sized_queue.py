"""A queue that knows the total size of its items, so that it can be bounded by memory.

A Raft server's `inbox` and `outbox` use it, since one message may hold a few bytes or many entries.
The caller gives each item's size, and decides what to drop.
"""

from collections import deque


class SizedQueue[T]:
    """Items in the order in which they were added."""

    def __init__(self) -> None:
        self._items: deque[tuple[T, int]] = deque()
        self.size = 0
        """The total of the items' sizes."""

    def __len__(self) -> int:
        return len(self._items)

    @property
    def next_size(self) -> int:
        """The size of the oldest item. There must be one."""
        return self._items[0][1]

    @property
    def latest(self) -> T | None:
        """The newest item; None if the queue is empty."""
        return self._items[-1][0] if self._items else None

    def put(self, item: T, size: int) -> None:
        """Add an item."""
        self._items.append((item, size))
        self.size += size

    def take(self) -> T:
        """Remove and return the oldest item. There must be one."""
        item, size = self._items.popleft()
        self.size -= size
        return item

    def drop_latest(self) -> None:
        """Remove the newest item. There must be one."""
        _, size = self._items.pop()
        self.size -= size
