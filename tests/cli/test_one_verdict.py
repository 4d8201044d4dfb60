"""Every form of an answer has the same verdict. `test_one_verdict_slow` takes all samples."""

from pathlib import Path

import click
import pytest

from model_check.cli.main import cli, run
from model_check.stepped.protocol.core import COMMAND
from tests.cli.test_typed_options import commands
from tests.stepped.small import small_oracle
from tests.support.explorer import PAGES, copied, verdict_in
from tests.support.harmless_changes import KEEPS_VOTE, as_own_mutant
from tests.support.lagging_reads import READ_SCHEDULE, lagging_options
from tests.support.paths import TESTS
from tests.support.verdict_forms import (
    HISTORIES,
    agreed_on_recording,
    agreed_on_run,
    agreed_on_trace,
    answered,
    explored,
    name_of,
    wire_example,
)

pytestmark = pytest.mark.expensive
UNTESTED = "--allow-untested=ElectionSafety,LogMatching,LeaderCompleteness"


@pytest.fixture(autouse=True)
def _small():
    with small_oracle():
        yield


@pytest.mark.parametrize(
    ("name", "options", "status"),
    [
        ("ovsdb_snapshots", [], "passed"),
        ("etcd", [], "inconclusive"),
        ("etcd", [UNTESTED], "passed"),
        ("raftos", [], "failed"),
        ("cases/e01_apply_skips", ["--incomplete"], "inconclusive"),
    ],
)
def test_a_trace(tmp_path: Path, name: str, options: list[str], status: str) -> None:
    assert agreed_on_trace(tmp_path, TESTS / f"traces/{name}.ndjson", *options) == status


@pytest.mark.parametrize(
    ("lines", "options", "status"),
    [(8, [], "inconclusive"), (8, [UNTESTED], "passed"), (12, [], "failed")],
)
def test_a_wire(tmp_path: Path, lines: int, options: list[str], status: str) -> None:
    (path := tmp_path / "wire").write_text("".join(wire_example()[:lines]))
    assert agreed_on_recording(tmp_path, "wire", path, *options) == status


def test_the_copied_command_keeps_the_options_that_decide_the_verdict() -> None:
    arguments = f"--trace={TESTS}/traces/etcd.ndjson", UNTESTED, "--incomplete"
    page = explored(*arguments, request="copy=command")
    assert verdict_in(page).startswith("passed")
    assert "--incomplete --allow-untested=ElectionSafety" in copied(page)


@pytest.mark.parametrize("path", HISTORIES, ids=name_of)
def test_a_history(tmp_path: Path, path: Path) -> None:
    assert answered(tmp_path, "linearizable", str(path))[0] == "failed"


def test_a_run_that_needs_a_deviation_which_may_be_a_bug(tmp_path: Path) -> None:
    options = [f"--option={name}={value}" for name, value in lagging_options(tmp_path).items()]
    (path := tmp_path / "run.txt").write_text(READ_SCHEDULE)

    def status(*profile: str) -> str:
        return agreed_on_run(tmp_path, path, *options, *profile, adapter=COMMAND)

    assert status() == "inconclusive"
    assert status("--profile=applied-reads") == "passed"
    assert status("--profile=strict") == "failed"


def test_a_harmless_deviation_of_the_users_core_is_tolerated_everywhere(tmp_path: Path) -> None:
    (path := tmp_path / "run.txt").write_text(
        "timeout 1\ndeliver newest RequestVote 1 -> 3\n"
        "timeout 2\ntimeout 2\ndeliver newest RequestVote 2 -> 3\n"
    )
    mutant = f"--mutant={as_own_mutant(tmp_path, KEEPS_VOTE)}"
    assert agreed_on_run(tmp_path, path, mutant) == "passed"
    assert agreed_on_run(tmp_path, path, mutant, "--profile=strict") == "failed"


def test_a_run_of_a_mutant(tmp_path: Path) -> None:
    page = PAGES.answer("open=vote-forgets-voted-for&copy=schedule", is_part=True).html
    (path := tmp_path / "run.txt").write_text(copied(page))
    assert agreed_on_run(tmp_path, path) == "failed"


def test_each_check_with_a_report_has_a_page() -> None:
    lists = {"mutants list", "rules profiles", "vectors"}
    for words, command in commands():
        flags = {flag for each in command.params for flag in each.opts}
        if "--json" in flags and not (words in lists or words.startswith("bench")):
            assert "--html" in flags, words


@pytest.mark.parametrize(
    ("words", "is_for_adapter"),
    [(["--html", "p.html", "python", "a.py"], True), (["--html", "p.html"], False)],
)
def test_a_page_does_not_decide_what_is_proved(words: list[str], is_for_adapter: bool) -> None:
    prove = cli.get_command(click.Context(cli), "prove")
    assert (prove.completed(words)[0] == "adapter") == is_for_adapter


def test_the_page_of_a_failed_adapter_replaces_the_table_of_liveness(tmp_path: Path) -> None:
    assert run(["conform", "liveness", f"--html={tmp_path}/pages", "--", "false"]) == 3
    assert "adapter-failed" in (tmp_path / "pages/index.html").read_text("utf-8")
