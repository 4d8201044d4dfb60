"""Parses the membership changes in recorded log entries and snapshots (§6).

An implementation either lists all voters, as in ``{"voters": ["a", "b"]}``, or names single
changes, as etcd does. Both forms become a `MemberChange`, from which the checks work out quorums.
Field names are compared in their `plain` form: in lower case, and without separators.
"""

from collections.abc import Mapping
from typing import Any

from model_check.inputs.loggers import plain
from model_check.wire.calls import MemberChange
from model_check.wire.shapes import NotUnderstood
from raft_ref.support.field_names import MEMBERSHIP_FIELD

_NEW_STATUS = {
    "addnode": "voter",
    "removenode": "removed",
    "updatenode": "",
    "addlearnernode": "learner",
}
"""A server's status after each type of change in etcd, in the order of the types' numbers."""
_TYPES = tuple(_NEW_STATUS)
_CHANGE_ENTRY_TYPES = ("entryconfchange", "entryconfchangev2", "logconfiguration")
"""The types of entries that change the membership in etcd raft and in HashiCorp's Raft."""


def change_in(entry: Mapping[str, Any], *, has_etcd_types: bool) -> MemberChange | None:
    """Return the membership change that an entry makes; None if it is an ordinary entry.

    With ``has_etcd_types``, the numeric entry types 1 and 2 also mark a change.

    >>> change_in({"Term": 2, "Change": "AddNode", "Node": "d"}, has_etcd_types=False).steps
    (('d', 'voter'),)

    Raises:
        NotUnderstood: if a field that names members has an unknown form.
    """
    fields = _with_plain_names(entry)
    for name, value in entry.items():
        if value and MEMBERSHIP_FIELD.fullmatch(plain(name)):
            if (found := configuration_in(value)) is None:
                raise NotUnderstood(f"its field {name} is not understood")
            return found
    kind = fields.get("type", fields.get("entrytype"))
    is_change = plain(str(kind)) in _CHANGE_ENTRY_TYPES or (has_etcd_types and kind in (1, 2))
    if "change" in fields and "node" in fields:
        return _parse_etcd_changes([entry], is_joint=False)
    if is_change and isinstance(changes := fields.get("changes"), list):
        return _parse_etcd_changes(changes, is_joint=fields.get("joint") is True)
    return MemberChange(is_known=False) if is_change else None


def configuration_in(value: object) -> MemberChange | None:
    """Parse a list of voters, or an object with ``voters``. Return None for any other form."""
    fields = _with_plain_names(value) if isinstance(value, dict) else {"voters": value}
    outgoing = fields.get("outgoing") or fields.get("votersoutgoing") or []
    halves: tuple[Any, Any] = fields.get("voters"), outgoing
    if not all(isinstance(half, list) and all(map(_is_name, half)) for half in halves):
        return None
    voters, outgoing = (tuple(sorted(map(str, half))) for half in halves)
    return MemberChange(voters=voters, outgoing=outgoing)


def _parse_etcd_changes(changes: list[Any], *, is_joint: bool) -> MemberChange:
    """Parse a list of single changes. As in etcd, several changes enter a joint configuration, and
    an empty list leaves it."""
    steps = []
    for change in changes:
        fields = _with_plain_names(change) if isinstance(change, dict) else {}
        kind = fields.get("change")
        node = fields.get("node")
        kind = _TYPES[kind] if type(kind) is int and 0 <= kind < len(_TYPES) else plain(str(kind))
        kind = kind.removeprefix("confchange")
        if kind not in _NEW_STATUS or not _is_name(node):
            return MemberChange(is_known=False)
        if _NEW_STATUS[kind]:
            steps.append((str(node), _NEW_STATUS[kind]))
    return MemberChange(
        steps=tuple(steps), enters_joint=is_joint or len(changes) > 1, leaves_joint=not changes
    )


def _with_plain_names(value: Mapping[str, Any]) -> dict[str, Any]:
    return {plain(name): content for name, content in value.items()}


def _is_name(value: object) -> bool:
    return type(value) in (int, str)
