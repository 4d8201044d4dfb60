"""Formats the full report of ``raft-ref wire`` as text, which ``--verbose`` prints.

Each violated rule is shown with the quoted messages that prove it.
"""

from __future__ import annotations

import json
import textwrap
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from model_check.output.rows import as_line, as_rows
from model_check.recorded.wire.report import (
    QuotedRecord,
    WireFinding,
    WireHint,
    WireReport,
    WireVerdict,
)
from raft_ref.files.text import abridged, listed, shortened

EXPECTED_EVENTS = ("leaders", "committed entries", "applied commands", "restarts", "snapshots")
"""The events that a meaningful check includes. A report warns of any that no run has reached."""
LATER_FINDINGS = "Later findings may follow from the first."
REMEDY = (
    "--fields corrects the reading (see spec/formats/wire_format.md); until then, most rules are "
    "not checked"
)
NOT_REACHED_SUFFIX = ": the verdict says nothing about these"
HINT_LINES_PREFIX = ". See line "
_ORIGINS = {
    "prev": ("append", "prev_log_index"),
    "last": ("vote", "last_log_index"),
    "commit": ("append", "commit"),
    "snapshot": ("snapshot", "last_included_index"),
    "apply": ("apply", "index"),
}
"""The kind of value and the role of each index whose value for an empty log is shown."""
_MOMENTS = {"send": "", "deliver": " arrives", "handled": " reply", "return": " reply arrives"}
"""The words after a method's name, by the type of the quoted record."""


def wire_lines(report: WireReport) -> Iterator[str]:
    """Yield each run's verdict, summary, reading and findings. An unchanged reading is not
    repeated."""
    is_several, shown = len(report.wires) > 1, None
    if is_several:
        yield f"{report.verdict}: {wire_tally(report)}"
    for wire in report.wires:
        if is_several:
            yield ""
        yield as_line(f"{wire.verdict}: {wire_headline(wire)}")
        reading = list(reading_rows(wire))
        yield from as_rows([*summary_rows(wire), *(reading if reading != shown else ())])
        shown = reading
        for finding in wire.findings:
            yield from finding_lines(finding, {})
        if len(wire.findings) > 1:
            yield from ("", LATER_FINDINGS)
    yield from as_rows([("not tested", report.untested), ("next", report.remedy)])


def wire_tally(report: WireReport) -> str:
    """Return a phrase that says how many runs have each verdict."""
    counts = Counter(wire.verdict for wire in report.wires)
    tally = ", ".join(f"{word} {count:,}" for word, count in counts.most_common())
    return f"of {len(report.wires):,} runs, each judged on its own: {tally}"


def wire_headline(wire: WireVerdict) -> str:
    """Return the reason for a verdict: the violated rules, or else the first obstacle to
    checking."""
    if wire.findings:
        return ", ".join(f"{finding.rule} at line {finding.line}" for finding in wire.findings)
    return wire.reasons[0] if wire.reasons else "the messages break no rule"


def summary_rows(wire: WireVerdict) -> Iterator[tuple[str, str]]:
    """Yield rows on the input, the events that the run had and lacked, problems, hints and
    notes."""
    if not wire.reached:
        yield "not judged", "" if wire.verdict == "malformed" else wire.file
        return
    yield "read", f"{wire.file}: {wire.lines:,} lines"
    yield "reached", ", ".join(f"{name} {count:,}" for name, count in wire.reached.items() if count)
    if lacking := [name for name in EXPECTED_EVENTS if not wire.reached[name]]:
        yield not_reached_row(lacking)
    # Without findings, the headline already has the first reason.
    other_reasons = wire.reasons if wire.findings else wire.reasons[1:]
    yield from (("unknown", reason) for reason in other_reasons)
    if len(wire.reasons) > len(wire.withheld):
        yield "remedy", REMEDY
    yield from map(hint_row, wire.hints)
    yield from (("note", note) for note in wire.notes)


def not_reached_row(events: Iterable[str]) -> tuple[str, str]:
    """Return the row that warns of events which never occurred, such as restarts."""
    return "not reached", ", ".join(events) + NOT_REACHED_SUFFIX


def hint_row(hint: WireHint) -> tuple[str, str]:
    """Return the row for a hint, with the lines of the recording that show examples."""
    return "hint", hint.text + HINT_LINES_PREFIX + listed(hint.lines)


def reading_rows(wire: WireVerdict) -> Iterator[tuple[str, str]]:
    """Yield rows that say how the fields were read, and where indexes begin."""
    names: dict[tuple[str, str], str] = {}
    for reading in wire.reading:
        names |= {(reading.kind, role): name for role, name in reading.fields.items()}
        roles = ", ".join(
            f"{role} = {shortened(name, 60)}" for role, name in reading.fields.items()
        )
        is_reply = reading.kind.endswith("reply")
        method = ("to " if is_reply else "") + shortened(reading.method, 60)
        yield "reply" if is_reply else reading.kind, ": ".join(filter(None, [method, roles]))
    ends = (
        f"{' or '.join(map(str, wire.origins[origin]))} in {shortened(names[role], 60)}"
        for origin, role in _ORIGINS.items()
        if role in names
    )
    yield "empty log", ", ".join(ends)


def quoted_what(record: QuotedRecord) -> str:
    """Return the event of a record in words, such as "0 -> 1 AppendEntries arrives"."""
    source = shortened(record.source, 40)
    if record.method is None:
        return f"{source} {'starts' if record.event == 'up' else 'applies'}"
    destination, method = shortened(record.destination or "", 40), shortened(record.method, 60)
    return f"{source} -> {destination} {method}{_MOMENTS[record.event]}"


def quoted_fields(record: QuotedRecord) -> str:
    """Return a message's fields as ``name=value``, under the implementation's own names."""
    pairs = (
        f"{shortened(name, 60)}={abridged(json.dumps(value, ensure_ascii=False), 200)}"
        for name, value in record.fields.items()
    )
    return abridged(" ".join(pairs), 1000)


def quoted_lines(record: QuotedRecord) -> Iterator[str]:
    """Yield a line with a record's event and remark, and a line with its fields."""
    yield as_line(f"line {record.line:<7} {quoted_what(record)}: {abridged(record.remark)}")
    if record.fields:
        yield as_line(f"{'':13}{quoted_fields(record)}")


def finding_lines(finding: WireFinding, locations: Mapping[str, str]) -> Iterator[str]:
    """Yield a finding with its evidence. ``locations`` has source locations, by line of the
    recording."""
    yield ""
    yield as_line(f"{finding.rule}, line {finding.line}: {abridged(finding.summary)}")
    yield from textwrap.wrap(finding.explanation, 100, initial_indent="  ", subsequent_indent="  ")
    if finding.alternative:
        other = f"Another cause fits, too: {finding.alternative}."
        yield from textwrap.wrap(other, 100, initial_indent="  ", subsequent_indent="  ")
    for record in finding.messages:
        yield from (f"  {line}" for line in quoted_lines(record))
        if location := locations.get(str(record.line)):
            yield as_line(f"{'':15}{location}")
