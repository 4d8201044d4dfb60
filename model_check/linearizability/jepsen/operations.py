"""Translates each call in a Jepsen history into an operation that the checker knows.

A *call* is an invocation with its completion (`calls`). Jepsen does not say which data type a test
has used, and tests name their functions freely. So the name ``:f`` and the form of the value
decide: ``:f :cas, :value [1 2]`` is a compare-and-set from 1 to 2, and ``:w`` or ``:put`` is a
write. The result is a *line* of `model_check.linearizability.format`.

A history is *independent* if each of its values is a pair of a key and a value, as in Jepsen's
``independent`` workloads.
"""

import re
from collections.abc import Sequence
from typing import Any

from msgspec import UNSET

from model_check.linearizability.format import (
    AcquireLine,
    AddLine,
    AnyOperationLine,
    AppendLine,
    CompareAndSetLine,
    GetLine,
    InsertLine,
    MembersLine,
    ReleaseLine,
    SetLine,
    TransactionLine,
)
from model_check.linearizability.jepsen.calls import JepsenCall, event_error
from model_check.linearizability.jepsen.edn import first_form
from model_check.linearizability.jepsen.edn_values import as_text, content

_SPELLINGS = {
    "read": ("r", "get", "final-read"),
    "write": ("w", "put", "set"),
    "cas": ("compare-and-set", "compare-and-swap"),
    "append": (),
    "delete": ("del",),
    "acquire": ("lock",),
    "release": ("unlock",),
    "txn": (),
    "add": ("add-and-get",),
    "increment": ("inc", "incr", "incrby", "incr-and-get", "increment-and-get"),
    "decrement": ("dec", "decr", "decrby", "sub", "decr-and-get", "decrement-and-get"),
}
_FUNCTIONS = {
    colon + each: name
    for name, others in _SPELLINGS.items()
    for each in (name, *others)
    for colon in ("", ":")
}
_REFUSABLE = "cas", "acquire", "release"
"""The functions whose ``:ok`` with the value false means that nothing has happened."""
_SYMBOL_MARK = re.compile(r"""("(?:[^"\\]|\\.)*")|(?<=[ \[{])'""")
"""A string, or the quote that `as_text` puts before a symbol."""
_PLAIN = frozenset({int, str, float, type(None)})


class _Unfit(ValueError):
    """A call is none of the models' operations. The arguments are the cause and the remedy."""


def function_of(f: object) -> str | None:
    """The function that ``:f`` names; None if no model has it."""
    return _FUNCTIONS.get(f) or _FUNCTIONS.get(content(f).lower()) if type(f) is str else None


def is_pair(value: object) -> bool:
    """Whether a value is a sequence of two."""
    return type(value) is tuple and len(value) == 2


def is_transaction(value: Any) -> bool:
    """Whether a value is a sequence of steps, such as ``[:r key value]``."""
    return (
        type(value) is tuple
        and bool(value)
        and all(type(each) is tuple and len(each) == 3 and function_of(each[0]) for each in value)
    )


def operations_of(calls: Sequence[JepsenCall], *, is_independent: bool) -> list[AnyOperationLine]:
    """The operation of each call.

    Raises:
        InputError: if one is of no known model.
    """
    functions = {f for call in calls if type(f := call.invocation.f) is str}
    names = {each: function_of(each) for each in functions}
    has_appends = "append" in names.values()
    oks = (call.ok for call in calls if call.ok and function_of(call.ok.f) == "read")
    # The reads' answers tell whether appends go to a list or a text, and additions to a set or a
    # counter.
    is_open = has_appends or "add" in names.values()
    read = [_bare(ok.value, is_independent) for ok in oks] if is_open else []
    has_lists = tuple in map(type, read)
    is_set = "add" in names.values() and _is_set(calls, read, is_independent)
    lines = []
    for call in calls:
        invocation = call.invocation
        ok = call.ok
        client = invocation.process
        f = invocation.f
        key = invocation.key
        value = invocation.value
        name = names[f] if type(f) is str else None
        answer = ok and ok.value
        try:
            if is_independent:
                key, value, answer = _without_key(name, value, answer)
            elif ok and ok.key != key:
                key = _only_key(key, ok.key)
            # EDN's booleans are represented as the texts "true" and "false".
            if answer == "false" and name in _REFUSABLE and value != answer:
                continue  # like a :fail
            if name in ("add", "increment", "decrement") and not is_set:
                name, value = "add", _addition(name, value, answer, bool(ok) and "-get" in f)
            elif ok and answer != value:
                value = answer if name == "read" else _completed(name, value, answer)
            if has_appends:
                value = _appendable(name, value, has_lists)
            client = client if type(client) is int else as_text(client).strip("\"'") or '""'
            key = key if key is None or type(key) is int else _name(key)
            lines.append(
                (_set_line if is_set else _line)(
                    name, client, key, value, call.invoked, call.responded
                )
            )
        except _Unfit as error:
            raise event_error(invocation, *error.args) from None
    return lines


def _bare(value: Any, is_independent: bool) -> Any:
    return value[1] if is_independent and is_pair(value) else value


def _is_set(calls: Sequence[JepsenCall], read: Sequence[Any], is_independent: bool) -> bool:
    """Whether additions go to a set, and not to a counter. The first answer of a read shows it."""
    if answers := [each for each in read if each is not None]:
        return type(answers[0]) is tuple or str(answers[0]).startswith("#{")
    for event in (call.invocation for call in calls if function_of(call.invocation.f) == "add"):
        if type(value := _bare(event.value, is_independent)) is not int:
            return True
        if value <= 0 and read:  # otherwise both models give the same verdict
            cause = "the model is ambiguous: all reads get nil, from a counter or a set"
            raise event_error(event, cause, "complete the reads with 0 or #{}")
    return False


