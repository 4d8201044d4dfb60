"""Sets up projects whose Raft is a Linux program, and makes their runs as a check would."""

import json
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping
from itertools import chain, islice
from pathlib import Path
from textwrap import dedent

import pytest

from model_check.building.projects.build import build_project
from model_check.building.projects.file import read_project
from model_check.building.projects.scaffold.plan import _around_example
from model_check.world.harness import Harness
from model_check.world.planning import seeds_from
from model_check.world.runs import HarnessRun, RunManner, run_and_check
from model_check.world.scenes import with_scenes
from tests.support.edits import TextEdit, edits_in

SCRIPT = Path(__file__).parents[1] / "integration/programs/adapter.py"
"""The adapter for one server that runs a command."""
RANDOM_CALLS = "files", "tcp", "messages", "signals"
needs_supervisor = pytest.mark.skipif(
    (sys.platform, platform.machine()) != ("linux", "x86_64") or not shutil.which("go"),
    reason="needs go, on Linux for x86-64",
)


def program_harness(
    folder: Path, files: Iterable[Path], build: str = "", edits: Iterable[TextEdit] = ()
) -> Harness:
    """Build a project of these files, among which is ``adapter.py``, and return its harness."""
    folder.mkdir(parents=True, exist_ok=True)
    for file in files:
        shutil.copy(file, folder)
    for edit in edits:
        text = (folder / edit.file).read_text()
        assert text.count(edit.old) == 1, edit
        (folder / edit.file).write_text(text.replace(edit.old, edit.new))
    keys = '[conform]\nprogram = true\nadapter = "adapter.py"\n'
    (folder / "raft-ref.toml").write_text(keys + f"build = '{build}'\n" * bool(build))
    project = read_project(folder / "raft-ref.toml")
    build_project(project, print)
    return Harness(project.command, is_world=True, is_program=True).with_profile(None)


def example_harness(folder: Path, *changes: str | tuple[str, str, str]) -> Harness:
    """Build the example of ``adapter new --program``. A change is a name in ``example_edits.toml``,
    or a file with an old and a new text."""
    named = edits_in(Path(__file__).parents[1] / "integration/programs/example_edits.toml")
    edits = (named[it] if isinstance(it, str) else [TextEdit(*it)] for it in changes)
    folder.mkdir(parents=True, exist_ok=True)
    for path, text in _around_example(folder).files.items():
        path.write_text(text)
    return program_harness(folder, (), edits=chain(*edits))


def runs_of(
    harness: Harness,
    directory: Path,
    count: int,
    options: Mapping[str, str] | None = None,
    *,
    is_repeated: bool = False,
) -> Iterator[HarnessRun]:
    """Yield the first runs of a check: the scenes, and then random runs."""
    calm = run_and_check(harness, 0, directory, frozenset(), options, RunManner(is_calm=True))
    calm.discard()
    seeds = with_scenes(seeds_from(0), calm.world.scenes, seeds_from(0))
    for seed in islice(seeds, count):
        manner = RunManner(is_repeated=is_repeated)
        run = run_and_check(harness, seed, directory, frozenset(), options, manner)
        run.discard()
        yield run


def python(code: str) -> list[str]:
    """Return the command that runs an indented script."""
    return [sys.executable, "-Suc", dedent(code)]


def random_results(
    harness: Harness, folder: Path, kind: str, seed: int
) -> tuple[list[str], list[str]]:
    """Return the results of some `RANDOM_CALLS` on Linux, and under the harness of `SCRIPT`."""
    (directory := folder / f"real-{kind}-{seed}").mkdir()
    command = [sys.executable, "-BS", str(SCRIPT.with_name("random_calls")), kind, str(seed)]
    real = subprocess.run([*command, directory], check=True, capture_output=True, text=True)  # noqa: S603
    assert real.stdout.endswith("done\n")
    options = {"command": json.dumps([*command, "DIR"])}
    manner = RunManner(is_calm=True, is_detailed=True)
    run = run_and_check(harness, seed, folder, frozenset(), options, manner)
    assert run.inconclusive_reason == ""
    printed = re.findall(r"(?m)^\[.*? server 1\] (.*)", run.files["harness"].read_text())
    return real.stdout.splitlines(), printed
