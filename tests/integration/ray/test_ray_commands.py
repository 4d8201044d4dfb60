"""``--engine ray`` changes no result, and leaves no process behind."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from pkgutil import iter_modules
from typing import Any
from uuid import uuid4

import psutil
import pytest

from model_check.cli.main import run
from model_check.kernel import distributed
from tests.support.peers import build

__all__ = ["build"]

MARK = "RAFT_REF_TEST_COMMAND"
PATIENCE = 600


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


def test_the_modules_that_need_ray_import() -> None:
    names = [each.name for each in iter_modules(distributed.__path__, f"{distributed.__name__}.")]
    assert [import_module(name).__name__ for name in names] == names != []


def test_a_small_search() -> None:
    words = "check --max-term 1 --servers 2 --restarts --workers 2"
    assert report_of(f"{words} --engine ray") == (0, report_of(words)[1])


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("check --address auto", "--address needs --engine ray"),
        ("mutants --workers 2", "--workers needs --engine ray"),
        ("mutants --engine ray list", "must come after the subcommand"),
        ("check --engine ray", "in your clone, pip install '.[ray]'"),
        ("mutants --engine ray", "in your clone, pip install '.[ray]'"),
    ],
)
def test_usage_errors(
    words: str, complaint: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "ray", None)
    assert run(words.split()) == 2
    assert complaint in capsys.readouterr().err
