"""Programs of earlier releases that start processes or open sockets."""

import os
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from raft_ref.examples import toy
from tests.compatibility import programs
from tests.compatibility.programs import WITH_ADAPTER, WITH_SOCKETS, name_of
from tests.compatibility.surface import recorded
from tests.compatibility.test_surface import NOT_KEPT
from tests.support.live_servers import managed_servers


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)


def python(*arguments, **environment):
    command = [sys.executable, *arguments]
    return subprocess.run(command, capture_output=True, text=True, env=os.environ | environment)  # noqa: S603


@pytest.mark.parametrize("path", WITH_SOCKETS, ids=name_of)
def test_the_snippets_of_the_docs_run(path):
    with managed_servers():
        programs.run_snippets(path)


def test_a_snippet_that_fails_leaves_no_server():
    (path := Path("snippet.txt")).write_text(
        "```python\n"
        "from pathlib import Path\n"
        "from raft_ref.cluster.io.local_cluster import LocalCluster\n"
        "server = LocalCluster(Path('data'), 1).members[1]\n"
        "server.start()\n"
        "raise LookupError(server)\n"
        "```\n"
    )
    with pytest.raises(LookupError) as failure:
        test_the_snippets_of_the_docs_run(path)
    assert not failure.value.args[0].is_running


@pytest.mark.parametrize("path", WITH_ADAPTER, ids=name_of)
def test_a_generated_test_of_an_adapter_still_finds_its_violation(path, tmp_path, capfd):
    Path("adapter.py").write_bytes(Path(toy.__file__).read_bytes())
    with pytest.raises(AssertionError):
        programs.tests_in(path)[0](tmp_path)
    assert capfd.readouterr().out.startswith("violates: LeaderCompleteness after 9 actions")


def test_pytest_loads_the_plugin_by_its_old_name():
    arguments = ("-m", "pytest", "-p", "model_check.pytest_plugin", "--help")
    assert "--raft-adapter" in python(*arguments, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1").stdout


def test_the_console_script_of_d06e224_runs():
    done = python("-c", "import sys; from model_check.cli import main; sys.exit(main())", "-h")
    assert (done.returncode, done.stdout.split()[:2]) == (0, ["Usage:", "raft-ref"])
    assert "DeprecationWarning" in done.stderr


def test_python_runs_a_module_that_has_moved():
    Path("moving").mkdir()
    Path("moving/new.py").write_text("import sys; print(__name__, sys.argv[1:])")
    Path("moving/__init__.py").write_text(
        "from raft_ref.compat.imports import keep\nkeep('moving', {'moving.old': 'moving.new'}, {})"
    )
    done = python("-m", "moving.old", "x")
    assert done.stdout == "__main__ ['x']\n"
    assert "python -m moving.old is deprecated: use python -m moving.new" in done.stderr


def test_every_module_of_each_release_imports():
    lines = {line for each in recorded().values() for line in each} - NOT_KEPT.keys()
    modules = {line.removeprefix("module ") for line in lines if line.startswith("module ")}
    failures = {}
    for name in sorted(each for each in modules if not each.endswith(".__main__")):
        try:
            with programs.old_forms_allowed():
                import_module(name)
        except ImportError as error:
            if error.name != "ray":  # an extra that dev lacks
                failures[name] = error
    assert failures == {}
