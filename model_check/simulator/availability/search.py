"""Searches for the lasting faults, such as a cut link or a hung disk, that stall a cluster.

`LastingFaultSearch.runs` gives each *scenario*, a fault with the moves that prepare it, a brief
healing phase in which the fault stays. If that stalls, `_examined` repeats it at full length, and
then with the healthy servers by themselves, to see whether the fault is to blame.

A stall is a violation if progress is *owed*, for example because the library promises it under that
fault (`why_owed`), or if the base makes progress. A harmless change may alter who wins a race
between timers, so the builds are compared under many seeds. Any other stall is a *limit* of
availability. If promised progress can be neither shown nor refuted, the search is inconclusive.

With default settings, etcd raft and raft-rs have the limits ``leader-without-quorum``,
``disruptive-server`` and ``refused-candidate-resets-timer``, and openraft 0.9 the first two. In
KRaft and MicroRaft, ``--depth quick`` finds none, but cannot try ``hung-disk``.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from math import inf
from typing import Any

from msgspec.structs import replace

from model_check.findings.base import kind_of
from model_check.findings.lasting_fault import isolating
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.stall import Stall
from model_check.kernel.shortening import in_halves, without_parts
from model_check.raft.custom_events import LASTING_EVENTS, TICK
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.availability.scenarios import Scenario
from model_check.simulator.failures import MOST_WASTE, is_known
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.healer import Healing
from model_check.simulator.healing.lasting.guarantees import why_promised
from model_check.simulator.healing.lasting.phase import (
    BRIEF_TIMEOUTS,
    LONG_TIMEOUTS,
    NEVER_QUIET,
    TIMEOUTS,
    heal_despite,
)
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers

SEEDS = 8
"""A stall is new if the base makes progress and the change stalls under this many seeds."""
SEEDS_IF_RARE = 32
"""If the change owes progress and stalls under only some seeds, the base must survive this many."""
LEAST_STEPS = 200
"""The minimum number of steps charged for a scenario, since it resets the servers."""
NO_START = "the cluster commits nothing even without a fault"
MAJORITY_STALLS = "the healthy servers stall even by themselves"
REMEDIES = {
    **exemptions.REMEDIES,
    NO_START: "see what raft-ref adapter test reports",
    MAJORITY_STALLS: f"declare the event {TICK}, so that the library's own timers run",
    NEVER_QUIET: "let a timer repeat those messages",
}
"""For each reason why a scenario cannot be judged, what the user can do about it."""


class LastingFaultSearch[MessageT: RoutedMessage]:
    """Tries scenarios. ``before_each`` is called before each move, and may raise an exception."""

    def __init__(self, before_each: Callable[[], None], base: BaseComparison | None = None) -> None:
        self._before_each = before_each
        self._base = base
        self.steps = 0
        """The number of steps so far, not counting the examination of stalls."""
        self.survived = Counter[str]()
        """The number of scenarios with progress, by the kind of their fault."""
        self.undecided = Counter[str]()
        """The number of scenarios that could not be judged, by reason."""
        self.promised: set[Scenario] = set()
        """The scenarios that have begun on servers that promise progress in them."""
        self.inconclusive_reason: str | None = None
        """The first promise of progress that could not be judged, with the remedy."""
        self._seen: set[object] = set()
        """The outcomes met so far: crash labels, (symptom, verdict) pairs and `MAJORITY_STALLS`."""

    def runs(
        self, trials: Iterable[tuple[Servers[MessageT], Scenario]], steps: float = inf
    ) -> Iterator[Run[MessageT]]:
        """Try ``trials`` for this many ``steps``, and yield a run for each kind of stall or of
        failed server. It ends early if failed servers waste too much time."""
        for servers, scenario in trials:
            healing = self._try(servers, scenario)
            # A promise of the library that the brief phase cannot judge gets a full-length phase.
            if healing.undecided != NO_START and why_promised(servers, scenario.fault):
                self.promised.add(scenario)
                if healing.undecided and not self.inconclusive_reason:
                    healing = self._try(servers, scenario, TIMEOUTS)
            self.steps += max(healing.steps, LEAST_STEPS)
            if healing.stall:
                yield from self._examined(servers, scenario, healing.stall)
            else:
                yield from self._without_stall(healing, scenario)
            if self.steps >= steps or servers.waste >= MOST_WASTE:
                return

    def note_undecided(self, servers: Servers[MessageT], scenario: Scenario, why: str) -> None:
        """Count a scenario that cannot be judged. If it has a promise of progress, the search is
        inconclusive, unless the base has the same promise and shows no progress either."""
        self.undecided[why] += 1
        fault = scenario.fault
        promised = why_promised(servers, scenario.fault)
        if self.inconclusive_reason or not promised or why in exemptions.NOT_OWED:
            return
        old = self._base.servers_like(servers) if self._base else None
        if old and why_promised(old, fault) and not _survives(self._try(old, scenario, TIMEOUTS)):
            return
        remedy = REMEDIES.get(why, "change that, or remove the promise")
        self.inconclusive_reason = (
            f"{promised}, but the fault {fault.kind} cannot be judged: {why} ({remedy})"
        )

    def _try(
        self,
        servers: Servers[Any],
        scenario: Scenario,
        timeouts: int = BRIEF_TIMEOUTS,
        seed: int = 0,
    ) -> Healing[Any]:
        if (prepared := scenario.prepared(servers, self._before_each)) is None:
            return Healing(Run(servers), 0, NO_START)
        return heal_despite(*prepared, self._before_each, timeouts=timeouts, seed=seed)

    def _without_stall(
        self, healing: Healing[MessageT], scenario: Scenario
    ) -> Iterator[Run[MessageT]]:
        """Count a phase that has not stalled, or yield its run if a server fails in a new way."""
        run = healing.run
        if healing.undecided == NO_START:  # other settings may work
            self.undecided[NO_START] += 1
        elif healing.undecided:
            self.note_undecided(run.servers, scenario, healing.undecided)
        elif not run.violated:
            self.survived[scenario.fault.kind] += 1
        if not run.failure or run.label in self._seen:
            return
        # A crash is to be reported, so the comparison with the base may take its costly steps.
        if base := run.checker.baseline_monitor.base:
            base.is_thorough = True
        if is_known(run.label, run.servers.setup.ignored):
            return
        is_accepted = run.is_accepted()
        if not is_accepted:
            self._seen.add(run.label)
            yield run

    def _examined(
        self, servers: Servers[MessageT], scenario: Scenario, likely: Stall
    ) -> Iterator[Run[MessageT]]:
        """Yield the run of a ``likely`` stall, if it is of a new kind and lasts."""
        if (likely.symptom, "violation") in self._seen and (self._base or not likely.is_limit):
            return
        is_new = self._base is not None and self._is_new(self._base, servers, scenario, likely)
        is_old = self._base is not None and not (is_new or likely.is_limit)
        is_limit = likely.is_limit and not is_new
        verdict = "old" if is_old else "limit" if is_limit else "violation"
        if (likely.symptom, verdict) in self._seen:
            return
        if is_new:
            scenario = scenario._replace(fault=replace(scenario.fault, is_required=True))
        whole = self._try(servers, scenario, TIMEOUTS)
        if whole.stall is None:
            self.steps += whole.steps
            yield from self._without_stall(whole, scenario)
            return
        nodes = whole.run.nodes
        alone = scenario._replace(fault=isolating(scenario.fault.healthy(nodes), nodes))
        # Once the healthy servers have stalled by themselves, the wait for that is shorter.
        timeouts = TIMEOUTS if MAJORITY_STALLS in self._seen else LONG_TIMEOUTS
        without_fault = self._try(servers, alone, timeouts).stall
        if without_fault:
            self._seen.add(MAJORITY_STALLS)
            # The fault is not to blame. Without real ticks, the scheduled timers may be, and
            # fault-free phases decide that more carefully.
            if TICK not in servers.custom_events:
                self.note_undecided(servers, scenario, MAJORITY_STALLS)
                return
            if {*alone.fault.cut} != {*scenario.fault.cut}:
                yield from self._examined(servers, alone, without_fault)
                return
        # A violation counts only if the stall outlasts a longer wait.
        longer = self._try(servers, scenario, LONG_TIMEOUTS) if verdict == "violation" else None
        if longer is not None and _survives(longer):
            self.steps += longer.steps
            self.survived[scenario.fault.kind] += 1
            return
        self._seen.add((whole.stall.symptom, verdict))
        if self._base and is_old:
            signature = whole.run.checker.baseline_monitor.of_stall(whole.stall)
            self._base.old[kind_of(signature), "similar run"] += 1
        else:
            yield whole.run if is_new else self._simplified(whole.run, scenario)

    def _is_new(
        self, base: BaseComparison, servers: Servers[MessageT], scenario: Scenario, stall: Stall
    ) -> bool:
        """Whether the change, and not chance, makes ``scenario`` stall."""
        old = base.servers_like(servers)
        # The builds cannot be compared. The stall then counts as new if progress is owed.
        if old is None or _faults_of(old) != _faults_of(servers):
            return not stall.is_limit

        def base_survives(seeds: range) -> bool:
            return all(_survives(self._try(old, scenario, TIMEOUTS // 2, seed)) for seed in seeds)

        if not base_survives(range(SEEDS)):
            return False
        if all(self._try(servers, scenario, TIMEOUTS, seed).stall for seed in range(SEEDS)):
            return True
        return not stall.is_limit and base_survives(range(SEEDS, SEEDS_IF_RARE))

    def _simplified(self, run: Run[MessageT], scenario: Scenario) -> Run[MessageT]:
        """Return the stalled ``run`` without needless preparations and settings."""
        servers = run.servers
        simplest = scenario

        def is_alike(healing: Healing[MessageT]) -> bool:
            old, new = run.stall, healing.stall
            return bool(old and new and (old.label, old.is_limit) == (new.label, new.is_limit))

        plain = Scenario(scenario.fault)
        if plain != scenario and is_alike(self._try(servers, plain)):
            simplest = plain

        def with_defaults(
            old: Servers[MessageT], reset: Sequence[SettingValue]
        ) -> Servers[MessageT] | None:
            new = old.with_settings([it for it in old.settings if it not in reset])
            return new if new and is_alike(self._try(new, simplest)) else None

        servers = without_parts(
            servers, lambda it: changed_settings(it.settings), with_defaults, in_halves
        )
        if servers is run.servers and simplest is scenario:
            return run
        whole = self._try(servers, simplest, TIMEOUTS)
        return whole.run if is_alike(whole) else run


def _survives(healing: Healing[Any]) -> bool:
    return not (healing.undecided or healing.run.violated)


def _faults_of(servers: Servers[Any]) -> object:
    """Return the declarations that decide how an adapter's clocks and disks are simulated."""
    return servers.custom_events.keys() & LASTING_EVENTS
