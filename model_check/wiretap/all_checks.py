"""The second pass: takes the events of a wire through all checks."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.wiretap.calls import (
    DELIVER,
    OF_LEADERS,
    RESPONSES,
    TappedApply,
    TappedCall,
    TappedReply,
    TappedRequest,
    TappedReturn,
    TappedStart,
)
from model_check.wiretap.checks import WireFindings
from model_check.wiretap.commits import CommitChecks
from model_check.wiretap.completeness import check_completeness
from model_check.wiretap.elections import ElectionChecks
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.hints import StallSigns
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.losses import LossChecks
from model_check.wiretap.membership import Membership
from model_check.wiretap.pre_votes import PreVoteChecks
from model_check.wiretap.promises import PromiseChecks
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.report import WireHint


class AllChecks:
    """The checks, after they have seen the whole wire."""

    def __init__(self, wire: WireRecording) -> None:
        self._wire, origins, one_way = wire, wire.origins, wire.messages.is_one_way
        self.findings = findings = WireFindings()
        self.tree = tree = EntryTree(wire, findings)
        self.members = members = Membership(wire, tree, findings)
        self.past = past = LateStart(wire, tree, findings) if wire.begins_late else None
        self._commits = commits = CommitChecks(wire, tree, members, past, findings)
        self.knowledge = knowledge = commits.knowledge
        self.signs = StallSigns(tree, knowledge)
        self._elections = ElectionChecks(members, past, findings, is_one_way=one_way)
        transfers = wire.messages.transfers
        self._pre_votes = PreVoteChecks(members, past, transfers, findings, is_one_way=one_way)
        self._promises = PromiseChecks(origins, tree, knowledge, past, findings, is_one_way=one_way)
        self._losses = LossChecks(origins, tree, self._promises, findings)
        self._last_terms: dict[tuple[ServerLabel, ServerLabel], int] = {}
        """After a late start, by sender and receiver: the term of the last request to arrive."""
        for event in wire.events():
            if type(event) is int:
                if event & 1 == DELIVER:
                    self._delivered(wire.call(event >> 1))
                else:
                    self._handled(wire.reply(event >> 1))
            elif type(event) is TappedRequest:
                self._sent(event)
            elif type(event) is TappedReturn:
                self._returned(wire.reply(event.call), event.line)
            elif type(event) is TappedApply:
                commits.apply(event, self._elections.terms[event.server])
            elif type(event) is TappedStart:
                self._started(event)
        check_completeness(wire, tree, knowledge, findings)
        self._losses.finish()

    def hints(self) -> Iterator[WireHint]:
        """The signs that prove nothing."""
        yield from self.signs.hints()
        if self._promises.unchecked_heartbeat:
            request, line = self._promises.unchecked_heartbeat
            yield WireHint(
                kind="unchecked-heartbeat",
                text=f"server {request.receiver} accepts a heartbeat after entry {request.index}, "
                "which has never reached it. That is safe only if nobody relies on it (§5.3)",
                lines=[request.line, line],
            )
        if lines := self._promises.refused_again:
            yield WireHint(
                kind="refuses-acknowledged",
                text="a follower rejects a request after an entry that it has acknowledged in this "
                "term. It may have lost it, unless it rejects late requests on purpose (§5.3)",
                lines=lines,
            )

    def _started(self, start: TappedStart) -> None:
        if start.life in self._wire.roster.new_members:  # as etcd replaces a member
            self._losses.follow(start.server)
            self._promises.forget(start.server)
            self._elections.forget(start.server)
        self._elections.up(start)
        self._promises.up(start)

    def _sent(self, request: TappedRequest) -> None:
        kind, past = request.kind, self.past
        if kind in ("transfer", "pre-vote grant"):  # the latter has its candidate's term
            return
        if past and request.term > 0 and self._is_fresh(request):
            past.saw(request.sender, request.term)
        if kind in OF_LEADERS:
            self._elections.send(request)
            if past:
                past.request(request)
            self._commits.send(request)
        elif kind == "vote":
            if (request.sender, request.term) not in self._elections.campaigns:
                self._pre_votes.campaign(request, self._elections.terms[request.sender].shown[0])
            self._elections.send(request)
            self._promises.vote(request.sender, request, request.line)
            self.signs.campaign(request)
        elif kind == "pre-vote":
            self._elections.pre_vote(request)
            self._pre_votes.ask(request)
            self._promises.pre_vote(request)
        else:
            self._responded(request)

    def _is_fresh(self, message: TappedRequest) -> bool:
        """Whether a message was built after the start of the wire."""
        if message.life != self._wire.roster.first_starts[message.sender].life:
            return True
        asked = self._last_terms.get((message.receiver, message.sender))
        return message.kind in RESPONSES and asked == message.term

    def _responded(self, response: TappedRequest) -> None:
        kind = response.kind
        acknowledges = kind == "ack" and response.index > self._wire.origins.empty
        known = self.knowledge.known[response.sender]
        self._elections.respond(
            response, max(known.told, known.justified), acknowledges=acknowledges
        )
        if acknowledges:
            if self.past:
                self.past.acknowledges(response.term, response.index)
            if self._promises.is_founded(response) and self._commits.acknowledges(response):
                self._promises.acknowledges(response)
        elif kind == "rejection":
            self._promises.rejects(response)
        elif kind == "grant":
            asked = self._wire.messages.campaigns.get((response.receiver, response.term))
            if asked and asked.line < response.line:
                self._promises.vote(response.sender, asked, response.line)

    def _delivered(self, call: TappedCall) -> None:
        request = call.request
        kind, sender, receiver = request.kind, request.sender, request.receiver
        if kind in OF_LEADERS or kind == "vote":
            is_stale = self._elections.deliver(call)
            self.knowledge.deliver(call)
            if kind != "vote":
                self._promises.deliver(call, is_stale=is_stale)
            if self.past:
                self._last_terms[sender, receiver] = request.term
                if kind != "vote":
                    self.past.deliver(request)
        elif kind == "transfer":
            self._pre_votes.wake(receiver)
        elif kind in RESPONSES:
            self.knowledge.arrives(request, call.line)
            if kind == "grant":
                self._elections.granted(receiver, request.term, sender, call.line)
            elif kind == "pre-vote grant":
                self._pre_votes.granted(receiver, request.term, sender, call.line)
            elif kind == "pre-vote refusal":
                self._pre_votes.refused(receiver, None, sender, call.line)

    def _handled(self, reply: TappedReply) -> None:
        request = reply.call.request
        if reply.is_binding:
            if self.past and (reply.success or reply.term > 0) and request.kind != "snapshot":
                self.past.saw(request.receiver, request.term if reply.success else reply.term)
            acknowledges = request.kind == "append" and self._promises.handled(reply)
            self._elections.handled(reply, acknowledges=acknowledges)
            if request.kind != "vote":
                self.signs.handled(reply)
            elif reply.success:
                self._promises.vote(request.receiver, request, reply.line)
        self.knowledge.handled(reply)

    def _returned(self, reply: TappedReply, line: int) -> None:
        request = reply.call.request
        if request.kind == "pre-vote":
            note = self._pre_votes.granted if reply.success else self._pre_votes.refused
            note(request.sender, request.term, request.receiver, line)
            return
        self.knowledge.returned(reply, line)
        if request.kind == "vote" and reply.success:
            self._elections.granted(request.sender, request.term, request.receiver, line)
