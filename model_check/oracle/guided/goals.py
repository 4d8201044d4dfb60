"""The goals of a healing phase, and the states in which a correct Raft need not reach them.

The goals come in an order. Those that need no client come first, since a new command or read would
hide that a lost message is never sent again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Generic, NamedTuple

from model_check.oracle.adapter.configurations import change_towards
from model_check.oracle.guided.run import Run, Sending
from model_check.oracle.guided.servers import M
from raft_ref import (
    AppendEntriesReply,
    Apply,
    ChangeRequest,
    ClientRequest,
    Index,
    InstallSnapshot,
    Leader,
    Members,
    NodeId,
    NodeState,
    ReadRequest,
    Receive,
    Term,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.types import ReadId
from spec.monitor.profiles import ON_APPLY
from spec.monitor.run import MonitoredStep
from spec.observation.observed_step import ShutDown

MOST_READS = 3
"""A server gets so many reads, of which one must end: some servers drop one without a word."""
MOST_CHANGES = 4
"""The operator tries so many changes in turn: a Raft may refuse some on principle."""

DEAD_END = (
    "no server can win an election, a known limit of configurations that take effect on apply"
)
NO_QUORUM = "the servers that run are no quorum"
SILENT_LEARNER = "a member without a vote is in a later term than the leader, and does not say so"
NO_TRANSFER_TIMEOUT = "a server was asked to hand over, and the adapter has no transfer_timeout"
LOST_SNAPSHOT = "a snapshot or its answer was lost, and heartbeat_timeout does not send it again"
OLD_SNAPSHOT = "the leader's snapshot does not name the new member that needs it"


class Lack(NamedTuple):
    """The first goal that is not reached."""

    words: str
    server: NodeId | None = None
    request: ClientRequest | ReadRequest | ChangeRequest | TransferRequest | None = None
    """A client or an operator must send this to that server before the goal can be reached."""


class Asked(NamedTuple):
    """The requests of clients to the leader of a term, and those of the operator to any leader."""

    term: Term = -1
    last_index: Index | None = None
    """The end of its log before the first command."""
    reads: tuple[tuple[NodeId, ReadId], ...] = ()
    changes: int = 0
    """The number of refused changes, up to `MOST_CHANGES`; then it begins again."""
    has_changed: bool = False
    """Whether a leader has accepted a change."""
    target: NodeId | None = None
    """The server that is to take over."""


class Goals(Generic[M]):
    """The goals of ``run`` from now on, without the servers that are ``down``."""

    def __init__(self, run: Run[M], down: frozenset[NodeId]) -> None:
        self._run: Run[M] = run
        self._begins = len(run.moves)
        self._checker = run.servers.checks.checker
        self._is_on_apply = ON_APPLY in self._checker.features
        running = (it for it in run.nodes if not isinstance(self._state(it).role, ShutDown))
        self.up = frozenset(running) - down
        """The servers that run."""
        self.asked = Asked()
        self._applied = dict.fromkeys(run.nodes, 0)

    # --- members and leaders -------------------------------------------------------------------

    def members(self, node: NodeId) -> Members:
        """The members in force at a server."""
        state = self._state(node)
        return self._members_at(state, self._effective_index(state))

    def leaders(self) -> list[NodeId]:
        """The servers that run, and believe that they lead."""
        return [each for each in sorted(self.up) if isinstance(self._state(each).role, Leader)]

    def is_removed(self, leader: NodeId) -> bool:
        """Whether a leader has committed the loss of its vote. Some libraries then leave it to the
        operator to stop it."""
        state = self._state(leader)
        indexes = state.commit_index, self._effective_index(state)
        return not any(self._members_at(state, each).is_voter(leader) for each in indexes)

    def leader(self) -> NodeId | None:
        """The leader whose term a quorum is in, so that there has been no later one."""
        for node in sorted(self.leaders(), key=self._term, reverse=True):
            alike = frozenset(each for each in self.up if self._term(each) == self._term(node))
            if self.members(node).is_quorum(alike) and not self.is_removed(node):
                return node
        return None

    def _state(self, node: NodeId) -> NodeState:
        return self._run.states[node - 1]

    def _term(self, node: NodeId) -> Term:
        return self._state(node).current_term

    def _effective_index(self, state: NodeState) -> Index:
        return state.commit_index if self._is_on_apply else state.log.last_index

    def _members_at(self, state: NodeState, index: Index) -> Members:
        index = min(max(index, state.log.snapshot_index), state.log.last_index)
        return state.log.members_at(index) or Members.all_voting(self._run.nodes)

    # --- the goals -----------------------------------------------------------------------------

    def notice(self, step: MonitoredStep) -> None:
        """Take note of a step of the healing phase."""
        node, asked = step.node, self.asked
        if isinstance(step.after.role, ShutDown):
            self.up -= {node}
        for each in step.outputs:
            if isinstance(each, Apply):
                self._applied[node] = max(self._applied[node], each.index)
        if isinstance(step.event, ClientRequest) and asked.last_index is None:
            self.asked = asked._replace(last_index=step.before.log.last_index)
        elif isinstance(step.event, ReadRequest):
            self.asked = asked._replace(reads=(*asked.reads, (node, step.event.id)))
        elif isinstance(step.event, ChangeRequest):
            is_accepted = step.after.log.last_index > step.before.log.last_index
            changes = (asked.changes + 1) % MOST_CHANGES
            self.asked = asked._replace(changes=changes, has_changed=is_accepted)
        elif isinstance(step.event, TransferRequest):
            self.asked = asked._replace(target=step.event.target)

    def lack(self) -> Lack | None:
        """The first goal that is not reached; None if all are."""
        leader = self.leader()
        if leader is None:
            return Lack("no leader is elected")
        if self.asked.term != self._term(leader):
            self.asked = self.asked._replace(term=self._term(leader), last_index=None, reads=())
        if (target := self.asked.target) is not None:  # the last goal
            return None if leader == target else _no_transfer(leader, target)
        command = Lack(f"the leader S{leader} accepts no command", leader, ClientRequest("v1"))
        lacks = chain(
            self._when_idle(leader, command),
            self._with_clients(leader, command),
            self._with_operator(leader),
        )
        return next(lacks, None)

    def _when_idle(self, leader: NodeId, command: Lack) -> Iterator[Lack]:
        state = self._state(leader)
        log, name = state.log, f"the leader S{leader}"
        assert isinstance(state.role, Leader)
        if state.role.transferee is not None:
            yield Lack(f"{name} does not end its transfer to S{state.role.transferee}")
        if not log.last_index or log.last_term != state.current_term:
            yield command  # without an entry of its term, a leader commits nothing (§5.4.2)
        if state.commit_index < log.last_index:
            yield Lack(f"{name} does not commit entry {state.commit_index + 1}")
        for node in self._lagging(leader):
            behind = f"it commits {self._state(node).commit_index} of {state.commit_index} entries"
            yield Lack(f"S{node} does not catch up with {name}: {behind}")
        for node in self._readers(leader):
            for read in self._owed_reads(node):
                yield Lack(f"S{node} does not end read {read}")
        unanswered = self._run.unanswered if self._run.servers.is_transparent else ()
        for node, read in sorted(unanswered):
            if node in self.up and read not in self._run.servers.reads(self._state(node)).pending:
                yield Lack(f"S{node} has dropped read {read} without an answer or a refusal")

    def _with_clients(self, leader: NodeId, command: Lack) -> Iterator[Lack]:
        base, members = self.asked.last_index, self.members(leader)
        if base is None or self._state(leader).log.last_index <= base:
            yield command
            return
        for node in (
            () if "applied" in self._checker.unobserved else sorted(members.servers & self.up)
        ):
            if max(self._applied[node], self._state(node).log.snapshot_index) <= base:
                yield Lack(f"S{node} does not apply entry {base + 1}")
        # Only after a command: etcd tries again whenever it applies an entry.
        if members.outgoing and "auto_leave" in self._checker.features:
            yield Lack(f"the leader S{leader} does not leave its joint configuration")
        for node in self._readers(leader)[:2] if ReadRequest in self._run.servers.events else ():
            reads = [read for reader, read in self.asked.reads if reader == node]
            if self._run.servers.reads(self._state(node)).pending.issuperset(reads):
                another = ReadRequest(0) if len(reads) < MOST_READS else None
                yield Lack(f"S{node} does not end a read", node, another)

    def _with_operator(self, leader: NodeId) -> Iterator[Lack]:
        """A core that has accepted a change or a transfer before must complete another. A library
        may refuse them for reasons that its adapter does not show."""
        accepted = self._run.accepted if self._run.servers.is_transparent else ()
        if ChangeRequest in accepted and not self.asked.has_changed:
            changes = self._changes(leader)
            if changes and len(self.up) == len(self._run.states):
                change = changes[self.asked.changes % len(changes)]
                yield Lack(f"the leader S{leader} accepts no change of the members", leader, change)
        if TransferRequest in accepted:
            for target in sorted(self.members(leader).voters & self.up - {leader}):
                yield _no_transfer(leader, target)

    def _changes(self, leader: NodeId) -> list[ChangeRequest]:
        """Changes that concern one other server, and that the environment may ask for."""
        run, old = self._run, self.members(leader)
        goals = []
        for one in (frozenset({each}) for each in run.nodes if each != leader):
            goals.append(Members(old.voters - one, learners=old.learners - one))
            goals.append(Members(old.voters - one, learners=old.learners | one))
        log, features = self._state(leader).log, self._checker.features
        changes = (change_towards(each, log, features) for each in goals if each != old)
        possible = (each for each in changes if next(run.moves_for(leader, each), None))
        return [*dict.fromkeys(possible)][:MOST_CHANGES]

    def _readers(self, leader: NodeId) -> list[NodeId]:
        if "follower_reads" not in self._checker.features:
            return [leader]
        return [leader, *sorted((self.members(leader).voters & self.up) - {leader})]

    def _lagging(self, leader: NodeId) -> list[NodeId]:
        committed, members = self._state(leader).commit_index, self.members(leader).servers
        return sorted(it for it in members & self.up if self._state(it).commit_index < committed)

    def _owed_reads(self, node: NodeId) -> list[ReadId]:
        """An adapter lists the reads that a server *may* still answer. A leader owes those for
        which it has begun a round in its term, as long as it has voters to ask."""
        run, term = self._run, self._term(node)
        pending = sorted(run.servers.reads(self._state(node)).pending)
        if run.servers.is_transparent:  # but for those that it keeps for another server
            return [each for each in pending if (node, each) in run.unanswered]
        if node not in self.leaders() or self.members(node).is_quorum(frozenset({node})):
            return []
        return [each for each in pending if run.rounds_begun.get((node, each)) == term]

    # --- what a correct Raft need not overcome ---------------------------------------------------

    def has_quorums(self) -> bool:
        """Whether the servers that run are a quorum of each configuration that may still count."""
        states = self._run.states
        newest = max(states, key=lambda each: each.commit_index)
        deciding = [self._members_at(newest, newest.commit_index)]
        deciding += map(self.members, self.up if self._is_on_apply else self.leaders())
        for state in states:
            first = state.commit_index if self._is_on_apply else newest.commit_index
            later = state.log.entries[max(0, first - state.log.snapshot_index) :]
            deciding += (each.members for each in later if each.members)
        return all(each.is_quorum(self.up) for each in deciding if each.voters)

    def excuse(self) -> str | None:
        """Why a correct Raft may make no progress from the present states, if there is a reason."""
        if self._is_on_apply and self.leader() is None and not any(map(self._can_win, self.up)):
            return DEAD_END
        if len(self.up) < len(self._run.states) and not self.has_quorums():
            return NO_QUORUM
        if TransferTimeout not in self._run.servers.events and any(
            isinstance(each.event, TransferRequest) for each in self._run.moves
        ):
            return NO_TRANSFER_TIMEOUT
        for leader in self.leaders():
            for node in self.members(leader).servers & self.up:
                # Raft lets it ignore the leader, and relies on its next election: it has none.
                if self._term(node) > self._term(leader) and not self.members(node).is_voter(node):
                    return SILENT_LEARNER
                if not self._run.servers.is_transparent and (why := self._held_up(leader, node)):
                    return why
        return None

    def _can_win(self, node: NodeId) -> bool:
        def position(server: NodeId) -> tuple[Term, Index]:
            return self._state(server).log.last_term, self._state(server).log.last_index

        members = self.members(node)
        willing = frozenset(each for each in self.up if position(each) <= position(node))
        return members.is_voter(node) and members.is_quorum(willing)

    def _held_up(self, leader: NodeId, node: NodeId) -> str | None:
        """Libraries leave two things to their callers: to report that a snapshot has failed, and
        to take one that names a new member."""
        state, sending = self._state(leader), self._run.snapshots.get((leader, node))
        log = self._state(node).log
        if sending is None or log.term_at(state.log.last_index) == state.log.last_term:
            return None
        later = [each.sending for each in self._run.moves[sending.origin :] if not each.is_loss]
        may_be_lost = sending.origin < self._begins or sending not in later
        if not isinstance(sending.arrival, Receive):  # of an unknown kind: it may be a snapshot
            return LOST_SNAPSHOT if may_be_lost and state.log.snapshot_index else None
        snapshot = sending.arrival.message
        assert isinstance(snapshot, InstallSnapshot)
        if snapshot.term != state.current_term:
            return None
        if snapshot.members is not None and node not in snapshot.members.servers:
            return OLD_SNAPSHOT
        return LOST_SNAPSHOT if may_be_lost and not _is_answered(snapshot, later) else None


def _no_transfer(leader: NodeId, target: NodeId) -> Lack:
    words = f"the leader S{leader} does not hand over to S{target}, however often it is asked"
    return Lack(words, leader, TransferRequest(target))


def _is_answered(snapshot: InstallSnapshot, delivered: Iterable[Sending[M] | None]) -> bool:
    messages = (it.arrival.message for it in delivered if it and isinstance(it.arrival, Receive))
    return any(
        isinstance(each, AppendEntriesReply)
        and (each.source, each.destination) == (snapshot.destination, snapshot.source)
        and each.term == snapshot.term
        and each.match_index >= snapshot.last_included_index
        for each in messages
    )
