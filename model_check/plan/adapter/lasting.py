"""Runs a search of the plan for stalls under lasting faults behind an adapter."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from random import Random

from model_check.encoding.messages import ForeignMessage
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.lasting_fault import SURVIVES
from model_check.findings.stall import PROGRESS
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import without_garbage_collection
from model_check.plan.adapter.results import search_finding
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import LastingFaultRuns
from model_check.plan.subject import Subject
from model_check.runs.availability.scenarios import (
    Scenario,
    directed_scenarios,
    random_scenario,
)
from model_check.runs.availability.search import NO_START, LastingFaultSearch
from model_check.runs.failures import MOST_WASTE, TOO_MANY
from model_check.runs.healing.lasting.guarantees import promise_against, why_promised
from model_check.runs.healing.lasting.phase import why_impossible
from model_check.runs.healing.phase import lacking
from model_check.runs.run import Run
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.protocol.settings import DEFAULTS, free_settings, preset_names
from model_check.stepped.schedules.limits import limit_in
from model_check.stepped.servers.adapter import MOST_REFUSED_SETTINGS, AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.servers.settings import uniform_settings

PROMISE_DRAWS = 16
"""The draws of settings among which to look for those that promise progress."""


@without_garbage_collection()
def lasting_fault_result(
    subject: Subject[Finding],
    planned: LastingFaultRuns,
    servers: AdapterServers,
    deadline: Deadline,
) -> SearchResult[Finding]:
    """Return the findings and the limits of availability that ``search`` shows on ``servers``."""
    if missing := lacking(servers):
        promise = next((name for name in servers.promises if name.startswith(SURVIVES)), None)
        reason = promise and f"{promise} cannot be judged: provide {', '.join(missing)}"
        return SearchResult(
            search=planned, unjudged={PROGRESS: missing}, inconclusive_reason=reason
        )
    if len(servers.initial) < 3:
        return SearchResult.skipped(planned, "no majority remains under a fault")
    search = LastingFaultSearch[ForeignMessage](deadline.check, subject.base)
    chance = Random(planned.seed_from(subject.seed))  # noqa: S311 - no secret
    findings, limits = list[SearchFinding[Finding]](), list[AvailabilityLimit]()

    def finding_of(run: Run[ForeignMessage]) -> SearchFinding[Finding]:
        with deadline.finishing():
            return search_finding(confirmed(servers.given, run))

    try:
        drawn = search.runs(_trials(servers, chance), planned.steps)
        for run in chain(drawn, search.runs(_promised_trials(servers, chance, search))):
            if run.stall is None:
                findings.append(subject.shortened_finding(run, deadline, finding_of))
            elif run.stall.is_limit:
                repeated = finding_of(run).counterexample.run
                limits.append(limit_in(servers.given, repeated, run.stall))
            else:
                findings.append(finding_of(run))
        stopped_by = TOO_MANY if servers.waste >= MOST_WASTE else None
    except KeyboardInterrupt as interrupt:
        stopped_by = deadline.interrupted(interrupt)
    # Other searches report the settings with which a cluster never works.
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


def _trials(servers: AdapterServers, chance: Random) -> Iterator[tuple[AdapterServers, Scenario]]:
    """Yield the directed scenarios with the defaults and each preset, and then random scenarios.

    All servers of a cluster get the same settings, since a feature promises nothing otherwise.
    """
    free = free_settings(servers.reader.init.settings, dict(servers.given.adapter.options))
    nodes = range(1, len(servers.initial) + 1)

    def configured(scenario: Scenario, preset: str) -> Iterator[tuple[AdapterServers, Scenario]]:
        """Yield the trial with ``preset``, or else with random settings that allow its fault."""
        for attempt in range(MOST_REFUSED_SETTINGS):
            settings = uniform_settings(free, chance, "" if attempt else preset)
            other = servers.with_settings(settings) if free else servers
            if other and not (why_impossible(other, scenario.fault) or lacking(other)):
                yield other, scenario
                return
        if not why_impossible(servers, scenario.fault):
            yield servers, scenario

    presets = [DEFAULTS, *(preset_names(free) or [""])] if free else [""]
    for scenario in directed_scenarios(nodes):
        for preset in presets:
            yield from configured(scenario, preset)
    while True:
        is_directed = free and chance.random() < 0.3
        scenarios = (
            [*directed_scenarios(nodes)] if is_directed else [random_scenario(nodes, chance)]
        )
        yield from configured(chance.choice(scenarios), "")


def _promised_trials(
    servers: AdapterServers, chance: Random, search: LastingFaultSearch[ForeignMessage]
) -> Iterator[tuple[AdapterServers, Scenario]]:
    """Yield the directed scenarios that ``search`` has not yet tried with settings that promise
    progress, so that no promise goes untested. Tell it of those that cannot begin."""
    if servers.waste >= MOST_WASTE:
        return
    free = free_settings(servers.reader.init.settings, dict(servers.given.adapter.options))
    presets = [DEFAULTS, *preset_names(free), *[""] * PROMISE_DRAWS] if free else []
    drawn = (servers.with_settings(uniform_settings(free, chance, preset)) for preset in presets)
    clusters = [it for it in (*drawn, servers) if it and not lacking(it)]
    for scenario in directed_scenarios(range(1, len(servers.initial) + 1)):
        fault = scenario.fault
        promising = [it for it in clusters if why_promised(it, fault)]
        possible = [it for it in promising if not why_impossible(it, fault)]
        yield from ((it, scenario) for it in possible if scenario not in search.promised)
        # Features promise nothing about a fault that is impossible, such as clocks under leases.
        owing = possible or [it for it in promising if promise_against(it, fault)]
        if owing and scenario not in search.promised:
            search.note_undecided(owing[0], scenario, why_impossible(owing[0], fault) or NO_START)
