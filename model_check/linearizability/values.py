"""Infers what a file of client operations does not state, before it is checked for linearizability.

- `unified` settles which values are the same. One client may log the number 1, and another the text
  "1".
- `inferred_model` names the kind of store by its operations: with only reads and writes, a
  register. It also says what each key holds at first, which is usually nothing, unless
  ``--initial`` is given.

A *line* is one operation (`format`), and a *part* is the lines of one file.
"""

import json
import re
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

from msgspec.structs import replace

from model_check.linearizability.decimals import exact_number
from model_check.linearizability.format import (
    HELD,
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
    StoredValue,
    TransactionLine,
)
from model_check.linearizability.jepsen.edn import NotEdn, first_form
from model_check.linearizability.jepsen.edn_values import atom, content, string
from raft_ref.support.errors import InputError
from raft_ref.support.text import shortened

_VALUES: dict[type, tuple[str, ...]] = {
    GetLine: ("result",),
    SetLine: ("value",),
    AppendLine: ("value",),
    CompareAndSetLine: ("expected", "value"),
}
"""The fields of each operation that hold a value."""
_MODELS: dict[str, set[type]] = {
    "register": {GetLine, SetLine},
    "compare-and-set register": {GetLine, SetLine, CompareAndSetLine},
    "mutex": {AcquireLine, ReleaseLine},
    "set": {InsertLine, MembersLine},
}
ONLY_ADDING = "counter", "set"
"""The models that try no other initial value, since that would hide a repeated addition."""
_FRACTION = re.compile(r"-?(?:0|[1-9][0-9]*+)(?=.)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]{1,3})?")


def unified(parts: list[list[Any]], *, is_typed: bool) -> list[list[AnyOperationLine]]:
    """The parts of a history, in which equal keys and values are written alike.

    A number is the same as its text, unless the format ``is_typed`` and nothing is appended. If
    there are transactions, every operation becomes one.

    Raises:
        InputError: if some cannot, or a text may or may not be a number.
    """
    kinds = {kind for part in parts for kind in set(map(type, part))}
    if kinds & _MODELS["set"] and kinds - _MODELS["set"]:
        raise InputError("a set has other operations", "give it only `insert` and `members`")
    if AppendLine in kinds or not is_typed:
        values = {kind for part in parts for kind in _value_types(part, kinds)}
        keys = {type(key) for part in parts for key in set(map(attrgetter("key"), part))}
        # If numbers and texts may meet, all become texts.
        is_mixed = not values.isdisjoint((int, float)) and (str in values or AppendLine in kinds)
        if is_mixed or (TransactionLine in kinds and not is_typed) or keys >= {int, str}:
            if not is_typed:
                _require_one_spelling([line for part in parts for line in part])
            parts = [[_with_texts(line, is_typed) for line in part] for part in parts]
    if TransactionLine in kinds and len(kinds) > 1:
        parts = [[_as_transaction(line, is_typed) for line in part] for part in parts]
    return [[*map(_of_counter, part)] for part in parts] if AddLine in kinds else parts


def _of_counter(line: AnyOperationLine) -> AnyOperationLine:
    """The line as an operation of a counter, which is 0 if it has no value."""
    is_read = type(line) is GetLine and not isinstance(line.result, str | float)
    if not is_read and type(line) is not AddLine:
        cause = f"the history has additions, and also {line.action()}, invoked at {line.invoked}"
        raise InputError(cause, "a counter has only additions, and reads of integers")
    return replace(line, result=0) if line.result is None else line


def _values_in(lines: Sequence[Any]) -> set[Any]:
    values = {getattr(line, name) for line in lines for name in _VALUES.get(type(line), ())}
    transactions = (line for line in lines if type(line) is TransactionLine)
    return values | {step[2] for line in transactions for step in line.value}


def _require_one_spelling(lines: Sequence[Any]) -> None:
    """Refuse the text "1.50" beside the number 1.5, which may have been written as 1.50."""
    values = _values_in(lines)
    for text in sorted(each for each in values if type(each) is str and _FRACTION.fullmatch(each)):
        number = exact_number(text)
        if not isinstance(number, str) and number in values and as_text(number) != text:
            cause = f'the values are ambiguous: "{shortened(text)}" may or may not be {number}'
            raise InputError(cause, "write all values as texts, or all as numbers")


def _value_types(lines: Sequence[Any], kinds: set[type]) -> set[type]:
    types = {
        type(line.result if kind is GetLine else line.value)
        for line in lines
        if (kind := type(line)) in _VALUES
    }
    if CompareAndSetLine in kinds:
        types |= {type(line.expected) for line in lines if type(line) is CompareAndSetLine}
    return types


def as_text(value: Any) -> Any:
    """A number as text; anything else as it is."""
    if type(value) is float and value.is_integer():
        value = int(value)
    return str(value) if type(value) is int or type(value) is float else value


def _with_texts(line: Any, is_typed: bool) -> Any:
    names = _VALUES.get(type(line), ()) + (() if is_typed else ("key",))
    texts = {name: as_text(getattr(line, name)) for name in names}
    if type(line) is TransactionLine:
        texts["value"] = tuple(tuple(map(as_text, step)) for step in line.value)
    return replace(line, **texts)


