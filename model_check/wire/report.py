"""The result of checking recordings of Raft messages, which ``raft-ref wire`` writes as JSON.

A `WireReport` has a `WireVerdict` for each recorded run. A verdict lists the violated rules with
the messages that prove them, and says how the implementation's fields were read. The docstrings are
also the descriptions in the JSON schema.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Literal, get_args

from msgspec import field
from msgspec.structs import replace

from model_check.adequacy import OF_RECORDING, Adequacy, adequacy
from model_check.output.report import Count, Report, ReportPart

WireVerdictName = Literal["violates", "malformed", "inconclusive", "conforms"]
"""The possible verdicts, from the worst to the best."""


class QuotedRecord(ReportPart, frozen=True, kw_only=True):
    """A line of the recording that is quoted as evidence."""

    line: int
    time: float | None
    """The recorded time in milliseconds."""
    event: str
    """The type of the record: its field `e`."""
    source: str
    """The server that sent the message, started, or applied."""
    destination: str | None
    method: str | None
    fields: Mapping[str, Any]
    """The fields as recorded. Of a long list of entries, only the first and the last are shown."""
    remark: str
    """A remark on what this line shows."""


LEADER_REMARK = "it leads"
"""The remark on a request that is quoted only to show who leads."""


def request_remark(candidate: object) -> str:
    """Return the remark on a request for a vote that is quoted only to show who has asked."""
    return f"the request of {candidate}"


class WireFinding(ReportPart, frozen=True, kw_only=True):
    """The first violation of a rule."""

    rule: str
    """A rule or a property of the specification; see raft-ref rules."""
    key: str = ""
    """The stable name of this way to break the rule. Unlike the summary, it is never reworded."""
    line: int
    summary: str
    """The event in words. Indexes are numbered as in the previous index of an AppendEntries."""
    explanation: str
    """The rule and its reason, with the section of the paper."""
    messages: Sequence[QuotedRecord]
    alternative: str = ""
    """Another cause that the messages allow."""


class WireHint(ReportPart, frozen=True, kw_only=True):
    """A pattern in the messages that suggests a bug, but proves no violation."""

    kind: Literal[
        "terms-without-leader",
        "elections-despite-heartbeats",
        "many-rejections",
        "follower-behind",
        "only-old-entries",
        "unchecked-heartbeat",
        "refuses-acknowledged",
    ]
    text: str
    lines: Sequence[int]
    """The lines of the recording that show examples."""


class ValueReading(ReportPart, frozen=True, kw_only=True):
    """How one kind of value was read."""

    method: str
    """The name of the method; empty for entries and applied values."""
    kind: str
    fields: Mapping[str, str]
    """The implementation's field for each role, such as prev_log_index."""


class WireVerdict(ReportPart, frozen=True, kw_only=True):
    """The verdict on one run."""

    file: str = ""
    verdict: WireVerdictName
    findings: Sequence[WireFinding] = ()
    """The violations, ordered by line. Later ones may follow from the first."""
    reasons: Sequence[str] = ()
    """The parts that are malformed, were not understood, or could not be checked."""
    withheld: Sequence[str] = ()
    """The reasons that name missing evidence, which no correction of the fields would supply."""
    unread: Sequence[str] = ()
    """The reasons that name a record or a field which was not understood."""
    misread: str = ""
    """The first part that is malformed or was not understood, without its line and its remedy."""
    hidden_changes: Sequence[str] = ()
    """The reasons that name a possible change of the members which no message shows."""
    hints: Sequence[WireHint] = ()
    notes: Sequence[str] = ()
    lines: Count = 0
    """The number of records."""
    reading: Sequence[ValueReading] = ()
    origins: Mapping[str, Sequence[int]] = field(default_factory=dict)
    """For each kind of index, its value for an empty log; two values if both are allowed for."""
    reached: Mapping[str, Count] = field(default_factory=dict)
    """How many servers, terms, leaders, commits, restarts and so on the run had."""
    milestones: Sequence[str] = ()
    """The events of the run without which a main property cannot fail, such as a commit."""


class WireReport(Report, frozen=True, kw_only=True):
    """The verdicts of `raft-ref wire`."""

    command: Literal["wire"] = "wire"
    verdict: WireVerdictName
    """The worst verdict of all runs."""
    wires: Sequence[WireVerdict]
    untested: str = ""
    """What a pass does not cover, since `--allow-untested` names it."""
    remedy: str = ""
    """If no run breaks a rule, but together they have tested too little: what to do."""


def wire_headline(wire: WireVerdict) -> str:
    """Return the reason for a verdict: the violated rules, or else the first obstacle to
    checking."""
    if wire.findings:
        return ", ".join(f"{finding.rule} at line {finding.line}" for finding in wire.findings)
    return wire.reasons[0] if wire.reasons else "the messages break no rule"


def wire_report(wires: Sequence[WireVerdict], allow_untested: Collection[str] = ()) -> WireReport:
    """Return the report on one or more runs. They pass only if together they have tested the main
    properties."""
    reached = {name for wire in wires for name in wire.milestones}
    remedy = "record a run in which entries commit and the leader then changes"
    tested = adequacy(OF_RECORDING, reached, remedy, allowed=allow_untested)
    if not all(wire.verdict == "conforms" for wire in wires):
        tested = Adequacy()
    elif tested.untested:
        why = [tested.lack]
        wires = [replace(wire, verdict="inconclusive", reasons=why, withheld=why) for wire in wires]
    worst = min((wire.verdict for wire in wires), key=get_args(WireVerdictName).index)
    return WireReport(verdict=worst, wires=wires, untested=tested.caveat, remedy=tested.advice)
