"""The text on the plan of ``raft-ref check`` and ``raft-ref conform``, made from a `PlanResult`.

- During a check, `describe_progress` gives the status line, and `describe_last_search` the verbose
  line after each search.
- For ``check``, `answer_of_core_plan` gives the default output, and `summary_of_core_plan` the
  verbose output.
- For ``conform``, `text_of_adapter_plan` gives the parts of both outputs.

A *row* is a label and a text. A *caveat* is a row of the default output that limits the verdict.
Any items after its text are briefer wordings of that text.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby
from operator import attrgetter
from typing import Any

from model_check.check.answer import with_core_causes
from model_check.explain.advice import advice_after_stop
from model_check.explain.allowed import allowed_by_rule, allowed_caveat
from model_check.explain.bounds import NETWORK_FAULTS
from model_check.explain.causality import without_resumed
from model_check.explain.deviations import describe_deviations
from model_check.explain.notes import note_rows
from model_check.explain.statements import describe_violation
from model_check.findings.conditions import essential
from model_check.findings.consequence import Consequence
from model_check.findings.controls import describe_noticed
from model_check.findings.grouping import ViolationGroup
from model_check.kernel.explore import Verdict
from model_check.kernel.monitor import TOTALITY
from model_check.output.rows import as_rows, count
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.plan.notes import implementation_notes, plan_notes
from model_check.plan.results import CounterexampleT, SearchFinding, SearchResult
from model_check.plan.search import (
    DEPTHS,
    ExhaustiveSearch,
    PlannedSearch,
    RandomRuns,
    SceneRuns,
    SimulatedRuns,
)
from model_check.plan.subject import Subject
from model_check.plan.verdict import PlanResult, duration_text
from model_check.present.text.answer import Caveat, ShortAnswer
from model_check.present.text.verdict_text import (
    CHECK_ADAPTER,
    VerdictText,
    describe_adapter,
    describe_cause,
    describe_rules,
)
from model_check.raft.check import CheckResult
from model_check.runs.healing.exemptions import REMEDIES
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.step import kind_of_failure
from model_check.stepped.describe_violation import plain_name
from model_check.stepped.protocol.settings import free_settings, preset_names
from model_check.stepped.self_test.simulation import MOST_SLOWDOWN
from model_check.stepped.simulation.search import REQUEST_STEPS
from model_check.targets.target import target_of

CORE_VERDICTS: dict[str, Verdict] = {
    "passed": "holds",
    "failed": "violated",
    "inconclusive": "inconclusive",
}
"""The verdict that ``check`` prints for each outcome of the plan."""
SHOWN_SITUATIONS = 3
"""Maximum number of missed kinds of steps that the text lists. The JSON report has all."""
OVERDUE_SECONDS = 3
"""The delay of a search after which the status line drops its estimate."""
SLOW_SIMULATION = "slow simulation: see raft-ref adapter test"


def describe_search(result: SearchResult[CounterexampleT]) -> str:
    """Return a line on one search: its findings, its size, and why it was not completed."""
    names = ", ".join(dict.fromkeys(map(plain_name, result.violated)))
    unit = "states" if isinstance(result.search, ExhaustiveSearch) else "steps"
    if result.coverage and result.coverage.simulated_steps:
        unit = f"checked steps, {result.coverage.simulated_steps:,} simulated"
    size = f"{result.size:,} {unit}, in {result.seconds:.1f} s" if result.size else ""
    return "; ".join(
        filter(None, (names and f"found {names}", size, result.remark, result.incomplete))
    )


def describe_last_search(so_far: PlanResult[CounterexampleT]) -> str:
    """Return the verbose progress line for the latest search, with the estimated time left."""
    last = so_far.results[-1]
    line = (
        f"[{len(so_far.results)}/{len(so_far.planned)}] {last.search.name}: {describe_search(last)}"
    )
    if so_far.subject.tolerated:
        line += f"; with the profile {so_far.subject.profile.name}"
    if last.is_done and len(so_far.results) < len(so_far.planned):
        line += f"; about {duration_text(so_far.seconds_to_go)} left"
    if isinstance(last.search, SimulatedRuns) and _simulates_slowly(so_far):
        line += f"; {SLOW_SIMULATION}"
    return line


def _reason_without_findings(result: PlanResult[CounterexampleT]) -> str:
    """Return the words that follow the verdict in the headline if there are no findings."""
    if result.inconclusive_reason:
        return result.inconclusive_reason
    runs = _random_runs(result)
    work = [f"{runs:,} random runs"] if runs else []
    work += _other_searches(result)
    listed = filter(None, (", ".join(work[:-1]), *work[-1:]))
    return f"no violation found in {' and '.join(listed)}"


def _random_runs(result: PlanResult[CounterexampleT]) -> int:
    parts = (it.coverage for it in result.results if _is_random(it.search))
    return sum(coverage.runs for coverage in parts if coverage)


def _is_random(search: PlannedSearch) -> bool:
    return isinstance(search, RandomRuns) and not isinstance(search, SceneRuns)


def _other_searches(result: PlanResult[CounterexampleT]) -> Iterator[str]:
    """Yield a phrase for the completed exhaustive searches of a core, and a phrase for all other
    completed searches that are not random runs."""
    searches = [search for search in result.completed if not _is_random(search.search)]
    sizes = [
        search.size
        for search in searches
        if result.subject.kind == "core"
        and isinstance(search.search, ExhaustiveSearch)
        and not search.findings
    ]
    if sizes:
        exhaustive = count(len(sizes), "exhaustive search", "exhaustive searches")
        yield f"{exhaustive} of {sum(sizes):,} states"
    if rest := len(searches) - len(sizes):
        yield count(rest, "scripted or bounded search", "scripted or bounded searches")


def _verbose_rows(result: PlanResult[CounterexampleT]) -> Iterator[tuple[str, str]]:
    """Yield the label and text of each verbose row. Rows with an empty text are not printed."""
    violated = (plain_name(name) for finding in result.findings for name in finding.names)
    yield "findings", ", ".join(dict.fromkeys(violated))
    for cause, consequence in zip(result.causes, result.consequences, strict=True):
        if len(result.causes) > 1:
            yield (
                f"cause {cause.number}",
                f"{_name_of_cause(result, cause.worst, consequence)}: {consequence}",
            )
    runs = _random_runs(result)
    guided = f"{result.steps:,} steps in {runs:,} runs, with the seed {result.subject.seed}"
    yield "guided", guided if runs else ""
    if result.simulated_steps:
        replayed = sum(
            search.size for search in result.results if isinstance(search.search, SimulatedRuns)
        )
        inside = f"{result.simulated_steps:,} steps inside the adapter, without the rules"
        yield "simulated", f"{inside}; {replayed:,} of the guided steps replay and check such runs"
    yield "sizes", _describe_sizes(result) if runs else ""
    healed = result.healed  # the fault-free phases, in which the cluster must recover
    phases = (
        f"progress in {healed.phases:,} bounded healing phases of {healed.steps:,} steps in all"
    )
    yield "healing", phases if healed.phases else ""
    for exemption, number in healed.undecided.items():
        yield "undecided", f"{count(number, 'healing phase')}: {exemption}"
    survived = ", ".join(f"{kind} {runs:,}" for kind, runs in sorted(result.survived.items()))
    yield "survived", survived and f"runs under a lasting fault: {survived}"
    yield "scenes", ", ".join(name for name, is_reached in result.scenes.items() if is_reached)
    yield "controls", describe_noticed(result.controls)
    yield "completed", _search_names(search.search for search in result.completed)
    for label, reason_of in (
        ("incomplete", attrgetter("incomplete")),
        ("limited", attrgetter("remark")),
    ):
        for reason in dict.fromkeys(filter(None, map(reason_of, result.results))):
            names = _search_names(
                search.search for search in result.results if reason_of(search) == reason
            )
            yield label, f"{names}: {reason}"
    rest = _search_names(result.planned[len(result.results) :])
    yield "not begun", rest and f"{rest}: stopped by {result.stopped_by or 'the first finding'}"
    yield "bounds", f"each search has its own: see raft-ref check rungs --of {result.subject.kind}"
    yield "reached", ", ".join(milestone_names(result, reached=True))
    yield "not reached", ", ".join(milestone_names(result, reached=False))
    yield "own events", ", ".join(f"{name} {n:,}" for name, n in result.custom_events.items())
    yield "situations", _describe_situations(result)
    yield "detection", "" if result.search_findings else str(result.detection)


def _describe_sizes(result: PlanResult[CounterexampleT]) -> str:
    """Return the largest cluster, log and batch of the random runs."""
    most = result.extent
    reads = f"{count(most.waiting_reads, 'waiting read')}, " if most.waiting_reads else ""
    voters, entries = count(most.voters, "voter"), count(most.longest_log, "entry", "entries")
    return f"at most {voters}, {reads}{entries} in a log and {most.largest_batch} in a batch"


def _name_of_cause(
    result: PlanResult[CounterexampleT],
    worst: SearchFinding[CounterexampleT],
    consequence: Consequence,
) -> str:
    """Return a name for a cause: its broken rules or its crash message, followed by the conditions
    that distinguish it from other causes."""
    run = result.subject.observed(worst.counterexample).run
    violation, name = run.violation, worst.names[0]
    if violation is not None and name == TOTALITY:
        name = kind_of_failure(violation.explanation)
    needs = ", ".join(sorted(essential(without_resumed(consequence.needs, run.moments))))
    return (", ".join(consequence.rules) or consequence.promise or name) + (
        f" ({needs})" if needs else ""
    )


def _search_names(searches: Iterable[PlannedSearch]) -> str:
    """Return the names of ``searches``. Three or more consecutive batches of random runs are
    abbreviated, as in "random-1 to random-9"."""

    def series(indexed: tuple[int, PlannedSearch]) -> tuple[str, int] | None:
        """Return a key that consecutively numbered batches share; None for other searches."""
        index, search = indexed
        kind, _, number = search.name.rpartition("-")
        return (
            (kind, int(number) - index)
            if isinstance(search, RandomRuns) and number.isdecimal()
            else None
        )

    parts: list[str] = []
    for series_key, group in groupby(enumerate(searches), series):
        names = [search.name for _, search in group]
        parts += (
            [f"{names[0]} to {names[-1]}"] if series_key is not None and len(names) > 2 else names
        )
    return ", ".join(parts)


def milestone_names(result: PlanResult[CounterexampleT], *, reached: bool) -> list[str]:
    """Return the names of the milestones that some run has ``reached``, or that none has."""
    names = (milestone.name for milestone in result.subject.milestones)
    return [name for name in names if (name in result.reached) == reached]


def _describe_situations(result: PlanResult[CounterexampleT]) -> str:
    """Return how many kinds of steps occurred, and which of the reference's kinds did not."""
    text, missed = f"{len(result.situations):,} reached", result.missed_situations
    if not missed:
        return text if result.situations else ""
    shown = "; ".join(map(str, missed[:SHOWN_SITUATIONS]))
    rest = len(missed) - SHOWN_SITUATIONS
    more = f"; and {rest:,} more, see --json" if rest > 0 else ""
    return f"{text}, but not these, which the core reaches: {shown}{more}"


