"""Compares a server's asynchronous disk before and after a step, for the rules on durability.

Such a disk has a durable state and a queue of outstanding writes, each with the messages that wait
for it (`raft_ref.disk`). The rules need to know which messages a step has released, and which new
states it asks to store. Hundreds of writes may be outstanding, so only the difference is looked at.
"""

from collections.abc import Iterable, Iterator
from itertools import chain, compress
from operator import attrgetter, not_

from raft_ref.disk import AsyncDisk, Write
from raft_ref.messages import Message
from raft_ref.types import PersistentState
from spec.observation.sequences import common_length

_MESSAGES = attrgetter("messages")
_STATE = attrgetter("persistent")


def no_longer_waiting(
    before: tuple[Write, ...],
    made: list[tuple[Message, PersistentState]],
    after: tuple[Write, ...],
) -> list[tuple[Message, PersistentState]]:
    """The messages of the writes ``before`` a step, and those ``made`` in it, that are in none of
    the writes ``after`` it. An equal message may still be in one; see `is_waiting`."""
    # Completed writes leave the front of the queue. The ``kept`` ones after them are unchanged, so
    # only the others are compared, by the identity of their messages.
    completed = max(len(before) - len(after), 0)
    kept = common_length(before[completed:], after)
    waits = {*map(id, _messages_of(after[kept:]))}.__contains__
    earlier = [
        (message, write.persistent)
        for write in before[:completed] + before[completed + kept :]
        for message in compress(write.messages, map(not_, map(waits, map(id, write.messages))))
    ]
    return earlier + [each for each in made if not waits(id(each[0]))]


def released_from(
    writes: tuple[Write, ...], released: frozenset[Message]
) -> list[tuple[Message, PersistentState]]:
    """The ``released`` messages that waited for ``writes``, each with the state of its write.

    One write may store several steps. If it has reached a later term than a message, its log need
    not be the log that the message speaks of. An earlier copy of the message is then judged alone.
    """
    found: list[tuple[Message, PersistentState]] = []
    seen: set[Message] = set()
    for write in writes:
        for message in filter(released.__contains__, write.messages):
            if write.persistent.current_term <= message.term or message not in seen:
                found.append((message, write.persistent))
                seen.add(message)
    return found


def is_waiting(message: Message, disk: AsyncDisk) -> bool:
    """Whether ``message`` waits for a write."""
    return message in _messages_of(disk.writes)


def stages(disk: AsyncDisk) -> tuple[PersistentState, ...]:
    """The durable state, and those that will replace it in turn."""
    return disk.durable, *map(_STATE, disk.writes)


def new_stages(
    before: tuple[PersistentState, ...], after: tuple[PersistentState, ...]
) -> list[tuple[PersistentState, PersistentState]]:
    """The `stages` after a step, each behind the one that it replaces, without the first ones that
    are unchanged."""
    kept = common_length(before[max(len(before) - len(after), 0) :], after)
    return [*zip((before[0], *after)[kept:], after[kept:], strict=False)]


def _messages_of(writes: Iterable[Write]) -> Iterator[Message]:
    return chain.from_iterable(map(_MESSAGES, writes))
