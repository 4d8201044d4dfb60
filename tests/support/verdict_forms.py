"""The verdict on one input in each form that raft-ref gives it, and the inputs that we have."""

import io
import json
import re
from collections.abc import Sequence
from contextlib import redirect_stderr, redirect_stdout
from html import unescape
from pathlib import Path
from typing import get_args
from unittest.mock import patch

from model_check.cli import explore
from model_check.cli.main import run
from model_check.explorer.answers import ExplorerPages
from model_check.explorer.recordings import finding_files
from model_check.output.verdicts import STATUSES, Status
from tests.support.explorer import verdict_in
from tests.support.paths import ROOT, TESTS

RELEASES = TESTS / "migrations/releases"
TRACES = [
    *sorted((TESTS / "traces").rglob("*.ndjson*")),
    *sorted(RELEASES.glob("*/files/*.ndjson")),
    *(path for path in finding_files().values() if path.suffix != ".json"),
]
REPORTS = sorted(RELEASES.glob("*/files/*.report"))
HISTORIES = sorted((TESTS / "client_histories").iterdir())


def wire_example() -> list[str]:
    """The lines of the example in the description of the format: server 1 votes twice."""
    lines = (ROOT / "spec/formats/wire_format.md").read_text("utf-8").splitlines(keepends=True)
    return [line for line in lines if line.startswith('{"e"')]


def name_of(path: Path) -> str:
    return str(path.relative_to(ROOT))


def answered(directory: Path, command: str, *arguments: str) -> tuple[Status, str]:
    """Run a command, and assert that its exit code, text, report and page agree. Return the status
    and the first line of the answer."""
    report, page = directory / "report.json", directory / "page.html"
    printed = io.StringIO()
    with redirect_stdout(printed), redirect_stderr(io.StringIO()):
        code = run([*command.split(), f"--json={report}", f"--html={page}", *arguments])
    answer = json.loads(report.read_text("utf-8"))["answer"]
    word = printed.getvalue().partition(":")[0]
    heading = re.search(r"<h1>.*>(.*)</span></h1>", page.read_text("utf-8"))
    assert heading is not None
    assert heading[1] == word
    assert get_args(Status)[code] == answer["status"] == STATUSES[word]
    return answer["status"], f"{word}: {answer['headline']}"


def explored(*arguments: str, request: str = "") -> str:
    """The first page of ``raft-ref explore``."""
    found = []

    def serve(pages: ExplorerPages, address: str, *_: object) -> None:
        found.append(pages.answer(f"{address}&{request}", is_part=True).html)

    with patch.object(explore, "serve", serve):
        assert run(["explore", *arguments]) == 0
    return found[0]


def agreed_on_recording(directory: Path, command: str, path: Path, *options: str) -> Status:
    """The status of a trace or a wire, on whose verdict and reason the explorer agrees."""
    status, first_line = answered(directory, command, str(path), *options)
    assert verdict_in(explored(f"--{command}={path}", *options)) == first_line
    return status


def agreed_on_trace(directory: Path, path: Path, *options: str) -> Status:
    is_etcds = path.parent.name == "by_etcd" or path.name.startswith("etcd_")
    return agreed_on_recording(directory, "trace", path, *["--format=etcd"] * is_etcds, *options)


def agreed_on_run(
    directory: Path, path: Path, *options: str, adapter: Sequence[str] = ()
) -> Status:
    """The status of a saved run, in which the explorer marks a violation exactly if it fails."""
    words = [*options, *(["--", *adapter] if adapter else [])]
    status, first_line = answered(directory, "schedule", str(path), *words)
    page = explored(f"--replay={path}", *words, request="view=checks")
    if "which the explorer does not check" not in unescape(page):
        assert ('id="violation"' in page) == (status == "failed"), first_line
    assert verdict_in(page) == (first_line if status == "inconclusive" else "")
    return status
