"""The answers of ``raft-ref prove`` and ``raft-ref prove satisfiable``.

`proof_answer` covers the proof that the rules imply the properties, and `theorem_answer` joins it
with the proof that the core obeys the rules.

A *theory* has the invariants and rules that the proof may use, and yields *obligations*: formulas
for a solver to prove. The *extended* theory adds asynchronous disks and membership changes.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from model_check.explain.advice import advice_after_stop
from model_check.output.answer import Answer, Cause, Row, RunStep, Section
from model_check.output.verdicts import AnyVerdict
from model_check.proof.core.answer import ANY_SIZE, SCOPE_TITLE, bounds_of, core_answer
from model_check.proof.core.result import CoreProof
from model_check.proof.execution import SERVERS
from model_check.proof.explanation import failure_headline, failure_rows
from model_check.proof.extended_replay import TakenAction
from model_check.proof.failure import ProofFailure
from model_check.proof.prove import ProofResult
from model_check.proof.replay import StepResult
from model_check.proof.report import SatisfiableReport
from model_check.rules.general_steps import finding_without
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.scope import BASIC_CLUSTERS, EXTENDED_ASSUMPTIONS, EXTENDED_CLUSTERS
from spec.proof.guards import GUARDS, READ_GUARDS, WITHOUT_GUARD
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.obligations import Theory
from spec.properties import FIGURE_3
from spec.rules import SAFETY_RULES


def proof_answer(
    proof: ProofResult,
    properties: tuple[str, ...],
    theory: Theory,
    extended: ExtendedTheory | None = None,
    failure: ProofFailure | None = None,
    stopped_by: str | None = None,
) -> Answer:
    """Return the answer on the proof of the rules. ``failure`` says why it fails, if it does."""
    answer = Answer(
        verdict=proof.verdict,
        headline=_headline(proof, extended, failure),
        explanation=[*failure_rows(failure)] if failure else (),
        sections=[
            Section(rows=[*_work_rows(proof)]),
            Section(title=SCOPE_TITLE, rows=[*_scope_rows(properties, extended)]),
        ],
    )
    # ``proof.findings`` has a result for each obligation and solver, and ``proof.unknown`` those
    # without a proof. No attempt is made once time is up, or a counterexample is known.
    untried = len({each.name for each in proof.unknown if each.attempts == 0})
    if failure and (failure.example or failure.run):
        causes = []
        advice = "exclude this state by an invariant, or this step by a rule"
        if failure.run:
            rule, run = failure.run
            causes = [Cause(findings=[finding_without(rule, run)])]
            advice = f"keep the rule; raft-ref rules necessary --id {rule} finds this run"
        not_tried = f"{untried} obligations, which cannot save the proof" if untried else ""
        failed = Section(rows=[*_failed_rows(proof)])
        return replace(
            answer,
            causes=causes,
            caveats=[("not tried", not_tried)],
            advice=advice,
            sections=[*answer.sections, failed],
        )
    advice = advice_after_stop(stopped_by, "try another --seed or --solver")
    if answer.is_pass:
        advice = "raft-ref prove core proves that the code obeys the rules"
    is_of_all = {*properties} == {*PROPERTY_LAYERS}
    rules = len(_assumed_rules(properties, theory, extended))
    return replace(
        answer,
        checked=f"all {len(properties)} properties" if is_of_all else ", ".join(properties),
        caveats=[
            ("assumed", f"servers obey {rules} of the {len(SAFETY_RULES)} rules of safety"),
            *(("assumed", each) for each in EXTENDED_ASSUMPTIONS if extended),
            *(("left out", each) for each in sorted(theory.without)),
            ("no time for", f"{untried} of the obligations" if untried else ""),
            *_failed_rows(proof),
        ],
        advice=advice,
    )


def _headline(
    proof: ProofResult, extended: ExtendedTheory | None, failure: ProofFailure | None
) -> str:
    if proof.verdict == "proved":
        return (
            ANY_SIZE if extended else f"{ANY_SIZE}, on synchronous disks, with a fixed membership"
        )
    if failure and (failure.example or failure.run):
        return failure_headline(failure)
    unproved = len({each.name for each in proof.unknown})
    return f"{unproved} of {proof.obligations} obligations not proved (nor refuted)"


def _assumed_rules(
    properties: tuple[str, ...], theory: Theory, extended: ExtendedTheory | None
) -> set[str]:
    unused = theory.without.union(() if "LinearizableReads" in properties else READ_GUARDS)
    return {*GUARDS, *(ADDED_GUARDS if extended else ())} - unused


def _failed_rows(proof: ProofResult) -> Iterator[Row]:
    """Yield a row for each obligation that a solver has tried in vain."""
    for each in proof.unknown:
        if each.attempts:
            yield "not proved", f"{each.name}, by {each.solver}"


def _scope_rows(properties: tuple[str, ...], extended: ExtendedTheory | None) -> Iterator[Row]:
    """Yield rows that state what is proved, of which clusters, and on which assumptions."""
    yield "properties", ", ".join(properties)
    if extended:
        yield from (("clusters", str(each)) for each in BASIC_CLUSTERS + EXTENDED_CLUSTERS)
        yield from (("assumption", each) for each in EXTENDED_ASSUMPTIONS.values())
    yield from (("not assumed", f"{rule}, since {why}") for rule, why in WITHOUT_GUARD.items())


def _work_rows(proof: ProofResult) -> Iterator[Row]:
    """Yield rows on the obligations by kind, and on the work of each solver."""
    kinds = Counter({each.name: each.kind for each in proof.findings}.values())
    shares = ", ".join(f"{number} {kind}" for kind, number in kinds.items())
    yield "obligations", f"{proof.obligations} ({shares})"
    for solver in dict.fromkeys(each.solver for each in proof.findings):
        found = [each for each in proof.findings if each.solver == solver]
        proved = [each for each in found if each.verdict == "proved"]
        retried = sum(each.attempts > 1 for each in proved)
        slowest = max(found, key=lambda each: each.seconds)
        longest = f"longest {slowest.seconds:.1f} s ({slowest.name})"
        yield solver, f"{len(proved)} proved, {retried} of them not at the first attempt; {longest}"
    yield "time", f"{proof.seconds:.1f} s"


def theorem_answer(
    core: CoreProof, rules: ProofResult, of_rules: Answer, progress: str = ""
) -> Answer:
    """Return the answer on both proofs together: that the ``core`` obeys the rules, and that the
    ``rules`` imply the properties. ``of_rules`` is the answer on the second."""
    of_core = core_answer(core, progress)
    rules_section = of_rules.as_section("all servers that obey the rules")
    sections = [*of_core.sections, rules_section] if rules.findings else of_core.sections
    if core.verdict != "proved":
        return replace(of_core, sections=sections)
    if rules.findings and rules.verdict == "proved":
        has_all = {each.about for each in rules.findings} >= {*FIGURE_3}
        which = "of Figure 3" if has_all else "below"
        return replace(
            of_core,
            headline=f"{core.subject.title} keeps the properties {which}, {bounds_of(core)}",
            checked=f"{of_rules.checked}; {of_core.checked}",
            sections=sections,
        )
    no_time = "the core obeys the rules, but there was no time to prove these"
    return replace(
        of_rules,
        verdict="unknown",
        headline=of_rules.headline if rules.findings else no_time,
        caveats=[("progress", progress), *of_rules.caveats],
        sections=[*of_rules.sections, core_answer(core).as_section("the core alone")],
    )


# --- raft-ref prove satisfiable ------------------------------------------------------------------


def satisfiable_answer(
    report: SatisfiableReport,
    run: Sequence[StepResult],
    extended_runs: Mapping[str, Sequence[TakenAction]],
) -> Answer:
    """Return the answer on the hypotheses of the proof. ``run`` is the sample run of the basic
    proof. ``extended_runs`` has those of the extended proof, by when their changes take effect."""
    verdict: AnyVerdict = "passed" if report.verdict == "satisfiable" else "unknown"
    actions = Section(
        title="each action, in a small world in which all invariants hold (z3):",
        rows=[
            (name, "possible" if is_possible else "not found to be possible")
            for name, is_possible in report.actions.items()
        ],
    )
    sections = [actions, *(_extended_section(*each) for each in extended_runs.items())]
    return Answer(
        verdict=verdict,
        headline=_satisfiable_headline(report),
        sections=[*sections, _run_section(run)] if run else sections,
    )


def _satisfiable_headline(report: SatisfiableReport) -> str:
    """Return what a pass has shown, or the first reason against it."""
    if report.verdict == "satisfiable":
        return "the hypotheses of the proof do not contradict each other"
    for step in (*report.extended_run, *report.run):
        failed = [*step.refused, *step.broken]
        if failed:
            return f"a sample run does not satisfy {', '.join(failed)}"
    if report.stopped_by is not None:
        return f"stopped by {report.stopped_by}"
    actions = *report.actions.items(), *report.extended_actions.items()
    missing = ", ".join(name for name, is_possible in actions if not is_possible)
    return f"these actions were not found to be possible: {missing}"


def _extended_section(when: str, run: Sequence[TakenAction]) -> Section:
    """Return how many actions of the extended proof a run takes, and each formula that fails."""
    kinds = len({each.action for each in run})
    rows = [
        ("it takes", f"{kinds} of the {len(EXTENDED_ACTIONS)} actions, {len(run)} times in all")
    ]
    for each in run:
        failed = ", ".join(each.refused + each.broken)
        rows.append(("but", f"{each}, but these do not hold: {failed}" if failed else ""))
    title = f"the extended proof, on a run with asynchronous disks and changes on {when}:"
    return Section(title=title, rows=rows)


def _run_section(run: Sequence[StepResult]) -> Section:
    """Return the actions of a run, marked where a formula does not hold."""
    steps = []
    for number, step in enumerate(run, start=1):
        faults = []
        if step.refused:
            faults.append(f"but these hypotheses do not hold: {', '.join(step.refused)}")
        if step.broken:
            faults.append(f"after which these invariants do not hold: {', '.join(step.broken)}")
        steps.append(RunStep(str(number), str(step), mark="; ".join(faults)))
    committed = ", ".join(f"S{each} {run[-1].committed(each)}" for each in sorted(SERVERS))
    return Section(
        title="a run with commits, a snapshot and a read, with every hypothesis evaluated at each "
        "action, and every invariant after it:",
        steps=[*steps, RunStep("", f"committed entries in the end: {committed}")],
    )
