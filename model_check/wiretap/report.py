"""The verdict on a wire, which is also its JSON."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypeAlias, get_args

from msgspec import field

from model_check.present.json.report import Count, Report, ReportPart

WireWord: TypeAlias = Literal["violates", "malformed", "inconclusive", "conforms"]
"""From the worst to the best."""


class QuotedRecord(ReportPart, frozen=True, kw_only=True):
    """A line of the wire that is part of a proof."""

    line: int
    time: float | None
    """In milliseconds."""
    event: str
    """Its field `e`."""
    source: str
    """The server that sent the message, started, or applied."""
    destination: str | None
    method: str | None
    fields: Mapping[str, Any]
    """As they were recorded. Of a long list of entries, only the first and the last are shown."""
    remark: str
    """Its part in the proof."""


class WireFinding(ReportPart, frozen=True, kw_only=True):
    """The first breach of a rule."""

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
    """A sign that proves nothing."""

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
    """Examples."""


class ValueReading(ReportPart, frozen=True, kw_only=True):
    """How one kind of value was read."""

    method: str
    """Empty for entries and applied values."""
    kind: str
    fields: Mapping[str, str]
    """By role, the field that has it."""


class WireVerdict(ReportPart, frozen=True, kw_only=True):
    """The verdict on one run."""

    file: str = ""
    verdict: WireWord
    findings: Sequence[WireFinding] = ()
    """By line. Later ones may follow from the first."""
    reasons: Sequence[str] = ()
    """The parts that are malformed, were not understood, or could not be judged."""
    withheld: Sequence[str] = ()
    """Those of the reasons in which evidence is missing, so that no other reading would help."""
    unread: Sequence[str] = ()
    """The reasons that name a record or a field which was not understood."""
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


class WireReport(Report, frozen=True, kw_only=True):
    """The verdicts of `raft-ref wire`."""

    command: Literal["wire"] = "wire"
    verdict: WireWord
    """The worst of all."""
    wires: Sequence[WireVerdict]


def wire_report(wires: Sequence[WireVerdict]) -> WireReport:
    """The report on one or more runs."""
    worst = min((each.verdict for each in wires), key=get_args(WireWord).index)
    return WireReport(verdict=worst, wires=wires)
