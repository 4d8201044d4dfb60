"""Finds keys inside Jepsen's values. A history does not say whether it has any.

``[1 5]`` may be the value 5 of key 1, or the value of one register. A read that is invoked with a
key alone shows which. Without such a sign, `judging` compares the verdicts of both readings.

A *call* is an invocation with its ``:ok``, if any. An *update* is any call that writes, and a
*swap* a compare-and-set. A key or a value is *bare* if it stands alone, and not in a pair.

A key may also be in a map, as ``{:key 1, :value 5}`` or ``{1 5}``.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Any

from msgspec.structs import replace

from model_check.linearizability.jepsen.calls import JepsenCall, event_error
from model_check.linearizability.jepsen.edn_values import as_text, content
from model_check.linearizability.jepsen.events import JepsenEvent, json_key
from model_check.linearizability.jepsen.operations import function_of, is_pair, is_transaction

_RECORD = re.compile(r"#[\w./-]+ [{\[]")
"""The beginning of the text of a tagged collection."""
_KEY_FIELDS = (":key", ":k", '"key"')
_VALUE_FIELDS = frozenset({":value", ":val", ":v", ":result"})
_SWAP_FIELDS = ((":from", ":to"), (":old", ":new"), (":expected", ":value"), (":expected", ":new"))


def has_independent_keys(invocations: Sequence[JepsenEvent]) -> bool | None:
    """Whether values are pairs of a key and a value; None if they may or may not be.

    The alternative is one register whose values are pairs. Its reads name no key, and its
    compare-and-set has two values of one kind.
    """
    open_ended = (each for each in invocations if is_pair(each.value) and each.value[1] is None)
    if any(each.key is None and function_of(each.f) == "read" for each in open_ended):
        return True  # so a value without its key is an error, and changes no other
    has_keyless_read = has_keyed_swap = has_others = False
    for event in map(_nested, invocations):
        name = function_of(event.f)
        key = event.key
        value = event.value
        if key is None and name == "read" and value is None:
            has_keyless_read = True
        elif key is not None or not is_pair(value) or is_transaction(value):
            return False
        elif name == "cas":
            if not is_pair(value[1]):
                return False
            has_keyed_swap = has_keyed_swap or not (value[0] is None or is_pair(value[0]))
        elif name not in ("read", "write") or is_transaction(value[1]):
            has_others = True
    return True if has_keyed_swap or (has_others and not has_keyless_read) else None


def has_keys_of_one_kind(calls: Sequence[JepsenCall]) -> bool:
    """Whether each answered call has a pair, and a compare-and-set has a key like the others.

    Otherwise it swaps the pairs of one register. Reads of nil count only if no read gets a pair.
    """
    answered = [(call.invocation, call.ok) for call in calls if call.ok]
    values = [ok.value if asked.value is None else asked.value for asked, ok in answered]
    if any(is_pair(ok.value) and function_of(asked.f) == "read" for asked, ok in answered):
        values = [value for value in values if value is not None]
    if not values or not all(map(is_pair, values)):
        return False
    has_swaps = any(function_of(call.invocation.f) == "cas" for call in calls)
    return not has_swaps or len({is_pair(value[0]) for value in values}) == 1


def has_named_locks(calls: Sequence[JepsenCall]) -> bool:
    """Whether all calls are of locks, and have a value: the name of a lock, or of its owner."""
    return bool(calls) and all(
        function_of(asked.f) in ("acquire", "release")
        and asked.key is None
        and asked.value is not None
        and not is_pair(asked.value)
        for asked in (call.invocation for call in calls)
    )


def with_nested_swaps(calls: Sequence[JepsenCall]) -> Sequence[JepsenCall]:
    """The calls with ``[key [old new]]`` in place of ``[key old new]``; ``calls`` if none has that.

    Raises:
        InputError: if no other call has the key of any such swap, so that it may be something else.
    """
    flat = [call.invocation for call in calls if _nested(call.invocation) is not call.invocation]
    if not flat:
        return calls
    others = as_pairs([call for call in calls if function_of(call.invocation.f) != "cas"])
    pairs = [call for call in others if is_pair(call.invocation.value)]
    keys = _keys(pairs, "read") | _keys(pairs, "write")
    if others and keys.isdisjoint(as_text(event.value[0]) for event in flat):
        cause = "its value has three parts, and no read or write has the first as its key"
        raise event_error(flat[0], cause, "write [old new], or [key [old new]] beside [key value]")
    return [
        replace(call, invocation=_nested(call.invocation), ok=call.ok and _nested(call.ok))
        for call in calls
    ]


def _nested(event: JepsenEvent) -> JepsenEvent:
    value = event.value
    is_flat = type(value) is tuple and len(value) == 3 and event.key is None
    is_swap = is_flat and function_of(event.f) == "cas"
    return replace(event, value=(value[0], value[1:])) if is_swap else event


def as_pairs(
    calls: Sequence[JepsenCall], failed: Sequence[JepsenEvent] = (), *, is_json: bool = False
) -> Sequence[JepsenCall]:
    """The calls with ``[key value]`` in place of other ways to write a key; else ``calls``.

    Raises:
        InputError: if the history leaves open which part of an answer is the value.
    """
    if has_named_locks(calls):
        return [
            replace(call, invocation=replace(call.invocation, value=(call.invocation.value, None)))
            for call in calls
        ]
    first = next(_updates(calls, failed), None)
    if first is None or first.key is not None:
        return calls
    # The first update shows how keys are written. `split` takes a value apart into (key, value). In
    # maps, `field` holds the key; it is empty for ``{key value}``, and None if there is none.
    split: Callable[[Any], Any] = _split_pair
    spell: Callable[[Any], Any] | None = None
    field = None
    if type(first.value) is dict:
        asked = [call.invocation.value for call in calls if _has_argument(call)]
        field = _key_field(first.value, next(iter(asked), None))
        if len(first.value) == 1:
            spell = (lambda key: json_key(str(content(key)))) if is_json else as_text
            maps = (
                update.value for update in _updates(calls, failed) if type(update.value) is dict
            )
            if not set().union(*maps).isdisjoint(map(spell, asked)):
                field = ""
        if field is None:
            return calls
        split = partial(_split_map, field, is_whole=not asked)
    elif not is_pair(first.value) or all(
        call.invocation.value is None or is_pair(call.invocation.value) for call in calls
    ):
        return calls
    is_bare = _has_bare_answers(calls, split, spell)
    changed = list(filter(None, (_as_pair(call, split, spell, is_bare=is_bare) for call in calls)))
    # This reading is used only if it fits every call.
    if len(changed) < len(calls) or _may_name_the_whole(changed, first):
        return calls
    if field:
        _require_one_value_field(calls, field)
    return changed


def _has_bare_answers(
    calls: Sequence[JepsenCall], split: Callable[[Any], Any], spell: Callable[[Any], Any] | None
) -> bool:
    """Whether reads of a bare key get the value alone, even if it is a collection.

    After ``write [1 [1 5]]``, the answer ``[1 5]`` to ``read 1`` is the right value, or the key
    with a wrong value. Only the answers of other reads show which.

    Raises:
        InputError: if there is such an answer, and the others do not decide.
    """
    stored: set[tuple[bool, str, str]] = set()  # whether it is appended, the key and the value
    for update in (call.invocation for call in calls):
        if (name := function_of(update.f)) != "read" and (pair := split(update.value)):
            key, value = pair
            new = value[1] if name == "cas" and is_pair(value) else value
            stored.add((name == "append", as_text(key), as_text(new)))

    def is_stored(key: str, value: Any) -> bool:
        is_list = type(value) is tuple and all(
            (True, key, as_text(item)) in stored for item in value
        )
        return is_list or (False, key, as_text(value)) in stored

    forms: dict[tuple[bool, bool], JepsenEvent] = {}  # by whether it may be bare, and keyed
    for call in calls:
        f = call.invocation.f
        asked = call.invocation.value
        ok = call.ok
        if ok and None not in (asked, ok.value) and function_of(f) == "read" and not split(asked):
            key, pair = _bare_key(asked, spell), split(ok.value)
            forms.setdefault((is_stored(as_text(key), ok.value), bool(pair) and pair[0] == key), ok)
    is_bare = (True, False) in forms
    is_keyed = (False, True) in forms
    if (True, True) in forms and is_bare == is_keyed:
        raise event_error(
            forms[True, True],
            "the keys are ambiguous: the answer may be a value, or the key with a value",
            "invoke each read with [key nil], and complete it with [key value]",
        )
    return is_bare and not is_keyed


def _require_one_value_field(calls: Sequence[JepsenCall], key_field: str) -> None:
    """Refuse ``{:key 1 :a 5}`` beside ``{:key 1 :b 5}``: the name may or may not be data."""
    names: set[str] = set()
    for call in calls:
        name = function_of(call.invocation.f)
        event = {"read": call.ok, "write": call.invocation}.get(name or "")
        if event and type(event.value) is dict and len(event.value) == 2:
            names |= {name for name, value in event.value.items() if value is not None} - {
                key_field
            }
            if len(names) > 1 and not names <= _VALUE_FIELDS:
                raise event_error(
                    event,
                    f"the values are ambiguous: their fields are {' and '.join(sorted(names))}",
                    "write all values as [key value], or give --no-independent for one register",
                )


def _may_name_the_whole(pairs: Sequence[JepsenCall], update: JepsenEvent) -> bool:
    """Whether the supposed keys of reads may be the name of one list, or of one register of pairs.

    No update has such a name. A list is then read without its items, and a register with a pair
    of another key.
    """
    if function_of(update.f) == "append":
        return not _keys(pairs, "append") & _keys(pairs, "read")
    answered = (
        (call.invocation.value, call.ok.value)
        for call in pairs
        if call.ok and call.invocation.value and is_pair(call.ok.value)
    )
    if all(asked[0] == answer[0] for asked, answer in answered):
        return False
    return _keys(pairs, "read").isdisjoint(_keys(pairs, "write") | _keys(pairs, "cas"))


def unread_key(
    calls: Sequence[JepsenCall], failed: Sequence[JepsenEvent] = ()
) -> JepsenEvent | None:
    """A read with an argument, if collections are written: it may name a part of them."""
    reads = (call.invocation for call in calls if _has_argument(call) or _has_gap(call.invocation))
    found = next(reads, None)
    is_nested = found and any(_is_collection(update.value) for update in _updates(calls, failed))
    return found if is_nested else None


def _updates(calls: Sequence[JepsenCall], failed: Sequence[JepsenEvent]) -> Iterator[JepsenEvent]:
    """The invocations that show how values are written, the writes first."""
    for name in ("write", "append", "cas", "add", "increment", "decrement"):
        for event in chain((call.invocation for call in calls), map(_nested, failed)):
            is_plain_swap = name == "cas" and is_pair(event.value) and not is_pair(event.value[1])
            if function_of(event.f) == name and not is_plain_swap:
                yield event


def _keys(pairs: Sequence[JepsenCall], function: str) -> set[str]:
    chosen = (call for call in pairs if function_of(call.invocation.f) == function)
    values = (call.invocation.value or (call.ok and call.ok.value) for call in chosen)
    return {as_text(value[0]) for value in values if type(value) is tuple and value}


def _is_collection(value: Any) -> bool:
    if type(value) is str:
        return _RECORD.match(value) is not None
    return type(value) in (tuple, dict) and not is_transaction(value)


def _has_argument(call: JepsenCall) -> bool:
    """Whether a call is a read that was invoked with something other than nil or its answer."""
    asked = call.invocation
    ok = call.ok
    is_given = (
        asked.key is None and ok is not None and asked.value is not None and asked.value != ok.value
    )
    return is_given and function_of(asked.f) == "read"


def _has_gap(invocation: JepsenEvent) -> bool:
    """Whether a read is invoked with a map that has a nil, as in ``{:id 1 :value nil}``."""
    value = invocation.value
    is_open = invocation.key is None and type(value) is dict and None in value.values()
    return is_open and function_of(invocation.f) == "read"


def _key_field(written: dict[str, Any], asked: Any) -> str | None:
    """The field of maps that holds the key; empty if they are ``{key value}``."""
    if len(written) == 1:
        return "" if asked is None or type(asked) is dict or str(asked).startswith(":") else None
    given = [name for name in asked if asked[name] is not None] if type(asked) is dict else []
    return next((name for name in given or _KEY_FIELDS if name in written and not given[1:]), None)


def _split_pair(value: Any) -> Any:
    return value if is_pair(value) else None


def _split_map(field: str, value: Any, *, is_whole: bool) -> tuple[Any, Any] | None:
    """The key and the value. With ``is_whole``, several other fields together are the value."""
    if type(value) is not dict:
        return None
    if not field:
        return next(iter(value.items())) if len(value) == 1 else None
    rest = {name: content for name, content in value.items() if name != field}
    if len(rest) == len(value):
        return None
    for names in _SWAP_FIELDS:
        if rest.keys() == set(names):
            return value[field], tuple(map(rest.get, names))
    if len(rest) > 1:
        return (value[field], rest) if is_whole else None
    return value[field], next(iter(rest.values()), None)


def _bare_key(value: Any, spell: Callable[[Any], Any] | None) -> Any:
    key = value[0] if type(value) is tuple and len(value) == 1 else value
    return spell(key) if spell else key


def _as_pair(
    call: JepsenCall,
    split: Callable[[Any], Any],
    spell: Callable[[Any], Any] | None,
    *,
    is_bare: bool,
) -> JepsenCall | None:
    """None if it does not fit. A read may have a bare key, and may get a bare value.

    ``spell`` gives a bare key the form that it has as the key of a map. ``is_bare`` is the result
    of `_has_bare_answers`.
    """
    invocation = call.invocation
    ok = call.ok
    name = function_of(invocation.f)
    value = invocation.value
    answer = ok and ok.value
    asked = split(value)
    answered = split(answer)
    if asked is None:
        if name not in ("read", "delete") or type(value) is dict:
            return None
        asked = None if value is None else (_bare_key(value, spell), None)
        if asked and is_bare and name == "read":
            answered = asked[0], answer
    # A read that gets another key stays: as one register, a store that ignores keys would pass.
    if asked and answered and asked[0] != answered[0] and name != "read":
        return None
    if answered is None:
        if name == "read" and type(answer) in (dict, tuple):
            return None
        answered = (asked[0], answer) if asked else answer
    ok = ok and replace(ok, value=answered)
    return replace(call, invocation=replace(invocation, value=asked), ok=ok)
