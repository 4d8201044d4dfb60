"""Picks the trace events of etcd's Raft out of an application's log, and repairs their spelling.

The trace checker takes logs as users have them: an event may be bare JSON, or the field ``event``
of a logger's line, among unrelated lines. `FORMAT` tells the general reader of logs how to
recognise and decode one. An object that looks like an event but does not decode comes back as
`Loose`. `EtcdWords` then corrects its spelling, and counts the names that remain unknown, since
they may make the verdict inconclusive.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

import msgspec
from msgspec import UNSET, Struct, UnsetType, structs

from model_check.encoding.spelling import kind_spelt, respelt, shape_of, word_among
from model_check.inputs.loggers import has_level, plain
from model_check.inputs.records import Loose, RecordFormat, as_json
from model_check.inputs.signs import RecordSigns
from model_check.trace.etcd.lines import EVENT_WORDS, ROLES, TYPE_OF, TYPES, EtcdEvent
from model_check.trace.steps import Place, TraceError
from raft_ref.support.limits import MAX_SERVERS
from raft_ref.support.text import shortened


class LoggedLine(Struct, frozen=True):
    """A line as etcd's logger writes it, among lines without events."""

    event: EtcdEvent | UnsetType = UNSET


_LINE = msgspec.json.Decoder(LoggedLine)
_BARE = msgspec.json.Decoder(EtcdEvent)


def _decode(line: bytes) -> EtcdEvent:
    found = _LINE.decode(line).event
    return _BARE.decode(line) if isinstance(found, UnsetType) else found


def _is_record(value: dict[str, Any]) -> bool:
    names = set(map(plain, value))
    if "nid" not in names and has_level(value) and not isinstance(value.get("state"), dict):
        return False
    # Only etcd has "nid", so one more field suffices with it; the other names are common.
    return len(names & {"nid", "name", "state", "role"}) >= (2 if "nid" in names else 3)


FORMAT = RecordFormat(
    _decode,
    _is_record,
    RecordSigns(
        {"nid": r"(?!\s)", "name": EVENT_WORDS},
        ("nid", "state", "role", "conf", "term", "commit", "reject"),
        parts=r"""\blogTerm\\*["']\s*:""",
    ),
)


def event_in(place: Place, line: bytes) -> EtcdEvent:
    """The event of a line.

    Raises:
        TraceError: if it has none.
    """
    try:
        return _decode(line)
    except (ValueError, RecursionError) as error:
        raise _malformed(place, error) from None


def _malformed(place: Place, error: Exception) -> TraceError:
    return TraceError(f"not an event as etcd writes it: {error}; correct or remove it", place)


def is_start(record: EtcdEvent | Loose) -> bool:
    """Whether a record shows that a server starts."""
    return (record.value.get("name") if isinstance(record, Loose) else record.name) == "InitState"


@dataclass(slots=True)
class EtcdWords:
    """Rewrites the events of one trace, and counts the words in them that are not known."""

    unknown: Counter[str] = field(default_factory=Counter)
    doubt: str | None = None
    _servers: set[str] = field(default_factory=set)

    def event(self, place: Place, record: EtcdEvent | Loose) -> EtcdEvent:
        """The event as etcd writes it.

        Raises:
            TraceError: if the record is none, or there are too many servers.
        """
        event = _mended(place, record) if isinstance(record, Loose) else record
        self._servers.add(event.nid)
        if len(self._servers) > MAX_SERVERS or sum(map(len, event.conf)) > 2 * MAX_SERVERS:
            raise TraceError(
                f"there are more than {MAX_SERVERS:,} servers, which is the limit; give "
                "only the lines of one cluster",
                place,
            )
        if event.name not in EVENT_WORDS:
            name = word_among(event.name, EVENT_WORDS)
            # The type of its message says what such an event is.
            is_clear = event.msg is not None and event.name.startswith(("Send", "Receive"))
            event = structs.replace(event, name=name or self._unknown(place, event.name, is_clear))
        if event.role not in ROLES:
            role = word_among(event.role, ROLES) or self._unknown(place, event.role, False)
            event = structs.replace(event, role=role)
        if event.msg is not None and event.msg.type not in TYPES:
            text = event.msg.type
            known = word_among(text, TYPES) or TYPE_OF.get(kind_spelt(text) or "")
            kind = known or self._unknown(place, text, text.startswith("Msg"))
            event = structs.replace(event, msg=structs.replace(event.msg, type=kind))
        return event

    def _unknown(self, place: Place, word: str, is_harmless: bool) -> str:
        self.unknown[word] += 1
        if self.doubt is None and not is_harmless:
            self.doubt = f"at {place}: '{shortened(word, 60)}' is not a word of etcd's traces"
        return word


def _mended(place: Place, record: Loose) -> EtcdEvent:
    try:
        return _BARE.decode(as_json(respelt(record.value, shape_of(EtcdEvent))))
    except ValueError as error:
        raise _malformed(place, error) from None
