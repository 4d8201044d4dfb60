"""Plans large runs, which look for bugs at size limits such as 1,024 entries in one message.

A *load* repeats a few actions so that some quantity grows, and its *size* is the number of
repetitions. A *continuation* is a short script that then uses what has grown: for example, it
commits 2,100 entries at once. `model_check.simulator.choosers.loads` defines both.

`LargeRuns.of` takes each `Stratum`, a load with its budget, in turn. A load is costly, so it runs
once, and the run is copied at various sizes. Each continuation then starts from the largest copy,
and the first also from each *round* size, a power of two or ten. That happens with every seed. The
remaining steps go to random sizes.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import chain, count
from random import Random
from typing import NamedTuple

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import ActionScript, interrupted_after
from model_check.simulator.choosers.loads import START, RunLoad
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scripted import ScriptedEnvironment, ServerParts
from model_check.simulator.choosers.sizes import draw_size, round_sizes
from model_check.simulator.configurations import voters_at_start
from model_check.simulator.servers import RoutedMessage, Scale, Servers

LOAD_SHARE = 0.85
"""The share of a stratum's steps after which its load ends, even below the planned size."""
DRAWN_SIZES = 12
"""The number of random sizes at which the run is copied, besides those at and near round sizes."""
RANDOM_MOVES = 6, 30
"""The number of random choices that follow a continuation at a fixed size, and at a random size."""


class Stratum(NamedTuple):
    """One unit of work: a load, its largest size, and the steps for it and its continuations."""

    load: RunLoad
    size: int
    steps: int
    on: frozenset[str] = frozenset()
    off: frozenset[str] = frozenset()
    """The features to turn `on` and `off`, if the servers allow that. The others are drawn."""
    is_unlimited: bool = True
    """Whether the limits on batches and windows are set high enough for all entries.

    If so, server 1 leads, since external implementations give it their largest settings, and the
    cluster starts empty, so that indexes and terms pass each round size, too. Otherwise the limits,
    the leader and the start are drawn.
    """


class LargeRuns[MessageT: RoutedMessage]:
    """Plans large runs on ``servers``. ``begin`` returns the environment that chooses the moves of
    a fresh run, and ``taken`` returns the number of steps of the search so far."""

    def __init__(
        self,
        servers: Servers[MessageT],
        chance: Random,
        begin: Callable[[Servers[MessageT]], ScriptedEnvironment[MessageT]],
        taken: Callable[[], int],
    ) -> None:
        self._servers: Servers[MessageT] = servers
        self._begin: Callable[[Servers[MessageT]], ScriptedEnvironment[MessageT]] = begin
        self._chance = chance
        self._taken = taken
        self._until = 0
        self._prefixes: dict[int, ScriptedEnvironment[MessageT]] = {}
        """The copies of the run of the current load, by size."""

    def of(self, strata: Sequence[Stratum]) -> Iterator[ScriptedEnvironment[MessageT]]:
        """Yield the environment of each run: a stratum's load, and then its continuations. The
        caller must take each run before it asks for the next."""
        for stratum in strata:
            servers = self._servers.drawn(self._chance).scaled(self._scale(stratum))
            if stratum.is_unlimited or stratum.load.needs not in servers.events:
                servers = servers.with_settings((), others="fixed") or servers
            if stratum.is_unlimited:
                servers = servers.aged(None) or servers
            if stratum.load.needs not in servers.events:
                continue
            self._until = self._taken() + stratum.steps
            self._prefixes = {}
            environment = self._begin(servers)
            environment.parts = self._parts(servers, stratum)
            environment.follow(self._build_up(environment, stratum), 0)
            yield environment
            # The number of continuations is limited, too, since one that cannot move uses no steps.
            for _, continuation in zip(
                range(stratum.steps), self._continuations(stratum.load), strict=False
            ):
                yield continuation
                if self._steps_left <= 0:
                    break

    @property
    def _steps_left(self) -> int:
        return self._until - self._taken()

    def _scale(self, stratum: Stratum) -> Scale:
        """Return the limits on batches and windows, and the features, for ``stratum``."""
        # A power of two above twice the size is a limit that the load does not reach.
        batch = window = 1 << (2 * stratum.size).bit_length()
        if not stratum.is_unlimited:
            batch, window = sorted(draw_size(self._chance, stratum.size) for _ in range(2))
        return Scale(batch, window, stratum.on.union(stratum.load.features), stratum.off)

    def _parts(self, servers: Servers[MessageT], stratum: Stratum) -> ServerParts:
        """Draw the first leader, the followers that complete its majority, and the rest."""
        every = range(1, len(servers.initial) + 1)
        voters = voters_at_start(servers.initial) or len(every)
        order = [*self._chance.sample(every[:voters], voters), *every[voters:]]
        if stratum.is_unlimited:
            order.sort(key=lambda node: node != 1)
        return ServerParts.in_order(order, voters)

    def _build_up(
        self, environment: ScriptedEnvironment[MessageT], stratum: Stratum
    ) -> ChosenMoves[MessageT]:
        """Yield the moves of the load, and copy the run at each round size, a little above it (as
        at 128 and 134), at some random sizes, and at the end."""
        most = stratum.size
        kept = {*round_sizes(most), *(draw_size(self._chance, most) for _ in range(DRAWN_SIZES))}
        kept.update(round_size + round_size // 32 + 2 for round_size in round_sizes(most))
        yield from environment.perform((*START, *stratum.load.before))
        for size in count(1):
            yield from environment.perform(stratum.load.repeated)
            is_last = size >= most or self._steps_left < (1 - LOAD_SHARE) * stratum.steps
            if is_last:
                yield from environment.exchange()
            if is_last or size in kept:
                self._prefixes[size] = environment.with_run(environment.run.copy())
            if is_last:
                return

    def _continuations(self, load: RunLoad) -> Iterator[ScriptedEnvironment[MessageT]]:
        """Yield the continuations at fixed sizes, and then random, truncated ones without end."""
        chance = self._chance
        sizes = [*self._prefixes]
        (few, many) = RANDOM_MOVES
        if not sizes:  # a server has failed
            return
        for script in load.continuations:
            yield self._continuation(sizes[-1], script, few)
        for size in reversed(round_sizes(sizes[-1] - 1)):
            yield self._continuation(size, load.continuations[0], 0)
        for script in load.long_continuations:  # each takes about twice the steps of the load
            moves = {size: len(prefix.run.moves) for size, prefix in self._prefixes.items()}
            size = max(
                [
                    sizes[0],
                    *(candidate for candidate in sizes if 2 * moves[candidate] <= self._steps_left),
                ]
            )
            yield self._continuation(size, script, few, extra_moves=2 * size)
        while True:
            script = chance.choice(load.continuations)
            script = interrupted_after(script, chance.randint(1, len(script)))
            yield self._continuation(chance.choice(sizes), script, many)

    def _continuation(
        self, size: int, script: ActionScript, random_moves: int, extra_moves: int = 0
    ) -> ScriptedEnvironment[MessageT]:
        """Resume the load at ``size``, to deliver what is in flight and then perform ``script``."""
        prefix = self._prefixes[size]
        environment = prefix.with_run(prefix.run.resume())
        environment.burst_size = size
        environment.extra_moves = extra_moves
        environment.set_rates(draw_rates(self._chance))
        environment.follow(chain(environment.exchange(), environment.perform(script)), random_moves)
        return environment
