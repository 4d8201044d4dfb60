"""Finds the JSON objects of a format, its *records*, in the lines of a log.

The logs that users give raft-ref to check, such as a Raft's steps or messages, are mixed with their
application's other output. Each format's reader passes a `RecordFormat`, which says how to know its
records.

A record must be whole within one line. `records` passes each line, from its first brace on, to the
format's strict decoder. Only if that fails is the line searched: a record may stand among other
text or objects, or in a field of a logger's object, or in a quoted string.

A line without a record is skipped and counted, unless it `may_be_record`. That is an error, since a
verdict that ignores the line could be wrong.
"""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from model_check.inputs.loggers import binary_journal_message, is_logger_field, without_colours
from model_check.inputs.pretty import PrintedFields
from model_check.inputs.signs import RecordSigns, is_other_record, may_be_record
from model_check.inputs.sources import InputFile
from model_check.inputs.syntax import CUT_AND_CONTINUED, PARSER, NotJson, parse_at
from raft_ref.support.errors import TOO_DEEP
from raft_ref.support.limits import MAX_NESTING, is_too_deep
from raft_ref.support.utf8 import STRAY, decoded, has_stray_bytes, stray_byte_error

_MAKE_WHOLE = (
    "complete it, or remove it. Join indented JSON with jq -c . (an array with jq -c '.[]'), and "
    "lines that a container has split with docker logs or kubectl logs"
)
FRAGMENT = "the line has only a part of an object", _MAKE_WHOLE
"""The cause and the remedy for `Skipped.fragment`."""

_BRACE = ord("{")
_OPENING = re.compile(r'\{\s*(?:\\*"|$)')
"""Where an object may begin. Other braces are those of a logger's prefix."""
_QUOTED_NAME = re.compile(r"""["']\s*:""")
_KEY = re.compile(r'"(\w+)\\*"\s*:')
_STRING_VALUE = re.compile(r'(?<=:)\s*"(?:[^"\\]++|\\.)*+"')
_PUNCTUATION = " \t[],\x1a\x1e"
_MOST_QUOTINGS = 4
"""The most strings around a record, as when Docker wraps a line in which slog quotes it."""


@dataclass(frozen=True, slots=True)
class RecordFormat[T]:
    """How the records of a format are known."""

    decode: Callable[[bytes], T]
    """Decodes a clean record, and raises `ValueError` for anything else."""
    is_record: Callable[[dict[str, Any]], bool]
    """Whether an object is meant as a record, valid or not."""
    signs: RecordSigns
    """Are found in text that is meant as a record. If it has none, that is an error."""
    nesting: int = MAX_NESTING
    """The limit on the nesting of a clean record."""
    parser: json.JSONDecoder = PARSER
    """Parses the records that are not clean."""


class Loose(NamedTuple):
    """A record that the strict decoder has not accepted: its reader must fix it, or refuse it."""

    value: dict[str, Any]
    line: bytes
    """The line that it was found in."""

    @property
    def has_prefix(self) -> bool:
        """Whether a logger has written the line, so that it may have added any fields."""
        return self.line.lstrip(b" \t[,")[:1] not in (b"{", b"")


@dataclass(slots=True)
class Skipped:
    """The lines of a file that have given no record."""

    count: int = 0
    """The number of other lines, such as those that a program logs for people."""
    first: tuple[int, bytes] | None = None
    """The first of them, after its number."""
    strange: tuple[int, bytes] | None = None
    """The first of them that is an object without any field of a logger."""
    fragment: tuple[int, bytes] | None = None
    """The first of them that is a part of an object, with a field of the format."""
    cut: tuple[int, bytes] | None = None
    """The line in whose middle the file ends, after its number."""
    printed: PrintedFields = field(default_factory=PrintedFields, compare=False)
    """The fields in the latest of them."""


def records[T](
    source: InputFile, form: RecordFormat[T], skipped: Skipped
) -> Iterator[tuple[int, T | Loose]]:
    """The records of a file, each after the number of its line; ``skipped`` gets the other lines.

    Raises:
        InputError: if a line seems to have a record but is no JSON, and as `InputFile` does.
        OSError: if the file cannot be read.
    """
    decode = form.decode
    shallow = 2 * form.nesting  # no line of at most this length is nested too deep
    for number, line in source.lines():
        try:
            record = decode(line if line[0] == _BRACE else _after_prefix(line))
        except ValueError, RecursionError:
            pass
        else:
            # The decoder does not look at the text of a field that it skips, or keeps as it is.
            is_text = not (source.has_stray_bytes and has_stray_bytes(line))
            if is_text and (len(line) <= shallow or not is_too_deep(line, form.nesting)):
                yield number, record
                continue
        for value in _search_line(source, number, line, form, skipped):
            yield number, Loose(value, line)


