"""Replays a recording of Raft messages, and passes each event to the checks that need it.

This is the second pass; `recording` has already parsed the messages. The rules themselves are in
the imported modules. A recording has one of two styles:

- Calls: a request is sent, delivered and handled, and its reply returns to the sender.
- One-way messages, as in etcd: a response is sent and delivered like a request.

``late_start`` is None unless the recording began in a running cluster. It then tracks which
evidence may be missing for that reason. A *life* is one run of a server, from a start to a crash.
"""

from collections.abc import Iterator

from model_check.wire.acknowledgements import AcknowledgementChecks
from model_check.wire.calls import (
    DELIVER,
    LEADER_REQUESTS,
    RESPONSES,
    TappedApply,
    TappedCall,
    TappedReply,
    TappedRequest,
    TappedReturn,
    TappedStart,
)
from model_check.wire.checks import Allowance, WireFindings
from model_check.wire.commits import CommitChecks
from model_check.wire.completeness import check_completeness
from model_check.wire.elections import ElectionChecks
from model_check.wire.format import ServerLabel
from model_check.wire.hints import StallSigns
from model_check.wire.late_start import LateStart
from model_check.wire.logs import EntryTree
from model_check.wire.losses import LossChecks
from model_check.wire.membership import Membership
from model_check.wire.pre_votes import PreVoteChecks
from model_check.wire.recording import WireRecording
from model_check.wire.report import WireHint
from model_check.wire.resumed_terms import ResumedTermChecks
from model_check.wire.snapshots import SnapshotReplies


