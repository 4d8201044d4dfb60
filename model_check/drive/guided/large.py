"""Large runs: a load is taken once, and many sequels go on from copies of it.

Sizes are stratified, since a size that is only likely would be missed by some seeds. Each sequel
follows the largest size, and one follows each round size. The other steps go to drawn sizes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain, count
from random import Random
from typing import Generic, NamedTuple

from model_check.drive.chooser import ChosenMoves
from model_check.drive.choosers.actions import ActionScript, interrupted_after
from model_check.drive.choosers.loads import START, RunLoad
from model_check.drive.choosers.rates import draw_rates
from model_check.drive.choosers.scripted import ScriptedEnvironment, ServerParts
from model_check.drive.choosers.sizes import draw_size, round_sizes
from model_check.drive.configurations import voters_at_start
from model_check.drive.servers import M, Scale, Servers

FOR_LAPS = 0.85
"""A load ends early once it has taken this share of the steps of its stratum."""
DRAWN_SIZES = 12
RANDOM_MOVES = 6, 30
"""The random choices after a sequel at a fixed size, and at a drawn one."""


class Stratum(NamedTuple):
    """A load up to a size, and the steps for it and its sequels."""

    load: RunLoad
    size: int
    steps: int
    on: frozenset[str] = frozenset()
    off: frozenset[str] = frozenset()
    """Features, where they can be chosen. The others are drawn."""
    is_unlimited: bool = True
    """Whether batches and windows are to hold all entries. Then server 1 leads, to which adapters
    give their largest settings, and the cluster is new, so that indexes and terms pass each round
    size, too. Otherwise all these are drawn."""


class LargeRuns(Generic[M]):
    """Plans runs on ``servers``. ``begin`` makes the environment of a fresh run, and ``taken``
    gives the steps of the search so far."""

    def __init__(
        self,
        servers: Servers[M],
        chance: Random,
        begin: Callable[[Servers[M]], ScriptedEnvironment[M]],
        taken: Callable[[], int],
    ) -> None:
        self._servers: Servers[M] = servers
        self._begin: Callable[[Servers[M]], ScriptedEnvironment[M]] = begin
        self._chance, self._taken, self._until = chance, taken, 0
        self._prefixes: dict[int, ScriptedEnvironment[M]] = {}
        """The current load, by size."""

    def of(self, strata: Sequence[Stratum]) -> Iterator[ScriptedEnvironment[M]]:
        """The environment of each run. Take a run before asking for the next."""
        for stratum in strata:
            servers = self._servers.drawn(self._chance).scaled(self._scale(stratum))
            if stratum.is_unlimited:
                servers = servers.aged(None) or servers
            if stratum.load.needs not in servers.events:
                continue
            self._until, self._prefixes = self._taken() + stratum.steps, {}
            environment = self._begin(servers)
            environment.parts = self._parts(servers, stratum)
            environment.follow(self._laps(environment, stratum), 0)
            yield environment
            # Sequels without a possible move use up no steps.
            for _, sequel in zip(range(stratum.steps), self._sequels(stratum.load), strict=False):
                yield sequel
                if self._left <= 0:
                    break

    @property
    def _left(self) -> int:
        return self._until - self._taken()

    def _scale(self, stratum: Stratum) -> Scale:
        batch = window = 1 << (2 * stratum.size).bit_length()
        if not stratum.is_unlimited:
            batch, window = sorted(draw_size(self._chance, stratum.size) for _ in range(2))
        return Scale(batch, window, stratum.on.union(stratum.load.features), stratum.off)

    def _parts(self, servers: Servers[M], stratum: Stratum) -> ServerParts:
        every = range(1, len(servers.initial) + 1)
        voters = voters_at_start(servers.initial) or len(every)
        order = [*self._chance.sample(every[:voters], voters), *every[voters:]]
        if stratum.is_unlimited:
            order.sort(key=lambda node: node != 1)
        return ServerParts(order[0], order[1 : voters // 2 + 1], order[voters // 2 + 1 :])

    def _laps(self, environment: ScriptedEnvironment[M], stratum: Stratum) -> ChosenMoves[M]:
        most = stratum.size
        kept = {*round_sizes(most), *(draw_size(self._chance, most) for _ in range(DRAWN_SIZES))}
        kept.update(each + each // 32 + 2 for each in round_sizes(most))
        yield from environment.perform((*START, *stratum.load.before))
        for size in count(1):
            yield from environment.perform(stratum.load.repeated)
            is_last = size >= most or self._left < (1 - FOR_LAPS) * stratum.steps
            yield from environment.exchange() if is_last else ()
            if is_last or size in kept:
                self._prefixes[size] = environment.with_run(environment.run.copy())
            if is_last:
                return

    def _sequels(self, load: RunLoad) -> Iterator[ScriptedEnvironment[M]]:
        chance, sizes, (few, many) = self._chance, [*self._prefixes], RANDOM_MOVES
        if not sizes:  # a server has failed
            return
        for script in load.continuations:
            yield self._sequel(sizes[-1], script, few)
        for size in reversed(round_sizes(sizes[-1] - 1)):
            yield self._sequel(size, load.continuations[0], 0)
        for script in load.long_continuations:  # one takes about two steps for each of the load
            moves = {size: len(each.run.moves) for size, each in self._prefixes.items()}
            size = max([sizes[0], *(it for it in sizes if 2 * moves[it] <= self._left)])
            yield self._sequel(size, script, few, extra_moves=2 * size)
        while True:
            script = chance.choice(load.continuations)
            script = interrupted_after(script, chance.randint(1, len(script)))
            yield self._sequel(chance.choice(sizes), script, many)

    def _sequel(
        self, size: int, script: ActionScript, random_moves: int, extra_moves: int = 0
    ) -> ScriptedEnvironment[M]:
        prefix = self._prefixes[size]
        environment = prefix.with_run(prefix.run.resume())
        environment.burst_size, environment.extra_moves = size, extra_moves
        environment.set_rates(draw_rates(self._chance))
        environment.follow(chain(environment.exchange(), environment.perform(script)), random_moves)
        return environment
