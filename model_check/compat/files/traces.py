"""The first lines of traces that were written for d06e224.

That release had no claims: it took every trace to show each step whole, with no line missing, and
``"unobserved": ["sends"]`` excepted the messages that are sent. A first line with ``unobserved`` is
read as making these claims.

A first line with neither ``unobserved`` nor claims is valid in both releases, and means less since
2b9d725. It keeps that meaning, so that a server with threads is never accused; but
`with_note_on_claims` says where that changes a verdict.
"""

from __future__ import annotations

from codecs import BOM_UTF8
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

import msgspec

from model_check.kernel.deadline import Deadline
from model_check.oracle.traces.claims import STEP_NAMES, Claims
from model_check.oracle.traces.judge import judge_trace
from model_check.oracle.traces.steps import Place, PlacedLines, Trace, TraceError
from model_check.oracle.traces.verdict import TraceVerdict

_IMPLIED = STEP_NAMES | {"send"}
_BARE = frozenset({"format", "version", "servers"})
_CLAIMS = ("complete", "synchronous", "chronological")
_UNOBSERVED = (
    '"unobserved" in the first line is deprecated, and with it APPLY-ORDER is not checked; claim '
    '"complete" and "synchronous" instead'
)


def read_upgraded(
    files: Sequence[Iterator[tuple[Place, bytes]]], read: Callable[[PlacedLines], Trace]
) -> Trace:
    """The trace that ``read`` finds in the lines of ``files``, once they have the present form.

    Raises:
        TraceError: if they are not a trace.
    """
    begun = [(first, rest) for rest in files if (first := next(rest, None)) is not None]
    found = [_object(line) for (_, line), _ in begun]
    notes: list[str] = []
    headers = _agreed(found, notes)

    def lines() -> PlacedLines:
        for ((place, line), rest), header, before in zip(begun, headers, found, strict=True):
            present = _with_claims(place, header)
            yield place, line if present == before else msgspec.json.encode(present)
            yield from map(_with_snapshot_term, rest) if "unobserved" in header else rest

    trace = read(lines())
    if "unobserved" not in headers[0]:
        return replace(trace, notes=tuple(notes))
    claims = {server: _as_in_d06e224(each) for server, each in trace.claims.items()}
    return replace(trace, claims=claims, notes=(_UNOBSERVED,))


def _as_in_d06e224(claims: Claims) -> Claims:
    """That release did not ask for a line of every entry that is applied."""
    return replace(claims, ignores_apply_order=True)


def _object(line: bytes) -> dict[str, Any]:
    """Empty if ``line`` is no JSON object; the reader then says what is wrong."""
    try:
        return msgspec.json.decode(line.removeprefix(BOM_UTF8), type=dict[str, Any])
    except (ValueError, RecursionError):
        return {}


def _agreed(headers: list[dict[str, Any]], notes: list[str]) -> list[dict[str, Any]]:
    """The same first line for all files, if they differ only by the release that began them."""
    others = [each for each in headers if each.keys() != _BARE]
    if not others or len(others) == len(headers):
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
            "some files make no claims in their first line, as if release d06e224 had begun them; "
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
        raise TraceError(f'{place}: "unobserved" must be [] or ["sends"]; or use "complete"')
    if "complete" in rest:
        raise TraceError(f'{place}: "complete" replaces "unobserved"; give only one of them')
    complete = STEP_NAMES if unobserved else _IMPLIED
    return {"synchronous": True, **rest, "complete": sorted(complete)}


def _with_snapshot_term(placed: tuple[Place, bytes]) -> tuple[Place, bytes]:
    """In d06e224, a start could leave out the term of its snapshot, which was then 0."""
    place, line = placed
    found = _object(line) if b'"snapshot_index"' in line else {}
    match found:
        case {"event": "start", "state": {"snapshot_index": _} as state}:
            return place, msgspec.json.encode(found | {"state": {"snapshot_term": 0, **state}})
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
    implied = dict.fromkeys(trace.names, _as_in_d06e224(Claims(_IMPLIED, is_synchronous=True)))
    violation = judge_trace(replace(trace, claims=implied), verdict.profile, deadline).violation
    if violation is None:
        return verdict
    note = (
        "if no line is missing and each shows a whole step, as release d06e224 assumed, "
        f"{violation.step.place} is a violation ({violation.name}); to have that checked, claim "
        '"complete" and "synchronous" in the first line'
    )
    return replace(verdict, trace=replace(trace, notes=(*trace.notes, note)))
