"""The JSON report of ``raft-ref trace``.

`claims` explains claims and potential violations. The report also accounts for all input that was
skipped or not understood.
"""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Literal

from msgspec import Meta, field

from model_check.output.report import Count, Positive, Report, ReportPart
from model_check.trace.describe import describe_observed_fields, describe_sent, describe_step
from model_check.trace.files import TraceFormat
from model_check.trace.steps import Place
from model_check.trace.verdict import InconclusiveStep, TraceJudgement, TraceVerdict, TraceViolation
from model_check.trace.whole import Trace
from raft_ref import NodeId
from spec.rules import RULES_BY_ID

ServerNames = Mapping[str, str]
"""The name that the trace uses for each server, by the server's number."""


class TracePlacePart(ReportPart, frozen=True, kw_only=True):
    """A line of a trace."""

    line: Positive
    file: str | None
    """Null if there is only one file."""


class TraceViolationPart(ReportPart, frozen=True, kw_only=True):
    """The first step that Raft does not allow."""

    place: TracePlacePart
    server: Count
    rule: str | None
    """The id of the broken rule; null if it is something else."""
    name: str
    """The broken rule, the violated property, or whatever else is wrong."""
    explanation: str
    event: str
    seen: str
    """The observed state after the step."""
    outputs: Sequence[str]
    before: Sequence[str]
    """The states that the server may have been in before the step."""
    allowed: Sequence[str]
    """The states that Raft would have allowed after the step."""


class PotentialViolationPart(ReportPart, frozen=True, kw_only=True):
    """A step that would be a violation if the first line of the trace claimed more."""

    place: TracePlacePart
    server: Count
    name: str
    """The rule that it seems to break, or whatever else seems wrong."""
    explanation: str


class InconclusivePart(ReportPart, frozen=True, kw_only=True):
    """The first step that cannot be judged."""

    place: TracePlacePart
    server: Count
    reason: str
    event: str


class TraceFilePart(ReportPart, frozen=True, kw_only=True):
    """A file that was given, or found in a directory."""

    name: str
    lines: Count
    """The number of lines of the trace in the file, including the line that names the servers."""
    other_lines: Count
    """The number of other lines, such as those that a program logs for people."""
    first_other_line: Positive | None
    unread: str | None
    """Why the file has no line of the trace, such as "is not a text file"; else null."""


class ReadingPart(ReportPart, frozen=True, kw_only=True):
    """The lines that were read, and the lines that were not understood."""

    files: Sequence[TraceFilePart]
    """The files, in the order in which they were read."""
    steps_by_server: Mapping[str, Count]
    """The number of steps of each server that the first line names, by the server's number."""
    other_kinds: Mapping[str, Count]
    """The kinds of messages and events that the rules cannot read, with their numbers of lines."""
    ignored_fields: Sequence[str]
    """The fields that are not the format's, such as those of a logger."""
    doubt: str | None
    """Why something that was not understood may hide a violation. Unless it is null, the trace
    does not conform."""


class TraceFilesReport(Report, frozen=True, kw_only=True):
    """A report on a trace."""

    command: Literal["trace"] = "trace"
    files: Annotated[Sequence[str], Meta(min_length=1)]
    format: TraceFormat


class MalformedTraceReport(TraceFilesReport, frozen=True, kw_only=True):
    """The trace cannot be read."""

    verdict: Literal["malformed"] = "malformed"
    reason: str


class TraceReport(TraceFilesReport, frozen=True, kw_only=True):
    """The result of checking a trace that could be read."""

    verdict: TraceJudgement
    profile: str
    features: Sequence[str]
    """The features that the trace declares, whose rules bind its servers, too."""
    unjudged: Mapping[str, Sequence[str]]
    """The rules of these features that were not checked, each with the claims that it needs."""
    servers: ServerNames
    """The servers that have a vote: by number, the name in the trace."""
    learners: ServerNames
    """Servers without a vote that the trace has lines of, likewise."""
    joining: ServerNames
    """The servers that have steps, and are no members at first."""
    unlisted: ServerNames
    """Other senders and receivers of messages, likewise; they have no vote."""
    read: ReadingPart
    lines: Count
    torn: Sequence[TracePlacePart]
    """Last lines of files that were cut off in the middle, and left out."""
    steps: Count
    steps_showing: Mapping[str, Count]
    """For each part of the state, the number of steps that show it. Where a step does not show it,
    any value is possible."""
    steps_allowed: Count
    """The number of steps that Raft allows, up to the first violation."""
    last_allowed: TracePlacePart | None
    """The end of the last of these steps."""
    violation: TraceViolationPart | None
    inconclusive: InconclusivePart | None
    potential_violations: Sequence[PotentialViolationPart]
    """The steps that seem to break a rule, but that the trace claims too little to be sure of."""
    notes: Sequence[str]
    """Remarks on how the trace was read, as sentences."""
    untested: Mapping[str, str] = field(default_factory=dict)
    """If Raft allows every step: the main properties that had no chance to fail, each with the
    first milestone that it lacked. The trace conforms only if `--allow-untested` names them all."""


