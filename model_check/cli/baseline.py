"""``--baseline`` and ``--update-baseline``; see `model_check.findings`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TypeVar

import click

from model_check.cli.options.groups import option_field
from model_check.cli.output import readable, require_writable, usable
from model_check.findings.baseline_file import NewEntry, extend_baseline, read_baseline
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import Deadline
from model_check.oracle.setup import ForeignSetup

_R = TypeVar("_R")


@dataclass(frozen=True, kw_only=True)
class BaselineOptions:
    """The file of known findings."""

    baseline_path: Path | None = option_field(
        "--baseline",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Accept the known findings in this file: only a new finding gives exit code 1.",
    )
    update_baseline: bool = option_field(
        "--update-baseline",
        is_flag=True,
        help="Add all new findings to the file of --baseline, and check again until none is left.",
    )

    def read(self, *outputs: Path | None) -> Baseline:
        """The entries of the file, which must not be among the command's ``outputs``.

        Raises:
            click.ClickException: if the file cannot be used.
            InputError: if it is damaged.
        """
        if (path := self.baseline_path) is None:
            if self.update_baseline:
                raise click.UsageError("--update-baseline needs --baseline FILE")
            return ()
        if str(path) == "-" or path.resolve() in (each.resolve() for each in outputs if each):
            raise click.UsageError(f"--baseline needs a file of its own, not {path}")
        if self.update_baseline:
            require_writable(path)
        with readable(path):
            if path.exists():
                return read_baseline(path)
        if not self.update_baseline:
            remedy = "raft-ref conform writes it with --update-baseline"
            raise click.ClickException(f"there is no baseline {path}; {remedy}")
        return ()

    def checked(
        self,
        setup: ForeignSetup,
        check: Callable[[ForeignSetup], _R],
        entries_of: Callable[[_R], Sequence[NewEntry]],
        deadline: Deadline,
        *,
        most_updates: int,
    ) -> _R:
        """The result of ``check``. New entries change the runs, so an update checks again: the
        same command then passes without ``--update-baseline``."""
        result, path = check(setup), self.baseline_path
        if path is None or not self.update_baseline:
            return result
        for _ in range(most_updates):
            entries = entries_of(result)
            if deadline.ended:  # a run that was not shortened has conditions that it does not need
                click.echo(f"{path} is not up to date: stopped by {deadline.ended}", err=True)
                return result
            with usable(path):
                extend_baseline(path, entries)
            if not entries:
                return result
            click.echo(f"added {len(entries)} to {path}; checking again", err=True)
            result = check(replace(setup, baseline=self.read()))
        if entries_of(result):
            click.echo(f"there are still new findings; update {path} once more", err=True)
        return result
