"""The verdict on a trace as text: ``raft-ref trace``."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from model_check.findings.cost import SAFETY
from model_check.oracle.describe import server_name
from model_check.oracle.traces.claims import EVENT_NAMES, Claims
from model_check.oracle.traces.describe import (
    NO_CHANGE,
    describe_observed_fields,
    describe_sent,
    describe_step,
)
from model_check.oracle.traces.steps import Place
from model_check.oracle.traces.verdict import TraceVerdict, TraceViolation
from model_check.oracle.traces.whole import Trace
from model_check.present.text.advice import next_step
from model_check.present.text.allowed import allowed_caveat
from model_check.present.text.answer import (
    FIRST_ONLY,
    AnswerCause,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.rows import as_line, as_rows
from model_check.present.text.severity import risk_of, rule_row, severity_of
from model_check.present.text.wording import note_rows, plain, unjudged_rows
from raft_ref import NodeId
from raft_ref.files.text import listed, shortened
from spec.rules import RULES_BY_ID

_MOST_NOTES = 10


def trace_lines(verdict: TraceVerdict) -> Iterator[str]:
    """The verdict, what it rests on, and the step that Raft forbids, if there is one."""
    return map(as_line, _lines(verdict))


def _lines(verdict: TraceVerdict) -> Iterator[str]:
    trace, violation = verdict.trace, verdict.violation
    yield _headline(verdict)
    last = "" if verdict.last is None else f", up to {verdict.last}"
    rows = [
        *_server_rows(trace),
        *_reading_rows(trace),
        ("allowed", f"{verdict.matched:,} of {len(trace.steps):,} steps{last}"),
        ("profile", verdict.profile.name + describe_departures(verdict.profile)),
    ]
    if trace.features:
        rows.append(("features", ", ".join(sorted(trace.features))))
    if partly := _describe_gaps(trace):
        rows.append(("not shown", partly))
    if verdict.potential_violations:
        rows.append(("may violate", _describe_potential(verdict.potential_violations)))
    yield from as_rows(rows)
    yield from (f"not judged: {rule}, since {why}" for rule, why in _unjudged(verdict))
    yield from _notes(verdict)
    if violation is not None:
        yield from _details(violation)


def trace_answer(verdict: TraceVerdict, replay: Sequence[str]) -> ShortAnswer:
    """The default answer. The command ``replay`` checks the same files again."""
    trace, violation, potential = verdict.trace, verdict.violation, verdict.potential_violations
    is_pass = verdict.verdict == "conforms"
    servers = "; ".join(" ".join(row) for row in _server_rows(trace))
    steps = f"{verdict.matched:,} of {len(trace.steps):,} steps"
    advice = "" if violation else _advice(verdict)
    return ShortAnswer(
        headline=plain(_headline(verdict)),
        is_pass=is_pass,
        causes=[_cause(violation)] if violation else [],
        checked=f"{steps} before the violation" if violation else f"Raft allows {steps}",
        effort=f"; {servers}",
        caveats=[
            *[FIRST_ONLY] * (violation is not None and verdict.matched + 1 < len(trace.steps)),
            ("may violate", _describe_potential(potential) if potential else ""),
            *unjudged_rows(dict(_unjudged(verdict))),
            (
                "not shown",
                gaps := _describe_gaps(trace),
                re.sub(r"in (\S+) of the steps", r"(\1)", gaps),
            ),
            allowed_caveat(verdict.profile),
            *note_rows(each for each in _notes(verdict) if each != f"note: {advice}"),
            *rows_without(_reading_rows(trace), ("read", "steps")),
        ],
        advice=advice,
        replay=replay if violation else (),
    )


def _advice(verdict: TraceVerdict) -> str:
    if verdict.potential_violations:
        claims = verdict.trace.claims_of(verdict.potential_violations[0].step.server)
        return f"{_how_to_settle(verdict.trace, claims)}; see spec/formats/trace_format.md"
    if verdict.reason is None:
        return "this covers one recorded run; raft-ref conform searches others"
    more = "log the missing steps or fields, and check again; see spec/formats/trace_format.md"
    return next_step(verdict.reason, more)


def _cause(violation: TraceViolation) -> AnswerCause:
    name, step = violation.name, violation.step
    is_known = name in RULES_BY_ID or name in SAFETY
    steps = [
        *(
            KeyStep("or" if at else "before", it, weight=-at)
            for at, it in enumerate(violation.before)
        ),
        KeyStep("step", describe_step(step), f"breaks {name}" if is_known else name),
        KeyStep("after", describe_observed_fields(step.observed), weight=1),
        *(KeyStep("it", each) for each in describe_sent(step)),
    ]
    return AnswerCause(
        severity=severity_of([name]),
        title=risk_of([name]) if is_known else "no run of Raft explains this line",
        rows=[rule_row(name), ("expected", _expected(violation))],
        steps=[each for each in steps if each.text],
    )


def _expected(violation: TraceViolation) -> str:
    """The changes of state that Raft allows in the violating step, as a sentence."""
    role = r"(^|, )(follower|pre.candidate|candidate|leader)(?=,|$)"
    changes = [re.sub(role, r"\1the role \2", it) for it in violation.allowed if it != NO_CHANGE]
    ways = ["keeps its state"] * (NO_CHANGE in violation.allowed)
    ways += [f"changes only to {'; or to '.join(changes)}"] * bool(changes)
    return f"in this step, S{violation.step.server} {', or '.join(ways)}" if ways else ""


def _unjudged(verdict: TraceVerdict) -> Iterator[tuple[str, str]]:
    for rule, lacking in verdict.unjudged.items():
        needed = (f"complete {each}" if each in EVENT_NAMES else each for each in lacking)
        yield rule, f"the trace does not claim: {', '.join(needed)}"


def _notes(verdict: TraceVerdict) -> Iterator[str]:
    trace = verdict.trace
    yield from (f"note: {each}" for each in _notes_on_files(verdict))
    yield from (f"note: {each}" for each in trace.notes)
    yield from notes_on_departures(verdict.profile)
    if verdict.potential_violations:
        yield f"note: {_advice(verdict)}"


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
    reading = trace.reading
    read = [each for each in reading.files if each.records]
    if read:
        of_each = [f"{each.name} ({each.records:,})" for each in read]
        files = f"{len(read):,} files: {listed(of_each, width=300)}" if read[1:] else read[0].name
        yield "read", f"{sum(each.records for each in read):,} lines of {files}"
    steps = trace.steps_by_server.items()
    yield "steps", listed([f"{server_name(server)} {count:,}" for server, count in steps], 20)
    if firsts := [(each.name, *each.first_other) for each in read if each.first_other]:
        count, (file, number, line) = sum(each.other_lines for each in read), firsts[0]
        others = "1 other line," if count == 1 else f"{count:,} other lines, such as"
        yield "skipped", f"{others} {Place(number, file if read[1:] else '')}: {line}"
    kinds = Counter(reading.other_kinds).most_common()
    yield "other kinds", listed([f"{shortened(kind, 60)} ({count:,})" for kind, count in kinds])
    if reading.ignored_fields:
        yield "ignored", f"the fields {listed(reading.ignored_fields, 20)}"


def _notes_on_files(verdict: TraceVerdict) -> Iterator[str]:
    trace = verdict.trace
    notes = [f"{each.name} {each.unread}" for each in trace.reading.files if each.unread]
    notes += [f"{place} is cut off in the middle, and was left out" for place in trace.torn]
    yield from notes[:_MOST_NOTES]
    if notes[_MOST_NOTES:]:
        yield f"{len(notes) - _MOST_NOTES:,} more notes on files are in the report of --json"
    if trace.reading.doubt not in (None, verdict.reason):
        yield str(trace.reading.doubt)


def _describe_potential(violations: Sequence[TraceViolation]) -> str:
    """How many steps may break a rule, in all and by rule."""
    times = Counter(each.name for each in violations).most_common()
    steps = "1 step" if len(violations) == 1 else f"{len(violations):,} steps"
    return f"{steps}: " + ", ".join(f"{name} ({count:,})" for name, count in times)


def _how_to_settle(trace: Trace, claims: Claims) -> str:
    """The claim in the first line that turns a potential violation into a violation."""
    if claims.has_all_steps and (lacking := ", ".join(trace.lacking_for_members)):
        return f"other members in force may explain this, since the trace lacks {lacking}"
    if not claims.has_all_steps:
        excuse, condition, claim = "a missing line", "none is missing", "complete"
    else:
        excuse, condition = "a step that shows in several lines", "each line shows a whole step"
        claim = "synchronous"
    return f'{excuse} may explain this; if {condition}, say so in the first line ("{claim}")'


def _headline(verdict: TraceVerdict) -> str:
    if (violation := verdict.violation) is not None:
        return f"violates: {violation.name} at {violation.step.place}: {violation.explanation}"
    if verdict.reason is not None:
        return f"inconclusive: {verdict.reason}"
    return "conforms: Raft allows every step, and nothing is violated"


def _details(violation: TraceViolation) -> Iterator[str]:
    """The forbidden step, and what Raft would have allowed instead."""
    step, rule = violation.step, RULES_BY_ID.get(violation.name)
    if rule is not None:
        yield from as_rows([("rule", rule.statement), ("cites", rule.citation)])
    yield ""
    yield describe_step(step)
    rows = [
        ("before" if number == 0 else "or", each) for number, each in enumerate(violation.before)
    ]
    rows += [("seen after", describe_observed_fields(step.observed))]
    rows += [("" if number else "it", each) for number, each in enumerate(describe_sent(step))]
    yield from as_rows(rows)
    if violation.allowed:
        yield "  Raft would allow any one of these changes:"
        yield from (f"    {each}" for each in violation.allowed)


def _describe_servers(trace: Trace, servers: Iterable[NodeId]) -> str:
    named = ((server, trace.names[server]) for server in sorted(servers))
    names = [
        server_name(server) if name == str(server) else f"{server_name(server)} is {name}"
        for server, name in named
    ]
    return listed(names, 20)


def _describe_gaps(trace: Trace) -> str:
    """The fields of the state that the trace does not show in every step."""
    steps = len(trace.steps)
    gaps = {name: steps - times for name, times in trace.steps.times_shown.items() if times < steps}
    parts = [f"{name} in {count / steps:.0%} of the steps" for name, count in gaps.items()]
    return ", ".join(parts)
