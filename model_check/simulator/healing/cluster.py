"""Says who leads a simulated Raft cluster, and whether enough of its servers run for it to
progress.

A test run ends with a fault-free phase, in which the cluster must recover although some servers
stay down. The code that checks this asks a `RunningCluster` about the others. With membership
changes, the answers are not obvious: servers may disagree on the configuration.
"""

from collections.abc import Iterable
from typing import Any

from model_check.simulator.run import Run
from raft_ref import Index, Leader, Members, NodeId, NodeState, Term
from spec.monitor.profiles import ON_APPLY
from spec.observation.observed_step import ShutDown


class RunningCluster:
    """The servers of ``run`` that are not ``down``, always in their present states."""

    def __init__(self, run: Run[Any], down: frozenset[NodeId] = frozenset()) -> None:
        self.run = run
        self.is_on_apply = ON_APPLY in run.servers.checks.checker.features
        """Whether a configuration takes effect when it is applied, not when it is appended."""
        running = (node for node in run.nodes if not isinstance(self.state(node).role, ShutDown))
        self.up = frozenset(running) - down
        """The servers that run."""

    def state(self, node: NodeId) -> NodeState:
        """Return the state of a server."""
        return self.run.states[node - 1]

    def term(self, node: NodeId) -> Term:
        """Return the current term of a server."""
        return self.state(node).current_term

    def last_entry(self, node: NodeId) -> tuple[Term, Index]:
        """Return the term and index by which voters compare a server's log (§5.4.1)."""
        log = self.state(node).log
        return log.last_term, log.last_index

    def members(self, node: NodeId) -> Members:
        """Return the configuration that is in force at a server."""
        state = self.state(node)
        index = state.commit_index if self.is_on_apply else state.log.last_index
        return self._members_at(state, index)

    def leaders(self) -> list[NodeId]:
        """Return the running servers that believe that they lead."""
        return [node for node in sorted(self.up) if isinstance(self.state(node).role, Leader)]

    def is_removed(self, leader: NodeId) -> bool:
        """Whether a leader has committed the loss of its vote. Some libraries then leave it to the
        operator to stop it."""
        state = self.state(leader)
        return not (
            self.members(leader).is_voter(leader)
            or self._members_at(state, state.commit_index).is_voter(leader)
        )

    def leader(self) -> NodeId | None:
        """Return the leader whose term a running quorum shares, unless it is removed."""
        for node in sorted(self.leaders(), key=self.term, reverse=True):
            alike = frozenset(peer for peer in self.up if self.term(peer) == self.term(node))
            if self.members(node).is_quorum(alike) and not self.is_removed(node):
                return node
        return None

    def electable(self) -> list[NodeId]:
        """Return the voters whose logs are up-to-date enough for a running quorum."""

        def can_win(node: NodeId) -> bool:
            own = self.last_entry(node)
            members = self.members(node)
            willing = frozenset(voter for voter in self.up if self.last_entry(voter) <= own)
            return members.is_voter(node) and members.is_quorum(willing)

        return [*filter(can_win, sorted(self.up))]

    def has_quorums(self) -> bool:
        """Whether the running servers are a quorum of each configuration that matters.

        These are the last committed configuration, and those of the leader. Without a leader, they
        are those of each server that leads or can be elected; failing that, of any running server.
        A change that only stopped servers hold never takes effect.
        """
        if not self.up:  # a faulty snapshot may have no voters, and so need no quorum
            return False
        newest = max(self.run.states, key=lambda state: state.commit_index)
        deciding = [self._members_at(newest, newest.commit_index)]
        leader = self.leader()
        nodes: Iterable[NodeId] = (
            [leader] if leader else {*self.leaders(), *(self.electable() or self.up)}
        )
        for node in nodes:
            state = self.state(node)
            if self.is_on_apply or isinstance(state.role, Leader):
                deciding.append(self.members(node))
            # Configurations in the uncommitted part of the log may still take effect.
            first = state.commit_index if self.is_on_apply else newest.commit_index
            later = state.log.entries[max(0, first - state.log.snapshot_index) :]
            deciding += (entry.members for entry in later if entry.members)
        return all(members.is_quorum(self.up) for members in deciding if members.voters)

    def _members_at(self, state: NodeState, index: Index) -> Members:
        index = min(max(index, state.log.snapshot_index), state.log.last_index)
        return state.log.members_at(index) or Members.all_voting(self.run.nodes)
