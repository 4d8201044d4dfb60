"""Lets a Raft leader that is asked to stop first transfer its leadership (dissertation §3.10).

Otherwise the cluster would have no leader for an election timeout, and the outcome of all open
requests would be unknown.

`server` calls `Handover.begin` on SIGTERM, and then `advance` until `is_over`. That takes a bounded
time, even if no follower takes over.
"""

from dataclasses import dataclass

from raft_ref.cluster.server.replica import Replica
from raft_ref.cluster.server.timers import Seconds
from raft_ref.extensions import transfer
from raft_ref.types import Leader

MAX_WAIT: Seconds = 5.0
"""The longest that a server delays its stop, even if three election timeouts are longer."""


@dataclass(slots=True)
class Handover:
    """The end of one server."""

    replica: Replica
    _since: Seconds | None = None
    _has_tried: bool = False
    _succeeded_at: Seconds | None = None

    @property
    def has_begun(self) -> bool:
        """Whether the server was asked to stop."""
        return self._since is not None

    def begin(self) -> None:
        """Ask the server to stop."""
        if self._since is None:
            self._since = self.replica.now
            if isinstance(self.replica.state.role, Leader):
                self.replica.send_heartbeats()  # to see who is there

    def advance(self) -> None:
        """Hand over to a voter that has answered since then, and notice the new leader."""
        replica = self.replica
        if self._since is None or replica.leader is None:
            return
        if replica.leader != replica.config.id:
            if self._has_tried and self._succeeded_at is None:
                self._succeeded_at = replica.now
        elif not transfer.is_in_progress(replica.state):
            target = replica.successor(self._since)
            if target is not None:
                self._has_tried = True
                replica.heard.pop(target)  # if it does not take over, another may
                replica.hand_over(target)

    def is_over(self, *, has_requests: bool) -> bool:
        """Whether the server may stop now."""
        replica = self.replica
        timing = self.replica.timing
        if self._since is None:
            return False
        waited = replica.now - self._since
        if waited >= min(3 * timing.election_timeout, MAX_WAIT):
            return True
        if has_requests:
            return False
        leads = isinstance(replica.state.role, Leader)
        if self._has_tried and leads:
            return not transfer.is_in_progress(replica.state)
        if self._has_tried:  # followers may forward requests until they, too, know the new leader
            at = self._succeeded_at
            return at is not None and replica.now >= at + timing.heartbeat_interval
        could_hand_over = replica.config.transfer and len(replica.members.voters) > 1
        return not (leads and could_hand_over) or waited >= timing.election_timeout / 2
