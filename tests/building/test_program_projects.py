"""A project with ``program = true``, as far as it needs no supervisor."""

import json
import sys
from enum import IntEnum
from pathlib import Path

import numpy as np
import pytest
import yaml

from model_check.building.projects.file import SUPERVISOR, WORLD, find_project
from model_check.cli.main import run
from raft_ref.program import Program
from raft_ref.program.settings import AdapterMistake, description, load_program
from tests.support.projects import git, project_file, write


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])  # loading an adapter changes both
    monkeypatch.setitem(sys.modules, "adapter", None)
    git("init")
    return Path.cwd()


def program(**settings):
    needed = {"election_timeout": 0.3, "command": lambda _: ["x"], "write": lambda *_: None}
    given = {name: it for name, it in (needed | settings).items() if it is not None}
    return type("Mine", (Program,), given)


@pytest.mark.expensive
def test_adapter_new_writes_a_project_whose_example_needs_only_python(checkout):
    assert run(["adapter", "new", "--program", "--workflow"]) == 0
    command = find_project(checkout).command
    assert {str(checkout / WORLD), str(checkout / SUPERVISOR)} <= {*command}
    assert description(load_program(command[-1]), 3)["Members"] == [1, 2, 3]
    example = Path("raft-check/example.py").read_text()
    assert "raft_ref" not in example
    assert "ToyRaft" in compile(example, "example.py", "exec").co_names
    assert "conform" in yaml.safe_load(Path(".github/workflows/raft-ref.yml").read_text())["jobs"]


@pytest.mark.parametrize("words", ["--lang go", "--threads", "--kit", "--library etcd-raft"])
def test_a_program_has_no_language_and_no_kit(words, capsys):
    assert run(["adapter", "new", "--program", *words.split()]) == 2
    assert "does not go with --program" in capsys.readouterr().err
    assert not Path("raft-check").exists()


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ({}, "needs the key adapter"),
        ({"adapter": "python3 adapter.py"}, "is no command"),
        ({"adapter": "./server"}, "is no command"),
        ({"adapter": "missing.py"}, "there is no file missing.py"),
        ({"adapter": "adapter.py", "threads": True}, "threads does not apply"),
        ({"adapter": "adapter.py", "language": "go"}, "language does not apply"),
    ],
)
def test_a_wrong_project_file_is_refused(keys, problem, capsys):
    write(project_file(program=True, **keys))
    assert run(["adapter", "test"]) == 2
    assert problem in " ".join(capsys.readouterr().err.split())


def test_coverage_is_refused_before_any_build(capsys):
    write(project_file(program=True, adapter="adapter.py", build="touch built"))
    assert run(["conform", "--coverage", "lines.info"]) == 2
    assert "--coverage does not apply with program = true" in capsys.readouterr().err
    assert not Path("built").exists()


def test_an_async_method_is_refused():
    async def write(*_):
        pass

    with pytest.raises(AdapterMistake, match="write is async: make it a plain method"):
        description(program(write=write), 3)


def test_the_settings_describe_the_cluster():
    mine = program(servers=2, spares=1, without=["resets", "restarts"], disk_faults=["sync_errors"])
    described = description(mine, 5)
    assert (described["Members"], described["Spares"]) == ([1, 2], [3])
    assert len({*described["Addresses"].values()}) == 3
    assert (described["Without"], described["DiskFaults"]) == (0b101, 0b10)
    assert described["ElectionTimeout"] == 300_000_000


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"write": None}, "Mine has no method write"),
        ({"election_timeout": None}, "election_timeout is None"),
        ({"election_timeout": 300}, "in seconds"),
        ({"servers": 15, "spares": 1}, "at most 15"),
        ({"servers": "3"}, "servers is '3'"),
        ({"clock_drift": 5}, "from 0 to 0.5"),
        ({"without": "snapshots"}, "give a list"),
        ({"without": ["snapshot"]}, "some of restarts"),
        ({"without": ["restarts"], "disk_faults": ["torn_records"]}, "needs restarts"),
        ({"readall": lambda _: []}, "write read_all"),
        ({"disk_fault": ["sync_errors"]}, "write disk_faults"),
    ],
)
def test_a_wrong_setting_is_named(settings, problem):
    with pytest.raises(AdapterMistake, match=problem):
        description(program(**settings), 3)


def test_a_setting_may_have_a_type_of_a_library():
    wrapped = program(
        servers=np.int64(1), spares=IntEnum("Size", "ONE").ONE, election_timeout=np.float32(0.5)
    )
    assert json.dumps(description(wrapped, 3)) == json.dumps(
        description(program(servers=1, spares=1, election_timeout=0.5), 3)
    )


def test_an_adapter_needs_a_class_of_its_own():
    write({"adapter.py": "from raft_ref.program import Program\n"})
    with pytest.raises(AdapterMistake, match="defines no subclass"):
        load_program("adapter.py")
