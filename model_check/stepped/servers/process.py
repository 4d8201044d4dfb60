"""The adapter process that all runs of a search share.

Runs may differ in their *settings* (options of the library) and their *age* (the term and index at
which the cluster starts). Each combination has its own `AdapterServers`, but all use one
`SharedProcess`. So every reset goes through `resetting`, which first switches the process to the
caller's settings and age. `begin_at` tries a new combination, and reads its initial states.

A server that crashes or hangs may end or damage the process, which is then replaced. The totals of
the search are kept here, so that they outlive such a replacement.
"""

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
        self._adapter = adapter
        self.cluster = start_or_reuse(adapter)
        self.failed: StepFailed | None = None
        """The last crash or hang of a server in the current process, which may have damaged it."""
        self.waste = 0
        """The time lost to crashed or hung servers, counted in steps. Too much ends a search."""
        self.failed_start: str | None = None
        """Why servers first failed to start with a drawn age or settings. It makes the search
        inconclusive, unlike a proper refusal by the adapter."""
        self.sent: set[str] = set()
        """The kinds of the messages that its servers have sent."""
        self.provided: set[str] = set()
        """The fields and events that it has provided with any of the drawn settings."""
        self.generation = 0
        """Rises whenever all servers are replaced. A cache of their states is stale after that."""
        self.prefetch: Prefetch | None = None
        """The steps that were sent in one batch, ahead of the run, and that it has yet to take."""
        self.may_prefetch = True
        """False once such a batch has failed, since each such failure costs a new process."""

    def resetting(
        self, age: ClusterAge | None, settings: ChosenSettings, work: Callable[[], None]
    ) -> None:
        """Switch to this ``age`` and these ``settings``, and call ``work``, which must reset the
        servers that it uses.

        If an earlier failure of a server has ended the process, it is replaced first. If the
        process has survived that failure, it is replaced only if ``work`` fails, and ``work`` is
        then called again.
        """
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
        """Reset all servers to this ``age`` and these ``settings``, and return a reader with their
        initial states. Return None if the adapter refuses, or the servers fail to start."""
        self.generation += 1
        try:
            self.resetting(age, settings, lambda: self.cluster.begin_at(age))
            self.provided |= self.cluster.init.provided
            return StepReader.of(self._adapter, self.cluster)
        except AgeRefused, OptionsRefused:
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
        self.cluster = self._adapter.start()
        self.failed = None