def describe_core_finding(finding: CheckResult, cause: ViolationGroup[Any]) -> str:
    """Return the lines on a finding in a core: what is violated, and the consequence."""
    found = finding.exploration
    assert found.violation is not None
    words = f"violated: {describe_violation(found.violation, found.depth)}"
    return "\n".join([words, *describe_cause(cause)])


def summary_of_core_plan(result: PlanResult[CheckResult]) -> str:
    """Return the verbose text of ``check``: the verdict, the rows and the notes."""
    headline = f"{CORE_VERDICTS[result.outcome]}: {_reason_without_findings(result)}"
    if result.causes:
        headline = describe_core_finding(result.causes[0].worst.counterexample, result.causes[0])
    elif result.outcome == "passed":
        headline += describe_deviations(result.subject.profile)
    rows = ("features", ", ".join(sorted(result.subject.features))), *_verbose_rows(result)
    first = filter(None, (_describe_tolerance(result), headline))
    return "\n".join([*first, *as_rows(rows), *map(str, plan_notes(result))])


def answer_of_core_plan(result: PlanResult[CheckResult], name: str) -> ShortAnswer:
    """Return the default output of ``check`` for the core that is called ``name``."""
    is_pass = result.outcome == "passed"
    off = sorted(ALL_FEATURES - result.subject.features) if is_pass else ()
    advice = {
        "passed": f"raft-ref prove proves safety without bounds; {_advice_after_pass(result)}",
        "inconclusive": advice_after_stop(
            result.stopped_by, "the details list what no run reached"
        ),
    }
    answer = ShortAnswer(
        headline=f"{CORE_VERDICTS[result.outcome]}: {_reason_without_findings(result)}",
        is_pass=is_pass,
        checked=", ".join([f"{name}: --depth {result.depth}", *_narrowing(result.subject)]),
        effort=_describe_effort(result),
        caveats=[
            *_limit_caveats(result),
            *(("turned off", feature) for feature in off),
            allowed_caveat(result.subject.profile),
            *note_rows(plan_notes(result), allowed_by_rule(result.subject.profile)),
        ],
        advice=advice.get(result.outcome, ""),
    )
    worst = [(cause.worst.counterexample, cause.consequence) for cause in result.causes]
    answer = with_core_causes(answer, worst)
    return replace(answer, headline=_describe_tolerance(result) or answer.headline)


