"""The progress goals of a cluster, and the states in which a correct Raft need not reach them.

A *healing phase* is the fault-free end of a test run, in which the cluster must reach a list of
goals. A *core* is a step function in Python, whose whole state is visible (``is_white_box``). A
library is seen only through its adapter, so less is demanded of it.

The goals come in an order. Those that need no client come first, since a new command or read would
hide that a lost message is never sent again. For the same reason, reads come before commands.

1. A leader is elected, and every running member, learners included, commits and applies its log.
   With ``auto_leave``, a joint configuration is left. No command is sent, unless the leader lacks
   ``noop`` and needs an entry of its term.
2. Pending reads are answered or refused.
3. The leader answers a new read, and with ``follower_reads`` so does every member. A refused read
   is retried.
4. Every member applies a new command.
5. If the run has asked for a change, the leader leaves a joint configuration on request, adds a
   server, promotes a learner, and removes a server, also one that is down. It may insist on three
   to seven voters. The goals above hold after each change.
6. A core that has accepted a transfer completes another.

A library's learners may refuse all reads at once, and after a transfer its ``auto_leave`` may wait
for a command. Outside a joint configuration, it must accept just one change, and only if it has
made a possible one before, or its reverse.

The phase is *undecided* in these cases:

- No server can win an election, as configurations that take effect on apply allow.
- The running servers are no quorum of a configuration that may still count.
- A non-voter is in a later term than the leader, and ignores it.
- A full ``fifo`` link loses a message.
- Servers still make progress after 3,000 steps; in a replay, after 100,000.
- An adapter has no ``transfer_timeout`` to end a transfer, or needs several timeouts in a row at
  one server.
- A library waits for its caller to report a lost snapshot, or to take a snapshot that names a new
  member.

A *move* is one event at a server, or the delivery or loss of one message. A *step* is a server's
reaction to a move.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from itertools import chain
from typing import Generic, NamedTuple

from model_check.drive.healing.changes import ChangeGoals
from model_check.drive.healing.reads import ReadGoals
from model_check.drive.healing.unmet import UnmetGoal
from model_check.drive.run import NEW_COMMAND, Run, SentMessage
from model_check.drive.servers import MessageT
from raft_ref import (
    AppendEntriesReply,
    Apply,
    ClientRequest,
    Index,
    InstallSnapshot,
    Leader,
    Members,
    NodeId,
    NodeState,
    Receive,
    Term,
    TransferRequest,
    TransferTimeout,
)
from spec.monitor.profiles import ON_APPLY
from spec.monitor.run import MonitoredStep
from spec.observation.observed_step import ShutDown

NO_LEADER = UnmetGoal("no-leader", "no leader is elected")

# The reasons why a phase is undecided, as reports give them.
DEAD_END = (
    "no server can win an election, a known limit of configurations that take effect on apply"
)
NO_QUORUM = "the servers that run are no quorum"
SILENT_LEARNER = "a member without a vote is in a later term than the leader, and does not say so"
NO_TRANSFER_TIMEOUT = "a server was asked to hand over, and the adapter has no transfer_timeout"
LOST_SNAPSHOT = "a snapshot or its answer was lost, and heartbeat_timeout does not send it again"
OLD_SNAPSHOT = "the leader's snapshot does not name the new member that needs it"


class Asked(NamedTuple):
    """The state of the new command and of the leadership transfer that a healing phase asks for."""

    term: Term = -1
    """The term of the leader that gets the command."""
    last_index: Index | None = None
    """The end of that leader's log before the first command; None if it has got no command."""
    target: NodeId | None = None
    """The server that is to take over."""


