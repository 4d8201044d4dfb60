"""Reads a history of client operations in raft-ref's own format: one JSON object for each.

``spec/formats/history_format.md`` has the format, and `format` its types. Clean lines take a fast
decoder. The others are repaired where their meaning is plain, such as ``"read"`` for ``"get"``, or
a time in quotes. `files` calls `read_lines`.
"""

import re
from functools import lru_cache
from typing import Any

import msgspec

from model_check.inputs.loggers import has_level, is_logger_field, plain
from model_check.inputs.records import Loose, RecordFormat, Skipped, as_json, records
from model_check.inputs.sources import InputFile
from model_check.linearizability.clocks import TIME_FIELDS, HistoryClock
from model_check.linearizability.decimals import EXACT_PARSER, LongNumber, exact_number
from model_check.linearizability.format import (
    DECODER,
    OPERATIONS,
    AnyOperationLine,
    CompareAndSetLine,
)
from model_check.linearizability.signs import OPERATION_FIELDS, SIGNS

PAGE = "see spec/formats/history_format.md"
_SPELLINGS = {"read": "get", "write": "set", "put": "set", "delete": "del", "compareandset": "cas"}


def _is_operation(value: dict[str, Any]) -> bool:
    names = set(map(plain, value))
    # Errs towards an operation, so that a misspelt one is an error, and is not skipped.
    if "operation" in names and not any(map(is_logger_field, value)):
        return not isinstance(value.get("operation"), dict)
    if "invoked" in names:
        return len(names & OPERATION_FIELDS) > 1 or not isinstance(value.get("invoked"), bool)
    is_timed = "responded" in names or any(each.startswith("invo") for each in names)
    return len(names & OPERATION_FIELDS) > 3 and (is_timed or not has_level(value))


class _WrittenTimes(msgspec.Struct):
    invoked: Any
    responded: Any = None


def _is_rounded(text: str) -> bool:
    """Whether the float of a JSON number stands for another number."""
    rounded = float(text)
    return abs(rounded) >= 2**53 or (repr(rounded) != text and exact_number(text) != rounded)


_ROUNDED_TIMES = msgspec.json.Decoder(_WrittenTimes, float_hook=_is_rounded)
"""Gives True for each time that the fast decoder rounds."""


def _decode(line: bytes) -> AnyOperationLine:
    """A clean operation: the fast decoder has rounded no time, and no value is a fraction."""
    operation: AnyOperationLine = DECODER.decode(line)
    if type(operation.invoked) is float or type(operation.responded) is float:
        rounded = _ROUNDED_TIMES.decode(line)
        if rounded.invoked is True or rounded.responded is True:
            raise ValueError
    value = getattr(operation, "value", operation.result)
    if (
        type(value) is float
        or (type(operation) is CompareAndSetLine and type(operation.expected) is float)
        or (type(value) is tuple and any(type(step[2]) is float for step in value))
        or (type(value) is list and float in map(type, value))
    ):
        raise ValueError
    return operation


_FORMAT = RecordFormat(_decode, _is_operation, SIGNS, parser=EXACT_PARSER)


def read_lines(source: InputFile, skipped: Skipped, clock: HistoryClock) -> list[AnyOperationLine]:
    """The operations in a file.

    Raises:
        InputError: if a line is malformed.
    """
    return [
        _mended(record, source, number, clock) if isinstance(record, Loose) else record
        for number, record in records(source, _FORMAT, skipped)
    ]


@lru_cache(maxsize=1024)
def _is_misspelt(name: str) -> bool:
    """Whether a field resembles one of the format. A logger's context has any other names."""
    from difflib import get_close_matches  # a clean file does without it

    return bool(get_close_matches(plain(name)[:100], OPERATION_FIELDS, 1, 0.7))


def _respell(fields: dict[str, Any]) -> None:
    """Rewrite times that are quoted numbers, and results such as ``true`` and ``"ok"``."""
    for name in TIME_FIELDS:
        if type(time := fields.get(name)) is str and re.fullmatch(
            r"-?[0-9]{1,30}(\.[0-9]+)?", time
        ):
            fields[name] = exact_number(time) if "." in time else int(time)
    kind = fields.get("operation")
    result = fields.get("result")
    if kind in ("cas", "del"):
        fields |= {"result": int(result)} if isinstance(result, bool) else {}
    elif kind != "get" and (result is True or result in ("ok", "Ok")):
        fields["result"] = "OK"


def _long_times(fields: dict[str, Any]) -> dict[str, str]:
    """The text of each time that is a number, if a float would round one of them."""
    kinds = {name: type(fields.get(name)) for name in TIME_FIELDS}
    if LongNumber not in kinds.values():
        return {}
    return {name: str(fields[name]) for name in kinds if kinds[name] in (int, float, LongNumber)}


def _mended(record: Loose, source: InputFile, number: int, clock: HistoryClock) -> AnyOperationLine:
    fields = {}
    is_logged = record.has_prefix or has_level(record.value)
    for name, value in record.value.items():
        if name in OPERATION_FIELDS or (
            plain(name) in OPERATION_FIELDS and plain(name) not in record.value
        ):
            fields[plain(name)] = value
        elif not is_logger_field(name) and (_is_misspelt(name) or not is_logged):
            fields[name] = value
    if isinstance(kind := fields.get("operation"), str):
        fields["operation"] = _SPELLINGS.get(plain(kind), plain(kind))
        if fields["operation"] not in OPERATIONS:
            cause = f"there is no operation {kind!r}: there are {', '.join(OPERATIONS)}"
            raise source.error(cause, PAGE, number, record.line)
    if fields.get("responded") is None and fields.get("result", 0) is None:
        del fields["result"]  # many encoders write null for what is missing
    _respell(fields)
    long_times = _long_times(fields)
    fields |= {name: float(text) for name, text in long_times.items()}  # for the decoder
    try:
        clock.numbered(fields, source, number)
        line: AnyOperationLine = DECODER.decode(as_json(fields))
        return clock.with_exact_times(line, long_times) if long_times else line
    except (msgspec.DecodeError, ValueError) as error:
        raise source.error(str(error), PAGE, number, record.line) from None
