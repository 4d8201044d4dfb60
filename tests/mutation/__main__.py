"""The command ``python -m tests.mutation``: tries a random sample of faults, and keeps nothing."""

import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import click
import pytest

from tests.mutation.faults import Fault, sample
from tests.support.paths import ROOT

PATIENCE = 5
"""Tests count as endless if a fault makes them take this many times as long."""
GRACE_SECONDS = 60
"""Added to that limit, for tests that are so short that their time varies much."""
COMPILED = ("model_check/kernel/engine/", "model_check/kernel/graphs/")
"""The folders with functions that Numba compiles."""
_NOT_COPIED = shutil.ignore_patterns(".*", "__pycache__", "build", "node_modules")


@click.command(context_settings={"show_default": True})
@click.argument("source")
@click.argument("tests", nargs=-1, required=True)
@click.option("--seed", default=0, help="Chooses the sample.")
@click.option("--size", type=click.IntRange(1), default=20, help="The number of faults.")
def main(*, source: str, tests: tuple[str, ...], seed: int, size: int) -> None:
    """Plant faults in SOURCE, one at a time, and show those that TESTS do not notice.

    SOURCE is a file or folder, and TESTS are arguments of pytest; both are relative to the clone.
    The faults go into a temporary copy of it. A survivor may be harmless, so the exit code is 0.
    """
    faults = sample(ROOT, source, seed, size)
    if not faults:
        raise click.UsageError(f"{source} has no Python function that can be changed")
    with TemporaryDirectory(prefix="raft-ref-mutation-") as directory:
        copy = shutil.copytree(ROOT, Path(directory, "project"), ignore=_NOT_COPIED)
        started = time.monotonic()
        if not _tests_pass(copy, tests, numba_cache=copy / ".numba"):
            raise click.UsageError(f"`pytest {' '.join(tests)}` does not pass even without a fault")
        limit = PATIENCE * (time.monotonic() - started) + GRACE_SECONDS
        killed = 0
        for fault in faults:
            if _is_killed(fault, copy, tests, limit):
                killed += 1
            else:
                click.echo(f"survived, at line {fault.lines.start} of {fault.change}")
    click.echo(f"{killed} of {len(faults)} faults killed")


def _is_killed(fault: Fault, copy: Path, tests: tuple[str, ...], limit: float) -> bool:
    """Whether ``tests`` fail, or take over ``limit`` seconds, while ``copy`` has the fault."""
    path = copy / fault.change.file
    original = path.read_text("utf-8")
    _rewrite(path, fault.applied_to(original))
    with TemporaryDirectory() as empty:
        # Numba does not notice an edit of a function that it has inlined.
        cache = Path(empty) if fault.change.file.startswith(COMPILED) else copy / ".numba"
        has_passed = _tests_pass(copy, tests, numba_cache=cache, limit=limit)
    _rewrite(path, original)
    return not has_passed


def _rewrite(path: Path, text: str) -> None:
    path.write_text(text, "utf-8")
    # Python does not notice an edit within a second that keeps the size.
    for bytecode in path.parent.glob(f"__pycache__/{path.stem}.*.pyc"):
        bytecode.unlink()


def _tests_pass(
    copy: Path, tests: tuple[str, ...], *, numba_cache: Path, limit: float | None = None
) -> bool:
    process = subprocess.Popen(  # noqa: S603 - pytest
        [sys.executable, "-m", "pytest", "--exitfirst", *tests],
        cwd=copy,
        env=os.environ | {"PYTHONPATH": str(copy), "NUMBA_CACHE_DIR": str(numba_cache)},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,  # so that the processes which tests start can be ended with it
    )
    try:
        return process.wait(limit) == pytest.ExitCode.OK
    except subprocess.TimeoutExpired:
        return False
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


if __name__ == "__main__":
    main()
