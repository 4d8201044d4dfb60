"""Picks the lines of a Raft's *trace*, its JSON log of its steps, out of an application's log.

Users write a trace with their own logger, so its lines may be mixed with others, have extra fields,
or be spelt differently. The checker accepts them as they are.

`Variants.format` tells a trace's lines from a logger's by their field names (`_is_record`). It errs
towards the trace: a line with a misspelt event is then an error, and is not silently skipped.

`Variants.line` repairs a line in two steps. It drops the fields that a logger has added, such as a
time or a level, but keeps any that resemble a field of the format. It then corrects the spelling of
the rest, as in ``currentTerm`` for ``current_term``.
"""

from contextlib import suppress
from difflib import get_close_matches
from functools import lru_cache
from typing import Any, get_args

import msgspec
from msgspec import Raw, Struct
from msgspec.structs import fields

from model_check.encoding.spelling import required_word, respelt, shape_of, word_among
from model_check.inputs.loggers import has_level, is_logger_field, plain
from model_check.inputs.records import Loose, RecordFormat, as_json
from model_check.inputs.signs import RecordSigns
from model_check.trace.native.lines import (
    AnyTraceLine,
    Header,
    ObservedFieldsPart,
    ObservedMessagePart,
)
from raft_ref.support.limits import MAX_OPAQUE_NESTING

LINE = msgspec.json.Decoder(AnyTraceLine)
_OBJECT = msgspec.json.Decoder(dict[str, Raw])
_TYPES: dict[str, type[Struct]] = {
    each.__struct_config__.tag: each for each in get_args(AnyTraceLine)
}
"""The type of a line, by its event."""
_EVENTS = tuple(_TYPES)
_PLAIN_EVENTS = frozenset(map(plain, _EVENTS))


def _names(*types: type[Struct]) -> frozenset[str]:
    return frozenset(plain(each.encode_name) for kind in types for each in fields(kind))


_OWN = {kind: _names(kind) | {"event"} for kind in _TYPES.values()} | {
    Header: _names(Header) | {"unobserved"}
}
"""The field names of each type of line, in lower case and without separators (`plain`)."""
_NESTED_FIELDS = _names(ObservedFieldsPart, ObservedMessagePart)
_LINE_FIELDS = _names(*_TYPES.values())
_KEYED: tuple[type[Struct], ...] = (
    *_TYPES.values(),
    Header,
    ObservedFieldsPart,
    ObservedMessagePart,
)
_SIGNS = RecordSigns(
    {"event": _EVENTS, "format": "raft-ref"},
    [
        each.encode_name
        for kind in _KEYED
        for each in fields(kind)
        if not is_logger_field(each.encode_name) and each.encode_name != "format"
    ],
    parts=r'"(?:state|fields|voted_for|vote_granted|leader_commit|match_index)"\s*:',
)

_SIMILAR_FIELD = 0.78
_SIMILAR_EVENT = 0.85
"""The least similarity, as `difflib` measures it, at which a name counts as a misspelling."""


def is_header(value: dict[str, Any]) -> bool:
    """Whether a record is meant as a first line."""
    names = set(map(plain, value))
    return names.isdisjoint(("event", "server", "nid"))


def _is_record(value: dict[str, Any]) -> bool:
    """Whether an object is meant as a line of a trace. Some loggers call their text "event"."""
    found = value if "event" in value else {plain(key): each for key, each in value.items()}
    event = found.get("event")
    parts = [part for each in ("state", "message") if isinstance(part := found.get(each), dict)]
    # A log level, such as "info", suggests a logger's own line, which needs more signs to count.
    shows_level = has_level(value) or has_level(found)
    is_logged = shows_level and not parts
    has_part = any(map(_has_our_fields, parts)) if shows_level else bool(parts)
    if isinstance(event, str):
        if word_among(event, _EVENTS):
            return not is_logged or not all(map(_is_of_any_logger, value))
        return "server" in found and (
            has_part or not shows_level or _is_like(event, _PLAIN_EVENTS, _SIMILAR_EVENT)
        )
    if "server" in found:
        return has_part or any(_is_like(key, frozenset({"event"})) for key in found)
    # A line of etcd's format counts too, so that the error can suggest that format.
    is_etcd = "nid" in found and "state" in found
    is_first = found.keys() >= {"format", "servers"} and not is_logged
    return is_etcd or is_first or found.get("format") == "raft-ref"


