"""Each skeleton is written, built and checked with the commands that ``adapter new`` prints.

``.ci/slow adapters`` installs the toolchains. A missing one is a failure.
"""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from model_check.adapters.skeletons import SKELETONS, skeleton_files
from model_check.cli.main import run
from tests.support.partial_plans import exit_codes_of_timed_searches

pytestmark = pytest.mark.slow("adapters")


DEBIANS_CRATES = """
[source]
crates-io.replace-with = "debian"
debian.directory = "/usr/share/cargo/registry"
"""


@pytest.mark.parametrize("language", SKELETONS)
def test_a_skeleton_conforms_as_it_is_written(
    language: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    skeleton = SKELETONS[language]
    assert run(["adapter", "new", "--lang", language, str(tmp_path / "mine")]) == 0
    monkeypatch.chdir(tmp_path / "mine")
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}:/usr/bin", prepend=os.pathsep)
    monkeypatch.setenv("CARGO_HOME", str(tmp_path))
    (tmp_path / "config.toml").write_text(DEBIANS_CRATES)
    if skeleton.build:
        build = ["sh", "-c", skeleton.build]
        done = subprocess.run(build, capture_output=True, text=True, check=False)  # noqa: S603
        assert (done.returncode, "warning" in done.stderr) == (0, False), done.stderr
    command = ["--json", "report.json", "--", *shlex.split(skeleton.run)]
    assert run(["adapter", "test", "--servers", "1", *command]) == 0
    assert run(["adapter", "test", *command]) == 0
    assert json.loads(Path("report.json").read_text())["warnings"] == []
    assert run(["conform", "play", "--schedules", "mutants", *command]) == 0
    assert (
        run(["conform", "explore", "--max-term", "1", "--values", "1", "--restarts", *command]) == 0
    )
    assert json.loads(Path("report.json").read_text())["states"] == 79_587  # in each language
    if any(name.lower().startswith("simulation") for name in skeleton_files(language)):
        assert run(["conform", "--depth=quick", *command]) == 0
        assert json.loads(Path("report.json").read_text())["coverage"]["simulated_steps"] > 0
    assert exit_codes_of_timed_searches(monkeypatch, *command) == {0}
