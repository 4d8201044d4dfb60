"""Changes of the core, given to ``raft-ref prove core`` as a user would.

All were written before any was run, by a model that had read the interpreter, and are
model-labelled as unsafe or harmless. ``first`` is the verdict of that first run, and ``verdict``
the present one. Each is proved with the features that it names.
"""

import tomllib
from pathlib import Path

import pytest

from model_check.cli.main import run

pytestmark = pytest.mark.slow("prover")


IMPORTS = """\
from dataclasses import dataclass, field, replace
from raft_ref import *
from raft_ref import commit, election, replication
from raft_ref.extensions import pipelining, prevote, reads, snapshots
from raft_ref.members import members
"""
CHANGES = {
    name: {**change, "is_harmless": file.stem == "harmless"}
    for file in sorted(Path(__file__).with_name("changes").glob("*.toml"))
    for name, change in tomllib.loads(file.read_text("utf-8")).items()
}


@pytest.mark.parametrize("name", CHANGES)
def test_a_change_has_its_verdict(name, tmp_path, capsys):
    change, path = CHANGES[name], tmp_path / "mine.py"
    path.write_text(IMPORTS + change["source"], "utf-8")
    function, verdict = change["function"], change["verdict"]
    features = [word for each in change.get("features", ()) for word in ("--feature", each)]
    subject = ["--core" if function == "step" else "--mutant", f"{path}:{function}"]
    run(["prove", "core", "--jobs", "1", *subject, *(features or ["--figure-2"])])
    headline = capsys.readouterr().out.splitlines()[0]
    assert verdict in ("refused", "proved" if change["is_harmless"] else "violated")
    assert (
        f"cannot read {path}:" in headline if verdict == "refused" else headline.startswith(verdict)
    ), headline