def _narrowing(subject: Subject[CheckResult]) -> Iterator[str]:
    """Yield the ways in which the user has narrowed the plan of ``check``."""
    if subject.fixed_servers:
        yield f"only {count(subject.fixed_servers, 'server')}"
    if subject.network != "replayable":
        yield NETWORK_FAULTS[subject.network]
    if isinstance(subject, CoreSubject) and subject.space.ignored:
        yield "only the chosen properties and rules"


def _describe_tolerance(result: PlanResult[CounterexampleT]) -> str:
    """Return the first line if ``--fail-on`` tolerates all findings; otherwise an empty text."""
    if not result.is_tolerated:
        return ""
    words = f"no finding is bad enough for --fail-on {result.consequences[0].fail_on}"
    if isinstance(result.subject, AdapterSubject) and result.subject.failure:
        return f"adapter-failed: {words}, but the adapter has failed"
    if reason := result.why_worse_may_be_missed:
        return f"inconclusive: {words}, but a worse one may have been missed: {reason}"
    return f"passed: {words}"


def _describe_effort(result: PlanResult[CounterexampleT]) -> str:
    """Return the end of the row "checked": the amount of work that the headline does not give."""
    parts = [f"{result.steps:,} random steps" if result.steps else ""]
    if result.simulated_steps:
        parts = [f"{result.steps:,} fully checked steps", f"{result.simulated_steps:,} simulated"]
    if result.outcome != "passed" or result.accepted:
        parts += _other_searches(result)
    return "".join(f", {part}" for part in parts if part)


