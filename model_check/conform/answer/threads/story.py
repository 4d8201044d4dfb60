"""Tells a finding of a Raft with threads: its harm, its rule, and the steps that lead to it.

Similar violations in the random runs form a *group*, and one of their runs, the *example*, is told.
A run of the *world*, which simulates a user's cluster, has a *story* of timed events. A run of a
shipped library's own *harness* has only the record that proves the finding. Each step gets a
weight, by which the short answer chooses the steps that it has room for.
"""

import re
from bisect import bisect_left
from collections.abc import Collection, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import Any

from model_check.conform.answer.threads.printed import (
    MOST_CHOSEN,
    chosen_lines,
    one_of_each_kind,
    printed_lines,
    warnings_after,
)
from model_check.explain.causes import MOST_SETTINGS
from model_check.explain.severity import risk_of, rule_row
from model_check.explain.statements import STATEMENTS
from model_check.findings.consequence import CONSEQUENCES
from model_check.findings.grouping import ViolationGroup
from model_check.findings.location import CauseLocation
from model_check.findings.promises import is_promise
from model_check.findings.settings import settings_phrase
from model_check.findings.severity import severity_of
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.histories.answer import wrong_answer_finding
from model_check.kernel.monitor import TOTALITY
from model_check.linearizability.stores.check import RefutedLines
from model_check.output.answer import Finding, Row, RunStep
from model_check.output.rows import count
from model_check.wire.answer import wire_findings
from model_check.wire.report import WireFinding
from model_check.world.judges.effects import LOST_WRITE, REPEATED_WRITE
from model_check.world.judges.notes import CHOICES, COMMANDS
from model_check.world.judges.story import EventKind, StoryEvent, story_of, time_text
from model_check.world.sources import MOST_FRAMES, Crash, NotedFinding, RunFinding, StackFrame
from model_check.world.steps import BrokenStep
from model_check.world.tally import SimilarViolations, runs_of

_GOAL = (
    "A healthy, connected majority commits. After the faults have ended, each member catches up, "
    "each call ends, and each voter can lead."
)
_HARM_WORDS = {**CONSEQUENCES, PROGRESS: "does not recover from its faults"}
_WEIGHTS: dict[EventKind, int] = {
    "command": 0,
    "ending": 1,
    "state": 2,
    "election": 2,
    "fault": 2,
    "evidence": 3,
    "violation": 5,
}
_HARMFUL_WEIGHT = 4.5
_WARNING_WEIGHT = 4.25
"""A crash whose files explain the violation, and the server's warning about them, come before all
other evidence, which only shows the harm."""
_TURN_WEIGHT = 3.75
"""The weight of the last elections, and of the last crash of a server in the evidence."""
_NEEDED_WEIGHT = 3.5
"""The weight of the last faults that shortening has left, and of a crash amid a step on a file."""
_CHOICE_WEIGHT = 3.25
"""Below those, since a run may need a choice of Linux only for its timing."""
_COMMAND_WEIGHT = 2.75
"""The weight of the last commands that shortening has left."""
_LAST_LEFT = 5
_MOST_LEFT = 12
"""The number of those last faults or commands, and the most of a run that probably needs them."""
_PRINTED_WEIGHT = 2.5
"""Above an ordinary fault, but below a decisive fault."""
_QUOTED_LENGTH = 60
"""A printed line is left out if the summary of a crash quotes this many of its first characters."""


def harm_words(finding: RunFinding, *, has_faults: bool) -> str:
    """Return a sentence with the worst that the run of ``finding`` shows. The harm to a client's
    write comes first, in the words of its own finding."""
    rule = finding.consequence[0] if finding.consequence else finding.rule
    harm = finding.harm or finding
    for each in harm, finding:
        if each.signature.key in (LOST_WRITE, REPEATED_WRITE):
            words = f"{each.client_harm} ({each.rule})"
            return words if each is finding else f"{words}, after a run breaks {finding.rule}"
    if is_promise(rule):
        return "a run breaks a documented promise"
    if rule not in _HARM_WORDS:
        return f"a run breaks {rule}"
    harm_done = _HARM_WORDS[rule]
    if harm.signature.key.startswith("majority-"):
        harm_done = "stops with a healthy majority"
    elif rule == PROGRESS and not has_faults:
        harm_done = "makes no progress"
    words = f"a run {harm_done} ({rule})"
    return f"{words}, after it breaks {finding.rule}" if finding.consequence else words


def _story(group: SimilarViolations) -> list[StoryEvent]:
    events = group.run.world.events if group.run.world else None
    return [] if events is None else story_of(group.finding, events, group.lost_files or ())


