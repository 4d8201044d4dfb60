"""The `Answer` of ``raft-ref check`` on one exploration, and that of ``raft-ref check replay``.

An *exploration* visits all states of a cluster within some bounds. Its servers run a *core*, a Raft
that is a pure Python step function. The `Answer` is the value from which the text and the page are
written.

Without bounds, ``check`` runs a *plan* of many searches, which tells its findings in the same way,
with `explain_run`, `core_finding` and `located`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import cast

from model_check.core_check.report import ReplayVerdict, SavedReport, report
from model_check.explain.advice import advice_after_stop
from model_check.explain.allowed import allowed_caveat
from model_check.explain.bounds import bounds_caveat
from model_check.explain.causes import ExplainedRun
from model_check.explain.deviations import notes_on_deviations
from model_check.explain.exploration import (
    describe_engine,
    describe_figures,
    describe_stop,
    notes_on_limits,
    reached_rows,
    warnings,
)
from model_check.explain.locations import with_location
from model_check.explain.notes import Note, note_rows, notes_section
from model_check.explain.statements import why_unreproduced
from model_check.findings.consequence import Consequence
from model_check.locating.core_evidence import location_of_run, with_traceback
from model_check.output.answer import Answer, Cause, Finding, Replay, Row, Section
from model_check.output.report import as_json
from model_check.output.rows import count
from model_check.raft.check import CheckResult, RaftReplay, Setup
from model_check.raft.own_core import mutant_named
from model_check.raft.own_properties import OwnProperty, place_of
from model_check.raft.vacuity import unreached
from model_check.simulator.consequences.dependence import blamed_in_core
from raft_ref.support.text import listed
from spec.milestones import DESCRIPTIONS
from spec.monitor.profiles import profile_named

PAPER_NAMES = {
    "ElectionSafety": "Election Safety",
    "LeaderAppendOnly": "Leader Append-Only",
    "LogMatching": "Log Matching",
    "LeaderCompleteness": "Leader Completeness",
    "StateMachineSafety": "State Machine Safety",
}
"""The names that the properties of Figure 3 have in the paper."""
MOST_MILESTONES = 2
"""The milestones that a caveat names for each option with which a run would reach them."""


def check_answer(result: CheckResult) -> Answer:
    """Return the answer on one exploration: the verdict, the bounds, and any counterexample."""
    setup = result.setup
    found = result.exploration
    name = core_name(setup.core, setup.mutant)
    notes = [*_notes(result)]
    answer = Answer(
        verdict=found.verdict,
        headline=_reason_without_violation(result),
        subject=name,
        checked=f"{name} in {found.states:,} states",
        caveats=[
            ("properties", _describe_checks(setup)),
            own_properties_caveat(setup.own_properties),
            *[own_rules_caveat(setup)] * setup.rules,
            bounds_caveat(setup),
            variant_bound_caveat(setup),
            stored_caveat(setup),
            allowed_caveat(profile_named(setup.profile)),
            *note_rows(notes),
        ],
        advice=_advice(result),
        sections=[Section(rows=[*_rows_on_work(result)]), notes_section(notes)],
    )
    if result.counterexample is None:
        return answer
    explained = explain_run(setup, result.counterexample)
    cause = Cause(findings=[core_finding(result, explained, "1.json")])
    return replace(answer, headline=explained.headline, causes=[located(cause, setup, explained)])


def replay_answer(saved: SavedReport, run: RaftReplay, verdict: ReplayVerdict) -> Answer:
    """Return the answer on ``run``, which has replayed the counterexample of a ``saved`` report."""
    setup = saved.setup
    violated = saved.violation.property
    if run.violation is not None:
        is_other = run.violation.property != violated
        note = f"the run was saved for another violation, {violated}" if is_other else ""
        return replace(violating_run_answer(setup, run), caveats=[("note", note)])
    reason = f"it takes all {len(run.moments)} steps"
    if run.not_enabled is not None:
        reason = why_unreproduced(run)
    answer = Answer(
        verdict="not reproduced",
        headline=f"the run does not violate {violated}: {reason}",
        checked=f"{setup.named_core}: the run that was saved for {violated}",
        advice="the bug may be fixed; raft-ref check searches other runs",
    )
    if verdict == "inconclusive":
        advice = "the saved run no longer fits; search again with raft-ref check"
        return replace(answer, verdict=verdict, headline=reason, advice=advice)
    return answer


def violating_run_answer(setup: Setup, run: RaftReplay) -> Answer:
    """Return the answer on one ``run`` that ends in a violation."""
    explained = explain_run(setup, run)
    return Answer(
        verdict="violated",
        headline=explained.headline,
        causes=[located(Cause(findings=[explained.finding()]), setup, explained)],
        checked=f"{setup.named_core}: one run",
    )


def own_properties_caveat(properties: Iterable[OwnProperty]) -> Row:
    """Return the row that says which of the checked properties are the user's."""
    named = (
        each.function.__name__
        + (f" in place of {PAPER_NAMES.get(each.name, each.name)}" if each.replaces else "")
        for each in properties
    )
    return "your own", ", ".join(named)


def own_rules_caveat(setup: Setup) -> Row:
    """Return the row that names the rules which the variant replaces."""
    return "your rules", setup.additions.stated.names


