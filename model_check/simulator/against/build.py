"""The interface by which two builds of a Raft are started, to see whether a violation is new.

``--against`` compares a changed build with the *base*, the build before the change. `comparison`
repeats each violating run on both. `model_check.stepped.servers.against` implements this interface
for adapters.
"""

from typing import Any, Protocol

from model_check.simulator.servers import Servers


class Build(Protocol):
    """A build of an implementation, in a process that no search uses."""

    def like(self, servers: Servers[Any]) -> Servers[Any] | None:
        """Return servers of this build with the number, settings and initial term and index of
        ``servers``; None if the build refuses these."""

    def is_open(self, servers: Servers[Any]) -> bool:
        """Return whether servers that `like` has returned can still be used."""

    def close(self) -> None:
        """End the build's process. The next call of `like` starts another."""
