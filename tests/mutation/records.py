"""The files that say which test killed a fault, and why a fault changes no behaviour."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import msgspec

from tests.mutation.faults import Change

KILLED = Path(__file__).parent / "killed"
EQUIVALENT = Path(__file__).parent / "equivalent.toml"


class _Kill(msgspec.Struct, forbid_unknown_fields=True):
    fault: Change
    test: str


class _Explanation(msgspec.Struct, forbid_unknown_fields=True):
    fault: Change
    why: str


def recorded_killers(package: str) -> dict[Change, str]:
    """By fault: the id of the test that killed it. This is only a hint; the test is run again."""
    path = KILLED / f"{package}.json"
    kills = msgspec.json.decode(path.read_bytes(), type=list[_Kill]) if path.exists() else []
    return {kill.fault: kill.test for kill in kills}


def record_killers(package: str, killers: Mapping[Change, str]) -> None:
    """Replace the record of a package."""
    text = msgspec.json.encode([_Kill(*item) for item in killers.items()])
    (KILLED / f"{package}.json").write_bytes(msgspec.json.format(text, indent=1) + b"\n")


def explanations(package: str) -> dict[Change, str]:
    """By fault: why no test can kill it."""
    found = msgspec.toml.decode(EQUIVALENT.read_bytes(), type=dict[str, list[_Explanation]])
    return {each.fault: each.why for each in found.get(package, [])}
