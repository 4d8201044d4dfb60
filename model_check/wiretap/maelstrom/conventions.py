"""Conventions that no single message shows, but a whole run does.

Each is taken only if the run leaves no other reading. They become corrections, as of ``--fields``,
and are saved with the wire.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from msgspec.structs import replace

from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.maelstrom.dialect import NO, OF_LEADERS, YES, MessageGist, words_of

_OF_PROTOCOL = ("msg_id", "in_reply_to")


class RunConventions:
    """Collects the signs of the conventions of a run."""

    def __init__(self) -> None:
        self._requests: dict[str, set[str]] = defaultdict(set)
        """By kind, the methods."""
        self._replies: dict[str, set[str]] = defaultdict(set)
        """By kind, the types of the replies without a flag of success."""
        self._flagged: set[str] = set()
        self._numbers: dict[str, dict[str, int]] = defaultdict(lambda: defaultdict(int))
        """By method and field, in how many requests it has a number."""
        self._counts: dict[str, int] = defaultdict(int)
        self._has_zero: set[str] = set()
        self._leaders: set[tuple[str, int | None]] = set()
        self._notices: dict[str, set[tuple[str, int | None]]] = defaultdict(set)
        """By method, the senders; each with its term, if it sent just that and a commit index."""
        self._first_term: int | None = None
        self._term_places: set[int] | None = None
        """The places in an entry that is an array at which its term may be."""

    def add(self, gist: MessageGist, sender: str) -> None:
        """Note a message."""
        if gist.is_reply:
            kind = "append" if gist.kind in OF_LEADERS else gist.kind
            if gist.success is not None:
                self._flagged.add(kind)
            elif isinstance(name := gist.fields.get("type"), str) and gist.kind != "heartbeat":
                self._replies[kind].add(name)
            return
        self._requests[gist.kind].add(gist.method)
        self._counts[gist.method] += 1
        if gist.is_of_leader and gist.term is not None:
            self._leaders.add((sender, gist.term))
        term = _term_of_notice(gist.fields) if gist.term is None else None
        self._notices[gist.method].add((sender, term))
        for name, value in gist.fields.items():
            if type(value) is int and name not in _OF_PROTOCOL:
                self._numbers[gist.method][name] += 1
                self._has_zero |= {gist.method} if value == 0 else set()
        if gist.kind == "append" and gist.term is not None:
            self._first_term = gist.term if self._first_term is None else self._first_term
            self._add_arrays(gist, is_first=gist.term == self._first_term)

    def _add_arrays(self, gist: MessageGist, *, is_first: bool) -> None:
        """The first leader has only entries of its own term, and no leader has later ones."""
        lists = (each for each in gist.fields.values() if isinstance(each, list))
        for entry in (each for entries in lists for each in entries if isinstance(each, list)):
            places = {
                place
                for place, value in enumerate(entry)
                if type(value) is int and gist.term is not None
                if value == gist.term or (value < gist.term and not is_first)
            }
            if places or not is_first:  # else it is a placeholder
                known = self._term_places
                self._term_places = places if known is None else known & places

    def omitted_zeros(self) -> dict[str, dict[str, int]]:
        """By method, the fields that its encoder leaves out when they are 0, as Go's may."""
        return {
            method: zeros
            for method, counts in self._numbers.items()
            if method not in self._has_zero
            if (zeros := {name: 0 for name, n in counts.items() if n < self._counts[method]})
        }

    def corrections(self, given: FieldCorrections, unnamed_votes: set[str]) -> FieldCorrections:
        """Those that are ``given``, and those that the run shows."""
        methods = dict(given.methods)
        notices = sorted(name for name, each in self._notices.items() if each <= self._leaders)
        # A leader was elected, so the only request that looks like a RequestVote is no pre-vote.
        is_only = len(unnamed_votes) == 1 and self._requests["vote"] == unnamed_votes
        if is_only and self._requests["append"] and self._requests[""] <= set(notices):
            methods.setdefault(min(unnamed_votes), "vote")
        for method in notices:
            methods.setdefault(method, "heartbeat")
        fields: dict[str, Any] = dict(given.fields)
        for kind, role, text in self._roles():
            fields[kind] = {role: text, **fields.get(kind, {})}
        return replace(given, methods=methods, fields=fields)

    def _roles(self) -> Iterator[tuple[str, str, str]]:
        if self._term_places and len(self._term_places) == 1:
            yield "entry", "term", str(*self._term_places)
        for kind in ("vote", "append"):
            types = self._replies[kind] if kind not in self._flagged else set()
            refusals = {each for each in types if _has_word(each, NO)}
            if len(others := types - refusals) == 1 and (refusals or _has_word(min(others), YES)):
                yield f"{kind} reply", "success", f"type={others.pop()}"


def _term_of_notice(fields: dict[str, Any]) -> int | None:
    others = [
        name
        for name, value in fields.items()
        if name not in (*_OF_PROTOCOL, "term") and not isinstance(value, str)
    ]
    is_notice = len(others) == 1 and "commit" in others[0].lower()
    return fields["term"] if is_notice and type(fields.get("term")) is int else None


def _has_word(name: str, pattern: str) -> bool:
    return any(re.fullmatch(pattern, word) for word in words_of(name))
