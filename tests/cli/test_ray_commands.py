"""``--engine ray`` changes no result, and leaves no process behind."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from uuid import uuid4

import psutil
import pytest

from model_check.cli.main import run
from model_check.kernel.checkpoints import MANIFEST, read_manifest
from model_check.studies.ladder.rungs import RUNGS
from tests.support.paths import ROOT
from tests.support.peers import Build, build

__all__ = ["build"]

MARK = "RAFT_REF_TEST_COMMAND"
PATIENCE = 600
ADAPTER = ("--", sys.executable, str(ROOT / "tests/peers/toy/adapter.py"))


def marked(mark: str) -> Iterator[psutil.Process]:
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if process.environ().get(MARK) == mark:
                yield process


@contextmanager
def started(*arguments: str) -> Iterator[subprocess.Popen[bytes]]:
    """Start a command. All its processes must end by themselves, whoever their parent is then."""
    mark = uuid4().hex
    environment = os.environ | {MARK: mark, "SPT_NOENV": "1"}  # process titles must not erase it
    command = [sys.executable, "-m", "model_check", *arguments]
    with subprocess.Popen(  # noqa: S603
        command, env=environment, stdout=subprocess.PIPE, process_group=0
    ) as child:
        try:
            yield child
            end = time.monotonic() + PATIENCE
            while left := list(marked(mark)):
                assert time.monotonic() < end, left
                time.sleep(0.1)
        finally:
            for process in marked(mark):
                with suppress(psutil.NoSuchProcess):
                    process.kill()


def report_of(words: str, *more: str) -> Any:
    """The exit code and the report of a command, without what depends on the machine."""

    def stable(fields: dict[str, Any]) -> dict[str, Any]:
        varying = ("second", "bytes", "engine")
        return {key: fields[key] for key in fields if not any(word in key for word in varying)}

    with started(*words.split(), "--json", "-", *more) as child:
        output = child.communicate(timeout=PATIENCE)[0]
    assert child.returncode in (0, 1, 4)
    return child.returncode, json.loads(output, object_hook=stable)


@pytest.mark.ray
def test_a_small_search() -> None:
    words = "check --servers 2 --restarts --workers 2"
    assert report_of(f"{words} --engine ray") == (0, report_of(words)[1])


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        "conform explore --servers 2 --workers 2",
        "conform play --schedules random --walks 25 --workers 2",
        "mutants --id vote-forgets-voted-for",
        "rules necessary --id ELECT-QUORUM",
        "liveness known --id chain",
        "liveness --features none --features all --dead 1-2 --dead none --dead 3",
        "conform liveness --dead 1-2 --dead 3 --max-states 100",
        "conform explore --servers 2 --max-term 2 --values 1 --option bug=ignores-logs --workers 2",
    ],
)
def test_other_commands_report_the_same(words: str) -> None:
    more = ADAPTER if words.startswith("conform") else ()
    assert report_of(f"{words} --engine ray", *more) == report_of(words, *more)


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "version", "code"),
    [
        ("conform explore --max-log 0 --restarts --max-restarts 1", "0.3.11", 1),
        ("conform play --schedules random --walks 50", "0.3.17", 0),
    ],
)
def test_pysyncobj_gets_the_same_report(words: str, version: str, code: int, build: Build) -> None:
    words, more = f"{words} --network fifo --workers 2", ("--", *build("pysyncobj", version))
    assert report_of(f"{words} --engine ray", *more) == (code, report_of(words, *more)[1])


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize("words", ["check --max-term 3", "mutants", "liveness --servers 5"])
def test_a_budget_of_time_ends_a_command(words: str) -> None:
    assert report_of(f"{words} --engine ray --workers 1 --budget 10")[0] in (1, 4)


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize("seconds", [2, 3, 4, 5, 6])
@pytest.mark.parametrize("words", ["check --max-term 3", "mutants"])
def test_a_budget_may_end_at_any_stage_of_the_start(words: str, seconds: int) -> None:
    assert report_of(f"{words} --engine ray --workers 1 --budget {seconds}")[0] == 4


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        "check",
        "conform explore",
        "conform play --schedules random",
        "conform liveness",
        "liveness --servers 4",
        "mutants",
        "rules necessary",
    ],
)
def test_a_budget_ends_the_wait_for_a_cluster_that_does_not_answer(words: str) -> None:
    more = ADAPTER if words.startswith("conform") else ()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        options = f"--engine ray --address 127.0.0.1:{silent.getsockname()[1]} --budget 6"
        code, report = report_of(f"{words} {options}", *more)
    assert code == 4
    assert "while connecting to Ray" in json.dumps(report)


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGKILL"])
def test_a_signal_ends_a_cluster_that_is_still_starting(name: str) -> None:
    with started("check", "--max-term", "3", "--engine", "ray", "--json", "-") as child:
        while len(psutil.Process(child.pid).children(recursive=True)) < 2:
            assert child.poll() is None
            time.sleep(0.05)
        os.killpg(child.pid, signal.Signals[name])
        output = child.communicate(timeout=PATIENCE)[0]
    if name != "SIGKILL":
        assert (child.returncode, json.loads(output)["stopped_by"]) == (4, "an interrupt")


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::ResourceWarning")  # Ray leaves its log files open
def test_the_detection_matrix_is_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    bugs = ("vote-forgets-voted-for", "quorum-of-three", "vote-not-persisted")
    rungs = {"core": [each for each in RUNGS["core"] if each.name == "votes"]}
    monkeypatch.setattr("model_check.cli.ladder.KNOWN_BUGS", bugs)
    monkeypatch.setattr("model_check.cli.ladder.RUNGS", rungs)

    def matrix(engine: str) -> list[object]:
        assert run(["mutants", "detection", "--engine", engine, str(tmp_path / engine)]) == 0
        lines = (tmp_path / engine).read_text().splitlines()
        return [json.loads(line) | {"seconds": 0} for line in lines]

    expected = matrix("local")
    assert len(expected) == 1 + len(bugs)
    monkeypatch.setattr("model_check.cli.ladder.measure_cell", None)  # only workers have it now
    assert matrix("ray") == expected


@pytest.mark.ray
@pytest.mark.slow
@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGKILL"])
def test_a_signal_ends_a_cluster_that_used_only_loopback(name: str, tmp_path: Path) -> None:
    words = "check --max-term 3 --engine ray --workers 2 --json - --every 0.1 --checkpoint"
    with started(*words.split(), str(tmp_path)) as child:
        while not (tmp_path / MANIFEST).exists() or read_manifest(tmp_path).position is None:
            assert child.poll() is None
            time.sleep(0.1)
        for process in psutil.Process(child.pid).children(recursive=True):
            with suppress(psutil.NoSuchProcess):
                if any(word.endswith("dashboard.py") for word in process.cmdline()):
                    assert "//127.0.0.1:" in process.environ()["http_proxy"]
                assert all("127.0.0.1" in str(each.laddr) for each in process.net_connections())
        send = os.killpg if name == "SIGINT" else os.kill  # as a terminal does
        send(child.pid, signal.Signals[name])
        output = child.communicate(timeout=PATIENCE)[0]
    if name != "SIGKILL":
        assert (child.returncode, json.loads(output)["stopped_by"]) == (4, "an interrupt")


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("check --address auto", "--address needs --engine ray"),
        ("mutants --workers 2", "--workers needs --engine ray"),
        ("mutants --engine ray list", "must come after the subcommand"),
        ("check --engine ray", "pip install 'raft-ref[ray]'"),
        ("mutants --engine ray", "pip install 'raft-ref[ray]'"),
    ],
)
def test_usage_errors(
    words: str, complaint: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "ray", None)
    assert run(words.split()) == 2
    assert complaint in capsys.readouterr().err
