"""Converts the message log of a Maelstrom run into a *wire*, the recording that Raft's rules check.

``raft-ref maelstrom`` runs Raft nodes that were written for Jepsen's Maelstrom, and logs all their
JSON messages. `model_check.wire` then looks for contradictions between them.

The log has separate messages, but a wire has calls: a request's ``send`` and ``deliver``, and its
reply's ``handled`` and ``return``. So `write_wire` must pair each reply with the request that it
answers. ``in_reply_to`` says which that is. Without it, a reply belongs to the only *open* request
of its kind: one that was recently delivered, and is not yet answered. "Recently" is measured in the
node's *running time*, in which a long silence counts only as a short one, since the process may
have stalled.

If several are open, the reply is marked ``uncertain``, and paired with the request that reaches the
highest index, for each kind and term. For example, requests up to index 5 and up to 7 are open, and
one success comes back. The leader may then count index 7, but the follower is not required to hold
it, so neither gets a false positive. If a reply fits no open request, the wire is written again,
and only ``in_reply_to`` makes a reply certain. Nodes never restart here, so each has one life.
"""

from collections import Counter, defaultdict
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from model_check.maelstrom.conventions import RunConventions
from model_check.maelstrom.dialect import LEADER_REQUESTS, MessageMeaning, NodeDialect
from model_check.maelstrom.protocol import LoggedMessage, logged_in
from model_check.wire.corrections import FieldCorrections
from model_check.wire.format import (
    DeliverRecord,
    HandledRecord,
    ItemRecord,
    ReturnRecord,
    SendRecord,
    UpRecord,
    WireRecord,
)
from raft_ref.support.text import listed

OPEN_FOR = 2000
"""The milliseconds of a node's running time after which an unanswered request counts as ignored."""
LONGEST_PAUSE = 250
"""The most milliseconds of a silence that count as running time: the process may have stalled."""


class PairedWire(NamedTuple):
    """The field corrections with which to read a written wire, and notes for the user."""

    corrections: FieldCorrections
    notes: list[str]
    inconclusive_reason: str
    """Why the wire may lack replies; empty if nothing suggests that."""


def write_wire(log: Path, names: Sequence[str], given: FieldCorrections, path: Path) -> PairedWire:
    """Write the wire of the run in ``log`` to ``path``.

    A first pass infers the nodes' conventions. If some reply then fits no open request, pairing by
    open requests is unreliable, and the wire is written again without it.
    """
    conventions = RunConventions()
    dialect = NodeDialect(given)
    for line in logged_in(log):
        if meaning := _meaning_of(line, names, dialect):
            conventions.add(meaning, line.by)
    corrections = conventions.corrections(given, dialect.unnamed_votes)
    zeros = conventions.omitted_zeros()

    def written(*, trusts_only_ids: bool) -> ReplyPairing:
        pairing = ReplyPairing(
            names, NodeDialect(corrections), zeros, trusts_only_ids=trusts_only_ids
        )
        with path.open("wb") as file:
            records = pairing.records(logged_in(log))
            file.writelines(msgspec.json.encode(record) + b"\n" for record in records)
        return pairing

    pairing = written(trusts_only_ids=False)
    if pairing.counts["unasked"]:
        pairing = written(trusts_only_ids=True)
    dialect = pairing.dialect
    notes = [
        f"{method} leaves out {listed(omitted)}; that is read as 0"
        for method, omitted in zeros.items()
    ]
    if uncertain := pairing.counts["uncertain"]:
        notes.append(
            f"{uncertain:,} of {pairing.counts['replies']:,} replies may answer several requests, "
            "and are not held against their senders; give each the in_reply_to of its request"
        )
    unanswered = sorted((pairing.asked - pairing.answered) & {"vote", "append"})
    others = f"messages of these types were not taken as Raft's: {listed(sorted(dialect.others))}"
    if dialect.others and unanswered:
        inconclusive_reason = (
            f"no reply to any {unanswered[0]} request was recognised, and {others}"
        )
        return PairedWire(corrections, notes, inconclusive_reason)
    if dialect.others:
        notes.append(others)
    return PairedWire(corrections, notes, "")


def _meaning_of(
    line: LoggedMessage,
    names: Sequence[str],
    dialect: NodeDialect,
    zeros: Mapping[str, dict[str, int]] | None = None,
) -> MessageMeaning | None:
    """Return the meaning of a Raft message, with omitted ``zeros`` restored; else None."""
    if line.message is None or line.by not in names or line.message["dest"] not in names:
        return None
    meaning = dialect.classify(line.message["body"])
    if meaning and zeros and meaning.method in zeros and not meaning.is_reply:
        return dialect.as_request(meaning.method, zeros[meaning.method] | meaning.fields)
    return meaning


