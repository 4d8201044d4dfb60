"""Reads a *wire*, a recording of a Raft cluster's messages, from a file, and checks it.

This is where ``raft-ref wire`` begins. `format` defines the records, and `verdict` runs the checks.

Each record is a JSON object whose field ``e`` names an event. Other lines, such as an application's
log output, are skipped; but an object with neither ``e`` nor a logger's field makes the verdict
``inconclusive`` and discards all findings, since it may be a mistyped record that would explain
them. Invalid input gives the verdict ``malformed`` rather than an exception.
"""

from collections.abc import Iterator
from difflib import get_close_matches
from pathlib import Path
from typing import Any, get_args

import msgspec
from msgspec.structs import fields, replace

from model_check.inputs.loggers import has_level
from model_check.inputs.records import FRAGMENT, Loose, RecordFormat, Skipped, records
from model_check.inputs.signs import RecordSigns
from model_check.inputs.sources import InputFile
from model_check.wire.checks import Allowance
from model_check.wire.corrections import FieldCorrections
from model_check.wire.format import MalformedWire, WireRecord
from model_check.wire.recording import WireRecording
from model_check.wire.report import WireVerdict
from model_check.wire.verdict import check_recording
from raft_ref.support.errors import InputError, excerpt

_SEE = "see spec/formats/wire_format.md"
_EVENTS = [each.__struct_config__.tag for each in get_args(WireRecord)]
_SIGNS = RecordSigns(
    # The name "e" may have a wrong letter. A payload has fields, unlike a version in "v".
    {r"e\w?|\we?": _EVENTS, "life": r"\d", "v": r"[\w.]*\s?(?:\{|[(\[]\W{0,3}[a-z]\w*\W{0,2}[:=])"},
    ("e", "server", "life", "id", "to", "call", "v", "voters", "reason", "n"),
)
_REQUIRED = [
    {field.encode_name for field in fields(each) if field.required} for each in get_args(WireRecord)
]
"""The fields that each kind of record must have."""


def _is_record(value: dict[str, Any]) -> bool:
    """Whether an object is meant as a record. A logger's line may have an error in ``e``."""
    if "e" not in value:
        return False
    event = str(value["e"])
    is_logged = has_level(value) or "msg" in value or "message" in value
    if not is_logged or get_close_matches(event[:40].lower(), _EVENTS, cutoff=0.7):
        return True
    return " " not in event and any(it and it <= value.keys() for it in _REQUIRED)


_FORMAT: RecordFormat[WireRecord] = RecordFormat(
    msgspec.json.Decoder(WireRecord).decode,
    _is_record,
    _SIGNS,
)
"""How to decode a record, and how to recognise one in a JSON object or in a line of text."""


def check_wire_file(path: Path, corrections: FieldCorrections | None = None) -> WireVerdict:
    """Return the verdict on the run in a file; ``malformed`` if the file is not a valid recording.

    Raises:
        OSError: if it cannot be read.
    """
    return read_and_check_wire(path, corrections)[1]


def read_and_check_wire(
    path: Path, corrections: FieldCorrections | None = None, allowance: Allowance | None = None
) -> tuple[WireRecording | None, WireVerdict]:
    """Return the parsed recording in a file, or None if it is malformed, and the verdict on it.

    Raises:
        OSError: if it cannot be read.
    """
    source = InputFile(path)
    skipped = Skipped()
    notes: list[str] = []
    # A file, unlike a pipe, can be read again to quote evidence, so its records need not be kept.
    is_file = str(path) != "-" and path.is_file()
    again = _records_in(InputFile(path), Skipped(), []) if is_file else None
    try:
        first = _records_in(source, skipped, notes)
        wire = WireRecording(first, corrections or FieldCorrections(), again)
        verdict = check_recording(wire, allowance)
        # A broken record within the file; a last line that is cut off gets only a note.
        if skipped.fragment:
            raise source.error(*FRAGMENT, *skipped.fragment)
        if not verdict.lines:
            raise source.error("it has no line of a wire", _SEE)
    except MalformedWire as error:
        problem = source.error(error.cause, error.remedy, error.line)
        return None, WireVerdict(
            file=source.name, verdict="malformed", reasons=[str(problem)], misread=error.cause
        )
    except InputError as error:
        return None, WireVerdict(file=source.name, verdict="malformed", reasons=[str(error)])
    verdict = replace(
        verdict, file=source.name, notes=[*verdict.notes, *notes, *_notes_on_skipped_lines(skipped)]
    )
    if skipped.strange is None:
        return wire, verdict
    # The strange object may be a record with a mistyped "e", and a missing record can make a server
    # look wrong.
    number, line = skipped.strange
    reason = f'line {number} is an object without the field "e": {excerpt(line)}'
    reasons = [reason, *verdict.reasons]
    return wire, replace(verdict, verdict="inconclusive", findings=(), reasons=reasons)


def records_of(path: Path) -> Iterator[WireRecord]:
    """Yield the records in a file that is known to be a valid recording."""
    return (record for _, record in _records_in(InputFile(path), Skipped(), []))


def _records_in(
    source: InputFile, skipped: Skipped, notes: list[str]
) -> Iterator[tuple[int, WireRecord]]:
    """Yield each record with a strictly rising line number, which identifies it in the checks.

    A `Loose` record is a JSON object that the fast decoder did not take. It is validated here.
    """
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


def _notes_on_skipped_lines(skipped: Skipped) -> Iterator[str]:
    if skipped.first:
        number, line = skipped.first
        yield f"{skipped.count:,} other lines are skipped; the first is {number}: {excerpt(line)}"
    if skipped.cut:
        yield f"the file ends in the middle of line {skipped.cut[0]}, which is left out"
