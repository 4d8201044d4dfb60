"""Checks the messages that a user's `Program.decode_messages` yields, and makes them plain.

The world, the Go program that simulates the cluster, records that form as the *wire*, which the
rules on messages then judge.
"""

from collections.abc import Mapping
from typing import NamedTuple

from raft_ref.program import values
from raft_ref.program.entries import listed, read_entry
from raft_ref.program.values import AdapterMistake, plain, require


class Fields(NamedTuple):
    """The names of the fields of one kind of message."""

    needed: tuple[str, ...]
    optional: tuple[str, ...] = ()


_VOTE_REQUEST = Fields(("term", "last_log_index", "last_log_term"))
_VOTE_REPLY = Fields(("term", "vote_granted"))
FIELDS = {
    "RequestVote": _VOTE_REQUEST,
    "RequestVoteReply": _VOTE_REPLY,
    "PreVote": _VOTE_REQUEST,
    "PreVoteReply": _VOTE_REPLY,
    "AppendEntries": Fields(
        ("term", "prev_log_index", "prev_log_term", "entries", "leader_commit")
    ),
    "AppendEntriesReply": Fields(("term", "success"), ("match_index",)),
    "InstallSnapshot": Fields(("term", "last_included_index", "last_included_term"), ("done",)),
    "InstallSnapshotReply": Fields(("term",), ("success", "match_index")),
    "TimeoutNow": Fields(("term",)),
}
"""The fields of each kind of message."""
_FLAGS = frozenset({"vote_granted", "success", "done"})
_UNUSED = frozenset({"kind", "candidate_id", "leader_id", "offset", "data"})
"""The kind, and the paper's fields that no rule needs."""


def read_message(given: object) -> dict[str, object]:
    """Return a message with plain values, whose first field is its kind.

    >>> read_message({"term": 2, "vote_granted": 1, "kind": "RequestVoteReply"})
    {'kind': 'RequestVoteReply', 'term': 2, 'vote_granted': True}

    Raises:
        AdapterMistake: if it is no message of `FIELDS`.
    """
    if not isinstance(given, Mapping):
        raise AdapterMistake(
            f"decode_messages yields {given!r:.60}: yield a dict with a kind and a term"
        )
    kind = plain(given.get("kind"))
    if not (isinstance(kind, str) and kind in FIELDS):
        raise AdapterMistake(
            f"decode_messages yields the kind {kind!r:.60}: use {', '.join(FIELDS)}"
        )
    needed, optional = FIELDS[kind]
    names = [name for name in (*needed, *optional) if given.get(name) is not None]
    unknown = (f"with {name!r}" for name in given if name not in {*needed, *optional, *_UNUSED})
    missing = (f"without {name}" for name in needed if name not in names)
    for problem in (*unknown, *missing):
        perhaps = f", and perhaps {', '.join(optional)}" * bool(optional)
        remedy = f"give {', '.join(needed)}{perhaps}"
        raise AdapterMistake(f"decode_messages yields {kind} {problem}: {remedy}")
    return {"kind": kind} | {name: _read_field(kind, name, given[name]) for name in names}


def _read_field(kind: str, name: str, value: object) -> object:
    where = f"{name} of {kind}"
    if name in _FLAGS:
        require(plain(value) in (False, True), f"{where} is {value!r:.60}: give a bool")
        return bool(plain(value))
    if name != "entries":
        return values.number(where, value)
    entries = (read_entry(it, kind) for it in listed(value, where))
    return [{"term": it["Term"], "command": it["Values"]} for it in entries]