def _advice_after_pass(result: PlanResult[CounterexampleT]) -> str:
    deeper = DEPTHS[DEPTHS.index(result.depth) + 1 :]
    return f"--depth {deeper[0]} searches longer" if deeper else "another --seed tries other runs"


def _detection_caveat(result: PlanResult[CounterexampleT]) -> Caveat:
    """Return the row on how many mutants such searches find. Resized searches count for none."""
    found, missed = len(result.detection.found), len(result.detection.missed)
    is_resized = any(search.is_resized for search in result.planned)
    if is_resized and not found:
        return "limits", "not a proof, and detection was not measured at this size"
    share = f"{'at least ' if is_resized else ''}{found} of {found + missed}"
    whole = f"not a proof: the same searches catch {share} bugs planted in the reference Raft"
    return "limits", whole, f"not a proof: catches {share} bugs planted in the reference"


def _limit_caveats(result: PlanResult[CounterexampleT]) -> Iterator[Caveat]:
    """Yield the rows that weaken the verdict: how many mutants such searches find, how large the
    runs were, and each way in which the searches fell short of the plan."""
    if result.subject.why_unsearchable:
        return
    if not result.search_findings:
        yield _detection_caveat(result)
        if result.steps:
            entries = count(result.extent.longest_log, "log entry", "log entries")
            sizes = f"at most {count(result.extent.voters, 'voter')} and {entries}"
            yield "limits", f"runs had {sizes}", sizes
    elif result.unfinished_searches:
        is_broken = isinstance(result.subject, AdapterSubject) and result.subject.failure
        why = result.stopped_by or ("a failure of the adapter" if is_broken else "a finding")
        left = f"{len(result.unfinished_searches)} of {len(result.planned)}"
        yield "limits", f"{left} searches not finished: stopped by {why}"
    reasons = [it.incomplete if it.is_skipped else it.remark for it in result.results]
    # After a failing finding, it matters only whether a search may have dropped further findings.
    if result.search_findings and not result.is_tolerated:
        reasons = [it.inconclusive_reason for it in result.results if it.has_gone_on]
    for reason, number in Counter(filter(None, reasons)).items():
        searches, is_skipped = count(number, "search", "searches"), reason.startswith("skipped")
        yield "limits", f"{searches}: {reason}", *[f"{searches} skipped"] * is_skipped
    if not result.search_findings and (missed := len(result.missed_situations)):
        kinds = f"{count(missed, 'kind')} of step"
        never = f"{kinds} that the reference takes never occurred"
        yield "limits", never, f"{kinds} not reached"
    for reason, number in result.healed.undecided.items():
        if reason in REMEDIES:
            runs = f"progress in {count(number, 'run')}"
            yield "not judged", f"{runs}: {reason}", f"{runs} that stalled"


