"""The large cases of `tests.stepped.test_conform_applying`."""

import json
import sys

import pytest

from model_check.cli.main import run
from tests.stepped.test_conform_applying import TOY

pytestmark = pytest.mark.slow("oracle")


def test_the_command_reports_an_uncommitted_entry_that_is_applied(
    capsys: pytest.CaptureFixture[str],
) -> None:
    arguments = ["explore", "--values", "1", "--restarts", "--max-restarts", "1", "--eager"]
    arguments += ["--only-timeout", "1", "--no-heartbeats", "--property", "LogMatching"]
    bug = ["--option", "bug=applies-uncommitted", "--json", "-"]
    assert run(["conform", *arguments, *bug, "--", sys.executable, str(TOY)]) == 1
    report = json.loads(capsys.readouterr().out)
    assert report["verdict"] == "violates"
    assert "APPLY-COMMITTED" in str(report["findings"])
    assert report["unjudged"] == {}
