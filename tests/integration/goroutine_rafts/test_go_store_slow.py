"""Each bug of a store that models public reports is found, and named by its function."""

import json
import shutil
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.integration.packaging.shell import succeed

pytestmark = pytest.mark.slow("goroutines")

STORE = Path(__file__).with_name("go_store")
FIRST_PLACES = {
    "appender-dies": ("Node.sendEntries", "falls silent towards server"),
    "index-reused": ("Node.propose", "got E"),
    "log-reset-first": ("Node.install", "is cut off by a crash"),
    "no-call-timeout": ("Node.sendEntries", "has been blocked"),
    "page-skips-entry": ("Node.nextPage", "passing runs"),
    "read-before-noop": ("Node.Read", "chooses the index of the read"),
    "segment-start": ("Log.cut", "is skipped"),
    "snapshot-replaced": ("Node.readChunk", ""),
    "torn-tail-kept": ("openJournal", "passing runs"),
}
"""The function with each bug, and some words of the evidence against it."""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return shutil.copytree(STORE, tmp_path_factory.mktemp("project") / "store")


@pytest.fixture(autouse=True)
def in_project(project, monkeypatch):
    monkeypatch.chdir(project)


def failed_report(*arguments):
    assert run(["conform", *arguments, "--json=report.json"]) == 1
    return json.loads(Path("report.json").read_text())


def search(*options):
    return failed_report("--workers=1", "--stop-at-first", *(f"--option={it}" for it in options))


def places(report):
    return report["locations"][0]["functions"]


@pytest.mark.parametrize("bug", FIRST_PLACES)
def test_the_first_place_is_the_function_with_the_bug(bug, capsys):
    first, *others = places(search(f"bug={bug}"))
    function, words = FIRST_PLACES[bug]
    assert first["name"] == function
    assert words in first["reason"]
    assert all(place["reason"] for place in others if bug != "segment-start")  # which crashes
    assert "Config.Without" not in capsys.readouterr().out  # it would hide the bug


def test_a_skipped_entry_is_found_with_the_sizes_of_production():
    report = search("bug=page-skips-entry", "sizes=production")
    assert places(report)[0]["name"] == "Node.nextPage"


def test_a_write_that_is_forwarded_after_a_cut_is_found(capsys):
    search("bug=forward-after-cut")
    assert "a write takes effect twice" in " ".join(capsys.readouterr().out.split())


def test_a_run_of_an_earlier_release_names_the_code_that_releases_the_client():
    report = failed_report("replay", "runs/forward-after-cut.json")
    assert places(report)[0]["name"] in ("Node.install", "Node.releaseClients")


def test_the_store_without_a_bug_passes_the_check_and_the_linters(project):
    assert run(["conform", "--workers=1"]) == 0
    assert succeed("gofmt -l *.go; GOWORK=off go vet -trimpath .", project) == ""
