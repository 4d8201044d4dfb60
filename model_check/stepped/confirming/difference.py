"""Tells the author of an adapter where two of its replies to the same request differ.

A Raft under test must be deterministic, since searches return to a state by repeating its events.
If a repeated step has another result, the error message has the paths of the fields from here, such
as ``state.log[1].term: 2, before: 1``.
"""

import json
from collections.abc import Callable, Iterator
from itertools import zip_longest
from typing import Any, get_args

import msgspec

from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.protocol.declarations import StateField
from model_check.stepped.protocol.observed import ObservedState
from raft_ref import Entry, Follower, Leader, PersistentState, role_name
from spec.observation.observed_step import ShutDown

MOST_PATHS = 3
"""How many differences are described; the others are only counted."""
AROUND = 60
"""The number of characters quoted from a long string, around its first difference."""


def difference(before: AdapterStep, now: AdapterStep, decode: Callable[[str], object] = str) -> str:
    """The paths of the fields that differ, with both values.

    For example, ``state.log[1].term: 2, before: 1``. ``decode`` turns a payload into JSON data,
    so that the path leads into the message.
    """
    # Payloads can also differ in what an adapter adds to the library's message.
    found = [*_differing("", _as_reply(before, decode), _as_reply(now, decode))] or [
        *_differing("", _as_reply(before, str), _as_reply(now, str))
    ]
    shown = found[:MOST_PATHS]
    if len(found) > MOST_PATHS:
        shown.append(f"and {len(found) - MOST_PATHS} more fields")
    return "; ".join(shown)


def _as_reply(step: AdapterStep, decode: Callable[[str], object]) -> dict[str, object]:
    """``step`` as the JSON data of a reply."""
    return {
        "state": _as_state(step.state, decode),
        "messages": [
            {
                "to": message.destination,
                "kind": message.kind,
                "fields": json.loads(message.fields),
                "payload": decode(message.payload),
            }
            for message in step.messages
        ],
        "applied": [
            {"index": applied.index, **_as_entry(applied.entry)} for applied in step.applied
        ],
        "redirect": step.redirect,
        "restored": msgspec.to_builtins(step.restored),
        "read_ready": [{"read": answer.id, "index": answer.index} for answer in step.answers],
        "answers": [*map(_as_data, step.write_answers)],
        "key_value": [*map(str, step.store)],
        "broken": [
            {"promise": broken.promise.name, "details": broken.details} for broken in step.broken
        ],
        "election_timer": step.timer,
        "continues": step.continues and repr(step.continues.event),
        "fingerprint": step.state.fingerprint,
    }


def _as_state(state: ObservedState, decode: Callable[[str], object]) -> dict[str, object]:
    disk = state.disk and {
        "durable": _as_stored(state.disk.durable),
        "writes": [{"durable": _as_stored(write.persistent)} for write in state.disk.writes],
        "messages": [decode(message.payload) for message in state.waiting],
    }
    volatile: dict[str, object] = {
        "role": role_name(state.role),
        "commit_index": state.commit_index,
        "disk": disk,
    }
    if isinstance(state.role, Follower) and state.role.in_contact:
        volatile["in_contact"] = True
    if isinstance(state.role, Leader) and state.role.transferee is not None:
        volatile["transferee"] = state.role.transferee
    if isinstance(state.role, ShutDown):
        volatile["shut_down"] = True
    if state.skips_pre_vote:
        volatile["skips_pre_vote"] = True
    storage = state.storage
    flags = {"disk_error": storage.has_error, "fault_armed": storage.is_armed}
    volatile |= {name: True for name in flags if flags[name]}
    if storage.damaged_from:
        volatile["damaged_from"] = storage.damaged_from
    if storage.resumed_at is not None:
        volatile["resumed_at"] = storage.resumed_at
    volatile["backlog"] = state.backlog
    volatile["due"] = [*map(str, state.due)]
    volatile["offered"] = [
        {"name": kind.name, "argument": argument} for kind, argument in state.offered
    ]
    volatile["open_calls"] = [open_call.call for open_call in state.open_calls]
    volatile["reads"] = _as_data(state.reads.as_data())
    volatile["members"] = _as_data(state.members)
    in_order = dict.fromkeys(get_args(StateField))
    return {**in_order, **_as_stored(state.persistent), **volatile}


def _as_stored(state: PersistentState) -> dict[str, object]:
    log = state.log
    return {
        "current_term": state.current_term,
        "voted_for": state.voted_for,
        "log": [_as_entry(entry) for entry in log.entries],
        "snapshot_index": log.snapshot_index,
        "snapshot_term": log.snapshot_term,
        "snapshot_members": _as_data(log.snapshot_members),
    }


def _as_entry(entry: Entry) -> dict[str, object]:
    members = {"members": _as_data(entry.members)} if entry.members else {}
    return {"term": entry.term, "command": entry.payload, **members}


def _as_data(value: object) -> Any:
    return msgspec.to_builtins(value, order="deterministic")


_NOTHING = object()
"""Stands for an item or field that only one of the replies has."""


def _differing(path: str, before: object, now: object) -> Iterator[str]:
    if isinstance(before, dict) and isinstance(now, dict):
        for name in before | now:
            inner = f"{path}.{name}" if path else name
            yield from _differing(inner, before.get(name, _NOTHING), now.get(name, _NOTHING))
    elif isinstance(before, list) and isinstance(now, list):
        for index, pair in enumerate(zip_longest(before, now, fillvalue=_NOTHING)):
            yield from _differing(f"{path}[{index}]", *pair)
    elif isinstance(before, str) and isinstance(now, str):
        if before != now:
            yield f"{path}: {_excerpts(before, now)}"
    elif _as_json(before) != _as_json(now):  # in Python, true is 1
        yield f"{path}: {_briefly(now)}, before: {_briefly(before)}"


def _briefly(value: object) -> str:
    """A whole message by its kind and receiver, and any other value as JSON."""
    if isinstance(value, dict) and value.keys() >= {"kind", "to", "payload"}:
        return f"{value['kind']} to S{value['to']}"
    return _as_json(value)


def _as_json(value: object) -> str:
    return "nothing" if value is _NOTHING else json.dumps(value, ensure_ascii=False)


def _excerpts(before: str, now: str) -> str:
    """Two strings, or the parts of them around their first difference if they are long."""
    if max(len(before), len(now)) <= AROUND:
        return f"{_as_json(now)}, before: {_as_json(before)}"
    same = next(
        (at for at, (one, other) in enumerate(zip(before, now, strict=False)) if one != other),
        min(len(before), len(now)),
    )
    start = max(same - AROUND // 3, 0)
    one, other = (_as_json(text[start : start + AROUND]) for text in (now, before))
    return f"from character {start + 1} on {one}, before: {other}"
