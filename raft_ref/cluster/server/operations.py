"""Implements the Redis commands of the replicated key-value store, such as ``SET`` and ``RPUSH``.

`state_machine` calls `execute` for each committed command, as a tuple of byte strings, its *words*.
The replies are those of Redis. Sessions, which are not about the store, are handled there.

The result of a command depends only on the store. So ``SPOP``, which is random in Redis, takes the
member that was added last. A command that fails changes nothing.
"""

from collections.abc import Callable, Iterable, Mapping, MutableMapping
from functools import partial
from typing import NamedTuple, cast

from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.containers import (
    Container,
    Element,
    HashValue,
    KeyContent,
    ListValue,
    SetValue,
    SortedSetValue,
)
from raft_ref.cluster.server.numbers import (
    AS_REDIS,
    BEFORE_PROTOCOL_10,
    INTEGERS,
    NO_INTEGER,
    NumberRules,
)
from raft_ref.cluster.server.overlay import Overlay
from raft_ref.cluster.server.replies import (
    MAX_ITEMS,
    MAX_ITEMS_SIZE,
    Count,
    Done,
    Failed,
    Items,
    Reply,
    Value,
)

Store = MutableMapping[bytes, KeyContent]

MAX_COMMAND_WORDS = 1000

NOOP = (b"RAFT.NOOP",)

DONE = Done()

_WRONG_TYPE = Failed("WRONGTYPE", "Operation against a key holding the wrong kind of value")
_TOO_LONG = Failed(
    "ERR", f"a reply has at most {MAX_ITEMS} items and {MAX_ITEMS_SIZE} bytes: ask for fewer"
)


class _WrongType(Exception):
    """A key holds another kind of value than the command is for."""


class StoreOperation(NamedTuple):
    """A command."""

    words: range
    """How many it may have, including its name."""
    function: Callable[[Store, Words], Reply]
    is_query: bool = False
    """Whether it changes nothing, so that it needs no entry in the log."""

    def apply(self, store: Store, words: Words) -> Reply:
        """The reply to a command with a valid number of words."""
        try:
            return self.function(store, words)
        except _WrongType:
            return _WRONG_TYPE


def execute(store: Store, words: Words) -> Reply:
    """The reply to a command that `state_machine.refusal` accepts, and that is in `OPERATIONS`."""
    return OPERATIONS[words[0].upper()].apply(store, words)


def is_query(name: bytes) -> bool:
    """Whether the command with this name only reads."""
    operation = OPERATIONS.get(name.upper())
    return operation is not None and operation.is_query


def _items(found: tuple[bytes | None, ...]) -> Reply:
    return Items(found) if sum(map(len, filter(None, found))) <= MAX_ITEMS_SIZE else _TOO_LONG


# --- keys and strings ----------------------------------------------------------------------------


def _string(store: Store, key: bytes) -> bytes | None:
    found = store.get(key)
    if found is None or isinstance(found, bytes):
        return found
    raise _WrongType


def _get(store: Store, words: Words) -> Reply:
    return Value(_string(store, words[1]))


def _get_many(store: Store, words: Words) -> Reply:
    found = map(store.get, words[1:])
    return _items(tuple(each if isinstance(each, bytes) else None for each in found))


def _set(store: Store, words: Words) -> Reply:
    store[words[1]] = words[2]
    return DONE


def _set_many(store: Store, words: Words) -> Reply:
    store.update(zip(words[1::2], words[2::2], strict=True))
    return DONE


def _exists(store: Store, words: Words) -> Reply:
    return Count(sum(key in store for key in words[1:]))


def _delete(store: Store, words: Words) -> Reply:
    return Count(sum(store.pop(key, None) is not None for key in words[1:]))


def _increment(rules: NumberRules, store: Store, words: Words) -> Reply:
    added = rules.integer(words[2]) if len(words) > 2 else 1
    if added is None:
        return NO_INTEGER
    stored = _string(store, words[1])
    number = 0 if stored is None else rules.integer(stored)
    if number is None:
        return NO_INTEGER
    if number + added not in INTEGERS:
        return rules.overflow
    store[words[1]] = str(number + added).encode()
    return Count(number + added)


def _compare_and_set(store: Store, words: Words) -> Reply:
    _, key, old, new = words
    if _string(store, key) != old:
        return Count(0)
    store[key] = new
    return Count(1)


def _noop(_store: Store, _words: Words) -> Reply:
    return DONE


# --- containers ----------------------------------------------------------------------------------


def _found[C: Container](store: Store, key: bytes, kind: type[C]) -> C:
    """The container at a key; an empty one if the key does not exist."""
    found = store.get(key)
    if found is None:
        return kind()
    if type(found) is not kind:
        raise _WrongType
    return found


def _changing[C: Container](
    kind: type[C], change: Callable[[C, Words], Reply]
) -> Callable[[Store, Words], Reply]:
    """The command that changes the container at its key, given the words after that."""

    def command(store: Store, words: Words) -> Reply:
        key = words[1]
        container = _found(store, key, kind)
        # A snapshot that is being written still reads this container, so change a copy.
        if isinstance(store, Overlay) and store.is_frozen(key):
            container = cast("C", container.copy())
        reply = change(container, words[2:])
        if container.content:
            store[key] = container
        else:
            store.pop(key, None)
        return reply

    return command


def _length(kind: type[Container], store: Store, words: Words) -> Reply:
    return Count(len(_found(store, words[1], kind).content))


