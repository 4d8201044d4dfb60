"""The result of a ladder as text: plain ``raft-ref check`` and ``raft-ref conform``."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from itertools import groupby
from operator import attrgetter

from rich.table import Table

from model_check.findings.conditions import essential
from model_check.findings.cost import Cost
from model_check.kernel.explore import Verdict
from model_check.kernel.monitor import TOTALITY
from model_check.ladder.detection import KNOWN_BUGS, detection
from model_check.ladder.features import ALL_FEATURES
from model_check.ladder.foreign import ForeignSubject
from model_check.ladder.plan import ladder
from model_check.ladder.rungs import DEPTHS, Depth, Rung, SubjectKind
from model_check.ladder.subject import F, RungResult, Subject
from model_check.ladder.verdict import PlanResult, duration_text
from model_check.oracle.adapter.declarations import INITIAL_SNAPSHOT
from model_check.oracle.foreign.finding import Finding, verdict_on
from model_check.oracle.foreign.step import kind_of_failure
from model_check.oracle.setup import judged_vacuously
from model_check.present.text.advice import next_step
from model_check.present.text.allowed import allowed_by_rule, allowed_caveat
from model_check.present.text.answer import Caveat, ShortAnswer
from model_check.present.text.causes import harmful_rules
from model_check.present.text.check_answer import with_core_causes
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.summary import (
    as_rows,
    count,
    describe_bounds,
    describe_vacuous,
    describe_violation,
    notes_on_limits,
)
from model_check.present.text.verdict_text import (
    VerdictText,
    describe_adapter,
    describe_cost,
    describe_rules,
)
from model_check.present.text.wording import note_rows, plain
from model_check.raft.check import CheckResult, Setup

CORE_VERDICTS: dict[str, Verdict] = {
    "passed": "holds",
    "failed": "violated",
    "inconclusive": "inconclusive",
}
SHOWN_SITUATIONS = 3
"""The report has all that were missed."""


def describe_rung(result: RungResult[F]) -> str:
    """The findings of a rung, its size, and why it was not completed."""
    names = ", ".join(result.violated)
    unit = "states" if result.rung.is_exploration else "steps"
    size = f"{result.size:,} {unit}, in {result.seconds:.1f} s" if result.size else ""
    return "; ".join(
        filter(None, (names and f"violates {names}", size, result.remark, result.incomplete))
    )


def describe_last_rung(so_far: PlanResult[F]) -> str:
    """One line of progress, with an estimate of the time that is left."""
    last = so_far.results[-1]
    line = f"[{len(so_far.results)}/{len(so_far.planned)}] {last.rung.name}: {describe_rung(last)}"
    if so_far.subject.tolerated:
        line += f"; with the profile {so_far.subject.profile.name}"
    if last.is_done and len(so_far.results) < len(so_far.planned):
        line += f"; about {duration_text(so_far.seconds_left)} left"
    return line


def _otherwise(result: PlanResult[F]) -> str:
    return result.doubt or f"no violation in the whole plan of the depth {result.depth}"


def _rows(result: PlanResult[F]) -> Iterator[tuple[str, str]]:
    violated = (name for each in result.findings for name in each.names)
    yield "findings", ", ".join(dict.fromkeys(violated))
    for cost in result.costs if len(result.costs) > 1 else ():
        yield f"cause {cost.cause}", f"{_name_of_cause(result, cost)}: {cost}"
    runs = sum(each.reach.runs for each in result.results if each.reach)
    guided = f"{result.steps:,} steps in {runs:,} runs, with the seed {result.subject.seed}"
    yield "guided", guided if runs else ""
    yield "sizes", _sizes(result)[0] if runs else ""
    healed = result.healed
    phases = (
        f"progress in {healed.phases:,} bounded healing phases of {healed.steps:,} steps in all"
    )
    yield "healing", phases if healed.phases else ""
    for excuse, number in healed.undecided.items():
        yield "undecided", f"{count(number, 'healing phase')}: {excuse}"
    yield "completed", _names(each.rung for each in result.completed)
    for label, why in (("incomplete", attrgetter("incomplete")), ("limited", attrgetter("remark"))):
        for reason in dict.fromkeys(filter(None, map(why, result.results))):
            names = _names(each.rung for each in result.results if why(each) == reason)
            yield label, f"{names}: {reason}"
    rest = _names(result.planned[len(result.results) :])
    yield "not begun", rest and f"{rest}: stopped by {result.stopped_by or 'the first finding'}"
    yield "bounds", f"each rung has its own: see raft-ref check rungs --of {result.subject.kind}"
    yield "reached", ", ".join(milestone_names(result, reached=True))
    yield "not reached", ", ".join(milestone_names(result, reached=False))
    yield "situations", _situations(result)
    yield "detection", "" if result.faults else str(result.detection)


def _sizes(result: PlanResult[F]) -> tuple[str, str]:
    """How large the guided runs have become: in full, and in brief."""
    most = result.extent
    voters, term, index = count(most.voters, "voter"), most.highest_term, most.highest_index
    reads = f"{count(most.waiting_reads, 'waiting read')}, " * bool(most.waiting_reads)
    ages = f"term {_magnitude(term)}, index {_magnitude(index)}"
    return (
        f"up to {count(most.longest_log, 'entry', 'entries')} in a log, {most.largest_batch:,} in "
        f"a batch, {reads}{voters}, {ages}",
        f"up to log {most.longest_log:,}, batch {most.largest_batch:,}, {voters}, {ages}",
    )


def _magnitude(number: int) -> str:
    return f"{number:,}" if number < 10**6 else f"{number:.1e}".replace("+0", "").replace("+", "")


def _name_of_cause(result: PlanResult[F], cost: Cost) -> str:
    """Its rules, or the text of its failure; and the conditions that tell it from other causes."""
    worst = next(each for each in result.costed if each.cost == cost)
    violation, name = result.subject.observed(worst.finding).run.violation, worst.names[0]
    if violation is not None and name == TOTALITY:
        name = kind_of_failure(violation.explanation)
    needs = ", ".join(sorted(essential(frozenset(cost.needs))))
    return (", ".join(cost.rules) or name) + (f" ({needs})" if needs else "")


def _names(rungs: Iterable[Rung]) -> str:
    """The names of ``rungs``; of many guided ones without a gap, only the first and the last."""

    def series(placed: tuple[int, Rung]) -> tuple[str, int] | None:
        place, rung = placed
        kind, _, number = rung.name.rpartition("-")
        return (kind, int(number) - place) if rung.steps and number.isdecimal() else None

    parts: list[str] = []
    for offset, group in groupby(enumerate(rungs), series):
        names = [each.name for _, each in group]
        parts += [f"{names[0]} to {names[-1]}"] if offset is not None and names[2:] else names
    return ", ".join(parts)


def milestone_names(result: PlanResult[F], *, reached: bool) -> list[str]:
    """The milestones of the subject that were ``reached``, or those that were not."""
    names = (each.name for each in result.subject.milestones)
    return [name for name in names if (name in result.reached) == reached]


def _situations(result: PlanResult[F]) -> str:
    text, missed = f"{len(result.situations):,} reached", result.missed_situations
    if not missed:
        return text if result.situations else ""
    shown = "; ".join(map(str, missed[:SHOWN_SITUATIONS]))
    rest = len(missed) - SHOWN_SITUATIONS
    more = f"; and {rest:,} more, see --json" if rest > 0 else ""
    return f"{text}, but not these, which the core reaches: {shown}{more}"


def describe_core_finding(finding: CheckResult, cost: Cost | None = None) -> str:
    """The violated property or rule, and what that costs."""
    found = finding.exploration
    assert found.violation is not None
    words = f"violated: {describe_violation(found.violation, found.depth)}"
    return "\n".join([words, *describe_cost(cost)])


def summary_of_core_ladder(result: PlanResult[CheckResult]) -> str:
    """The verdict, the detection power, and the rungs."""
    headline = f"{CORE_VERDICTS[result.outcome]}: {_otherwise(result)}"
    if result.faults:
        headline = describe_core_finding(result.findings[0].finding, result.findings[0].cost)
    elif result.outcome == "passed":
        headline += describe_departures(result.subject.profile)
    rows = ("features", ", ".join(sorted(result.subject.features))), *_rows(result)
    return "\n".join([headline, *as_rows(rows), *notes_on_ladder(result)])


def answer_of_core_ladder(result: PlanResult[CheckResult], name: str) -> ShortAnswer:
    """The default answer on the core with this name."""
    is_pass, worst = result.outcome == "passed", dict[Cost | None, CheckResult]()
    for each in result.findings:
        worst.setdefault(each.cost, each.finding)
    off = sorted(ALL_FEATURES - result.subject.features) if is_pass else ()
    advice = {
        "passed": f"raft-ref prove proves safety without bounds; {_deeper(result)}",
        "inconclusive": next_step(_otherwise(result), "the details list what no run reached"),
    }
    answer = ShortAnswer(
        headline=f"{CORE_VERDICTS[result.outcome]}: {plain(_otherwise(result))}",
        is_pass=is_pass,
        checked=f"{name}: depth {result.depth}",
        effort=_effort(result),
        caveats=[
            *_limits(result),
            *(("turned off", each) for each in off),
            allowed_caveat(result.subject.profile),
            *note_rows(notes_on_ladder(result), allowed_by_rule(result.subject.profile)),
        ],
        advice=advice.get(result.outcome, ""),
    )
    return with_core_causes(answer, [(finding, cost) for cost, finding in worst.items()])


def _effort(result: PlanResult[F]) -> str:
    others = sum(not each.rung.steps for each in result.results)
    steps = f", {result.steps:,} random steps" * bool(result.steps)
    kind = "scripted or exhaustive search"
    return steps + f", {count(others, kind, f'{kind}es')}" * bool(others)


def _deeper(result: PlanResult[F]) -> str:
    deeper = DEPTHS[DEPTHS.index(result.depth) + 1 :]
    return f"--depth {deeper[0]} searches longer" if deeper else "another --seed tries other runs"


def _limits(result: PlanResult[F]) -> Iterator[Caveat]:
    """The power of the search, and each way in which it fell short of its plan."""
    if not result.faults:
        found, missed = len(result.detection.found), len(result.detection.missed)
        power = f"finds {found} of {found + missed} known bugs"
        yield "limits", f"no proof: such a search {power}", f"no proof: {power}"
        if result.steps:
            yield "limits", *_sizes(result)
    elif result.left:
        why = result.stopped_by or "a finding"
        left = f"{len(result.left)} of {len(result.planned)}"
        yield "limits", f"{left} searches not finished: stopped by {why}"
    reasons = (it.incomplete if it.is_skipped else it.remark for it in result.results)
    for reason, number in Counter(filter(None, reasons)).items():
        yield "limits", f"{count(number, 'search', 'searches')}: {plain(reason)}"
    if not result.faults and (missed := len(result.missed_situations)):
        kinds = f"{count(missed, 'kind')} of step"
        yield "limits", f"{kinds} that the reference takes never occurred", f"{kinds} not reached"
    for reason, number in result.healed.undecided.items():
        runs = f"progress in {count(number, 'run')}"
        yield "not judged", f"{runs}: {plain(reason)}", f"{runs} that stalled"


def describe_progress(so_far: PlanResult[F]) -> str:
    """The searches that are done, their findings, and the time that is left."""
    found = f", {count(len(so_far.faults), 'finding')}" * bool(so_far.faults)
    left = f", about {duration_text(so_far.seconds_left)} left" * bool(so_far.left)
    return f"{len(so_far.results)} of {len(so_far.planned)} searches done{found}{left}"


def notes_on_ladder(result: PlanResult[F]) -> Iterator[str]:
    """The findings that were not shortened, and the `notes_on_profile`."""
    long = [each.names[0] for each in result.findings if not each.is_shortened]
    if names := ", ".join(dict.fromkeys(long)):
        runs = "a run to each of" if ", " in names else "a run to" if long[1:] else "the run to"
        yield (
            f"note: {runs} {names} was not shortened to the end, and may have actions that it "
            "does not need"
        )
    if result.is_tolerated:
        note = f"note: no finding is bad enough for --fail-on {result.costs[0].fail_on}"
        doubt = result.doubt_of_tolerance
        yield f"{note}, but a worse one may have been missed: {doubt}" if doubt else note
    yield from notes_on_profile(result)
    if result.outcome == "passed":
        yield from notes_on_limits(result.subject.features)


def notes_on_profile(result: PlanResult[F]) -> Iterator[str]:
    """The tolerated departures, and why, if the user has not asked for them."""
    harmful = harmful_rules(result.costs)
    for cost in result.costs:
        for name in cost.tolerated:
            yield (
                f"warning: the profile tolerates a departure from {name}, but it is part of the "
                f"run that {cost.consequence} (cause {cost.cause})"
            )
    tolerated = (each.names[-1] for each in result.subject.tolerated)
    for name in dict.fromkeys(each for each in tolerated if each not in harmful):
        yield (
            f"note: a run breaks {name} in a way that is known to be safe; "
            "--profile paper shows such a run as a finding"
        )
    yield from notes_on_departures(result.subject.profile, harmful)
    yield from notes_on_uncombined(result.subject, harmful)


def notes_on_uncombined(subject: Subject[F], harmful: Collection[str] = ()) -> Iterator[str]:
    """The findings that only stand because two departures were not explored together."""
    for name, alone in (each for each in subject.uncombined if each[0] not in harmful):
        both = (*subject.profile.safety_departures, *alone.safety_departures)
        ids = json.dumps([*dict.fromkeys(each.id for each in both)])
        yield (
            f"note: {name} is broken in a way that is known to be safe, but not together with the "
            f"other departures; to explore that, put includes = {ids} "
            "into raft-ref.toml, and run raft-ref rules sufficient --departure raft-ref.toml"
        )


def text_of_foreign_ladder(result: PlanResult[Finding], subject: ForeignSubject) -> VerdictText:
    """The verdict, the detection power, the rungs, and every finding."""
    setup, findings = subject.setup, tuple(each.finding for each in result.findings)
    rows = (
        *describe_adapter(subject.init.name, setup),
        *_rows(result),
        ("network", setup.space.network),
        ("rules", describe_rules(setup, result.unjudged)),
    )
    return VerdictText(
        setup=setup,
        name=subject.init.name,
        verdict=verdict_on(findings, conforms=result.outcome == "passed"),
        otherwise=_otherwise(result),
        rows=rows,
        unjudged=result.unjudged,
        notes=tuple(_notes(result, subject)),
        findings=findings,
        costs=tuple(each.cost for each in result.costed),
        hidden=subject.tested.hidden,
        scope=f"depth {result.depth}, {setup.space.network} network",
        effort=_effort(result),
        limits=tuple(_limits(result)),
        advice=_deeper(result),
    )


def _notes(result: PlanResult[Finding], subject: ForeignSubject) -> Iterator[str]:
    yield from (f"warning: {each}" for each in subject.tested.warnings)
    if not result.faults and INITIAL_SNAPSHOT not in subject.init.provided:
        yield f"note: no run had high terms or indexes: the adapter lacks {INITIAL_SNAPSHOT}"
    yield from notes_on_ladder(result)
    if subject.failure is not None:
        yield f"warning: the adapter has failed, too: {subject.failure.reason}"
    if result.outcome != "passed":
        return
    space = subject.setup.space
    if space.network != "replayable":
        yield (
            "note: detection was measured on the replayable network; bugs that need a message "
            f"to be repeated or overtaken may not show on {space.network}"
        )
    vacuous = judged_vacuously(space, subject.tested.hidden, result.reached)
    yield from describe_vacuous(vacuous, "these rungs")


def rungs_table(kind: SubjectKind, depth: Depth) -> Table:
    """A row for each rung, with the number of known bugs that are found up to it."""
    table = Table("rung", "from depth", "looks for", "within", f"of {len(KNOWN_BUGS)} bugs")
    so_far: dict[str, tuple[str, ...]] = {}
    for rung in ladder(kind, depth, ALL_FEATURES):
        so_far[rung.name] = ()
        found = detection(kind, so_far, features=ALL_FEATURES).found
        table.add_row(rung.name, rung.depth, rung.looks_for, _within(kind, rung), str(len(found)))
    return table


def _within(kind: SubjectKind, rung: Rung) -> str:
    servers = count(rung.bounds.servers, "server")
    if rung.steps:
        voters = f", {count(rung.bounds.voters, 'voter')} at first" if rung.bounds.voters else ""
        sizes = f", sizes up to {max(it.size for it in rung.strata):,}" if rung.strata else ""
        return f"{servers}{voters}{sizes}, {rung.steps:,} steps"
    if rung.plan is not None:
        return f"{servers}, playing {' and '.join(rung.plan.kinds) or 'random schedules'}"
    bounds = describe_bounds(Setup(bounds=rung.bounds), of_our_core=kind == "core")
    return f"{bounds}, {rung.max_states:,} states at most" if rung.max_states else bounds
