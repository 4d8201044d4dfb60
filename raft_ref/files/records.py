"""Finds the JSON objects of a format, its *records*, in a file.

A clean line is one record, and costs one call of the format's strict decoder. Only if that fails is
the line searched: for a record after a logger's prefix, inside its object or in a quoted string,
for several in an array, and for one that goes on in the next lines.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple, TypeAlias, TypeVar

from raft_ref.files.errors import TOO_DEEP, InputError
from raft_ref.files.indented import BegunRecord, begins_object
from raft_ref.files.limits import MAX_LINE, MAX_NESTING, is_too_deep, open_objects, size
from raft_ref.files.loggers import Piece, cleaned, is_logger_field, piece_of_line, piece_of_object
from raft_ref.files.sources import InputFile
from raft_ref.files.syntax import PARSER, NotJson, parse_at, syntax_problem

T = TypeVar("T")

FRAGMENT = "the line has only a part of an object", "complete the line, or remove it"
"""The cause and the remedy for `Skipped.fragment`."""

_OPENING = re.compile(r'\{\s*(?:\\*"|$)')
"""Where an object may begin. Other braces are those of a logger's prefix."""
_KEY = re.compile(r'"(\w+)\\*"\s*:')
_STRING_VALUE = re.compile(r'(?<=:)\s*"(?:[^"\\]++|\\.)*+"')
_PUNCTUATION = " \t[],\x1a\x1e"
_MOST_LAYERS = 4
"""The most strings around a record, as when Docker wraps a line in which slog quotes it."""


@dataclass(frozen=True, slots=True)
class RecordFormat(Generic[T]):
    """How the records of a format are known."""

    decode: Callable[[bytes], T]
    """Decodes a clean record, and raises `ValueError` for anything else."""
    is_record: Callable[[dict[str, Any]], bool]
    """Whether an object is meant as a record, valid or not."""
    hint: re.Pattern[str]
    """Is found in text that is meant as a record. If it has none, that is an error."""
    nesting: int = MAX_NESTING
    """The limit on the nesting of a clean record."""
    parser: json.JSONDecoder = PARSER
    """Parses the records that are not clean."""
    keys: frozenset[str] = frozenset()
    """Names of fields by which a record is known that has lost its beginning or its end."""


class Loose(NamedTuple):
    """A record that the strict decoder has not accepted: its reader must mend it, or refuse it."""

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


def records(
    source: InputFile, form: RecordFormat[T], skipped: Skipped
) -> Iterator[tuple[int, T | Loose]]:
    """The records of a file, each after the number of its line; ``skipped`` gets the other lines.

    Raises:
        InputError: if a line seems to have a record but is no JSON, and as `InputFile` does.
        OSError: if the file cannot be read.
    """
    decode, search = form.decode, _Search(source, form, skipped)
    unfinished, shallow = search.unfinished, 2 * form.nesting
    for number, line in source.lines():
        if not unfinished:
            try:
                # With a prefix, the record mostly begins at the first brace.
                record = decode(line if line[0] == 123 else search.after_prefix(line))
            except (ValueError, RecursionError):
                pass
            else:
                if len(line) <= shallow or not is_too_deep(line, form.nesting):
                    yield number, record
                    continue
        yield from search.add(number, line)
    yield from search.finish()


_Found: TypeAlias = Iterator[tuple[int, Any]]


