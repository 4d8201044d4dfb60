"""The command ``python -m tests.mutation.recorded``: each recorded fault is still killed."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from threading import local

import click

from tests.mutation import records
from tests.mutation.faults import Change, Fault
from tests.mutation.packages import PACKAGES
from tests.mutation.places import Project
from tests.mutation.search import KillerSearch, search_options
from tests.mutation.workspace import CannotMeasure, Workspace, threads
from tests.support.paths import ROOT

GONE = (
    "its code is gone: give its entry the lines that have replaced it, "
    f"or move the entry to {records.RETIRED.name} and say why"
)


@click.command(context_settings={"show_default": True})
@click.argument("packages", nargs=-1, type=click.Choice(PACKAGES), metavar="[PACKAGE]...")
@click.option("--only", default="", help="Only faults whose file, function or test contains this.")
@click.option("--plant/--no-plant", default=True, help="Or only see that faults and tests exist.")
@click.option(
    "--update",
    is_flag=True,
    help="Record where code and tests have moved, and search another killer for a survivor.",
)
@search_options
def main(
    *,
    packages: tuple[str, ...],
    only: str,
    plant: bool,
    update: bool,
    named: tuple[str, ...],
    seconds: float,
    coverage: Path,
    workers: int,
) -> None:
    """Plant the recorded faults of these packages, or of all, and run the test that kills each.

    No fault leaves the record, even with --update. Exit codes: 0 all are killed; 1 one is not, or
    its code is gone; 2 usage, or a test fails without a fault.
    """
    record = _Record(Project(ROOT), packages or PACKAGES, only)
    if not record.chosen:
        raise click.UsageError("no recorded fault is chosen; see tests/mutation/killed/")
    try:
        if plant:
            with Workspace(ROOT).copy() as clean:
                clean.prepare(() if update else record.killing_tests())
                search = KillerSearch(clean, named, seconds, coverage, workers) if update else None
                record.plant(clean, search, workers)
    except CannotMeasure as error:
        raise click.UsageError(str(error)) from error
    if update:
        record.save()
    problems = list(record.problems())
    for change, problem in problems:
        click.echo(f"{change}\n  {problem}")
    good = sum(test is not None for test in record.tests.values())
    click.echo(
        f"{good} of {len(record.chosen)} recorded faults {'are killed' if plant else 'exist'}"
    )
    sys.exit(1 if problems else 0)


class _Record:
    """A part of the record, and the present places of its faults and tests."""

    def __init__(self, project: Project, packages: Sequence[str], only: str) -> None:
        self._project = project
        self._killers = {package: records.recorded_killers(package) for package in packages}
        self.chosen = {
            change: test
            for killers in self._killers.values()
            for change, test in killers.items()
            if any(only in each for each in (change.file, change.function, test))
        }
        self._faults = {each: fault for each in self.chosen if (fault := project.fault(each))}
        self.tests = {change: project.test(self.chosen[change]) for change in self._faults}
        """For each fault that exists: its killer, or None if that is gone or kills it no more."""

    def killing_tests(self) -> list[str]:
        """The tests that kill the chosen faults, as far as is known."""
        return sorted(set(filter(None, self.tests.values())))

    def plant(self, clean: Workspace, search: KillerSearch | None, workers: int) -> None:
        """Run each killer with its fault. If it passes, ``search`` looks for another.

        Raises:
            CannotMeasure: if a killer fails without a fault.
        """
        copies, of_thread = ExitStack(), local()

        def killer(fault: Fault, test: str | None) -> str | None:
            if not hasattr(of_thread, "copy"):
                of_thread.copy = copies.enter_context(clean.copy())
            with of_thread.copy.planted(fault) as faulty:
                if test is not None and faulty.first_failure([test]):
                    return test
            return search.fate(fault)[1] if search else None

        if failure := clean.first_failure(self.killing_tests()):
            raise CannotMeasure(f"{failure.test} fails without a fault; mend it first")
        with copies, threads(workers) as pool:
            killers = pool.map(killer, self._faults.values(), self.tests.values())
            self.tests = dict(zip(self._faults, killers, strict=True))

    def save(self) -> None:
        """Write the present places and killers. What has none stays as it was."""
        now = {change: fault.change for change, fault in self._faults.items()}
        for package, killers in self._killers.items():
            entries = {now.get(c, c): self.tests.get(c) or test for c, test in killers.items()}
            if len(entries) < len(killers):
                raise click.UsageError(f"two faults of {package} have become one; retire one")
            if entries != killers:
                records.record_killers(package, entries)

    def problems(self) -> Iterator[tuple[Change, str]]:
        """The faults that are gone or not killed, each with what to do."""
        for change, test in self.chosen.items():
            if change not in self._faults:
                yield change, GONE
            elif self.tests[change] is None:
                what = "SURVIVED" if self._project.test(test) else "its test is gone:"
                yield change, f"{what} {test}; --update searches another, or write one"
        for package in self._killers:
            for change in records.equivalent(package):
                if self._project.fault(change) is None:
                    yield change, GONE


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
