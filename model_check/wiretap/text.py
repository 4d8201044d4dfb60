"""The verdicts of ``raft-ref wire`` as text."""

from __future__ import annotations

import json
import textwrap
from collections import Counter
from collections.abc import Iterator, Mapping

from model_check.present.text.rows import as_line, as_rows
from model_check.wiretap.report import QuotedRecord, WireFinding, WireReport, WireVerdict
from raft_ref.files.text import abridged, listed, shortened

LATER_FINDINGS = "Later findings may follow from the first."
REMEDY = (
    "--fields corrects the reading (see spec/formats/wire_format.md); until then, most rules are "
    "not checked"
)
_ORIGINS = {
    "prev": ("append", "prev_log_index"),
    "last": ("vote", "last_log_index"),
    "commit": ("append", "commit"),
    "snapshot": ("snapshot", "last_included_index"),
    "apply": ("apply", "index"),
}
_MOMENTS = {"send": "", "deliver": " arrives", "handled": " reply", "return": " reply arrives"}


def wire_lines(report: WireReport) -> Iterator[str]:
    """Each verdict with its reading and its findings. A reading is not repeated."""
    is_several, shown = len(report.wires) > 1, None
    if is_several:
        yield f"{report.verdict}: {wire_tally(report)}"
    for wire in report.wires:
        yield from [""] * is_several
        yield as_line(f"{wire.verdict}: {wire_headline(wire)}")
        reading = list(reading_rows(wire))
        yield from as_rows([*summary_rows(wire), *(reading if reading != shown else ())])
        shown = reading
        for finding in wire.findings:
            yield from finding_lines(finding, {})
        if wire.findings[1:]:
            yield from ("", LATER_FINDINGS)


def wire_tally(report: WireReport) -> str:
    """How many runs have each verdict."""
    counts = Counter(each.verdict for each in report.wires)
    each = ", ".join(f"{word} {count:,}" for word, count in counts.most_common())
    return f"of {len(report.wires):,} runs, each judged on its own: {each}"


def wire_headline(wire: WireVerdict) -> str:
    """The reason for the verdict."""
    if wire.findings:
        return ", ".join(f"{each.rule} at line {each.line}" for each in wire.findings)
    return wire.reasons[0] if wire.reasons else "the messages break no rule"


def summary_rows(wire: WireVerdict) -> Iterator[tuple[str, str]]:
    """The rows on the input, the milestones of the run, and the hints."""
    if not wire.reached:
        yield "not judged", wire.file * (wire.verdict != "malformed")
        return
    yield "read", f"{wire.file}: {wire.lines:,} lines"
    yield "reached", ", ".join(f"{name} {n:,}" for name, n in wire.reached.items() if n)
    kinds = ("leaders", "committed entries", "applied commands", "restarts", "snapshots")
    if lacking := [name for name in kinds if not wire.reached[name]]:
        yield "not reached", f"{', '.join(lacking)}: the verdict says nothing about these"
    yield from (("unknown", each) for each in wire.reasons[not wire.findings :])
    if len(wire.reasons) > len(wire.withheld):
        yield "remedy", REMEDY
    for hint in wire.hints:
        yield "hint", f"{hint.text}. See line {listed(hint.lines)}"
    yield from (("note", each) for each in wire.notes)


def reading_rows(wire: WireVerdict) -> Iterator[tuple[str, str]]:
    """How fields and indexes were understood."""
    names: dict[tuple[str, str], str] = {}
    for each in wire.reading:
        names |= {(each.kind, role): name for role, name in each.fields.items()}
        roles = ", ".join(f"{role} = {shortened(name, 60)}" for role, name in each.fields.items())
        is_reply = each.kind.endswith("reply")
        method = "to " * is_reply + shortened(each.method, 60)
        yield "reply" if is_reply else each.kind, ": ".join(filter(None, [method, roles]))
    ends = (
        f"{' or '.join(map(str, wire.origins[origin]))} in {shortened(names[role], 60)}"
        for origin, role in _ORIGINS.items()
        if role in names
    )
    yield "empty log", ", ".join(ends)


def quoted_what(record: QuotedRecord) -> str:
    """Who does what."""
    source = shortened(record.source, 40)
    if record.method is None:
        return f"{source} {'starts' if record.event == 'up' else 'applies'}"
    destination, method = shortened(record.destination or "", 40), shortened(record.method, 60)
    return f"{source} -> {destination} {method}{_MOMENTS[record.event]}"


def quoted_fields(record: QuotedRecord) -> str:
    """The fields of a message, by their own names."""
    pairs = (
        f"{shortened(name, 60)}={abridged(json.dumps(value, ensure_ascii=False), 200)}"
        for name, value in record.fields.items()
    )
    return abridged(" ".join(pairs), 1000)


def quoted_lines(record: QuotedRecord) -> Iterator[str]:
    """A line of the wire with its remark, and below that its fields."""
    yield as_line(f"line {record.line:<7} {quoted_what(record)}: {abridged(record.remark)}")
    if record.fields:
        yield as_line(f"{'':13}{quoted_fields(record)}")


def finding_lines(finding: WireFinding, places: Mapping[str, str]) -> Iterator[str]:
    """A finding with its messages. ``places`` has a further remark for some lines."""
    yield ""
    yield as_line(f"{finding.rule}, line {finding.line}: {abridged(finding.summary)}")
    yield from textwrap.wrap(finding.explanation, 100, initial_indent="  ", subsequent_indent="  ")
    if finding.alternative:
        other = f"Another cause fits, too: {finding.alternative}."
        yield from textwrap.wrap(other, 100, initial_indent="  ", subsequent_indent="  ")
    for each in finding.messages:
        yield from (f"  {line}" for line in quoted_lines(each))
        if place := places.get(str(each.line)):
            yield as_line(f"{'':15}{place}")
