"""The file of a baseline; ``spec/formats/baseline_format.md`` defines it.

People comment on its entries, so an update only appends text.
"""

from __future__ import annotations

import json
import os
import shutil
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, NamedTuple

import msgspec

from model_check.findings.conditions import (
    AFTER,
    DUPLICATE,
    OF_RUNS,
    OF_STEPS,
    STORE_ERROR,
    UNUSUAL_WITH_THREADS,
)
from model_check.findings.signature import Baseline, Signature
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from raft_ref import Message
from raft_ref.files.documents import read_text, read_toml
from raft_ref.files.errors import InputError
from raft_ref.files.text import abridged, printable
from raft_ref.schema import members_of
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

VERSION = 1
_HEADER = f"""\
# Known findings, which raft-ref conform --baseline accepts. An entry accepts a violation
# only in a run that has all it "needs", and at such a "step". Anything else is a new finding.
# --update-baseline appends entries and keeps your comments. Delete an entry when you fix its bug.
version = {VERSION}
"""
_REMEDY = "correct the file, or delete it and run with --update-baseline"
_NAMES = (*RULES_BY_ID, *PROPERTY_NAMES, TOTALITY, PROGRESS)
_NEEDS = (
    *OF_RUNS,
    *UNUSUAL_WITH_THREADS,
    STORE_ERROR,
    *(AFTER + each for each in RULES_BY_ID),
    *(DUPLICATE + kind.__name__ for kind in members_of(Message)),
)


class NewEntry(NamedTuple):
    """A signature, with lines of explanation for the reader."""

    signature: Signature
    comments: tuple[str, ...] = ()


class _Entry(msgspec.Struct, forbid_unknown_fields=True):
    # An entry that has lost a line must not fit more than before, so these four have no default.
    violates: str
    detail: str
    step: dict[str, Annotated[list[str], msgspec.Meta(min_length=1)]]
    needs: list[str]
    max_rate: Annotated[float, msgspec.Meta(gt=0, le=1)] = 1
    comment: str = ""


class _BaselineFile(msgspec.Struct, forbid_unknown_fields=True):
    version: int
    finding: list[dict[str, object]] = []


def read_baseline(path: Path) -> Baseline:
    """The entries of a file.

    Raises:
        InputError: if it is damaged, or no baseline.
        OSError: if it cannot be read.
    """
    tables, file = read_toml(path), str(path)
    version = tables.get("version")
    if isinstance(version, int) and version > VERSION:
        raise InputError(f"this baseline has version {version}", "upgrade raft-ref", file=file)
    if version != VERSION:
        cause = f"it is no baseline, since it lacks the line 'version = {VERSION}'"
        raise InputError(cause, _REMEDY, file=file)
    entries, where = [], "the baseline"
    try:
        for number, table in enumerate(msgspec.convert(tables, _BaselineFile).finding, start=1):
            where = f"[[finding]] number {number}"
            entries.append(_signature(msgspec.convert(table, _Entry)))
    except msgspec.ValidationError as error:
        raise InputError(f"{where} is damaged: {error}", _REMEDY, file=file) from None
    return tuple(entries)


def _signature(entry: _Entry) -> Signature:
    _require_known("rule or property", [entry.violates], _NAMES)
    _require_known("condition", entry.needs, _NEEDS)
    _require_known("field of a step", entry.step, OF_STEPS)
    step = frozenset((name, each) for name, values in entry.step.items() for each in values)
    return Signature(entry.violates, entry.detail, frozenset(entry.needs), step, entry.max_rate)


def _require_known(what: str, names: Iterable[str], known: tuple[str, ...]) -> None:
    for name in names:
        if name not in known:
            hint = "".join(f" (did you mean {it!r}?)" for it in get_close_matches(name, known, 1))
            raise msgspec.ValidationError(f"there is no {what} {name!r}{hint}")


def extend_baseline(path: Path, entries: Iterable[NewEntry]) -> None:
    """Append the ``entries`` that the file does not cover yet; create it if there is none.

    Raises:
        InputError: if the file is damaged. It is then unchanged.
        OSError: if it cannot be written. Likewise.
    """
    path = path.resolve()  # a link stays a link
    with _locked(path.parent):  # checks with several seeds may end at the same time
        exists = path.exists()
        known = read_baseline(path) if exists else ()
        new = [_text(each) for each in entries if not _is_listed(each.signature, known)]
        if exists and not new:
            return
        old = read_text(path).rstrip("\n") + "\n" if exists else _HEADER
        line_end = "\r\n" if exists and b"\r\n" in path.read_bytes() else "\n"
        draft = path.with_name(f".{path.name}.new")
        try:
            draft.write_text("\n".join([old, *new]), "utf-8", newline=line_end)
            _require_extended(draft, path)
            if exists:
                shutil.copymode(path, draft)
            draft.replace(path)
        finally:
            draft.unlink(missing_ok=True)


def _is_listed(entry: Signature, known: Baseline) -> bool:
    return any(each.covers(entry) and each.max_rate >= entry.max_rate for each in known)


def _require_extended(draft: Path, path: Path) -> None:
    try:
        read_baseline(draft)
    except InputError:  # TOML cannot extend `finding = [...]`
        remedy = "write each entry as a [[finding]] table"
        raise InputError("no entry can be appended", remedy, file=str(path)) from None


@contextmanager
def _locked(directory: Path) -> Iterator[None]:
    import fcntl  # Windows lacks it, and starts no adapters

    descriptor = os.open(directory, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def _text(entry: NewEntry) -> str:
    signature = entry.signature
    fields = ", ".join(f"{name} = {_value(it)}" for name, it in signature.step_table.items())
    lines = (
        *(f"# {abridged(printable(each))}" for each in entry.comments),
        "[[finding]]",
        f"violates = {_value(signature.violates)}",
        f"detail = {_value(signature.detail)}",
        f"step = {{{fields}}}",
        f"needs = {_value(sorted(signature.needs))}",
        *[f"max_rate = {signature.max_rate}"] * (signature.max_rate < 1),
    )
    return "\n".join(lines) + "\n"


def _value(value: str | list[str]) -> str:
    return json.dumps(value, ensure_ascii=False)
