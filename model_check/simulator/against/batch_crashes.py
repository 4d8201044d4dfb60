"""Searches on the base for a crash in a step that sends or applies a batch of entries.

A change of batch sizes may move a batch's end onto an old bug. A step that crashes shows no batch,
so the builds' sizes cannot be compared. Instead, the base's batch in that step is made to end
elsewhere, and the base must then crash in the same step with the same words.

`evidence_for_crash` replays the run with other values of each numeric setting of the base. If no
value helps, the limit may be a constant, so it adds or removes commands instead; the crash is then
only *presumed* old. For example, the change lowers a limit from 64 entries to 8, and a run with 9
commands crashes. The crash is old if the base has it with its limit set to 8.
"""

from collections import deque
from collections.abc import Callable
from math import isqrt
from typing import Any, Literal

from model_check.findings.base import OldEvidence
from model_check.findings.settings import SettingValue
from model_check.findings.signature import Signature
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.against.batches import (
    LARGEST_LIMIT,
    batches_of,
    numeric_settings,
    with_value,
)
from model_check.simulator.against.replay import Occurrence, TolerantReplay, violations_by
from model_check.simulator.run import NEW_COMMAND, RunMove
from model_check.simulator.servers import Servers
from raft_ref import ClientRequest
from spec.monitor.run import MonitoredStep

MOST_VALUES = 16
"""The number of values that are tried for one setting."""
FURTHER_COMMANDS = -1, 1, 8, 128
"""The numbers of commands to add to a run; -1 removes one. A minimal run overfills a smaller batch
by one entry, and the base's batch may take many more."""

type _Outcome = tuple[int, ...] | Literal["same crash"] | None
"""The sizes of the last step's batches, or its crash. None if the run fails in another way."""


class _CrashReplay(TolerantReplay):
    """A replay with ``further`` commands after the run's last command; -1 removes that command.

    If the crashing step takes a command, the further commands count as part of that step.
    """

    def __init__(
        self, crash: Occurrence, servers: Servers[Any], check: Callable[[], None], further: int = 0
    ) -> None:
        super().__init__(crash, servers, check)
        moves = enumerate(crash.moves if further > 0 else crash.moves[:-1])
        commands = (at for at, move in moves if isinstance(move.event, ClientRequest))
        self._last_command = max(commands, default=None)
        self._further = further
        self._outcome: _Outcome = None

    def take(self, position: int, move: RunMove[Any] | None) -> list[Signature]:
        run = self.run
        further = self._further if position == self._last_command else 0
        run.steps = steps = list[MonitoredStep]()
        node = self.occurrence.moves[position].node
        found = super().take(position, None if further < 0 else move)
        for _ in range(further):
            found += violations_by(run, run.moves_for(node, NEW_COMMAND))
        if move and position == len(self.occurrence.moves) - 1:
            if run.failure is None:
                self._outcome = tuple(size for step in steps for *_, size in batches_of(step))
            elif any(map(self.occurrence.is_like, found)):
                self._outcome = "same crash"
        return found

    def outcome(self) -> _Outcome:
        """Take all moves, and return the outcome of the last."""
        self.shows_violation()
        return self._outcome


def evidence_for_crash(
    crash: Occurrence,
    base: Servers[Any],
    changed: Servers[Any],
    check: Callable[[], None],
    *,
    presumes: bool,
) -> OldEvidence | None:
    """Return why a ``crash`` within a batch is old; None if it is new, or no such crash. ``check``
    is called before each move."""
    # Go on only if the base survives the run, and its last step has a batch.
    usual = _CrashReplay(crash, base, check).outcome() if crash.checked == TOTALITY else None
    if not (usual and isinstance(usual, tuple)):
        return None
    own = {setting.option: setting for setting in numeric_settings(changed)}
    for setting in numeric_settings(base):
        outcomes = _outcomes(crash, base, setting, usual, check)
        if "same crash" not in outcomes:
            continue
        # The setting must bear on the change: it resizes this batch, or avoids today's crash.
        if (
            outcomes - {usual, "same crash", None}
            or _limits_more(crash, base, setting, check)
            or (
                setting.option in own
                and usual in _outcomes(crash, changed, own[setting.option], "same crash", check)
            )
        ):
            return "similar run"
    # The limit may be a constant. No run shows that it has changed, so this is only a presumption.
    replays = (_CrashReplay(crash, base, check, further) for further in FURTHER_COMMANDS)
    if presumes and max(usual) > 1 and any(replay.outcome() == "same crash" for replay in replays):
        return "presumed"
    return None


def _limits_more(
    crash: Occurrence, base: Servers[Any], setting: SettingValue, check: Callable[[], None]
) -> bool:
    """Return whether ``setting`` resizes the batch once the run has more commands."""
    extremes = filter(None, (with_value(base, setting, value) for value in (1, LARGEST_LIMIT)))
    outcomes = {_CrashReplay(crash, servers, check, further=8).outcome() for servers in extremes}
    return len(outcomes - {"same crash", None}) > 1


def _outcomes(
    crash: Occurrence,
    servers: Servers[Any],
    setting: SettingValue,
    usual: _Outcome,
    check: Callable[[], None],
) -> set[_Outcome]:
    """Return the outcomes with other values of ``setting``, whose own value gives the outcome
    ``usual``. A range of values is bisected while the outcomes at its ends differ."""

    def outcome(value: int) -> _Outcome:
        if value not in tried:
            other = with_value(servers, setting, value)
            tried[value] = None if other is None else _CrashReplay(crash, other, check).outcome()
        return tried[value]

    own = max(map(int, setting.values)) or LARGEST_LIMIT + 1  # zero often means no limit
    tried = {own: usual}
    middle = min(own, LARGEST_LIMIT)
    ranges = deque([(1, middle), (middle, LARGEST_LIMIT)])
    while ranges and len(tried) < MOST_VALUES:
        low, high = ranges.popleft()
        if outcome(low) != outcome(high) and high - low > 1:
            middle = max(isqrt(low * high), low + 1)
            ranges += (low, middle), (middle, high)
    return {*tried.values()}