def _range(
    rules: NumberRules, kind: type[ListValue | SortedSetValue], store: Store, words: Words
) -> Reply:
    first, last = rules.integer(words[2]), rules.integer(words[3])
    if first is None or last is None:
        return NO_INTEGER
    container = _found(store, words[1], kind)
    length = len(container.content)
    start = first if first >= 0 else max(0, length + first)
    stop = min(length, last + 1 if last >= 0 else length + last + 1)
    if stop - start > MAX_ITEMS:
        return _TOO_LONG
    return _items(container.between(start, stop) if start < stop else ())


def _field(store: Store, words: Words) -> Reply:
    return Value(_found(store, words[1], HashValue).content.get(words[2]))


def _is_member(store: Store, words: Words) -> Reply:
    return Count(int(words[2] in _found(store, words[1], SetValue).content))


def _push_left(found: ListValue, items: Words) -> Reply:
    found.content.extendleft(items)
    return Count(len(found.content))


def _push_right(found: ListValue, items: Words) -> Reply:
    found.content.extend(items)
    return Count(len(found.content))


def _pop_left(found: ListValue, _: Words) -> Reply:
    return Value(found.content.popleft() if found.content else None)


def _pop_right(found: ListValue, _: Words) -> Reply:
    return Value(found.content.pop() if found.content else None)


def _add(found: HashValue | SortedSetValue, elements: Iterable[Element]) -> Reply:
    before = len(found.content)
    found.extend(elements)
    return Count(len(found.content) - before)


def _remove(found: HashValue | SortedSetValue, names: Words) -> Reply:
    before = len(found.content)
    for name in names:
        found.discard(name)
    return Count(before - len(found.content))


def _add_members(found: SetValue, members: Words) -> Reply:
    return _add(found, dict.fromkeys(members).items())


def _pop_member(found: SetValue, _: Words) -> Reply:
    return Value(found.content.popitem()[0] if found.content else None)


def _set_fields(found: HashValue, words: Words) -> Reply:
    return _add(found, zip(words[::2], words[1::2], strict=True))


def _set_scores(rules: NumberRules, store: Store, words: Words) -> Reply:
    scores = list(map(rules.score, words[2::2]))
    if None in scores:
        return Failed("ERR", "value is not a valid float")
    scored = zip(words[3::2], scores, strict=True)
    return _changing(SortedSetValue, lambda found, _: _add(found, scored))(store, words)


def _pop_lowest(found: SortedSetValue, _: Words) -> Reply:
    if not found.ranked:
        return Items(())
    score, member = found.ranked[0]
    found.discard(member)
    return Items((member, score))


def _exactly(count: int) -> range:
    return range(count, count + 1)


def _at_least(count: int, step: int = 1) -> range:
    return range(count, MAX_COMMAND_WORDS + 1, step)


_query = partial(StoreOperation, is_query=True)


def _with_numbers(rules: NumberRules) -> dict[bytes, StoreOperation]:
    return {
        b"INCR": StoreOperation(_exactly(2), partial(_increment, rules)),
        b"INCRBY": StoreOperation(_exactly(3), partial(_increment, rules)),
        b"LRANGE": _query(_exactly(4), partial(_range, rules, ListValue)),
        b"ZADD": StoreOperation(_at_least(4, 2), partial(_set_scores, rules)),
        b"ZRANGE": _query(_exactly(4), partial(_range, rules, SortedSetValue)),
    }


OPERATIONS: Mapping[bytes, StoreOperation] = {
    b"GET": _query(_exactly(2), _get),
    b"SET": StoreOperation(_exactly(3), _set),
    b"DEL": StoreOperation(_at_least(2), _delete),
    b"CAS": StoreOperation(_exactly(4), _compare_and_set),
    NOOP[0]: StoreOperation(_exactly(1), _noop),
    b"EXISTS": _query(_at_least(2), _exists),
    b"MGET": _query(_at_least(2), _get_many),
    b"MSET": StoreOperation(_at_least(3, 2), _set_many),
    b"LPUSH": StoreOperation(_at_least(3), _changing(ListValue, _push_left)),
    b"RPUSH": StoreOperation(_at_least(3), _changing(ListValue, _push_right)),
    b"LPOP": StoreOperation(_exactly(2), _changing(ListValue, _pop_left)),
    b"RPOP": StoreOperation(_exactly(2), _changing(ListValue, _pop_right)),
    b"LLEN": _query(_exactly(2), partial(_length, ListValue)),
    b"SADD": StoreOperation(_at_least(3), _changing(SetValue, _add_members)),
    b"SREM": StoreOperation(_at_least(3), _changing(SetValue, _remove)),
    b"SPOP": StoreOperation(_exactly(2), _changing(SetValue, _pop_member)),
    b"SISMEMBER": _query(_exactly(3), _is_member),
    b"SCARD": _query(_exactly(2), partial(_length, SetValue)),
    b"HSET": StoreOperation(_at_least(4, 2), _changing(HashValue, _set_fields)),
    b"HDEL": StoreOperation(_at_least(3), _changing(HashValue, _remove)),
    b"HGET": _query(_exactly(3), _field),
    b"HLEN": _query(_exactly(2), partial(_length, HashValue)),
    b"ZREM": StoreOperation(_at_least(3), _changing(SortedSetValue, _remove)),
    b"ZPOPMIN": StoreOperation(_exactly(2), _changing(SortedSetValue, _pop_lowest)),
    b"ZCARD": _query(_exactly(2), partial(_length, SortedSetValue)),
    **_with_numbers(AS_REDIS),
}
"""By name."""

EARLIER_OPERATIONS = {**OPERATIONS, **_with_numbers(BEFORE_PROTOCOL_10)}
"""The same, for the entries before `roster.PROTOCOL_ENTRY`."""
