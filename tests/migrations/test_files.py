"""The files of each release open, with the same result. Those that need an adapter or the compiled
engine are opened in ``tests/integration/migrations/test_files.py``."""

import json
import shlex
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.migrations.record_files import RELEASES
from tests.migrations.stored_files import COMMITS, OPENINGS, enter_copy


@pytest.mark.expensive
@pytest.mark.parametrize("opening", [each for each in OPENINGS if each.is_quick], ids=str)
def test_a_file_opens_with_the_same_result(opening, tmp_path, monkeypatch):
    enter_copy(opening.release, tmp_path, monkeypatch, opening.command)
    opening.repeat()


@pytest.mark.parametrize("release", COMMITS)
def test_every_file_is_opened(release):
    words = (shlex.split(each.command) for each in OPENINGS if each.release == release)
    named = {Path(word).parts[0] for each in words for word in each}
    opened = {name + suffix for name in named for suffix in ("", ".tar.xz", ".lock", ".py.txt")}
    assert {each.name for each in (RELEASES / release / "files").iterdir()} - opened == set()


def test_an_old_report_is_still_checked(tmp_path, monkeypatch, capsys):
    enter_copy("d06e224", tmp_path, monkeypatch)
    report = json.loads(Path("fifo.report").read_text())
    Path("fifo.report").write_text(json.dumps(report | {"network": "pigeons"}))
    assert run(["check", "replay", "fifo.report"]) == 2
    assert "$.network" in capsys.readouterr().err


def test_a_released_lock_does_not_cover_a_changed_profile(tmp_path, monkeypatch, capsys):
    enter_copy("2b9d725", tmp_path, monkeypatch)
    Path("etcd.toml").write_text(Path("ra.toml").read_text())
    assert run(["trace", "raftos.ndjson", "--profile", "etcd.toml"]) == 2
    assert "not shown to be safe" in capsys.readouterr().err