def _set_line(
    name: str | None, client: Any, key: Any, value: Any, invoked: int, responded: int | None
) -> AnyOperationLine:
    common = {"client": client, "key": key, "invoked": invoked, "responded": responded}
    if name == "add":
        return InsertLine(
            **common, result=UNSET if responded is None else "OK", value=_plain(value)
        )
    if name == "read" and responded is None:
        return MembersLine(**common)
    if type(value) is str and value.startswith("#{"):
        value = first_form(_SYMBOL_MARK.sub(r"\1", f"[{value[2:-1]}]"))
    if name != "read" or not isinstance(value, tuple | None):
        raise _Unfit("it does not suit a set", "a set has only :add, and reads of collections")
    return MembersLine(**common, result=[*map(_plain, value or ())])


def _addition(name: str, value: Any, answer: Any, gets: bool) -> tuple[int, Any]:
    """The amount that is added to a counter, and the result: its new value, or OK."""
    amount = value if value is not None else answer if name == "add" else 1
    answer = answer[1] if is_pair(answer) and answer[0] == amount else answer
    # The answer is the new value if the function's name says so, or if it is no echo of the amount.
    gets = gets or (name != "add" and type(answer) is int and amount not in (answer, -answer))
    if type(amount) is not int or (gets and type(answer) is not int):
        raise _Unfit("its amount or answer is no integer", "a counter has only integers")
    return -abs(amount) if name == "decrement" else amount, answer if gets else "OK"


def _without_key(name: str | None, value: Any, answer: Any) -> tuple[Any, Any, Any]:
    """The key, and the values of the invocation and the completion."""
    if name == "read" and value is None:
        value = answer if answer is not None else (None, None)
    if not is_pair(value):
        shape = "[key [old new]]" if name == "cas" else "[key value]"
        raise _Unfit(f"its value is not {shape}", "write it so, or give --no-independent")
    key, asked = value
    if is_pair(answer) and answer[0] == key:
        return key, asked, answer[1]
    if answer is not None and name in ("read", "txn"):
        remedy = "correct the completion, or give --no-independent for one register"
        raise _Unfit("it is not completed with its key and a value", remedy)
    return key, asked, answer if answer == "false" and name in _REFUSABLE else None


def _only_key(invoked: Any, completed: Any) -> Any:
    """The ``:key`` of a call whose events differ in it. One of them may leave it out."""
    if invoked is not None and completed is not None:
        raise _Unfit(
            f"it is completed with the key {as_text(completed)}", "give both the same :key"
        )
    return completed if invoked is None else invoked


def _completed_steps(asked: Any, answer: Any) -> Any:
    """The steps of a transaction that took effect. One without reads need not repeat them."""
    if not is_transaction(asked):
        return answer
    writes = [step for step in map(_step, asked) if step[0] == "w"]
    if answer in (None, ()) and len(writes) == len(asked):
        return asked
    done = set(map(_step, answer)) if is_transaction(answer) else set()
    # A client may choose the value of a write that was invoked with nil.
    done |= {(kind, register, None) for kind, register, _ in done}
    if not done.issuperset(writes):
        raise _Unfit("its completion lacks one of its writes", "complete it with all its steps")
    return answer


def _completed(name: str | None, value: Any, answer: Any) -> Any:
    """The value of an update whose ``:ok`` has another. As in Knossos, that replaces a nil."""
    if value is None:
        return answer
    if name == "txn":
        return _completed_steps(value, answer)
    if name in ("write", "cas") and is_pair(value) and is_pair(answer) and value[0] is None:
        cause = "its completion fills in a part of its value, such as a version; no model has that"
        raise _Unfit(cause, "leave that part out of all values")
    return value


def _appendable(name: str | None, value: Any, has_lists: bool) -> Any:
    """A string or a list as a text, so that appending an item is appending its text."""
    if name == "cas" and is_pair(value):
        return tuple(_appendable("write", each, has_lists) for each in value)
    if not has_lists:
        return content(value)
    items = (value,) if name == "append" else value
    if type(items) is not tuple:
        return None if value is None else as_text(value)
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
        name, value = ("txn", value) if is_transaction(value) else (name, as_text(value))
    if name == "read":
        result = UNSET if responded is None else value
        return GetLine(client=client, key=key, invoked=invoked, responded=responded, result=result)
    if name in ("write", "delete"):
        value = None if name == "delete" else value
        return SetLine(
            client=client, key=key, invoked=invoked, responded=responded, result=result, value=value
        )
    if name == "cas" and is_pair(value):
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
        case "add":
            return AddLine(**common, result=result and value[1], value=value[0])
        case "acquire" | "release":
            return (AcquireLine if name == "acquire" else ReleaseLine)(**common, result=result)
        case "txn" if value is None or value == () or is_transaction(value):
            return TransactionLine(**common, result=result, value=tuple(map(_step, value or ())))
        case None:
            raise _Unfit("no model has its function", f"they have {', '.join(_SPELLINGS)}")
        case _:
            shapes = {
                "cas": "[old new], or with keys [key [old new]]",
                "txn": "[[:r key value] [:w key value]]",
            }
            raise _Unfit(f"its value does not suit {name}", f"write {shapes.get(name, 'a value')}")


def _step(step: tuple[Any, Any, Any]) -> Any:
    f, key, value = step
    name = function_of(f)
    if name not in ("read", "write"):
        cause = f"a transaction can read and write registers, but has {f}"
        raise _Unfit(cause, "check this history with Elle")
    return name[0], _name(key), _plain(value)
