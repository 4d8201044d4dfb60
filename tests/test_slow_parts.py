"""``.ci/slow`` chooses the right parts, and every slow test is in one."""

import subprocess
import sys
from argparse import ArgumentTypeError
from functools import cache
from unittest.mock import Mock

import pytest

from slow_checks.changes import GitError, project_files
from slow_checks.cli import main
from slow_checks.distance import Dependencies, Distance, Link
from slow_checks.parts import Part, read_parts
from slow_checks.planning import BUDGET, Planner, nearest_first, next_piece, nights, within_budget
from slow_checks.record import Record
from tests.mutation.packages import PACKAGES
from tests.slow import conftest as sharding
from tests.support.paths import ROOT

PARTS = read_parts(ROOT)
CHECKS = [part for part in PARTS if not part.benchmark]
RECORD = Record(ROOT)


@cache
def files():
    try:
        return project_files(ROOT)
    except GitError:
        pytest.skip("needs git and a clone")


@cache
def dependencies():
    return Dependencies(ROOT, files())


def ranked(file):
    distances = {part: found for part in CHECKS if (found := dependencies().distance(part, file))}
    return list(nearest_first({file: distances}, RECORD))


def touched_by(file):
    return {part.table for part in ranked(file)}


def test_every_folder_of_slow_tests_is_a_part_and_every_part_does_something():
    folders = {path.relative_to(ROOT).parts[2] for path in ROOT.glob("tests/slow/**/test_*.py")}
    assert folders <= {part.table for part in PARTS}
    without_tests = [part for part in PARTS if part.table not in folders]
    assert [part.name for part in without_tests if not part.commands or part.shards > 1] == []


def test_every_source_of_a_part_exists():
    sources = {source for part in PARTS for source in part.sources}
    assert [source for source in sources if not any(ROOT.glob(source))] == []


def test_no_background_part_installs_anything_while_another_part_may():
    assert [part.name for part in PARTS if part.background and (part.debian or part.setup)] == []


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("file", "nearest"),
    [
        ("model_check/recorded/lab/hook/new.go", "lab"),
        ("model_check/recorded/threaded/runs.py", "hashicorp hashicorp_bugs"),
        (
            "model_check/adapters/libraries/hashicorp_raft/findings/new.json",
            "hashicorp hashicorp_bugs",
        ),
        ("model_check/adapters/libraries/raft_rs/Cargo.lock", "libraries raft_rs raft_rs_deep"),
        ("model_check/kernel/distributed/driver.py", "ray"),
        ("spec/proof/guards/__init__.py", "diff_rules guards"),
        ("docs/new.md", "docs site"),
        ("tests/support/cluster_attack.py", "attack"),
    ],
)
def test_the_part_that_is_meant_for_a_file_comes_first(file, nearest):
    assert ranked(file)[0].table in nearest.split()
    # Recorded minutes decide a tie, so the case must list every part at the least distance.
    least = dependencies().distance(ranked(file)[0], file)
    tied = {part.table for part in CHECKS if dependencies().distance(part, file) == least}
    assert tied == {*nearest.split()}


def test_the_code_for_earlier_releases_selects_what_the_core_selects():
    assert ranked("raft_ref/compat/new.py") == ranked("raft_ref/node.py")
    assert touched_by("raft_ref/compat/__init__.py") >= touched_by("raft_ref/election.py")


def test_each_file_gets_its_nearest_part_before_any_gets_a_second():
    own, narrow, wide, direct, indirect = (Part("part", "", minutes) for minutes in (9, 8, 3, 7, 2))
    distances = {
        "a": {
            wide: Distance(Link.LISTED, 50),
            narrow: Distance(Link.LISTED, 5),
            own: Distance(Link.OWN),
        },
        "b": {indirect: Distance(Link.IMPORTED, 2), direct: Distance(Link.IMPORTED, 1)},
    }
    order = list(nearest_first(distances, RECORD))
    assert order == [own, direct, narrow, indirect, wide]
    assert within_budget(order, 20, RECORD) == [own, direct, indirect]


def test_a_piece_of_a_release_has_its_share_of_the_background_parts():
    parts = [Part("part", "", 1, background=number < 2) for number in range(6)]
    assert next_piece(parts, 3, RECORD) == [parts[0], parts[2], parts[3]]


def test_every_package_with_a_mutation_score_is_in_one_part():
    commands = (command for part in PARTS for command in part.commands)
    named = [each.split()[3:] for each in commands if "tests.mutation.recorded " in each]
    assert sorted(name for names in named for name in names) == sorted(PACKAGES)


