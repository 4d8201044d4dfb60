"""Infers conventions of a Raft implementation's messages that only a whole run reveals.

Maelstrom nodes choose their own message format, and field names do not always explain it. For
example:

- Entries are arrays such as ``[2, "write", 101]``, and only position 0 always fits the term.
- Replies have no flag of success, but the types ``vote_granted`` and ``vote_denied``.
- A *notice* has just a term and a commit index. If only leaders send it, it is a heartbeat.
- A numeric field is sometimes missing and never 0, so the encoder omits zeros.

A convention is adopted only if the run allows no other reading. Most become corrections for the
parser, like those that a user gives with ``--fields``, and are saved with the recording.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from msgspec.structs import replace

from model_check.maelstrom.dialect import LEADER_REQUESTS, NO, YES, MessageMeaning, words_of
from model_check.wire.corrections import FieldCorrections

_MAELSTROM_FIELDS = ("msg_id", "in_reply_to")


class RunConventions:
    """Collects evidence from each message of a run, and then derives the conventions."""

    def __init__(self) -> None:
        self._requests: dict[str, set[str]] = defaultdict(set)
        """The methods of each kind of request. The kind is empty if it is unknown."""
        self._replies: dict[str, set[str]] = defaultdict(set)
        """By kind, the types of the replies without a flag of success."""
        self._flagged: set[str] = set()
        """The kinds of requests to which some reply has a flag of success."""
        self._numbers: dict[str, dict[str, int]] = defaultdict(lambda: defaultdict(int))
        """By method and field, in how many requests it has a number."""
        self._counts: dict[str, int] = defaultdict(int)
        self._has_zero: set[str] = set()
        """The methods in which some field was 0, so that their encoder omits no zeros."""
        self._leaders: set[tuple[str, int | None]] = set()
        self._notices: dict[str, set[tuple[str, int | None]]] = defaultdict(set)
        """Each method's senders, each with the term if its message was a notice, else None."""
        self._first_term: int | None = None
        self._term_positions: set[int] | None = None
        """For entries that are arrays: the positions at which the term may be."""

    def add(self, meaning: MessageMeaning, sender: str) -> None:
        """Record the evidence in one message."""
        if meaning.is_reply:
            kind = "append" if meaning.kind in LEADER_REQUESTS else meaning.kind
            name = meaning.fields.get("type")
            if meaning.success is not None:
                self._flagged.add(kind)
            elif isinstance(name, str) and meaning.kind != "heartbeat":
                self._replies[kind].add(name)
            return
        self._requests[meaning.kind].add(meaning.method)
        self._counts[meaning.method] += 1
        if meaning.is_of_leader and meaning.term is not None:
            self._leaders.add((sender, meaning.term))
        term = _term_of_notice(meaning.fields) if meaning.term is None else None
        self._notices[meaning.method].add((sender, term))
        for name, value in meaning.fields.items():
            if type(value) is int and name not in _MAELSTROM_FIELDS:
                self._numbers[meaning.method][name] += 1
                if value == 0:
                    self._has_zero.add(meaning.method)
        if meaning.kind == "append" and meaning.term is not None:
            self._first_term = meaning.term if self._first_term is None else self._first_term
            self._narrow_term_positions(meaning, is_first=meaning.term == self._first_term)

    def _narrow_term_positions(self, meaning: MessageMeaning, *, is_first: bool) -> None:
        """Rule out positions of an array entry that cannot be its term. The first leader has only
        entries of its own term, and no leader has entries of a later term."""
        lists = (value for value in meaning.fields.values() if isinstance(value, list))
        for entry in (item for entries in lists for item in entries if isinstance(item, list)):
            positions = {
                position
                for position, value in enumerate(entry)
                if type(value) is int and meaning.term is not None
                if value == meaning.term or (value < meaning.term and not is_first)
            }
            # An entry of the first leader without its term is a dummy entry, and is no evidence.
            if positions or not is_first:
                known = self._term_positions
                self._term_positions = positions if known is None else known & positions

    def omitted_zeros(self) -> dict[str, dict[str, int]]:
        """Return, by method, the fields that are left out when they are 0, as Go's encoder may."""
        omitted = {}
        for method, counts in self._numbers.items():
            zeros = {name: 0 for name, count in counts.items() if count < self._counts[method]}
            if zeros and method not in self._has_zero:
                omitted[method] = zeros
        return omitted

    def corrections(self, given: FieldCorrections, unnamed_votes: set[str]) -> FieldCorrections:
        """Return the user's ``given`` corrections, extended by the inferred ones. ``unnamed_votes``
        are the methods that have the fields of a RequestVote, but no such name."""
        methods = dict(given.methods)
        # Find the methods whose messages were all notices from the leader of their term.
        notices = sorted(
            name for name, senders in self._notices.items() if senders <= self._leaders
        )
        # A leader was elected, so the only request that looks like a RequestVote is no pre-vote.
        is_only = len(unnamed_votes) == 1 and self._requests["vote"] == unnamed_votes
        if is_only and self._requests["append"] and self._requests[""] <= set(notices):
            methods.setdefault(min(unnamed_votes), "vote")
        for method in notices:
            methods.setdefault(method, "heartbeat")
        fields: dict[str, Any] = dict(given.fields)
        for kind, role, text in self._inferred_fields():
            fields[kind] = {role: text, **fields.get(kind, {})}
        return replace(given, methods=methods, fields=fields)

    def _inferred_fields(self) -> Iterator[tuple[str, str, str]]:
        """Yield (kind of value, role, field) for an entry's term and for a reply's success."""
        if self._term_positions and len(self._term_positions) == 1:
            yield "entry", "term", str(*self._term_positions)
        for kind in ("vote", "append"):
            types = self._replies[kind] if kind not in self._flagged else set()
            refusals = {name for name in types if _has_word(name, NO)}
            others = types - refusals
            if len(others) == 1 and (refusals or _has_word(min(others), YES)):
                yield f"{kind} reply", "success", f"type={others.pop()}"


def _term_of_notice(fields: dict[str, Any]) -> int | None:
    """Return a message's term if, apart from strings, it has only that and a commit index."""
    others = [
        name
        for name, value in fields.items()
        if name not in (*_MAELSTROM_FIELDS, "term") and not isinstance(value, str)
    ]
    is_notice = len(others) == 1 and "commit" in others[0].lower()
    return fields["term"] if is_notice and type(fields.get("term")) is int else None


def _has_word(name: str, pattern: str) -> bool:
    return any(re.fullmatch(pattern, word) for word in words_of(name))
