"""Decides from the record whether the working tree may be released."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from slow_checks.changes import clean_commit
from slow_checks.parts import Part
from slow_checks.record import RECORD, Record

GATE = "gate"
"""The line of the record that names the last commit to pass the gate."""


def has_passed(root: Path, record: Record, name: str) -> bool:
    """Whether the line ``name`` of the record is a pass on the source of the working tree."""
    entry = record.entries.get(name)
    return entry is not None and entry.result == "passed" and bool(clean_commit(root, entry.commit))


def obstacles(root: Path, parts: Sequence[Part], record: Record) -> Iterator[str]:
    """The reasons against a release, each with its remedy."""
    names = {part.name for part in parts}
    failed = {name: entry for name, entry in record.entries.items() if entry.result == "failed"}
    for name, entry in failed.items():
        if name in names:
            yield f"{name} has failed at {entry.commit}: fix it, and run .ci/slow {name}"
        else:  # or a new name or number of shards would hide a failure
            yield f"{name} has failed, and is gone: run its tests, and delete its line in {RECORD}"
    for part in parts:
        if part.gate and part.name not in failed and not has_passed(root, record, part.name):
            yield f"{part.name} has not passed on this source: run .ci/slow --release"


def record_pass(root: Path, parts: Sequence[Part], record: Record) -> str:
    """Record that the gate has passed, unless the record says so already. Return the commit."""
    if not has_passed(root, record, GATE):
        gate = [part for part in parts if part.gate]
        record.write(GATE, record.entries[gate[0].name].commit, "passed", record.total(gate))
    return record.entries[GATE].commit