def _after_prefix(line: bytes) -> bytes:
    """The line from its first brace on. A prefix stays if it may be a record: one with a quote,
    or with fields of which the last runs into the brace."""
    start = line.find(b"{")
    prefix = line[:start]
    is_suspect = b'"' in prefix or (prefix[-1:].isalnum() and b"=" in prefix)
    return line if start < 0 or is_suspect else line[start:]


def _search_line(
    source: InputFile, number: int, line: bytes, form: RecordFormat[Any], skipped: Skipped
) -> Iterator[dict[str, Any]]:
    """The records in a line that the strict decoder has refused."""
    text = decoded(without_colours(line))
    has_stray = source.has_stray_bytes and STRAY.search(text)
    may_be_cut = source.is_open_ended and number == source.count
    has_record = False
    try:
        for value in _records_in_text(text, form, may_be_cut=may_be_cut):
            if has_stray and any(map(STRAY.search, _texts_in(value))):
                raise stray_byte_error(text, source.name, number)
            has_record = True
            yield value
    except NotJson as error:
        if error.is_cut and may_be_cut:
            skipped.cut = number, line
            return
        if has_stray:
            raise stray_byte_error(text, source.name, number) from None
        remedy = _MAKE_WHOLE if error.is_cut else error.remedy
        _, shown, column = error.place
        raise source.error(error.cause, remedy, number, shown, column) from None
    except RecursionError:
        raise source.error(*TOO_DEEP, number, line) from None
    if not has_record and text.strip(_PUNCTUATION):
        require_no_record(source, number, line, text, form.signs, skipped)
        _skip(number, line, text, form.signs, skipped)


def require_no_record(
    source: InputFile, number: int, line: bytes, text: str, signs: RecordSigns, skipped: Skipped
) -> None:
    """Refuse to skip a line, which has this ``text``, if it `may_be_record`, alone or together with
    those that were ``skipped`` just before."""
    text = STRAY.sub("", text)
    if may_be_record(text, signs, is_whole=True):
        source.require_utf8(line, number)
        if _is_fragment(text, signs):
            raise source.error(*FRAGMENT, number, line)
        cause = "it has the fields of a record, but cannot be read as one"
        remedy = "correct the names of its fields, and write it as the other records are"
        raise source.error(cause, remedy, number, line)
    if skipped.printed.complete_record(number, text, signs):
        cause = "together with the lines before it, it has the fields of a record"
        raise source.error(cause, "write each record as the others are, in one line", number, line)


def _skip(number: int, line: bytes, text: str, signs: RecordSigns, skipped: Skipped) -> None:
    skipped.count += 1
    skipped.first = skipped.first or (number, line)
    if skipped.strange is None and _is_strange(text, signs):
        skipped.strange = number, line
    if skipped.fragment is None and _is_fragment(text, signs):
        skipped.fragment = number, line


