"""Detects numbers in an adapter's reply that no correct Raft has, such as a negative term.

An adapter that faithfully reports a wrong Raft is not at fault. So a reply of the right shape with
such a number counts as a failure of the server, like a crash. The types of the reply set the
limits.
"""

from collections.abc import Iterator
from functools import cache
from typing import Any

import msgspec
from msgspec import inspect

from model_check.encoding.messages import ADAPTER_FIELDS, MessagePart
from model_check.encoding.parts import MOST

_OF_THE_ADAPTER = ("in_reply_to", "from")
"""The fields that the adapter copies from the request, so the Raft is not blamed for them."""

_type_info = cache(inspect.type_info)


def impossible_number(line: bytes, reply_type: type) -> tuple[str, bytes] | None:
    """Look for numbers in a reply that no correct Raft has; return None if there are none.

    Otherwise return a description of the first such number, and the reply with valid numbers in
    their place, so that the caller can still check its shape.
    """
    try:
        data = msgspec.json.decode(line)
        found = [*_replace_impossible([data], 0, _type_info(reply_type), "")]
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return None
    if not found:
        return None
    text = f"impossible value: {found[0]}; either the Raft or the adapter's translation produced it"
    return text, msgspec.json.encode(data)


def _replace_impossible(
    parent: Any, key: int | str, expected: inspect.Type, path: str
) -> Iterator[str]:
    """Replace and describe the impossible numbers in ``parent[key]``, which is at ``path``. Data of
    another shape than ``expected`` is left as it is."""
    data = parent[key]
    match expected:
        case inspect.IntType(ge=int(least), le=int(most)) if type(data) is int:
            if not least <= data <= most:
                parent[key] = MOST  # possible in every field, and no server of the cluster
                limit = f"at least {least}" if data < least else f"at most {most}"
                yield f"{path} is {data}, but must be {limit}"
        case inspect.UnionType(members):
            for member in members:
                yield from _replace_impossible(parent, key, member, path)
        case inspect.CollectionType(item) if isinstance(data, list):
            for number in range(len(data)):
                yield from _replace_impossible(data, number, item, f"{path}[{number}]")
        case inspect.StructType(cls=part_type) if isinstance(data, dict):
            if part_type is MessagePart:
                yield from _in_message(data, expected)
            else:
                yield from _in_fields(data, expected, path)
        case _:
            pass


def _in_fields(data: dict[str, Any], expected: inspect.StructType, path: str) -> Iterator[str]:
    for field in expected.fields:
        if (name := field.encode_name) in data and name not in _OF_THE_ADAPTER:
            yield from _replace_impossible(data, name, field.type, f"{path}.{name}".lstrip("."))


def _in_message(data: dict[str, Any], expected: inspect.StructType) -> Iterator[str]:
    """Like `_in_fields`, but name the message by its kind, so that one fault is one finding."""
    kind = str(data.get("kind"))
    found = [*_in_fields(data, expected, "")]
    if kind in ADAPTER_FIELDS and "fields" in data:
        found += _replace_impossible(data, "fields", _type_info(ADAPTER_FIELDS[kind]), "")
    return (f"in a sent {kind}, {each}" for each in found)
