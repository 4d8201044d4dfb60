"""From the log of a run to its wire: pairs each reply with the request that it answers.

``in_reply_to`` says which that is. Without it, a reply belongs to the one request of its kind that
is open. If there are several, it is recorded for each as ``uncertain``, which accuses nobody.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.format import (
    DeliverRecord,
    HandledRecord,
    ItemRecord,
    ReturnRecord,
    SendRecord,
    UpRecord,
    WireRecord,
)
from model_check.wiretap.maelstrom.conventions import RunConventions
from model_check.wiretap.maelstrom.dialect import OF_LEADERS, MessageGist, NodeDialect
from model_check.wiretap.maelstrom.protocol import LoggedMessage, logged_in
from raft_ref.files.text import listed

OPEN_FOR, LONGEST_PAUSE = 2000, 250
"""Milliseconds: after so long, a request is taken as ignored; and the most that a node's silence
counts towards that, since its process may not have been running."""


class PairedWire(NamedTuple):
    """How a wire was made."""

    corrections: FieldCorrections
    notes: list[str]
    doubt: str
    """Why the wire may lack replies; empty if nothing suggests that."""


def write_wire(log: Path, names: Sequence[str], given: FieldCorrections, path: Path) -> PairedWire:
    """Write the wire of the run in ``log`` to ``path``."""
    conventions, dialect = RunConventions(), NodeDialect(given)
    for line in logged_in(log):
        if gist := _gist(line, names, dialect):
            conventions.add(gist, line.by)
    corrections = conventions.corrections(given, dialect.unnamed_votes)
    zeros = conventions.omitted_zeros()

    def written(*, is_wary: bool) -> ReplyPairing:
        pairing = ReplyPairing(names, NodeDialect(corrections), zeros, is_wary=is_wary)
        with path.open("wb") as file:
            records = pairing.records(logged_in(log))
            file.writelines(msgspec.json.encode(each) + b"\n" for each in records)
        return pairing

    pairing = written(is_wary=False)
    if pairing.counts["unasked"]:
        pairing = written(is_wary=True)
    dialect = pairing.dialect
    notes = [
        f"{method} leaves out {listed(each)}; that is read as 0" for method, each in zeros.items()
    ]
    if uncertain := pairing.counts["uncertain"]:
        notes.append(
            f"{uncertain:,} of {pairing.counts['replies']:,} replies may answer several requests, "
            "and are not held against their senders; give each the in_reply_to of its request"
        )
    unanswered = sorted((pairing.asked - pairing.answered) & {"vote", "append"})
    others = f"messages of these types were not taken as Raft's: {listed(sorted(dialect.others))}"
    if dialect.others and unanswered:
        doubt = f"no reply to any {unanswered[0]} request was recognised, and {others}"
        return PairedWire(corrections, notes, doubt)
    return PairedWire(corrections, notes + [others] * bool(dialect.others), "")


def _gist(
    line: LoggedMessage,
    names: Sequence[str],
    dialect: NodeDialect,
    zeros: Mapping[str, dict[str, int]] | None = None,
) -> MessageGist | None:
    if line.message is None or line.by not in names or line.message["dest"] not in names:
        return None
    gist = dialect.gist(line.message["body"])
    if gist and zeros and gist.method in zeros and not gist.is_reply:
        return dialect.as_request(gist.method, zeros[gist.method] | gist.fields)
    return gist


@dataclass(slots=True, eq=False)
class _DeliveredRequest:
    number: int
    gist: MessageGist
    call: int | None
    """That of its delivery, until a reply has been recorded for it."""
    since: float
    """The running time of its receiver at the delivery."""
    is_doubtful: bool = False
    """Whether a reply has come that may have been its own."""


@dataclass(slots=True)
class _RequestsOfLink:
    """The requests that one node has got from another."""

    by_id: dict[int | str, _DeliveredRequest | None] = field(default_factory=dict)
    """None for an id that several have."""
    open: list[_DeliveredRequest] = field(default_factory=list)
    unplaced: int = 0
    """The number of replies that the doubtful ones have got."""
    furthest: dict[tuple[str, int | None], _DeliveredRequest] = field(default_factory=dict)
    """By kind and term, of all."""


class ReplyPairing:
    """Makes the records of a wire. If ``is_wary``, only ``in_reply_to`` makes a reply certain: that
    is for nodes which reply without being asked, or twice."""

    def __init__(
        self,
        names: Sequence[str],
        dialect: NodeDialect,
        zeros: Mapping[str, dict[str, int]],
        *,
        is_wary: bool,
    ) -> None:
        self._names, self.dialect, self._zeros, self._is_wary = names, dialect, zeros, is_wary
        self._lives = {name: life for life, name in enumerate(names, 1)}
        self._links: dict[tuple[str, str], _RequestsOfLink] = defaultdict(_RequestsOfLink)
        self._requests: dict[int, tuple[str, str, MessageGist]] = {}
        self._replies: dict[int, list[int]] = {}
        """Both by the number of a message in flight; for a reply, the calls that it may end."""
        self._running: dict[str, tuple[float, float]] = defaultdict(lambda: (0.0, 0.0))
        """By node: for how long it is known to have run, and the time of its last message."""
        self._items: dict[bytes, int] = {}
        self._calls = count(1)
        self.counts: Counter[str] = Counter()
        self.asked: set[str] = set()
        self.answered: set[str] = set()
        """Both: kinds of requests."""

    def records(self, log: Iterable[LoggedMessage]) -> Iterator[WireRecord]:
        """The wire of a log."""
        yield from (UpRecord(server=name, life=life) for name, life in self._lives.items())
        for line in log:
            if line.message is not None:
                yield from self._sent(line, line.message["dest"])
            elif line.id in self._requests:
                yield self._delivered(line)
            else:
                calls = self._replies.pop(line.id, ())
                yield from (ReturnRecord(t=line.t, call=call) for call in calls)

    def _sent(self, line: LoggedMessage, target: str) -> Iterator[WireRecord]:
        running, last = self._running[line.by]
        self._running[line.by] = running + min(line.t - last, LONGEST_PAUSE), line.t
        gist = _gist(line, self._names, self.dialect, self._zeros)
        if gist is None:
            return
        link = self._links[target, line.by]
        named = link.by_id.get(_id(gist.fields.get("in_reply_to")))
        if gist.is_reply or (named and named.gist.method == gist.method):
            yield from self._reply(line, gist, link, named)
            return
        fields = {}
        for name, value in gist.fields.items():
            is_entries = isinstance(value, list) and all(type(x) in (dict, list) for x in value)
            fields[name] = (yield from self._runs(value)) if is_entries else value
        self._requests[line.id] = (
            line.by,
            target,
            gist._replace(fields={"id": fields.get("msg_id")}),
        )
        life = self._lives[line.by]
        yield SendRecord(t=line.t, id=line.id, life=life, to=target, method=gist.method, v=fields)

    def _runs(self, entries: list[Any]) -> Generator[ItemRecord, None, list[list[int]]]:
        """Leaders repeat their logs, so each entry is written once. An array gets its places as the
        names of its fields."""
        runs: list[list[int]] = []
        for entry in entries:
            known = len(self._items)
            number = self._items.setdefault(msgspec.json.encode(entry), known)
            if number == known:
                is_array = isinstance(entry, list)
                value = {str(n): each for n, each in enumerate(entry)} if is_array else entry
                yield ItemRecord(n=number, v=value)
            if runs and runs[-1][1] == number - 1:
                runs[-1][1] = number
            else:
                runs.append([number, number])
        return runs

    def _delivered(self, line: LoggedMessage) -> DeliverRecord:
        source, target, gist = self._requests.pop(line.id)
        link, call = self._links[source, target], next(self._calls)
        request = _DeliveredRequest(line.id, gist, call, self._running[target][0])
        if (number := _id(gist.fields["id"])) != "":
            link.by_id[number] = None if number in link.by_id else request
        link.open.append(request)
        self.asked.add(gist.kind)
        if gist.end >= link.furthest.setdefault((gist.kind, gist.term), request).gist.end:
            link.furthest[gist.kind, gist.term] = request
        return DeliverRecord(t=line.t, id=line.id, call=call, life=self._lives[target])

    def _reply(
        self,
        line: LoggedMessage,
        gist: MessageGist,
        link: _RequestsOfLink,
        named: _DeliveredRequest | None,
    ) -> Iterator[WireRecord]:
        oldest = self._running[line.by][0] - OPEN_FOR
        link.open = [each for each in link.open if each.since >= oldest]
        if named and _may_answer(gist, named.gist):
            requests, is_certain = [named], named.call is not None
            link.open = [each for each in link.open if each is not named]
        elif gist.kind or gist.term is not None:
            requests, is_certain = self._answered(gist, link)
            is_certain &= bool(gist.kind) or not gist.fields.get("in_reply_to")
        else:
            self.dialect.others.add(gist.method)
            return
        self.answered.update(each.gist.kind for each in requests)
        self.counts["replies"] += 1
        self.counts["uncertain"] += not is_certain
        calls = self._replies[line.id] = []
        for request in requests:
            call, request.call = request.call, None
            if call is None:  # a call has one reply, but a request may have several calls
                call, life = next(self._calls), self._lives[line.by]
                yield DeliverRecord(t=line.t, id=request.number, call=call, life=life)
            calls.append(call)
            yield HandledRecord(t=line.t, call=call, v=gist.fields, uncertain=not is_certain)

    def _answered(
        self, reply: MessageGist, link: _RequestsOfLink
    ) -> tuple[list[_DeliveredRequest], bool]:
        """The requests that a reply without an id may answer, and whether that is certain."""
        if sum(each.is_doubtful for each in link.open) <= link.unplaced:
            link.open, link.unplaced = [each for each in link.open if not each.is_doubtful], 0
        found = [] if self._is_wary else _fitting(reply, link.open)
        if not found:
            found = _fitting(reply, link.furthest.values())
            self.counts["unasked"] += 1
        elif len(found) == 1 and not found[0].is_doubtful:
            link.open.remove(found[0])
            return found, True
        else:
            link.unplaced += 1
        furthest = {}
        for each in sorted(found, key=lambda each: each.gist.end):
            each.is_doubtful, furthest[each.gist.kind, each.gist.term] = True, each
        return list(furthest.values()), False


def _id(value: object) -> int | str:
    return value if isinstance(value, int | str) else ""


def _may_answer(reply: MessageGist, request: MessageGist) -> bool:
    """A pre-vote may be answered like a vote, and a snapshot like entries."""
    if reply.kind in OF_LEADERS:
        return request.kind in (*OF_LEADERS, "")
    if reply.kind == "vote":
        return request.kind in ("vote", "pre-vote", "")
    return reply.kind in (request.kind, "") or not request.kind


def _fitting(reply: MessageGist, requests: Iterable[_DeliveredRequest]) -> list[_DeliveredRequest]:
    """No correct node accepts a request of a past term, so one is taken only if no other fits."""
    found = [each for each in requests if _may_answer(reply, each.gist)]
    if not reply.success or reply.term is None:
        return found
    current = [each for each in found if each.gist.term is None or each.gist.term >= reply.term]
    return current or found