def variant_bound_caveat(setup: Setup) -> Row:
    """Return the row that names the variant's own bound, if it has one."""
    bound = setup.additions.variant.bound
    return "your bound", f"explorations stay within the bound at {place_of(bound)}" if bound else ""


def stored_caveat(setup: Setup) -> Row:
    """Return the row that says so if the variant's servers store only parts of entries."""
    if (stored := setup.additions.variant.stored) is None:
        return "stored", ""
    return "stored", f"servers keep what {place_of(stored)} says; runs show their entries whole"


def core_name(core: str | None, mutant: str | None) -> str:
    """Return the name of the code that was checked, given ``--core`` and ``--mutant``."""
    return core or (f"the core with {mutant}" if mutant else "the reference core")


def explain_run(
    setup: Setup,
    run: RaftReplay,
    consequence: Consequence | None = None,
    harmful: frozenset[str] = frozenset(),
) -> ExplainedRun:
    """Check each step of ``run`` against the rules, and return the run with the step to blame.

    The ``harmful`` rules have led to a consequence in some run of this check, so the answer never
    calls them minor.
    """
    blamed = blamed_in_core(setup, run, consequence.rules if consequence else None)
    return ExplainedRun(with_traceback(setup, run), blamed, consequence, harmful)


def located(cause: Cause, setup: Setup, explained: ExplainedRun, number: int = 1) -> Cause:
    """Return the ``cause`` of this number with the places that its ``explained`` run points to."""
    run = cast(RaftReplay, explained.run)
    return with_location(cause, location_of_run(setup, run, explained.breach, number))


def core_finding(result: CheckResult, explained: ExplainedRun, file: str) -> Finding:
    """Return the ``explained`` counterexample of ``result``, with a report to save as ``file``."""
    replay = Replay(
        command=("raft-ref", "check", "replay", file),
        file=file,
        content=as_json(report(result)),
        explore=("raft-ref", "explore", "--replay", file),
    )
    return replace(explained.finding(), replay=replay)


def _reason_without_violation(result: CheckResult) -> str:
    found = result.exploration
    if found.stopped_by is not None:
        return describe_stop(found)
    if found.verdict == "inconclusive":
        return "no property is violated within the bounds, but see the note"
    return "everything within the bounds was explored, and no property is violated"


def _advice(result: CheckResult) -> str:
    found = result.exploration
    if found.verdict == "holds":
        # Without bounds, the check of the reference also turns on extensions, such as snapshots.
        features = "" if result.setup.core else ", with all features"
        return f"raft-ref check without bounds tries longer runs{features}"
    if found.verdict == "inconclusive" and found.stopped_by:
        finish = advice_after_stop(found.stopped_by, "let it explore every state")
        return f"{finish}, or choose smaller bounds"
    return ""


def _describe_checks(setup: Setup) -> str:
    """Return what each state was checked for: the properties of Figure 3 by their names there, and
    the number of the others."""
    names = [it for it in setup.applicable_properties if it not in setup.additions.properties]
    named = [name for name in names if name in PAPER_NAMES or len(names) <= 2]
    parts = [PAPER_NAMES.get(name, name) for name in named]
    others = len(names) - len(named)
    if others:
        parts.append(f"{others} more" if named else count(others, "property", "properties"))
    if setup.rules:
        parts.append(f"{len(setup.bounds.checker.rules)} rules")
    return ", ".join(parts)


def _rows_on_work(result: CheckResult) -> Iterator[Row]:
    setup = result.setup
    found = result.exploration
    if setup.mutant is not None:
        yield "mutant", f"{setup.mutant}: {mutant_named(setup.mutant).title}"
    yield "explored", describe_figures(found)
    yield "by", describe_engine(result.engine, found, f"{found.core_calls:,} calls of the core")
    yield "checked for", ", ".join(setup.applicable_properties)
    reached, not_reached = reached_rows(found.reached, setup.bounds.milestones)
    yield reached
    if found.verdict != "holds":  # a pass has a caveat on them
        yield not_reached


def _notes(result: CheckResult) -> Iterator[Note]:
    """Yield the notes and warnings on an exploration of a core."""
    found = result.exploration
    bounds = result.setup.bounds
    profile = profile_named(result.setup.profile)
    yield from warnings(found, result.vacuous)
    yield from notes_on_deviations(profile)
    if profile.membership and bounds.membership == "none":
        yield Note(f"{profile.name} allows changes of the members; --membership explores them")
    if found.verdict != "holds":
        return
    if bounds.membership != "none" and "configuration_committed" not in found.reached:
        yield Note("these bounds never committed a change of the members; see --max-log", "warning")
    yield from notes_on_limits(bounds.features)
    missed = unreached(bounds, found.reached)
    if missed:
        yield from _notes_on_unreached(missed)


def _notes_on_unreached(missed: Mapping[str, Sequence[str]]) -> Iterator[Note]:
    """Yield the caveat that names the milestones which no run within the bounds reaches, and notes
    that say what they mean. ``missed`` has them by the options with which a run does."""
    named = []
    for options, names in missed.items():
        needs = f" (needs {options})" if options else ""
        named.append(listed(names, MOST_MILESTONES).replace("_", " ").capitalize() + needs)
        described = ", ".join(DESCRIPTIONS[name] for name in names)
        yield Note(f"in no run {described}{needs}", is_verbose_only=True)
    yield Note(". ".join(named), label="not reached")
