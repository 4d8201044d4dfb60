"""Edits of the source of the core, given to ``raft-ref prove core`` in a copy of the project.

They are model-labelled as unsafe or harmless, and are not held out. Each is proved with the
features that it names.
"""

import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.slow("prover")


EDITS = tomllib.loads(Path(__file__).with_name("edits.toml").read_text("utf-8"))


@pytest.mark.parametrize("name", EDITS)
def test_an_edit_has_its_verdict(name, tmp_path):
    for package in ("raft_ref", "spec", "model_check", "adapters"):
        shutil.copytree(ROOT / package, tmp_path / package)
    for file, old, new in EDITS[name]["edits"]:
        text = (path := tmp_path / "raft_ref" / file).read_text("utf-8")
        assert text.count(old) == 1, (file, old)
        path.write_text(text.replace(old, new), "utf-8")
    features = [word for each in EDITS[name].get("features", ()) for word in ("--feature", each)]
    command = ["-m", "model_check", "prove", "core", "--jobs", "1", *(features or ["--figure-2"])]
    ended = subprocess.run(  # noqa: S603
        [sys.executable, *command, "--verbose"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    verdict, _, reason = EDITS[name]["verdict"].partition(": ")
    assert ended.stdout.startswith(verdict), ended.stdout + ended.stderr
    assert reason in " ".join(ended.stdout.split())
