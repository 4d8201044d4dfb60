"""Reads the fields of a message or log entry of a user's Raft, whatever its class and style of
names.

It may be a dict, a dataclass, a named tuple or a protocol buffer. The module also finds the
checker's commands in such a value. Those are texts such as ``v3``, so they can be recognized
however the Raft has wrapped or encoded them.
"""

import dataclasses
import enum
import json
import marshal
import re
from collections.abc import Hashable, Iterable, Mapping
from functools import lru_cache
from typing import Any

SCALARS = frozenset({int, bool, float, str, bytes, type(None)})
COMMAND = re.compile(r"v[1-9]\d*")
"""Matches the checker's commands."""
SLIGHTLY_PADDED = 48
LARGE_SIZES = 1_500, 5_000, 40_000, 70_000
"""The lengths to which dots pad a large command: above the usual limits of 1, 4, 32 and 64 KiB."""
_PADDED = re.compile(rf"({COMMAND.pattern})(\.{{16,}}+)?")
_COMMANDS = re.compile(rf"(?<![a-zA-Z0-9])(?:{_PADDED.pattern})+(?![a-zA-Z0-9])")
_WHOLE_LENGTHS = {size + more for size in (SLIGHTLY_PADDED, *LARGE_SIZES) for more in (0, 1)}
"""An encoding may add a dot of its own, as pickle does."""


@lru_cache(maxsize=4096)
def normalized(name: object) -> str:
    """A name in lower case, with only its letters and digits.

    >>> normalized("prevLogIndex") == normalized("prev_log_index")
    True
    """
    text = name.decode("latin-1") if isinstance(name, bytes) else str(name)
    return "".join(filter(str.isalnum, text.lower()))


def fields_of(value: Any) -> Mapping[Any, Any] | None:
    """The fields of a dict, named tuple, protocol buffer or other record; None for the rest."""
    kind = type(value)
    if kind is dict:
        return value  # type: ignore[no-any-return]
    if kind in SCALARS or kind in (list, tuple) or isinstance(value, enum.Enum | type):
        return None
    if isinstance(value, Mapping):
        return value
    names: Iterable[str]
    if hasattr(kind, "ListFields"):
        fields = value.DESCRIPTOR.fields
        names = [each.name for each in fields if not each.has_presence or value.HasField(each.name)]
    elif dataclasses.is_dataclass(kind):
        names = kind.__dataclass_fields__
    elif hasattr(kind, "_fields"):
        names = kind._fields
    elif getattr(value, "__dict__", None):
        return {**vars(value)}
    else:
        names = [name for base in kind.__mro__ for name in vars(base).get("__slots__", ())]
    return {name: getattr(value, name, None) for name in names if name[:2] != "__"} or None


def plain_content(value: Any) -> Hashable | None:
    """A key that changes whenever the content of a value does; None unless the value, or each of
    its fields, is made of built-in types. Unlike `pickle`, this runs none of the Raft's methods.

    >>> plain_content([1, "v1"]) == plain_content([1, "v1"]) != plain_content([True, "v1"])
    True
    >>> plain_content([1, object()])
    """
    try:
        # Later versions of the format depend on which objects are shared.
        content: Any = fields_of(value) or value
        key: tuple[object, bytes] = type(value), marshal.dumps(content, 2)
    except ValueError:
        return None
    return key


def as_json(value: Any) -> Any:
    """The ``default`` of `json.dumps` for any value."""
    if isinstance(value, bytes | bytearray):
        return value.decode("latin-1")
    if isinstance(value, enum.Enum):
        return value.value
    if (fields := fields_of(value)) is not None:
        return dict(fields)
    return [*value] if isinstance(value, Iterable) else str(value)


def first(fields: Mapping[str, Any], names: Iterable[str], default: Any = None) -> Any:
    """The value of the first of the ``names`` that has one."""
    for name in names:
        if (value := fields.get(name)) is not None:
            return value
    return default


_ENCODER = json.JSONEncoder(default=as_json, skipkeys=True)
_ESCAPES = re.compile(r"\\u....|\\.")


def text_of(value: Any) -> str:
    """The content of any value as text, with spaces in place of control characters."""
    return _ESCAPES.sub(" ", _ENCODER.encode(value))


def commands_in(value: Any) -> list[str]:
    """The checker's commands in any value, in their order. A large command that has lost a part
    of its padding is another command.

    >>> commands_in({"op": "SET x v12"}), commands_in(b"v1v3"), commands_in("ipv4")
    (['v12'], ['v1', 'v3'], [])
    >>> commands_in("v7".ljust(1500, ".")), commands_in("v7".ljust(1024, "."))
    (['v7'], ['v7-cut-to-1024-bytes'])
    """
    if type(value) is not str:
        return _commands_in_text(text_of(value))
    return [value] if COMMAND.fullmatch(value) else [*_commands_in_string(value)]


@lru_cache(maxsize=64)
def _commands_in_string(value: str) -> list[str]:
    """A state machine may hold a large command, and is read after each event."""
    return _commands_in_text(text_of(value))


def _commands_in_text(text: str) -> list[str]:
    groups = (each[0] for each in _COMMANDS.finditer(text))
    return [
        f"{it[1]}-cut-to-{len(it[0])}-bytes"
        if it[2] and len(it[0]) not in _WHOLE_LENGTHS
        else it[1]
        for it in _PADDED.finditer(" ".join(groups))
    ]
