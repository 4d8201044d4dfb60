"""Upgrades the header of a *trace*, a real Raft's log of its steps, from raft-ref's first release.

The header is the trace's first line. Today it lists *claims*: guarantees about the logging, such as
that no line is missing. Without them, the checker reports fewer steps as violations.

That release had no claims: it took every trace to show each step whole, with no line missing, and
``"unobserved": ["sends"]`` excepted the messages that are sent. A first line with ``unobserved`` is
read as making these claims.

A first line with neither ``unobserved`` nor claims is valid in both releases, and means less since
the second release. It keeps that meaning, so that a server with threads is never reported; but
`with_note_on_claims` says where that changes a verdict.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any

from msgspec import UnsetType, structs

from model_check.inputs.records import Loose
from model_check.support.deadline import Deadline
from model_check.trace.claims import STEP_NAMES, Claims
from model_check.trace.judge import judge_trace
from model_check.trace.native.header import with_all_joining
from model_check.trace.native.lines import AnyTraceLine, ObservedFieldsPart, StartLine
from model_check.trace.native.reader import PlacedRecords, read_records
from model_check.trace.native.variants import Variants, is_header
from model_check.trace.steps import Place, TraceError
from model_check.trace.verdict import TraceVerdict
from model_check.trace.whole import Trace

_IMPLIED = STEP_NAMES | {"send"}
_BARE = frozenset({"format", "version", "servers"})
_CLAIMS = ("complete", "synchronous", "chronological")
_SENDING = ["max_size_per_append", "conflict_hints", "pipelining"]
_BEFORE_UPGRADE = (_SENDING, [*_SENDING, "single_server_changes"])
"""The features in the headers that earlier releases of raft-ref's own cluster wrote."""
_UNOBSERVED = (
    '"unobserved" in the first line is deprecated, and with it APPLY-ORDER is not checked; claim '
    '"complete" and "synchronous" instead'
)


def read_upgraded(
    logs: Sequence[Iterator[tuple[Place, AnyTraceLine | Loose]]], variants: Variants
) -> Trace:
    """The trace in the records of some logs, once they have the present form.

    Raises:
        TraceError: if they are not a trace.
    """
    # Take each log's first record, which should be its header, as (place, record).
    begun = [(first, rest) for rest in logs if (first := next(rest, None)) is not None]
    found = [_header_in(record, variants) for (_, record), _ in begun]
    notes: list[str] = []
    headers = _agreed(_across_upgrade(with_all_joining(found), notes), notes)

    def upgraded(number: int) -> PlacedRecords:
        first, rest = begun[number]
        present = Loose(_with_claims(first[0], headers[number]), b"")
        if present.value == found[number]:
            return chain([first], rest)
        # Replace the header wherever it occurs, since joined files repeat it.
        lines = (
            (place, present if _header_in(record, variants) == found[number] else record)
            for place, record in chain([first], rest)
        )
        return map(_with_snapshot_term, lines) if "unobserved" in headers[number] else lines

    trace = read_records(map(upgraded, range(len(begun))), variants)
    if "unobserved" not in headers[0]:
        return replace(trace, notes=(*trace.notes, *notes))
    claims = {server: _as_in_first_release(each) for server, each in trace.claims.items()}
    return replace(trace, claims=claims, notes=(*trace.notes, _UNOBSERVED))


def _as_in_first_release(claims: Claims) -> Claims:
    """Turn off APPLY-ORDER, since that release did not ask for a line of every applied entry."""
    return replace(claims, ignores_apply_order=True)


def _header_in(record: AnyTraceLine | Loose, variants: Variants) -> dict[str, Any]:
    """Empty if ``record`` is no first line; the reader then says what is wrong."""
    if isinstance(record, Loose) and is_header(record.value):
        return variants.header(record)
    return {}


