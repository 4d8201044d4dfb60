"""Tells a short sleep within a handler, such as a simulated write, from that of a timer.

The first kind is work in progress, like a call of an executor: its end is an event of its own, so
other messages may arrive before it, and the server does not crash in between.
"""

from dataclasses import dataclass, field

type Site = tuple[str, int]
"""The file and line of a call, such as one of `asyncio.sleep`."""


@dataclass
class Sleeps:
    """The sleeps of one Raft, as `calibration` has classified them."""

    longest: float = 0.0
    """A longer sleep is always a timer."""
    of_timers: set[Site] = field(default_factory=set)
    of_handlers: set[Site] = field(default_factory=set)
    begun: list[tuple[Site, float]] | None = None
    """While sleeps are recorded: each with its length."""

    def is_work(self, site: Site, seconds: float) -> bool:
        """Record a new sleep, and return whether it belongs to a handler."""
        if self.begun is not None:
            self.begun.append((site, seconds))
        return seconds <= self.longest and site in self.of_handlers

    def unclassified(self) -> set[Site]:
        """The new sites among the short sleeps that have `begun`."""
        short = {site for site, seconds in self.begun or () if seconds <= self.longest}
        return short - self.of_timers - self.of_handlers
