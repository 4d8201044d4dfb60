"""``.ci/slow`` chooses the right parts, and every slow test is in one."""

import runpy
import sys

import pytest

from raft_ref.entry import OURS
from tests.mutation.packages import PACKAGES
from tests.support.paths import ROOT

SLOW = runpy.run_path(str(ROOT / ".ci/slow"))
PARTS = SLOW["read_parts"]()
CHECKS = {name: part for name, part in PARTS.items() if not part.benchmark}


def touched_by(file):
    return {name for name, part in CHECKS.items() if part.depends_on([file])}


def test_every_folder_of_slow_tests_is_a_part_and_every_part_does_something():
    folders = {path.relative_to(ROOT).parts[2] for path in ROOT.glob("tests/slow/**/test_*.py")}
    assert folders <= PARTS.keys()
    assert [name for name, part in PARTS.items() if not part.commands and name not in folders] == []


def test_every_source_of_a_part_exists():
    sources = {source for part in PARTS.values() for source in part.sources}
    assert [source for source in sources if not any(ROOT.glob(source))] == []


def test_every_module_is_a_source_of_some_part():
    """Except the code for earlier releases, all of whose tests run on each commit."""
    sources = [source for part in CHECKS.values() for source in part.sources]
    paths = (path for package in OURS for path in (ROOT / package).rglob("[!_]*.py"))
    files = [path.relative_to(ROOT).as_posix() for path in paths]
    left = (file for file in files if not any(SLOW["_is_below"](file, each) for each in sources))
    assert [file for file in left if "/compat/" not in file] == []


def test_every_package_with_a_mutation_score_is_in_one_part():
    commands = (command for part in PARTS.values() for command in part.commands)
    named = [each.split()[3:] for each in commands if "tests.mutation.recorded " in each]
    assert sorted(name for names in named for name in names) == sorted(PACKAGES)


def test_a_change_touches_the_parts_that_use_it_and_no_others():
    assert touched_by("raft_ref/cluster/io/sqlite.py") == {
        "cluster",
        "attack",
        "clients",
        "endurance",
        "etcd",
    }
    assert {"mutation", "mutants"} <= touched_by("raft_ref/election.py")
    assert touched_by("LICENSE") == set()


def test_a_change_touches_the_parts_whose_tests_or_commands_import_it():
    assert {"ladder", "prover"} <= touched_by("raft_ref/election.py")
    assert "soundness" in touched_by("model_check/drive/guided/search.py")
    assert "ladder" in touched_by("model_check/drive/consequences/tactics.py")


def test_imports_are_not_followed_through_the_command_line():
    assert SLOW["_imports_of"]("model_check/cli/check.py") == set()
    assert touched_by("model_check/symbolic/machine.py") == {"proofs", "prover"}


def test_a_change_of_a_test_touches_the_parts_that_use_it():
    assert touched_by("tests/slow/ladder/test_new.py") == {"ladder"}
    assert "rules" in touched_by("tests/support/machines.py")
    assert "tlc" in touched_by("tests/spec/test_tla.py")
    assert "kernel" in touched_by("tests/conftest.py")


def test_a_change_of_a_script_touches_the_parts_that_run_it():
    assert touched_by("tests/install-toolchains") == {"etcd", "hashicorp", "libraries"}


def test_the_committed_record_names_only_parts():
    assert SLOW["read_record"]().keys() <= PARTS.keys()


def test_the_nights_run_every_part_but_the_benchmarks_once_and_take_about_an_hour():
    nights = SLOW["nights"](PARTS.values())
    assert sorted(part.name for night in nights for part in night) == sorted({*PARTS} - {"bench"})
    assert all(40 <= sum(part.minutes for part in night) <= 70 for night in nights)


def listed(monkeypatch, capsys, *words):
    monkeypatch.setitem(SLOW["main"].__globals__, "read_record", dict)
    monkeypatch.setattr(sys, "argv", [".ci/slow", "--list", *words])
    assert SLOW["main"]() == 0
    return [line.split()[0] for line in capsys.readouterr().out.splitlines()[:-1]]


def test_the_tiers(monkeypatch, capsys):
    assert listed(monkeypatch, capsys, "--release") == list(PARTS)
    assert listed(monkeypatch, capsys, "site", "ray") == ["site", "ray"]
    first, second = (listed(monkeypatch, capsys, "--nightly", night) for night in "01")
    assert first
    assert set(first).isdisjoint(second)


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["peers", "nonsense"], "no part nonsense; there are: kernel "),
        (["peers", "--release"], "parts or a tier"),
        (["--changed", "no-such-commit"], "cannot compare with no-such-commit"),
    ],
)
def test_a_usage_error_runs_nothing(words, complaint, monkeypatch, capsys):
    with pytest.raises(SystemExit, match="2"):
        listed(monkeypatch, capsys, *words)
    assert complaint in capsys.readouterr().err


def test_a_part_that_fails_is_reported_and_does_not_stop_the_next(monkeypatch, capsys):
    ran = []

    def call(command, **_):
        ran.append(command[-1])
        return int(command[-1] == "false")

    monkeypatch.setattr("subprocess.call", call)
    parts = [SLOW["Part"](name, "", 1, commands=[name]) for name in ("false", "true")]
    assert not SLOW["run"](parts)
    assert ran[1:] == ["false", "true"]
    first, second = capsys.readouterr().out.splitlines()[-2:]
    assert first.endswith("FAILED: false")
    assert second.endswith("passed")
    assert SLOW["run"](parts[1:])
