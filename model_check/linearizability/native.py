"""Reads a file in the format of raft-ref, and mends what a logger has done to its lines."""

from __future__ import annotations

import re
from typing import Any

import msgspec

from model_check.linearizability.format import DECODER, OPERATIONS, AnyOperationLine
from raft_ref.files.loggers import is_logger_field, plain
from raft_ref.files.records import Loose, RecordFormat, Skipped, as_json, records
from raft_ref.files.sources import InputFile

PAGE = "see spec/formats/history_format.md"
_FIELDS = {"operation", "client", "key", "value", "expected", "invoked", "responded", "result"}
_SPELLINGS = {"read": "get", "write": "set", "put": "set", "delete": "del", "compareandset": "cas"}


def _is_operation(value: dict[str, Any]) -> bool:
    names = set(map(plain, value))
    if "operation" in names and not any(map(is_logger_field, value)):
        return not isinstance(value.get("operation"), dict)
    return "invoked" in names or len(names & _FIELDS) > 3


_FORMAT = RecordFormat(DECODER.decode, _is_operation, re.compile(r'["\']invoked\\*["\']\s*:'))


def read_lines(source: InputFile, skipped: Skipped) -> list[AnyOperationLine]:
    """The operations in a file.

    Raises:
        InputError: if a line is malformed.
    """
    return [
        _mended(record, source, number) if isinstance(record, Loose) else record
        for number, record in records(source, _FORMAT, skipped)
    ]


def _mended(record: Loose, source: InputFile, number: int) -> AnyOperationLine:
    fields = {}
    for name, value in record.value.items():
        if name in _FIELDS or (plain(name) in _FIELDS and plain(name) not in record.value):
            fields[plain(name)] = value
        elif not is_logger_field(name):
            fields[name] = value
    if isinstance(kind := fields.get("operation"), str):
        fields["operation"] = _SPELLINGS.get(plain(kind), plain(kind))
        if fields["operation"] not in OPERATIONS:
            cause = f"there is no operation {kind!r}: there are {', '.join(OPERATIONS)}"
            raise source.error(cause, PAGE, number, record.line)
    if fields.get("responded") is None and fields.get("result", 0) is None:
        del fields["result"]  # many encoders write null for what is missing
    try:
        line: AnyOperationLine = DECODER.decode(as_json(fields))
    except (msgspec.DecodeError, ValueError) as error:
        raise source.error(str(error), PAGE, number, record.line) from None
    return line
