"""The lists, sets, hashes and sorted sets that a key of the replicated store may hold, as in Redis.

`operations` implements the Redis commands on them. Every Raft server must reach the same state, so
no order here depends on hashing.

Commands change a container in place. A snapshot has it as `Element`s, in an order that restores
everything on which a later command depends.
"""

from bisect import bisect_left, insort
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice, repeat
from typing import Any, ClassVar, Literal

type ContainerKind = Literal["list", "set", "hash", "zset"]

Element = tuple[bytes, bytes | float | None]
"""An item of a list or a set, a field with its value, or a member with its score."""


@dataclass(slots=True)
class ListValue:
    """A list."""

    kind: ClassVar[ContainerKind] = "list"
    content: deque[bytes] = field(default_factory=deque)

    def copy(self) -> ListValue:
        """An independent copy."""
        return ListValue(self.content.copy())

    def elements(self) -> Iterator[Element]:
        """Its items, from the left."""
        return zip(self.content, repeat(None))

    def extend(self, elements: Iterable[Element]) -> None:
        """Add items at the right."""
        self.content.extend(item for item, _ in elements)

    def between(self, start: int, stop: int) -> tuple[bytes, ...]:
        """A slice, which is reached from the nearer end."""
        length = len(self.content)
        if start <= length - stop:
            return tuple(islice(self.content, start, stop))
        return tuple(islice(reversed(self.content), length - stop, length - start))[::-1]


@dataclass(slots=True)
class HashValue:
    """A hash: fields with their values."""

    kind: ClassVar[ContainerKind] = "hash"
    content: dict[bytes, Any] = field(default_factory=dict)

    def copy(self) -> HashValue:
        """An independent copy."""
        return type(self)(self.content.copy())

    def elements(self) -> Iterator[Element]:
        """Its fields, in the order in which they were added."""
        return iter(self.content.items())

    def extend(self, elements: Iterable[Element]) -> None:
        """Set fields."""
        self.content.update(elements)

    def discard(self, name: bytes) -> None:
        """Remove a field, if it exists."""
        self.content.pop(name, None)


class SetValue(HashValue):
    """A set: fields without values. Unlike that of a `set`, its order is the same everywhere."""

    kind = "set"
    __slots__ = ()


@dataclass(slots=True)
class SortedSetValue:
    """A sorted set: members with their scores."""

    kind: ClassVar[ContainerKind] = "zset"
    content: dict[bytes, float] = field(default_factory=dict)
    ranked: list[tuple[float, bytes]] = field(default_factory=list)
    """The same, ascending."""

    def copy(self) -> SortedSetValue:
        """An independent copy."""
        return SortedSetValue(self.content.copy(), self.ranked.copy())

    def elements(self) -> Iterator[Element]:
        """Its members, ascending, so that `extend` only appends them."""
        return ((member, score) for score, member in self.ranked)

    def extend(self, elements: Iterable[tuple[bytes, Any]]) -> None:
        """Set the scores of members."""
        for member, given in elements:
            self.discard(member)
            self.content[member] = score = float(given)
            insort(self.ranked, (score, member))

    def discard(self, member: bytes) -> None:
        """Remove a member, if it exists."""
        score = self.content.pop(member, None)
        if score is not None:
            del self.ranked[bisect_left(self.ranked, (score, member))]

    def between(self, start: int, stop: int) -> tuple[bytes, ...]:
        """The members in a slice of the ranks."""
        return tuple(member for _, member in self.ranked[start:stop])


Container = ListValue | HashValue | SortedSetValue

type KeyContent = bytes | Container
"""The value of a key. A container in the store is never empty."""

CONTAINERS: Mapping[ContainerKind, type[Container]] = {
    each.kind: each for each in (ListValue, SetValue, HashValue, SortedSetValue)
}
