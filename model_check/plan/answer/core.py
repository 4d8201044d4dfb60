"""The `Answer` of ``raft-ref check`` when it runs the plan on a core.

A *core* is a Raft that is a pure Python step function. Without bounds, ``check`` runs the *plan*, a
fixed list of searches, on it. `core_plan_answer` turns the result into the value from which the
text, JUnit and the page are written. It has a *cause* for each presumed bug.
"""

from collections.abc import Iterator
from dataclasses import replace

from model_check.core_check.answer import (
    core_finding,
    explain_run,
    located,
    own_properties_caveat,
    own_rules_caveat,
    stored_caveat,
    variant_bound_caveat,
)
from model_check.explain.advice import advice_after_stop
from model_check.explain.allowed import allowed_by_rule, allowed_caveat
from model_check.explain.bounds import NETWORK_FAULTS, describe_bounds
from model_check.explain.causes import ExplainedRun, harmful_rules
from model_check.explain.notes import note_rows, notes_section
from model_check.findings.grouping import ViolationGroup
from model_check.findings.stall import PROGRESS
from model_check.kernel.explore import Verdict
from model_check.output.answer import Answer, Cause, Row, Section
from model_check.output.rows import count
from model_check.output.verdicts import Status
from model_check.plan.answer.figures import work_rows
from model_check.plan.answer.notes import plan_notes
from model_check.plan.answer.words import (
    advice_after_pass,
    consequence_row,
    describe_effort,
    limit_caveats,
    reason_without_findings,
    search_cases,
    tolerance_headline,
)
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.plan.results import SearchFinding
from model_check.plan.subject import Subject
from model_check.plan.verdict import PlanResult
from model_check.raft.check import CheckResult

CORE_VERDICTS: dict[str, Verdict] = {
    "passed": "holds",
    "failed": "violated",
    "inconclusive": "inconclusive",
}
"""The verdict of ``check`` for each outcome of the plan."""


def core_plan_answer(result: PlanResult[CheckResult], name: str) -> Answer:
    """Return the answer on the core that is called ``name``."""
    subject = result.subject
    verdict = CORE_VERDICTS[result.outcome]
    notes = [*plan_notes(result)]
    turned_off = sorted(ALL_FEATURES - subject.features) if verdict == "holds" else ()
    scope = ", ".join([f"{name}: --depth {result.depth}", *_narrowing(subject)])
    rows = [("features", ", ".join(sorted(subject.features))), *work_rows(result)]
    answer = Answer(
        verdict=verdict,
        headline=reason_without_findings(result),
        subject=name,
        checked=scope + describe_effort(result),
        caveats=[
            *_variant_caveats(subject),
            *limit_caveats(result),
            *(("turned off", feature) for feature in turned_off),
            allowed_caveat(subject.profile),
            *note_rows(notes, allowed_by_rule(subject.profile)),
        ],
        advice=_advice(result),
        sections=[Section(rows=rows), notes_section(notes)],
        searches=search_cases(result),
    )
    if not result.causes:
        return answer
    answer = replace(answer, causes=[_cause(result, group) for group in result.causes])
    if not result.is_tolerated:
        worst = result.causes[0]
        return replace(answer, headline=_explained(result, worst, worst.worst).headline)
    why_incomplete = result.why_worse_may_be_missed
    status: Status = "inconclusive" if why_incomplete else "passed"
    headline = tolerance_headline(result.causes, why_incomplete)
    return replace(answer, verdict=status, headline=headline)


def _cause(
    result: PlanResult[CheckResult], group: ViolationGroup[SearchFinding[CheckResult]]
) -> Cause:
    """Return the findings of ``group``, each with the report that replays it."""
    findings = []
    runs = [_explained(result, group, found) for found in group.findings]
    for place, (found, explained) in enumerate(zip(group.findings, runs, strict=True), start=1):
        file = f"{group.number}.json" if place == 1 else f"{group.number}.{place}.json"
        finding = core_finding(found.counterexample, explained, file)
        details = [*finding.details, ("bounds", describe_bounds(found.counterexample.setup))]
        if place == 1:
            details.append(consequence_row(group))
        findings.append(replace(finding, details=details))
    cause = Cause(findings=findings, fails=group.fails)
    return located(cause, group.worst.counterexample.setup, runs[0], group.number)


def _explained(
    result: PlanResult[CheckResult],
    group: ViolationGroup[SearchFinding[CheckResult]],
    found: SearchFinding[CheckResult],
) -> ExplainedRun:
    checked = found.counterexample
    assert checked.counterexample is not None
    harmful = harmful_rules(result.consequences)
    return explain_run(checked.setup, checked.counterexample, group.consequence, harmful)


def _advice(result: PlanResult[CheckResult]) -> str:
    if result.outcome == "passed":
        if isinstance(subject := result.subject, CoreSubject) and subject.additions.stored:
            return advice_after_pass(result)  # no proof takes such a variant
        return f"raft-ref prove proves safety without bounds; {advice_after_pass(result)}"
    if result.outcome == "inconclusive":
        return advice_after_stop(result.stopped_by, "the details list what no run reached")
    return ""


def _variant_caveats(subject: Subject[CheckResult]) -> Iterator[Row]:
    if isinstance(subject, CoreSubject):
        setup = replace(subject.space, core=subject.core, mutant=subject.mutant)
        own = setup.additions.properties.values()
        yield own_properties_caveat(each for each in own if each.name not in setup.ignored)
        yield own_rules_caveat(setup)
        yield variant_bound_caveat(setup)
        yield stored_caveat(setup)
        if PROGRESS in setup.ignored:
            yield "not checked", "progress, which your variant gives up"


def _narrowing(subject: Subject[CheckResult]) -> Iterator[str]:
    """Yield the ways in which the user has narrowed the plan of ``check``."""
    if isinstance(subject, CoreSubject) and len(subject.sizes) > 1:
        yield f"only {' or '.join(map(str, subject.sizes))} servers"
    elif subject.fixed_servers:
        yield f"only {count(subject.fixed_servers, 'server')}"
    if subject.network != "replayable":
        yield NETWORK_FAULTS[subject.network]
    if isinstance(subject, CoreSubject) and subject.space.ignored - {PROGRESS}:
        yield "only the chosen properties and rules"
