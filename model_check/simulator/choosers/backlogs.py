"""Adds scenarios to random runs in which one server's disk or apply thread pauses for a long time.

In an ordinary random run, a write completes after a few steps. But an implementation has separate
code for entries and snapshots that are overwritten before they are durable or applied, and reaching
it takes an election or a compaction: dozens of steps. So this module inserts *episodes*: short
lists of actions around one *slow* server. For example, a leader's disk pauses, the leader appends
an entry and is cut off, and its successor overwrites the entry while the write is still
outstanding.

`BacklogEnvironment` performs one action at a time, and lets the cluster settle after each, apart
from the paused work. `SplitWriteEnvironment` adds an episode for servers that can crash between the
storage operations of one event. `environment_for` picks the class.
"""

from collections.abc import Iterator
from typing import Literal

from model_check.simulator.choosers.candidates import campaign_moves
from model_check.simulator.choosers.environment import Environment
from model_check.simulator.choosers.rates import Rates
from model_check.simulator.details import members_in
from model_check.simulator.run import RunMove, delivery_of
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import ApplyTurn, Compact, NodeId, Receive, Restart
from raft_ref.disk import WriteCompleted
from spec.monitor.run import MonitoredStep

type _EpisodeAction = Literal[
    "choose",
    "pause",
    "append",
    "change",
    "compact",
    "cut_off",
    "heal",
    "late",
    "elect",
    "crash",
    "campaign",
]
"""One action of an episode.

- ``choose``: draw the slow server, and the rest of the episode.
- ``pause``: stop the slow server's disk or apply thread.
- ``append``, ``change``, ``compact``: ask the leader for an entry, new members, or a snapshot.
- ``cut_off``, ``heal``: isolate the slow server, and end the partition.
- ``late``: deliver the last messages that the slow server has missed.
- ``elect``: start an election.
- ``crash``: restart the slow server, and cut off the leader, which then gets a command.
- ``campaign``: start an election at the slow server.
"""
type _Episode = tuple[_EpisodeAction, ...]

_LEADER_EPISODES: tuple[_Episode, ...] = (
    ("pause", "append", "cut_off", "elect", "heal", "late"),
    ("pause", "append", "cut_off", "elect", "append", "heal", "late"),
    ("pause", "cut_off", "elect", "append", "compact", "heal", "late"),
)
"""The episodes for a slow leader: its successor replaces entries that it has not yet written."""
_FOLLOWER_EPISODES: tuple[_Episode, ...] = (
    ("pause", "append", "cut_off", "append", "append", "compact", "heal", "late"),
    ("cut_off", "append", "append", "compact", "heal", "heal"),
    ("pause", "change", "change", "elect"),
)
"""The episodes for any slow server, usually a follower. In order: a snapshot overtakes its pending
work; it needs a snapshot; it lags behind two membership changes during an election."""
_AFTER_SNAPSHOT: _Episode = "append", "elect", "elect", "compact", "heal", "late"
"""Two of these actions are drawn to happen while a server writes a received snapshot."""

AT_START = 0.4
AT_COMMIT = 0.15
AT_SNAPSHOT = 0.7
"""The chance that an episode begins with a run, when a leader commits, and when a snapshot arrives.
Later in a run, the cluster can seldom spare a server."""
CRASH_RATES = 0.03, 0.15, 0.5
"""The chances of a crash between two storage operations. A run with split writes draws one."""
SKIP_CHANCE = 0.05
"""The chance that an action is left out, so that episodes vary."""
SETTLING_MOVES = 10
"""The moves per server after which the next action comes, even if the cluster is still busy. It
also limits how long a pause outlasts its episode, and how many items then catch up."""
MOST_LATE = 6
"""The maximum number of messages that ``late`` delivers."""


