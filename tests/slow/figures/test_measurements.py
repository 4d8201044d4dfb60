"""The commands in the tables of ``docs/reference/measurements.md`` give what the tables say.

A search that takes long only repeats, with larger bounds, what a short one checks. So only its
start is run.
"""

import json
import re
import shlex

import pytest

from model_check.cli.main import run
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/measurements.md").read_text("utf-8")
ROWS = re.findall(r"^\| `raft-ref ([^`]+)` \| (.*?) \|(.*)$", PAGE, re.MULTILINE)
SEARCHES = {
    command: (int(states.replace(",", "")), int(re.findall(r"\| (\d+) s\b", f"|{rest}")[-1]))
    for command, states, rest in ROWS
    if command.startswith("check ")
}
"""By command: its states and its seconds."""
PROOFS = [command for command, _, _ in ROWS if command.startswith("prove")]
SHORT = 10
"""Seconds."""
START = 20_000
"""States."""


def report_of(command, capsys):
    code = run([*shlex.split(command), "--workers", "1", "--json", "-"])
    return code, json.loads(capsys.readouterr().out)


def test_every_row_is_a_search_or_a_proof():
    assert len(SEARCHES) >= 10
    assert len(PROOFS) >= 6
    assert len(SEARCHES) + len(PROOFS) == len(ROWS)


@pytest.mark.parametrize("command", [each for each in SEARCHES if SEARCHES[each][1] <= SHORT])
def test_a_short_search_holds_with_as_many_states(command, capsys):
    code, report = report_of(command, capsys)
    assert (code, report["verdict"], report["states"]) == (0, "holds", SEARCHES[command][0])


@pytest.mark.parametrize("command", [each for each in SEARCHES if SEARCHES[each][1] > SHORT])
def test_the_start_of_a_long_search_violates_nothing(command, capsys):
    code, report = report_of(f"{command} --max-states {START}", capsys)
    assert (code, report["verdict"]) == (4, "inconclusive")
    assert report["states"] >= START


@pytest.mark.parametrize("command", PROOFS)
def test_a_proof_succeeds(command):
    assert run(shlex.split(command)) == 0
