"""The adapter process that all runs of a search share, whatever their settings and age."""

from __future__ import annotations

from collections.abc import Callable

from model_check.raft.age import ClusterAge
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol.cluster import Adapter, OptionsRefused
from model_check.stepped.protocol.old_start import AgeRefused
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.protocol.settings import ChosenSettings
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.servers.prefetch import Prefetch


class SharedProcess:
    """A process of ``adapter``, which is replaced when a failure has ended or damaged it."""

    def __init__(self, adapter: Adapter) -> None:
        self._adapter, self.cluster = adapter, start_or_reuse(adapter)
        self.failed: StepFailed | None = None
        """The last failure of a server in it."""
        self.waste = 0
        """See `model_check.runs.servers.Servers.waste`."""
        self.failed_start: str | None = None
        """The first failure to start servers with an age and settings that the adapter had not
        refused."""
        self.sent: set[str] = set()
        """The kinds of the messages that its servers have sent."""
        self.provided: set[str] = set()
        """The fields and events that it has provided with any of the drawn settings."""
        self.generation = 0
        """The number of times that all servers were replaced."""
        self.prefetch: Prefetch | None = None
        """The steps by which the servers are ahead of the current run."""
        self.may_prefetch = True
        """False once steps have failed in advance, since each such failure costs a new process."""

    def resetting(
        self, age: ClusterAge | None, settings: ChosenSettings, work: Callable[[], None]
    ) -> None:
        """Set the ``age`` and ``settings`` for resets, and call ``work``, which must reset the
        servers that it uses. A process that an earlier failure has damaged is replaced."""
        self.prefetch = None
        if self.failed is None or self.failed.is_alive:
            try:
                self._prepare(age, settings)
                return work()
            except AdapterFailed as failed:
                if self.failed is None or isinstance(failed, AgeRefused | OptionsRefused):
                    raise
        # A server that has failed may have damaged a process that still runs.
        self.replace()
        self._prepare(age, settings)
        return work()

    def _prepare(self, age: ClusterAge | None, settings: ChosenSettings) -> None:
        self.cluster.age = age
        if settings != self.cluster.settings:
            self.generation += 1
            self.cluster.configure(settings)

    def begin_at(self, age: ClusterAge | None, settings: ChosenSettings) -> StepReader | None:
        """The reader for runs of this ``age`` and these ``settings``; None if they cannot begin."""
        self.generation += 1
        try:
            self.resetting(age, settings, lambda: self.cluster.begin_at(age))
            self.provided |= self.cluster.init.provided
            return StepReader.of(self._adapter, self.cluster)
        except (AgeRefused, OptionsRefused):
            return None
        except AdapterFailed as failed:
            if age is None and not settings:
                raise
            # The Raft may be at fault, and a run from a lower age may show how.
            self.note_failed_start(failed.reason, settings)
            self.replace()
            return None

    def note_failed_start(self, reason: str, settings: ChosenSettings) -> None:
        """Set `failed_start`, unless it is set."""
        options = f" (with the options {' '.join(map('='.join, settings))})" if settings else ""
        self.failed_start = self.failed_start or reason + options

    def replace(self) -> None:
        """End the process, and start another."""
        self.generation += 1
        self.cluster.discard()
        self.cluster, self.failed = self._adapter.start(), None
