"""Searches for stalls while a fault lasts, such as a cut link, a hung disk or a wrong clock.

A *trial* is a fault scenario together with a cluster that has certain settings of the library.
`lasting_fault_result` feeds trials to a `LastingFaultSearch` in two phases. Until the steps are
used up, it tries the *directed* (fixed) scenarios and then random ones. After that, it adds a trial
for each directed scenario in which some settings promise progress, unless that was tested already.

A stall is a finding if progress is owed under the fault, as when the library's features or its
documentation promise it, or the base makes progress. Any other stall is a limit of availability.
"""

from collections.abc import Iterator
from itertools import chain
from random import Random

from model_check.encoding.messages import AdapterMessage
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.lasting_fault import SURVIVES
from model_check.findings.stall import PROGRESS
from model_check.plan.adapter.results import confirmed_search_finding
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import LastingFaultRuns
from model_check.plan.subject import Subject
from model_check.simulator.availability.scenarios import (
    Scenario,
    directed_scenarios,
    random_scenario,
)
from model_check.simulator.availability.search import NO_START, LastingFaultSearch
from model_check.simulator.failures import MOST_WASTE, TOO_MANY
from model_check.simulator.healing.lasting.guarantees import promise_against, why_promised
from model_check.simulator.healing.lasting.phase import why_impossible
from model_check.simulator.healing.phase import lacking
from model_check.simulator.run import Run
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.settings import DEFAULTS, free_settings, preset_names
from model_check.stepped.schedules.limits import limit_in
from model_check.stepped.servers.adapter import MOST_REFUSED_SETTINGS, AdapterServers
from model_check.stepped.servers.settings import uniform_settings
from model_check.support.deadline import Deadline
from model_check.support.garbage import without_garbage_collection

type _Trial = tuple[AdapterServers, Scenario]

RANDOM = ""
"""In place of the name of a preset: settings that are drawn at random."""
DIRECTED_SHARE = 0.3
"""The share of the random trials that repeat a directed scenario with other settings."""
PROMISE_DRAWS = 16
"""The number of random settings among which to look for settings that promise progress."""


@without_garbage_collection()
def lasting_fault_result(
    subject: Subject[ReplayedViolation],
    planned: LastingFaultRuns,
    servers: AdapterServers,
    deadline: Deadline,
) -> SearchResult[ReplayedViolation]:
    """Run ``planned`` on ``servers``, and return its findings and the limits of availability."""
    if missing := lacking(servers):  # the events and fields without which progress cannot be seen
        promise = next((name for name in servers.promises if name.startswith(SURVIVES)), None)
        reason = promise and f"{promise} cannot be judged: provide {', '.join(missing)}"
        return SearchResult(
            search=planned, unjudged={PROGRESS: missing}, inconclusive_reason=reason
        )
    if len(servers.initial) < 3:
        return SearchResult.skipped(planned, "no majority remains under a fault")
    search = LastingFaultSearch[AdapterMessage](deadline.check, subject.base)
    trials = _Trials(servers, planned.seed_from(subject.seed))
    findings = list[SearchFinding[ReplayedViolation]]()
    limits = list[AvailabilityLimit]()

    def finding_of(run: Run[AdapterMessage]) -> SearchFinding[ReplayedViolation]:
        with deadline.finishing():
            return confirmed_search_finding(servers.given, run)

    try:
        within_budget = search.runs(trials.endless(), planned.steps)
        for run in chain(within_budget, search.runs(trials.of_untested_promises(search))):
            if run.stall is None:  # a server has failed
                findings.append(subject.shortened_finding(run, deadline, finding_of))
            elif run.stall.is_limit:
                repeated = finding_of(run).counterexample.run
                limits.append(limit_in(servers.given, repeated, run.stall))
            else:
                findings.append(finding_of(run))
        # `waste` is the time lost to crashed or hung servers, counted in steps.
        stopped_by = TOO_MANY if servers.waste >= MOST_WASTE else None
    except KeyboardInterrupt as interrupt:
        stopped_by = deadline.interrupted(interrupt)
    # If only some settings keep the cluster from committing at all, other searches report them.
    undecided = "; ".join(why for why in search.undecided if why != NO_START or not search.survived)
    return SearchResult(
        search=planned,
        findings=tuple(findings),
        availability_limits=tuple(limits),
        survived=search.survived,
        incomplete=stopped_by and f"stopped by {stopped_by}",
        has_gone_on=True,
        inconclusive_reason=search.inconclusive_reason,
        remark=f"some lasting faults were not judged: {undecided}" if undecided else None,
        size=search.steps,
    )