@dataclass(slots=True, eq=False)
class _DeliveredRequest:
    """A request that has reached its receiver."""

    number: int
    meaning: MessageMeaning
    call: int | None
    """The number of the call that the delivery began; None once a reply is recorded."""
    since: float
    """The running time of its receiver at the delivery."""
    may_be_answered: bool = False
    """Whether some uncertain reply may have answered this request."""


@dataclass(slots=True)
class _RequestsOfLink:
    """The requests that one node has got from another."""

    by_id: dict[int | str, _DeliveredRequest | None] = field(default_factory=dict)
    """The requests by ``msg_id``; None for an id that several requests have."""
    open: list[_DeliveredRequest] = field(default_factory=list)
    uncertain_replies: int = 0
    """The number of replies that belong to some of the open requests which `may_be_answered`."""
    furthest: dict[tuple[str, int | None], _DeliveredRequest] = field(default_factory=dict)
    """By kind and term, the request that reaches the highest index, open or not."""


class ReplyPairing:
    """Makes the records of a wire. With ``trusts_only_ids``, only ``in_reply_to`` makes a reply
    certain: that is for nodes which reply without being asked, or twice."""

    def __init__(
        self,
        names: Sequence[str],
        dialect: NodeDialect,
        zeros: Mapping[str, dict[str, int]],
        *,
        trusts_only_ids: bool,
    ) -> None:
        self._names = names
        self.dialect = dialect
        self._zeros = zeros
        self._trusts_only_ids = trusts_only_ids
        self._lives = {name: life for life, name in enumerate(names, 1)}
        self._links: dict[tuple[str, str], _RequestsOfLink] = defaultdict(_RequestsOfLink)
        self._requests: dict[int, tuple[str, str, MessageMeaning]] = {}
        """The sender, the receiver and the meaning of each request in flight, by message number."""
        self._replies: dict[int, list[int]] = {}
        """The calls that each reply in flight may end, by message number."""
        self._running: dict[str, tuple[float, float]] = defaultdict(lambda: (0.0, 0.0))
        """By node: for how long it is known to have run, and the time of its last message."""
        self._items: dict[bytes, int] = {}
        self._calls = count(1)
        self.counts: Counter[str] = Counter()
        self.asked: set[str] = set()
        self.answered: set[str] = set()
        """The kinds of requests that got a reply, as `asked` has the kinds that were delivered."""

    def records(self, log: Iterable[LoggedMessage]) -> Iterator[WireRecord]:
        """Yield the records of the wire for a message log."""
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
        """Yield the records for a request or a reply that a node has sent."""
        running, last = self._running[line.by]
        self._running[line.by] = running + min(line.t - last, LONGEST_PAUSE), line.t
        meaning = _meaning_of(line, self._names, self.dialect, self._zeros)
        if meaning is None:
            return
        link = self._links[target, line.by]
        named = link.by_id.get(_id(meaning.fields.get("in_reply_to")))
        # A reply may also have the same type as its request, which it then names by its id.
        if meaning.is_reply or (named and named.meaning.method == meaning.method):
            yield from self._reply(line, meaning, link, named)
            return
        fields = {}
        for name, value in meaning.fields.items():
            is_entries = isinstance(value, list) and all(
                type(item) in (dict, list) for item in value
            )
            fields[name] = (yield from self._number_entries(value)) if is_entries else value
        only_id = meaning._replace(fields={"id": fields.get("msg_id")})
        self._requests[line.id] = line.by, target, only_id
        life = self._lives[line.by]
        yield SendRecord(
            t=line.t, id=line.id, life=life, to=target, method=meaning.method, v=fields
        )

    def _number_entries(self, entries: list[Any]) -> Generator[ItemRecord, None, list[list[int]]]:
        """Yield a numbered record for each new entry, and return ``entries`` as ranges of those
        numbers. Leaders repeat their logs, so this saves space. An array gets its positions as
        field names."""
        runs: list[list[int]] = []
        for entry in entries:
            known = len(self._items)
            number = self._items.setdefault(msgspec.json.encode(entry), known)
            if number == known:
                value = entry
                if isinstance(entry, list):
                    value = {str(position): part for position, part in enumerate(entry)}
                yield ItemRecord(n=number, v=value)
            if runs and runs[-1][1] == number - 1:
                runs[-1][1] = number
            else:
                runs.append([number, number])
        return runs

    def _delivered(self, line: LoggedMessage) -> DeliverRecord:
        """Open a call for a request that has arrived, and return its record."""
        source, target, meaning = self._requests.pop(line.id)
        link = self._links[source, target]
        call = next(self._calls)
        request = _DeliveredRequest(line.id, meaning, call, self._running[target][0])
        if (number := _id(meaning.fields["id"])) != "":
            link.by_id[number] = None if number in link.by_id else request
        link.open.append(request)
        self.asked.add(meaning.kind)
        furthest = link.furthest.setdefault((meaning.kind, meaning.term), request)
        if meaning.end >= furthest.meaning.end:
            link.furthest[meaning.kind, meaning.term] = request
        return DeliverRecord(t=line.t, id=line.id, call=call, life=self._lives[target])

    def _reply(
        self,
        line: LoggedMessage,
        meaning: MessageMeaning,
        link: _RequestsOfLink,
        named: _DeliveredRequest | None,
    ) -> Iterator[WireRecord]:
        """Yield a reply's record for each request that it may answer. ``named`` is the request that
        its ``in_reply_to`` names, if any."""
        oldest = self._running[line.by][0] - OPEN_FOR
        link.open = [request for request in link.open if request.since >= oldest]
        if named and _may_answer(meaning, named.meaning):
            requests = [named]
            is_certain = named.call is not None
            link.open = [request for request in link.open if request is not named]
        elif meaning.kind or meaning.term is not None:
            requests, is_certain = self._pair_without_id(meaning, link)
            # A message of unknown kind that answers some other id may be no reply to these
            # requests.
            is_certain &= bool(meaning.kind) or not meaning.fields.get("in_reply_to")
        else:
            self.dialect.others.add(meaning.method)
            return
        self.answered.update(request.meaning.kind for request in requests)
        self.counts["replies"] += 1
        self.counts["uncertain"] += not is_certain
        calls = self._replies[line.id] = []
        for request in requests:
            call, request.call = request.call, None
            # A call has only one reply, so a further reply gets a repeated delivery of its request.
            if call is None:
                call = next(self._calls)
                life = self._lives[line.by]
                yield DeliverRecord(t=line.t, id=request.number, call=call, life=life)
            calls.append(call)
            yield HandledRecord(t=line.t, call=call, v=meaning.fields, uncertain=not is_certain)

    def _pair_without_id(
        self, reply: MessageMeaning, link: _RequestsOfLink
    ) -> tuple[list[_DeliveredRequest], bool]:
        """Return the requests that a reply without an id may answer, and whether that is certain.
        Ambiguous requests are closed once as many replies have come as there are such requests."""
        if sum(request.may_be_answered for request in link.open) <= link.uncertain_replies:
            link.open = [request for request in link.open if not request.may_be_answered]
            link.uncertain_replies = 0
        found = [] if self._trusts_only_ids else _answerable(reply, link.open)
        if not found:
            found = _answerable(reply, link.furthest.values())
            self.counts["unasked"] += 1
        elif len(found) == 1 and not found[0].may_be_answered:
            link.open.remove(found[0])
            return found, True
        else:
            link.uncertain_replies += 1
        furthest = {}
        for request in sorted(found, key=lambda request: request.meaning.end):
            request.may_be_answered = True
            furthest[request.meaning.kind, request.meaning.term] = request
        return list(furthest.values()), False


def _id(value: object) -> int | str:
    return value if isinstance(value, int | str) else ""


def _may_answer(reply: MessageMeaning, request: MessageMeaning) -> bool:
    """Return whether the kinds fit. A pre-vote may be answered like a vote, and a snapshot like an
    AppendEntries. An unknown, empty kind fits all."""
    if reply.kind in LEADER_REQUESTS:
        return request.kind in (*LEADER_REQUESTS, "")
    if reply.kind == "vote":
        return request.kind in ("vote", "pre-vote", "")
    return reply.kind in (request.kind, "") or not request.kind


def _answerable(
    reply: MessageMeaning, requests: Iterable[_DeliveredRequest]
) -> list[_DeliveredRequest]:
    """Return the requests that a reply may answer. No correct node accepts a request of a past
    term, so a success is paired with such a request only if no other fits."""
    found = [request for request in requests if _may_answer(reply, request.meaning)]
    if not reply.success or reply.term is None:
        return found
    current = [
        request
        for request in found
        if request.meaning.term is None or request.meaning.term >= reply.term
    ]
    return current or found