class Goals(Generic[MessageT]):
    """The goals of ``run`` from now on, without the servers that are ``down``."""

    def __init__(self, run: Run[MessageT], down: frozenset[NodeId]) -> None:
        self._run: Run[MessageT] = run
        self._begins = len(run.moves)
        self._checker = run.servers.checks.checker
        self._is_on_apply = ON_APPLY in self._checker.features
        running = (node for node in run.nodes if not isinstance(self._state(node).role, ShutDown))
        self.up = frozenset(running) - down
        """The servers that run."""
        self._asked = Asked()
        self._applied = dict.fromkeys(run.nodes, 0)
        self._reads, self._changes = ReadGoals(run), ChangeGoals(run)

    @property
    def asked(self) -> Hashable:
        """The state of all requests so far, which determines the next requests."""
        return self._asked, self._reads.asked, self._changes.asked

    # --- members and leaders -------------------------------------------------------------------

    def members(self, node: NodeId) -> Members:
        """Return the configuration that is in force at a server."""
        state = self._state(node)
        return self._members_at(state, self._effective_index(state))

    def leaders(self) -> list[NodeId]:
        """Return the running servers that believe that they lead."""
        return [node for node in sorted(self.up) if isinstance(self._state(node).role, Leader)]

    def is_removed(self, leader: NodeId) -> bool:
        """Whether a leader has committed the loss of its vote. Some libraries then leave it to the
        operator to stop it."""
        state = self._state(leader)
        indexes = state.commit_index, self._effective_index(state)
        return not any(self._members_at(state, index).is_voter(leader) for index in indexes)

    def leader(self) -> NodeId | None:
        """Return the leader whose term a quorum is in, so that no later leader exists; or None."""
        for node in sorted(self.leaders(), key=self._term, reverse=True):
            alike = frozenset(peer for peer in self.up if self._term(peer) == self._term(node))
            if self.members(node).is_quorum(alike) and not self.is_removed(node):
                return node
        return None

    def _state(self, node: NodeId) -> NodeState:
        return self._run.states[node - 1]

    def _term(self, node: NodeId) -> Term:
        return self._state(node).current_term

    def _effective_index(self, state: NodeState) -> Index:
        """Return the last index whose configuration has taken effect at a server."""
        return state.commit_index if self._is_on_apply else state.log.last_index

    def _members_at(self, state: NodeState, index: Index) -> Members:
        index = min(max(index, state.log.snapshot_index), state.log.last_index)
        return state.log.members_at(index) or Members.all_voting(self._run.nodes)

    # --- the goals -----------------------------------------------------------------------------

    def notice(self, step: MonitoredStep) -> None:
        """Record the requests, the applied entries and a shutdown in a step of the healing
        phase."""
        node, asked = step.node, self._asked
        self._reads.notice(step)
        self._changes.notice(step)
        if isinstance(step.after.role, ShutDown):
            self.up -= {node}
        for output in step.outputs:
            if isinstance(output, Apply):
                self._applied[node] = max(self._applied[node], output.index)
        if isinstance(step.event, ClientRequest) and asked.last_index is None:
            self._asked = asked._replace(last_index=step.before.log.last_index)
        elif isinstance(step.event, TransferRequest):
            self._asked = asked._replace(target=step.event.target)

    def unmet(self) -> UnmetGoal | None:
        """Return the first unmet goal; None if all goals are reached."""
        leader = self.leader()
        if leader is None:
            return NO_LEADER
        if self._asked.term != self._term(leader):
            self._asked = self._asked._replace(term=self._term(leader), last_index=None)
            self._reads = ReadGoals(self._run)
        if (target := self._asked.target) is not None:  # the last goal
            return None if leader == target else _no_transfer(leader, target)
        command = UnmetGoal(
            "command-refused", f"the leader S{leader} accepts no command", leader, NEW_COMMAND
        )
        unmet_goals = chain(
            self._when_idle(leader, command),
            self._reads.unmet_goals(leader, self.members(leader), self.up),
            self._with_command(leader, command),
            self._changes.unmet_goals(leader, self.up),
            self._transfers(leader),
        )
        return next(unmet_goals, None)

    def _when_idle(self, leader: NodeId, command: UnmetGoal) -> Iterator[UnmetGoal]:
        """Yield the unmet goals that need no client: the log is committed and applied
        everywhere."""
        state, is_core = self._state(leader), self._run.servers.is_white_box
        log, name = state.log, f"the leader S{leader}"
        assert isinstance(state.role, Leader)
        if state.role.transferee is not None:
            yield UnmetGoal(
                "transfer-pending", f"{name} does not end its transfer to S{state.role.transferee}"
            )
        # Without an entry of its term, a leader commits nothing (§5.4.2).
        has_entry = log.last_index and log.last_term == state.current_term
        if not has_entry and "noop" not in self._checker.features:
            if is_core:
                yield from self._lagging(leader)
            yield command
        if state.commit_index < log.last_index:
            yield UnmetGoal(
                "not-committed", f"{name} does not commit entry {state.commit_index + 1}"
            )
        yield from self._lagging(leader)
        # etcd drops its own proposal during a transfer, and tries again at the next entry.
        if is_core or TransferRequest not in self._run.requests.accepted:
            yield from self._joint(leader)

    def _lagging(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield a goal for each running member that has not committed or applied the leader's
        log."""
        committed = self._state(leader).commit_index
        for node in sorted(self.members(leader).servers & self.up):
            if (commit_index := self._state(node).commit_index) < committed:
                behind = f"it commits {commit_index} of {committed} entries"
                yield UnmetGoal(
                    "not-caught-up",
                    f"S{node} does not catch up with the leader S{leader}: {behind}",
                )
            if index := self._unapplied(node):
                yield UnmetGoal("not-applied", f"S{node} does not apply entry {index}")

    def _unapplied(self, node: NodeId) -> Index | None:
        """The first committed command that a server is known not to have applied."""
        state, applied = self._state(node), self._applied[node]
        if "last_applied" not in self._checker.unobserved:
            applied = state.last_applied
        elif not applied:
            return None
        first = max(applied, state.log.snapshot_index)
        waiting = enumerate(state.log.between(first, state.commit_index), start=first + 1)
        return next((index for index, entry in waiting if entry.payload is not None), None)

    def _joint(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield a goal if the leader should leave its joint configuration by itself."""
        if self.members(leader).outgoing and "auto_leave" in self._checker.features:
            yield UnmetGoal(
                "joint-not-left", f"the leader S{leader} does not leave its joint configuration"
            )

    def _with_command(self, leader: NodeId, command: UnmetGoal) -> Iterator[UnmetGoal]:
        """Yield the unmet goals of a new command: the leader appends it, and each member applies
        it."""
        base, members = self._asked.last_index, self.members(leader).servers & self.up
        if base is None or self._state(leader).log.last_index <= base:
            yield command
            return
        for node in () if "applied" in self._checker.unobserved else sorted(members):
            if max(self._applied[node], self._state(node).log.snapshot_index) <= base:
                yield UnmetGoal("not-applied", f"S{node} does not apply entry {base + 1}")
        yield from self._joint(leader)

    def _transfers(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield the goal of a leadership transfer, for a core that has accepted a transfer before.
        A library may refuse a transfer for reasons that its adapter does not show."""
        if self._run.servers.is_white_box and TransferRequest in self._run.requests.accepted:
            for target in sorted(self.members(leader).voters & self.up - {leader}):
                yield _no_transfer(leader, target)

    # --- what a correct Raft need not overcome ---------------------------------------------------

    def has_quorums(self) -> bool:
        """Whether the servers that run are a quorum of each configuration that may still count."""
        states = self._run.states
        newest = max(states, key=lambda state: state.commit_index)
        deciding = [self._members_at(newest, newest.commit_index)]
        deciding += map(self.members, self.up if self._is_on_apply else self.leaders())
        for state in states:
            first = state.commit_index if self._is_on_apply else newest.commit_index
            later = state.log.entries[max(0, first - state.log.snapshot_index) :]
            deciding += (entry.members for entry in later if entry.members)
        return all(members.is_quorum(self.up) for members in deciding if members.voters)

    def exemption(self) -> str | None:
        """Return why a correct Raft may make no progress from the present states; None if it
        must."""
        if self._is_on_apply and self.leader() is None and not any(map(self._can_win, self.up)):
            return DEAD_END
        if len(self.up) < len(self._run.states) and not self.has_quorums():
            return NO_QUORUM
        if TransferTimeout not in self._run.servers.events and any(
            isinstance(move.event, TransferRequest) for move in self._run.moves
        ):
            return NO_TRANSFER_TIMEOUT
        for leader in self.leaders():
            for node in self.members(leader).servers & self.up:
                # Raft lets it ignore the leader, and relies on its next election: it has none.
                if self._term(node) > self._term(leader) and not self.members(node).is_voter(node):
                    return SILENT_LEARNER
                if not self._run.servers.is_white_box and (
                    why := self._awaited_from_application(leader, node)
                ):
                    return why
        return None

    def _can_win(self, node: NodeId) -> bool:
        """Return whether a server is a voter, and its log is up-to-date enough for a running
        quorum."""

        def position(server: NodeId) -> tuple[Term, Index]:
            return self._state(server).log.last_term, self._state(server).log.last_index

        members = self.members(node)
        willing = frozenset(voter for voter in self.up if position(voter) <= position(node))
        return members.is_voter(node) and members.is_quorum(willing)

    def _awaited_from_application(self, leader: NodeId, node: NodeId) -> str | None:
        """Return what a library's leader waits for from its application before ``node`` can catch
        up, if anything: the report that a snapshot has failed, or a snapshot that names a new
        member."""
        state, sent_message = self._state(leader), self._run.requests.snapshots.get((leader, node))
        log = self._state(node).log
        if sent_message is None or log.term_at(state.log.last_index) == state.log.last_term:
            return None
        later = [
            move.sent_message for move in self._run.moves[sent_message.origin :] if not move.is_loss
        ]
        may_be_lost = sent_message.origin < self._begins or sent_message not in later
        if not isinstance(
            sent_message.arrival, Receive
        ):  # of an unknown kind: it may be a snapshot
            return LOST_SNAPSHOT if may_be_lost and state.log.snapshot_index else None
        snapshot = sent_message.arrival.message
        assert isinstance(snapshot, InstallSnapshot)
        if snapshot.term != state.current_term:
            return None
        if snapshot.members is not None and node not in snapshot.members.servers:
            return OLD_SNAPSHOT
        return LOST_SNAPSHOT if may_be_lost and not _is_answered(snapshot, later) else None


def _no_transfer(leader: NodeId, target: NodeId) -> UnmetGoal:
    words = f"the leader S{leader} does not hand over to S{target}, however often it is asked"
    return UnmetGoal("transfer-refused", words, leader, TransferRequest(target))


def _is_answered(
    snapshot: InstallSnapshot, delivered: Iterable[SentMessage[MessageT] | None]
) -> bool:
    """Return whether an acknowledgement of ``snapshot`` is among the ``delivered`` messages."""
    messages = (
        sent.arrival.message for sent in delivered if sent and isinstance(sent.arrival, Receive)
    )
    return any(
        isinstance(message, AppendEntriesReply)
        and (message.source, message.destination) == (snapshot.destination, snapshot.source)
        and message.term == snapshot.term
        and message.match_index >= snapshot.last_included_index
        for message in messages
    )
