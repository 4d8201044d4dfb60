"""The timers of a server (§5.2): heartbeats for a leader, election timeouts for the others."""

from __future__ import annotations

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
    """The timer that runs now: only one of the two does."""

    timing: Timing
    chance: Random
    deadline: Seconds = field(init=False, default=0.0)
    """When it elapses."""

    def restart_election(self, now: Seconds) -> None:
        """Begin a new randomised election timeout."""
        shortest = self.timing.election_timeout
        self.deadline = now + self.chance.uniform(shortest, 2 * shortest)

    def restart_heartbeat(self, now: Seconds) -> None:
        """Begin a new heartbeat interval."""
        self.deadline = now + self.timing.heartbeat_interval
