"""JSON for every public value of the core, exactly reversible.

`encode` turns a value into data for `json.dumps`. The ``decode_*`` functions turn data from
`json.loads` back into a value; they check all of it, and raise `CodecError` with the place of an
error and what was expected there. `dumps` and `parse` write and read JSON text.

A value becomes an object with its fields. The members of a sum type (roles, messages, events,
outputs) also carry their name as ``"type"``. Tuples are arrays, sets are ascending arrays, and an
`IndexMap` is an object keyed by server. A field that belongs to an extension is omitted if it has
its default value:

>>> from raft_ref import Receive, RequestVoteReply
>>> dumps(Receive(RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)))
... # doctest: +NORMALIZE_WHITESPACE
'{"type": "Receive", "message": {"type": "RequestVoteReply", "source": 2, "destination": 1,
  "term": 1, "vote_granted": true}}'
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import fields
from typing import Any, NoReturn, assert_never, cast, get_args

from raft_ref.config import Config, Window
from raft_ref.events import Event, Output, Transition
from raft_ref.messages import CommitClaim, ConflictHint, Message
from raft_ref.schema import (
    Array,
    Field,
    MapOf,
    Nullable,
    Record,
    Scalar,
    SetOf,
    Shape,
    Sum,
    fields_of,
    members_of,
    shape_of,
)
from raft_ref.types import (
    AskedRead,
    Entry,
    ForwardedRead,
    Forwarding,
    IndexMap,
    Log,
    Members,
    NodeState,
    PersistentState,
    Reads,
    Role,
    WaitingRead,
)

type JSON = bool | int | str | list[JSON] | dict[str, JSON] | None

Encodable = (
    Config
    | Entry
    | Log
    | IndexMap
    | PersistentState
    | NodeState
    | Role
    | Message
    | Event
    | Output
    | Transition
    | Window
    | CommitClaim
    | ConflictHint
    | Members
    | Reads
    | WaitingRead
    | AskedRead
    | Forwarding
    | ForwardedRead
)


_TAGGED: Mapping[str, type] = {
    member.__name__: member
    for sum_type in (Role, Message, Event, Output)
    for member in members_of(sum_type)
}
"""The members of the sum types, by name, which is their ``"type"`` in JSON."""

_SERVER_NUMBER = re.compile("0|[1-9][0-9]{0,99}")
"""A server number as `encode` writes it. At most 100 digits, since Python refuses to parse very
long numbers."""

_FIELDS: Mapping[type, tuple[Field, ...]] = {
    value_type: fields_of(value_type)
    for value_type in get_args(Encodable)
    if value_type is not IndexMap
}
"""The fields of every public type."""


class CodecError(ValueError):
    """Invalid JSON. The message says where, what was expected, and what was found."""


def encode(value: Encodable) -> JSON:
    """``value`` as JSON data.

    Raises:
        CodecError: if a command is not valid Unicode text: a lone surrogate cannot be encoded.
    """
    return _encode(value)


def dumps(value: Encodable) -> str:
    """``value`` as JSON text on one line. Raises `CodecError`, as `encode` does."""
    return json.dumps(_encode(value))


def parse(text: str) -> JSON:
    """JSON text as data.

    Raises:
        CodecError: if the text is not JSON, contains a number that is not an integer, or an object
            with a duplicate field.
    """
    try:
        return cast(
            JSON,
            json.loads(
                text,
                object_pairs_hook=_without_duplicates,
                parse_float=_refuse_number,
                parse_constant=_refuse_number,
            ),
        )
    except json.JSONDecodeError as error:
        raise CodecError(
            f"not JSON, at line {error.lineno} column {error.colno}: {error.msg}"
        ) from None
    except RecursionError:
        raise CodecError("not usable JSON: nested too deeply") from None
    except CodecError:
        raise
    except ValueError as error:
        raise CodecError(f"not usable JSON: {error}") from None


def decoder_of(value_type: object) -> Callable[[JSON], Any]:
    """The function that turns JSON data into a value of this type, or raises `CodecError`."""
    shape = shape_of(value_type)
    return lambda data: _decode(shape, data, "$")


# Each takes data from `json.loads`, and raises `CodecError`.
decode_config: Callable[[JSON], Config] = decoder_of(Config)
decode_entry: Callable[[JSON], Entry] = decoder_of(Entry)
decode_persistent_state: Callable[[JSON], PersistentState] = decoder_of(PersistentState)
decode_state: Callable[[JSON], NodeState] = decoder_of(NodeState)
decode_message: Callable[[JSON], Message] = decoder_of(Message)
decode_event: Callable[[JSON], Event] = decoder_of(Event)
decode_transition: Callable[[JSON], Transition] = decoder_of(Transition)


def _encode(value: object) -> JSON:
    if isinstance(value, str):
        return _text(value, "the value")
    if value is None or isinstance(value, bool | int):
        return value
    if isinstance(value, tuple):
        return [_encode(item) for item in value]
    if isinstance(value, frozenset):
        return [_encode(item) for item in sorted(value)]
    if isinstance(value, IndexMap):
        return {str(server): index for server, index in value.pairs}
    value_type = type(value)
    if isinstance(value, Log) and fields(value) == fields(Log):  # a subclass may only be faster
        value_type = Log
    if value_type not in _FIELDS:
        raise TypeError(f"{value_type.__name__} is not a public value of the core: {value!r}")
    tag: dict[str, JSON] = {"type": value_type.__name__} if value_type in _TAGGED.values() else {}
    return tag | {
        field.json_name: _encode(item)
        for field in _FIELDS[value_type]
        if (item := getattr(value, field.name)) != field.default or not field.is_extension
    }


def _decode(shape: Shape, data: object, path: str) -> object:
    """``data`` as a value of this shape."""
    match shape:
        case Scalar(scalar_type):
            return _decode_scalar(scalar_type, data, path)
        case Nullable(item):
            return None if data is None else _decode(item, data, path)
        case Array(item):
            found = _expect(list, "an array", data, path)
            return tuple(_decode(item, each, f"{path}[{i}]") for i, each in enumerate(found))
        case SetOf(item):
            return _decode_set(item, data, path)
        case MapOf():
            return _decode_index_map(shape, data, path)
        case Record(value_type):
            return _decode_fields(value_type, _expect(dict, "an object", data, path), path)
        case Sum(members):
            return _decode_member(members, data, path)
        case _:
            assert_never(shape)


def _decode_scalar(expected: type, data: object, path: str) -> object:
    # bool is a subclass of int, but true is not a term.
    if type(data) is not expected:
        name = {int: "an integer", bool: "true or false", str: "a string"}[expected]
        _fail(path, f"expected {name}, found {_shown(data)}")
    return _text(data, path) if isinstance(data, str) else data


def _text(text: str, path: str) -> str:
    # A lone surrogate cannot be written to a file or a network, and two of them would merge into
    # one character.
    if any("\ud800" <= character <= "\udfff" for character in text):
        _fail(path, f"expected Unicode text, found {_shown(text)}")
    return text


def _decode_set(item: Shape, data: object, path: str) -> frozenset[object]:
    items = _expect(list, "an array", data, path)
    decoded = [_decode(item, each, f"{path}[{i}]") for i, each in enumerate(items)]
    if decoded != sorted(set(cast("list[int]", decoded))):
        _fail(path, f"expected ascending members, each once, found {_shown(data)}")
    return frozenset(decoded)


def _decode_index_map(shape: MapOf, data: object, path: str) -> object:
    pairs = _expect(dict, "an object keyed by server", data, path)
    decoded = []
    for server, index in pairs.items():
        if not _SERVER_NUMBER.fullmatch(server):
            _fail(path, f"expected server numbers as keys, found {_shown(server)}")
        decoded.append((int(server), _decode(shape.value, index, f"{path}.{server}")))
    return shape.type(tuple(sorted(cast("list[tuple[int, int]]", decoded))))


def _decode_member(members: tuple[type, ...], data: object, path: str) -> object:
    """One member of a sum type, chosen by its ``"type"``."""
    found = _expect(dict, "an object", data, path)
    names = [member.__name__ for member in members]
    name = found.get("type")
    if not isinstance(name, str) or name not in names:
        expected = ", ".join(names)
        shown = _shown(name) if "type" in found else "none"
        _fail(f"{path}.type", f"expected one of {expected}; found {shown}")
    untagged = {field: value for field, value in found.items() if field != "type"}
    return _decode_fields(_TAGGED[name], untagged, path)


def _decode_fields(value_type: type, data: dict[str, object], path: str) -> object:
    declared = _FIELDS[value_type]
    for field in declared:
        if field.json_name not in data and not field.is_extension:
            _fail(path, f"{value_type.__name__} lacks the field {field.json_name!r}")
    names = [field.json_name for field in declared]
    for unknown in (name for name in data if name not in names):
        _fail(path, f"{value_type.__name__} has no field {unknown!r}")
    decoded = {
        field.name: _decode(field.shape, data[field.json_name], f"{path}.{field.json_name}")
        for field in declared
        if field.json_name in data
    }
    try:
        return value_type(**decoded)
    except ValueError as error:
        _fail(path, str(error))


def _expect[T](expected: type[T], name: str, data: object, path: str) -> T:
    if not isinstance(data, expected):
        _fail(path, f"expected {name}, found {_shown(data)}")
    return data


def _shown(data: object) -> str:
    try:
        text = json.dumps(data)
    except RecursionError, ValueError:  # nested too deeply, or a number too long
        return "something too large to show"
    return text if len(text) <= 40 else text[:37] + "..."


def _fail(path: str, problem: str) -> NoReturn:
    raise CodecError(f"at {path}: {problem}")


def _without_duplicates(pairs: list[tuple[str, object]]) -> dict[str, object]:
    data = dict(pairs)
    if len(data) < len(pairs):
        ((twice, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise CodecError(f"not usable JSON: an object names the field {twice!r} twice")
    return data


def _refuse_number(text: str) -> NoReturn:
    raise CodecError(f"not usable JSON: expected an integer, found {text}")
