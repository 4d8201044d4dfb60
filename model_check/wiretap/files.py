"""Judges the wire in a file."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import msgspec
from msgspec.structs import replace

from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.format import MalformedWire, WireRecord
from model_check.wiretap.judge import judge_recording
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.report import WireVerdict
from raft_ref.files.errors import InputError, excerpt
from raft_ref.files.records import Loose, RecordFormat, Skipped, records
from raft_ref.files.sources import InputFile

_SEE = "see spec/formats/wire_format.md"
_FORMAT: RecordFormat[WireRecord] = RecordFormat(
    msgspec.json.Decoder(WireRecord).decode,
    lambda value: "e" in value,
    re.compile(r'"e\\*"\s*:\s*\\*"(?:up|down|send|deliver|handled|return|apply|item|gap)\b'),
)


def judge_file(path: Path, corrections: FieldCorrections | None = None) -> WireVerdict:
    """The verdict on one run; ``malformed`` if the file is no wire.

    Raises:
        OSError: if it cannot be read.
    """
    return read_and_judge(path, corrections)[1]


def read_and_judge(
    path: Path, corrections: FieldCorrections | None = None
) -> tuple[WireRecording | None, WireVerdict]:
    """The same verdict, after the wire; there is none if it is malformed.

    Raises:
        OSError: if it cannot be read.
    """
    source, skipped = InputFile(path), Skipped()
    notes: list[str] = []
    is_file = str(path) != "-" and path.is_file()
    again = _records_in(InputFile(path), Skipped(), []) if is_file else None
    try:
        first = _records_in(source, skipped, notes)
        wire = WireRecording(first, corrections or FieldCorrections(), again)
        found = judge_recording(wire)
        if not found.lines:
            raise source.error("it has no line of a wire", _SEE)
    except MalformedWire as error:
        problem = source.error(error.cause, error.remedy, error.line)
        return None, WireVerdict(file=source.name, verdict="malformed", reasons=[str(problem)])
    except InputError as error:
        return None, WireVerdict(file=source.name, verdict="malformed", reasons=[str(error)])
    found = replace(found, file=source.name, notes=[*found.notes, *notes, *_notes(skipped)])
    if skipped.strange is None:
        return wire, found
    # It may be a record with a mistyped "e", and a missing record can make a server look wrong.
    number, line = skipped.strange
    reason = f'line {number} is an object without the field "e": {excerpt(line)}'
    reasons = [reason, *found.reasons]
    return wire, replace(found, verdict="inconclusive", findings=(), reasons=reasons)


def _records_in(
    source: InputFile, skipped: Skipped, notes: list[str]
) -> Iterator[tuple[int, WireRecord]]:
    number = 0
    for numbered in records(source, _FORMAT, skipped):
        line, record = numbered
        if line > number and type(record) is not Loose:
            number = line
            yield numbered  # type: ignore[misc]
            continue
        if line <= number and not notes:
            notes.append(f"line {line} has several records; each counts as a line from there on")
        number = max(line, number + 1)
        if not isinstance(record, Loose):
            yield number, record
            continue
        try:
            yield number, msgspec.convert(record.value, WireRecord)
        except (msgspec.ValidationError, UnicodeError) as error:
            raise source.error(str(error), _SEE, line, record.line) from None


def _notes(skipped: Skipped) -> Iterator[str]:
    if skipped.first:
        number, line = skipped.first
        yield f"{skipped.count:,} other lines are skipped; the first is {number}: {excerpt(line)}"
    if skipped.cut:
        yield f"the file ends in the middle of line {skipped.cut[0]}, which is left out"
