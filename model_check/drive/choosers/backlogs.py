"""An environment in which a disk or an apply thread pauses while the cluster moves on.

By the rates alone, a write ends after a few steps. But an implementation has separate code for
entries and snapshots that are overwritten before they are durable or applied, and that takes an
election or a compaction: dozens of steps.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, TypeAlias

from model_check.drive.choosers.environment import Environment
from model_check.drive.choosers.rates import Rates
from model_check.drive.details import members_in
from model_check.drive.run import RunMove
from model_check.drive.servers import M, Servers
from raft_ref import ApplyTurn, Compact, NodeId, Receive
from raft_ref.disk import WriteCompleted
from spec.monitor.run import MonitoredStep

_Act: TypeAlias = Literal[
    "choose", "pause", "append", "change", "compact", "cut_off", "heal", "late", "elect"
]
"""An act on the slow server; clients and operators turn to the leader. *Choose* draws that server
and the further acts. With *late*, the messages arrive that it has missed."""
_Episode: TypeAlias = tuple[_Act, ...]

_OF_LEADERS: tuple[_Episode, ...] = (
    ("pause", "append", "cut_off", "elect", "heal", "late"),
    ("pause", "append", "cut_off", "elect", "append", "heal", "late"),
    ("pause", "cut_off", "elect", "append", "compact", "heal", "late"),
)
"""The next leader replaces entries that the slow server has not written."""
_OF_FOLLOWERS: tuple[_Episode, ...] = (
    ("pause", "append", "cut_off", "append", "append", "compact", "heal", "late"),
    ("cut_off", "append", "append", "compact", "heal", "heal"),
    ("pause", "change", "change", "elect"),
)
"""A snapshot overtakes the slow server's work; it needs a snapshot; it misses new members."""
_AFTER_SNAPSHOT: _Episode = "append", "elect", "elect", "compact", "heal", "late"
"""Some of these follow, in any order, while a snapshot is written."""

AT_START, AT_COMMIT, AT_SNAPSHOT = 0.4, 0.15, 0.7
"""The chance that an episode begins with a run, when a leader commits, and when a snapshot arrives.
Later in a run, the cluster can seldom spare a server."""
SKIPPED = 0.05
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

    _is_new = True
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
        if self._is_new:
            self._is_new = False
            if self._chance.random() < AT_START:
                self._acts = "elect", "choose"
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
            self._begin(node, ("heal", "choose") if self._cut else ("choose",))

    def _choose(self, leader: NodeId) -> None:
        chance, nodes = self._chance, self.run.nodes
        members = members_in(self.run.states[leader - 1].log)
        voters = members.voters if members else nodes
        spare = [each for each in nodes if len(voters) > 2 or each not in voters]
        if leader in spare and chance.random() < 0.5:
            self._begin(leader, chance.choice(_OF_LEADERS))
        elif spare := [each for each in spare if not members or each in members.servers]:
            self._begin(chance.choice(spare), chance.choice(_OF_FOLLOWERS))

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
        events = self.run.servers.events
        has_work = self._slow not in self._leaders() and not {"append", "change"}.isdisjoint(
            self._acts
        )
        applies = ApplyTurn in events and has_work and self._chance.random() < 0.35
        writes = WriteCompleted in events and not applies
        self._paused = RunMove(self._slow, WriteCompleted() if writes else ApplyTurn())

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
        elif act == "cut_off":
            self._split([self._slow])
            yield from self._react(leader, "request") if leader == self._slow else ()
        elif act == "elect" or leader is None:
            self._failed_elections = 0  # or else the partition may end
            yield from self._elect()
        elif act == "choose":
            self._choose(leader)
        elif act == "compact":
            yield from run.moves_for(leader, Compact(run.states[leader - 1].commit_index))
        else:
            is_change = self._kinds["change"] and (act == "change" or self._chance.random() < 0.2)
            yield from self._react(leader, "change" if is_change else "request")