class AllChecks:
    """Runs every check on construction, and keeps the violations in `findings`."""

    def __init__(self, wire: WireRecording, allowance: Allowance | None = None) -> None:
        self._wire = wire
        origins = wire.origins
        one_way = wire.messages.is_one_way
        self.findings = findings = WireFindings(allowance)
        self.tree = tree = EntryTree(wire, findings)
        self.members = members = Membership(wire, tree, findings)
        self.late_start = late_start = LateStart(wire, tree, findings) if wire.begins_late else None
        self._commits = commits = CommitChecks(wire, tree, members, late_start, findings)
        self.knowledge = knowledge = commits.knowledge
        self.signs = StallSigns(tree, knowledge)
        self._elections = ElectionChecks(members, late_start, findings, is_one_way=one_way)
        self._tally = self._elections.tally
        self._resumed_terms = ResumedTermChecks(self._tally, late_start, findings)
        self._pre_votes = PreVoteChecks(wire.messages, members, late_start, findings)
        self._snapshots = snapshots = SnapshotReplies(wire, tree)
        self._acks = AcknowledgementChecks(
            origins,
            tree,
            knowledge,
            snapshots,
            late_start,
            findings,
            campaigns=wire.messages.campaigns,
            is_one_way=one_way,
        )
        self._losses = LossChecks(origins, tree, self._acks, findings)
        self._last_terms: dict[tuple[ServerLabel, ServerLabel], int] = {}
        """After a late start, by sender and receiver: the term of the last request to arrive."""
        for event in wire.events():
            if type(event) is int:  # twice the number of a call, plus DELIVER or HANDLED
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
        commits.replaced_voters.finish()

    def hints(self) -> Iterator[WireHint]:
        """Yield patterns that suggest a bug, but prove no violation."""
        yield from self.signs.hints()
        if self._acks.unchecked_heartbeat:
            request, line = self._acks.unchecked_heartbeat
            yield WireHint(
                kind="unchecked-heartbeat",
                text=f"server {request.receiver} accepts a heartbeat after entry {request.index}, "
                "which has never reached it. That is safe only if nobody relies on it (§5.3)",
                lines=[request.line, line],
            )
        if lines := self._acks.refused_again:
            yield WireHint(
                kind="refuses-acknowledged",
                text="a follower rejects a request after an entry that it has acknowledged in this "
                "term. It may have lost it, unless it rejects late requests on purpose (§5.3)",
                lines=lines,
            )

    def _started(self, start: TappedStart) -> None:
        """Dispatch the start of a server. If a new member takes over an old member's name, finish
        checking the old member first, and forget its state."""
        if start.life in self._wire.roster.new_members:  # as etcd replaces a member
            self._losses.check_server(start.server)
            self._acks.forget(start.server)
            self._elections.forget(start.server)
        self._elections.started(start, is_damaged=start.life in self._wire.damaged_lives)
        self._acks.started(start)
        self._resumed_terms.started(start)
        self._pre_votes.started(start)
        self._snapshots.started(start)
        self._commits.replaced_voters.started(start.server)

    def _sent(self, request: TappedRequest) -> None:
        """Dispatch a request or a one-way response that has been sent."""
        kind = request.kind
        late_start = self.late_start
        # A TimeoutNow matters only on delivery. A pre-vote grant does not show its sender's term.
        if kind in ("transfer", "pre-vote grant"):
            return
        if late_start and request.term > 0 and self._was_built_during_recording(request):
            late_start.saw(request.sender, request.term)
        if kind in LEADER_REQUESTS:
            self._elections.send(request)
            sent = self._resumed_terms.send(request)
            if sent:
                self._acks.resumes(request, sent)
            if late_start:
                late_start.request(request)
            self._commits.send(request)
        elif kind == "vote":
            if (request.sender, request.term) not in self._tally.campaigns:
                self._pre_votes.campaign(request, self._elections.terms[request.sender].shown.term)
            self._elections.send(request)
            self._acks.vote(request.sender, request, request.line)
            self._snapshots.campaign(request)
            self.signs.campaign(request)
        elif kind == "pre-vote":
            self._elections.pre_vote(request)
            self._pre_votes.ask(request)
            self._acks.pre_vote(request)
        else:
            self._responded(request)

    def _was_built_during_recording(self, message: TappedRequest) -> bool:
        """Return whether a message was built after the recording began, and did not just wait in a
        queue.

        That is so if its sender has restarted since, or if it responds to a recorded request.
        """
        if message.life != self._wire.roster.first_starts[message.sender].life:
            return True
        delivered_term = self._last_terms.get((message.receiver, message.sender))
        return message.kind in RESPONSES and delivered_term == message.term

    def _responded(self, response: TappedRequest) -> None:
        """Dispatch a one-way response that has been sent."""
        kind = response.kind
        acknowledges = kind == "ack" and response.index > self._wire.origins.empty
        known = self.knowledge.known[response.sender]
        # The sender may know of commits that it was told of, or was justified in making as leader.
        self._elections.respond(
            response, max(known.told, known.justified), acknowledges=acknowledges
        )
        if acknowledges:
            if self.late_start:
                self.late_start.acknowledges(response.term, response.index)
            if self._acks.check_previous_of_ack(response) and self._commits.acknowledges(response):
                self._acks.acknowledges(response)
        elif kind == "rejection":
            # After an error of its disk, a server may reject entries that it holds.
            if response.line <= self._wire.disk_errors.get(response.life, response.line):
                self._acks.rejects(response)
        elif kind == "grant":
            asked = self._wire.messages.campaigns.get((response.receiver, response.term))
            if asked and asked.line < response.line:
                self._acks.vote(response.sender, asked, response.line)

    def _delivered(self, call: TappedCall) -> None:
        """Dispatch a request or a one-way response that has reached its receiver."""
        request = call.request
        kind = request.kind
        sender = request.sender
        receiver = request.receiver
        if kind in LEADER_REQUESTS or kind == "vote":
            is_stale = self._elections.deliver(call)
            self.knowledge.deliver(call)
            if kind != "vote":
                self._acks.deliver(call, is_stale=is_stale)
            if self.late_start:
                self._last_terms[sender, receiver] = request.term
                if kind != "vote":
                    self.late_start.deliver(request)
        elif kind == "transfer":
            self._pre_votes.timeout_now(receiver)
        elif kind in RESPONSES:
            self.knowledge.arrives(request, call.line)
            if kind == "grant":
                self._tally.granted(receiver, request.term, sender, call.line)
            elif kind == "pre-vote grant":
                self._pre_votes.granted(receiver, request.term, sender, call.line)
            elif kind == "pre-vote refusal":
                self._pre_votes.refused(receiver, None, sender, call.line)

    def _handled(self, reply: TappedReply) -> None:
        """Dispatch the reply that a handler has produced. It counts as evidence against its server
        only if it is binding: made before any crash, and certainly the reply to this call."""
        request = reply.call.request
        if reply.is_binding:
            # Note the server's term: a success shows the request's term, and a refusal its own,
            # unless that is unset. A snapshot's reply may count as a success without any flag.
            if self.late_start and (reply.success or reply.term > 0) and request.kind != "snapshot":
                self.late_start.saw(request.receiver, request.term if reply.success else reply.term)
            acknowledges = request.kind == "append" and self._acks.handled(reply)
            self._elections.handled(reply, acknowledges=acknowledges)
            if request.kind == "snapshot":
                self._snapshots.handled(reply, self._elections.terms[request.receiver].shown.term)
            if request.kind != "vote":
                self.signs.handled(reply)
            elif reply.success:
                self._acks.vote(request.receiver, request, reply.line)
        self.knowledge.handled(reply)

    def _returned(self, reply: TappedReply, line: int) -> None:
        """Dispatch a reply that has reached the sender of the request."""
        request = reply.call.request
        if request.kind == "pre-vote":
            note = self._pre_votes.granted if reply.success else self._pre_votes.refused
            note(request.sender, request.term, request.receiver, line)
            return
        self.knowledge.returned(reply, line)
        if request.kind == "vote" and reply.success:
            self._tally.granted(request.sender, request.term, request.receiver, line)
