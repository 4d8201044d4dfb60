"""The timers of one Raft server: heartbeats and election timeouts (§5.2), and those of extensions.

The pure Raft has no clock, and takes each timeout as an event. `Timing` has the configured
durations, and `Timers` the time at which each timer next elapses. `replica` restarts them, and
turns those that have elapsed into events. The caller passes the time, so the same code runs in
simulation.
"""

from dataclasses import dataclass, field
from math import inf
from random import Random

Seconds = float
"""A duration, or a time on a monotonic clock with an arbitrary start."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """The timeouts of a server.

    Raises:
        ValueError: if an election could begin before a heartbeat is due, or never.
    """

    election_timeout: Seconds = 0.5
    """The shortest. Each is drawn between this and twice this, to avoid split votes (§5.2)."""
    heartbeat_interval: Seconds = 0.1
    request_timeout: Seconds = 3.0
    """How long a client waits before it is told that the outcome is unknown. It must be well below
    the client's own timeout, after which some clients send the command again."""

    def __post_init__(self) -> None:
        if not 0 < self.heartbeat_interval < self.election_timeout:
            raise ValueError(
                f"the heartbeat interval ({self.heartbeat_interval} s) must be shorter than the "
                f"election timeout ({self.election_timeout} s), and both longer than 0"
            )
        if not 0 < self.request_timeout < inf or self.election_timeout == inf:
            raise ValueError("all timeouts must be longer than 0, and finite")


@dataclass(slots=True)
class Timers:
    """When each timer elapses; never, if it does not run."""

    timing: Timing
    chance: Random
    deadline: Seconds = field(init=False, default=0.0)
    """That of the heartbeat interval at a leader, and of the election timeout at the others."""
    contact: Seconds = field(init=False, default=inf)
    quorum: Seconds = field(init=False, default=inf)
    transfer: Seconds = field(init=False, default=inf)

    @property
    def earliest(self) -> Seconds:
        """When the next one elapses."""
        return min(self.deadline, self.contact, self.quorum, self.transfer)

    def keep(
        self, now: Seconds, *, is_in_contact: bool, checks_quorum: bool, is_transferring: bool
    ) -> None:
        """After a step: stop the timers of extensions that the state does not need, and start the
        others."""
        if not is_in_contact:
            self.contact = inf
        if not checks_quorum:
            self.quorum = inf
        elif self.quorum == inf:
            self.restart_quorum(now)
        end = now + self.timing.election_timeout
        self.transfer = min(self.transfer, end) if is_transferring else inf

    def restart_quorum(self, now: Seconds) -> None:
        """Begin the time in which a quorum must answer: the longest election timeout."""
        self.quorum = now + 2 * self.timing.election_timeout

    def restart_election(self, now: Seconds) -> None:
        """Begin a new randomised election timeout."""
        shortest = self.timing.election_timeout
        self.deadline = now + self.chance.uniform(shortest, 2 * shortest)
        self.contact = now + shortest

    def restart_heartbeat(self, now: Seconds) -> None:
        """Begin a new heartbeat interval."""
        self.deadline = now + self.timing.heartbeat_interval
