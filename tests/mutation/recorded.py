"""The command ``python -m tests.mutation.recorded``: each recorded fault is still killed.

Unlike ``python -m tests.mutation``, it draws no sample and searches for no other test.
"""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import click

from model_check.kernel.machine import cores
from tests.mutation import records
from tests.mutation.faults import Change, Fault, faults_in
from tests.mutation.packages import PACKAGES
from tests.mutation.workspace import Workspace, interrupted
from tests.support.paths import ROOT


@cache
def _faults(file: str) -> dict[Change, Fault]:
    source = (ROOT / file).read_text("utf-8") if (ROOT / file).exists() else ""
    return {fault.change: fault for fault in faults_in(file, source)}


def _recorded(beginnings: tuple[str, ...]) -> Iterator[tuple[Change, str]]:
    for package in PACKAGES:
        for change, test in records.recorded_killers(package).items():
            if test.startswith(beginnings or ""):
                yield change, test


def _problem(clean: Workspace, change: Change, test: str) -> str | None:
    fault = _faults(change.file).get(change)
    if fault is None:
        return "is no longer a fault of the source"
    with clean.copy(fault) as faulty:
        return None if faulty.first_failure([test]) else f"SURVIVED {test}"


@click.command(context_settings={"show_default": True})
@click.argument("tests", nargs=-1, metavar="[TEST]...")
@click.option("--workers", type=click.IntRange(1), default=cores(), help="Faults at once.")
def main(tests: tuple[str, ...], workers: int) -> None:
    """Plant each recorded fault, and run the test that killed it.

    With TEST, only the faults whose test has an id that begins so. Exit codes: 0 all are killed;
    1 one is not; 2 there are none, or a test fails without a fault.
    """
    recorded = dict(_recorded(tests))
    if not recorded:
        raise click.UsageError("no recorded fault is killed by such a test")
    killed = 0
    with Workspace(ROOT).copy() as clean, ThreadPoolExecutor(workers) as pool:
        if failing := clean.first_failure(sorted(set(recorded.values()))):
            raise click.UsageError(f"{failing} fails without a fault; mend it first")
        try:
            problems = pool.map(lambda each: _problem(clean, *each), recorded.items())
            for change, problem in zip(recorded, problems, strict=True):
                killed += problem is None
                if problem is not None:
                    click.echo(f"{change}\n  {problem}")
        except BaseException:
            interrupted.set()
            pool.shutdown(cancel_futures=True)
            raise
    click.echo(f"{killed} of {len(recorded)} recorded faults are killed")
    sys.exit(0 if killed == len(recorded) else 1)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
