"""The recorded faults: a fixed set, in which each is killed, equivalent or retired."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import msgspec

from tests.mutation.faults import Change

KILLED = Path(__file__).parent / "killed"
EQUIVALENT = Path(__file__).parent / "equivalent.toml"
RETIRED = Path(__file__).parent / "retired.toml"


class _Kill(msgspec.Struct, forbid_unknown_fields=True):
    fault: Change
    test: str


class _Explanation(msgspec.Struct, forbid_unknown_fields=True):
    fault: Change
    why: str


def recorded_killers(package: str) -> dict[Change, str]:
    """By fault: the id of the test that kills it."""
    path = KILLED / f"{package}.json"
    kills = msgspec.json.decode(path.read_bytes(), type=list[_Kill]) if path.exists() else []
    return {kill.fault: kill.test for kill in kills}


def record_killers(package: str, killers: Mapping[Change, str]) -> None:
    """Replace the record of a package."""
    text = msgspec.json.encode([_Kill(*item) for item in killers.items()])
    (KILLED / f"{package}.json").write_bytes(msgspec.json.format(text, indent=1) + b"\n")


def equivalent(package: str) -> dict[Change, str]:
    """By fault: why no test can kill it."""
    return _explained(EQUIVALENT, package)


def _explained(path: Path, package: str) -> dict[Change, str]:
    found = msgspec.toml.decode(path.read_bytes(), type=dict[str, list[_Explanation]])
    return {each.fault: each.why for each in found.get(package, [])}
