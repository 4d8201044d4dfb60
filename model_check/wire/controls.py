"""Tests that the checker of recorded Raft messages could have failed on a run that it has passed.

A pass means little if the checker cannot read this implementation's messages. So a *control* plants
known damage, such as a forgotten vote, and the checker must notice it
(`model_check.findings.controls`). ``lab`` and ``maelstrom`` use this module for that.

`noticed_in` examines a run in which the servers were really damaged. Where that cannot be staged,
`noticed_in_record` alters the record of a real run. It appends a restart of all servers, and then
repeats the run's first election, with each server in the part of the next. That is the record of
servers which have lost their state, in their own field names:

- In the same term, the election shows a second vote.
- In a later term, it shows candidates and voters with empty logs, so a lost entry.

The altered record is parsed and checked like any other.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import chain, islice
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from model_check.findings.controls import Control
from model_check.wire.calls import LEADER_REQUESTS
from model_check.wire.corrections import FieldCorrections
from model_check.wire.files import records_of
from model_check.wire.format import (
    DeliverRecord,
    DownRecord,
    HandledRecord,
    ReturnRecord,
    SendRecord,
    UpRecord,
    WireRecord,
)
from model_check.wire.report import WireVerdict
from model_check.wire.verdict import check_wire

_SHOWN_BY = {
    Control.FORGOTTEN_VOTE: {"RESTART-VOTE", "VOTE-ONCE", "ElectionSafety"},
    Control.LOST_ENTRY: {
        *("LeaderCompleteness", "LogMatching", "StateMachineSafety", "VOTE-UP-TO-DATE"),
        *("RESTART-LOG", "SNAPSHOT-KEEPS", "FOLLOWER-SPLICE-CONFLICT"),
    },
}
"""The rules and properties whose violation shows the damage of each control."""
_LATER = 1 << 50
"""The offset that makes a number new, or a term later than all recorded terms."""
_OPENING = 1000
"""The number of records that is tried first. Most runs have replicated an entry by then."""


def noticed_in(verdict: WireVerdict) -> set[Control]:
    """Return the controls whose damage the findings of a control run show."""
    broken = {finding.rule for finding in verdict.findings}
    return {control for control, rules in _SHOWN_BY.items() if rules & broken}


def noticed_in_record(
    path: Path, verdict: WireVerdict, corrections: FieldCorrections, known: Collection[Control]
) -> set[Control]:
    """Return the controls, other than the ``known``, that are noticed in an altered record.

    ``verdict`` is that of the unaltered run in ``path``. Only a run that conforms is altered, since
    a finding must come from the alteration.
    """
    noticed: set[Control] = set()
    if verdict.verdict != "conforms":
        return noticed
    # Alter the opening first, and the whole run (None) only for the controls still unnoticed.
    may_show_more = verdict.lines > _OPENING and verdict.reached["committed entries"]
    for length in (_OPENING, None) if may_show_more else (_OPENING,):
        for control in _SHOWN_BY.keys() - noticed - set(known):
            records = list(islice(records_of(path), length))
            shift = _LATER if control is Control.LOST_ENTRY else 0
            altered = chain(records, _election_again(records, verdict, shift))
            noticed |= {control} & noticed_in(check_wire(enumerate(altered, 1), corrections))
    return noticed


def _election_again(
    records: Sequence[WireRecord], verdict: WireVerdict, shift: int
) -> Iterator[WireRecord]:
    """Yield restarts, and the calls up to the first leader's request, ``shift`` terms later."""
    owners = {record.life: record.server for record in records if type(record) is UpRecord}
    servers = list(dict.fromkeys(owners.values()))
    successor = dict(zip(servers, [*servers[1:], *servers[:1]], strict=True))
    lives = {server: _LATER + number for number, server in enumerate(servers)}
    for server, life in lives.items():
        yield from (DownRecord(server=server), UpRecord(server=server, life=life))
    life_of = {life: lives[successor[server]] for life, server in owners.items()}
    of_leader = {reading.method for reading in verdict.reading if reading.kind in LEADER_REQUESTS}
    terms = {reading.fields["term"] for reading in verdict.reading if "term" in reading.fields}
    for record in records:
        match record:
            case SendRecord(id=number, life=life, to=to, v=value):
                value = _shifted(value, terms, shift)
                to = successor.get(to, to)
                yield replace(record, id=number + _LATER, life=life_of[life], to=to, v=value)
                if record.method in of_leader:
                    return
            case DeliverRecord(id=number, call=call, life=life):
                yield replace(record, id=number + _LATER, call=call + _LATER, life=life_of[life])
            case HandledRecord(call=call, v=reply):
                yield replace(record, call=call + _LATER, v=reply and _shifted(reply, terms, shift))
            case ReturnRecord(call=call):
                yield replace(record, call=call + _LATER)
            case _:
                pass


def _shifted(value: Mapping[str, Any], names: Collection[str], shift: int) -> dict[str, Any]:
    """Return a message with ``shift`` added to its fields in ``names``, such as ``Header.Term``."""
    shifted = dict(value)
    for name, content in value.items():
        if isinstance(content, dict):
            shifted[name] = _shifted(content, {it.removeprefix(f"{name}.") for it in names}, shift)
        elif name in names and type(content) is int:
            shifted[name] += shift
    return shifted
