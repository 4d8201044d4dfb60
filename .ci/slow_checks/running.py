"""Runs parts in a new virtual environment, and records their results."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from slow_checks.changes import clean_commit
from slow_checks.parts import PARTS, Part
from slow_checks.record import Record


def run(root: Path, parts: Sequence[Part], record: Record | None) -> bool:
    """Run ``parts``, print a line for each, and return whether all have passed."""
    with TemporaryDirectory(prefix="raft-ref-slow-") as venv:
        path = os.pathsep.join([f"{venv}/bin", f"{venv}/toolchains/bin", os.environ["PATH"]])
        environment = os.environ | {"PATH": path, "RAFT_REF_TOOLCHAINS": f"{venv}/toolchains"}
        environment.pop("PYTHONDONTWRITEBYTECODE", None)  # or each process would compile anew

        def passes(command: str) -> bool:
            print(f"$ {command}", flush=True)
            return subprocess.call(["bash", "-c", command], cwd=root, env=environment) == 0

        extras = ",".join(sorted({"dev", *(extra for part in parts for extra in part.extras)}))
        create = shlex.join([sys.executable, "-m", "venv", venv])
        if not passes(f"{create} && pip install --quiet --no-compile -e '.[{extras}]'"):
            return False
        results = [_run_part(root, part, passes, record) for part in parts]
    print("\n== results", *(line for _, line in results), sep="\n")
    return all(passed for passed, _ in results)


def _run_part(
    root: Path, part: Part, passes: Callable[[str], bool], record: Record | None
) -> tuple[bool, str]:
    """Run one part. Return whether it has passed, and its line of the results."""
    print(f"\n== {part.name}: {part.what}", flush=True)
    commit = clean_commit(root, "HEAD") if record else None
    if record and commit:
        record.write(part, commit, "unfinished")
    elif record:
        print("The working tree is not a clean commit, so this run is not recorded.", flush=True)
    began = time.monotonic()
    failed = [step for step in part.steps(root) if not passes(step)]
    minutes = (time.monotonic() - began) / 60
    line = f"{part.name:16}{minutes:5.1f} min  {f'FAILED: {failed[0]}' if failed else 'passed'}"
    if record and commit and clean_commit(root, commit):
        record.write(part, commit, "failed" if failed else "passed", minutes)
        if part.estimate is not None and not failed:
            line += f" (this replaces its estimate in {PARTS})"
    elif record:
        line += f" (not recorded: {'files changed meanwhile' if commit else 'no clean commit'})"
    return not failed, line
