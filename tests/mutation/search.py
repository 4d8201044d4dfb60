"""Finds a test that kills a fault."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from threading import Lock

import click

from tests.mutation.faults import Fault
from tests.mutation.reach import Reach, measure
from tests.mutation.workspace import CannotMeasure, Workspace


class KillerSearch:
    """Tries tests on faults. Several threads may use it at once."""

    def __init__(
        self, clean: Workspace, named: Sequence[str], seconds: float, coverage: Path, workers: int
    ) -> None:
        """``clean`` has no fault. ``named`` are tests to try first. Others are tried for
        ``seconds``; to choose them, ``coverage`` is read, and written if it does not exist."""
        self._clean, self._named, self._seconds = clean, list(named), seconds
        self._coverage, self._workers = coverage, workers
        self._lock = Lock()

    def killer(self, fault: Fault, recorded: str | None) -> str | None:
        """A test that fails with ``fault``, or None if none was found."""
        with self._clean.copy(fault) as faulty:
            failures = map(faulty.first_failure, self._batches(fault, recorded))
            return next((test for test in failures if test is not None), None)

    def require_passing(self, tests: Iterable[str]) -> None:
        """Return if ``tests`` pass without a fault. Otherwise, their failures would mean nothing.

        Raises:
            CannotMeasure: if one fails.
        """
        if (chosen := sorted(set(tests))) and (test := self._clean.first_failure(chosen)):
            raise CannotMeasure(f"{test} fails without a fault; mend it first")

    def _batches(self, fault: Fault, recorded: str | None) -> Iterator[list[str]]:
        if recorded is not None:
            yield [recorded]
        if self._named:
            yield self._named
        if self._seconds > 0:
            with self._lock:
                if not self._coverage.exists():
                    click.echo(f"measuring the coverage of each test into {self._coverage}")
                    with self._clean.copy() as measured:
                        measure(measured, self._coverage, self._workers)
                batches = list(Reach(self._coverage).batches(fault, self._seconds))
            yield from batches
