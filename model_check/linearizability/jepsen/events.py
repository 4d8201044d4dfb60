"""Reads the *events* of a Jepsen history from a file, in any of the forms in which tools write
them.

An event is the invocation or the completion of an operation. In EDN, Clojure's notation, it is a
map such as ``{:process 0, :type :invoke, :f :write, :value 3}``. The same fields may come as JSON,
or as the columns of ``history.txt`` or of a log. Each form has its generator here, which
`model_check.linearizability.history_file` chooses. `calls` then pairs the events.

A line that seems to be a damaged event is an error, since skipping it could change the verdict.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import msgspec

from model_check.inputs.loggers import without_colours
from model_check.inputs.records import Loose, RecordFormat, Skipped, records, require_no_record
from model_check.inputs.sources import InputFile
from model_check.linearizability.decimals import EXACT_PARSER, LongNumber, exact_number
from model_check.linearizability.jepsen.edn import EdnParser, NotEdn, first_form
from model_check.linearizability.jepsen.edn_values import as_text, atom, content, double, string
from model_check.linearizability.signs import SIGNS
from raft_ref.support.utf8 import after_stray_bytes, decoded, has_stray_bytes

_PART_OF_EVENT = re.compile(rb"(?:^|[\s{]):\w|\b(?i:ok|fail)\b|\w\t|^\s*\d+ |^[^{]*\}\s*$")
"""Matches a keyword, an outcome, a column, a leading process number, or the end of a map."""


@dataclass(slots=True)
class SkippedLines(Skipped):
    """The lines of one of Jepsen's files that have given no event."""

    suspects: list[tuple[int, bytes]] = field(default_factory=list)
    """Those that have some part of an event, each after its number."""

    def add(self, source: InputFile, number: int, line: bytes) -> None:
        """Count a line without an event.

        Raises:
            InputError: if it may be an event in another format.
        """
        text = decoded(_message(line))
        # The generator in a log's description of the test has invocations without a process.
        is_invocation = _MAP.match(line) and _INVOCATION.search(line) and b":process" in line
        if SIGNS.part.search(text) or is_invocation:
            cause = "the event is not in the format of the others"
            raise source.error(cause, "give each history in a file of its own", number, line)
        # A log repeats events as maps in its analysis, so `lost_answers` decides on those.
        if not _OF_MAP.search(line):
            require_no_record(source, number, line, text, SIGNS, self)
        self.count += 1
        self.first = self.first or (number, line)
        if _PART_OF_EVENT.search(line):
            self.suspects.append((number, line))


class JepsenEvent(msgspec.Struct, frozen=True, gc=False):
    """An event with the fields of Jepsen's maps, and its place in a file."""

    process: Any
    kind: str
    """The ``:type``, such as ``ok``."""
    f: Any
    """The function, such as ``:read``."""
    key: Any
    value: Any
    time: Any
    """None if it is missing. It stays text until it is needed."""
    source: InputFile
    line: int


NEMESIS = ":nemesis"
"""The process that injects faults. Its events are no operations."""
_TYPES = {
    spelling: name
    for name in ("invoke", "ok", "fail", "info")
    for spelling in (name, f":{name}", f":{name}".encode())
}
_FIELDS = (":process", ":type", ":f", ":key", ":value", ":time")
_SECOND_RUN = "a second run begins here", "put each run in a file of its own"
_MAP_REMEDY = "an event is a map with :process, :type, :f and :value"
_WORD = re.compile(rb":?[a-z][a-z-]*")
_FLAT = re.compile(rb'\[[^"\[\](){};#^\\\x80-\xff]*\]')


class _Values(dict[bytes, Any]):
    """The value that each text begins with. Most texts occur many times."""

    def __missing__(self, text: bytes) -> Any:
        value: Any
        if text.isdigit() or _WORD.fullmatch(text):
            value = atom(text.decode())
        elif text[:1] == b'"' and text.find(b'"', 1) == len(text) - 1 and b"\\" not in text:
            value = string(text[1:-1].decode())
        elif _FLAT.fullmatch(text):
            value = tuple(map(atom, text[1:-1].decode().replace(",", " ").split()))
        else:
            value = first_form(text.decode())
        if len(text) < 200:
            self[text] = value
        return value


# --- EDN -----------------------------------------------------------------------------------------

