"""An edited run is never replaced or removed, and a failed command leaves no earlier report."""

import json
import shlex
import stat
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.cli.main import run
from model_check.conform.first_sight import FirstSightings
from model_check.output.files.edits import is_unedited, with_checksum
from model_check.output.files.writer import write_new
from model_check.support import user_cache
from raft_ref.entry.findings import findings_directory
from raft_ref.support.checksums import record
from tests.cli.test_output_files import EARLIER, TOY, VIOLATED, files, refusal

PLAY = "conform play --schedules mutants --workers 1 --option bug=votes-twice"
REPORTS = {
    "--json": EARLIER,
    "--junit": '<testsuite name="raft-ref"/>',
    "--html": '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
    "<title>passed · raft-ref</title><style>",
}


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.mark.expensive
@pytest.mark.parametrize(
    "line",
    [
        f"{VIOLATED} --save-schedule run.txt",
        *(f"{PLAY} --save-schedule {name} -- {TOY}" for name in ("run.txt", "run.json", "runs/")),
    ],
    ids=range(4),
)
def test_an_edited_run_is_not_replaced(line, capsys):
    assert run(shlex.split(line)) == 1
    path = min(path for path, content in files().items() if content)
    replay = f"conform replay {path} -- {TOY}" if line.startswith(PLAY) else f"schedule {path}"
    assert run(shlex.split(replay)) == 1
    path.write_text(path.read_text() + "\n")
    capsys.readouterr()
    assert "that was edited" in refusal(line, capsys)


@given(st.sampled_from([b"servers 3\nsettle\n", b'{\n "servers": 3\n}\n']), st.data())
def test_every_edit_shows(content, data):
    saved = with_checksum(content)
    assert is_unedited(saved)
    assert is_unedited(saved.replace(b"\n", b"\r\n"))
    assert not is_unedited(content)
    start = data.draw(st.integers(0, len(saved)))
    end = data.draw(st.integers(start, len(saved)))
    edited = saved[:start] + data.draw(st.sampled_from([b"", b"#", b"\n"])) + saved[end:]
    assert is_unedited(edited) == (edited == saved)


@pytest.mark.parametrize("option", REPORTS)
@pytest.mark.parametrize(
    "line",
    [
        "schedule mistyped.txt {} out",
        "schedule missing.txt {}=out",
        "check --servers many {} out",
        "check --unknown {} out",
        "chekc {} out",
        "linearizable mistyped.txt out {} out",
    ],
)
def test_a_refused_command_leaves_no_earlier_report(option, line):
    Path("mistyped.txt").write_text("tmieout 2\n")
    Path("out").write_text(REPORTS[option], "utf-8")
    assert run(line.format(option).split()) == 2
    assert not Path("out").exists()


@pytest.mark.parametrize("error", [KeyboardInterrupt, ZeroDivisionError])
def test_a_command_that_breaks_off_leaves_no_earlier_report(error, monkeypatch):
    def fail(*_):
        assert not Path("out").exists()  # so a kill leaves none either
        raise error

    Path("h").touch()
    Path("out").write_text(EARLIER)
    monkeypatch.setattr("model_check.cli.linearizable.find_runs", fail)
    with suppress(ZeroDivisionError):
        assert run(["linearizable", "h", "--json", "out"]) == 4
    assert not Path("out").exists()


@pytest.mark.parametrize(
    "line", ["check --json out --help", "toy --bad -- --json out", "schedule out --json ./out"]
)
def test_a_report_that_is_not_to_be_replaced_stays(line):
    Path("out").write_text(EARLIER)
    run(line.split())
    assert Path("out").read_text() == EARLIER


def test_a_new_report_has_the_link_and_the_permissions_of_the_earlier_one():
    (real := Path("real.json")).write_text(EARLIER)
    real.chmod(0o600)
    Path("link.json").symlink_to(real)
    Path("s.txt").write_text("timeout 1\n")
    assert run(["schedule", "s.txt", "--json", "link.json"]) == 0
    assert json.loads(real.read_text())["command"] == "schedule"
    assert (Path("link.json").is_symlink(), stat.S_IMODE(real.stat().st_mode)) == (True, 0o600)


def _first_seen(number):
    directory = user_cache.pruned_folder("findings") / f"first-seen-{number}"
    FirstSightings(directory, lambda *_: (), is_quiet=True).add("", "run.txt", b"run", ())
    return directory / "run.txt"


def _recorded(_):
    return write_new(user_cache.new_result_directory("findings") / "run.json", b"run")


def _of_stateful_test(number):
    return write_new(user_cache.result_directory("schedules", str(number)) / "run.txt", b"run")


@pytest.mark.parametrize("save", [_first_seen, _recorded, _of_stateful_test])
def test_the_cache_has_a_bound_and_keeps_what_the_user_has_changed(save, monkeypatch):
    monkeypatch.setattr(user_cache, "KEPT_RESULTS", 3)
    edited = save(0)
    edited.write_text("mine")
    notes = save(1).with_name("notes")
    notes.write_text("mine")
    (own := edited.parent.with_name("mine")).mkdir()
    saved = [save(number) for number in range(2, 9)]
    assert sum(path.exists() for path in saved) <= 3
    assert saved[-1].exists()
    assert (edited.read_text(), notes.read_text(), own.is_dir()) == ("mine", "mine", True)


def test_a_test_replaces_its_earlier_finding_only_while_it_is_unedited(monkeypatch):
    monkeypatch.setattr("raft_ref.entry.checker.Session.root", None)

    def saved():
        with findings_directory("Node") as directory:
            Path(directory).mkdir(parents=True)
            (path := Path(directory, "1.txt")).write_text("run")
            record(path)
        return path

    first = saved()
    assert saved() == first
    first.write_text("mine")
    second = saved()
    assert (first.read_text(), second.read_text(), saved()) == ("mine", "run", second)