def trace_report(
    verdict: TraceVerdict, paths: Sequence[Path], trace_format: TraceFormat
) -> TraceReport:
    """Return the report of a trace that was read and checked."""
    trace = verdict.trace
    return TraceReport(
        files=[str(path) for path in paths],
        format=trace_format,
        verdict=verdict.verdict,
        profile=verdict.profile.name,
        features=sorted(trace.features),
        unjudged=verdict.unjudged,
        servers=_server_names(trace, trace.servers),
        learners=_server_names(trace, trace.learners),
        joining=_server_names(trace, trace.joining),
        unlisted=_server_names(trace, trace.unlisted),
        read=_reading_part(trace),
        lines=trace.lines,
        torn=[_place_part(place) for place in trace.torn],
        steps=len(trace.steps),
        steps_showing=trace.steps.times_shown,
        steps_allowed=verdict.matched,
        last_allowed=None if verdict.last is None else _place_part(verdict.last),
        violation=None if verdict.violation is None else _violation_part(verdict.violation),
        inconclusive=None
        if verdict.inconclusive is None
        else _inconclusive_part(verdict.inconclusive),
        potential_violations=[
            _potential_violation_part(violation) for violation in verdict.potential_violations
        ],
        notes=trace.notes,
        untested={**verdict.adequacy.untested, **verdict.adequacy.allowed},
    )


def malformed_report(
    paths: Sequence[Path], trace_format: TraceFormat, reason: str
) -> MalformedTraceReport:
    """Return the report of a trace that cannot be read."""
    return MalformedTraceReport(
        files=[str(path) for path in paths], format=trace_format, reason=reason
    )


def _reading_part(trace: Trace) -> ReadingPart:
    reading = trace.reading
    files = [
        TraceFilePart(
            name=file.name,
            lines=file.records,
            other_lines=file.other_lines,
            first_other_line=file.first_other[0] if file.first_other else None,
            unread=file.unread,
        )
        for file in reading.files
    ]
    return ReadingPart(
        files=files,
        steps_by_server={str(server): count for server, count in trace.steps_by_server.items()},
        other_kinds=dict(reading.other_kinds),
        ignored_fields=reading.ignored_fields,
        doubt=reading.doubt,
    )


def _server_names(trace: Trace, servers: Iterable[NodeId]) -> ServerNames:
    return {str(server): trace.names[server] for server in sorted(servers)}


def _violation_part(violation: TraceViolation) -> TraceViolationPart:
    step = violation.step
    return TraceViolationPart(
        place=_place_part(step.place),
        server=step.server,
        rule=violation.name if violation.name in RULES_BY_ID else None,
        name=violation.name,
        explanation=violation.explanation,
        event=describe_step(step),
        seen=describe_observed_fields(step.observed),
        outputs=list(describe_sent(step)),
        before=violation.before,
        allowed=violation.allowed,
    )


def _potential_violation_part(found: TraceViolation) -> PotentialViolationPart:
    return PotentialViolationPart(
        place=_place_part(found.step.place),
        server=found.step.server,
        name=found.name,
        explanation=found.explanation,
    )


def _inconclusive_part(inconclusive: InconclusiveStep) -> InconclusivePart:
    step = inconclusive.step
    return InconclusivePart(
        place=_place_part(step.place),
        server=step.server,
        reason=inconclusive.reason,
        event=describe_step(step),
    )


def _place_part(place: Place) -> TracePlacePart:
    return TracePlacePart(line=place.number, file=place.file or None)