def _across_upgrade(headers: list[dict[str, Any]], notes: list[str]) -> list[dict[str, Any]]:
    """The same first line for the files of a live cluster that was upgraded while it ran.

    Those that were begun before claim none of the new features, but for changes of the members.
    """
    earlier = [each for each in headers if each.get("features") in _BEFORE_UPGRADE]
    if not earlier or all(each == earlier[0] for each in headers):
        return headers
    model = earlier[0] | {"features": _BEFORE_UPGRADE[-1]}
    for each in headers:
        features = each.get("features")
        has_changes = isinstance(features, list) and "single_server_changes" in features
        is_same = each | {name: model.get(name) for name in ("features", "complete")} == model
        if not is_same or not (has_changes or each in earlier):
            return headers
    if any(each.get("complete") != model.get("complete") for each in earlier):
        return headers
    notes.append(
        "some files were begun before an upgrade, so the rules of later features are left out"
    )
    return [model] * len(headers)


def _agreed(headers: list[dict[str, Any]], notes: list[str]) -> list[dict[str, Any]]:
    """The same first line for all files, if they differ only by the release that began them."""
    others = [each for each in headers if each.keys() != _BARE]
    if not others or len(others) == len(headers) or not all(headers):
        return headers
    model = others[0]
    if any(each != model for each in others):
        return headers
    if any(each[name] != model.get(name) for each in headers for name in each.keys() & _BARE):
        return headers
    if model.get("unobserved") == []:
        return [model] * len(headers)
    if "complete" in model and "unobserved" not in model:
        notes.append(
            "some files make no claims in their first line, as in the first release; "
            "so those of the others were left out"
        )
        return [{name: model[name] for name in model if name not in _CLAIMS}] * len(headers)
    return headers


def _with_claims(place: Place, header: dict[str, Any]) -> dict[str, Any]:
    if "unobserved" not in header:
        return header
    rest = dict(header)
    unobserved = rest.pop("unobserved")
    if not isinstance(unobserved, list) or any(each != "sends" for each in unobserved):
        raise TraceError('"unobserved" must be [] or ["sends"]; or use "complete"', place)
    if "complete" in rest:
        raise TraceError('"complete" replaces "unobserved"; give only one of them', place)
    complete = STEP_NAMES if unobserved else _IMPLIED
    return {"synchronous": True, **rest, "complete": sorted(complete)}


def _with_snapshot_term(
    placed: tuple[Place, AnyTraceLine | Loose],
) -> tuple[Place, AnyTraceLine | Loose]:
    """In the first release, a start could leave out the term of its snapshot, which was then 0."""
    place, record = placed
    match record:
        case StartLine(state=ObservedFieldsPart(snapshot_index=int(), snapshot_term=UnsetType())):
            state = structs.replace(record.state, snapshot_term=0)
            return place, structs.replace(record, state=state)
        case Loose({"event": "start", "state": {"snapshot_index": _} as shown} as value, line):
            return place, Loose(value | {"state": {"snapshot_term": 0, **shown}}, line)
        case _:
            return placed


def with_note_on_claims(verdict: TraceVerdict, deadline: Deadline) -> TraceVerdict:
    """``verdict``, with a note if its trace conforms only since it makes no claims."""
    trace = verdict.trace
    claims = map(trace.claims_of, trace.steps.by_server)
    is_newer = trace.features or trace.learners or trace.joining or trace.is_chronological
    is_bare = not is_newer and not any(each.complete or each.is_synchronous for each in claims)
    if verdict.verdict != "conforms" or not is_bare:
        return verdict
    implied = dict.fromkeys(
        trace.names, _as_in_first_release(Claims(_IMPLIED, is_synchronous=True))
    )
    violation = judge_trace(replace(trace, claims=implied), verdict.profile, deadline).violation
    if violation is None:
        return verdict
    note = (
        "if no line is missing and each shows a whole step, as the first release assumed, "
        f"{violation.step.place} is a violation ({violation.name}); to have that checked, claim "
        '"complete" and "synchronous" in the first line'
    )
    return replace(verdict, trace=replace(trace, notes=(*trace.notes, note)))
