"""The rules, and the results of searches about them, as text: ``raft-ref rules``."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from rich.table import Table

from model_check.explain.statements import describe_exercised
from model_check.liveness.mutants import NEEDED_FOR_LIVENESS, LivenessBugRun
from model_check.liveness.text import compared_with_core
from model_check.raft.mutants.catalogue import breaking, name_of
from model_check.rules.membership import CASES, VARIANTS, VariantCase
from model_check.rules.necessity import NECESSITY, Explored, RuleRun
from model_check.stepped.describe import describe_action, describe_output
from model_check.stepped.state_changes import changes
from spec.monitor.profiles import PROFILES
from spec.most_general.reads import is_chosen
from spec.rule_forms import Rule


def rules_table(chosen: Iterable[Rule]) -> Table:
    """A row for each rule."""
    about = ("rule", "statement", "cites", "obeyed by", "can be broken once")
    found = ("mutants that break it first", "what breaks without it")
    table = Table(*about, *found, show_lines=True)
    for rule in chosen:
        mutants = ", ".join(breaking(rule))
        where, need = name_of(rule.implemented_by), describe_need(rule)
        needs = describe_exercised(rule)
        table.add_row(rule.id, rule.statement, rule.citation, where, needs, mutants, need)
    return table


def profiles_table() -> Table:
    """A row for each deviation of each built-in profile."""
    columns = ("profile", "membership", "deviation", "from the rule", "what is tolerated, and why")
    table = Table(*columns, show_lines=True)
    for profile in PROFILES.values():
        variant = ["any"] if profile.membership is None else sorted(profile.membership) or ["fixed"]
        about = profile.name, ", ".join(variant)
        for each in profile.deviations:
            table.add_row(*about, each.id, each.rule.id, each.statement)
        if not profile.deviations:
            table.add_row(*about, "none", "", "")
    return table


def sufficiency_table(explored: Iterable[Explored]) -> Table:
    """A row for each search."""
    columns = ("verdict", "states", "orbits", "depth", "seconds")
    table = Table("the most general server, within", *columns)
    for each in explored:
        found = each.exploration
        figures = (f"{found.states:,}", f"{found.orbits:,}", str(found.depth))
        table.add_row(str(each.search), found.verdict, *figures, f"{found.seconds:.1f}")
    return table


def necessity_table(runs: Iterable[RuleRun]) -> Table:
    """A row for each rule taken away."""
    table = Table("without", "need", "breaks", "steps", "within", "states", "seconds")
    for run in runs:
        found = [each.exploration for each in run.explored]
        table.add_row(
            run.rule.id,
            run.need,
            run.breaks or "",
            _steps_of(run),
            "; and ".join(str(each.search) for each in run.explored),
            f"{sum(each.states for each in found):,}",
            f"{sum(each.seconds for each in found):.1f}",
        )
    return table


def _steps_of(run: RuleRun) -> str:
    """The length of the run to the violation."""
    if run.breaks is None:
        return ""
    found = run.explored[-1].exploration
    return f"{'' if found.is_shortest else '≤ '}{found.depth}"


def run_lines(found: Explored, title: str) -> Iterator[str]:
    """The run to a violation: each action, and how it changes the server."""
    if found.run is None or found.run.violation is None:
        return
    yield f"\n{title}\n"
    for number, moment in enumerate(found.run.moments, start=1):
        assert moment.before is not None
        assert moment.outcome is not None
        # Other outputs follow from the state, and are too many to list.
        chosen = map(describe_output, filter(is_chosen, moment.outcome.outputs))
        made = "; ".join([*changes(moment.before, moment.outcome.state), *chosen])
        yield f"{number:4}  {describe_action(moment.action)}: {made or 'no visible change'}"
    yield f"\n{found.run.violation.property}: {found.run.violation.explanation}"


def describe_need(rule: Rule) -> str:
    """The known result of ``raft-ref rules necessary``, for a rule of any kind."""
    if rule.group == "timer":
        return "serves liveness; no search shows its need"
    if rule.id not in NEEDED_FOR_LIVENESS:
        return str(NECESSITY[rule.id])
    return f"needed for liveness: {NEEDED_FOR_LIVENESS[rule.id].expected}"


def needs_table(runs: Iterable[tuple[str, LivenessBugRun]]) -> Table:
    """A row for each rule."""
    table = Table("without", "need", "mutant", "core", "rules broken", "features", "environment")
    for rule_id, run in runs:
        need = "needed for liveness" if run.shows_need_of(rule_id) else "not shown"
        table.add_row(rule_id, need, *compared_with_core(run))
    return table


def variants_table(runs: Mapping[VariantCase, RuleRun]) -> Table:
    """A row for each rule of membership, and a column for each variant of the protocol."""
    table = Table("rule", *map(str, VARIANTS), show_lines=True)
    for row in variant_rows(runs):
        table.add_row(*row)
    return table


def variant_rows(runs: Mapping[VariantCase, RuleRun]) -> Iterator[list[str]]:
    """The rows of the table: the implementations of each variant, then one for each rule."""
    yield ["used by", *(variant.used_by for variant in VARIANTS)]
    for rule in dict.fromkeys(case.rule for case in runs):
        yield [rule.id, *(_cell(VariantCase(variant, rule), runs) for variant in VARIANTS)]


def _cell(case: VariantCase, runs: Mapping[VariantCase, RuleRun]) -> str:
    if case not in runs:
        return "not searched" if case in CASES else "does not apply"
    run = runs[case]
    if run.need == "needed":
        return f"needed: {run.breaks} breaks in ≤ {run.explored[-1].exploration.depth} steps"
    return "redundant within bounds" if run.need == "redundant" else run.need