class _Search:
    """The slow path."""

    def __init__(self, source: InputFile, form: RecordFormat[Any], skipped: Skipped) -> None:
        self._source, self._form, self._skipped = source, form, skipped
        self.unfinished: dict[str | int, BegunRecord] = {}
        """By stream: a line that a container runtime has split. By layer: an indented object."""

    def after_prefix(self, line: bytes) -> bytes:
        """The line from its first brace on, unless what is before that may matter."""
        start = line.find(b"{")
        prefix = line[:start]
        return line if start < 0 or b" P " in prefix or b'"' in prefix else line[start:]

    def add(self, number: int, line: bytes, layer: int = 0) -> _Found:
        """The records that end in the next line; in ``layer`` 1, that of a container's program."""
        part = None
        if layer in self.unfinished:
            part = self.unfinished[layer].continuation(line)
            if part is None:
                yield from self._release(layer)
        if part is None and not layer and (piece := piece_of_line(line)):
            yield from self._add_piece(number, piece)
        elif part is None and not begins_object(line):
            yield from self._search(number, line, layer=layer)
        else:
            part = line if part is None else part
            begun = self._hold(layer, number, part + b"\n")
            begun.depth += open_objects(part)
            if begun.depth <= 0 or begun.depth > MAX_NESTING:
                yield from self._release(layer)

    def finish(self) -> _Found:
        """The records that are left at the end of the file."""
        for stream in list(self.unfinished):
            yield from self._release(stream, is_at_end=True)

    def _hold(self, stream: str | int, number: int, part: bytes) -> BegunRecord:
        begun = self.unfinished.setdefault(stream, BegunRecord(number))
        begun.parts.append(part)
        begun.length += len(part)
        if begun.length > MAX_LINE:
            cause = f"the record is longer than {size(MAX_LINE)}, which is the limit"
            raise self._source.error(cause, "write one record a line", begun.number, begun.parts[0])
        return begun

    def _release(self, stream: str | int, *, is_at_end: bool = False) -> _Found:
        begun = self.unfinished.pop(stream)
        text = b"".join(begun.parts).removesuffix(b"\n")
        # A line that has its line end was written whole, so it is mistyped, not cut off.
        may_be_cut = is_at_end and (stream != 0 or self._source.is_open_ended)
        return self._search(begun.number, text, layer=int(stream == 1), may_be_cut=may_be_cut)

    def _add_piece(self, number: int, piece: Piece) -> _Found:
        line = piece.text
        if piece.stream in self.unfinished or not (piece.is_last or piece.may_be_whole):
            begun = self._hold(piece.stream, number, line)
            if not piece.is_last:
                return
            del self.unfinished[piece.stream]
            number, line = begun.number, b"".join(begun.parts)
        try:
            is_slow = 1 in self.unfinished or is_too_deep(line, self._form.nesting)
            found = None if is_slow else [(number, self._form.decode(line))]
        except (ValueError, RecursionError):
            found = None
        yield from found or self.add(number, line, layer=1)

    def _search(
        self, number: int, line: bytes, *, layer: int = 0, may_be_cut: bool = False
    ) -> _Found:
        text, has_any = cleaned(line), False
        try:
            for value in self._objects(text, layer):
                has_any = True
                if isinstance(value, Piece):
                    yield from self._add_piece(number, value)
                else:
                    yield number, Loose(value, line)
        except NotJson as error:
            is_last = self._source.is_open_ended and number == self._source.count
            if not (error.is_cut and (may_be_cut or is_last)):
                raise self._not_json(number, error) from None
            self._skipped.cut = number, line
            return
        except RecursionError:
            raise self._source.error(*TOO_DEEP, number, line) from None
        if not has_any and text.strip(_PUNCTUATION):
            self._skipped.count += 1 + line.count(b"\n")
            self._skipped.first = self._skipped.first or (number, line)
            if self._skipped.strange is None and _is_strange(text):
                self._skipped.strange = number, line
            if self._skipped.fragment is None and _is_fragment(text, self._form.keys):
                self._skipped.fragment = number, line

    def _objects(self, text: str, layer: int) -> Iterator[dict[str, Any] | Piece]:
        """The records in a text; in its outermost layer also the pieces.

        Raises:
            NotJson: if some of it is meant as a record.
            RecursionError: if that is nested too deep.
        """
        end, has_any, hinted = 0, False, None
        while opening := _OPENING.search(text, end):
            start = opening.start()
            if opening[0].endswith('\\"'):  # within a string, as in msg="{\"event\": ...}"
                start = _opening_quote(text, end, start)
            hinted = hinted or self._form.hint.search(text, end, start)
            try:
                value, end = parse_at(text, start, self._form.parser)
            except NotJson as error:
                is_bare = opening[0].endswith('"') and not text[:start].strip(_PUNCTUATION)
                is_last = error.is_cut and self._source.is_open_ended
                if (layer == 0 and (is_bare or is_last)) or self._form.hint.search(text, start):
                    raise
                break
            piece = piece_of_object(value) if layer == 0 and isinstance(value, dict) else None
            for each in [piece] if piece else self._within(value, layer):
                has_any = True
                yield each
        rest = self._form.hint.search(text, end)
        if not has_any and '{""' in text and self._form.hint.search(text.replace('""', '"')):
            raise NotJson("its quotes are doubled, as in CSV", "export it as text or JSON", text)
        if (rest and "{" in text[end:]) or ((rest or hinted) and not has_any):
            raise syntax_problem(text, end if rest else len(text))

    def _within(self, value: object, layer: int) -> Iterator[dict[str, Any] | Piece]:
        if isinstance(value, dict) and self._form.is_record(value):
            yield value
        elif isinstance(value, dict | list):
            for each in value.values() if isinstance(value, dict) else value:
                if isinstance(each, dict | list) or (isinstance(each, str) and "{" in each):
                    yield from self._within(each, layer)
        elif isinstance(value, str) and layer < _MOST_LAYERS:
            try:
                yield from self._objects(value, layer + 1)
            except NotJson as error:
                error.is_cut = False  # the string around it is whole
                raise

    def _not_json(self, number: int, error: NotJson) -> InputError:
        more, line, column = error.place
        return self._source.error(error.cause, error.remedy, number + more, line, column)


def _is_strange(text: str) -> bool:
    try:
        value = json.loads(text.strip(_PUNCTUATION))
    except (ValueError, RecursionError):
        return False
    return isinstance(value, dict) and not any(map(is_logger_field, value))


def _is_fragment(text: str, keys: frozenset[str]) -> bool:
    if keys.isdisjoint(_KEY.findall(text)):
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
    """A mended record, for the strict decoder."""
    return json.dumps(value).encode()
