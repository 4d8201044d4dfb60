"""Reads the configurations in entries and snapshots (§6)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from model_check.wiretap.calls import MemberChange
from model_check.wiretap.names import OF_MEMBERSHIP
from model_check.wiretap.shapes import NotUnderstood
from raft_ref.files.loggers import plain

_BECOMES = {
    "addnode": "voter",
    "removenode": "removed",
    "updatenode": "",
    "addlearnernode": "learner",
}
"""By the type of a change in etcd, in the order of their numbers: what its server becomes."""
_TYPES = tuple(_BECOMES)
_OF_CONFIGURATIONS = ("entryconfchange", "entryconfchangev2", "logconfiguration")


def change_in(entry: Mapping[str, Any], *, has_etcd_types: bool) -> MemberChange | None:
    """The change of the voters that an entry makes; None if it is an ordinary entry.

    >>> change_in({"Term": 2, "Change": "AddNode", "Node": "d"}, has_etcd_types=False).steps
    (('d', 'voter'),)

    Raises:
        NotUnderstood: if a field that names members has an unknown form.
    """
    fields = _plain(entry)
    for name, value in entry.items():
        if value and OF_MEMBERSHIP.fullmatch(plain(name)):
            if (found := configuration_in(value)) is None:
                raise NotUnderstood(f"its field {name} is not understood")
            return found
    kind = fields.get("type", fields.get("entrytype"))
    is_change = plain(str(kind)) in _OF_CONFIGURATIONS or (has_etcd_types and kind in (1, 2))
    if "change" in fields and "node" in fields:
        return _change([entry], is_joint=False)
    if is_change and isinstance(changes := fields.get("changes"), list):
        return _change(changes, is_joint=fields.get("joint") is True)
    return MemberChange(is_known=False) if is_change else None


def configuration_in(value: object) -> MemberChange | None:
    """The voters in a list, or in an object with ``voters``; None if it has another form."""
    fields = _plain(value) if isinstance(value, dict) else {"voters": value}
    outgoing = fields.get("outgoing") or fields.get("votersoutgoing") or []
    halves: tuple[Any, Any] = fields.get("voters"), outgoing
    if not all(isinstance(half, list) and all(map(_is_name, half)) for half in halves):
        return None
    voters, outgoing = (tuple(sorted(map(str, half))) for half in halves)
    return MemberChange(voters=voters, outgoing=outgoing)


def _change(changes: list[Any], *, is_joint: bool) -> MemberChange:
    steps = []
    for each in changes:
        fields = _plain(each) if isinstance(each, dict) else {}
        kind, node = fields.get("change"), fields.get("node")
        kind = _TYPES[kind] if type(kind) is int and 0 <= kind < len(_TYPES) else plain(str(kind))
        kind = kind.removeprefix("confchange")
        if kind not in _BECOMES or not _is_name(node):
            return MemberChange(is_known=False)
        if _BECOMES[kind]:
            steps.append((str(node), _BECOMES[kind]))
    return MemberChange(
        steps=tuple(steps), enters_joint=is_joint or len(changes) > 1, leaves_joint=not changes
    )


def _plain(value: Mapping[str, Any]) -> dict[str, Any]:
    return {plain(name): each for name, each in value.items()}


def _is_name(value: object) -> bool:
    return type(value) in (int, str)