def describe_progress(so_far: PlanResult[CounterexampleT], waited: float = 0) -> str:
    """Return the status line: the searches that are done, their findings, and the time left.
    ``waited`` is the number of seconds since the last search ended."""
    found = f", {count(len(so_far.search_findings), 'finding')}" if so_far.search_findings else ""
    left, seconds = "", so_far.seconds_to_go
    if seconds and waited > min(seconds, 2 * so_far.seconds_to_next) + OVERDUE_SECONDS:
        left = f", the next is slower than estimated ({duration_text(waited)} so far)"
    elif seconds:
        left = f", about {duration_text(seconds - waited)} left"
    slow = f"; {SLOW_SIMULATION}" if _simulates_slowly(so_far) else ""
    return f"{len(so_far.results)} of {len(so_far.planned)} searches done{found}{left}{slow}"


def _simulates_slowly(result: PlanResult[CounterexampleT]) -> bool:
    """Return whether the user's own adapter has simulated far below the speed that it declares.
    With findings this is unknown, since the times include shortening."""
    subject = result.subject
    if (
        not isinstance(subject, AdapterSubject)
        or not target_of(subject.setup.adapter).has_own_adapter
    ):
        return False
    seconds = sum(
        search.seconds for search in result.results if isinstance(search.search, SimulatedRuns)
    )
    # The steps of one more request are added, since a stopped request has counted none.
    expected = (result.simulated_steps + REQUEST_STEPS) / max(subject.init.simulation_speed, 1)
    return not result.search_findings and seconds > MOST_SLOWDOWN * max(expected, 1)


def text_of_adapter_plan(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> VerdictText:
    """Return the words on the searches of ``conform``."""
    setup = subject.setup
    rows = (
        *describe_adapter(subject.init.name, setup),
        ("settings", _describe_drawn_settings(subject)),
        *_verbose_rows(result),
        ("network", setup.space.network),
        (
            "rules",
            describe_rules(
                setup, result.unjudged, sent=result.sent, provided=subject.init.provided
            ),
        ),
    )
    advice = advice_after_stop(result.stopped_by, CHECK_ADAPTER)
    if result.stopped_by and _simulates_slowly(result):
        advice += "; or declare a lower simulation speed: see raft-ref adapter test"
    size = f"only {count(subject.fixed_servers, 'server')}, " if subject.fixed_servers else ""
    scope = f"--depth {result.depth}, {size}{NETWORK_FAULTS[setup.space.network]}"
    return VerdictText(
        otherwise=_reason_without_findings(result),
        rows=rows,
        remarks=tuple(implementation_notes(result, subject)),
        scope="only the self-test" if subject.why_unsearchable else scope,
        effort=_describe_effort(result),
        limits=(*_share_caveats(result, subject), *_limit_caveats(result)),
        advice=_advice_after_pass(result),
        advice_if_undecided=advice,
        tolerance=_describe_tolerance(result),
    )


def _share_caveats(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> Iterator[Caveat]:
    """Yield the row on a shorter plan, unless the check has failed anyway."""
    share = subject.share_at(result.depth)
    if share < 1 and result.planned and (result.is_tolerated or not result.search_findings):
        brief = f"{100 * share:.3g} % of the usual random steps"
        yield "limits", f"only {brief}; quick_share = 1 takes all", f"only {brief}"


def _describe_drawn_settings(subject: AdapterSubject) -> str:
    """Return the settings and presets that guided runs draw from; empty if there are none."""
    free = free_settings(subject.init.settings, dict(subject.setup.adapter.options))
    names = ", ".join(setting.name or setting.option for setting in free if setting.draw)
    presets = ", ".join(preset_names(free))
    parts = names and f"drawn for each guided run: {names}", presets and f"presets: {presets}"
    return "; ".join(filter(None, parts))
