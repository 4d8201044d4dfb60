"""Records the answers of `tests.known_answers`, by running its tests."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from tests.known_answers.answers import RECORD
from tests.regenerate import Files, require_known
from tests.support.paths import TESTS

DIRECTORY = TESTS / "known_answers"


def files(*names: str) -> Files:
    """The answers of the modules ``test_NAME.py``, or of all."""
    modules = {it.stem.removeprefix("test_"): it for it in sorted(DIRECTORY.glob("test_*.py"))}
    require_known(names, modules)
    command = [sys.executable, "-m", "pytest", "-q", *(str(modules[it]) for it in names or modules)]
    with TemporaryDirectory() as recorded:
        environment = os.environ | {RECORD: recorded, "PYTEST_ADDOPTS": ""}
        if subprocess.call(command, env=environment):  # noqa: S603
            raise click.ClickException("no answer is recorded, since a test has failed")
        for path in sorted(Path(recorded).iterdir()):
            yield DIRECTORY / path.name, path.read_text("utf-8")
