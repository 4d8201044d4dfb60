"""An environment in which a disk or an apply thread pauses while the cluster moves on.

By the rates alone, a write ends after a few steps. But an implementation has separate code for
entries and snapshots that are overwritten before they are durable or applied, and that takes an
election or a compaction: dozens of steps.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, TypeAlias

from model_check.oracle.guided.environment import Environment
from model_check.oracle.guided.rates import Rates
from model_check.oracle.guided.run import RunMove
from model_check.oracle.guided.servers import M, Servers
from raft_ref import ApplyTurn, Compact, NodeId, Receive
from raft_ref.disk import WriteCompleted
from spec.monitor.run import MonitoredStep

_Act: TypeAlias = Literal[
    "pause", "append", "change", "compact", "cut_off", "depose", "heal", "late", "elect"
]
"""An act on the slow server; clients and operators turn to the leader. With *late*, the messages
arrive that the slow server has missed."""
_Episode: TypeAlias = tuple[_Act, ...]

_OVERWRITTEN: _Episode = "pause", "append", "depose", "append", "append", "heal", "late"
"""The next leader replaces entries that the slow server has not written."""
_OF_FOLLOWERS: tuple[_Episode, ...] = (
    ("pause", "append", "cut_off", "append", "append", "compact", "heal", "late"),
    ("cut_off", "append", "append", "compact", "heal", "heal"),
    ("pause", "change", "change", "elect"),
)
"""A snapshot overtakes the slow server's work; it needs a snapshot; it misses new members."""
_AFTER_SNAPSHOT: _Episode = "append", "elect", "elect", "compact", "heal", "late"
"""Some of these follow, in any order, while a snapshot is written."""

AT_COMMIT, AT_SNAPSHOT = 0.2, 0.6
"""The chance that an episode begins when a leader commits, and when a snapshot arrives."""
SKIPPED = 0.1
"""The chance that an act is left out."""
PATIENCE = 10
"""The steps for each server after which the next act comes, even if the cluster is still busy."""
MOST_LATE = 6


def environment_for(servers: Servers[M]) -> type[Environment[M]]:
    """The kind of environment that suits ``servers``. A core has no such code."""
    can_lag = not servers.events.isdisjoint((WriteCompleted, ApplyTurn))
    return BacklogEnvironment if can_lag and not servers.is_transparent else Environment


class BacklogEnvironment(Environment[M]):
    """Inserts episodes, each about one slow server. No other fault occurs between their acts, since
    most would spoil the episode. The pause outlasts the acts by a few ordinary moves."""

    _slow: NodeId = 0
    _acts: _Episode = ()
    _calm_until = _paused_until = 0
    """Lengths of the run."""

    @property
    def is_in_episode(self) -> bool:
        """Until the pause ends."""
        return bool(self._acts or self._calm_until or self._paused)

    def set_rates(self, rates: Rates) -> None:
        """The rates take the place of the remaining acts."""
        super().set_rates(rates)
        self._acts, self._calm_until = (), 0
        self._paused_until = len(self.run.moves) + PATIENCE

    def moves(self) -> Iterator[RunMove[M]]:
        """In an episode, the next act comes once the cluster is quiet."""
        run, now = self.run, len(self.run.moves)
        if now < self._calm_until and (move := self._calm_move()):
            self._paused_until += 1
            return iter([move])
        if self._acts:
            act, self._acts = self._acts[0], self._acts[1:]
            self._calm_until = now + PATIENCE * len(run.nodes)
            self._paused_until = now + self._chance.randrange(PATIENCE)
            return self._perform(act)
        self._calm_until = 0
        if self._paused and now >= self._paused_until:
            work, self._paused = self._paused, None
            return self._catch_up(work, self._chance.choice((1, 2, PATIENCE, PATIENCE)))
        return super().moves()

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Perhaps begin an episode."""
        chance, node, before, after = self._chance, step.node, step.before, step.after
        if not self._calm_until:
            super().notice(step, count)
        if after.commit_index <= before.commit_index:
            return
        if isinstance(step.event, Receive) and after.log.snapshot_index > before.commit_index:
            if not self._paused and chance.random() < AT_SNAPSHOT:
                self._begin(node, ("pause", *chance.sample(_AFTER_SNAPSHOT, 2)))
        elif not self.is_in_episode and node == self._leader() and chance.random() < AT_COMMIT:
            slow = chance.choice((node, *self.run.nodes))
            acts = _OVERWRITTEN if slow == node else chance.choice(_OF_FOLLOWERS)
            self._begin(slow, ("heal", *acts) if self._cut else acts)

    def _begin(self, slow: NodeId, acts: _Episode) -> None:
        self._slow, self._calm_until = slow, 0
        self._watched, self._resent = None, ()
        self._acts = tuple(each for each in acts if self._chance.random() >= SKIPPED)

    def _calm_move(self) -> RunMove[M] | None:
        moves = [each for each in self.run.work_left(self.run.nodes) if each != self._paused]
        moves += (RunMove(each.link[1], None, each) for each in self._under_way()[:1])
        return self._chance.choice(moves) if moves else None

    def _catch_up(self, work: RunMove[M], count: int) -> Iterator[RunMove[M]]:
        for _ in range(count):
            if work in self.run.work_left([work.node]):
                yield work

    def _pause(self) -> None:
        kinds = WriteCompleted(), WriteCompleted(), WriteCompleted(), ApplyTurn()
        possible = [each for each in kinds if type(each) in self.run.servers.events]
        self._paused = RunMove(self._slow, self._chance.choice(possible))

    def _perform(self, act: _Act) -> Iterator[RunMove[M]]:
        run, leader = self.run, self._leader()
        if act == "pause":
            self._pause()
        elif act == "late":
            missed = [each for each in run.delayed if each.link[1] == self._slow]
            yield from (RunMove(self._slow, None, each) for each in missed[-MOST_LATE:])
        elif act == "heal":
            self._heal()
            yield from self._planned() or ()
        elif act in ("cut_off", "depose"):
            yield from self._react(self._slow, act)
        elif act == "elect" or leader is None:
            yield from self._elect()
        elif act == "compact":
            yield from run.moves_for(leader, Compact(run.states[leader - 1].commit_index))
        else:
            is_change = self._kinds["change"] and (act == "change" or self._chance.random() < 0.2)
            yield from self._react(leader, "change" if is_change else "request")
