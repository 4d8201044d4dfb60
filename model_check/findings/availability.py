"""A limit of availability: a stall under a lasting fault that nothing promises to survive.

Plain Raft may stall while a link stays cut, a disk hangs or a clock runs fast, although a majority
of the servers is healthy and connected. A limit is reported with its run, and fails no check.
"""

from collections.abc import Iterable

from msgspec import Struct


class AvailabilityLimit(Struct, frozen=True, kw_only=True):
    """A stall under a lasting fault that no declared feature or promise rules out."""

    name: str
    """The stable name of the mechanism."""
    fault: str
    """The fault, as a clause such as "the disk of S1 hangs"."""
    outcome: str
    """The progress that the cluster has not made, and for how long."""
    mechanism: str
    """How the fault stops the healthy servers; empty if that is unknown."""
    cure: str
    """The feature or the change that would end the stall; empty if none is known."""
    settings: str = ""
    """The library's settings in the run, in words."""
    schedule: str = ""
    """The run, as a file for `raft-ref conform replay`; empty for a library with threads."""
    replay: str = ""
    """The command that repeats a run which has no schedule."""

    @property
    def file_name(self) -> str:
        """The name under which its schedule is saved."""
        return f"limit-{self.name}.txt"


def distinct_limits(limits: Iterable[AvailabilityLimit]) -> tuple[AvailabilityLimit, ...]:
    """Return the first limit of each name."""
    by_name: dict[str, AvailabilityLimit] = {}
    for limit in limits:
        by_name.setdefault(limit.name, limit)
    return tuple(by_name.values())
