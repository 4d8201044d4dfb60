"""Passes the processes of an adapter from one search to the next, if new ones are expensive.

A JVM needs over a second of processor time to compile the code that a search runs, and the Python
kit as long to try out its Raft. A check has dozens of searches and shortenings. A further ``init``
replaces all servers, as it does between the runs of one search. A finding is still confirmed on a
new process.
"""

import atexit
from collections.abc import Sequence
from contextlib import suppress
from copy import copy
from threading import Lock

from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.declarations import SLOW_START, WIDE_LIMITS
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import AnyReply
from model_check.stepped.protocol.requests import AnyRequest

MOST_IDLE = 3
"""The maximum number of idle processes. A search, the shortening of its findings, and the base of a
comparison each need a process."""
_idle: list[_ReusableCluster] = []
"""The processes that wait for another search, the most recently used last."""
_lock = Lock()


def start_or_reuse(adapter: Adapter) -> Cluster:
    """Return new servers: in an idle process, if ``adapter`` allows that. Close them as usual.

    Raises:
        AdapterFailed: as `Adapter.start` does.
    """
    if (cluster := _take_idle(adapter)) is not None:
        try:
            cluster.begin(adapter)
        except AdapterFailed:
            pass  # a new process shows whether its past was at fault
        else:
            return cluster
    return start_reusable(adapter)


def start_reusable(adapter: Adapter) -> Cluster:
    """Start a new process, which later searches reuse if ``adapter`` allows that, or if the
    process declares ``slow_start``."""
    if adapter.reuses_processes:
        return _ReusableCluster(adapter)
    cluster = adapter.start()
    return _ReusableCluster.of(cluster, adapter) if SLOW_START in cluster.init.provided else cluster


def end_idle_processes(kept: int = 0) -> None:
    """End the idle processes, except for the ``kept`` most recently used."""
    with _lock:
        while len(_idle) > kept:
            _idle.pop(0).discard()


@atexit.register
def _end_all() -> None:
    while _idle:
        with suppress(AdapterFailed):  # the verdict has been given
            end_idle_processes()


def _take_idle(adapter: Adapter) -> _ReusableCluster | None:
    with _lock:
        for cluster in reversed(_idle):
            if cluster.fixed == _fixed_for_process(adapter):
                _idle.remove(cluster)
                return cluster
    return None


def _fixed_for_process(adapter: Adapter) -> object:
    """Return the parts of ``adapter`` that must be equal for a process to be reused. A user's
    option may affect class loading."""
    options = {name: value for name, value in adapter.options if name != WIDE_LIMITS}
    return adapter.command, adapter.step_timeout, options


class _ReusableCluster(Cluster):
    """A process that becomes idle when it is closed, if it has answered every request."""

    _is_sound = True
    _is_released = False

    def __init__(self, adapter: Adapter) -> None:
        self.fixed = _fixed_for_process(adapter)
        super().__init__(adapter)

    @classmethod
    def of(cls, cluster: Cluster, adapter: Adapter) -> _ReusableCluster:
        """Take over the process of ``cluster``, which must not be used afterwards."""
        reusable = cls.__new__(cls)
        vars(reusable).update(vars(cluster))
        reusable.fixed = _fixed_for_process(adapter)
        return reusable

    def exchange(self, requests: Sequence[AnyRequest]) -> list[AnyReply]:
        assert not self._is_released, "the process may belong to another search"
        was_sound, self._is_sound = self._is_sound, False  # an interrupt leaves replies unread
        replies = super().exchange(requests)
        self._is_sound = was_sound
        return replies

    def kill(self) -> None:
        if not self._is_released:
            self._is_sound = False
            super().kill()

    def discard(self) -> None:
        self._is_sound = False
        self.close()

    def close(self) -> None:
        if self._is_released:
            return
        if not self._is_sound or self.settings is None:
            super().close()
            return
        # The next search gets a copy, so that closing this object again does not affect it.
        idle = copy(self)
        self._is_released = True
        with _lock:
            _idle.append(idle)
        end_idle_processes(kept=MOST_IDLE)
