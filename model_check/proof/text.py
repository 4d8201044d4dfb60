"""The results of the proof as text: ``raft-ref prove``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from textwrap import wrap

from model_check.explain.advice import advice_after_stop
from model_check.explain.statements import without_guard
from model_check.present.text.answer import ShortAnswer
from model_check.proof.execution import SERVERS
from model_check.proof.explanation import failure_headline, failure_rows, run_cause
from model_check.proof.extended_replay import TakenAction
from model_check.proof.failure import ProofFailure
from model_check.proof.prove import ProofResult
from model_check.proof.replay import StepResult
from model_check.proof.report import SatisfiableReport
from model_check.proof.solvers import SolverName
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.scope import BASIC_CLUSTERS, EXTENDED_ASSUMPTIONS, EXTENDED_CLUSTERS
from spec.proof.guards import GUARDS, READ_GUARDS, WITHOUT_GUARD
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.obligations import Theory
from spec.rules import SAFETY_RULES


def proof_lines(
    proof: ProofResult,
    properties: tuple[str, ...],
    solvers: tuple[SolverName, ...],
    theory: Theory,
    extended: ExtendedTheory | None = None,
    failure: ProofFailure | None = None,
) -> Iterator[str]:
    """The verdict, its assumptions, and the work of each solver."""
    if proof.verdict == "proved":
        bounds = "proved: for any number of servers, terms and log length"
        yield bounds if extended else f"{bounds}, on synchronous disks, with a fixed membership"
    elif failure and (failure.example or failure.run):
        yield f"unknown: {failure_headline(failure)}"
    else:
        count = len({each.name for each in proof.unknown})
        yield f"unknown: {count} of {proof.obligations} obligations not proved (nor refuted)"
    rows = [*(failure_rows(failure) if failure else ()), _untried(proof, failure)]
    yield from (f"  {label:<12} {text}" for label, text in rows if text)
    yield f"  properties   {', '.join(properties)}"
    assumed = _assumed_rules(properties, theory, extended)
    yield f"  rules        {len(assumed)} of {len(SAFETY_RULES)} are assumed"
    if extended:
        yield from _listed("clusters", map(str, BASIC_CLUSTERS + EXTENDED_CLUSTERS))
        yield from _listed("assumed, too", EXTENDED_ASSUMPTIONS.values())
    yield from _work_lines(proof, solvers)
    yield f"  time         {proof.seconds:.1f} s"
    failed = [each for each in proof.unknown if each.attempts]
    for each in failed[:10]:
        yield f"  not proved   {each.name}, by {each.solver}"
    if len(failed) > 10:
        yield f"               and {len(failed) - 10} more"
    yield from without_guard(WITHOUT_GUARD)
    if failure and failure.run:
        yield f"\n{(cause := run_cause(*failure.run)).title}"
        yield from (f"{it.place:>4}  {it.text}  {it.mark}".rstrip() for it in cause.steps)


def _untried(proof: ProofResult, failure: ProofFailure | None) -> tuple[str, str]:
    """The row on the obligations that no solver was asked for; its text is empty without any."""
    count = len({each.name for each in proof.unknown if each.attempts == 0})
    if failure and (failure.example or failure.run):
        return "not tried", f"{count} obligations, which cannot save the proof" * bool(count)
    return "no time for", f"{count} of the obligations" * bool(count)


def _assumed_rules(
    properties: tuple[str, ...], theory: Theory, extended: ExtendedTheory | None
) -> set[str]:
    unused = theory.without.union(() if "LinearizableReads" in properties else READ_GUARDS)
    return {*GUARDS, *(ADDED_GUARDS if extended else ())} - unused


def proof_answer(
    proof: ProofResult,
    properties: tuple[str, ...],
    theory: Theory,
    extended: ExtendedTheory | None,
    failure: ProofFailure | None,
    stopped_by: str | None,
) -> ShortAnswer:
    """The default answer on the proof of the rules."""
    is_pass, rules = proof.verdict == "proved", len(_assumed_rules(properties, theory, extended))
    is_all = {*properties} == {*PROPERTY_LAYERS}
    failed = {each.name for each in proof.unknown if each.attempts}
    advice = advice_after_stop(stopped_by, "try another --seed or --solver")
    answer = ShortAnswer(
        headline=next(proof_lines(proof, properties, (), theory, extended, failure)),
        is_pass=is_pass,
        explanation=[*failure_rows(failure)] if failure else (),
        checked=f"all {len(properties)} properties" if is_all else ", ".join(properties),
        caveats=[
            ("assumed", f"servers obey {rules} of the {len(SAFETY_RULES)} rules of safety"),
            *(("assumed", each) for each in EXTENDED_ASSUMPTIONS if extended),
            *(("left out", each) for each in sorted(theory.without)),
            _untried(proof, failure),
            *(("not proved", each, "an obligation") for each in sorted(failed)),
        ],
        is_abridged=True,
        advice="raft-ref prove core proves that the code obeys the rules" if is_pass else advice,
    )
    if not (failure and (failure.example or failure.run)):
        return answer
    causes, advice = [], "exclude this state by an invariant, or this step by a rule"
    if failure.run:
        causes = [run_cause(*failure.run)]
        advice = f"keep the rule; raft-ref rules necessary --id {failure.run[0]} finds this run"
    caveats = [_untried(proof, failure)]
    return replace(answer, causes=causes, checked="", caveats=caveats, advice=advice)


def _work_lines(proof: ProofResult, solvers: tuple[SolverName, ...]) -> Iterator[str]:
    """The obligations by kind, and the work of each solver."""
    kinds = Counter(each.kind for each in proof.findings if each.solver == solvers[0])
    shares = ", ".join(f"{count} {kind}" for kind, count in kinds.items())
    yield f"  obligations  {proof.obligations} ({shares})"
    for solver in solvers:
        found = [each for each in proof.findings if each.solver == solver]
        proved = [each for each in found if each.verdict == "proved"]
        retried = sum(each.attempts > 1 for each in proved)
        slowest = max(found, key=lambda each: each.seconds)
        yield (
            f"  {solver:<12} {len(proved)} proved, {retried} of them not at the first attempt; "
            f"longest {slowest.seconds:.1f} s ({slowest.name})"
        )


def _listed(heading: str, items: Iterable[str]) -> Iterator[str]:
    for number, item in enumerate(items):
        yield from wrap(
            item,
            width=100,
            initial_indent=f"  {'' if number else heading:<12} - ",
            subsequent_indent=" " * 17,
        )


def satisfiable_headline(report: SatisfiableReport) -> str:
    """The verdict of ``raft-ref prove satisfiable``, with the first reason against a pass."""
    if report.verdict == "satisfiable":
        return "passed: the hypotheses of the proof do not contradict each other"
    for step in (*report.extended_run, *report.run):
        if failed := [*step.refused, *step.broken]:
            return f"unknown: a sample run does not satisfy {', '.join(failed)}"
    if report.stopped_by is not None:
        return f"unknown: stopped by {report.stopped_by}"
    actions = *report.actions.items(), *report.extended_actions.items()
    missing = ", ".join(name for name, is_possible in actions if not is_possible)
    return f"unknown: these actions were not found to be possible: {missing}"


def extended_run_lines(run: Sequence[TakenAction]) -> Iterator[str]:
    """How many actions of the extended proof a run takes, and each formula that does not hold."""
    kinds = len({each.action for each in run})
    yield f"  it takes {kinds} of the {len(EXTENDED_ACTIONS)} actions, {len(run)} times in all"
    for each in run:
        if each.refused or each.broken:
            yield f"  {each}, but these do not hold: {', '.join(each.refused + each.broken)}"


def describe_step(number: int, step: StepResult) -> str:
    """An action of the execution, and each formula that does not hold at it."""
    lines = [f"  {number:>2}  {step}"]
    if step.refused:
        lines.append(f"      but these hypotheses do not hold: {', '.join(step.refused)}")
    if step.broken:
        lines.append(f"      after which these invariants do not hold: {', '.join(step.broken)}")
    return "\n".join(lines)


def describe_end(step: StepResult) -> str:
    """A line with each server's committed entries after the last action."""
    committed = ", ".join(f"S{each} {step.committed(each)}" for each in sorted(SERVERS))
    return f"  committed entries in the end: {committed}"