def _weighted(
    group: SimilarViolations, story: Sequence[StoryEvent], warned: Collection[StoryEvent]
) -> list[tuple[float, RunStep]]:
    """Return a step for each event. A server has ``warned`` of the files of some crashes."""
    schedule = group.run.world.schedule if group.run.world else None
    faults = _last_texts(schedule.faults if schedule else ())
    items = schedule.items if schedule else ()
    commands = _last_texts([it for it in items if it["kind"] in COMMANDS])
    harmful = [it for it in story if it.losses or it in warned][-MOST_CHOSEN:]
    aimed = [it for it in story if it.files][-MOST_CHOSEN:]
    steps = []
    for event in story:
        mark = f"violates {event.violates}" if event.violates not in ("", TOTALITY) else ""
        is_turn = event.is_decisive and (event.kind == "election" or event.crashed is not None)
        weight = max(
            _WEIGHTS[event.kind] + event.is_decisive,
            _HARMFUL_WEIGHT * (event in harmful),
            _TURN_WEIGHT * is_turn,
            _NEEDED_WEIGHT * (event in aimed or event.text.startswith(faults)),
            _CHOICE_WEIGHT * (event.what in CHOICES),
            _COMMAND_WEIGHT * (event.text in commands),
        )
        steps.append((event.time, RunStep(time_text(event.time), event.text, mark, weight)))
    return steps


