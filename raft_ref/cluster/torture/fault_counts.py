"""Counts the faults that ``raft-ref cluster torture`` has really injected into live servers.

A run that passes means little if few faults took effect, so its result includes these numbers. A
*frame* is a message between two servers, and a *storm* is a time in which far more of them are
lost, repeated and delayed.
"""

from dataclasses import dataclass


@dataclass(slots=True)
class FaultCounts:
    """The faults of processes, connections and frames."""

    kills: int = 0
    restarts: int = 0
    pauses: int = 0
    partitions: int = 0
    """Partitions in both directions."""
    one_way_partitions: int = 0
    storms: int = 0
    resets: int = 0
    """Connections that were reset."""
    messages: int = 0
    """All frames between servers."""
    lost: int = 0
    """Frames lost at random, by partitions, or because the destination was down."""
    repeated: int = 0
    reordered: int = 0
    """Frames that arrived after a later one."""
    delayed: int = 0
    """Frames delayed by at least `network.LATE`."""
    power_cuts: int = 0
    """Kills after which the disk has lost what was not synced."""
    stops: int = 0
    """Servers that were stopped by SIGTERM."""
    partial_partitions: int = 0
    """Partitions of only two servers from each other."""
    replacements: int = 0
    """Servers that were removed after another was added and promoted."""
    transfers: int = 0
    snapshots: int = 0
    """Snapshots that servers have taken."""
    installs: int = 0
    """Snapshots that servers have received."""