def _texts_in(value: object) -> Iterator[str]:
    """The names and the strings in a JSON value."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for each in (*value, *value.values()) if isinstance(value, dict) else value:
            yield from _texts_in(each)


def _records_in_text(
    text: str, form: RecordFormat[Any], quotings: int = 0, *, may_be_cut: bool = False
) -> Iterator[dict[str, Any]]:
    """The records in a line, or in a string that stands within this many ``quotings`` in a line.

    Raises:
        NotJson: if a part of the text is meant as a record, but is none.
        RecursionError: if a record is nested too deep.
    """
    end = 0  # of the last JSON value
    last: dict[str, Any] | None = None  # the latest record
    before = ""  # the text in front of the JSON values
    while opening := _OPENING.search(text, end):
        start = opening.start()
        if opening[0].endswith('\\"'):  # within a string, as in msg="{\"event\": ...}"
            start = _opening_quote(text, end, start)
        before += text[end:start]
        try:
            value, end = parse_at(text, start, form.parser)
        except NotJson as error:
            begins_line = opening[0].endswith('"') and not text[:start].strip(_PUNCTUATION)
            is_meant = (begins_line and not quotings) or (error.is_cut and may_be_cut)
            is_csv = text.startswith('{""', start)
            if error.is_cut and may_be_cut:
                yield from _record_after_cut(text, start, form)
            if is_meant or (not is_csv and may_be_record(text[start:], form.signs)):
                raise
            break
        for last in _records_in_value(value, form, quotings):
            yield last
    _require_no_other_record(text, before, end, last, form.signs)


def _require_no_other_record(
    text: str, before: str, end: int, last: dict[str, Any] | None, signs: RecordSigns
) -> None:
    """Refuse a record in what stands ``before`` the JSON values of a text, or after their ``end``.

    ``last`` is the last record among them. Beside it, a logger may repeat fields as context.
    """
    after = text[end:]
    if last is None and '{""' in text and may_be_record(text, signs):
        raise NotJson("its quotes are doubled, as in CSV", "export it as text or JSON", text)
    if last is None or "{" in after or after[:1].isalnum():
        if may_be_record(after, signs):
            raise _why_no_record(text, end)
    elif is_other_record(after, last, signs):
        raise _why_no_record(text, end)
    is_printed = "}" in before and _QUOTED_NAME.search(before)
    if (last is None or is_printed or before[-1:].isalnum()) and may_be_record(before, signs):
        raise _why_no_record(before, 0)


def _record_after_cut(text: str, start: int, form: RecordFormat[Any]) -> Iterator[dict[str, Any]]:
    """The whole record, if any, that ends a text whose object at ``start`` is cut off.

    Raises:
        NotJson: if that object is a record, too. It is then not the last one of its file.
    """
    text = text.rstrip()
    position = start + 1
    unclosed = 0
    while unclosed <= MAX_NESTING and (opening := _OPENING.search(text, position)):
        try:
            value, position = form.parser.raw_decode(text, opening.start())
        except ValueError:
            position = opening.end()
            unclosed += 1
            continue
        if position == len(text) and (found := [*_records_in_value(value, form, 0)]):
            begun = text[start : opening.start()]
            if not form.signs.fields.isdisjoint(_KEY.findall(begun)):
                raise NotJson(*CUT_AND_CONTINUED, text, opening.start())
            yield from found


def _records_in_value(
    value: object, form: RecordFormat[Any], quotings: int
) -> Iterator[dict[str, Any]]:
    """A JSON value if it is a record, and otherwise the records that it holds."""
    if isinstance(value, dict) and form.is_record(value):
        yield value
    elif isinstance(value, dict) and (text := binary_journal_message(value)):
        yield from _records_in_value(text, form, quotings)
    elif isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _records_in_value(each, form, quotings)
    elif isinstance(value, str) and ("{" in value or '"' in value) and quotings < _MOST_QUOTINGS:
        yield from _records_in_string(value, form, quotings + 1)


def _records_in_string(text: str, form: RecordFormat[Any], quotings: int) -> list[dict[str, Any]]:
    """The records in a string. A part of one is an error: a container may have split its line."""
    try:
        found = list(_records_in_text(text, form, quotings))
    except NotJson as error:
        # The string is whole, so its writer was not killed here.
        if error.is_cut or _is_fragment(text, form.signs):
            raise NotJson(*FRAGMENT, text) from None
        raise
    if not found and _is_fragment(text, form.signs):
        raise NotJson(*FRAGMENT, text)
    return found


def _why_no_record(text: str, start: int) -> NotJson:
    """Why a text that is meant as a record has no JSON object from an index on."""
    brace = text.find("{", start)
    if brace >= 0:
        try:
            parse_at(text, brace)
        except NotJson as error:
            return error
    cause = "it has the fields of a record, but no whole JSON object"
    remedy = "log each record as JSON, in one line. Join indented JSON with jq -c ."
    return NotJson(cause, f"{remedy} (an array with jq -c '.[]')", text)


def _is_strange(text: str, signs: RecordSigns) -> bool:
    try:
        value = json.loads(text.strip(_PUNCTUATION))
    except ValueError, RecursionError:
        return False
    # Some names, such as "v", are both a logger's and the format's.
    is_shared = isinstance(value, dict) and len(value) > 1 and signs.fields.issuperset(value)
    return is_shared or (isinstance(value, dict) and not any(map(is_logger_field, value)))


def _is_fragment(text: str, signs: RecordSigns) -> bool:
    if signs.fields.isdisjoint(_KEY.findall(text)):
        return False
    outside = _STRING_VALUE.sub("", text)
    return outside.count("{") != outside.count("}") and text.count("{") != text.count("}")


def _opening_quote(text: str, start: int, inside: int) -> int:
    """The index of the quote that begins the string around an index; else that index."""
    quote = text.rfind('"', start, inside)
    while quote > start and text[quote - 1] == "\\":
        quote = text.rfind('"', start, quote)
    return inside if quote < 0 else quote


def as_json(value: object) -> bytes:
    """Return a fixed record as JSON, for the strict decoder."""
    return json.dumps(value).encode()