def _last_texts(items: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return the words for the last of the ``items``, if these are few enough to be needed."""
    last = items[-_LAST_LEFT:] if len(items) <= _MOST_LEFT else ()
    return tuple(it["text"] for it in last if it.get("text"))


def _with_printed_lines(group: SimilarViolations, story: Sequence[StoryEvent]) -> list[RunStep]:
    """Return the steps of ``story``. A few of the lines that the servers have printed become steps,
    and each of the others stands beside the step that follows it."""
    finding = group.finding
    printed = printed_lines(group.run, until=story[-1].time)
    crashed = finding.server if finding.rule == TOTALITY and not finding.stack else None
    warnings = warnings_after(story, printed, group.usual_output)
    *timed, last = _weighted(group, story, [*warnings])
    weights = dict.fromkeys(chosen_lines(printed, group.usual_output, crashed), _PRINTED_WEIGHT)
    weights |= dict.fromkeys(one_of_each_kind(warnings.values()), _WARNING_WEIGHT)
    for (time, server, text), weight in weights.items():
        if not (crashed and " ".join(text.split())[:_QUOTED_LENGTH] in finding.summary):
            said = f"server {server} prints: {text}"
            timed.append((time, RunStep(time_text(time), said, weight=weight)))
    timed = [*sorted(timed, key=itemgetter(0)), last]
    times = [time for time, _ in timed]
    beside: list[list[str]] = [[] for _ in timed]
    for line in printed:
        if line not in weights:
            step = min(bisect_left(times, line.time), len(times) - 1)
            beside[step].append(f"{time_text(line.time)}, server {line.server}: {line.text}")
    return [step._replace(printed=lines) for (_, step), lines in zip(timed, beside, strict=True)]


def steps_of(group: SimilarViolations) -> list[RunStep]:
    """Return the story of the example of ``group``."""
    finding = group.finding
    story = _story(group)
    if story:
        return _with_printed_lines(group, story)
    match evidence := finding.evidence:
        case WireFinding():
            return [*wire_findings([evidence], {})[0].steps]
        case RefutedLines():
            return [*wrong_answer_finding(evidence, {}).steps]
        case Crash():
            frames = enumerate(evidence.stack)
            return [RunStep(it.place, f"in {it.function}", weight=-depth) for depth, it in frames]
        case NotedFinding():
            lines = [(step.line, step.text) for step in evidence.steps]
            lines += [(evidence.line, evidence.summary)] * (finding.rule != PROGRESS)
        case _:
            assert isinstance(evidence, BrokenStep)
            lines = [*evidence.steps]
    steps = [RunStep(f"line {line}", text, weight=line) for line, text in lines]
    if finding.rule == PROGRESS:
        return steps
    broken = finding.promise.name if finding.promise else finding.rule
    return [*steps[:-1], steps[-1]._replace(mark=f"breaks {broken}")]


def told_findings(cause: ViolationGroup[SimilarViolations], runs: int) -> Iterator[Finding]:
    """Yield each finding of ``cause`` with the story of its example. The check has made this many
    ``runs``."""
    location = cause.location or CauseLocation(cause=cause.number)
    is_located = bool(location.stack) or any(it.kind == "waits" for it in location.observations)
    seen = _describe_frequency(cause, runs) if runs > 1 else ""
    yield _told(cause.worst, seen, is_located=is_located)
    for group in cause.findings[1:]:
        yield _told(group, f"in {count(group.runs, 'run')}", is_located=False)


def _told(group: SimilarViolations, seen: str, *, is_located: bool) -> Finding:
    """Return the example of ``group`` in words. If it ``is_located``, the stack of its crash or
    its blocked goroutines are named with the places in the source."""
    finding = group.finding
    rule = finding.consequence[0] if finding.consequence else finding.rule
    harm = finding.harm or finding
    wire = finding.evidence
    later = ""
    if finding.consequence and not finding.harm:  # a library's harness gives only its line
        later = f"the same run then {_HARM_WORDS[rule]} (line {finding.consequence[1]})"
    files = " and ".join(dict.fromkeys(loss.file for loss in group.lost_files or ()))
    # The run shows only the order of the two. Another bug may have done the harm.
    title = harm.summary
    other = ("earlier", finding.summary)
    if finding.signature.key in (LOST_WRITE, REPEATED_WRITE):
        title = finding.summary
        other = ("later", harm.summary)
    rows: list[Row] = [
        ("run", settings_phrase(group.run.settings)),
        other if finding.harm else ("", ""),
        ("consequence", later),
        ("risk", "" if rule in CONSEQUENCES else risk_of([finding.rule])),
        _rule_row(finding),
        ("or", wire.alternative if isinstance(wire, WireFinding) else ""),
        ("needs", files and f"the loss of unsynced changes of {files}, as replays without it show"),
        *_stack_rows(finding, is_located=is_located),
        ("seen", seen),
        ("known", _excess(group)),
    ]
    name = finding.rule if group.run.world else group.name
    summary = f"{name}: {finding.summary}"
    if group.run.settings:  # they tell whom the bug affects
        summary = f"{settings_phrase(group.run.settings, MOST_SETTINGS)}: {summary}"
    steps = steps_of(group)
    traceback = _traceback(finding)
    if steps and traceback:
        steps[-1] = steps[-1]._replace(printed=[*steps[-1].printed, traceback])
    return Finding(
        violates=finding.rule,
        key=finding.signature.key,
        severity=severity_of([finding.rule, rule], unseen=UNSEEN_REASONS),
        title=title,
        summary=summary,
        rows=rows,
        introduction=_extent(group),
        steps=steps,
    )


def _traceback(finding: RunFinding) -> str:
    """Return the stacks of ``finding`` and its harm, as Go has printed them."""
    findings = filter(None, (finding, finding.harm))
    return "".join(it.evidence.traceback for it in findings if isinstance(it.evidence, Crash))


def other_rules(cause: ViolationGroup[SimilarViolations]) -> list[str]:
    """Return the rules and properties that other runs of ``cause`` violate first."""
    rules = {rule for each in cause.findings for rule in (each.finding.rule, *each.also)}
    return sorted(rules - {cause.worst.finding.rule})


def _describe_frequency(cause: ViolationGroup[SimilarViolations], runs: int) -> str:
    group = cause.worst
    text = f"in {runs_of(cause.findings):,} of {runs:,} runs"
    if group.run.world:
        is_common = all(it.needs & it.run.unusual for it in cause.findings)
        text += ", all after a loss of unsynced data" * bool(is_common and group.lost_files)
    elif needs := sorted(group.signature.needs):
        text += f", all with: {' and '.join(needs)}"
    return f"{text}; also as {', '.join(others)}" if (others := other_rules(cause)) else text


def _excess(group: SimilarViolations) -> str:
    """Return the words for a finding that is more frequent than the baseline allows."""
    if not (group.exceeded and group.exceeded.max_rate):
        return ""
    return (
        f"in at most {100 * group.exceeded.max_rate:g}% of the runs, by the baseline. So there "
        "is probably a second cause; this run may show either"
    )


def _rule_row(finding: RunFinding) -> Row:
    if isinstance(finding.evidence, WireFinding):
        return "rule", f"{finding.rule}: {finding.evidence.explanation}"
    if finding.promise:
        return "promise", str(finding.promise)
    if finding.rule == PROGRESS and isinstance(finding.evidence, NotedFinding):
        return "goal", _GOAL
    if finding.rule not in STATEMENTS or finding.rule == TOTALITY:
        return rule_row(finding.rule)
    first_sentence = re.split(r"(?<=\)\.) ", " ".join(STATEMENTS[finding.rule].split()))[0]
    return "property", f"{finding.rule}: {first_sentence}"


def _stack_rows(violation: RunFinding, *, is_located: bool) -> list[Row]:
    """Return the places of blocked goroutines, or the calls of a crash, if not yet located."""
    rows = {}
    for finding in filter(None, (violation, violation.harm)):
        evidence = finding.evidence
        if isinstance(evidence, NotedFinding):
            rows["blocked in"] = " < ".join(_frames(evidence.stack[:MOST_FRAMES]))
        elif isinstance(evidence, Crash) and finding.moments and not is_located:
            if finding.rule == PROGRESS:  # each frame is of another goroutine
                rows["blocked in"] = ", ".join(_frames(evidence.stack))
            else:
                rows.setdefault("stack", " < ".join(_frames(evidence.stack)))
    return [*rows.items()]


def _frames(stack: Sequence[StackFrame]) -> list[str]:
    return [f"{frame.function} ({frame.place})" for frame in stack]


def _extent(group: SimilarViolations) -> str:
    """Return the words that introduce the steps: in the world, the size of the example's run."""
    if isinstance(group.finding.evidence, RefutedLines) and not group.run.world:
        return "the operations that can be explained, and then one that cannot:"
    if not (group.run.world and (schedule := group.run.world.schedule)):
        return ""
    faults = sum(item["kind"] != "writeback" for item in schedule.faults)
    size = f"{count(faults, 'fault')} and {count(schedule.commands, 'command')}"
    servers = count(group.run.world.servers, "server")
    spares = group.run.world.spares
    servers += f" and {count(spares, 'spare')}" if spares else ""
    return f"{servers}, {size}, and then a fault-free phase:"
