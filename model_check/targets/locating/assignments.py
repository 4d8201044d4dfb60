"""Finds the line of a Python Raft that has assigned the wrong term, vote, commit index or log.

The broken rule names the field, and the run shows the step that changed it. Among the statements
which that step executes, the names of fields and setters show the assignment.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence, Set

from msgspec import structs

from model_check.findings.location import CodePlace
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.targets.probes.table import ProbeTable
from spec.monitor.run import RuleViolation

_FIELDS = {
    "current_term": ("TERM-.*|RESTART-TERM", "(cur[a-z]*_?)?(term|epoch)"),
    "voted_for": ("VOTE-(ONCE|REQUESTED|UP-TO-DATE|DURABLE)|RESTART-VOTE", r"voted?(_?for\w*)?"),
    "log": ("(LEADER|LOG|FOLLOWER)-.*|COMMIT-STABLE|RESTART-LOG", "logs?(_?entries)?"),
    "commit_index": ("COMMIT-.*", r"(last_?)?commit(t?ed)?_?(index|idx|len[a-z]*)?"),
}
"""By field, the patterns for the rules that restrict it, and for the names that Rafts give it."""
_ASSIGNMENT = (
    r"""(?i)[."']_*(?:NAME)(?:["']\])?(?:\[.*\])?(?:,[\w., ]*)? *[-+]?=(?!=)"""
    r"|\._*(?:NAME)\.(?:append|extend|pop|trunc|erase|del|write)|\bdel .*\._*(?:NAME)\b"
    r"""|\._*(?:set|update)_?(?:\(\{?["'])?(?:NAME)\b"""
)
_SETTER_LINES = 4
"""A function of at most this length probably assigns what its caller has decided."""


def assigning_lines(
    table: ProbeTable, run: AdapterReplay, steps: Sequence[Set[int]], breach: RuleViolation
) -> list[CodePlace]:
    """Return the lines that may have assigned the field which ``breach`` is about.
    ``steps`` has the blocks that each action of ``run`` executes, by its number."""
    field = next((it for it in _FIELDS if re.fullmatch(_FIELDS[it][0], breach.rule.id)), None)
    # After a restart, the fault is with the earlier step that has not stored its value.
    moments = run.moments[: breach.action - breach.rule.id.startswith("RESTART-")]
    for number, moment in reversed([*enumerate(moments, start=1)]):
        if not (field and moment.outcome and moment.node == breach.node):
            continue
        value = getattr(moment.outcome.state, field)
        if value != getattr(moment.before, field):
            pattern = re.compile(_ASSIGNMENT.replace("NAME", f"(raft_?)?{_FIELDS[field][1]}"))
            found = [*_statements(table, steps[number], pattern, is_none=value is None)]
            found.sort(key=lambda pair: pair[0])
            did = "changed the log" if field == "log" else f"set {field} to {value}"
            best = [place for rank, place in found if rank == found[0][0]]
            reason = did if len(best) == 1 else f"may have {did}"
            return [structs.replace(place, reason=reason) for place in best]
    return []


def _statements(
    table: ProbeTable, blocks: Set[int], pattern: re.Pattern[str], *, is_none: bool
) -> Iterator[tuple[tuple[bool, bool], CodePlace]]:
    """Yield each statement that matches, after its rank. A statement ranks lower if it seems to
    assign another value, or if it is in a setter, whose caller has chosen the value."""
    for probe in (table.probes[block] for block in sorted(blocks)):
        lines = table.sources[probe.file].split("\n") if probe.file.endswith(".py") else []
        for line in probe.lines if lines else ():
            text = lines[line - 1].partition("#")[0]
            if pattern.search(text) and (function := table.function_at(probe.file, line)):
                is_setter = function.last_line - function.line < _SETTER_LINES
                place = CodePlace(name=function.name, file=probe.file, line=line)
                yield (("None" in text) != is_none, is_setter), place
