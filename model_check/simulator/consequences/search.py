"""The randomized search for runs in which a given bug leads to a violated safety property.

The bug is identified by the rules that it breaks. `ConsequenceSearch.violating_runs` makes attempts
until its steps are used up. Each attempt has three parts:

- It follows a *guide*, a recorded run that breaks those rules, or it resumes a kept run.
- It plays a few random *strategies*, such as "commit an entry" or "elect a server that lacks it".
- It ends with an attempt at a violation, or with a fault-free phase (`RunHealer`) that checks
  whether the cluster still recovers.

On the way, runs are kept in buckets by how close their state is to a violation. As in a fuzzer, the
buckets that are close, short and seldom tried are resumed most often.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, field, replace
from random import Random
from typing import cast

from model_check.findings.consequence import DATA_DAMAGE
from model_check.findings.settings import changed_settings
from model_check.findings.signature import Baseline
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.ages import earlier
from model_check.simulator.consequences import stale_members
from model_check.simulator.consequences.causes import are_liveness_rules
from model_check.simulator.consequences.guides import ClusterShape, Guide, GuideFollower
from model_check.simulator.consequences.monitor import ConsequenceChecker
from model_check.simulator.consequences.risk import RiskEstimator, RiskScores
from model_check.simulator.consequences.strategies import stressed_by, trigger_of
from model_check.simulator.consequences.violation_strategies import ViolationStrategies
from model_check.simulator.goals import GoalDriver, RunEnded
from model_check.simulator.healing.healed import Healed, RunHealer
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeId
from raft_ref.event_kinds import EnvironmentEvent

GUIDED_SHARE = 0.3
"""The share of the attempts that follow a guide from the start."""
MAX_MOVES_PER_SERVER = 50
"""The limit on the moves of a run, for each server. A long guide raises the limit."""
LONG_GUIDE = 60
"""The number of steps above which a guide counts as long, as when a bug needs 500 entries. Such a
guide is followed less often, in favour of the runs that were kept."""
RUNS_PER_BUCKET = 4
"""The number of runs that are kept for the same cluster size and risk scores."""
CLOSENESS_FACTOR = 1.5
"""The factor by which a bucket's weight grows with each point of `RiskScores.closeness`."""
FAULT_FREE_SHARE = 0.3
"""The share of the steps that count towards the allowance for fault-free phases. All steps count if
the bug breaks only liveness rules."""

SAME_DISKS_SHARE = 0.6
"""The share of the resumed runs in which the same disks stay slow."""


@dataclass
class _Bucket[MessageT: RoutedMessage]:
    """Kept runs that end with the same risk scores, each with its servers whose disks are slow."""

    weight: float = 0
    runs: list[tuple[Run[MessageT], frozenset[NodeId]]] = field(default_factory=list)
    visits: int = 1


