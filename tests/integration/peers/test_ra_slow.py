"""RabbitMQ's ra behind its adapter. ``.ci/slow adapters`` installs what it needs."""

import json
import shlex
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from spec.monitor.profiles import PROFILES
from tests.support.paths import FINDINGS, PEERS
from tests.support.peers import assert_reduced_alike
from tests.support.schedules import played

pytestmark = pytest.mark.slow("adapters")


@pytest.fixture(scope="module")
def ra(tmp_path_factory: pytest.TempPathFactory) -> str:
    target = tmp_path_factory.mktemp("ra")
    done = subprocess.run([PEERS / "ra/build", target], capture_output=True, text=True, check=False)  # noqa: S603
    if done.returncode == 77:
        pytest.skip(done.stdout.strip())
    assert done.returncode == 0, done.stdout + done.stderr
    return str(target / "adapter")


def test_the_adapter_passes_its_self_test(ra: str) -> None:
    assert run(["adapter", "test", "--", ra]) == 0


def test_its_bug_needs_a_whole_batch(ra: str) -> None:
    text = (FINDINGS / "schedules/ra-conflicting-suffix.txt").read_text("utf-8")
    (finding,) = played(text, (ra,), PROFILES["ra"]).replay.findings
    assert (finding.violation.property, len(finding.run.moments)) == ("StateMachineSafety", 546)
    assert played(text.replace("x127", "x126").replace("129", "128"), (ra,)).verdict == "played"


def test_its_pre_votes_are_judged(ra: str, capsys: pytest.CaptureFixture[str]) -> None:
    options = "--network fifo --max-in-flight 9 --profile ra --schedules elections --walks 50"
    options += " --allow-untested answers,applying"
    assert (
        run(["conform", "play", *options.split(), "--option=basic=true", "--json", "-", "--", ra])
        == 0
    )
    report = json.loads(capsys.readouterr().out)
    assert (report["features"], report["unknown_kinds"]) == (["noop", "pre_vote"], {})
    assert not any("PREVOTE" in rule for rule in (*report["unjudged"], *report["vacuous"]))


DEVIATING = {
    "REJOIN": "manual raft.PreVote; timeout 1; settle; request 1; timeout 2; settle 2 3; "
    "timeout 3; deliver AppendEntries 1 -> 3",
    "VOTE-ONCE": "timeout 1; timeout 2; settle 1 3; deliver AppendEntries 1 -> 2",
    "FOLLOWER-SPLICE-CONFLICT": "timeout 1; settle; request 1; lose all 1 -> 2; timeout 2; "
    "settle 2 3; deliver AppendEntries 2 -> 1",
    "COMMIT-QUORUM": "timeout 1; settle; request 1 x2; deliver 1 -> 3; deliver 3 -> 1; "
    "deliver newest 1 -> 3; timeout 3; settle 2 3",
}


@pytest.mark.parametrize("rule", DEVIATING)
def test_each_deviation_is_needed(rule: str, ra: str) -> None:
    text = f"network fifo; option basic=true; {DEVIATING[rule]}".replace("; ", "\n")
    others = tuple(each for each in PROFILES["ra"].deviations if each.rule.id != rule)
    breach = played(text, (ra,), replace(PROFILES["ra"], deviations=others)).replay.breach
    assert breach is not None
    assert breach.rule.id == rule
    assert played(text, (ra,), PROFILES["ra"]).verdict == "played"


def test_a_read_at_a_new_leader_waits_for_ever(ra: str) -> None:
    text = (FINDINGS / "schedules/ra-read-waits.txt").read_text("utf-8")
    assert played(text, (ra,), PROFILES["ra"]).verdict == "played"


def test_it_has_the_same_verdict_with_reductions(ra: str) -> None:
    assert_reduced_alike((ra,), Bounds(max_election_timeouts=1), "ra")


def test_the_plain_command_finds_its_bug(ra: str, capsys: pytest.CaptureFixture[str]) -> None:
    options = ["--network", "fifo", "--profile", "ra", "--option", "batch=1", "--stop-at-first"]
    assert run(["conform", *options, "--", ra]) == 1
    assert "ACK-CONFIRMED" in capsys.readouterr().out


def test_exploration_finds_its_bug_and_nothing_else(ra: str, tmp_path: Path) -> None:
    page = (FINDINGS / "ra-applies-a-conflicting-suffix.md").read_text("utf-8")
    (line,) = (each for each in page.splitlines() if "raft-ref conform explore" in each)
    report, saved = tmp_path / "report.json", str(tmp_path / "run.txt")
    outputs = ["--json", str(report), "--save-schedule", saved]
    assert run([*shlex.split(line)[1:-2], *outputs, "--", ra]) == 1
    findings = json.loads(report.read_text())["findings"]
    assert (findings[0]["property"], findings[0]["depth"]) == ("StateMachineSafety", 25)
    assert {each["first_breach"]["rule"] for each in findings} == {"ACK-CONFIRMED"}
    assert run(["conform", "replay", saved, "--profile", "ra", "--", ra]) == 1
