"""What each loader puts into a `Target`, and what all targets share."""

import pickle
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.building.base import BuiltBase
from model_check.building.coverage.meter import hits_files
from model_check.building.errors import TargetError
from model_check.building.loaders.command import load_command
from model_check.building.loaders.project import load_project
from model_check.building.measuring import CoverageRecorder
from model_check.building.probes.table import ProbeTable
from model_check.building.projects.file import read_project
from model_check.building.projects.probed_build import ProbedProject
from model_check.building.session import BuildSession
from model_check.building.target import target_of
from model_check.stepped.protocol.cluster import Adapter
from tests.support.targets import BARE_COMMAND, library_target

SETTINGS = Adapter(command=(), servers=3, step_timeout=60)


@pytest.fixture
def session(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr("model_check.building.loaders.library.built", lambda *_: ("cached",))
    with BuildSession() as session:
        yield session


def project(keys='adapter = "true -v"'):
    (path := Path("raft-ref.toml").resolve()).write_text(f"[conform]\n{keys}\n")
    return load_project(read_project(path))


@pytest.mark.parametrize(
    ("load", "arguments", "description"),
    [
        (lambda: library_target("raft-rs@0.7.0"), "--library raft-rs@0.7.0", None),
        (project, "", "true -v"),
        (lambda: load_command(("./adapter", "-v")), "-- ./adapter -v", "./adapter -v"),
    ],
)
def test_an_adapter_keeps_its_target_in_a_worker_and_under_another_command(
    load, arguments, description, session
):
    target = load()
    measured = replace(target.adapter(SETTINGS, session), command=("env", "measured"))
    received = pickle.loads(pickle.dumps(measured))  # noqa: S301
    assert target_of(received) == target
    assert " ".join(received.arguments) == arguments
    assert target.description == (description or arguments)


def test_a_library_or_a_project_file_declares_a_shorter_plan(session):
    assert project('adapter = "true"\nquick_share = 0.25').quick_share == 0.25
    assert library_target("raft-rs").quick_share
    assert project().quick_share is BARE_COMMAND.quick_share is None


def test_only_a_python_program_leads_from_a_command_to_the_sources(session):
    Path("adapter.py").touch()
    load_command((sys.executable, "adapter.py")).require_meter()
    with pytest.raises(TargetError, match="--coverage needs"):
        load_command(("./adapter",)).require_meter()


def test_a_session_builds_a_project_once_however_often_it_is_loaded(session):
    for _ in range(2):
        project('build = "echo built >> log"\nadapter = "true"').command(session)
    assert Path("log").read_text() == "built\n"


def test_any_target_with_threads_is_not_stepped_and_is_measured(session, monkeypatch):
    target, table = replace(project(), has_threads=True), ProbeTable({})
    with pytest.raises(TargetError, match=r"raft-ref\.toml owns its threads.*raft-ref conform$"):
        target.adapter(SETTINGS, session)
    build = ProbedProject(language="go", command=("harness",), table=table, root=Path())
    monkeypatch.setattr(
        "model_check.building.loaders.project.probed_project", lambda *_, **__: build
    )
    command = CoverageRecorder(target, SETTINGS, Path("cover.out"), session).command
    assert (command[-1], [path.exists() for path in hits_files(command)]) == ("harness", [True])


def test_a_file_that_both_builds_load_from_outside_is_no_change():
    table, shared = ProbeTable({"raft.py": "new", "../log.py": "log"}), {"../log.py": "log"}
    build = ProbedProject(
        language="python", command=(), table=table, root=Path(), shared_sources=shared
    )
    base = BuiltBase(name="main", command=(), known=(), sources=lambda _: {"raft.py": "old"})
    assert build.sources_of(base) == {"raft.py": "old", "../log.py": "log"}
    assert build.sources_of(replace(base, sources=lambda _: None)) is None
