"""The search for runs in which a broken rule leads to a violated property."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, field, replace
from random import Random
from typing import Generic, cast

from model_check.drive.ages import earlier
from model_check.drive.consequences.attacks import Attacks
from model_check.drive.consequences.causes import serve_liveness
from model_check.drive.consequences.guides import ClusterShape, Following, Guide
from model_check.drive.consequences.hazards import Hazards, Outlook
from model_check.drive.consequences.monitor import ConsequenceChecker
from model_check.drive.consequences.tactics import stressed_by, trigger_of
from model_check.drive.goals import GoalDriver, RunEnded
from model_check.drive.healing.healed import Healed, RunHealer
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import M, Servers
from model_check.findings.cost import DAMAGE
from model_check.findings.signature import Baseline
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from raft_ref import NodeId
from raft_ref.event_kinds import EnvironmentEvent

GUIDED = 0.3
"""The share of the attempts that follow a guide from the start."""
LONGEST = 50
"""The most moves of a run for each server, beyond the bursts of the findings."""
LONG_GUIDE = 60
"""A longer guide has a burst. It is followed less often, in favour of the runs that were kept."""
KEPT = 4
"""The number of runs that are kept for the same hazards."""
GREED = 1.5
"""The factor by which a state is preferred for each point of its nearness."""
HEALING = 0.3
"""The share of the steps that pay for healing phases, unless the rules serve only liveness."""


@dataclass
class _Niche(Generic[M]):
    """Runs that end with the same hazards, each with its slow disks."""

    weight: float = 0
    runs: list[tuple[Run[M], frozenset[NodeId]]] = field(default_factory=list)
    visits: int = 1


class ConsequenceSearch(Generic[M]):
    """A search for the consequences of breaking the ``own`` rules, in runs that break none of the
    ``forbidden`` ones. The same ``seed`` gives the same runs.

    It is guided by the runs that were ``found`` to break these rules, and by ``known`` ones.
    ``servers_of`` gives the servers of a shape, or None if there are no such. ``before_each`` is
    called before each move, and may raise an exception.
    """

    def __init__(
        self,
        servers_of: Callable[[ClusterShape], Servers[M] | None],
        found: Sequence[Guide],
        known: Sequence[Guide],
        *,
        own: frozenset[str],
        forbidden: Set[str],
        seed: str,
        before_each: Callable[[], None] = lambda: None,
    ) -> None:
        self._servers_of: Callable[[ClusterShape], Servers[M] | None] = servers_of
        self._of_findings, self._guides = found, (*found, *known)
        self._own, self._forbidden, self._before_each = own, forbidden, before_each
        self._stressed, self._serves_liveness = stressed_by(own, self._guides), serve_liveness(own)
        self._chance = Random(seed)  # noqa: S311 - no secret
        self._burst = max([0, *(len(each.cues) - LONG_GUIDE for each in found)])
        self._triggers: dict[Hashable, EnvironmentEvent | None] = {}
        self._niches: dict[tuple[int, Hazards], _Niche[M]] = {}
        self._found: list[Run[M]] = []
        self._healed = Healed()
        self._healer: RunHealer[M] = RunHealer(seed, self._healed, before_each)
        self._taken = self._until = 0
        self.unwanted: set[str] = set()
        """The violations of which no further run is needed."""
        self.takes_any_damage = True
        """Whether `DAMAGE` counts in a run that breaks none of the own rules."""
        self.avoided: Baseline = ()
        """The signatures of other causes. A run ends where it meets one."""
        self.lost = 0
        """Work that counts as steps, without being any."""

    @property
    def steps(self) -> int:
        """The steps so far, without those that only return to a state."""
        return self._taken + self._healed.steps

    def violating_runs(self, steps: int) -> Iterator[Run[M]]:
        """Runs that end with a violation, until so many steps are taken or `lost`."""
        self._until, plain = steps, [*reversed(self._guides)]
        guided = GUIDED * LONG_GUIDE / (LONG_GUIDE + self._burst)
        while self.steps + self.lost < self._until:
            before = self.steps
            with suppress(RunEnded):
                if plain:
                    self._follow(plain.pop(), is_varied=False)
                elif not self._niches or self._chance.random() < guided:
                    self._follow(self._drawn_guide(), is_varied=True)
                else:
                    self._extend()
            self.lost += self.steps == before
            found, self._found = self._found, []
            yield from (each for each in found if each.violated not in self.unwanted)

    def end_within(self, steps: int) -> None:
        """Take at most so many more steps."""
        self._until = min(self._until, self.steps + self.lost + steps)

    # --- attempts ------------------------------------------------------------------------------

    def _drawn_guide(self) -> Guide:
        chance = self._chance
        return chance.choice(self._of_findings if chance.random() < 0.5 else self._guides)

    def _follow(self, guide: Guide, *, is_varied: bool) -> None:
        """Follow a guide, with other actions in between if it ``is_varied``, and go on."""
        chance, shape = self._chance, guide.shape
        if is_varied and chance.random() < (0.25 if shape.servers > 2 else 0.6):
            # Some bugs need quorums that hardly overlap.
            count = max(shape.servers, chance.choice((3, 4, 5, 5)))
            shape = ClusterShape(count, count - shape.servers + shape.voters)
        if (servers := self._servers_of(shape)) is None:
            return
        if is_varied and (age := servers.setup.age) and chance.random() < 0.5:
            # The harm may need a leader or an entry from before the boundary.
            servers = servers.aged(earlier(age, chance)) or servers
        run = Run(servers)
        checks = replace(servers.checks, baseline=self.avoided)
        run.judge = ConsequenceChecker(checks, servers.initial, self._own, self._forbidden)
        driver, tactics = self._begin(run, self._slow(run) if is_varied else frozenset(run.nodes))
        is_literal = guide.is_literal and not (is_varied and chance.random() < 0.3)
        following = Following(driver, tactics.order, is_literal=is_literal)
        requests = chance.choice((0, 0.5, 1)) if is_varied else 0
        others = chance.choice((0, 1, 2)) / (len(guide.cues) + 1) if is_varied else 0
        for cue in guide.cues:
            while chance.random() < min(others, 0.6):
                tactics.prepare()
            breaches = cast(ConsequenceChecker, driver.run.judge).breaches
            following.take(cue)
            if cue.elects and chance.random() < requests:
                tactics.request()
            if cast(ConsequenceChecker, driver.run.judge).breaches > breaches:
                self._keep(driver)
        self._keep(driver)
        self._go_on(driver, tactics, chance.randrange(3))

    def _extend(self) -> None:
        """Go on from a state that is near to a violation, and has not been tried often."""
        chance, niches = self._chance, [*self._niches.values()]
        (niche,) = chance.choices(niches, [each.weight / each.visits for each in niches])
        niche.visits += 1
        run, slow = chance.choice(niche.runs)
        driver, tactics = self._begin(run, slow if chance.random() < 0.6 else self._slow(run))
        self._go_on(driver, tactics, chance.randrange(5))

    def _slow(self, run: Run[M]) -> frozenset[NodeId]:
        share = self._chance.choice((0, 0.4, 1))
        return frozenset(each for each in run.nodes if self._chance.random() < share)

    def _begin(self, kept: Run[M], slow: frozenset[NodeId]) -> tuple[GoalDriver[M], Attacks[M]]:
        driver: GoalDriver[M] = GoalDriver(
            kept.resume(), lambda move: self._take(driver, move), slow
        )
        driver.run.judge.known.baseline = self.avoided  # it may have grown since the run was kept
        return driver, Attacks(driver, self._chance, self._triggers, self._stressed)

    def _go_on(self, driver: GoalDriver[M], tactics: Attacks[M], count: int) -> None:
        for _ in range(count):
            tactics.any()
            self._keep(driver)
        if not self._heals(driver):
            tactics.attack()
            self._keep(driver)

    def _heals(self, driver: GoalDriver[M]) -> bool:
        """End a run that has only broken the rule with a healing phase, if one is due."""
        judge, healer, before = (
            cast(ConsequenceChecker, driver.run.judge),
            self._healer,
            self._healed.steps,
        )
        if not judge.breaches or judge.violations or healer.finding or PROGRESS in self.unwanted:
            return False
        healer.offer(driver.run, int(self._taken * (1 if self._serves_liveness else HEALING)))
        if healer.finding is not None and healer.finding.is_known():
            healer.finding = None
        self._found += filter(None, [healer.finding])
        return self._healed.steps > before

    def _take(self, driver: GoalDriver[M], move: RunMove[M]) -> None:
        run, judge = driver.run, cast(ConsequenceChecker, driver.run.judge)
        is_long = len(run.moves) - 2 * self._burst >= LONGEST * max(3, len(run.nodes))
        if is_long or self.steps + self.lost >= self._until:
            raise RunEnded
        self._before_each()
        trigger, breaches, waste = trigger_of(driver, move), judge.breaches, run.servers.waste
        run.take(move)
        self._taken += 1
        self.lost += run.servers.waste - waste if run.violated else 0
        if judge.known.seen or run.is_known():
            raise RunEnded
        if judge.breaches > breaches:
            self._triggers[trigger] = move.event
        if (name := run.violated) is None:
            return
        is_wanted = name not in self._forbidden and name not in self.unwanted
        if is_wanted and (judge.breaches or (name in DAMAGE and self.takes_any_damage)):
            self._found.append(run.copy())
        if name == TOTALITY or name in self._forbidden or (name in DAMAGE and is_wanted):
            raise RunEnded
        run.violated = None

    def _keep(self, driver: GoalDriver[M]) -> None:
        """Keep the run, if it is among the shortest with its hazards, or by chance."""
        hazards, run = Outlook(driver.run).hazards(), driver.run
        key = len(run.nodes), hazards
        niche = self._niches.setdefault(key, _Niche())
        runs = niche.runs
        if len(runs) == KEPT:
            place = self._chance.randrange(KEPT)
            if len(runs[place][0].moves) + 10 * self._chance.random() < len(run.moves):
                return
            del runs[place]
        runs.append((run.copy(), frozenset(driver.slow)))
        shortest = min(len(each.moves) for each, _ in runs)  # a long run is costly to return to
        if self._burst:  # the short runs are those that have missed it
            shortest = abs(shortest - self._burst - LONG_GUIDE) // 10
        niche.weight = GREED**hazards.nearness / (10 + shortest) ** 2
