"""What a command saves when it gives an answer, and where it prints it."""

import json
from dataclasses import replace
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from model_check.cli.answers import give_answer
from model_check.cli.github import github_option
from model_check.cli.verbose import verbose_option
from model_check.output.answer import Answer, Cause, Finding, Replay
from model_check.output.report import Report
from tests.support.answers import details_in, replay_in

PASS = Answer(verdict="holds", headline="nothing was found", checked="3 runs")


def failure(*arguments):
    replay = Replay(["raft-ref", "1.txt", *arguments], "1.txt", "the run")
    finding = Finding(violates="Totality", severity="CRASH", title="it crashes", replay=replay)
    return replace(PASS, verdict="violated", causes=[Cause(findings=[finding])])


@pytest.fixture
def cache(monkeypatch, tmp_path):
    monkeypatch.delenv("RAFT_REF_VERBOSE")
    monkeypatch.setattr("model_check.support.user_cache.user_cache", lambda: tmp_path / "cache")
    return tmp_path / "cache"


def give(answer, *arguments, **options):
    @click.command()
    @verbose_option
    @github_option
    def command():
        raise SystemExit(give_answer(answer, Report(command="check"), **options))

    return CliRunner().invoke(command, arguments, catch_exceptions=False)


@pytest.mark.parametrize("arguments", [[], ["a b", "$x"], ["long" * 40], ["a\x1b[2J\nb"]], ids=len)
def test_the_printed_command_replays_the_saved_run(arguments, cache):
    given = give(failure(*arguments))
    file, *rest = replay_in(given.stdout)
    assert (given.exit_code, Path(file).read_text(), rest) == (1, "the run", arguments)
    assert Path(file).is_relative_to(cache)
    assert "it crashes" in details_in(given.stdout)


def test_a_pass_saves_its_details_only_if_it_refers_to_them(cache):
    assert "details" not in give(PASS).stdout
    assert not cache.exists()
    caveats = [("limits", f"limit {number}") for number in range(300)]
    assert "limit 299" in details_in(give(replace(PASS, caveats=caveats)).stdout)


def test_verbose_saves_nothing(cache):
    assert "it crashes" in give(failure(), "--verbose").stdout
    assert not cache.exists()


def test_a_cache_that_cannot_be_written_hides_no_verdict(cache):
    cache.write_text("a file")
    given = give(failure())
    assert given.exit_code == 1
    assert "not saved" in given.stdout
    assert "replay" not in given.stdout


@pytest.mark.usefixtures("cache")
def test_a_report_has_standard_output_to_itself():
    given = give(failure(), "--github", json_path=Path("-"))
    assert json.loads(given.stdout)["answer"]["status"] == "failed"
    assert given.stderr.startswith("::error ")