class _Trials:
    """Chooses the trials for ``servers``. All servers of a trial get the same settings, since a
    feature promises nothing otherwise."""

    def __init__(self, servers: AdapterServers, seed: str) -> None:
        self._servers = servers
        self._chance = Random(seed)  # noqa: S311 - no secret
        self._free = free_settings(
            servers.reader.init.settings, dict(servers.given.adapter.options)
        )
        """The library's settings that the user has not fixed."""
        self._nodes = range(1, len(servers.initial) + 1)
        self._directed = [*directed_scenarios(self._nodes)]
        """The scenarios that aim at known weaknesses of Raft implementations."""

    def endless(self) -> Iterator[_Trial]:
        """Yield each directed scenario with the default settings and with each preset of the
        adapter, and then random trials for ever."""
        presets = [DEFAULTS, *(preset_names(self._free) or [RANDOM])] if self._free else [RANDOM]
        for scenario in self._directed:
            for preset in presets:
                yield from self._trial(scenario, preset)
        while True:
            is_directed = self._free and self._chance.random() < DIRECTED_SHARE
            choices = (
                self._directed if is_directed else [random_scenario(self._nodes, self._chance)]
            )
            yield from self._trial(self._chance.choice(choices), RANDOM)

    def _trial(self, scenario: Scenario, preset: str) -> list[_Trial]:
        """Return one trial of ``scenario``, or none if no cluster can have its fault. The cluster
        has the ``preset`` if possible, else random settings, else the user's settings."""
        # If the library refuses the preset, the further attempts draw random settings.
        for attempt in range(MOST_REFUSED_SETTINGS):
            settings = uniform_settings(self._free, self._chance, RANDOM if attempt else preset)
            cluster = self._servers.with_settings(settings) if self._free else self._servers
            if cluster and not (why_impossible(cluster, scenario.fault) or lacking(cluster)):
                return [(cluster, scenario)]
        return [] if why_impossible(self._servers, scenario.fault) else [(self._servers, scenario)]

    def of_untested_promises(self, search: LastingFaultSearch[AdapterMessage]) -> Iterator[_Trial]:
        """Yield trials until each directed scenario has begun on a cluster that promises progress
        in it. If it begins on no such cluster, note it as undecided in ``search``."""
        if self._servers.waste >= MOST_WASTE:
            return
        clusters = self._candidate_clusters()
        for scenario in self._directed:
            fault = scenario.fault
            promising = [cluster for cluster in clusters if why_promised(cluster, fault)]
            possible = [cluster for cluster in promising if not why_impossible(cluster, fault)]
            # The search runs each trial before it asks for the next, and so updates `promised`.
            yield from (
                (cluster, scenario) for cluster in possible if scenario not in search.promised
            )
            # A documented promise must be tested even if the adapter cannot cause the fault. A
            # feature promises nothing about an impossible fault, such as a wrong clock with leases.
            owing = possible or [
                cluster for cluster in promising if promise_against(cluster, fault)
            ]
            if owing and scenario not in search.promised:
                why = why_impossible(owing[0], fault) or NO_START
                search.note_undecided(owing[0], scenario, why)

    def _candidate_clusters(self) -> list[AdapterServers]:
        """Return clusters with the default settings, each preset, random settings, and the user's
        settings, as far as they start and can show progress."""
        presets = [DEFAULTS, *preset_names(self._free), *[RANDOM] * PROMISE_DRAWS]
        clusters = [
            self._servers.with_settings(uniform_settings(self._free, self._chance, preset))
            for preset in (presets if self._free else ())
        ]
        return [each for each in (*clusters, self._servers) if each and not lacking(each)]
