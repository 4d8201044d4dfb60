"""The default and the verbose output of ``raft-ref trace``.

A potential violation (see `claims`) makes the verdict inconclusive. A rule that needs a missing
claim is *unjudged*.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from model_check.explain.allowed import allowed_caveat
from model_check.explain.deviations import describe_deviations, notes_on_deviations
from model_check.explain.notes import Note, note_rows
from model_check.explain.severity import risk_of, rule_row
from model_check.explain.wording import plain, plain_mismatch, unjudged_rows
from model_check.findings.consequence import SAFETY_VIOLATIONS
from model_check.findings.severity import severity_of
from model_check.output.rows import as_line, as_rows
from model_check.present.text.answer import (
    FIRST_ONLY,
    AnswerCause,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.recorded.traces.claims import EVENT_NAMES, Claims
from model_check.recorded.traces.describe import (
    NO_CHANGE,
    describe_observed_fields,
    describe_sent,
    describe_step,
)
from model_check.recorded.traces.steps import Place
from model_check.recorded.traces.verdict import TraceVerdict, TraceViolation
from model_check.recorded.traces.whole import Trace
from model_check.stepped.describe import server_name
from raft_ref import NodeId
from raft_ref.files.text import listed, shortened
from spec.rules import RULES_BY_ID

_MOST_NOTES = 10
"""Maximum number of notes on unreadable files and torn lines that are printed."""


def trace_lines(verdict: TraceVerdict) -> Iterator[str]:
    """Yield the verbose text: the verdict, what was read, and any step that Raft forbids."""
    return map(as_line, _verbose_lines(verdict))


def _verbose_lines(verdict: TraceVerdict) -> Iterator[str]:
    trace, violation = verdict.trace, verdict.violation
    yield _headline(verdict)
    last = "" if verdict.last is None else f", up to {verdict.last}"
    rows = [
        *_server_rows(trace),
        *_reading_rows(trace),
        ("allowed", f"{verdict.matched:,} of {len(trace.steps):,} steps{last}"),
        ("profile", verdict.profile.name + describe_deviations(verdict.profile)),
    ]
    if trace.features:
        rows.append(("features", ", ".join(sorted(trace.features))))
    if partly := _describe_gaps(trace):
        rows.append(("not shown", partly))
    rows += [("not tested", verdict.adequacy.caveat), ("next", verdict.adequacy.advice)]
    if verdict.potential_violations:
        rows.append(("may violate", _describe_potential(verdict.potential_violations)))
    yield from as_rows(rows)
    yield from (f"not judged: {rule}, since {why}" for rule, why in _unjudged_rules(verdict))
    yield from map(str, _notes(verdict))
    if violation is not None:
        yield from _violation_lines(violation)


def trace_answer(verdict: TraceVerdict, replay: Sequence[str]) -> ShortAnswer:
    """Return the one-screen default output. The command ``replay`` checks the same files again."""
    trace, violation, potential = verdict.trace, verdict.violation, verdict.potential_violations
    is_pass = verdict.verdict == "conforms"
    servers = "; ".join(" ".join(row) for row in _server_rows(trace))
    steps = f"{verdict.matched:,} of {len(trace.steps):,} steps"
    has_unchecked_steps = violation is not None and verdict.matched + 1 < len(trace.steps)
    return ShortAnswer(
        headline=_plain_headline(verdict),
        is_pass=is_pass,
        causes=[_violation_as_cause(violation)] if violation else [],
        checked=f"{steps} before the violation" if violation else f"Raft allows {steps}",
        effort=f"; {servers}",
        caveats=[
            *([FIRST_ONLY] if has_unchecked_steps else []),
            ("may violate", _describe_potential(potential) if potential else ""),
            ("not tested", verdict.adequacy.caveat),
            *unjudged_rows(dict(_unjudged_rules(verdict))),
            ("not shown", _describe_gaps(trace), _describe_gaps(trace, is_brief=True)),
            allowed_caveat(verdict.profile),
            *note_rows(_notes(verdict)),
            *rows_without(_reading_rows(trace), ("read", "steps")),
        ],
        advice="" if violation else _advice(verdict),
        replay=replay if violation else (),
    )


def _advice(verdict: TraceVerdict) -> str:
    """Return what the user should do next, after a verdict without a certain violation."""
    if verdict.potential_violations:
        claims = verdict.trace.claims_of(verdict.potential_violations[0].step.server)
        return f"{_how_to_settle(verdict.trace, claims)}; see spec/formats/trace_format.md"
    if verdict.adequacy.untested:
        return verdict.adequacy.advice
    if verdict.reason is None:
        return "this covers one recorded run; raft-ref conform searches others"
    return "log the missing steps or fields, and check again; see spec/formats/trace_format.md"


def _violation_as_cause(violation: TraceViolation) -> AnswerCause:
    """Return the violation for the default output: the possible states before the step, the step
    itself, the state after it, and its outputs."""
    name, step = violation.name, violation.step
    is_known = name in RULES_BY_ID or name in SAFETY_VIOLATIONS
    steps = [
        *(
            KeyStep("or" if index else "before", state, weight=-index)
            for index, state in enumerate(violation.before)
        ),
        KeyStep("step", describe_step(step), f"breaks {name}" if is_known else name),
        KeyStep("after", describe_observed_fields(step.observed), weight=1),
        *(KeyStep("it", output) for output in describe_sent(step)),
    ]
    return AnswerCause(
        severity=severity_of([name]),
        title=risk_of([name]) if is_known else "no run of Raft explains this line",
        rows=[rule_row(name), ("expected", _describe_allowed_changes(violation))],
        steps=[line for line in steps if line.text],
    )


def _describe_allowed_changes(violation: TraceViolation) -> str:
    """Return the changes of state that Raft allows in the violating step, as a sentence."""
    ways = ["keeps its state"] if NO_CHANGE in violation.allowed else []
    if changes := [change for change in violation.allowed if change != NO_CHANGE]:
        ways.append(f"changes only to {'; or to '.join(changes)}")
    return f"in this step, S{violation.step.server} {', or '.join(ways)}" if ways else ""


def _unjudged_rules(verdict: TraceVerdict) -> Iterator[tuple[str, str]]:
    """Yield the id of each rule that was not checked, with the claims that it would need."""
    for rule, lacking in verdict.unjudged.items():
        needed = (f"complete {claim}" if claim in EVENT_NAMES else claim for claim in lacking)
        yield rule, f"the trace does not claim: {', '.join(needed)}"


def _notes(verdict: TraceVerdict) -> Iterator[Note]:
    yield from _notes_on_files(verdict)
    yield from map(Note, verdict.trace.notes)
    yield from notes_on_deviations(verdict.profile)
    if verdict.potential_violations:
        yield Note(_advice(verdict), is_verbose_only=True)  # the default output has the row "next"


def _server_rows(trace: Trace) -> Iterator[tuple[str, str]]:
    no_vote = "no vote at first" if trace.changes_members else "no vote"
    for name, servers, note in (
        ("servers", trace.servers, ""),
        ("learners", trace.learners, f" ({no_vote})"),
        ("joining", trace.joining, f" ({no_vote})"),
        ("unlisted", trace.unlisted, f" ({no_vote}: not among the servers)"),
    ):
        if servers:
            yield name, _describe_servers(trace, servers) + note


def _reading_rows(trace: Trace) -> Iterator[tuple[str, str]]:
    """Yield rows on the input: the files and steps that were read, and what was skipped."""
    reading = trace.reading
    read = [file for file in reading.files if file.records]
    if read:
        sizes = [f"{file.name} ({file.records:,})" for file in read]
        files = f"{len(read):,} files: {listed(sizes, width=300)}" if read[1:] else read[0].name
        yield "read", f"{sum(file.records for file in read):,} lines of {files}"
    steps = trace.steps_by_server.items()
    yield "steps", listed([f"{server_name(server)} {count:,}" for server, count in steps], 20)
    if first_skipped := [(file.name, *file.first_other) for file in read if file.first_other]:
        count, (file_name, number, line) = sum(file.other_lines for file in read), first_skipped[0]
        others = "1 other line," if count == 1 else f"{count:,} other lines, such as"
        yield "skipped", f"{others} {Place(number, file_name if read[1:] else '')}: {line}"
    kinds = Counter(reading.other_kinds).most_common()
    yield "other kinds", listed([f"{shortened(kind, 60)} ({count:,})" for kind, count in kinds])
    if reading.ignored_fields:
        yield "ignored", f"the fields {listed(reading.ignored_fields, 20)}"


def _notes_on_files(verdict: TraceVerdict) -> Iterator[Note]:
    """Yield notes on the files and lines that could not be read."""
    reading = verdict.trace.reading
    notes = [Note(f"{file.name} {file.unread}") for file in reading.files if file.unread]
    for place in verdict.trace.torn:
        text = f"{place} is cut off in the middle, and was left out"
        notes.append(Note(text, caveat=("note", text, "a torn line was left out")))
    yield from notes[:_MOST_NOTES]
    if len(notes) > _MOST_NOTES:
        yield Note(f"{len(notes) - _MOST_NOTES:,} more notes on files are in the report of --json")
    # A doubt that is the verdict's reason is already in the headline.
    if reading.doubt is not None and reading.doubt != verdict.reason:
        yield Note(reading.doubt)


def _describe_potential(violations: Sequence[TraceViolation]) -> str:
    """Return how many steps may break a rule, in all and by rule."""
    times = Counter(violation.name for violation in violations).most_common()
    steps = "1 step" if len(violations) == 1 else f"{len(violations):,} steps"
    return f"{steps}: " + ", ".join(f"{name} ({count:,})" for name, count in times)


def _how_to_settle(trace: Trace, claims: Claims) -> str:
    """Return what else may explain a potential violation, and which claim would rule that out."""
    if claims.has_all_steps and (lacking := ", ".join(trace.lacking_for_members)):
        return f"other members in force may explain this, since the trace lacks {lacking}"
    if not claims.has_all_steps:
        explanation, condition, claim = "a missing line", "none is missing", "complete"
    else:
        explanation = "a step that shows in several lines"
        condition, claim = "each line shows a whole step", "synchronous"
    return f'{explanation} may explain this; if {condition}, say so in the first line ("{claim}")'


def _headline(verdict: TraceVerdict) -> str:
    if (violation := verdict.violation) is not None:
        return f"violates: {violation.name} at {violation.step.place}: {violation.explanation}"
    if verdict.reason is not None:
        return f"inconclusive: {verdict.reason}"
    return "conforms: Raft allows every step, and nothing is violated"


def _plain_headline(verdict: TraceVerdict) -> str:
    """Return the headline with the broken rule explained in the words of the default output."""

    def reworded(violation: TraceViolation) -> TraceViolation:
        mismatch = violation.mismatch
        words = plain_mismatch(mismatch) if mismatch else plain(violation.explanation)
        return replace(violation, explanation=words)

    certain = reworded(verdict.violation) if verdict.violation else None
    potential = tuple(map(reworded, verdict.potential_violations[:1]))
    return _headline(replace(verdict, violation=certain, potential_violations=potential))


def _violation_lines(violation: TraceViolation) -> Iterator[str]:
    """Yield the verbose lines on the forbidden step, and on what Raft would have allowed."""
    step, rule = violation.step, RULES_BY_ID.get(violation.name)
    if rule is not None:
        yield from as_rows([("rule", rule.statement), ("cites", rule.citation)])
    yield ""
    yield describe_step(step)
    rows = [
        ("before" if number == 0 else "or", text) for number, text in enumerate(violation.before)
    ]
    rows += [("seen after", describe_observed_fields(step.observed))]
    rows += [("" if number else "it", text) for number, text in enumerate(describe_sent(step))]
    yield from as_rows(rows)
    if violation.allowed:
        yield "  Raft would allow any one of these changes:"
        yield from (f"    {text}" for text in violation.allowed)


def _describe_servers(trace: Trace, servers: Iterable[NodeId]) -> str:
    named = ((server, trace.names[server]) for server in sorted(servers))
    names = [
        server_name(server) if name == str(server) else f"{server_name(server)} is {name}"
        for server, name in named
    ]
    return listed(names, 20)


def _describe_gaps(trace: Trace, *, is_brief: bool = False) -> str:
    """Return the fields of the state that some steps do not show, with the share of those steps."""
    steps = len(trace.steps)
    gaps = {name: steps - times for name, times in trace.steps.times_shown.items() if times < steps}
    template = "{} ({:.0%})" if is_brief else "{} in {:.0%} of the steps"
    return ", ".join(template.format(name, count / steps) for name, count in gaps.items())
