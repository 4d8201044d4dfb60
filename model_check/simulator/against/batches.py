"""Makes the base end its batches where the changed build does.

A *batch* is the entries of one AppendEntries, or those that one step applies. An old bug may depend
on where a batch ends. After a change of batch sizes, no other timing of its run shows that bug on
the base, but another value of one of the base's own limits does.

`BatchComparison` replays the run on both builds, and compares the sizes of their batches. If some
differ, it bisects each numeric setting of the base towards the changed build's sizes.
"""

from collections.abc import Callable, Iterable, Iterator
from math import isqrt
from typing import Any

from model_check.findings.settings import SettingValue
from model_check.simulator.against.replay import Occurrence, TolerantReplay
from model_check.simulator.servers import Servers
from raft_ref import AppendEntries, Apply, Send
from spec.monitor.run import MonitoredStep

LARGEST_LIMIT = 1 << 20
"""The highest value that is tried for a limit, which may count entries or bytes."""

type _Sizes = dict[tuple[int, ...], int]
"""The sizes of a run's batches, in their order. A key has all that should decide the size."""


def batches_of(step: MonitoredStep) -> Iterator[tuple[int, int, int]]:
    """Yield the receiver, first index and size of each batch. A server applies to itself."""
    if applied := [output.index for output in step.outputs if isinstance(output, Apply)]:
        yield step.node, applied[0], len(applied)
    for message in (output.message for output in step.outputs if isinstance(output, Send)):
        if isinstance(message, AppendEntries) and message.entries:
            yield message.destination, message.prev_log_index + 1, len(message.entries)


def _sizes_in(steps: Iterable[MonitoredStep]) -> _Sizes:
    sizes: _Sizes = {}
    for step in steps:
        # A server that commits too far also applies more, but that is no change of batching.
        state = step.node, step.after.log.last_index, step.after.commit_index
        for receiver, start, size in batches_of(step):
            sizes.setdefault((*state, receiver, start), size)
    return sizes


def numeric_settings(servers: Servers[Any]) -> list[SettingValue]:
    """Return the settings that may limit a batch."""
    return [it for it in servers.settings if all(map(str.isdecimal, it.values))]


def with_value(servers: Servers[Any], setting: SettingValue, value: int) -> Servers[Any] | None:
    """Return ``servers`` with this value of ``setting``; None if they refuse it."""
    others = (other for other in servers.settings if other.option != setting.option)
    return servers.with_settings([*others, setting.everywhere(str(value))])


class BatchComparison:
    """Compares the batches of the ``base`` and the ``changed`` build in the run to a violation."""

    def __init__(
        self,
        occurrence: Occurrence,
        base: Servers[Any],
        changed: Servers[Any],
        before_each: Callable[[], None],
    ) -> None:
        self._occurrence = occurrence
        self._base = base
        self._before_each = before_each
        _, self._wanted = self._replayed(changed)
        """The batch sizes of the changed build."""
        _, self._usual = self._replayed(base)
        """The batch sizes of the base with its own settings."""
        self._resized = {
            (key, size) for key, size in self._wanted.items() if self._usual.get(key, size) != size
        }
        """The changed build's batches that the base has with another size."""

    @property
    def differs(self) -> bool:
        """Whether the builds end some batch at different entries."""
        return bool(self._resized)

    def is_shown_with_other_limit(self) -> bool:
        """Return whether the base has the violation once a setting gives it such a batch."""
        return self.differs and any(map(self._is_shown_by_bisecting, numeric_settings(self._base)))

    def _is_shown_by_bisecting(self, setting: SettingValue) -> bool:
        """Bisect ``setting`` towards the changed build's batches, from the extreme value, which
        tells whether it limits them at all. Zero is left out: it often means something else."""
        low = 1
        high = LARGEST_LIMIT
        usual_excess = self._excess(self._usual)
        value = low if usual_excess > 0 else high
        while low <= high and (servers := with_value(self._base, setting, value)):
            shows, sizes = self._replayed(servers)
            # One batch suffices: a limit in bytes cannot imitate a limit in entries everywhere.
            if shows and not self._resized.isdisjoint(sizes.items()):
                return True
            if (excess := self._excess(sizes)) == 0:
                break
            low, high = (low, value - 1) if excess > 0 else (value + 1, high)
            # The geometric mean suits a range that spans several orders of magnitude.
            value = isqrt(low * high)
        return False

    def _replayed(self, servers: Servers[Any]) -> tuple[bool, _Sizes]:
        """Return whether ``servers`` show the violation, and their batches in its run."""
        replay = TolerantReplay(self._occurrence, servers, self._before_each)
        replay.run.steps = []
        return replay.shows_violation(), _sizes_in(replay.run.steps)

    def _excess(self, sizes: _Sizes) -> int:
        """Return by how many entries the first batch that differs is too long; 0 if none does."""
        excesses = (sizes.get(key, size) - size for key, size in self._wanted.items())
        return next(filter(None, excesses), 0)