_ATOM = r'[^\s,"();\[\]{}#\\]++'
_STRING = r'"(?:[^"\\]++|\\.)*+"'
_VECTOR = rf'\[(?:[^"();\[\]{{}}#\\]++|{_STRING}|%s)*+\]'
_VALUE = f"{_ATOM}|{_STRING}|" + _VECTOR % (_VECTOR % (_VECTOR % "(?!)"))
"""An atom, a string, or vectors up to three deep. ``(?!)`` never matches, and ends the nesting."""
_MOST_LAYOUTS = 6
_MOST_KNOWN = 4096
_LEARNT_AFTER = 4
"""This many maps with the same keys are parsed before a pattern is made for them."""

_LOGGED = re.compile(rb"[A-Za-z0-9\x1b\xc3-\xed]|-- |\[\w")
"""Matches the beginning of a logger's line: a word, a time, a colour or a bracketed tag."""
_OF_MAP = re.compile(rb":(?:process|type|f|value)\s")

type _Layout = tuple[Callable[[bytes], re.Match[bytes] | None], tuple[int, ...]]

_LAYOUTS: dict[tuple[str, ...], _Layout] = {}
"""Those that were made so far. The next file mostly has the same."""


def _layout(keys: tuple[str, ...]) -> _Layout:
    """The pattern of a line with one map that has these keys and simple values, and the numbers of
    its groups for `_FIELDS`. It is ten times as fast as the parser."""
    patterns = dict.fromkeys((":process", ":f", ":time"), _ATOM)
    patterns |= {":type": ":invoke|:ok|:fail|:info", ":index": "[1-9][0-9]*+"}
    patterns |= {":key": f"{_ATOM}|{_STRING}"}
    fields = r"[ ,]++".join(f"{re.escape(each)} ({patterns.get(each, _VALUE)})" for each in keys)
    # The last group never matches, so it gives None for each field that these maps lack.
    pattern = rf"\s*+(?:#[a-z][\w.]*+ ?)?\{{{fields}\}}[\s,]*+(x(?!))?"
    numbers = (keys.index(each) + 1 if each in keys else len(keys) + 1 for each in _FIELDS)
    return re.compile(pattern.encode(errors="replace")).fullmatch, tuple(numbers)


def _learn(layouts: list[_Layout], keys: tuple[str, ...], count: int) -> None:
    """Add the layout of maps with these keys, if it is at hand or ``count`` makes it worthwhile."""
    if keys not in _LAYOUTS and count == _LEARNT_AFTER and len(keys) < 16:
        _LAYOUTS[keys] = _layout(keys)
    if keys in _LAYOUTS and _LAYOUTS[keys] not in layouts:
        layouts.append(_LAYOUTS[keys])


def edn_events(  # noqa: C901 - for speed
    source: InputFile,
    lines: Iterable[tuple[int, bytes]],
    skipped: SkippedLines,
    end_before: Callable[[int], str] = lambda _: "\n",
) -> Iterator[JepsenEvent]:
    """The events in lines of EDN: maps, with or without a vector or list around them.

    A logger's lines may stand between them. ``end_before`` gives the line end before a line.

    Raises:
        InputError: if they have anything else, or end in the middle of a form.
    """
    parser = EdnParser(is_wrapped=True)
    values = _Values({None: None})  # type: ignore[dict-item]
    layouts: list[_Layout] = []
    seen: Counter[tuple[str, ...]] = Counter()
    known: dict[bytes, tuple[Any, str, Any, Any, Any, Any, InputFile]] = {}
    """Lines without a time, many of which come again."""
    number = 0
    parsed = 0
    line = b""
    is_between = True
    try:
        for number, line in lines:
            # Three ways, the fastest first: a line seen before, a learnt pattern, and the parser.
            # The first two apply only if the parser is not in the middle of a form.
            if known and line in known and is_between:
                yield JepsenEvent(*known[line], number)
                continue
            for match, groups in layouts if is_between and not source.has_stray_bytes else ():
                if found := match(line):
                    process, kind, f, key, value, time = found.group(*groups)
                    kind, key, value = _TYPES[kind], values[key], values[value]
                    fields = values[process], kind, values[f], key, value, time, source
                    if time is None and len(known) < _MOST_KNOWN:
                        known[line] = fields
                    yield JepsenEvent(*fields, number)
                    break
            else:
                # `lines` omits blank lines, but within a string they are data.
                for blank in range(parsed + 1, number) if parser.is_in_string else ():
                    yield from parser.feed(source.recent_line(blank).decode(), end_before(blank))
                parsed = number
                rest = after_stray_bytes(line) if is_between and source.has_stray_bytes else line
                is_logged = is_between and not parser.wrapper and _LOGGED.match(rest)
                text = _map_in(rest) if is_logged else rest
                if is_logged and not text and not _OF_MAP.search(line):
                    skipped.add(source, number, line)
                    continue
                for form in parser.feed(decoded(text or rest), end_before(number)):
                    yield _event_of_map(form, source, number, is_first=not seen)
                    seen[keys := tuple(form)] += 1
                    if len(layouts) < _MOST_LAYOUTS:
                        _learn(layouts, keys, seen[keys])
                is_between = parser.is_between_forms
    except NotEdn as error:
        source.require_utf8(line, number)
        raise source.error(error.args[0], error.args[1], number, line) from None
    if parser.unfinished or parser.wrapper:
        remedy = "remove the event that is cut off" if parser.unfinished else "close it"
        what = "a map" if parser.unfinished else "the list of events"
        raise source.error(f"the file ends in the middle of {what}", remedy, number, line)