def environment_for[MessageT: RoutedMessage](
    servers: Servers[MessageT],
) -> type[Environment[MessageT]]:
    """The class of environment for ``servers``: with episodes if a disk or an apply thread can lag.
    A pure step function (``is_white_box``) has no code for pending work, and gets none."""
    if servers.splits_writes and Restart in servers.events:
        return SplitWriteEnvironment
    can_lag = not servers.events.isdisjoint((WriteCompleted, ApplyTurn))
    return BacklogEnvironment if can_lag and not servers.is_white_box else Environment


class BacklogEnvironment[MessageT: RoutedMessage](Environment[MessageT]):
    """A random environment that inserts episodes. No other fault occurs between their actions,
    since most would spoil the episode. The pause outlasts the actions by a few ordinary moves."""

    _is_new = True
    _slow: NodeId = 0
    _actions: _Episode = ()
    """The remaining actions of the current episode."""
    _settling_until = _paused_until = 0
    """The run's lengths at which the quiet moves after an action end, and the pause ends."""

    @property
    def is_in_episode(self) -> bool:
        """Whether an episode, or its pause, is still going on."""
        return bool(self._actions or self._settling_until or self._paused)

    def set_rates(self, rates: Rates) -> None:
        """Go on with other rates, and drop the remaining actions of the episode."""
        super().set_rates(rates)
        self._actions = ()
        self._settling_until = 0
        self._paused_until = len(self.run.moves) + SETTLING_MOVES

    def moves(self) -> Iterator[RunMove[MessageT]]:
        """The next moves: in an episode, deliveries and writes until the cluster is quiet, and then
        the next action; otherwise, ordinary random moves."""
        run = self.run
        now = len(self.run.moves)
        if self._is_new:
            self._is_new = False
            if self._chance.random() < AT_START:
                self._actions = "elect", "choose"
        if now < self._settling_until and (move := self._settling_move()):
            self._paused_until += 1
            return iter([move])
        if self._actions:
            action = self._actions[0]
            self._actions = self._actions[1:]
            self._settling_until = now + SETTLING_MOVES * len(run.nodes)
            self._paused_until = now + self._chance.randrange(SETTLING_MOVES)
            return self._perform(action)
        self._settling_until = 0
        if self._paused and now >= self._paused_until:
            work, self._paused = self._paused, None
            return self._catch_up(work, self._chance.choice((1, 2, SETTLING_MOVES, SETTLING_MOVES)))
        return super().moves()

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Perhaps begin an episode, if ``step`` installs a snapshot or is a leader's commit."""
        chance = self._chance
        node = step.node
        before = step.before
        after = step.after
        if not self._settling_until:
            super().notice(step, count)
        if after.commit_index <= before.commit_index:
            return
        # The server has installed a snapshot beyond what it had committed.
        if isinstance(step.event, Receive) and after.log.snapshot_index > before.commit_index:
            if not self._paused and chance.random() < AT_SNAPSHOT:
                self._begin(node, ("pause", *chance.sample(_AFTER_SNAPSHOT, 2)))
        elif not self.is_in_episode and node == self._leader() and chance.random() < AT_COMMIT:
            self._begin(node, ("heal", "choose") if self._cut else ("choose",))

    def _choose(self, leader: NodeId) -> None:
        """Begin a random episode, at a server without which the others still have a quorum."""
        chance = self._chance
        nodes = self.run.nodes
        members = members_in(self.run.states[leader - 1].log)
        voters = members.voters if members else nodes
        # Of two voters, neither can be spared.
        spare = [node for node in nodes if len(voters) > 2 or node not in voters]
        if leader in spare and chance.random() < 0.5:
            self._begin(leader, chance.choice(_LEADER_EPISODES))
        elif spare := [node for node in spare if not members or node in members.servers]:
            self._begin(chance.choice(spare), chance.choice(_FOLLOWER_EPISODES))

    def _begin(self, slow: NodeId, actions: _Episode) -> None:
        self._slow = slow
        self._settling_until = 0
        self._watched = None
        self._resent = ()
        self._actions = tuple(action for action in actions if self._chance.random() >= SKIP_CHANCE)

    def _settling_move(self) -> RunMove[MessageT] | None:
        """Draw a write, an apply turn or the oldest delivery; None if all work is paused."""
        moves = [move for move in self.run.work_left(self.run.nodes) if move != self._paused]
        moves += map(delivery_of, self._deliverable()[:1])
        return self._chance.choice(moves) if moves else None

    def _catch_up(self, work: RunMove[MessageT], count: int) -> Iterator[RunMove[MessageT]]:
        """Let the disk or apply thread that was paused take up to ``count`` items."""
        for _ in range(count):
            if work in self.run.work_left([work.node]):
                yield work

    def _pause(self) -> None:
        """Pause the slow server's disk, or sometimes its apply thread if entries are to come."""
        events = self.run.servers.events
        entries_follow = "append" in self._actions or "change" in self._actions
        has_work = entries_follow and self._slow not in self._leaders()
        applies = ApplyTurn in events and has_work and self._chance.random() < 0.35
        writes = WriteCompleted in events and not applies
        self._paused = RunMove(self._slow, WriteCompleted() if writes else ApplyTurn())

    def _perform(self, action: _EpisodeAction) -> Iterator[RunMove[MessageT]]:
        """Yield the moves of an action, or of an election if the action lacks a leader."""
        run = self.run
        leader = self._leader()
        if action == "pause":
            self._pause()
        elif action == "late":
            missed = [sent for sent in run.delayed if sent.link[1] == self._slow]
            yield from map(delivery_of, missed[-MOST_LATE:])
        elif action == "heal":
            self._heal()
            yield from self._planned_moves() or ()
        elif action == "cut_off":
            self._split([self._slow])
            if leader == self._slow:
                yield from self._react(leader, "request")
        elif action == "elect" or leader is None:
            # After three failed elections, `_elect` would end the partition that the episode needs.
            self._failed_elections = 0
            yield from self._elect()
        elif action == "choose":
            self._choose(leader)
        elif action == "compact":
            yield from run.moves_for(leader, Compact(run.states[leader - 1].commit_index))
        else:  # "change", or an "append", which sometimes becomes a change
            is_change = self._kinds["change"] and (
                action == "change" or self._chance.random() < 0.2
            )
            yield from self._react(leader, "change" if is_change else "request")


