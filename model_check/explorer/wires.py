"""Converts a wire, a recording of messages, into a run that the explorer can step through.

`wire_run` makes an action of each line, and merges neighbours that are one step of a server, such
as a request's arrival and its reply. A wire has no states, so they are inferred from the messages:
a server that asks for votes in term 3 is shown as a candidate of term 3. Logs are not shown. The
verdict is that of ``raft-ref wire``; each finding is marked at the action that holds its line.
"""

import json
from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from msgspec.structs import replace as replace_fields

from model_check.encoding.messages import AdapterMessage
from model_check.explorer.run import RunAlarm, RunPosition, SubjectAction
from model_check.explorer.traces import ShownProof, TracedRun
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.stepped.protocol.observed import AdapterSend
from model_check.wire.answer import wire_answer
from model_check.wire.calls import LEADER_REQUESTS, RESPONSES, TappedReply, TappedRequest
from model_check.wire.format import ServerLabel
from model_check.wire.quotes import quoted_fields, quoted_what
from model_check.wire.recording import WireRecording
from model_check.wire.report import QuotedRecord, WireReport
from model_check.wire.verdict import quoted
from raft_ref import HeartbeatTimeout, NodeState, PersistentState, Restart, RoleName
from raft_ref.support.text import abridged, shortened
from spec.observation.observed_step import BARE_ROLES

MOST_LINES = 100_000
"""All positions are kept in memory. Of a longer wire, the lines up to its first finding are shown,
or else its beginning."""


@dataclass(slots=True)
class _WireAction:
    """Lines that follow each other at one server: an arrival with its reply, or a broadcast."""

    server: int
    action: SubjectAction
    heading: str
    state: NodeState
    records: list[QuotedRecord]
    sent: list[AdapterMessage] = field(default_factory=list)


def wire_run(wire: WireRecording, report: WireReport) -> TracedRun:
    """The requests and replies of a wire, which is the one run of ``report``."""
    (verdict,) = report.wires
    numbers = {name: n for n, name in enumerate(sorted(wire.servers, key=_in_order), start=1)}
    end = verdict.findings[0].line if verdict.findings else None
    first = max((end or 0) - MOST_LINES, 0)
    actions = list(_WireActions(wire, numbers).between(first, first + MOST_LINES))
    ends = [each.records[-1].line for each in actions]

    def position_of(line: int) -> int | None:
        at = bisect_left(ends, line)
        return at + 1 if at < len(ends) and actions[at].records[0].line <= line else None

    states = [NodeState()] * len(numbers)
    positions = [RunPosition(servers=tuple(states))]
    alarms: dict[int | None, list[RunAlarm]] = {}
    for each in verdict.findings:
        at, explanation = position_of(each.line), f"{_sentence(each.summary)} {each.explanation}"
        alarms.setdefault(at, []).append(RunAlarm(at or 0, each.rule, explanation))
    for number, action in enumerate(actions, start=1):
        before, states[action.server - 1] = states[action.server - 1], action.state
        outcome = Outcome(action.state, tuple(map(AdapterSend, action.sent)), tuple(action.sent))
        position = RunPosition(
            servers=tuple(states),
            number=number,
            moment=Moment(action.action, action.server, before, outcome),
            text=_text(action.records),
            alarms=tuple(alarms.get(number, ())),
        )
        positions.append(position)
    part = f", at most {MOST_LINES:,} of its lines" * (wire.lines > MOST_LINES)
    return TracedRun(
        name=f"a wire{part}",
        positions=tuple(positions),
        hidden=frozenset({"log", "commit_index"}),
        headings={n: each.heading for n, each in enumerate(actions, start=1) if each.heading},
        answer=wire_answer(report, None),
        first_shown=(end and position_of(end)) or 0,
        source="messages have",
        names=[*map(_name_of, numbers)],
        proofs=[
            ShownProof(
                each.rule,
                _sentence(each.summary),
                [(position_of(x.line), _sentence(x.remark), _text([x])) for x in each.messages],
            )
            for each in verdict.findings
        ],
    )


