"""Compiling the engine ahead of time, which usually happens in another process."""

import subprocess
import sys

import pytest

from model_check.kernel.engine import compiling


@pytest.mark.parametrize(
    ("marker", "left"),
    [
        ("raft-ref-old-here", {"new.nbc"}),
        ("raft-ref-new-elsewhere", {"new.nbc", "old.nbc", "raft-ref-new-elsewhere"}),
        ("raft-ref-new-here", {"old.nbc"}),
    ],
)
def test_only_what_other_sources_have_left_is_deleted(marker, left, tmp_path, monkeypatch):
    own = tmp_path / "raft-ref-new-here"
    monkeypatch.setattr(compiling, "directory", lambda: tmp_path)
    monkeypatch.setattr(compiling, "source_stamp", lambda: "raft-ref-new")
    monkeypatch.setattr(compiling, "marker", lambda: own)
    monkeypatch.setattr(compiling, "is_prepared", own.exists)
    monkeypatch.setattr(compiling, "compile_everything", (tmp_path / "new.nbc").touch)
    for name in (marker, "old.nbc"):
        (tmp_path / name).touch()
    compiling.main()
    assert {path.name for path in tmp_path.iterdir()} == {*left, own.name, "raft-ref.lock"}


def test_the_tiny_exploration_sends_receives_and_renames(monkeypatch):
    """Without messages or symmetry, it would not call all compiled functions."""
    found, run = [], compiling.CompiledSearch.run
    monkeypatch.setattr(compiling.CompiledSearch, "run", lambda it: found.append(run(it)))
    compiling.compile_everything()
    # Nobody has greeted; either has, heard or not; both have, each heard or not.
    assert [exploration.states for exploration in found] == [1 + 2 * 2 + 4]


@pytest.mark.expensive
def test_the_marker_is_known_before_the_engine_is_imported():
    program = "from model_check.kernel.engine.prepared import marker; print(marker())"
    output = subprocess.check_output([sys.executable, "-c", program], text=True)  # noqa: S603
    assert output == f"{compiling.marker()}\n"