class ConsequenceSearch[MessageT: RoutedMessage]:
    """A search for the consequences of breaking the ``bug_rules``, in runs that break no
    ``forbidden`` rule. The same ``seed`` gives the same runs.

    ``found`` has the guides from this bug's findings, and ``known`` the guides of catalogued bugs
    that break the same rules. ``servers_of`` returns a cluster of a given size, or None if it
    cannot start. ``before_each`` is called before each move, and may raise an exception.
    """

    def __init__(
        self,
        servers_of: Callable[[ClusterShape], Servers[MessageT] | None],
        found: Sequence[Guide],
        known: Sequence[Guide],
        *,
        bug_rules: frozenset[str],
        forbidden: Set[str],
        seed: str,
        before_each: Callable[[], None] = lambda: None,
    ) -> None:
        self._servers_of: Callable[[ClusterShape], Servers[MessageT] | None] = servers_of
        self._finding_guides = found
        self._guides = (*found, *known)
        """The guides from this bug's findings, and those together with the catalogued guides."""
        self._bug_rules = bug_rules
        self._forbidden = forbidden
        self._before_each = before_each
        self._stressed = stressed_by(bug_rules, self._guides)
        self._serves_liveness = are_liveness_rules(bug_rules)
        self._chance = Random(seed)  # noqa: S311 - no secret
        self._extra_length = max([0, *(len(guide.steps) - LONG_GUIDE for guide in found)])
        """The steps by which the longest guide of a finding exceeds `LONG_GUIDE`, or 0."""
        self._triggers: dict[Hashable, EnvironmentEvent | None] = {}
        """The classes of the steps that have shown the bug, so that strategies can repeat them."""
        self._buckets: dict[tuple[int, RiskScores], _Bucket[MessageT]] = {}
        self._found: list[Run[MessageT]] = []
        """The violating runs of the current attempt, which are still to be yielded."""
        self._further: dict[Servers[MessageT], Servers[MessageT]] = {}
        """The cached results of `_with_further_settings`."""
        self._healed = Healed()
        self._healer: RunHealer[MessageT] = RunHealer(seed, self._healed, before_each)
        self._taken = self._step_limit = 0
        self.unwanted: set[str] = set()
        """The violations of which no further run is needed."""
        self.must_convince: set[str] = set()
        """The violations for which a further run is needed only if it shows a consequence that a
        user would notice."""
        self.takes_any_damage = True
        """Whether damage to data is reported even if the run breaks none of ``bug_rules``."""
        self.avoided: Baseline = ()
        """The signatures of other bugs. A run ends at a violation that matches any of them."""
        self.charged_steps = 0
        """Other work that is charged to the step limit, such as restarting a crashed adapter."""

    @property
    def steps(self) -> int:
        """The number of steps so far, without the replays that restore a kept run."""
        return self._taken + self._healed.steps

    def violating_runs(self, steps: int) -> Iterator[Run[MessageT]]:
        """Yield runs that end with a violation, until ``steps`` are used up. Each guide is first
        followed once without variation."""
        self._step_limit = steps
        untried_guides = [*reversed(self._guides)]
        guided_share = GUIDED_SHARE * LONG_GUIDE / (LONG_GUIDE + self._extra_length)
        # A bug in the choice of members first gets one scripted attempt for each cluster size.
        untried_sizes = [*stale_members.SIZES] if stale_members.RULE in self._bug_rules else []
        while self.steps + self.charged_steps < self._step_limit:
            before = self.steps
            with suppress(RunEnded):
                if untried_sizes:
                    self._split_by_stale_members(untried_sizes.pop(0))
                elif untried_guides:
                    self._follow(untried_guides.pop(), is_varied=False)
                elif not self._buckets or self._chance.random() < guided_share:
                    self._follow(self._drawn_guide(), is_varied=True)
                else:
                    self._extend()
            if self.steps == before:  # so that the loop ends even if no move is possible
                self.charged_steps += 1
            found, self._found = self._found, []
            yield from (run for run in found if run.violated not in self.unwanted)

    def end_within(self, steps: int) -> None:
        """Lower the limit, so that the search takes at most ``steps`` more steps."""
        self._step_limit = min(self._step_limit, self.steps + self.charged_steps + steps)

    # --- attempts ------------------------------------------------------------------------------

    def _new_run(self, servers: Servers[MessageT]) -> Run[MessageT]:
        run = Run(servers)
        run.steps = []
        checks = replace(servers.checks, baseline=self.avoided)
        run.checker = ConsequenceChecker(checks, servers.initial, self._bug_rules, self._forbidden)
        return run

    def _split_by_stale_members(self, size: int) -> None:
        if (servers := self._servers_of(ClusterShape(size, size))) is not None:
            driver, _ = self._resume(self._new_run(servers), frozenset())
            stale_members.split_by_stale_members(driver)

    def _drawn_guide(self) -> Guide:
        chance = self._chance
        return chance.choice(self._finding_guides if chance.random() < 0.5 else self._guides)

    def _follow(self, guide: Guide, *, is_varied: bool) -> None:
        """Begin a new run along ``guide``, and continue it with strategies. If ``is_varied``, the
        run may have more servers, and other actions between the steps of the guide."""
        chance = self._chance
        shape = guide.shape
        # A cluster of one or two servers is enlarged more often than others.
        if is_varied and chance.random() < (0.25 if shape.servers > 2 else 0.6):
            # Some bugs need quorums that hardly overlap.
            count = max(shape.servers, chance.choice((3, 4, 5, 5)))
            shape = ClusterShape(count, count - shape.servers + shape.voters)
        if (servers := self._servers_of(shape)) is None:
            return
        if is_varied and servers.settings and chance.random() < 0.5:
            servers = self._with_further_settings(servers)
        if is_varied and (age := servers.setup.age) and chance.random() < 0.5:
            # The cluster starts near a boundary such as term 2**32. The consequence may need a
            # leader or an entry from before that boundary.
            servers = servers.aged(earlier(age, chance)) or servers
        run = self._new_run(servers)
        driver, strategies = self._resume(
            run, self._draw_slow_disks(run) if is_varied else frozenset(run.nodes)
        )
        is_literal = guide.is_literal and not (is_varied and chance.random() < 0.3)
        guide_follower = GuideFollower(driver, strategies.order, is_literal=is_literal)
        # How often an election is followed by a command, and a strategy comes before a step.
        request_rate = chance.choice((0, 0.5, 1)) if is_varied else 0
        insertion_rate = chance.choice((0, 1, 2)) / (len(guide.steps) + 1) if is_varied else 0
        for guide_step in guide.steps:
            while chance.random() < min(insertion_rate, 0.6):
                strategies.prepare()
            breaches = cast(ConsequenceChecker, driver.run.checker).breaches
            guide_follower.take(guide_step)
            if guide_step.elects and chance.random() < request_rate:
                strategies.request()
            if cast(ConsequenceChecker, driver.run.checker).breaches > breaches:
                self._keep(driver)
        self._keep(driver)
        self._play_strategies(driver, strategies, chance.randrange(3))

    def _with_further_settings(self, servers: Servers[MessageT]) -> Servers[MessageT]:
        """Return ``servers`` with the adapter's own test settings in place of the library's
        defaults. The consequence may need a setting that the finding does not, such as a slow
        disk."""
        if servers not in self._further:
            kept = changed_settings(servers.settings)
            self._further[servers] = servers.with_settings(kept, others="fixed") or servers
        return self._further[servers]

    def _extend(self) -> None:
        """Resume a kept run, preferably from a bucket of high weight with few visits."""
        chance = self._chance
        buckets = [*self._buckets.values()]
        (bucket,) = chance.choices(buckets, [bucket.weight / bucket.visits for bucket in buckets])
        bucket.visits += 1
        run, slow = chance.choice(bucket.runs)
        driver, strategies = self._resume(
            run, slow if chance.random() < SAME_DISKS_SHARE else self._draw_slow_disks(run)
        )
        self._play_strategies(driver, strategies, chance.randrange(5))

    def _draw_slow_disks(self, run: Run[MessageT]) -> frozenset[NodeId]:
        """Draw the servers that complete a disk write only when a goal needs it."""
        share = self._chance.choice((0, 0.4, 1))
        return frozenset(node for node in run.nodes if self._chance.random() < share)

    def _resume(
        self, kept: Run[MessageT], slow: frozenset[NodeId]
    ) -> tuple[GoalDriver[MessageT], ViolationStrategies[MessageT]]:
        driver: GoalDriver[MessageT] = GoalDriver(
            kept.resume(), lambda move: self._take(driver, move), slow
        )
        # More bugs may have become `avoided` since the run was kept.
        driver.run.checker.baseline_monitor.baseline = self.avoided
        return driver, ViolationStrategies(driver, self._chance, self._triggers, self._stressed)

    def _play_strategies(
        self, driver: GoalDriver[MessageT], strategies: ViolationStrategies[MessageT], count: int
    ) -> None:
        """Play ``count`` strategies, and then check recovery or attempt a violation."""
        for _ in range(count):
            strategies.play_any()
            self._keep(driver)
        has_checked = self._check_recovery(driver)
        if not has_checked:
            strategies.attempt_violation()
            self._keep(driver)

    def _check_recovery(self, driver: GoalDriver[MessageT]) -> bool:
        """End the run with a fault-free phase, if it has shown the bug but violated no property,
        and the allowance of steps permits. Returns whether a phase ran.

        `RunHealer.offer` keeps the phases to a share of the steps that it is told of. No phase runs
        after one has had a finding, or if a lack of progress (`PROGRESS`) is unwanted.
        """
        checker = cast(ConsequenceChecker, driver.run.checker)
        healer = self._healer
        before = self._healed.steps
        if (
            not checker.breaches
            or checker.violations
            or healer.finding
            or PROGRESS in self.unwanted
        ):
            return False
        healer.offer(
            driver.run, int(self._taken * (1 if self._serves_liveness else FAULT_FREE_SHARE))
        )
        if healer.finding is not None and healer.finding.is_accepted():
            healer.finding = None
        if healer.finding is not None:
            self._found.append(healer.finding)
        return self._healed.steps > before

    def _take(self, driver: GoalDriver[MessageT], move: RunMove[MessageT]) -> None:
        """Take one move, and record the run if it violates something that is still wanted.

        For example, the bug breaks VOTE-ONCE, and COMMIT-QUORUM is forbidden. A second vote is only
        counted, in ``checker.breaches``. Two leaders after it are recorded, and the run goes on
        towards worse consequences. A lost commit is recorded and ends the run. A step that breaks
        only COMMIT-QUORUM ends the run without a record.

        Raises:
            RunEnded: at a limit, another bug, a crash, or damage to data that was wanted.
        """
        run = driver.run
        checker = cast(ConsequenceChecker, driver.run.checker)
        # Three servers get 150 moves. A guide of 100 steps, 40 above LONG_GUIDE, adds 80.
        is_long = len(run.moves) - 2 * self._extra_length >= MAX_MOVES_PER_SERVER * max(
            3, len(run.nodes)
        )
        if is_long or self.steps + self.charged_steps >= self._step_limit:
            raise RunEnded
        self._before_each()
        trigger = trigger_of(driver, move)
        breaches = checker.breaches
        waste = run.servers.waste
        run.take(move)
        self._taken += 1
        # `waste` is the time lost to crashed or hung servers, counted in steps.
        self.charged_steps += run.servers.waste - waste if run.violated else 0
        # The run has met another bug: an `avoided` one, or one that an earlier build has too.
        if checker.baseline_monitor.has_accepted or run.is_accepted():
            raise RunEnded
        if checker.breaches > breaches:
            self._triggers[trigger] = move.event
        if (name := run.violated) is None:
            return
        is_wanted = name not in self._forbidden and name not in self.unwanted
        is_wanted = is_wanted and not (name in self.must_convince and run.is_unconvincing)
        # A consequence counts only once the run has shown the bug, except under `takes_any_damage`.
        if is_wanted and (checker.breaches or (name in DATA_DAMAGE and self.takes_any_damage)):
            self._found.append(run.copy())
        # TOTALITY is a crashed or hung server, which cannot go on.
        if name == TOTALITY or name in self._forbidden or (name in DATA_DAMAGE and is_wanted):
            raise RunEnded
        run.violated = None

    def _keep(self, driver: GoalDriver[MessageT]) -> None:
        """Store a copy of the run in its bucket, and update the bucket's weight. In a full bucket
        it replaces a random run, unless it is clearly longer than that run.

        For example, a bucket whose shortest run has 10 moves weighs four times as much as an
        equally close one with 30. A run never replaces one that is 10 or more moves shorter.
        """
        risk_scores = RiskEstimator(driver.run).risk_scores()
        run = driver.run
        key = len(run.nodes), risk_scores
        bucket = self._buckets.setdefault(key, _Bucket())
        runs = bucket.runs
        if len(runs) == RUNS_PER_BUCKET:
            slot = self._chance.randrange(RUNS_PER_BUCKET)
            if len(runs[slot][0].moves) + 10 * self._chance.random() < len(run.moves):
                return
            del runs[slot]
        runs.append((run.copy(), frozenset(driver.slow)))
        shortest = min(len(kept.moves) for kept, _ in runs)  # a long run is costly to return to
        if self._extra_length:  # prefer the length of the guide: shorter runs have missed the bug
            shortest = abs(shortest - self._extra_length - LONG_GUIDE) // 10
        bucket.weight = CLOSENESS_FACTOR**risk_scores.closeness / (10 + shortest) ** 2
