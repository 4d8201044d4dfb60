"""Finds keys inside Jepsen's values. A history does not say whether it has any.

``[1 5]`` may be the value 5 of key 1, or the value of one register. A read that is invoked with a
key alone shows which. Without such a sign, `judging` compares the verdicts of both readings.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from model_check.linearizability.jepsen.calls import JepsenCall
from model_check.linearizability.jepsen.events import JepsenEvent
from model_check.linearizability.jepsen.operations import function_of, is_pair, is_transaction

_KEY_FIELDS = (":key", ":k", '"key"')
_SWAP_FIELDS = ((":from", ":to"), (":old", ":new"), (":expected", ":value"), (":expected", ":new"))


def has_independent_keys(invocations: Sequence[JepsenEvent]) -> bool | None:
    """Whether values are pairs of a key and a value; None if they may or may not be.

    The alternative is one register whose values are pairs. Its reads name no key, and its
    compare-and-set has two values of one kind.
    """
    open_ended = (each for each in invocations if type(each[4]) is tuple and None in each[4][1:])
    if any(e[3] is None and len(e[4]) == 2 and function_of(e[2]) == "read" for e in open_ended):
        return True  # so a value without its key is an error, and changes no other
    has_keyless_read = has_keyed_swap = has_others = False
    for _, _, f, key, value, _, _, _ in invocations:
        name = function_of(f)
        if key is None and name == "read" and value is None:
            has_keyless_read = True
        elif key is not None or not is_pair(value) or is_transaction(value):
            return False
        elif name == "cas":
            if not is_pair(value[1]):
                return False
            has_keyed_swap = has_keyed_swap or not is_pair(value[0])
        elif name not in ("read", "write") or is_transaction(value[1]):
            has_others = True
    return True if has_keyed_swap or (has_others and not has_keyless_read) else None


def has_keys_of_one_kind(calls: Sequence[JepsenCall]) -> bool:
    """Whether each answered call has a pair, and all or none of the supposed keys are pairs."""
    values: list[Any] = [ok[4] if it[4] is None else it[4] for it, _, ok, _ in calls if ok]
    return all(map(is_pair, values)) and len({is_pair(each[0]) for each in values}) == 1


def as_pairs(calls: Sequence[JepsenCall]) -> Sequence[JepsenCall]:
    """The calls with ``[key value]`` in place of other ways to write a key; else ``calls``."""
    first = next((call[0] for call in calls if function_of(call[0][2]) == "write"), None)
    if first is None or first[3] is not None:
        return calls
    split: Callable[[Any], Any] = _split_pair
    if type(first[4]) is dict:
        asked = (call[0][4] for call in calls if _has_argument(call))
        if (field := _key_field(first[4], next(asked, None))) is None:
            return calls
        split = partial(_split_map, field)
    elif not is_pair(first[4]) or all(e[0][4] is None or is_pair(e[0][4]) for e in calls):
        return calls
    changed = list(filter(None, (_as_pair(call, split) for call in calls)))
    return changed if len(changed) == len(calls) else calls


def unread_key(calls: Sequence[JepsenCall]) -> JepsenEvent | None:
    """A read with an argument, if collections are written: it may name a part of them."""
    nested = (call[0] for call in calls if type(call[0][4]) in (tuple, dict))
    if not any(function_of(each[2]) == "write" and not is_transaction(each[4]) for each in nested):
        return None
    return next((call[0] for call in calls if _has_argument(call)), None)


def _has_argument(call: JepsenCall) -> bool:
    """Whether a call is a read that was invoked with something other than nil or its answer."""
    (_, _, f, key, value, *_), _, ok, _ = call
    is_given = key is None and value is not None and ok is not None and value != ok[4]
    return is_given and function_of(f) == "read"


def _key_field(written: dict[str, Any], asked: Any) -> str | None:
    """The field of maps that holds the key; empty if they are ``{key value}``."""
    if len(written) == 1:
        return "" if asked is None or type(asked) is dict or str(asked).startswith(":") else None
    given = [name for name in asked if asked[name] is not None] if type(asked) is dict else []
    return next((each for each in given or _KEY_FIELDS if each in written and not given[1:]), None)


def _split_pair(value: Any) -> Any:
    return value if is_pair(value) else None


def _split_map(field: str, value: Any) -> tuple[Any, Any] | None:
    if type(value) is not dict:
        return None
    if not field:
        return next(iter(value.items())) if len(value) == 1 else None
    rest = {name: each for name, each in value.items() if name != field}
    if len(rest) == len(value):
        return None
    for names in _SWAP_FIELDS:
        if rest.keys() == set(names):
            return value[field], tuple(map(rest.get, names))
    return (value[field], next(iter(rest.values()), None)) if len(rest) < 2 else None


def _as_pair(call: JepsenCall, split: Callable[[Any], Any]) -> JepsenCall | None:
    """None if it does not fit. A read may have a bare key, and may get a bare value."""
    invocation, invoked, ok, responded = call
    name, value, answer = function_of(invocation[2]), invocation[4], ok and ok[4]
    asked, answered = split(value), split(answer)
    if asked is None:
        if name not in ("read", "delete") or type(value) is dict:
            return None
        key = value[0] if type(value) is tuple and len(value) == 1 else value
        asked = None if value is None else (key, None)
    if asked and answered and asked[0] != answered[0]:
        return None
    if answered is None:
        if name == "read" and type(answer) in (dict, tuple):
            return None
        answered = (asked[0], answer) if asked else answer
    return _with_value(invocation, asked), invoked, ok and _with_value(ok, answered), responded


def _with_value(event: JepsenEvent, value: Any) -> JepsenEvent:
    return (*event[:4], value, *event[5:])
