"""Supplies the terms of log entries for a simplified Raft whose entries have none.

The checker compares logs by their terms, as the paper does. So `states` asks `EntryTerms` for the
term that each entry would have: that of the leader which has appended it. A leader's messages carry
these terms to the other servers, beside the Raft's own data.
"""

from collections import Counter
from typing import Any

from raft_ref.adapter import Json
from raft_ref.aio.values import COMMAND, text_of


class EntryTerms:
    """The terms of the entries of one start of a server. ``stored`` outlives it."""

    def __init__(self, stored: Counter[str]) -> None:
        self._stored = stored
        self._requests: list[Json] = []
        self._log: list[Json] = []
        """The last log, with its sentinel."""
        self._texts: list[str] = []

    def receive(self, request: Json) -> None:
        """Note the fields of an AppendEntries."""
        if request["entries"]:
            self._requests.append(request)

    def in_log(self, entries: list[Json], raw: list[Any], term: int, *, leads: bool) -> list[Json]:
        """The ``entries`` of the server's log with their terms. It is in the term ``term``."""
        texts = [*map(text_of, raw)]
        log = list[Json]()
        for position, entry in enumerate(entries):
            command = entry["command"]
            known = entry["term"]
            key = f"entry {position} {command}"
            if known is None and [*map(_command, self._log[position:][:1])] == [command]:
                # Two no-ops differ only in their text, which may hold a term.
                is_same = leads or texts[position] == self._texts[position]
                known = self._log[position]["term"] if is_same else None
            if known is None and not leads:
                has_sentinel = bool(log) and log[0]["term"] <= 0
                known = self._received(position + (not has_sentinel), command)
                if known is None and key in self._stored:
                    known = self._stored[key]
                if known is None and not position and not COMMAND.fullmatch(command or ""):
                    known = 0
            self._stored[key] = term if known is None else known
            log.append({"term": self._stored[key], "command": command})
        self._log = log
        self._texts = texts
        return log

    def _received(self, index: int, command: str | None) -> int | None:
        """The term with which a command has last arrived, preferably for this index."""
        found = [
            (number == index, order, entry["term"])
            for order, request in enumerate(self._requests)
            for number, entry in enumerate(request["entries"], request["prev_log_index"] + 1)
            if entry["command"] == command and (index > 1 or command or number == index)
        ]
        return max(found)[2] if found else None

    def in_request(
        self, entries: list[Json], log: list[Json], previous: int, term: int
    ) -> list[Json]:
        """The ``entries`` of a request with their terms. They stand in ``log``, near the index
        ``previous``, or else are of the sender's ``term``."""
        commands = [*map(_command, entries)]
        own = [*map(_command, log)]
        if len(self._log) > len(log) and len(entries) > len(log):  # it sends its sentinel, too
            log = self._log
            own = [*map(_command, self._log)]
        starts = [each for each in range(len(log)) if own[each : each + len(entries)] == commands]
        if starts:
            start = min(starts, key=lambda each: abs(each - previous))
            return log[start : start + len(entries)]
        terms = {each["command"]: each["term"] for each in log}
        return [{"term": terms.get(each, term), "command": each} for each in commands]


def _command(entry: Json) -> Any:
    return entry["command"]
