"""Reads and writes the TOML file of ``--fields``, which corrects how recorded messages are parsed.

The checker recognises the methods and fields of a Raft implementation by their names. Where that
fails, the user states the *kind* of a method, or the field that has a role of Figure 2::

    [methods]
    Push = "append"
    [fields.append]
    prev_log_index = "Base"
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Literal, get_args

import msgspec
from msgspec import Struct, field

from raft_ref.support.documents import read_toml
from raft_ref.support.errors import InputError
from raft_ref.support.field_names import ROLES, MethodKind

_SEE = "see spec/formats/wire_format.md"


class FieldCorrections(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The user's overrides. Everything that is not given here is recognised as usual."""

    methods: Mapping[str, MethodKind] = field(default_factory=dict)
    """By the name of a method, its kind."""
    fields: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """The field for each kind of value and role: ``Name``, ``Outer.Inner``, ``Name=value`` for a
    flag that is true at that value, or an empty text for a role that no field has."""
    origins: Mapping[Literal["prev", "last", "commit", "snapshot", "apply"], int] = field(
        default_factory=dict
    )
    """The value that each kind of index has for an empty log."""
    ignore: frozenset[str] = frozenset()
    """The names of the fields to ignore."""


def corrections_text(corrections: FieldCorrections) -> str:
    """Return the corrections as TOML; empty if there are none."""
    import tomlkit  # not at the top, since most checks write no corrections

    parts = {
        "ignore": sorted(corrections.ignore),
        "methods": dict(corrections.methods),
        "fields": {kind: dict(roles) for kind, roles in corrections.fields.items() if roles},
        "origins": dict(corrections.origins),
    }
    return tomlkit.dumps({name: part for name, part in parts.items() if part})


def read_corrections(path: Path) -> FieldCorrections:
    """Read and validate the corrections in a TOML file.

    Raises:
        InputError: if they are not valid.
        OSError: if it cannot be read.
    """
    document = read_toml(path)
    methods = document.get("methods")
    kinds = get_args(MethodKind)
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
            known = ", ".join(name for name, its_roles in ROLES.items() if its_roles)
            raise InputError(f"there is no kind {kind!r}", f"use one of {known}", file=str(path))
        for role in sorted(roles.keys() - ROLES[kind].keys()):
            remedy = f"use one of {', '.join(ROLES[kind])}"
            raise InputError(f"{kind!r} has no role {role!r}", remedy, file=str(path))
    return found
