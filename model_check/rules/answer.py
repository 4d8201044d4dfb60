"""The answers of ``raft-ref rules sufficient``, ``rules necessary`` and ``rules membership``.

They explore the *most general server*, which does anything that the rules allow. The rules are
*sufficient* if it then keeps all properties. A rule is *needed* if a property breaks without it.
Each answer has a table with a row for each search.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from model_check.explain.exploration import describe_length
from model_check.liveness.mutants import LivenessBugRun
from model_check.liveness.study_answers import (
    COMMON_ASSUMPTIONS,
    COMPARISON_HEADER,
    compared_with_core,
    study_sections,
)
from model_check.output.answer import Answer, Cause, Row, Section, Table
from model_check.output.expected_results import expected_results_answer, stop_row
from model_check.rules.deviations import ExploredProfile
from model_check.rules.general_steps import general_finding
from model_check.rules.membership import CASES, VARIANTS, VariantCase
from model_check.rules.necessity import SUFFICIENT, Explored, RuleRun


def sufficiency_answer(explored: Sequence[Explored], stopped_by: str | None) -> Answer:
    """Return whether all rules together keep the properties."""
    verdicts = [each.exploration.verdict for each in explored]
    return expected_results_answer(
        "the rules imply the properties within these bounds",
        unexpected=[str(it.search) for it in explored if it.exploration.verdict == "violated"],
        is_unfinished=bool(stopped_by) or "inconclusive" in verdicts,
        caveats=[stop_row(stopped_by, len(explored), len(SUFFICIENT), "searches")],
        sections=[Section(table=sufficiency_table(explored))],
    )


def deviations_answer(
    result: ExploredProfile, path: Path, stopped_by: str | None, lock: Path | None
) -> Answer:
    """Return whether the rules keep the properties with the deviations in the file ``path``.
    ``lock`` is the lock file that was written, if any."""
    if not result.profile.safety_deviations:
        headline = f"no deviation concerns safety, so {path} needs no search or lock"
        return Answer(verdict="holds", headline=headline)
    match result.verdict:
        case "holds":
            wrote = f"; wrote {lock}" if lock else ""
            headline = f"the deviations keep the properties within these scopes{wrote}"
        case "violated":
            headline = "the deviations allow a run that violates a property"
        case _ if stopped_by:
            headline = f"stopped by {stopped_by}"
        case _:
            headline = f"no explored step uses {', '.join(result.unused)}"
    runs = [each.run for each in result.explored if each.run and each.run.violation]
    return Answer(
        verdict=result.verdict,
        headline=headline,
        causes=[Cause(findings=[general_finding(f"with {path}", run, {})]) for run in runs],
        sections=[Section(table=sufficiency_table(result.explored))],
    )


def sufficiency_table(explored: Iterable[Explored]) -> Table:
    """A row for each search."""
    header = "the most general server, within", "verdict", "states", "orbits", "depth", "seconds"
    rows = []
    for each in explored:
        found = each.exploration
        figures = f"{found.states:,}", f"{found.orbits:,}", str(found.depth)
        rows.append((str(each.search), found.verdict, *figures, f"{found.seconds:.1f}"))
    return Table(header, rows)


def necessity_answer(
    runs: Sequence[RuleRun],
    cycles: Mapping[str, LivenessBugRun],
    planned: int,
    stopped_by: str | None,
    *,
    shows_runs: bool,
) -> Answer:
    """Return whether leaving out each of the ``planned`` rules has its known effect.

    ``runs`` has the searches without a rule of safety. ``cycles`` has, by the id of each rule that
    serves liveness, the check of a mutant which breaks it.
    """
    surprises: dict[str, str] = {run.rule.id: run.need for run in runs if not run.is_as_known}
    surprises |= {name: run.verdict for name, run in cycles.items() if not run.shows_need_of(name)}
    sections = [Section(table=necessity_table(runs))] if runs else []
    if shows_runs:
        sections += _run_sections(runs)
    if cycles:
        cells = [run.cell for run in cycles.values()] if shows_runs else []
        sections += study_sections(_needs_table(cycles), cells)
    caveats: list[Row] = [*COMMON_ASSUMPTIONS] if cycles else []
    return expected_results_answer(
        "leaving out each rule has its expected effect",
        unexpected=[name for name, need in surprises.items() if need != "inconclusive"],
        is_unfinished=bool(surprises or stopped_by),
        caveats=[*caveats, stop_row(stopped_by, len(runs) + len(cycles), planned, "rules")],
        sections=sections,
    )


def necessity_table(runs: Iterable[RuleRun]) -> Table:
    """A row for each rule taken away."""
    rows = [
        (
            run.rule.id,
            run.need,
            run.breaks or "",
            describe_length(run.explored[-1].exploration),
            "; and ".join(str(each.search) for each in run.explored),
            f"{sum(each.exploration.states for each in run.explored):,}",
            f"{sum(each.exploration.seconds for each in run.explored):.1f}",
        )
        for run in runs
    ]
    return Table(("without", "need", "breaks", "steps", "within", "states", "seconds"), rows)


def _run_sections(runs: Iterable[RuleRun]) -> Iterator[Section]:
    """Yield the run to a violation without each rule that has one."""
    for run in runs:
        found = run.explored[-1].run
        if found is not None and found.violation is not None:
            finding = general_finding(f"without {run.rule.id}", found, {})
            rows = [("rule", run.rule.statement)]
            yield Section(title=finding.title, rows=rows, steps=finding.steps)


def _needs_table(cycles: Mapping[str, LivenessBugRun]) -> Table:
    rows = []
    for rule, run in cycles.items():
        need = "needed for liveness" if run.shows_need_of(rule) else "not shown"
        rows.append((rule, need, *compared_with_core(run)))
    return Table(("without", "need", *COMPARISON_HEADER), rows)


def membership_answer(
    runs: Mapping[VariantCase, RuleRun], planned: int, stopped_by: str | None
) -> Answer:
    """Return whether each variant of membership changes needs the rules that it is known to need.
    ``planned`` counts the searches that were asked for."""
    decided = {case: run.need for case, run in runs.items() if run.need != "inconclusive"}
    bounds = [
        ("bounds", f"{case}: nothing breaks within {run.explored[-1].search}")
        for case, run in runs.items()
        if run.need == "redundant"
    ]
    return expected_results_answer(
        "leaving out each rule has its expected effect in each variant",
        unexpected=[
            str(case) for case, need in decided.items() if (need == "needed") != case.is_needed
        ],
        is_unfinished=len(decided) != planned,
        caveats=[*bounds, stop_row(stopped_by, len(runs), planned, "searches")],
        sections=[Section(table=Table(("rule", *map(str, VARIANTS)), [*variant_rows(runs)]))],
    )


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
