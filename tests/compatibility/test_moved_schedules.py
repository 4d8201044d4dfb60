"""Command lines with the old path of a schedule still play that schedule."""

import shlex
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.cli.schedule import read_schedule, schedule_path
from model_check.targets.catalogue import SHIPPED
from model_check.targets.checkout import mirror
from tests.compatibility.test_command_lines import assert_becomes, parsed
from tests.support.paths import ROOT
from tests.support.targets import library_target

DOCUMENTED = Path(__file__).with_name("moved_schedules.txt").read_text("utf-8").splitlines()[1:]
OLD = "tests/libraries/raft_rs/lease-read.txt"
IN_0_6_0 = "model_check/libraries/raft_rs/findings/lease-read.txt"
IN_0_7_0 = "model_check/adapters/libraries/raft_rs/findings/lease-read.txt"
NEW = shlex.quote(str(SHIPPED / "raft_rs/findings/lease-read.txt"))


@pytest.fixture(autouse=True)
def _outside_a_clone(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.expensive
@pytest.mark.parametrize("line", DOCUMENTED)
def test_a_documented_command_line_finds_its_schedule(line, monkeypatch, capsys):
    monkeypatch.chdir(ROOT)
    (old,) = (word for word in line.split() if word.endswith(".txt"))
    params = parsed(line.removeprefix("raft-ref ")).params
    path = schedule_path(params["path"], library_target(params["library_name"]))
    assert path.name.endswith(Path(old).name)
    assert read_schedule(path).lines
    assert capsys.readouterr().err.startswith(f"raft-ref: deprecated: {old}; the present form is")


@pytest.mark.parametrize(
    ("old", "present"),
    [
        (f"conform replay {OLD} --library raft-rs", "conform replay lease-read --library raft-rs"),
        (f"conform --replay {OLD} -- x", f"conform replay {NEW} -- x"),
        (f"schedule --library raft-rs@0.7 ../a/{OLD}", "schedule --library raft-rs@0.7 lease-read"),
        (f"schedule {IN_0_6_0} --library raft-rs", "schedule lease-read --library raft-rs"),
        (f"schedule {IN_0_7_0} --library raft-rs", "schedule lease-read --library raft-rs"),
        # etcd-raft has another schedule of that name.
        (f"schedule {OLD} --library etcd-raft", f"schedule {NEW} --library etcd-raft"),
        (f"explore --replay {OLD} --library raft-rs", f"explore --replay {NEW} --library raft-rs"),
    ],
)
def test_an_old_path_becomes_a_name_or_the_shipped_file(old, present, capsys):
    assert_becomes(old, present, capsys)


@pytest.mark.parametrize(
    "line",
    [
        f"schedule run.txt adapter {OLD}",
        f"conform adapter {OLD}",
        f"schedule my{OLD}",
        "schedule tests/libraries/raft_rs/unknown.txt",
    ],
)
def test_other_arguments_stay(line, capsys):
    assert_becomes(line, line, capsys)


@pytest.mark.parametrize(("file", "played"), [(OLD, OLD), ("lease-read", NEW)])
def test_files_of_the_user_keep_their_meaning(file, played, tmp_path, capsys):
    mirror({file: b""}, tmp_path)
    line = "schedule {} --library raft-rs"
    assert_becomes(line.format(OLD), line.format(played), capsys)


@pytest.mark.expensive
def test_a_schedule_of_the_manual_is_played_from_the_named_clone(capsys):
    assert run(["schedule", str(ROOT / "tests/schedules/outdated-candidate.txt")]) == 0
    assert capsys.readouterr().out.startswith("played")
