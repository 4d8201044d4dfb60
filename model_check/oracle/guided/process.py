"""The process that the runs of all ages share."""

from __future__ import annotations

from collections.abc import Callable

from model_check.oracle.adapter.cluster import Adapter, StepFailed
from model_check.oracle.adapter.old_start import AgeRefused
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.foreign.reader import StepReader
from model_check.raft.age import ClusterAge


class SharedProcess:
    """A process of ``adapter``, which is replaced when a failure has ended or damaged it."""

    def __init__(self, adapter: Adapter) -> None:
        self._adapter, self.cluster = adapter, adapter.start()
        self.failed: StepFailed | None = None
        """The last failure of a server in it."""
        self.waste = 0
        """See `model_check.drive.servers.Servers.waste`."""
        self.failed_start: str | None = None
        """How the servers have first failed to begin at an age that the adapter did not refuse."""

    def resetting(self, age: ClusterAge | None, work: Callable[[], None]) -> None:
        """Do ``work`` on a sound process, whose resets return a server to this ``age``."""
        if self.failed is None or self.failed.is_alive:
            self.cluster.age = age
            try:
                return work()
            except AdapterFailed:
                if self.failed is None:
                    raise
        # A server that has failed may have damaged a process that still runs.
        self._replace()
        self.cluster.age = age
        return work()

    def begin_at(self, age: ClusterAge | None) -> StepReader | None:
        """The reader for runs from this ``age``; None if the servers do not begin there."""
        try:
            self.resetting(age, lambda: self.cluster.begin_at(age))
            return StepReader.of(self._adapter, self.cluster)
        except AgeRefused:
            return None
        except AdapterFailed as failed:
            if age is None:
                raise
            # The Raft may be at fault, and a run from a lower age may show how.
            self.failed_start = self.failed_start or failed.reason
            self._replace()
            return None

    def _replace(self) -> None:
        self.cluster.close()
        self.cluster, self.failed = self._adapter.start(), None
