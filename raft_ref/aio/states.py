"""Translates the state of a user's Raft, as its ``state()`` returns it, into a uniform `Snapshot`.

Rafts differ in details. A log may begin at 0 or 1, or with a sentinel. A role may be a text or an
enum, a vote may be a number or an address, and a command may be wrapped in any structure. The
checker wants indexes from 1, servers as numbers, and its own commands, such as ``v3``.
`StateReader` converts these, also where they occur in messages.

The state is read after every callback, so unchanged entries are not translated again.

The ``traits`` hold what a run before the check has shown; they change only while ``is_learning``.
Their ``offsets`` are added to the Raft's indexes and terms. The *base* of a log is the index and
term just before its first entry.
"""

import json
import re
from collections import Counter
from collections.abc import Hashable, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from raft_ref.adapter import Json
from raft_ref.aio.entry_terms import EntryTerms
from raft_ref.aio.errors import refuse
from raft_ref.aio.loop import stop_if_faulty
from raft_ref.aio.server import Server, defines
from raft_ref.aio.snapshot import INITIAL, NO_BASE, Base, Log, Snapshot
from raft_ref.aio.traits import Traits
from raft_ref.aio.values import (
    COMMAND,
    commands_in,
    fields_of,
    first,
    normalized,
    plain_content,
    text_of,
)
from raft_ref.support.field_names import ENTRY_COMMAND, ENTRY_INDEX, ENTRY_TERM

_OWN_KEY = re.compile(r"(?<![a-zA-Z0-9])k([1-9]\d*)(?![a-zA-Z0-9])")
_ADDRESS = re.compile(r"(?:\w+:/+)?(.*):(\d+)(?:/.*)?")
_ROLES = {"follow": "follower", "pre": "pre_candidate", "candid": "candidate", "lead": "leader"}
_MOST_KNOWN_ENTRIES = 4096


class _Reading(NamedTuple):
    """A state in the Raft's own terms."""

    term: Any
    vote: Any
    role: Any
    log: list[Any]
    commit_index: Any
    last_included: Any = None