def _as_transaction(line: AnyOperationLine, is_typed: bool) -> AnyOperationLine:
    step: Any
    if isinstance(line, TransactionLine):
        return line
    if isinstance(line, GetLine) and line.responded is None:
        return TransactionLine(client=line.client, invoked=line.invoked, value=())
    if isinstance(line, GetLine | SetLine) and line.key is not None and not is_typed:
        step = (
            ("r", line.key, line.result)
            if isinstance(line, GetLine)
            else ("w", line.key, line.value)
        )
        done: Any = {} if line.responded is None else {"responded": line.responded, "result": "OK"}
        return TransactionLine(client=line.client, invoked=line.invoked, value=(step,), **done)
    cause = f"the history has transactions, and also {line.action()}, invoked at {line.invoked}"
    raise InputError(cause, "write that as a transaction, too")


class InferredModel(NamedTuple):
    """The sequential specification of a history."""

    name: str
    initial: StoredValue
    """The value of each key at first."""


def initial_readings(text: str) -> tuple[StoredValue, ...]:
    """The values that the text of an option may stand for; none if it is no plain value.

    >>> initial_readings("007"), initial_readings("a b"), initial_readings("[1]")
    ((7, '007'), ('a b',), ())
    """
    if text in ("nil", "null"):
        return (None,)
    if not text.startswith(tuple('"[({#\\')):
        if not re.fullmatch(r'[^\s,"();\[\]{}\\^]+', text):
            return (string(text),)
        if _FRACTION.fullmatch(text) and isinstance(number := exact_number(text), str):
            return atom(text), f"{number}M", string(number), string(text)  # as JSON is read
        return atom(text), string(text)
    try:
        value = first_form(text)
    except NotEdn:
        return ()
    return (value,) if isinstance(value, StoredValue) else ()


def inferred_model(
    lines: Sequence[Any], given: Sequence[StoredValue] = (), *, is_jepsens: bool
) -> InferredModel:
    """The model that has the operations of ``lines``; ``given`` may have the `initial_readings`.

    No key has a value at first, with two exceptions, for stores in which no read finds nil.
    Porcupine's store gives the empty string for an absent key, and the registers of Knossos'
    transactions hold 0.
    """
    kinds = set(map(type, lines))
    initial: StoredValue = None
    read: set[object]
    if AddLine in kinds:
        if given and type(given[0]) is not int and given[0] is not None:
            raise InputError("a counter starts as an integer", "correct --initial")
        return InferredModel("counter", (given[0] if given else 0) or 0)
    if TransactionLine in kinds:
        name = "transactions over registers"
        read = set(_read_in_transactions(lines))
        initial = 0 if is_jepsens and 0 in read and None not in read else None
    else:
        may_be_porcupines = is_jepsens or AppendLine in kinds
        read = set()
        if may_be_porcupines and "" in map(attrgetter("result"), lines):
            read = {line.result for line in lines if type(line) is GetLine}
        if "" in read and None not in read:
            is_like_porcupines = is_jepsens and not _writes_empty(lines)
            initial = "" if is_like_porcupines or AppendLine in kinds else None
        store = "key-value store" + " with append" * (AppendLine in kinds)
        name = next((model for model, known in _MODELS.items() if kinds <= known), store)
    if name == "set" and any(each is not None for each in given):
        raise InputError("a set starts empty", "leave out --initial")
    if given and name == "mutex":
        initial = HELD if HELD in given else given[0]
    elif given:
        initial = as_text(content(given[-1])) if AppendLine in kinds else _as_written(given, lines)
    return InferredModel(name, initial)


def initial_option(value: StoredValue, lines: Sequence[Any]) -> str | None:
    """The text of the option that gives the keys of ``lines`` this value at first, if any does."""
    texts = "nil" if value is None else str(content(value)), json.dumps(value, ensure_ascii=False)
    for text in filter(None, texts):
        given = initial_readings(text)
        if given and inferred_model(lines, given, is_jepsens=False).initial == value:
            return text
    return None


def _read_in_transactions(lines: Sequence[TransactionLine]) -> Iterator[StoredValue]:
    answered = (line for line in lines if line.responded is not None)
    return (value for line in answered for kind, _, value in line.value if kind == "r")


def _as_written(readings: Sequence[StoredValue], lines: Sequence[Any]) -> StoredValue:
    """The value of an option, in the reading and the type that the history has for it."""
    has_transactions = lines and type(lines[0]) is TransactionLine
    values = set(_read_in_transactions(lines)) if has_transactions else _values_in(lines)
    forms: list[StoredValue] = [*readings]
    for value in reversed(readings):  # the text as it was typed comes before that of its number
        text = as_text(content(value))
        forms += [text, text and string(text)]
        if isinstance(value, str) and re.fullmatch(r"-?[0-9]+\.0", value):
            forms += [float(value), value[:-2]]
    return next((each for each in forms if each in values), readings[0])


def _writes_empty(lines: Sequence[Any]) -> bool:
    return any(getattr(line, "value", None) == "" for line in lines)
