"""The file of ``--fields``, which says what a reader of names cannot know."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, get_args

import msgspec
from msgspec import Struct, field

from model_check.wiretap.names import ROLES, MethodKind
from raft_ref.files.documents import read_toml
from raft_ref.files.errors import InputError

_SEE = "see spec/formats/wire_format.md"


class FieldCorrections(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Everything that is not given here is recognised as usual."""

    methods: Mapping[str, MethodKind] = field(default_factory=dict)
    """By the name of a method, its kind."""
    fields: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """By kind of value and role: ``Name``, ``Outer.Inner``, ``Name=value`` for a flag, or an empty
    text for a role that no field has."""
    origins: Mapping[Literal["prev", "last", "commit", "snapshot", "apply"], int] = field(
        default_factory=dict
    )
    """The value that each kind of index has for an empty log."""
    ignore: frozenset[str] = frozenset()
    """Fields that mean nothing."""


def corrections_text(corrections: FieldCorrections) -> str:
    """The file that has these corrections; empty if there are none."""

    def written(value: object) -> str:
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")

    tables: dict[str, Mapping[Any, object]] = {
        "methods": corrections.methods,
        **{f"fields.{written(kind)}": roles for kind, roles in corrections.fields.items()},
        "origins": corrections.origins,
    }
    lines = [f"ignore = {written(sorted(corrections.ignore))}"] * bool(corrections.ignore)
    for name, table in tables.items():
        lines += [f"[{name}]"] * bool(table)
        lines += (f"{written(key)} = {written(value)}" for key, value in table.items())
    return "".join(f"{line}\n" for line in lines)


def read_corrections(path: Path) -> FieldCorrections:
    """The corrections in a TOML file.

    Raises:
        InputError: if they are not valid.
        OSError: if it cannot be read.
    """
    document = read_toml(path)
    methods, kinds = document.get("methods"), get_args(MethodKind)
    for method, kind in methods.items() if isinstance(methods, dict) else ():
        if isinstance(kind, dict):
            remedy = f'put a name with a dot in quotes, as in "{method}.{min(kind, default="")}"'
            raise InputError(f"the method {method!r} is a table", remedy, file=str(path))
        if kind not in kinds:
            cause = f"the method {method!r} has the unknown kind {kind!r}"
            raise InputError(cause, f"use one of {', '.join(kinds)}", file=str(path))
    try:
        found = msgspec.convert(document, FieldCorrections)
    except msgspec.ValidationError as error:
        raise InputError(str(error), _SEE, file=str(path)) from None
    for kind, roles in found.fields.items():
        if not ROLES.get(kind):
            known = ", ".join(name for name, each in ROLES.items() if each)
            raise InputError(f"there is no kind {kind!r}", f"use one of {known}", file=str(path))
        for role in sorted(roles.keys() - ROLES[kind].keys()):
            remedy = f"use one of {', '.join(ROLES[kind])}"
            raise InputError(f"{kind!r} has no role {role!r}", remedy, file=str(path))
    return found