def test_a_change_touches_the_parts_that_use_it_and_no_others():
    assert touched_by("raft_ref/cluster/io/sqlite.py") == {
        "cluster",
        "attack",
        "clients",
        "docs",
        "endurance",
        "etcd",
    }
    assert {"mutation", "mutants"} <= touched_by("raft_ref/election.py")
    assert touched_by("LICENSE") == set()


def test_a_change_touches_the_parts_whose_tests_or_commands_import_it():
    assert {"ladder", "prover"} <= touched_by("raft_ref/election.py")
    assert "soundness" in touched_by("model_check/runs/guided/search.py")
    assert "ladder" in touched_by("model_check/runs/consequences/strategies.py")


def test_imports_are_not_followed_through_the_command_line():
    assert touched_by("model_check/proof/interpreter/machine.py") == {
        "proofs",
        "prover",
        "faults_spec",
    }


def test_a_change_of_a_test_touches_the_parts_that_use_it():
    assert touched_by("tests/slow/ladder/test_new.py") == {"ladder"}
    assert "rules" in touched_by("tests/support/machines.py")
    assert "tlc" in touched_by("tests/spec/test_tla.py")
    assert "kernel" in touched_by("tests/conftest.py")


def test_a_change_of_a_script_touches_the_parts_that_run_it():
    touched = touched_by("tests/install-toolchains")
    assert {"etcd_raft", "libraries", "ray"} <= touched
    assert "kernel" not in touched


def test_the_nights_run_every_part_once():
    rotation = nights(CHECKS, RECORD)
    assert sorted((part for night in rotation for part in night), key=CHECKS.index) == CHECKS


def test_a_night_takes_about_an_hour():
    parts = [Part("part", "", minutes) for minutes in range(1, 20)]
    assert all(40 <= RECORD.total(night) <= 70 for night in nights(parts, RECORD))


def listed(monkeypatch, capsys, *words):
    monkeypatch.setattr(Planner, "state", lambda *_: (True, ""))
    assert main(ROOT, ["--list", *words]) == 0
    return [line.split()[0] for line in capsys.readouterr().out.splitlines()[:-1]]


def test_the_list_warns_of_what_no_change_selects(monkeypatch, capsys):
    assert files()
    parts = [Part("long", "", BUDGET + 1, sources=["raft_ref"]), Part("short", "", BUDGET)]
    monkeypatch.setattr("slow_checks.cli.read_parts", lambda _: parts)
    assert main(ROOT, ["--list"]) == 0
    warnings = capsys.readouterr().err
    assert "warning: long takes" in warnings
    assert "warning: short" not in warnings
    assert " spec/__init__.py" in warnings
    assert " raft_ref/node.py" not in warnings


@pytest.mark.expensive
def test_the_tiers(monkeypatch, capsys):
    assert listed(monkeypatch, capsys, "--release") == [part.name for part in PARTS]
    assert listed(monkeypatch, capsys, "site", "ray") == ["site", "ray"]
    numbers = map(str, range(len(nights(CHECKS, RECORD))))
    nightly = [
        name for night in numbers for name in listed(monkeypatch, capsys, "--nightly", night)
    ]
    assert sorted(nightly) == sorted(part.name for part in CHECKS)


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["peers", "nonsense"], "no part nonsense; there are: kernel "),
        (["--budget", "5m"], "--budget needs --changed"),
        (["--changed", "--budget", "5"], "write it like 45m"),
        (["peers", "--release"], "parts or a tier"),
        (["--changed", "no-such-commit"], "cannot compare with no-such-commit"),
    ],
)
def test_a_usage_error_runs_nothing(words, complaint, monkeypatch, capsys):
    with pytest.raises(SystemExit, match="2"):
        listed(monkeypatch, capsys, *words)
    assert complaint in capsys.readouterr().err


@pytest.mark.expensive
def test_the_script_needs_no_installed_package():
    command = [sys.executable, "-S", ROOT / ".ci/slow", "--help"]
    assert "--budget TIME" in subprocess.check_output(command, text=True)  # noqa: S603


def test_the_shards_run_each_test_once_in_whatever_order_they_collect():
    def chosen(shard, names):
        items = [Mock(nodeid=name) for name in names]
        config = Mock(getoption=lambda *_: sharding.parse_shard(shard))
        sharding.pytest_collection_modifyitems(config, items)
        return "".join(item.nodeid for item in items)

    assert (chosen("1/2", "abcde"), chosen("2/2", "daceb")) == ("ace", "db")


@pytest.mark.parametrize("text", ["0/2", "3/2", "1"])
def test_an_impossible_shard_is_refused(text):
    with pytest.raises(ArgumentTypeError, match="is not a shard"):
        sharding.parse_shard(text)