class _WireActions:
    """Turns lines into actions, and tracks the role, term and vote that each server has shown."""

    def __init__(self, wire: WireRecording, numbers: dict[ServerLabel, int]) -> None:
        self._wire = wire
        self._numbers = numbers
        self._states = dict.fromkeys(numbers.values(), NodeState())

    def between(self, first: int, last: int) -> Iterator[_WireAction]:
        current = None
        for line in range(first + 1, min(last, self._wire.last_line) + 1):
            action = self._action(line)
            if action and current and _continues(current, action):
                current.state = action.state
                current.records += action.records
                current.sent += action.sent
            elif action:
                yield from [current] if current else []
                current = action
        yield from [current] if current else []

    def _action(self, line: int) -> _WireAction | None:
        record = self._wire.record(line)
        event = record.get("e")
        request = self._wire.request_of(record)
        if request is not None:
            return self._of_call(line, record, request)
        # A life is a server from one start ("up") to its crash; `owners` has the server of each.
        if event not in ("up", "apply") or record["life"] not in self._wire.owners:
            return None
        server = self._numbers[self._wire.owners[record["life"]]]
        action: SubjectAction = Occur(server, Restart() if event == "up" else HeartbeatTimeout())
        state = self._update(server, role="follower") if event == "up" else self._states[server]
        heading = "starts" if event == "up" else "applies"
        return _WireAction(server, action, heading, state, [quoted(self._wire, (line, ""))])

    def _of_call(
        self, line: int, record: dict[str, Any], request: TappedRequest
    ) -> _WireAction | None:
        """The action for one of the four lines of an RPC.

        ``send`` and ``deliver`` are the request's departure and arrival; ``handled`` and ``return``
        are the reply's. Only a departure changes a state, that of the sender, and only if the
        message is *binding*: it counts as evidence of that state, unlike a request that left after
        a crash.
        """
        sender, receiver = self._numbers[request.sender], self._numbers[request.receiver]
        event = record["e"]
        is_vote = request.kind == "vote"
        is_binding = not request.is_after_crash
        reply = self._wire.reply_of(record["call"]) if event in ("handled", "return") else None
        if reply is None and event not in ("send", "deliver"):
            return None
        shown = quoted(self._wire, (line, ""))
        method = request.method.rpartition(".")[2]
        if event == "deliver":
            shown = replace_fields(shown, fields=quoted(self._wire, (request.line, "")).fields)
        fields = json.dumps(shown.fields)
        if reply is None:  # with a space, so that it is not taken for a message of an adapter
            kind = f"{shortened(method, 40)} "
            message = AdapterMessage(sender, receiver, kind, fields, str(request.line))
        else:
            message = AdapterMessage(receiver, sender, _kind_of(reply), fields, str(reply.line))
        if event in ("deliver", "return"):
            server = message.destination
            return _WireAction(server, Deliver(message), "", self._states[server], [shown])
        server = message.source
        state = self._states[message.source]
        # A vote request shows a candidate, and a leader's request a leader. A vote, an
        # acknowledgement or a later term shows a follower. Some Rafts send those as requests of
        # their own (`RESPONSES`), and others as replies.
        if reply is None and is_binding and (is_vote or request.kind in LEADER_REQUESTS):
            role: RoleName = "candidate" if is_vote else "leader"
            state = self._update(server, request.term, role, server)
        elif reply is None and is_binding and request.kind in RESPONSES - {"pre-vote grant"}:
            if request.term > state.current_term or request.kind in ("grant", "ack"):
                vote = receiver if request.kind == "grant" else None
                state = self._update(server, request.term, "follower", vote)
        elif reply is not None and reply.is_binding and reply.success:
            state = self._update(server, request.term, "follower", sender if is_vote else None)
        elif reply is not None and reply.is_binding and reply.term > state.current_term:
            state = self._update(server, reply.term, "follower")
        heading = f"{'sends ' * (reply is None)}{message.kind}"
        action: SubjectAction = Occur(server, HeartbeatTimeout())  # see `TracedRun.headings`
        return _WireAction(server, action, heading, state, [shown], [message])

    def _update(
        self,
        server: int,
        term: int | None = None,
        role: RoleName = "follower",
        vote: int | None = None,
    ) -> NodeState:
        before = self._states[server]
        term = before.current_term if term is None else term
        kept = before.voted_for if term == before.current_term else None
        self._states[server] = replace(
            before,
            persistent=PersistentState(term, vote or kept, before.log),
            role=BARE_ROLES[role],
        )
        return self._states[server]


def _continues(current: _WireAction, action: _WireAction) -> bool:
    """Whether ``action`` is part of ``current``: its reply, or one more like send or apply."""
    last = current.records[-1]
    record = action.records[0]
    if current.server != action.server:
        return False
    if last.event == "deliver":
        return record.event == "handled" and record.destination == last.source
    is_alike = last.event == record.event and last.method == record.method
    return is_alike and last.event in ("send", "apply") and current.state == action.state


def _kind_of(reply: TappedReply) -> str:
    if (kind := reply.call.request.kind) in ("vote", "pre-vote"):
        return f"{kind} granted " if reply.success else f"{kind} refused "
    if kind == "append":
        return f"ack of {reply.call.request.end} " if reply.success else "rejection "
    return "reply "


def _text(records: list[QuotedRecord]) -> str:
    """Describe the lines of one action. Only a broadcast's first message shows its fields."""
    shown = records[:2] if records[0].event == "deliver" else records[:1]
    parts = [
        ": ".join(filter(None, [f"line {each.line}, {quoted_what(each)}", quoted_fields(each)]))
        for each in shown
    ]
    more = len(records) - len(shown)
    return "; ".join(parts + [f"and {more} more"] * bool(more)).replace(" -> ", " → ")


def _sentence(text: str) -> str:
    return abridged(f"{text[:1].upper()}{text[1:]}.", 600)


def _name_of(server: ServerLabel) -> str:
    """The name of a server in the picture: S0 for the one that the findings call server 0."""
    label = str(server)
    return abridged(f"S{label}" if label.isdecimal() else label, 24)


def _in_order(name: ServerLabel) -> tuple[int, str]:
    return len(str(name)), str(name)