class SplitWriteEnvironment[MessageT: RoutedMessage](BacklogEnvironment[MessageT]):
    """Adds an episode that begins with a crash between two storage operations. The leader would
    repair that disk before it has a consequence. So it is cut off, and the crashed server
    campaigns."""

    def set_rates(self, rates: Rates) -> None:
        """Go on with other rates, also of these crashes."""
        super().set_rates(rates)
        self._crash_rate = self._chance.choice(CRASH_RATES)

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Perhaps begin the episode, if ``step`` completes a write, sends nothing, and leaves a
        further write outstanding."""
        super().notice(step, count)
        run = self.run
        pending = self._state_classes[step.node - 1].pending
        if not isinstance(step.event, WriteCompleted) or "write" not in pending:
            return
        # Frequent crashes before the first commit would leave nothing to lose.
        rate = self._crash_rate if step.after.commit_index else min(CRASH_RATES)
        is_silent = all(sent.origin != len(run.moves) - 1 for sent in run.deliverable())
        if is_silent and "campaign" not in self._actions and self._chance.random() < rate:
            self._begin(step.node, ("crash", "campaign"))

    def _perform(self, action: _EpisodeAction) -> Iterator[RunMove[MessageT]]:
        run = self.run
        slow = self._slow
        if action == "crash":
            self._paused = None
            yield from run.moves_for(slow, Restart())
            leaders = self._leaders()
            self._split(leaders)
            for leader in leaders:
                yield from self._react(leader, "request")
        elif action == "campaign":
            yield from campaign_moves(run, slow, self._reached_by(slow), self._chance)
        else:
            yield from super()._perform(action)
