"""Finds the fields of Figure 2 in a message of a user's Raft, whatever its class or format.

The user does not describe the messages, so their fields are recognized by their usual names, at any
depth. For example, ``{"type": "vote", "data": {"term": 3, "lastLogIndex": 7}}`` belongs to a
RequestVote, with the term 3. `messages` builds a `Content` of each message that a server sends, and
decides from it what to report to the checker.
"""

import ast
import enum
import json
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from raft_ref.adapter import Json
from raft_ref.aio.errors import refuse
from raft_ref.aio.message_kinds import APPEND, PRE_VOTE, VOTE
from raft_ref.aio.states import StateReader
from raft_ref.aio.values import SCALARS, fields_of, first, normalized
from raft_ref.support.field_names import (
    INDEX_WORDS,
    SNAPSHOT_POSITION,
    WORST_RANK,
    spellings,
    usual_role,
)

_TYPE_FIELDS = frozenset(
    spellings("|msg|message|rpc", "|type|kind|method|name|action|op|cmd|class")
)
_IS_REPLY = re.compile(r"reply|resp|result|ack\b|res\b|answer|granted|denied|reject|succe|fail")
_IS_TYPE = re.compile("vote(?![rd])|append(?!$)|heartbeat")
_NO = re.compile(r"den[iy]|reject|refus|fail|nack|notgrant|^(?:no|false|error)$")
_YES = re.compile(r"granted|accept|succe|approv|^(?:ok|yes|true|grant)$")
_NUMBER = re.compile(r"-?\d+")
_SNAPSHOT_FIELDS = frozenset({"snapshot", "snap", "meta", "metadata", "snapshotmeta"})
_IS_ABOUT_SERVER = re.compile(
    r"id$|port|sender|source|src|from|origin|candidate$|leader$|node|server|peer|^to$|dest|dst"
    r"|target|time|addr|host|recipient|receiver|voter|follower$|name$|url"
)
"""Matches the names of fields that say nothing about a log or a vote."""


def _parsed(value: object) -> object:
    """The number or truth value that a text stands for; otherwise the value itself."""
    if type(value) is not str:
        return value
    if _NUMBER.fullmatch(value):
        return int(value)
    return {"true": True, "false": False}.get(value.lower(), value)


