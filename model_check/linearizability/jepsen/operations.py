"""Says which operation each of Jepsen's calls is. A history does not name its model."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from msgspec import UNSET

from model_check.linearizability.format import (
    AcquireLine,
    AnyOperationLine,
    AppendLine,
    CompareAndSetLine,
    GetLine,
    ReleaseLine,
    SetLine,
    TransactionLine,
)
from model_check.linearizability.jepsen.calls import JepsenCall, event_error
from model_check.linearizability.jepsen.edn import as_text
from model_check.linearizability.jepsen.events import JepsenEvent

_SPELLINGS = {
    "read": ("r", "get"),
    "write": ("w", "put", "set"),
    "cas": ("compare-and-set", "compare-and-swap"),
    "append": (),
    "delete": ("del",),
    "acquire": ("lock",),
    "release": ("unlock",),
    "txn": (),
}
_FUNCTIONS = {
    colon + each: name
    for name, others in _SPELLINGS.items()
    for each in (name, *others)
    for colon in ("", ":")
}
_PLAIN = frozenset({int, str, float, type(None)})


class _Unfit(ValueError):
    """A call is none of the models' operations. The arguments are the cause and the remedy."""


def _function(f: object) -> str | None:
    return _FUNCTIONS.get(f) or _FUNCTIONS.get(f.lower()) if type(f) is str else None


def _is_pair(value: object) -> bool:
    return type(value) is tuple and len(value) == 2


def _is_transaction(value: Any) -> bool:
    return (
        type(value) is tuple
        and bool(value)
        and all(type(each) is tuple and len(each) == 3 and _function(each[0]) for each in value)
    )


def has_independent_keys(invocations: Sequence[JepsenEvent]) -> bool:
    """Whether values are pairs of a key and a value, as ``jepsen.independent`` writes them.

    The alternative is one register whose values are pairs. Its reads are invoked with nil, and its
    compare-and-set has two values of one kind.
    """
    open_ended = (each for each in invocations if type(each[4]) is tuple and None in each[4][1:])
    if any(e[3] is None and len(e[4]) == 2 and _function(e[2]) == "read" for e in open_ended):
        return True  # so a value without its key is an error, and changes no other
    has_keyless_read = has_keyed_swap = False
    for _, _, f, key, value, _, _, _ in invocations:
        if key is not None:
            return False
        name = _function(f)
        if (
            type(value) is not tuple
            or len(value) != 2
            or (type(value[0]) is tuple and _is_transaction(value))
        ):
            if name != "read" or value is not None:
                return False
            has_keyless_read = True
        elif name == "cas":
            if not _is_pair(value[1]):
                return False
            has_keyed_swap = has_keyed_swap or not _is_pair(value[0])
    return has_keyed_swap or (bool(invocations) and not has_keyless_read)


def operations_of(calls: Sequence[JepsenCall], *, is_independent: bool) -> list[AnyOperationLine]:
    """The operation of each call.

    Raises:
        InputError: if one is of no known model.
    """
    functions = {f for call in calls if type(f := call[0][2]) is str}
    names = {each: _function(each) for each in functions}
    has_appends = "append" in names.values()
    has_lists = has_appends and any(
        type(ok[4][1] if is_independent and _is_pair(ok[4]) else ok[4]) is tuple
        for _, _, ok, _ in calls
        if ok and _function(ok[2]) == "read"
    )
    lines = []
    for invocation, invoked, ok, responded in calls:
        client, _, f, key, value, _, _, _ = invocation
        name, answer = names[f] if type(f) is str else None, ok and ok[4]
        try:
            if is_independent:
                key, value, answer = _without_key(name, value, answer)
            elif key is None and ok:
                key = ok[3]
            # Only the completion of a read has its value.
            if ok and (value is None or name == "read" or name == "txn"):
                value = answer
            elif answer != value and answer is not None:
                if name == "cas" and answer == "false":
                    continue  # like a :fail
                _require_plain(name, value, answer)
            if has_lists:
                value = _as_items(name, value)
            if type(client) is not int:
                client = as_text(client).strip('"') or '""'
            key = key if key is None or type(key) is int else _name(key)
            lines.append(_line(name, client, key, value, invoked, responded))
        except _Unfit as error:
            raise event_error(invocation, *error.args) from None
    return lines


def _without_key(name: str | None, value: Any, answer: Any) -> tuple[Any, Any, Any]:
    """The key, and the values of the invocation and the completion."""
    if name == "read" and value is None:
        value = answer if answer is not None else (None, None)
    if not _is_pair(value):
        raise _Unfit("its value is not [key value]", "add the key, or give --no-independent")
    if _is_pair(answer) and answer[0] == value[0]:
        return value[0], value[1], answer[1]
    if answer is not None and name in ("read", "txn"):
        raise _Unfit("it is not completed with its key and a value", "correct the completion")
    return value[0], value[1], None


def _require_plain(name: str | None, value: Any, answer: Any) -> None:
    """Refuse a value that its completion fills in, such as ``[version value]``."""
    if name in ("write", "cas") and _is_pair(value) and _is_pair(answer) and value[0] is None:
        cause = "its completion fills in a part of its value, such as a version; no model has that"
        raise _Unfit(cause, "leave that part out of all values")


def _as_items(name: str | None, value: Any) -> Any:
    """A list as a text, so that appending an item is appending its text."""
    items = (value,) if name == "append" else value
    if type(items) is not tuple:
        return value
    return "".join(f"{as_text(each)} " for each in items) or None


def _plain(value: Any) -> Any:
    return value if type(value) in _PLAIN else as_text(value)


def _name(value: object) -> str | int:
    return value if type(value) is int or type(value) is str else as_text(value)


def _line(
    name: str | None, client: Any, key: Any, value: Any, invoked: int, responded: int | None
) -> AnyOperationLine:
    result: Any = UNSET if responded is None else "OK"
    if type(value) not in _PLAIN and name in ("read", "write"):
        name, value = ("txn", value) if _is_transaction(value) else (name, as_text(value))
    if name == "read":
        result = UNSET if responded is None else value
        return GetLine(client=client, key=key, invoked=invoked, responded=responded, result=result)
    if name == "write":
        return SetLine(
            client=client, key=key, invoked=invoked, responded=responded, result=result, value=value
        )
    if name == "cas" and _is_pair(value):
        return CompareAndSetLine(
            client=client,
            key=key,
            invoked=invoked,
            responded=responded,
            result=UNSET if responded is None else 1,
            expected=_plain(value[0]),
            value=_plain(value[1]),
        )
    common = {"client": client, "key": key, "invoked": invoked, "responded": responded}
    match name:
        case "append" if value is not None:
            return AppendLine(**common, result=result, value=_plain(value))
        case "delete":
            return SetLine(**common, result=result, value=None)
        case "acquire" | "release":
            return (AcquireLine if name == "acquire" else ReleaseLine)(**common, result=result)
        case "txn" if value is None or value == () or _is_transaction(value):
            return TransactionLine(**common, result=result, value=tuple(map(_step, value or ())))
        case None:
            raise _Unfit("no model has its function", f"they have {', '.join(_SPELLINGS)}")
        case _:
            shapes = {"cas": "[old new]", "txn": "[[:r key value] [:w key value]]"}
            raise _Unfit(f"its value does not suit {name}", f"write {shapes.get(name, 'a value')}")


def _step(step: tuple[Any, Any, Any]) -> Any:
    name = _function(step[0])
    if name not in ("read", "write"):
        cause = f"a transaction can read and write registers, but has {step[0]}"
        raise _Unfit(cause, "check this history with Elle")
    return name[0], _name(step[1]), _plain(step[2])
