"""Simplifies a counterexample by replaying it with the library's default settings.

A random run has many unusual settings, and its bug seldom needs more than one or two. So each is
set back to its default, and stays there if the run still ends in the same violation. A setting that
must stay is given one value at all servers if possible, since few users run a mixed cluster.

With other settings, the servers send other messages. The moves are adapted as when shortening
removes a move (`model_check.simulator.move_removal`). If that fails, a second attempt adds the
moves that the new settings call for, such as a write before a message may leave.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, takewhile

from model_check.findings.settings import SettingValue, changed_settings
from model_check.simulator.healing.phase import heal_again
from model_check.simulator.move_removal import adapted_moves, moves_before_healing
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage, Servers
from model_check.simulator.stabilize import stabilizing, take_moves
from raft_ref import NodeState

MOST_STEPS = 30_000
"""The budget of steps for all attempts. Only very long runs and hanging servers use it up."""
MOST_ADDED = 12
"""The maximum number of moves that are added before one move of the old run, and after it."""


class SettingsReduction[MessageT: RoutedMessage]:
    """Replays a run with simpler settings. ``before_each`` is called before each move, and may
    raise an exception. With ``trusts_fingerprints``, a lack of progress is only checked briefly, so
    the caller must confirm it."""

    def __init__(
        self,
        run: Run[MessageT],
        before_each: Callable[[], None],
        *,
        trusts_fingerprints: bool = False,
    ) -> None:
        self._trusts_fingerprints = trusts_fingerprints
        self.run: Run[MessageT] = run
        """The run with the simplest settings so far."""
        self._before_each = before_each
        self._steps = 0
        self._tried: set[tuple[SettingValue, ...]] = set()
        self._states: list[NodeState] = []
        """The state of the acting server after each move of `run`, once an attempt needs it."""

    def reduce(self) -> None:
        """Simplify the settings until no single setting can be simplified. One pass is not enough,
        since a setting may be valid only together with another."""
        before = None
        while before is not self.run:
            before = self.run
            self._reset(changed_settings(self.run.servers.settings))
            for setting in self.run.servers.settings:
                if setting.is_mixed:
                    self._unmix(setting)

    def _reset(self, settings: Sequence[SettingValue]) -> None:
        """Try the defaults for all these ``settings`` at once, or else one by one."""
        defaults = [setting.everywhere(setting.default) for setting in settings]
        has_succeeded = self._try(*defaults)
        if not has_succeeded:
            for setting in defaults:
                self._try(setting)

    def _unmix(self, setting: SettingValue) -> None:
        """Try each value of ``setting`` at all servers, or else the default at each server."""
        for value in setting.values:
            has_succeeded = self._try(setting.everywhere(value))
            if has_succeeded:
                return
        for place in range(len(setting.values)):
            values = *setting.values[:place], setting.default, *setting.values[place + 1 :]
            simpler = replace(setting, values=values)
            has_succeeded = self._try(simpler)
            if has_succeeded:
                setting = simpler

    def _try(self, *changes: SettingValue) -> bool:
        """Replay the run with these ``changes``, and return whether they were kept."""
        old = self.run.servers
        changed = {setting.option: setting for setting in changes}
        wanted = tuple(changed.get(setting.option, setting) for setting in old.settings)
        if wanted == old.settings or wanted in self._tried or self._steps > MOST_STEPS:
            return False
        self._tried.add(wanted)
        # Another option may overrule a setting.
        if (servers := old.with_settings(wanted)) is None or servers.settings != wanted:
            return False
        run, states = self._replayed(servers, adds_moves=False)
        found = self._if_same_violation(run)
        if found is None:
            extended, states = self._replayed(servers, adds_moves=True)
            if len(extended.moves) != len(run.moves) or extended.states != run.states:
                found = self._if_same_violation(extended)
        if found is not None:
            self.run = found
            self._states = states
        return found is not None

    def _replayed(
        self, servers: Servers[MessageT], *, adds_moves: bool
    ) -> tuple[Run[MessageT], list[NodeState]]:
        """Return the adapted moves of `run` on ``servers``, without a final fault-free phase; and
        the state of the acting server after each."""
        old = self.run
        if adds_moves and not self._states:
            self._states = [*self._states_after_moves()]
        run = Run(servers, only=old.violated).resume()
        waste = servers.waste
        states = []

        def take(move: RunMove[MessageT]) -> None:
            self._before_each()
            run.take(move)
            states.append(run.states[move.node - 1])

        moves = _moves_like(old, run, self._states if adds_moves else ())
        take_moves(run, moves, limit=3 * len(old.moves) + MOST_ADDED, take=take)
        # `waste` is the time lost to crashed or hung servers, counted in steps.
        self._steps += len(run.moves) + servers.waste - waste
        return run, states[:-1] if run.failure else states

    def _states_after_moves(self) -> Iterator[NodeState]:
        """Replay `run`, and yield the state of the acting server after each move."""
        moves = moves_before_healing(self.run)
        run = Run(self.run.servers).resume().unchecked()
        run.prefetch(move.action for move in moves[:-1])
        sent: dict[int, Sequence[SentMessage[MessageT]]] = {}
        # The step on which a server fails has no state, and may take a whole timeout.
        for position, move in enumerate(moves[:-1] if self.run.failure else moves):
            self._before_each()
            for same in adapted_moves(run, move, sent):
                run.take(same)
                sent[position] = run.sent
            yield run.states[move.node - 1]

    def _if_same_violation(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """Return ``run`` if it has the violation of the best run so far; otherwise None. For a lack
        of progress, a fault-free phase is appended first."""
        old = self.run
        if old.stall is not None and run.violated is None:
            healing = heal_again(
                run, old.stall, self._before_each, is_brief=self._trusts_fingerprints
            )
            run = healing.run
            self._steps += healing.steps
        return run if run.can_replace(old) else None


def _moves_like[MessageT: RoutedMessage](
    old: Run[MessageT], run: Run[MessageT], states: Sequence[NodeState]
) -> Iterator[RunMove[MessageT]]:
    """Yield the moves of ``old``, adapted to ``run``. Given the ``states`` to which they led in
    ``old``, also yield moves that keep ``run`` from falling behind."""
    sent: dict[int, Sequence[SentMessage[MessageT]]] = {}
    for position, move in enumerate(moves_before_healing(old)):
        if states:
            yield from _releasing(run, move, sent)
        for adapted in adapted_moves(run, move, sent):
            yield adapted
            sent[position] = run.sent
        if position < len(states):
            yield from _catching_up(run, move, states[position])
    if states and old.stall is None:  # the violation may come a few messages later
        yield from _exchange(run, old.moves[-1])


def _releasing[MessageT: RoutedMessage](
    run: Run[MessageT], move: RunMove[MessageT], sent: dict[int, Sequence[SentMessage[MessageT]]]
) -> Iterator[RunMove[MessageT]]:
    """Yield the writes and turns of the apply thread for which the message of ``move`` waits."""

    def is_missing(_: object) -> bool:
        found = (adapted.sent_message for adapted in adapted_moves(run, move, sent))
        return not any(message and run.links.is_pending(message) for message in found)

    if move.sent_message is not None:
        work = stabilizing(run, move.sent_message.link[:1])
        yield from takewhile(is_missing, islice(work, MOST_ADDED))


def _catching_up[MessageT: RoutedMessage](
    run: Run[MessageT], move: RunMove[MessageT], goal: NodeState
) -> Iterator[RunMove[MessageT]]:
    """Yield the `_exchange` after ``move`` until the acting server is as far as ``goal``.
    With smaller batches, for example, the same entries take several messages."""

    def is_behind(_: object) -> bool:
        state = run.states[move.node - 1]
        return state.log.last_index < goal.log.last_index or state.commit_index < goal.commit_index

    return takewhile(is_behind, _exchange(run, move))


def _exchange[MessageT: RoutedMessage](
    run: Run[MessageT], move: RunMove[MessageT]
) -> Iterator[RunMove[MessageT]]:
    """Yield the pending work and messages of the one or two servers of ``move``."""
    nodes = move.sent_message.link if move.sent_message else (move.node,)
    return islice(stabilizing(run, nodes), MOST_ADDED)
