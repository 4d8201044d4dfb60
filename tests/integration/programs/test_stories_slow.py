"""The story of a program keeps the crash that did the harm, and no loss that it does not need."""

import re

import pytest

from model_check.cli.main import run
from tests.support.answers import flat
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = [pytest.mark.slow("programs"), needs_supervisor]


def test_a_crash_after_a_new_file_stays_with_the_warning_about_it(tmp_path, monkeypatch, capsys):
    example_harness(tmp_path, "drops-segments", "undecoded")
    monkeypatch.chdir(tmp_path)
    assert run(["conform", "--stop-at-first", "--workers=1"]) == 1
    answer = flat(capsys.readouterr().out)
    crashed = re.findall(r"server (\d) (?:is killed|loses power) when it had just \D+(\d+)", answer)
    warned = re.findall(r"server (\d) prints: WARN segment-(\d+) has no header", answer)
    assert {*crashed} & {*warned}, answer
    assert "unsynced bytes of statistics" not in answer
