"""Translates the state, entries and server names of a Raft into the terms of the protocol."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias

from raft_ref.adapter import Json
from raft_ref.aio.errors import refuse
from raft_ref.aio.server import Server
from raft_ref.aio.traits import Traits
from raft_ref.aio.values import as_json, fields_of, first, normalized

Log: TypeAlias = list[Json]

_COMMAND = re.compile(r"v[1-9]\d*")
_ADDRESS = re.compile(r"(?:\w+:/+)?(.*):(\d+)(?:/.*)?")
_ENTRY_TERM = "term", "termnumber", "termnum", "termid", "logterm", "entryterm"
_ENTRY_COMMAND = "command", "cmd", "data", "value", "payload", "op", "operation", "msg", "item"
_ROLES = {"follow": "follower", "pre": "pre_candidate", "candid": "candidate", "lead": "leader"}


class Snapshot(NamedTuple):
    """A server's state at one moment, with the fields of the protocol's ``state``."""

    current_term: int
    voted_for: int | None
    role: str
    log: Log
    commit_index: int

    @property
    def persistent(self) -> tuple[int, int | None, Log]:
        """The fields that must survive a crash."""
        return self.current_term, self.voted_for, self.log

    def term_at(self, index: int) -> int | None:
        """The term of an entry: 0 before the log, and None after it."""
        return None if index > len(self.log) else self.log[index - 1]["term"] if index > 0 else 0


INITIAL = Snapshot(0, None, "follower", [], 0)


class StateReader:
    """Reads the state of ``server``."""

    def __init__(self, server: Server, traits: Traits) -> None:
        self._server, self._traits = server, traits
        self.renamed = {normalized(old): normalized(new) for old, new in server.field_names.items()}
        self._raw: tuple[Any, ...] = ()
        self._last = INITIAL
        self._names = {str(server.node_id(each)): each for each in server.servers}

    def read(self, *, thoroughly: bool = False) -> Snapshot:
        """The state; the same object as before if nothing has changed. Only a thorough reading
        notices an entry that was changed in place."""
        term, vote, role, log, commit = self._server.state()
        if type(log) is not list and isinstance(log, Mapping):
            log = [log[index] for index in sorted(log, key=int)]
        raw = term, vote, role, [*log], commit
        if raw == self._raw and not thoroughly:
            return self._last
        is_known = self._raw and raw[3] == self._raw[3] and not thoroughly
        is_like_ours = raw[3] and type(raw[3][0]) is dict and raw[3] == self._last.log
        entries = self._last.log if is_known or is_like_ours else self.entries(raw[3])
        if commit is not None:
            # A commit index that begins as None shows its offset with the first commit. Any other
            # begins before the log, or at an entry with which every server starts.
            is_first_commit = bool(self._raw) and self._raw[4] is None
            meant = len(entries) if is_first_commit else min(max(commit, 0), len(entries))
            self._traits.learn_offset("commit_index", meant - commit)
        commit = 0 if commit is None else commit + self._traits.offsets.get("commit_index", 0)
        state = Snapshot(int(term), self._vote(vote), _role(role), entries, max(commit, 0))
        self._raw, self._last = raw, self._last if state == self._last else state
        return self._last

    def entries(self, raw: Any) -> Log:
        """The entries of a log or message, without a sentinel."""
        entries = [self._entry(each) for each in raw]
        return entries[1:] if entries and entries[0]["term"] <= 0 else entries

    def _entry(self, raw: Any) -> Json:
        if raw is None or (type(raw) is dict and not raw):
            return {"term": 0, "command": None}
        entry = self._server.entry(raw)
        if isinstance(entry, str | bytes):
            with suppress(ValueError):
                entry = json.loads(entry)
        term = command = None
        if (fields := fields_of(entry)) is not None:
            term, command = fields.get("term"), fields.get("command")
            if term is None or command is None:
                named = {self.name(name): value for name, value in fields.items()}
                term, command = first(named, _ENTRY_TERM), first(named, _ENTRY_COMMAND)
        elif isinstance(entry, tuple | list) and len(entry) == 2:
            term, command = entry if isinstance(entry[0], int) else entry[::-1]
        if not isinstance(term, int):
            refuse(f"no term is found in the entry {raw!r}: return (term, command) from entry()")
        if type(command) is not str or not _COMMAND.fullmatch(command):
            command = _command_in(command) or _command_in(entry) or _other_command(command)
        return {"term": term, "command": command}

    def name(self, field: object) -> str:
        """The usual name of a field, normalized."""
        name = normalized(field)
        return self.renamed.get(name, name)

    def _vote(self, vote: Any) -> int | None:
        if vote is None:
            return None
        number = self.number(vote)
        if number is None and vote not in ("", -1, 0, "-1", "None"):
            refuse(f"the vote {vote!r} names no server: return the Raft's names from node_id()")
        return number

    def number(self, name: Any) -> int | None:
        """The server that has this name or address, or whose number ends the name."""
        if (text := str(name)) not in self._names:
            if isinstance(name, tuple | list) and len(name) >= 2:
                found = self._at(str(name[0]), int(name[1]))
            elif address := _ADDRESS.fullmatch(text):
                found = self._at(address[1], int(address[2]))
            else:
                digits = re.fullmatch(r"(?:[^\d-]\D*)?(\d+)", text)
                number = int(digits[1]) if digits else 0
                is_plain = self._names.get(str(number)) == number
                found = number if is_plain else self._at(text, number)
            if found is None:
                return None
            self._names[text] = found
        return self._names[text]

    def _at(self, host: str, port: int) -> int | None:
        addresses = {each: self._server.address(each) for each in self._server.servers}
        by_host = {each for each, address in addresses.items() if address[0] == host}
        by_port = {each for each, address in addresses.items() if int(address[1]) == port}
        found = (by_host & by_port or by_port) if port else by_host
        return found.pop() if len(found) == 1 else None


def _command_in(value: Any) -> str | None:
    """The checker's command, wherever `Server.propose` has put it."""
    if value is None:
        return None
    for each in value.values() if type(value) is dict else ():
        if type(each) is str and _COMMAND.fullmatch(each):
            return each
    text = re.sub(r"\\u....|\\.", " ", json.dumps(value, default=as_json, skipkeys=True))
    found = re.search(rf"(?<![a-zA-Z0-9]){_COMMAND.pattern}(?![a-zA-Z0-9])", text)
    return found[0] if found else None


def _other_command(command: Any) -> str | None:
    """A command that is plain text. The others may look different in a log and in a message."""
    if isinstance(command, bytes):
        command = command.decode("latin-1")
    is_text = isinstance(command, str) and command.isalnum()
    return command if is_text and command.lower() not in ("noop", "nop", "null") else None


def _role(role: Any) -> str:
    names = getattr(role, "name", role), getattr(role, "__name__", type(role).__name__)
    for name in names:
        for stem, known in _ROLES.items():
            if isinstance(name, str) and stem in name.lower():
                return known
    return refuse(f"the role {role!r} is unknown: state() must say follower, candidate or leader")
