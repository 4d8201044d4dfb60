"""The pytest plugin, used as in a project that implements Raft."""

import json
import os
import subprocess
import sys

import pytest

from model_check.cli.main import run
from tests.support.paths import TESTS

TOY = f"{sys.executable} {TESTS / 'peers/toy/adapter.py'}"
XDIST = ["-p", "xdist.plugin", "-n", "1"]
OWN_TEST = "def test_own():\n    pass\n"


def pytest_in(directory, *arguments, **environment):
    """Without other plugins, which double the time to start. `test_foreign_names` has them."""
    command = [sys.executable, "-m", "pytest", "-p", "raft-ref", "-q", *arguments]
    env = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **environment}
    done = subprocess.run(  # noqa: S603
        command, cwd=directory, capture_output=True, text=True, check=False, env=env
    )
    return done.returncode, done.stdout + done.stderr


# A real pass takes a minute; tests/integration/packaging has one.
FAKE_CHECKER = """
import os, sys

if "conform" in sys.orig_argv:
    print("answer of", *sys.orig_argv[sys.orig_argv.index("conform") :], flush=True)
    os._exit({code})
"""


@pytest.mark.parametrize(
    ("code", "expected", "workers"),
    [(0, 0, []), (4, 1, []), (0, 0, XDIST), (70, 70, XDIST)],
)
def test_the_result_and_the_answer_are_those_of_conform(code, expected, workers, tmp_path):
    (tmp_path / "test_own.py").write_text(OWN_TEST)
    (tmp_path / "sitecustomize.py").write_text(FAKE_CHECKER.format(code=code))
    options = ["--raft-adapter", "./mine 1", "--raft-option=a=1", "--raft-option=b=2", *workers]
    ended, out = pytest_in(tmp_path, *options, PYTHONPATH=str(tmp_path))
    assert (ended, ("1 failed, 1 passed" if code else "2 passed") in out) == (expected, True), out
    assert "answer of conform --option=a=1 --option=b=2 -- ./mine 1" in out


def test_a_violation_fails_with_a_script_that_replays_it(tmp_path):
    buggy = ["--raft-adapter", TOY, "--raft-option", "bug=votes-twice", "--raft-depth=quick"]
    code, out = pytest_in(tmp_path, *buggy, RAFT_REF_VERBOSE="0")
    assert (code, "VOTE-ONCE" in out) == (1, True), out
    (script,) = tmp_path.glob("raft-ref-findings/*/replay.sh")
    path = {"PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
    done = subprocess.run(  # noqa: S603
        ["/bin/sh", script], cwd=tmp_path, env=os.environ | path, capture_output=True, check=False
    )
    assert (done.returncode, b"VOTE-ONCE" in done.stdout) == (1, True)


def test_the_traces_of_a_suite_are_played(tmp_path, capsys):
    bounds = ["--servers", "2", "--max-term", "1", "--max-log", "0", "--no-restarts"]
    assert run(["vectors", "--out", str(tmp_path), *bounds]) == 0
    cases = json.loads((tmp_path / "trace.json").read_bytes())["cases"]
    capsys.readouterr()
    play = ["conform", "play", f"--vectors={tmp_path}", "--workers=1", "--json=-"]
    assert run([*play, "--", *TOY.split()]) == 0
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert runs == {"vectors": sum(len(case["configs"]) == 3 for case in cases)}
    assert run([*play, "--option=bug=votes-twice", "--", *TOY.split()]) == 1
    code, out = pytest_in(tmp_path, "--raft-adapter", TOY, "--raft-vectors=.", "--raft-servers=7")
    assert (code, "has no trace of 7 servers" in out) == (pytest.ExitCode.USAGE_ERROR, True)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--raft-adapter", "'"], "--raft-adapter: No closing quotation"),
        (["--raft-adapter", " "], "--raft-adapter is empty"),
        (["--raft-adapter", ""], "--raft-adapter is empty"),
        (["--raft-adapter", TOY, "--raft-baseline="], "--raft-baseline is empty"),
        (["--raft-schedules=mutants"], "--raft-schedules belongs to --raft-adapter"),
        (["--raft-adapter", TOY, "--raft-profile=x"], "'x' is not one of"),
    ],
)
def test_an_invalid_option_is_a_usage_error(arguments, complaint, tmp_path):
    code, out = pytest_in(tmp_path, *arguments)
    assert (code, complaint in out) == (pytest.ExitCode.USAGE_ERROR, True), out


def test_without_an_adapter_the_plugin_does_nothing(tmp_path):
    (tmp_path / "test_own.py").write_text(OWN_TEST)
    code, out = pytest_in(tmp_path)
    assert (code, out.splitlines()[-1].split(" in ")[0]) == (0, "1 passed")


def test_an_adapter_that_ends_fails_the_test(tmp_path):
    code, out = pytest_in(tmp_path, "--raft-adapter", "false")
    assert (code, "adapter-failed" in out) == (1, True), out


DEFECT = """
import sys

if "conform" in sys.orig_argv:
    import model_check.cli.main
    del model_check.cli.main.run
"""


def test_an_internal_error_is_not_a_verdict(tmp_path):
    (tmp_path / "sitecustomize.py").write_text(DEFECT)
    code, out = pytest_in(tmp_path, "--raft-adapter", TOY, PYTHONPATH=str(tmp_path))
    assert (code, "internal error: this is a bug in raft-ref" in out) == (70, True), out
