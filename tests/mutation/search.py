"""Finds a test that kills a fault."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from enum import StrEnum
from functools import cache, cached_property
from pathlib import Path
from threading import Lock
from typing import TypeVar

import click

from model_check.kernel.machine import cores
from tests.mutation.faults import Fault
from tests.mutation.reach import Reach
from tests.mutation.workspace import Failure, Workspace

Command = TypeVar("Command", bound=Callable[..., None])


class Fate(StrEnum):
    """The result of testing a fault."""

    KILLED = "killed"
    NEVER_ENDS = "never ends"
    """Killed, too: a test takes too much time or memory with it."""
    SURVIVED = "survived"
    OUT_OF_TIME = "out of time"
    """Survived, too, but some tests that may execute it were not tried."""


def search_options(command: Command) -> Command:
    """The options that `KillerSearch` takes."""
    for option in (
        click.option("--workers", type=click.IntRange(1), default=cores(), help="Faults at once."),
        click.option(
            "--coverage",
            type=click.Path(file_okay=False, path_type=Path),
            default=".mutation/reach",
            help="Says which tests execute which lines. Delete it to have that measured again.",
        ),
        click.option(
            "--seconds",
            default=120.0,
            help="For each fault: how many of the tests that execute it to try, in processor "
            "seconds under coverage.",
        ),
        click.option("--try", "named", multiple=True, help="A test, or a file, to try first."),
    ):
        command = option(command)
    return command


class KillerSearch:
    """Tries tests on faults. Several threads may use it at once."""

    def __init__(
        self, clean: Workspace, named: Sequence[str], seconds: float, coverage: Path, workers: int
    ) -> None:
        """``clean`` has no fault. ``named`` are tests to try first. Others are tried for
        ``seconds``; to choose them, ``coverage`` is read, and completed."""
        self._clean, self._named, self._seconds = clean, list(named), seconds
        self._coverage, self._workers = coverage.absolute(), workers
        self._lock = Lock()
        self._passes = cache(self._passes_without_a_fault)
        self.unreliable: set[str] = set()
        """The tests that have failed without a fault, or only once with one. They kill nothing."""

    def fate(self, fault: Fault) -> tuple[Fate, str | None]:
        """The fate of ``fault``, and the test that kills it."""
        with self._clean.copy(fault) as faulty:
            for batch in self._batches(fault):
                if batch is None:
                    return Fate.OUT_OF_TIME, None
                if failure := self._confirmed_failure(faulty, batch):
                    return Fate.KILLED if failure.ended else Fate.NEVER_ENDS, failure.test
        return Fate.SURVIVED, None

    def _confirmed_failure(self, faulty: Workspace, tests: Sequence[str]) -> Failure | None:
        """The first test that fails twice with the fault, and passes without it in between."""
        ignored = set(self.unreliable)
        while (failure := faulty.first_failure(tests, ignored)) and failure.test not in ignored:
            if self._passes(failure.test) and (again := faulty.first_failure([failure.test])):
                return again
            ignored.add(failure.test)
            self.unreliable.add(failure.test)
        return None

    def _passes_without_a_fault(self, test: str) -> bool:
        with self._clean.copy() as copy:  # other threads are copying the clean one
            return copy.first_failure([test]) is None

    def _batches(self, fault: Fault) -> Iterator[list[str] | None]:
        """The tests to try; then None, if more are left."""
        if self._named:
            yield self._named
        if self._seconds <= 0:
            yield None
            return
        with self._lock:
            batches = list(self._reach.batches(fault.change))
        spent = 0.0
        for batch, seconds in batches:
            yield batch if spent < self._seconds else None
            spent += seconds

    @cached_property
    def _reach(self) -> Reach:
        click.echo(f"reading the coverage of each test from {self._coverage}, or measuring it")
        return Reach(self._clean, self._coverage, self._workers)