def _event_of_map(form: object, source: InputFile, number: int, *, is_first: bool) -> JepsenEvent:
    if not isinstance(form, dict):
        raise NotEdn("it has something other than an event", _MAP_REMEDY)
    if missing := [each for each in _FIELDS[:3] if each not in form]:
        raise NotEdn(f"a map has no {missing[0]}", _MAP_REMEDY)
    process, kind, f, key, value, time = map(form.get, _FIELDS)
    if not isinstance(kind := content(kind), str) or kind.lower() not in _TYPES:
        raise NotEdn(f"the type {kind} is unknown", "write invoke, ok, fail or info")
    if form.get(":index") == 0 and not is_first:
        raise NotEdn(*_SECOND_RUN)
    return JepsenEvent(process, _TYPES[kind.lower()], f, key, value, time, source, number)


_MAP = re.compile(rb"\{:(?=.*\btype :(?:invoke|ok|fail|info)\b)")

_INVOCATION = re.compile(rb':type\s+[:"]?(?i:invoke)\b')
_EVENT = re.compile(rb"\{:|:(?:invoke|ok|fail|info)\b")
_STRINGS = re.compile(f"({_STRING})".encode())
_RSYSLOG_TAB = b"#011"
_MESSAGE_FIELDS = ("MESSAGE", "log", "message", "msg")
"""Where journalctl, Docker and loggers put the text of a line."""
_QUOTED = re.compile(rb'(?:^| )msg=("(?:[^"\\]++|\\.)*+")')


def maps_in_log(source: InputFile, skipped: SkippedLines) -> Iterator[tuple[int, bytes]]:
    """The lines of a log that have an event as a map, without what the logger has added.

    Raises:
        InputError: if a line has a part of an invocation.
    """
    for number, line in source.lines():
        if found := _map_in(line):
            yield number, found
        elif _INVOCATION.search(line):
            raise source.error("the event cannot be read", _MAP_REMEDY, number, line)
        else:
            skipped.add(source, number, line)


def _map_in(line: bytes) -> bytes:
    """A logger's line from its event on; empty if it has none."""
    message = _message(line)
    start = message.find(b"{:")
    return message[start:] if start >= 0 and _MAP.match(message, start) else b""


def _message(line: bytes) -> bytes:
    """A line without colours, and without the object that Docker or a logger has put it in."""
    if line.startswith(b'{"'):
        with suppress(ValueError, RecursionError):
            value = json.loads(decoded(line), strict=False)
            texts = (value[name] for name in _MESSAGE_FIELDS if isinstance(value.get(name), str))
            text = next(texts, None)
            if text is not None:
                line = _encoded(text.rstrip("\r\n"), line)
    elif quoted := _QUOTED.search(line):
        with suppress(ValueError):
            line = _encoded(json.loads(decoded(quoted[1]), strict=False), line)
    is_clean = not (b"\x1b" in line or _RSYSLOG_TAB in line)
    return line if is_clean else _cleaned_around_strings(line)


def _encoded(text: str, line: bytes) -> bytes:
    """The bytes of a string of JSON in a line. A stray byte in it stays no UTF-8."""
    return text.encode(errors="surrogatepass" if has_stray_bytes(line) else "replace")


def _cleaned_around_strings(line: bytes) -> bytes:
    """A line without colours and escaped tabs, except in the event's strings: there they
    are data."""
    start = found.start() if (found := _EVENT.search(line)) else len(line)
    parts = _STRINGS.split(line[start:])
    parts[0] = line[:start] + parts[0]
    if any(b"\x1b" in each for each in parts[::2]):  # a highlighter also colours inside strings
        parts[1::2] = map(without_colours, parts[1::2])
    parts[::2] = [without_colours(each).replace(_RSYSLOG_TAB, b"\t") for each in parts[::2]]
    return b"".join(parts)


