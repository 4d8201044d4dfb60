"""``.ci/slow`` chooses the right parts, and every slow test is in one."""

import subprocess
import sys
from argparse import ArgumentTypeError
from unittest.mock import Mock

import pytest

from slow_checks.cli import main
from slow_checks.gate import GATE
from slow_checks.parts import Part, read_parts
from slow_checks.planning import affected, nights
from slow_checks.record import Record
from tests.mutation.packages import PACKAGES
from tests.slow import conftest as sharding
from tests.support.paths import ROOT

PARTS = read_parts(ROOT)
RECORD = Record(ROOT)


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


def test_no_part_takes_the_line_of_the_gate():
    assert GATE not in {part.name for part in PARTS}


def test_the_integration_tests_that_are_left_to_the_gate_exist():
    for line in (ROOT / "tests/integration/long.txt").read_text("utf-8").splitlines():
        path, _, name = line.partition("::")
        assert (ROOT / path).exists()
        if name:  # --deselect takes a prefix, so a longer name would run nowhere
            text = (ROOT / path).read_text("utf-8")
            assert text.count(f" {name}") == text.count(f" {name}(") == 1


def test_every_package_with_a_mutation_score_is_in_one_part():
    commands = (command for part in PARTS for command in part.commands)
    named = [each.split()[3:] for each in commands if "tests.mutation.recorded " in each]
    assert sorted(name for names in named for name in names) == sorted(PACKAGES)


@pytest.mark.parametrize(
    ("file", "tables"),
    [
        ("raft_ref/cluster/io/sqlite.py", {"attack", "cluster"}),
        ("raft_ref/cluster/io/resp.py", {"attack", "clients", "cluster"}),
        ("tests/slow/ladder/test_new.py", {"ladder"}),
        ("tests/slow/ladder_of_another", set()),
        ("LICENSE", set()),
    ],
)
def test_a_change_affects_the_parts_that_list_it(file, tables):
    checks = [part for part in PARTS if not part.benchmark]
    assert {part.table for part in affected(checks, [file], RECORD)} == tables


def test_a_night_fills_its_time_and_no_part_is_too_long_for_one():
    parts = a, b, c, d = [Part("part", "", minutes) for minutes in (40, 30, 90, 20)]
    assert [*nights(parts, 60, RECORD)] == [[a, d], [b], [c]]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["peers", "nonsense"], "no part nonsense; there are: run "),
        (["peers", "--budget", "5m"], "--budget needs --changed"),
        (["--changed", "--budget", "5"], "write it like 45m"),
        (["peers", "--release"], "parts or a tier"),
        (["--changed", "no-such-commit"], "cannot compare with no-such-commit"),
    ],
)
def test_a_usage_error_runs_nothing(words, complaint, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(ROOT, ["--list", *words])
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
