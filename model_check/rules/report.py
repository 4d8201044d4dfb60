"""The JSON reports of ``raft-ref rules`` and its subcommands.

The first part lists Raft's rules, and the *profiles*: sets of allowed deviations from them. The
second has the results of exploring the *most general server*, which does anything that the rules
allow. The docstrings of the classes and their fields become the descriptions in the JSON schemas.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.kernel.explore import Verdict
from model_check.liveness.mutants import NEEDED_FOR_LIVENESS, LivenessBugRun
from model_check.liveness.report import LivenessBugPart, bug_part
from model_check.output.report import Count, Duration, Positive, Report, ReportPart, part_from
from model_check.raft.mutants.catalogue import breaking, name_of
from model_check.rules.deviations import DeviationVerdict, ExploredProfile
from model_check.rules.membership import VariantCase
from model_check.rules.necessity import NECESSITY, Explored, Need, RuleRun, SearchScope
from model_check.stepped.describe import describe_action
from spec.milestones import DESCRIPTIONS
from spec.monitor.profiles import Profile
from spec.proof.guards import WITHOUT_GUARD
from spec.rule_forms import Rule

# --- raft-ref rules ------------------------------------------------------------------------------


class NecessityPart(ReportPart, frozen=True, kw_only=True):
    """The need for a rule: the property that the most general server violates
    without it."""

    need: Literal["needed", "redundant"]
    """`redundant`: no violation was found."""
    property: str | None
    steps: Positive | None
    """The length of the run to the violation."""
    shortest: bool
    """Whether no run is shorter."""
    proved_redundant: bool
    """Whether the properties of several servers are proved without the rule, for any bounds with
    fixed members."""
    searched: Annotated[Sequence[SearchScope], Meta(min_length=1)]


class LivenessNecessityPart(ReportPart, frozen=True, kw_only=True):
    """The need for a rule of liveness: the failure of a mutant that breaks only this rule."""

    failure: str
    mutant: str


class RulePart(ReportPart, frozen=True, kw_only=True):
    """A rule: what a server owes in each of its steps."""

    id: str
    """Stable."""
    group: str
    statement: str
    citation: str
    """The place in the paper."""
    observes: Sequence[str]
    """The parts of a server's state that the rule depends on. If one cannot be observed, the rule
    is not decidable."""
    exercised_by: Mapping[str, str]
    """Milestones, each in words. Until one of them is reached, nothing can break the rule."""
    not_assumed: str | None
    """The reason why raft-ref prove does not assume the rule; null if it does."""
    implemented_by: str
    """The function of the core that obeys the rule."""
    mutants: Sequence[str]
    """The mutants that break this rule before any other."""
    necessity: NecessityPart | None
    """Null for a rule that serves only liveness."""
    liveness: LivenessNecessityPart | None
    """Null for the other rules."""


class RulesReport(Report, frozen=True, kw_only=True):
    """The rules of Raft."""

    command: Literal["rules"] = "rules"
    rules: Annotated[Sequence[RulePart], Meta(min_length=1)]


class DeviationPart(ReportPart, frozen=True, kw_only=True):
    """A deliberate deviation from a rule."""

    id: str
    """Stable."""
    rule: str
    statement: str
    """The tolerated behaviour, and the reason."""


class ProfilesReport(Report, frozen=True, kw_only=True):
    """The profiles: by name, the deviations from the rules that each tolerates."""

    command: Literal["rules profiles"] = "rules profiles"
    profiles: Mapping[str, Sequence[DeviationPart]]
    membership: Mapping[str, Sequence[str]]
    """By name, the features of a profile's variant; none if it is only for fixed members. A profile
    for any variant is left out."""


def rules_report(rules: Iterable[Rule]) -> RulesReport:
    """The report of some rules."""
    return RulesReport(rules=[_rule_part(rule) for rule in rules])


def profiles_report(profiles: Collection[Profile]) -> ProfilesReport:
    """The report of the profiles."""
    return ProfilesReport(
        profiles={
            profile.name: [
                DeviationPart(id=each.id, rule=each.rule.id, statement=each.statement)
                for each in profile.deviations
            ]
            for profile in profiles
        },
        membership={
            each.name: sorted(each.membership) for each in profiles if each.membership is not None
        },
    )


def _rule_part(rule: Rule) -> RulePart:
    known = NECESSITY.get(rule.id)
    bug = NEEDED_FOR_LIVENESS.get(rule.id)
    return part_from(
        RulePart,
        rule,
        observes=sorted(rule.observes),
        exercised_by={name: DESCRIPTIONS[name] for name in sorted(rule.exercised_by)},
        not_assumed="it serves only liveness"
        if rule.serves_liveness
        else WITHOUT_GUARD.get(rule.id),
        implemented_by=name_of(rule.implemented_by),
        mutants=breaking(rule),
        liveness=bug and LivenessNecessityPart(failure=bug.expected, mutant=bug.id),
        necessity=known
        and NecessityPart(
            need="needed" if known.breaks else "redundant",
            property=known.breaks,
            steps=known.steps,
            shortest=known.breaks is not None and not known.searches[0].reduced,
            proved_redundant=known.proved_redundant,
            searched=known.searches,
        ),
    )


# --- raft-ref rules sufficient, raft-ref rules necessary -----------------------------------------


class SearchPart(ReportPart, frozen=True, kw_only=True):
    """An exploration of the most general server."""

    within: SearchScope
    verdict: Verdict
    stopped_by: str | None
    states: Count
    orbits: Count
    """States stored: one of all that differ only by renaming servers and values."""
    transitions: Count
    depth: Count
    shortest: bool
    seconds: Duration
    notes: Sequence[str]


class SufficiencyReport(Report, frozen=True, kw_only=True):
    """Whether servers that obey all rules keep all properties."""

    command: Literal["rules sufficient"] = "rules sufficient"
    stopped_by: str | None
    """The reason why the command stopped before all searches were complete."""
    searches: Sequence[SearchPart]


class RunPart(ReportPart, frozen=True, kw_only=True):
    """A run to a violation, in words."""

    explanation: str
    actions: Sequence[str]


class RuleNeedPart(ReportPart, frozen=True, kw_only=True):
    """Whether a property is violated without a rule."""

    id: str
    need: Need
    as_known: bool
    """Whether raft-ref rules says the same."""
    property: str | None
    """The violated property."""
    searches: Annotated[Sequence[SearchPart], Meta(min_length=1)]
    run: RunPart | None


class LivenessNeedPart(ReportPart, frozen=True, kw_only=True):
    """Whether liveness is lost without a rule of a feature."""

    id: str
    needed: bool
    """Whether the mutant has a fair cycle that breaks only this rule, and the core has none."""
    mutant: LivenessBugPart


class NecessityReport(Report, frozen=True, kw_only=True):
    """Whether each rule is needed."""

    command: Literal["rules necessary"] = "rules necessary"
    stopped_by: str | None
    """The reason why the command stopped before all searches were complete."""
    rules: Sequence[RuleNeedPart]
    liveness: Sequence[LivenessNeedPart]


class VariantNeedPart(ReportPart, frozen=True, kw_only=True):
    """Whether a variant of membership changes violates a property without a rule."""

    variant: str
    rule: str
    need: Need
    property: str | None
    """The violated property."""
    search: SearchPart
    run: RunPart | None


class MembershipReport(Report, frozen=True, kw_only=True):
    """Which variant of membership changes needs which rule."""

    command: Literal["rules membership"] = "rules membership"
    stopped_by: str | None
    """The reason why the command stopped before all searches were complete."""
    cases: Sequence[VariantNeedPart]


class DeviationsReport(Report, frozen=True, kw_only=True):
    """Whether servers with the deviations of a file keep the properties."""

    command: Literal["rules sufficient --departure"] = "rules sufficient --departure"
    verdict: DeviationVerdict
    stopped_by: str | None
    unused: Sequence[str]
    """The deviations that no explored step has used."""
    searches: Sequence[SearchPart]
    run: RunPart | None


def deviations_report(result: ExploredProfile, stopped_by: str | None) -> DeviationsReport:
    """The report of searches with weakened rules."""
    return DeviationsReport(
        verdict=result.verdict,
        stopped_by=stopped_by,
        unused=result.unused,
        searches=[_search_part(each) for each in result.explored],
        run=next(filter(None, map(_run_part, result.explored)), None),
    )


def membership_report(
    runs: Mapping[VariantCase, RuleRun], stopped_by: str | None
) -> MembershipReport:
    """The report of searches of each variant without one rule at a time."""
    cases = [
        VariantNeedPart(
            variant=str(case.variant),
            rule=case.rule.id,
            need=run.need,
            property=run.breaks,
            search=_search_part(run.explored[-1]),
            run=_run_part(run.explored[-1]),
        )
        for case, run in runs.items()
    ]
    return MembershipReport(stopped_by=stopped_by, cases=cases)


def sufficiency_report(explored: Iterable[Explored], stopped_by: str | None) -> SufficiencyReport:
    """The report of searches with all rules."""
    return SufficiencyReport(
        stopped_by=stopped_by, searches=[_search_part(each) for each in explored]
    )


def necessity_report(
    runs: Iterable[RuleRun], stopped_by: str | None, cycles: Mapping[str, LivenessBugRun]
) -> NecessityReport:
    """The report of searches without one rule at a time."""
    return NecessityReport(
        stopped_by=stopped_by,
        rules=[
            RuleNeedPart(
                id=run.rule.id,
                need=run.need,
                as_known=run.is_as_known,
                property=run.breaks,
                searches=[_search_part(each) for each in run.explored],
                run=_run_part(run.explored[-1]),
            )
            for run in runs
        ],
        liveness=[
            LivenessNeedPart(id=name, needed=run.shows_need_of(name), mutant=bug_part(run))
            for name, run in cycles.items()
        ],
    )


def _search_part(each: Explored) -> SearchPart:
    found = each.exploration
    is_shortest = found.violation is not None and found.is_shortest
    return part_from(SearchPart, found, within=each.search, shortest=is_shortest)


def _run_part(each: Explored) -> RunPart | None:
    if each.run is None or each.run.violation is None:
        return None
    return RunPart(
        explanation=each.run.violation.explanation,
        actions=[describe_action(moment.action) for moment in each.run.moments],
    )
