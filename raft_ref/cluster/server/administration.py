"""Carries out an operator's *orders* at a Raft leader: to add, promote or remove a server, or to
transfer the leadership.

An order takes several steps of Raft, so `server` calls `Administration.advance` until it is
answered. That also promotes learners that have caught up. The *core* is the pure Raft,
`raft_ref.step`.

The core decides whether a configuration is safe (`raft_ref.extensions.membership`). This module
also refuses one that is safe but would stop the cluster: a majority of the new voters must have
answered the leader *since the order was given*. A server that is down can still be added, since a
learner counts towards no majority (dissertation §4.2.1).

The *roster* is the replicated record of the members' addresses, of the removed servers, and of the
learners to promote. A method that returns a text says what the order still waits for.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import inf
from typing import assert_never

from raft_ref.cluster.server.batch import OrderGiven, PendingEffects
from raft_ref.cluster.server.frames import VERSION
from raft_ref.cluster.server.orders import (
    AddServer,
    AdminAnswer,
    PromoteServer,
    RemoveServer,
    TransferLeadership,
)
from raft_ref.cluster.server.replica import Replica
from raft_ref.cluster.server.roster import PROTOCOL_ENTRY, Announcement
from raft_ref.cluster.server.timers import Seconds
from raft_ref.events import ChangeRequest, ClientRequest
from raft_ref.extensions import membership, reads, transfer
from raft_ref.types import Index, Leader, Members, NodeId, Term

MAX_MEMBERS = 32
"""No server is added to a cluster of this many, learners included."""

MAX_ORDERS = 16
"""The most orders that wait. Further ones are refused."""

PATIENCE = 6
"""In election timeouts: how long an order waits for its conditions, and then for its commit."""

type _Progress = AdminAnswer | str
"""The answer to an order, or what keeps it waiting."""


@dataclass(slots=True)
class _OpenOrder:
    given: OrderGiven
    since: Seconds
    has_changed: bool = False
    """Whether a configuration was appended for it."""
    has_handed_over: bool = False


@dataclass(slots=True)
class Administration:
    """The orders that one server has not answered yet."""

    replica: Replica
    effects: PendingEffects
    addresses: Mapping[NodeId, str] = field(default_factory=dict)
    """Those in this server's settings."""
    paused_until: Seconds = -inf
    """Until then, the leader appends no commands, so that a learner can catch up."""
    _orders: list[_OpenOrder] = field(default_factory=list)
    _rounds: dict[NodeId, tuple[Index, Seconds]] = field(default_factory=dict)
    """By learner: the commit index at the start of its present round, and that time."""
    _raised_in: Term = 0

    def add(self, given: OrderGiven) -> None:
        """Take an order."""
        if len(self._orders) >= MAX_ORDERS:
            self.effects.answers.append((given.request, _refused("too many orders are waiting")))
        else:
            self._orders.append(_OpenOrder(given, self.replica.now))

    def advance(self) -> None:
        """Take the next step for each order, and for each learner that is to be promoted."""
        for each in self._orders[:]:
            progress = self._progress(each)
            if self.replica.now >= each.since + PATIENCE * self.replica.timing.election_timeout:
                progress = _given_up(each, progress)
            if isinstance(progress, AdminAnswer):
                self._orders.remove(each)
                self.effects.answers.append((each.given.request, progress))
        for learner in self.replica.state_machine.roster.to_promote:
            if self._leads and not self._obstacle() and learner in self.replica.members.learners:
                self._try_promotion(
                    learner, self.replica.now - self.replica.timing.election_timeout
                )

    def raise_protocol(self) -> None:
        """Append `PROTOCOL_ENTRY`, at most once a term, until it is applied. From that entry on,
        all servers apply commands by the rules of the present `VERSION`."""
        replica = self.replica
        state = self.replica.state
        if replica.state_machine.roster.protocol == VERSION or not self._leads:
            return
        if self._raised_in == state.current_term or transfer.is_in_progress(state):
            return
        self._raised_in = state.current_term
        replica.step(ClientRequest(PROTOCOL_ENTRY))

    @property
    def _leads(self) -> bool:
        return isinstance(self.replica.state.role, Leader)

    def _obstacle(self) -> str | None:
        state = self.replica.state
        if transfer.is_in_progress(state):
            return "the leader is handing over"
        if membership.is_change_pending(state) or not reads.has_committed_in_term(state):
            return "the leader's last change is not committed: too few voters answer"
        return None

    def _progress(self, open_order: _OpenOrder) -> _Progress:
        order = open_order.given.order
        if isinstance(order, TransferLeadership) and open_order.has_handed_over:
            return self._after_transfer(order)
        if not self._leads:
            return AdminAnswer("elsewhere", f"S{self.replica.config.id} does not lead")
        return self._obstacle() or self._at_leader(open_order)

    def _at_leader(self, open_order: _OpenOrder) -> _Progress:
        order = open_order.given.order
        if order.server in self.replica.state_machine.roster.removed:
            if isinstance(order, RemoveServer):
                return AdminAnswer("done", f"S{order.server} is removed")
            return _refused(f"S{order.server} was removed, and a number is never used again")
        servers = self.replica.members.servers
        if not isinstance(order, AddServer) and order.server not in (None, *servers):
            return _refused(f"S{order.server} is no member; the members are {_listed(servers)}")
        match order:
            case AddServer():
                return self._add(open_order, order)
            case PromoteServer(server):
                return self._promote(open_order, server)
            case RemoveServer(server):
                return self._remove(open_order, server)
            case TransferLeadership(server):
                return self._transfer(open_order, server)
            case _:
                assert_never(order)

    def _add(self, open_order: _OpenOrder, order: AddServer) -> _Progress:
        replica = self.replica
        server = order.server
        members = replica.members
        all_known = {**self.addresses, **replica.state_machine.roster.addresses}
        known = {each: all_known[each] for each in sorted(members.servers) if each in all_known}
        if server in members.servers:
            return self._member_already(open_order, order, known.get(server, order.address))
        for other in sorted(members.servers):
            if order.address in (known.get(other), self.addresses.get(other)):
                return _refused(f"{order.address} is the address of S{other}: remove that first")
        if len(members.servers) >= MAX_MEMBERS:
            return _refused(f"a cluster has at most {MAX_MEMBERS} members")
        replica.know(frozenset({server}))
        # A configuration has only numbers, so an entry before it tells all servers the addresses.
        announcement = Announcement(server, order.promote, {**known, server: order.address})
        replica.step(ClientRequest(announcement.text))
        return self._change(open_order, replace(members, learners=members.learners | {server}))

    def _member_already(self, open_order: _OpenOrder, order: AddServer, address: str) -> _Progress:
        server = order.server
        if address != order.address:
            return _refused(f"S{server} is a member already, at {address}: choose another number")
        if not open_order.has_changed and self.replica.members.is_voter(server):
            return AdminAnswer(
                "done",
                f"S{server} is a voter already; if it has lost its data, remove it, and add it "
                "under a new number",
            )
        if server in self.replica.state_machine.roster.to_promote:
            return AdminAnswer(
                "done", f"S{server} is a learner, and gets a vote once it is up to date"
            )
        role = "voter" if self.replica.members.is_voter(server) else "learner"
        return AdminAnswer("done", f"S{server} is a {role}")

    def _promote(self, open_order: _OpenOrder, server: NodeId) -> _Progress:
        if self.replica.members.is_voter(server):
            return AdminAnswer("done", f"S{server} is a voter")
        obstacle = self._try_promotion(server, open_order.since)
        return obstacle or self._appended(open_order)

    def _try_promotion(self, learner: NodeId, since: Seconds) -> str | None:
        """Append the promotion of a learner, or say why not."""
        replica = self.replica
        leader = self.replica.state.role
        assert isinstance(leader, Leader)
        members = replica.members
        new = Members(members.voters | {learner}, learners=members.learners - {learner})
        if learner not in replica.answering(since):
            return f"S{learner} does not answer: start it, or see its log"
        if obstacle := self._lack_of_majority(new, since):
            return obstacle
        if membership.refusal(replica.config, replica.state, leader, new) is not None:
            has = leader.match_index[learner]
            commit_index = replica.state.commit_index
            self._pause_for(learner, has)
            return f"S{learner} has not caught up: it has {has:,} of {commit_index:,} entries"
        replica.step(ChangeRequest(new))
        self._rounds.pop(learner, None)
        self.paused_until = -inf
        return None

    def _pause_for(self, learner: NodeId, has: Index) -> None:
        """Under load, a learner may always be a little behind. If it has kept up for a round that
        was shorter than an election timeout, commands wait until it has the rest (§4.2.1)."""
        now = self.replica.now
        timing = self.replica.timing
        goal, began = self._rounds.get(learner, (0, -inf))
        # A new round begins once the learner has reached the goal of the last. Four election
        # timeouts lie between pauses, so that a slow learner cannot starve the clients.
        if has >= goal and now >= self.paused_until + 4 * timing.election_timeout:
            if now - began < timing.election_timeout:
                self.paused_until = now + timing.election_timeout
            self._rounds[learner] = self.replica.state.commit_index, now

    def _remove(self, open_order: _OpenOrder, server: NodeId) -> _Progress:
        replica = self.replica
        members = self.replica.members
        new = Members(members.voters - {server}, learners=members.learners - {server})
        if not new.voters:
            return _refused(f"S{server} is the last voter: add or promote another first")
        if obstacle := self._lack_of_majority(new, open_order.since):
            return obstacle
        if server == replica.config.id and not open_order.has_handed_over:
            # It could remove itself, but then the cluster would wait for an election timeout.
            return self._transfer(open_order, None)
        return self._change(open_order, new)

    def _transfer(self, open_order: _OpenOrder, target: NodeId | None) -> _Progress:
        replica = self.replica
        if target == replica.config.id:
            return AdminAnswer("done", f"S{target} leads")
        if target is not None and not replica.members.is_voter(target):
            return _refused(f"S{target} is a learner: promote it first")
        if len(replica.members.voters) == 1:
            return _refused(f"S{replica.config.id} is the only voter")
        target = replica.successor(open_order.since) if target is None else target
        if target is None or target not in replica.answering(open_order.since):
            return "no other voter answers" if target is None else f"S{target} does not answer"
        open_order.has_handed_over = True
        replica.hand_over(target)
        return "the leader is handing over"

    def _after_transfer(self, order: TransferLeadership) -> _Progress:
        leader = self.replica.leader
        if leader is None or transfer.is_in_progress(self.replica.state):
            return "the leader has handed over, and no other is known yet"
        if self._leads:
            return _refused(f"no other server has taken over in time; S{leader} still leads")
        if order.server not in (None, leader):
            return AdminAnswer("elsewhere", f"S{leader} was elected instead")
        return AdminAnswer("done", f"S{leader} leads")

    def _lack_of_majority(self, new: Members, since: Seconds) -> str | None:
        answering = self.replica.answering(since)
        if new.is_quorum(answering):
            return None
        silent = _listed(new.voters - answering)
        return (
            f"the voters {_listed(new.voters)} would have no majority, without an answer of "
            f"{silent}: start or remove {silent} first"
        )

    def _change(self, open_order: _OpenOrder, new: Members) -> _Progress:
        self.replica.step(ChangeRequest(new))
        return self._appended(open_order)

    def _appended(self, open_order: _OpenOrder) -> _Progress:
        open_order.has_changed = True
        open_order.since = self.replica.now
        return self._progress(open_order)  # a sole voter has committed it already


def _given_up(open_order: _OpenOrder, progress: _Progress) -> AdminAnswer:
    if isinstance(progress, AdminAnswer):
        return progress
    has_begun = open_order.has_changed or open_order.has_handed_over
    return AdminAnswer("unknown" if has_begun else "refused", progress)


def _refused(text: str) -> AdminAnswer:
    return AdminAnswer("refused", text)


def _listed(servers: frozenset[NodeId]) -> str:
    return ", ".join(f"S{each}" for each in sorted(servers))