def _is_of_any_logger(name: str) -> bool:
    return is_logger_field(name) or plain(name) == "event"


def _has_our_fields(value: object) -> bool:
    return isinstance(value, dict) and not _NESTED_FIELDS.isdisjoint(map(plain, value))


@lru_cache(maxsize=1024)
def _is_like(name: str, names: frozenset[str], least: float = _SIMILAR_FIELD) -> bool:
    return bool(get_close_matches(plain(name)[:100], names, 1, least))


class Variants:
    """Normalises the records of one trace: corrects spellings, and drops the fields that a logger
    added."""

    def __init__(self) -> None:
        self.ignored: dict[str, None] = {}
        """The names of the fields that were dropped."""
        self._harmless: set[str] = set()
        """The dropped names that no type of line uses, which can be dropped from every line."""
        self.format = RecordFormat(self._decode, _is_record, _SIGNS, MAX_OPAQUE_NESTING)

    def _decode(self, text: bytes) -> AnyTraceLine:
        line: AnyTraceLine
        if self._harmless:  # a logger adds the same fields to every line
            found = _OBJECT.decode(text)
            text = msgspec.json.encode({k: v for k, v in found.items() if k not in self._harmless})
        line = LINE.decode(text)
        return line

    def header(self, record: Loose) -> dict[str, Any]:
        """Return a trace's first line, normalised as far as possible."""
        result: dict[str, Any] = self._without_logger_fields(record, Header, is_wary=False)
        with suppress(ValueError):  # the reader says what is wrong
            result = respelt(result, shape_of(Header))
        return result

    def line(self, record: Loose, *, is_wary: bool) -> bytes:
        """Return a later line, normalised. If ``is_wary``, only well-known logger fields are
        dropped, since other fields may belong to an unknown feature.

        Raises:
            UnknownWord: if its event or role is not known.
        """
        value = record.value
        key = "event" if "event" in value else next((k for k in value if plain(k) == "event"), "")
        if not isinstance(value.get(key), str):
            return as_json(value)
        event = required_word(value[key], _EVENTS, "event")
        rest = {name: each for name, each in value.items() if name != key}
        kept = self._without_logger_fields(Loose(rest, record.line), _TYPES[event], is_wary=is_wary)
        return as_json({"event": event, **respelt(kept, shape_of(_TYPES[event]))})

    def _without_logger_fields(
        self, record: Loose, kind: type[Struct], *, is_wary: bool
    ) -> dict[str, Any]:
        value = record.value
        own = _OWN[kind]
        kept = {}
        # A logger's context has any names, but comes with a prefix, a time or a level.
        others = (each for each in value if plain(each) not in own)
        is_wary = is_wary or not (record.has_prefix or any(map(is_logger_field, others)))
        for name, each in value.items():
            is_own = plain(name) in own and not name.startswith("@")
            if is_own or not _is_added(name, each, own, is_wary=is_wary):
                kept[name] = each
                continue
            self.ignored[name] = None
            if plain(name) not in _LINE_FIELDS:
                self._harmless.add(name)
        return kept


def _is_added(name: str, value: object, own: frozenset[str], *, is_wary: bool) -> bool:
    """Whether a field is a logger's, and not one of the format that is misspelt or misplaced."""
    has_ours = _has_our_fields(value)
    if is_logger_field(name):
        return not has_ours or name != "message"
    is_ours = plain(name) in _NESTED_FIELDS or plain(name) in _LINE_FIELDS or _is_like(name, own)
    return not (is_wary or is_ours or has_ours)
