"""``--baseline`` and ``--update-baseline``: a file of accepted findings, which fail no check.

`BaselineOptions` reads the file and appends to it; `model_check.findings` has its format. Entries
that were written for another library could hide new bugs, so reading refuses such a file, or warns
if it is not certain.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import click

from model_check.building.known_bugs import harness_conditions, signatures_of
from model_check.building.target import Target
from model_check.cli.options.groups import option_field
from model_check.cli.output import readable
from model_check.cli.output_files import usable
from model_check.conform.baseline import GivenBaseline
from model_check.findings.baseline_file import (
    NewEntry,
    StoredBaseline,
    extend_baseline,
    read_baseline,
)
from model_check.findings.baseline_migration import without_needless_conditions
from model_check.findings.signature import Baseline
from model_check.output.files.failures import saving
from model_check.output.files.writer import require_room
from raft_ref.support.errors import InputError


def _check_library(path: Path, stored: StoredBaseline, checked: str | None) -> str:
    """Return a warning if the file may list the bugs of another library than the ``checked`` one.

    A file without a library is never refused, since 0.4.0 wrote such files. Nor is any file refused
    for the user's own adapter, which may wrap the library that the file names.

    Raises:
        InputError: if the file names another library.
    """
    if checked and stored.library and stored.library.partition("@")[0] != checked:
        cause = f"this baseline was written for {stored.library!r}, not for {checked}"
        remedy = f"give {checked} a file of its own, and write that with --update-baseline"
        raise InputError(cause, remedy, file=str(path))
    risk = "another library's entries can hide new bugs"
    if stored.library and not checked:
        return (
            f"warning: {path} was written for {stored.library!r}, and {risk}. If your adapter "
            "wraps that library, delete the line `library`."
        )
    owners = harness_conditions()
    for number, entry in enumerate(stored.entries, start=1):
        for condition in sorted(entry.needs & owners.keys()):
            if checked not in owners[condition]:
                return (
                    f"warning: entry {number} of {path} was written for another library: only "
                    f"{' or '.join(sorted(owners[condition]))} has the condition {condition!r}. "
                    "Delete such entries, since they can hide new bugs."
                )
    if checked and stored.entries and not stored.library:
        return (
            f"warning: {path} does not name its library, and {risk}. If it was written for "
            f'{checked}, add the line library = "{checked}" below its version.'
        )
    return ""


def _library_name(target: Target) -> str | None:
    return target.library_part.name if target.library_part else None


def _entries_for(target: Target, stored: StoredBaseline) -> Baseline:
    """Return the entries of a file. In a file of release 0.4.0, the entry for a known crash keeps
    only the conditions that its bug needs."""
    if target.library_part is None or stored.version > 1:
        return stored.entries
    known = signatures_of(target.known_bugs)
    return tuple(without_needless_conditions(entry, known) for entry in stored.entries)


@dataclass(frozen=True, kw_only=True)
class BaselineOptions:
    """The file of accepted findings."""

    baseline_path: Path | None = option_field(
        "--baseline",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Accept the findings in this file: only a new finding gives exit code 1.",
    )
    update_baseline: bool = option_field(
        "--update-baseline",
        is_flag=True,
        help="Add all new findings to the file of --baseline, and check again until none is left.",
    )

    def read(self, target: Target) -> Baseline:
        """Return the file's entries for a check of ``target``.

        Raises:
            click.ClickException: if the file cannot be used.
            InputError: if it is damaged, or names another library.
        """
        if (path := self.baseline_path) is None:
            if self.update_baseline:
                raise click.UsageError("--update-baseline needs --baseline FILE")
            return ()
        if str(path) == "-":
            raise click.UsageError(f"--baseline needs a file of its own, not {path}")
        if self.update_baseline:
            with usable(path):
                require_room(path.resolve().parent)
        with readable(path):
            if path.exists():
                stored = read_baseline(path, harness_conditions())
                if warning := _check_library(path, stored, _library_name(target)):
                    click.echo(warning, err=True)
                return _entries_for(target, stored)
        if not self.update_baseline:
            remedy = "raft-ref conform writes it with --update-baseline"
            raise click.ClickException(f"there is no baseline {path}; {remedy}")
        return ()

    def extend(self, target: Target, entries: Sequence[NewEntry]) -> Baseline | None:
        """Append ``entries`` to the file, and return all its entries; None if it is not written."""
        path = self.baseline_path
        conditions = harness_conditions()
        assert path is not None
        with saving(path):
            extend_baseline(path, entries, _library_name(target), conditions)
            return _entries_for(target, read_baseline(path, conditions))
        return None

    def given(self, target: Target) -> GivenBaseline:
        """Return the baseline for a check, which may extend it; see `read`."""
        extend = partial(self.extend, target) if self.update_baseline else None
        return GivenBaseline(self.read(target), self.baseline_path, extend)
