"""Decides, step by step, whether a server in a trace is checked by the fast path or by all rules.

Nearly all of a long trace is *routine*: a stable leader replicates entries. `RoutineServer` accepts
such steps by a few comparisons. `monitor` offers each step to `RoutineCluster.take`. If that
declines, the server's state is handed back to the full check. A *trunk* is a log that the servers
on the fast path share, each holding a prefix of it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from model_check.trace.cluster_properties import ClusterProperties
from model_check.trace.routine.server import (
    ABSENT_QUANTITIES,
    IMPLIED_RULES,
    ROUTINE_ASPECTS,
    RoutineServer,
    is_settled,
)
from model_check.trace.routine.steps import PlainStep
from model_check.trace.routine.trunk import Trunk
from model_check.trace.server import TracedServer
from raft_ref import Members, NodeId
from spec.observation.shared_log import Chain, Chains


@dataclass(slots=True)
class RoutineCluster:
    """The servers that are currently on the fast path."""

    servers: Mapping[NodeId, TracedServer]
    """The full checker's state of each server. It is stale while the server is on the fast path."""
    chains: Chains
    properties: ClusterProperties
    _followed: dict[NodeId, RoutineServer] = field(default_factory=dict)
    _trunks: dict[NodeId, Trunk] = field(default_factory=dict)
    """The last trunk that each server was on."""
    _is_covered: dict[NodeId, bool] = field(default_factory=dict)
    """The cached result of `_is_covered` for each server."""

    def take(self, server: NodeId, step: PlainStep) -> bool:
        """Try ``step`` on the fast path, and return whether it was accepted. The caller has checked
        that a received message was sent."""
        followed = self._followed.get(server) or self._follow(server)
        return followed is not None and followed.take(step)

    def hand_back(self, server: NodeId) -> None:
        """Take a server off the fast path, and copy its state back to `servers`."""
        followed = self._followed.pop(server, None)
        if followed is None or not followed.has_stepped:
            return
        traced = self.servers[server]
        belief = followed.belief
        traced.estimated = replace(traced.estimated, beliefs=(belief,))
        self.properties.has_reached(server, belief.log, belief.commit_index)
        if followed.promised is not None:
            traced.promise(followed.promised.full)

    def _follow(self, server: NodeId) -> RoutineServer | None:
        """Put a server on the fast path; None if its state does not allow that."""
        traced = self.servers[server]
        if server not in self._is_covered:
            self._is_covered[server] = _is_covered(traced)
        beliefs = traced.estimated.beliefs
        if not (self._is_covered[server] and traced.is_exact and len(beliefs) == 1):
            return None
        belief = beliefs[0]
        members = belief.log.members or Members.all_voting(traced.estimated.servers)
        if not is_settled(server, belief, members):
            return None
        trunk = self._trunks[server] = self._trunk_with(belief.log)
        followed = RoutineServer(server, belief, members, trunk, self.chains, self.properties)
        self._followed[server] = followed
        return followed

    def _trunk_with(self, log: Chain) -> Trunk:
        """The most up-to-date trunk that has ``log`` as a prefix; a new one if none has."""
        trunks = sorted(
            dict.fromkeys(self._trunks.values()),
            key=lambda each: (each.prefix(each.last).last_term, each.last),
            reverse=True,
        )
        return next((each for each in trunks if each.takes(log)), None) or Trunk(log)


def _is_covered(server: TracedServer) -> bool:
    """Whether the fast path's conditions imply every rule and side condition that applies to this
    server's routine steps."""
    checker = server.checker
    concerned = {rule.id for rule in checker.rules if rule.concerns & ROUTINE_ASPECTS}
    # The side conditions of the allowed deviations must be about nothing that occurs here.
    promises = (it for each in checker.profile.promising for it in each.promises.parts)
    keeps_promises = all(each.left in ABSENT_QUANTITIES for each in promises)
    # The fast path does not follow the disk, which `durable` holds if the trace logs all writes.
    return concerned <= IMPLIED_RULES and keeps_promises and not server.durable
