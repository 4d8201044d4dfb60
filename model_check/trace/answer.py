"""The `Answer` of ``raft-ref trace``.

A potential violation (see `claims`) makes the verdict inconclusive. A rule that needs a missing
claim is *unjudged*.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from model_check.explain.allowed import allowed_caveat
from model_check.explain.deviations import notes_on_deviations
from model_check.explain.notes import Note, note_rows, notes_section
from model_check.explain.severity import risk_of, rule_row
from model_check.explain.wording import plain_mismatch, unjudged_rows
from model_check.findings.consequence import SAFETY_VIOLATIONS
from model_check.findings.severity import severity_of
from model_check.output.answer import (
    FIRST_ONLY,
    Answer,
    Cause,
    Finding,
    Replay,
    Row,
    RunStep,
    Section,
)
from model_check.stepped.describe import server_name
from model_check.trace.claims import EVENT_NAMES, Claims
from model_check.trace.describe import (
    NO_CHANGE,
    describe_observed_fields,
    describe_sent,
    describe_step,
)
from model_check.trace.steps import Place
from model_check.trace.verdict import TraceVerdict, TraceViolation
from model_check.trace.whole import Trace
from raft_ref import NodeId
from raft_ref.support.text import listed, shortened
from spec.rules import RULES_BY_ID

_MOST_NOTES = 10
"""Maximum number of notes on unreadable files and torn lines that are printed."""


def trace_answer(verdict: TraceVerdict, command: Sequence[str]) -> Answer:
    """Return the answer. ``command`` checks the same files again; it is empty if none can."""
    trace = verdict.trace
    violation = verdict.violation
    servers = "; ".join(" ".join(row) for row in _server_rows(trace))
    steps = f"{verdict.matched:,} of {len(trace.steps):,} steps"
    allowed = f"{steps} before the violation" if violation else f"Raft allows {steps}"
    has_unchecked_steps = violation is not None and verdict.matched + 1 < len(trace.steps)
    notes = [*_notes(verdict)]
    return Answer(
        verdict=verdict.verdict,
        headline=_headline(verdict),
        causes=[_cause(violation, command)] if violation else [],
        checked=f"{allowed}; {servers}",
        caveats=[
            *([FIRST_ONLY] if has_unchecked_steps else []),
            ("may violate", _describe_potential(verdict.potential_violations)),
            ("not tested", verdict.adequacy.caveat),
            *unjudged_rows(dict(_unjudged_rules(verdict))),
            ("not shown", _describe_gaps(trace)),
            allowed_caveat(verdict.profile),
            *note_rows(notes),
            *_unused_input(trace),
        ],
        advice="" if violation else _advice(verdict),
        sections=[Section(rows=[*_figures(verdict)]), notes_section(notes)],
    )


def _headline(verdict: TraceVerdict) -> str:
    violation = verdict.violation
    if violation is not None:
        return f"{violation.name} at {violation.step.place}: {_explanation(violation)}"
    potential = [
        replace(it, explanation=_explanation(it)) for it in verdict.potential_violations[:1]
    ]
    reason = replace(verdict, potential_violations=tuple(potential)).reason
    return reason or "Raft allows every step, and nothing is violated"


def _explanation(violation: TraceViolation) -> str:
    """Return how a step breaks its rule, with words in place of any formula."""
    mismatch = violation.mismatch
    return plain_mismatch(mismatch) if mismatch else violation.explanation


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


def _cause(violation: TraceViolation, command: Sequence[str]) -> Cause:
    """Return the violation with the possible states before the step, the step itself, the state
    after it, and its outputs."""
    name = violation.name
    step = violation.step
    is_known = name in RULES_BY_ID or name in SAFETY_VIOLATIONS
    steps = [
        *(
            RunStep("or" if index else "before", state, weight=-index)
            for index, state in enumerate(violation.before)
        ),
        RunStep("step", describe_step(step), f"breaks {name}" if is_known else name),
        RunStep("after", describe_observed_fields(step.observed), weight=1),
        *(RunStep("it", output) for output in describe_sent(step)),
    ]
    rule = RULES_BY_ID.get(name)
    finding = Finding(
        violates=name,
        key=violation.mismatch.key if violation.mismatch else "",
        severity=severity_of([name]),
        title=risk_of([name]) if is_known else "no run of Raft explains this line",
        rows=[rule_row(name), ("expected", _describe_allowed_changes(violation))],
        details=[("cites", rule.citation if rule else "")],
        steps=[line for line in steps if line.text],
        replay=Replay(command) if command else None,
    )
    return Cause(findings=[finding])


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


def _server_rows(trace: Trace) -> Iterator[Row]:
    no_vote = "no vote at first" if trace.changes_members else "no vote"
    for name, servers, note in (
        ("servers", trace.servers, ""),
        ("learners", trace.learners, f" ({no_vote})"),
        ("joining", trace.joining, f" ({no_vote})"),
        ("unlisted", trace.unlisted, f" ({no_vote}: not among the servers)"),
    ):
        if servers:
            yield name, _describe_servers(trace, servers) + note


def _figures(verdict: TraceVerdict) -> Iterator[Row]:
    """Yield rows on the files and steps that were read, and on how they were checked."""
    trace = verdict.trace
    reading = trace.reading
    read = [file for file in reading.files if file.records]
    if read:
        sizes = [f"{file.name} ({file.records:,})" for file in read]
        files = f"{len(read):,} files: {listed(sizes, width=300)}" if read[1:] else read[0].name
        yield "read", f"{sum(file.records for file in read):,} lines of {files}"
    steps = trace.steps_by_server.items()
    yield "steps", listed([f"{server_name(server)} {count:,}" for server, count in steps], 20)
    yield "up to", "" if verdict.last is None else str(verdict.last)
    yield "profile", verdict.profile.name
    yield "features", ", ".join(sorted(trace.features))


def _unused_input(trace: Trace) -> Iterator[Row]:
    """Yield rows on the lines, kinds of messages and fields that were not checked."""
    reading = trace.reading
    read = [file for file in reading.files if file.records]
    first_skipped = [(file.name, *file.first_other) for file in read if file.first_other]
    if first_skipped:
        count = sum(file.other_lines for file in read)
        file_name, number, line = first_skipped[0]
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
    torn = verdict.trace.torn
    notes += (Note(f"{place} is cut off in the middle, and was left out") for place in torn)
    yield from notes[:_MOST_NOTES]
    if len(notes) > _MOST_NOTES:
        yield Note(f"{len(notes) - _MOST_NOTES:,} more notes on files are in the report of --json")
    # A doubt that is the verdict's reason is already in the headline.
    if reading.doubt is not None and reading.doubt != verdict.reason:
        yield Note(reading.doubt)


def _describe_potential(violations: Sequence[TraceViolation]) -> str:
    """Return how many steps may break a rule, in all and by rule; empty if none does."""
    if not violations:
        return ""
    times = Counter(violation.name for violation in violations).most_common()
    steps = "1 step" if len(violations) == 1 else f"{len(violations):,} steps"
    return f"{steps}: " + ", ".join(f"{name} ({count:,})" for name, count in times)


def _how_to_settle(trace: Trace, claims: Claims) -> str:
    """Return what else may explain a potential violation, and which claim would rule that out."""
    if claims.has_all_steps and (lacking := ", ".join(trace.lacking_for_members)):
        return f"other members in force may explain this, since the trace lacks {lacking}"
    if not claims.has_all_steps:
        explanation = "a missing line"
        condition = "none is missing"
        claim = "complete"
    else:
        explanation = "a step that shows in several lines"
        condition = "each line shows a whole step"
        claim = "synchronous"
    return f'{explanation} may explain this; if {condition}, say so in the first line ("{claim}")'


def _describe_servers(trace: Trace, servers: Iterable[NodeId]) -> str:
    named = ((server, trace.names[server]) for server in sorted(servers))
    names = [
        server_name(server) if name == str(server) else f"{server_name(server)} is {name}"
        for server, name in named
    ]
    return listed(names, 20)


def _describe_gaps(trace: Trace) -> str:
    """Return the fields of the state that some steps do not show, with the share of those steps."""
    steps = len(trace.steps)
    gaps = {name: steps - times for name, times in trace.steps.times_shown.items() if times < steps}
    return ", ".join(f"{name} in {count / steps:.0%} of the steps" for name, count in gaps.items())
