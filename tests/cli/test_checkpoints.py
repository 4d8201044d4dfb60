"""``raft-ref check --checkpoint`` and ``--resume``."""

import json
import shlex
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.support.untested import UNTESTED

pytestmark = pytest.mark.expensive

SAVE = ["check", "--checkpoint", "saved", "--max-states", "5"]


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def report_of(code: int, *arguments: str) -> dict[str, object]:
    assert run(["check", *arguments, "--json", "report.json"]) == code
    report = json.loads(Path("report.json").read_text())
    del report["answer"]["caveats"]  # they have the notes
    return {
        name: value
        for name, value in report.items()
        if not any(word in name for word in ("second", "memory", "notes", "workers"))
    }


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--rules --reduce --script 'timeout 1, heartbeat 1' --max-log 0", 0),
        ("--network fifo --max-in-flight 1 --only-timeout 2 --max-log 0", 0),
        ("--search beam --width 1 --seed 3 --no-symmetry --max-log 0 --restarts", 4),
        (
            "--mutant truncate-without-conflict --max-log 2 --values 1 --only-timeout 1 "
            "--property CommitStability",
            1,
        ),
    ],
)
def test_the_directory_is_enough_to_resume(options: str, code: int) -> None:
    arguments = ["--max-term=1", "--servers", "2", UNTESTED, *shlex.split(options)]
    assert run([*SAVE, *arguments]) == 4
    expected = report_of(code, *arguments)
    assert report_of(code, "--resume", "saved", UNTESTED) == expected
    assert report_of(code, "--resume", "saved", *arguments) == expected


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ("--resume saved --max-term 2", "max_term was 1, and is now 2"),
        ("--resume saved --eager", "eager was false, and is now true"),
        ("--resume nowhere", "there is no checkpoint in nowhere"),
        ("--resume saved --checkpoint other", "leave out --checkpoint"),
        ("--checkpoint saved", "saved already has a checkpoint"),
        ("--checkpoint saved/journal.bin/below", "cannot use"),
        ("--checkpoint other --engine reference", "needs --engine compiled"),
        ("--checkpoint other --network fifo --reduce", "needs --engine compiled"),
        ("--spill saved --network fifo --reduce", "needs --engine compiled"),
        ("--every 1m", "--every needs --checkpoint"),
        ("--spill nowhere", "does not exist"),
    ],
)
def test_a_refusal_says_why(
    arguments: str, complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run([*SAVE, "--servers", "2", "--max-log", "0"]) == 4
    assert run(["check", *arguments.split()]) == 2
    assert complaint in capsys.readouterr().err


def test_a_changed_core_is_named(capsys: pytest.CaptureFixture[str]) -> None:
    core = Path("saved_core.py")
    core.write_text("from raft_ref import step\n")
    assert run([*SAVE, "--core", f"{core}:step"]) == 4
    core.write_text("from raft_ref.node import step\n")
    assert run(["check", "--resume", "saved", "--max-states", "5"]) == 4
    note = " ".join(capsys.readouterr().out.split())
    assert "the search was started again" in note
    assert "the digest of saved_core.py was" in note
