"""Plants a bug in the project in the current directory, and checks the project briefly."""

import json
from pathlib import Path

from model_check.cli.main import run
from tests.support.projects import TWO_VOTES


def line_of(file: str, text: str) -> int:
    """Return the number of the line at which ``text`` begins. It must occur once."""
    before, _ = Path(file).read_text().split(text)
    return before.count("\n") + 1


def plant(file: str, old: str, new: str) -> int:
    """Replace a text in a file, and return the number of its line."""
    line = line_of(file, old)
    Path(file).write_text(Path(file).read_text().replace(old, new))
    return line


def _report(*arguments: str) -> dict:
    assert run(["conform", *arguments]) == 1
    return json.loads(Path("../report.json").read_text())


def replayed_report(*command: str) -> dict:
    """Return the report of a run in which a server is asked for two votes. It must fail."""
    Path("../run.txt").write_text(TWO_VOTES)
    return _report("replay", "../run.txt", "--json=../report.json", *command)


def compared_report() -> dict:
    """Return the report of a failing check against the last commit, which writes ``../cover``."""
    plan = "--depth=quick", "--workers=1", "--stop-at-first", "--against=HEAD"
    return _report(*plan, "--coverage=../cover", "--json=../report.json")
