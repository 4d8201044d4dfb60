"""The large cases of `tests.integration.ray.test_ray_commands`."""

import json
import os
import signal
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from model_check.cli.main import run
from model_check.kernel.checkpoints import MANIFEST, read_manifest
from model_check.plan.plan import SEARCHES
from tests.integration.ray.test_ray_commands import PATIENCE, report_of, started
from tests.support.paths import ROOT
from tests.support.peers import Build

pytestmark = pytest.mark.slow("ray")


ADAPTER = ("--", sys.executable, str(ROOT / "tests/peers/toy/adapter.py"))


@pytest.mark.parametrize(
    "words",
    [
        "conform explore --max-term 1 --servers 2 --workers 2",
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


@pytest.mark.parametrize(
    ("words", "version", "code"),
    [
        ("conform explore --max-log 0 --restarts --max-restarts 1", "0.3.11", 1),
        ("conform play --schedules random --walks 50 --allow-untested answers", "0.3.17", 0),
    ],
)
def test_pysyncobj_gets_the_same_report(words: str, version: str, code: int, build: Build) -> None:
    words, more = (
        f"{words} --network fifo --workers 2 --option basic=true",
        ("--", *build("pysyncobj", version)),
    )
    assert report_of(f"{words} --engine ray", *more) == (code, report_of(words, *more)[1])


@pytest.mark.parametrize(
    "words", ["check --max-term 3", "mutants", "liveness --servers 5 --features all --order any"]
)
def test_a_budget_of_time_ends_a_command(words: str) -> None:
    assert report_of(f"{words} --engine ray --workers 1 --budget 10")[0] == 4


@pytest.mark.parametrize("seconds", [2, 3, 4, 5, 6])
@pytest.mark.parametrize("words", ["check --max-term 3", "mutants"])
def test_a_budget_may_end_at_any_stage_of_the_start(words: str, seconds: int) -> None:
    assert report_of(f"{words} --engine ray --workers 1 --budget {seconds}")[0] == 4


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


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # Ray leaves its log files open
def test_a_plan_has_the_same_verdict(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    searches = [each for each in SEARCHES["core"] if each.name in ("votes", "random-5", "order")]
    monkeypatch.setattr("model_check.plan.subject.Subject.plan", lambda *_: searches)

    def result(*options: str) -> object:
        path = tmp_path / "report.json"
        code = run(["check", "--mutant", "vote-not-persisted", "--json", str(path), *options])
        report = json.loads(path.read_text())
        return code, {name for each in report["rungs"] for name in each["violated"]}

    assert result("--depth", "quick", "--engine", "ray") == result("--depth", "quick")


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