class StateReader:
    """Reads the state of ``server``. ``stored`` outlives its crashes."""

    def __init__(self, server: Server, traits: Traits, stored: Counter[str] | None = None) -> None:
        self.entry_terms = EntryTerms(Counter() if stored is None else stored)
        self._server = server
        self._state = server.state
        self._traits = traits
        self._member = server._member
        self.renamed = {normalized(old): normalized(new) for old, new in server.field_names.items()}
        self.has_snapshots = defines(server, "last_included")
        self._deletes = defines(server, "client_delete")
        self._compares = defines(server, "client_compare_and_set")
        self._raw: _Reading | None = None
        self._last = INITIAL
        self.kept_base: int | None = None
        """The index of the log's first entry, if it serves as the base: the term before it is
        unknown."""
        self.cast_vote: tuple[int, int] | None = None
        """If the Raft `Traits.lacks_vote`: the term and the candidate of its last vote."""
        self._known: dict[Hashable, Json] = {}
        """The translated entries, by their content. Each event reads the whole log again."""
        self._has_plain_entries = type(server).entry is Server.entry
        self._last_log: tuple[Hashable, Log] = None, []
        """The content of the log that was translated last, and its entries."""
        self._names = {str(server._member.node_id(each)): each for each in server._member.servers}

    @property
    def term_offset(self) -> int:
        """1 if a new server has the term -1, so that the first election is that of term 0."""
        return self._traits.offsets.get("term", 0)

    @property
    def is_readable(self) -> bool:
        """Whether the server has started so far that it has a state."""
        return bool(self._raw)

    def read(self, *, thoroughly: bool = False) -> Snapshot:
        """The state; the same object as before if nothing has changed. Only a thorough reading
        notices an entry that was changed in place."""
        term, vote, role, log, commit = self._state()
        included = self._server.last_included() if self.has_snapshots else None
        first_key = None
        if self._traits.is_learning:
            self._traits.shows_log |= log is not None
            self._traits.shows_commit_index |= commit is not None
        # A flag such as ``has_voted`` names no candidate.
        vote = None if type(vote) is bool else vote
        log = [] if log is None else log
        if type(log) is not list and isinstance(log, Mapping):
            first_key = min(map(int, log), default=None)
            log = [log[index] for index in sorted(log, key=int)]
        if not self._raw and self._traits.is_learning and term == -1:
            self._traits.offsets["term"] = 1
        if self._traits.lacks_vote and vote is None:
            vote = self._inferred_vote(int(term) + self.term_offset, role)
        raw = _Reading(term, vote, role, [*log], commit, included)
        if raw == self._raw and not thoroughly:
            return self._last
        # The last translation serves if the log is unchanged, or already equals that translation.
        is_known = self._raw and raw.log == self._raw.log and not thoroughly
        has_our_form = raw.log and not self.term_offset and type(raw.log[0]) is dict
        is_like_ours = has_our_form and raw.log == self._last.log
        if (is_known or is_like_ours) and self._raw and included == self._raw.last_included:
            entries = self._last.log
            base = self._last.base
        elif self.has_snapshots:
            entries, base = self._after_snapshot(raw.log, included, first_key)
        else:
            entries = self._log(raw.log, int(term) + self.term_offset, role)
            base = NO_BASE
        snapshot_index, snapshot_term = base
        if commit is not None:
            # A commit index that begins as None shows its offset with the first commit. Any other
            # begins before the log, or at an entry with which every server starts.
            is_first_commit = self._raw is not None and self._raw.commit_index is None
            last = snapshot_index + len(entries)
            meant = last if is_first_commit else min(max(commit, 0), last)
            self._traits.learn_offset("commit_index", meant - commit)
        commit = 0 if commit is None else commit + self._traits.offsets.get("commit_index", 0)
        state = Snapshot(
            int(term) + self.term_offset,
            self._vote(vote),
            _role(role),
            entries,
            max(commit, 0),
            snapshot_index,
            snapshot_term,
        )
        self._raw = raw
        self._last = self._last if state == self._last else state
        return self._last

    def logged_commands(self) -> list[str]:
        """The commands in the log. Unlike `read`, this learns nothing from a halfway update."""
        log = _Reading(*self._state()).log
        entries = log.values() if isinstance(log, Mapping) else log
        return [self._entry(each)["command"] for each in entries]

    def _inferred_vote(self, term: int, role: Any) -> Any:
        """The vote of a Raft without a votedFor: as its messages have shown, or a leader's own."""
        vote_term, candidate = self.cast_vote or (None, 0)
        if vote_term == term:
            return self._member.node_id(candidate)
        if vote_term is not None and vote_term > term:  # a crash has lost the term
            self.cast_vote = None
        if _role(role) != "leader":
            return None
        self.cast_vote = term, self._member.id
        return self._member.node_id(self._member.id)

    def _after_snapshot(
        self, raw: list[Any], included: Any, first_index: int | None
    ) -> tuple[Log, Base]:
        """The entries of a log that may be compacted, and the index and term before them."""
        entries = self._entries_of_log(raw)
        traits = self._traits
        index, term = (included[0], included[1] + self.term_offset) if included else (None, 0)
        if index is not None:
            traits.learn_offset("snapshot_index", -min(index, 0))
        index = 0 if index is None else max(index + self.snapshot_offset(), 0)
        if first_index is None and raw and (fields := fields_of(raw[0])):
            first_index = first({self.name(it): fields[it] for it in fields}, ENTRY_INDEX)
        if not index:  # no snapshot yet
            has_sentinel = bool(entries) and entries[0]["term"] <= 0
            traits.has_sentinel |= has_sentinel and traits.is_learning
            if isinstance(first_index, int):
                traits.learn_offset("entry_index", (not has_sentinel) - first_index)
            return entries[has_sentinel:], NO_BASE
        # The first entry is a real one with an index, which shows how the log overlaps the
        # snapshot.
        if isinstance(first_index, int) and entries and entries[0]["term"] > 0:
            first_index += traits.offsets.get("entry_index", self.snapshot_offset())
            traits.begins_at_snapshot |= traits.is_learning and first_index == index > 1
            is_stand_in = traits.has_sentinel or (traits.begins_at_snapshot and index == 1)
            if first_index == 1 and not is_stand_in:  # it still has the whole log
                return entries, NO_BASE
            self.kept_base = first_index if first_index <= index else None
            if first_index < index:  # it keeps entries that the snapshot covers
                return entries[1:], (first_index, entries[0]["term"])
            return entries[first_index == index :], (index, term)
        # Otherwise the log follows the snapshot, perhaps after one entry that stands for it.
        is_placeholder = traits.has_sentinel or (bool(entries) and entries[0]["term"] <= 0)
        return entries[is_placeholder:], (index, term)

    def snapshot_offset(self) -> int:
        """The offset of the index of a snapshot. Without a snapshot, that index may be None."""
        offsets = self._traits.offsets
        return offsets.get("snapshot_index", offsets.get("commit_index", 0))

    def client_command(self, value: Any) -> str | None:
        """The checker's command in an entry or command. A deletion is named by its key."""
        if (command := self._command_in(value)) or not self._deletes:
            return command
        found = _OWN_KEY.search(text_of(value))
        return f"v{found[1]}" if found else None

    def _command_in(self, value: Any) -> str | None:
        """The checker's command, wherever `Server.propose` has put it."""
        if value is None:
            return None
        if self._compares:  # the expected value is an earlier command
            return max(commands_in(value), key=command_order, default=None)
        for each in value.values() if type(value) is dict else ():
            if type(each) is str and COMMAND.fullmatch(each):
                return each
        return next(iter(commands_in(value)), None)

    def _log(self, raw: list[Any], term: int, role: Any) -> Log:
        entries = self._entries_of_log(raw)
        if self._traits.lacks_terms or _lack_terms(entries):
            self._traits.lacks_terms |= self._traits.is_learning
            entries = self.entry_terms.in_log(entries, raw, term, leads=_role(role) == "leader")
        return _without_sentinel(entries)

    def _entries_of_log(self, raw: list[Any]) -> Log:
        """Translate a log. If it begins with all of the last one, only the rest needs that."""
        content = plain_content(raw) if self._has_plain_entries else None
        if content is None:
            return [self._entry(each) for each in raw]
        last_content, known = self._last_log
        if content != last_content:
            if plain_content(raw[: len(known)]) != last_content:
                known = []
            known = known + [self._entry(each) for each in raw[len(known) :]]
            self._last_log = content, known
        return [*known]

    def sent_entries(self, raw: list[Any], previous: int) -> Log:
        """The entries of a request, which follow the Raft's index ``previous``."""
        entries = [self._entry(each) for each in raw]
        if _lack_terms(entries):
            state = self.read()
            offset = self._traits.offsets.get("prev_log_index", 0)
            given = entries, state.log, previous + offset, state.current_term
            entries = self.entry_terms.in_request(*given)
        return _without_sentinel(entries)

    def _entry(self, raw: Any) -> Json:
        if raw is None or (type(raw) is dict and not raw):
            return {"term": 0, "command": None}
        entry = self._server.entry(raw)
        if (content := plain_content(entry)) is None:
            return self._translated(entry, raw)
        if (known := self._known.get(content)) is None:
            if len(self._known) >= _MOST_KNOWN_ENTRIES:
                self._known.clear()
            known = self._known[content] = self._translated(entry, raw)
        return known

    def _translated(self, entry: Any, raw: Any) -> Json:
        if isinstance(entry, str | bytes):
            with suppress(ValueError):
                entry = json.loads(entry)
        term = command = None
        if (fields := fields_of(entry)) is not None:
            term = fields.get("term")
            command = fields.get("command")
            if term is None or command is None:
                named = {self.name(name): value for name, value in fields.items()}
                term = first(named, ENTRY_TERM)
                command = first(named, ENTRY_COMMAND)
        elif isinstance(entry, tuple | list) and len(entry) == 2:
            term, command = entry if isinstance(entry[0], int) else entry[::-1]
        if isinstance(term, str) and term.isdecimal():
            term = int(term)
        if not isinstance(term, int) and self.has_snapshots:
            refuse(f"no term is found in the entry {raw!r}: return (term, command) from entry()")
        if type(command) is not str or not COMMAND.fullmatch(command):
            found = self._command_in(command) or self.client_command(entry)
            command = found or _other_command(command)
        term = term + self.term_offset if isinstance(term, int) else None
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
        self._traits.shows_vote |= self._traits.is_learning and number is not None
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
                # A bare number is a server's own if the Raft names servers so, and else a port.
                is_plain = self._names.get(str(number)) == number
                found = number if is_plain else self._at(text, number)
            if found is None:
                return None
            self._names[text] = found
        return self._names[text]

    def _at(self, host: str, port: int) -> int | None:
        """The only server with this address, if any. The port 0 means that only the host counts."""
        addresses = {each: self._member.address(each) for each in self._member.servers}
        by_host = {each for each, address in addresses.items() if address[0] == host}
        by_port = {each for each, address in addresses.items() if int(address[1]) == port}
        by_port = by_port or {*self._traits.ports.get(port, ())}
        found = (by_host & by_port or by_port) if port else by_host
        return found.pop() if len(found) == 1 else None


def _lack_terms(entries: Log) -> bool:
    return any(each["term"] is None for each in entries)


def _without_sentinel(entries: Log) -> Log:
    return entries[1:] if entries and entries[0]["term"] <= 0 else entries


def command_order(command: str) -> tuple[int, str]:
    """A key that sorts the checker's commands by their numbers."""
    return len(command), command


def _other_command(command: Any) -> str | None:
    """A command that is plain text. The others may look different in a log and in a message."""
    if isinstance(command, bytes):
        command = command.decode("latin-1")
    is_text = isinstance(command, str) and command.isalnum()
    return command if is_text and command.lower() not in ("noop", "nop", "null") else None


@lru_cache(maxsize=256)
def _role_named(name: str) -> str | None:
    name = name.lower()
    return next((role for stem, role in _ROLES.items() if stem in name or name == stem[0]), None)


def _role(role: Any) -> str:
    role = "follower" if role is None else role  # it has yet to take its first role
    names = getattr(role, "name", role), getattr(role, "__name__", type(role).__name__)
    for name in names:
        if isinstance(name, str) and (known := _role_named(name)):
            return known
    stop_if_faulty(f"has the role {role!r}", "state()")
    return refuse(f"the role {role!r} is unknown: state() must say follower, candidate or leader")