# --- JSON ----------------------------------------------------------------------------------------


def _is_event(value: object) -> bool:
    return isinstance(value, dict) and "f" in value and ("type" in value or "process" in value)


_JSON = msgspec.json.Decoder(float_hook=exact_number)


def _decode_event(line: bytes) -> Any:
    value = _JSON.decode(line)
    if not _is_event(value):
        raise ValueError
    return value


def _as_edn(value: Any) -> Any:
    if isinstance(value, list):
        return tuple(map(_as_edn, value))
    if isinstance(value, dict):
        return {json_key(key): _as_edn(each) for key, each in value.items()}
    if isinstance(value, float):  # JSON has one kind of numbers
        return int(value) if value.is_integer() else double(value)
    if isinstance(value, LongNumber):
        return f"{value}M"
    if isinstance(value, bool):
        return str(value).lower()
    return string(value) if isinstance(value, str) else value


def json_key(name: str) -> str:
    """The name of a field in JSON, as the key of a map."""
    return f":{name}" if name.isidentifier() else as_text(string(name))


def json_events(source: InputFile, skipped: Skipped) -> Iterator[JepsenEvent]:
    """The events in JSON objects that have the fields of Jepsen's maps.

    Raises:
        InputError: if one is malformed.
    """
    form = RecordFormat(_decode_event, _is_event, SIGNS, parser=EXACT_PARSER)
    for count, (number, record) in enumerate(records(source, form, skipped)):
        given = record.value if isinstance(record, Loose) else record
        fields = {f":{name.removeprefix(':')}": _as_edn(each) for name, each in given.items()}
        if content(fields.get(":process")) in ("nemesis", NEMESIS):
            fields[":process"] = NEMESIS
        try:
            yield _event_of_map(fields, source, number, is_first=not count)
        except NotEdn as error:
            line = source.recent_line(number)
            raise source.error(error.args[0], error.args[1], number, line) from None


# --- history.txt, and logs -----------------------------------------------------------------------

_BRACE, _ESCAPE = b"{\x1b"
"""The bytes that show a line to be wrapped in JSON, or coloured."""
_COLUMNS = re.compile(rb"(:(?:invoke|ok|fail|info))[ \t]+(\S+)[ \t]*([^\t]*)")
_DAMAGED = re.compile(
    rb"(?:^|\s)\d+(?:\s+(?i::(?:invoke|ok|fail|info)\b|invoke\s+:?\w)|\t:\w*(?:\t|$))"
    rb"|^\s*:invoke\s+:"
)


def column_events(source: InputFile, skipped: SkippedLines) -> Iterator[JepsenEvent]:
    """The events in lines that end with a process, a type, a function, a value and maybe an error.

    Raises:
        InputError: if a line seems to have one, but is damaged.
    """
    values = _Values()
    search = _COLUMNS.search
    has_any = False
    for number, raw in source.lines():
        line = _message(raw) if raw[0] == _BRACE or _ESCAPE in raw else raw
        if (found := search(line)) is None:
            found = search(line := _message(raw))
        before = line[: found.start()] if found else b""
        process = before.rsplit(None, 1)[-1] if before.strip() else b""
        if found is None or not (process.isdigit() or _is_name(process, before)):
            if _DAMAGED.search(line):
                remedy = "an event has a process, :invoke, :ok, :fail or :info, and a function"
                raise source.error("the event cannot be read", remedy, number, raw)
            if has_any and b"jepsen.core" in line and b"Running test" in line:
                raise source.error(*_SECOND_RUN, number, raw)
            skipped.add(source, number, raw)
            continue
        has_any = True
        kind, f, text = found.groups()
        if source.has_stray_bytes:
            source.require_utf8(process + b" " + found[0], number)
        try:
            value = None if process == b":nemesis" else values[text]
            if type(value) is str and value[:1] == "'" and kind in (b":invoke", b":ok"):
                _require_one_word(value[1:], text.decode())
            yield JepsenEvent(
                values[process], _TYPES[kind], values[f], None, value, None, source, number
            )
        except NotEdn as error:
            raise source.error(error.args[0], error.args[1], number, raw) from None


def _require_one_word(symbol: str, column: str) -> None:
    """Refuse a text without quotes, of which only the first word would be compared."""
    if column.startswith(symbol) and column.removeprefix(symbol).strip():
        raise NotEdn("the value has several words, but no quotes", "write it as a string of EDN")


def _is_name(process: bytes, before: bytes) -> bool:
    """Whether a word is the name of a process, and not the key of a map in the log."""
    return process == b":nemesis" or (bool(process) and before.endswith(process + b"\t"))