class Content:
    """The known fields of a message at any depth, and the names of its type and method."""

    def __init__(self, body: Any, states: StateReader) -> None:
        self.body = body
        self._states = states
        self.fields: Json = {}
        self.label = ""
        """The names of its types and method, normalized and joined by spaces."""
        self.unknown: set[type] = set()
        """The types of the values whose meaning is not known."""
        self.names: list[str] = []
        """The names of the other plain fields."""
        self._others: list[object] = []
        """The values whose meaning is not known."""
        self._numbers: dict[str, int] = {}
        """The integers among them, by their names."""
        self._ranks: dict[str, int] = {}
        """For each field, how unusual its name was. The lowest rank wins, and 0 is the best."""
        self._collect(body, depth=6)
        for name in "last", "prev":  # such a name is an index only beside its term
            if name in self.fields and f"{name}_log_term" in self.fields:
                self.fields.setdefault(f"{name}_log_index", self.fields[name])
        self._complete_position("prev_log", "" if "vote" in self.label else "last_log")
        if not self.has("prev_log_index", "prev_log_term") and not self.is_reply():
            self._complete_position("last_log")
        for name in "term", "last_log_term", "prev_log_term", "last_included_term":
            if type(self.fields.get(name)) is int:
                self.fields[name] += states.term_offset

    def _complete_position(self, entry: str, similar: str = "") -> None:
        """An entry's term comes with its index. If only one has a usual name, the other is the
        only field that could be it."""
        for known, missing in ("term", "index"), ("index", "term"):
            if self.has(f"{entry}_{known}") and f"{entry}_{missing}" not in self.fields:
                pattern = INDEX_WORDS if missing == "index" else "term"
                found = [self._numbers[it] for it in self._numbers if re.search(pattern, it)]
                if f"{similar}_{missing}" in self.fields:
                    found.append(self.fields.pop(f"{similar}_{missing}"))
                if len(found) == 1:
                    self.fields[f"{entry}_{missing}"] = found[0]

    def _collect(self, value: Any, depth: int) -> None:
        if isinstance(value, str | bytes) and value[:1] in ("{", b"{"):
            with suppress(ValueError):
                value = json.loads(value)
        if type(value) in SCALARS or not depth:
            return
        if (fields := fields_of(value)) is not None:
            if type(value) is not dict:
                self.label += f" {normalized(type(value).__name__)}"
            for name, each in fields.items():
                self._collect_field(self._states.name(name), each, depth - 1)
        elif not isinstance(value, tuple | list) or hasattr(value, "_fields"):
            # a constant, or a record such as ``VoteGranted()``
            name = normalized(value.name if isinstance(value, enum.Enum) else type(value).__name__)
            self.label += f" {name}" * bool(_IS_TYPE.search(name))
        else:
            if {*map(type, value[:2])} == {int, bool}:  # the results of Figure 2, without names
                for each in value[:2]:
                    self._collect_field("term" if type(each) is int else "success", each, 0)
            for each in value:
                self._collect_field("type", each, depth - 1)

    def _collect_field(self, name: str, value: Any, depth: int) -> None:
        # The meaning is the field of Figure 2, "tag" for a request's id, or empty if unknown.
        meaning, rank = usual_role(name)
        if name in _SNAPSHOT_FIELDS:
            is_only_data = self._collect_snapshot(value)
            if is_only_data:
                return
        if meaning not in ("", "entries", "tag"):
            value = _parsed(value)
        if meaning == "match_index" and type(value) is bool:  # as in ``{"ack": true}``
            meaning = "success"
            rank = WORST_RANK
        if meaning in ("entries", "tag") or (meaning and isinstance(value, int | None)):
            if rank < self._ranks.get(meaning, WORST_RANK + 1):
                self.fields[meaning] = value
                self._ranks[meaning] = rank
        else:
            self._collect_other(name, value, depth)

    def _collect_other(self, name: str, value: Any, depth: int) -> None:
        is_scalar = type(value) in SCALARS
        if name in _TYPE_FIELDS and isinstance(value, str | enum.Enum):
            self.label += f" {normalized(getattr(value, 'name', value))}"
        elif not is_scalar and ("vote" in name or "append" in name):
            self.label += f" {name}"
        elif is_scalar:
            self.names.append(name)
            if name not in _TYPE_FIELDS and not _IS_ABOUT_SERVER.search(name):
                self.unknown.add(type(value))
                self._others.append(value)
                self._numbers |= {name: value} if type(value) is int else {}
        elif isinstance(value, enum.Enum):
            self._others.append(value.name)
        # The keys in the data of a snapshot are no fields of the message.
        if not (self._states.has_snapshots and self.has("last_included_term") and self.has("term")):
            self._collect(value, depth)

    def _collect_snapshot(self, value: Any) -> bool:
        """Read the position of a snapshot, whose own "term" is not that of the message. Return
        whether the rest is only its data."""
        if not self._states.has_snapshots or not (fields := fields_of(value)):
            return False
        named = {self._states.name(each): fields[each] for each in fields}
        for part in "index", "term":
            if type(number := first(named, SNAPSHOT_POSITION[part])) is int:
                self.fields.setdefault(f"last_included_{part}", number)
        return self.has("last_included_index") and self.has("term")

    def has(self, *names: str) -> bool:
        """Whether any of these fields has a value."""
        return first(self.fields, names) is not None

    def entries(self) -> list[Any]:
        """The Raft's entries in it, which may be text, a single one, or a dict by index."""
        raw = self.fields.get("entries")
        if isinstance(raw, str | bytes):
            text = raw if isinstance(raw, str) else raw.decode("latin-1")
            for parse in json.loads, ast.literal_eval:
                with suppress(ValueError, SyntaxError):
                    raw = parse(text)
                    break
        if not raw or isinstance(raw, int):
            return []
        if isinstance(raw, Mapping) and all(type(_parsed(key)) is int for key in raw):
            return [raw[key] for key in sorted(raw, key=int)]
        if isinstance(raw, str | bytes) or not isinstance(raw, Iterable):
            return [raw]
        if not isinstance(raw, list | tuple):
            return [raw] if fields_of(raw) and not hasattr(raw, "append") else [*raw]
        return [raw] if fields_of(raw) or any(type(each) is int for each in raw) else [*raw]

    def unnamed_verdict(self) -> bool | None:
        """The verdict of a reply that has no usual field for it: its only other truth value, or
        else a word in its type or values."""
        flags = [each for each in map(_parsed, self._others) if type(each) is bool]
        if flags:
            return flags[0] if len(flags) == 1 else None
        words = [*self.label.split(), *(normalized(it) for it in self._others if type(it) is str)]
        if any(map(_NO.search, words)):
            return False
        return any(map(_YES.search, words)) or None

    def require(self, kind: str, *names: str) -> None:
        """Refuse a message of this ``kind`` unless it has all these fields."""
        if missing := [name for name in names if name not in self.fields]:
            refuse(
                f"{self.body!r:.300} looks like {kind}, but has no {' or '.join(missing)}: "
                f'name each field, as in field_names = {{"yours": "{missing[0]}"}}, or add it: '
                "to bytes in decode(), and to other messages where you call or answer self.call() "
                "or self.send()"
            )

    def is_snapshot(self) -> bool:
        """Whether it is an InstallSnapshot, or a part of one."""
        if not self._states.has_snapshots or self.is_reply() or self.has("entries"):
            return False
        if "snap" in self.label:
            for part in "index", "term":
                if (number := self.fields.get(f"last_log_{part}")) is not None:
                    self.fields.setdefault(f"last_included_{part}", number)
            return self.has("term")
        return self.has("last_included_term") and not self.has("prev_log_index", "last_log_term")

    def family(self) -> str | None:
        """The request that the message is or answers, if it shows that."""
        if "prevote" in self.label or self.fields.get("pre_vote"):
            return PRE_VOTE
        if "vote" in self.label:
            return VOTE
        if "snap" in self.label and self._states.has_snapshots:
            return APPEND  # for the rules, the reply is the same
        if "append" in self.label or "heartbeat" in self.label:
            return APPEND
        if self.has("entries", "prev_log_index", "match_index"):
            return APPEND
        is_vote = self.has("last_log_term") and not self.has("success")
        return VOTE if is_vote or self.has("vote_granted") else None

    def is_receipt(self) -> bool:
        """Whether a reply without a term only confirms the arrival, as ``{"ok": true}`` does."""
        return not self.has("success") or self._ranks.get("success", 0) > 0

    def is_reply(self) -> bool:
        """Whether it is a reply. One class may have the fields of all messages."""
        # With the fields of a request, a verdict may be only a default, so the label decides.
        if self.has("prev_log_term", "last_log_term") and re.search("vote|append", self.label):
            return _IS_REPLY.search(self.label) is not None
        return self.has("success", "vote_granted") or _IS_REPLY.search(self.label) is not None
