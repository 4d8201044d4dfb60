"""Each command enables the built-in deviations that a run needs, and names them."""

import gzip
import json
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.plan.answer.notes import notes_on_uncombined
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.verdict import PlanResult
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.replays import run_of_mutant
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from spec.monitor.profiles import profile_named
from spec.monitor.run import rule_violations
from tests.support import in_process
from tests.support.lagging_reads import lagging_options
from tests.support.paths import TESTS
from tests.support.plans import PLAIN, Prepared
from tests.support.untested import UNTESTED

ROLLED_BACK = TESTS / "traces/departures/rolls_back_joint.ndjson.gz"
ACKS = "acknowledges-what-is-committed"


def test_a_trace_that_rolls_a_change_back(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["trace", UNTESTED, str(ROLLED_BACK)]) == 0
    assert "note: tolerates rolls-back-a-joint-configuration" in capsys.readouterr().out
    assert run(["trace", str(ROLLED_BACK), "--profile", "paper"]) == 1


def test_a_fault_after_a_deviation_is_still_found(tmp_path: Path, capsys) -> None:
    lines = gzip.decompress(ROLLED_BACK.read_bytes()).decode().splitlines()
    path, falls = tmp_path / "trace.ndjson", {"current_term": 0}
    last = {"event": "heartbeat_timeout", "server": 2, "state": falls}
    path.write_text("\n".join([*lines, json.dumps(last)]) + "\n")
    assert run(["trace", str(path)]) == 1
    assert capsys.readouterr().out.startswith("violated: TERM-MONOTONIC")


@pytest.mark.expensive
def test_a_single_check(capsys: pytest.CaptureFixture[str]) -> None:
    command = ["check", "--mutant", "candidate-retries-without-pre-vote", "--rules", "--json", "-"]
    command += [
        "--max-term=2",
        "--servers=2",
        "--only-timeout=1",
        UNTESTED,
        "--no-heartbeats",
        "--engine=reference",
    ]
    for options, profile in (
        ([], ""),
        (["--profile=paper"], ""),
        (["--profile=even-quorum"], "even-quorum+"),
    ):
        assert run([*command, *options]) == 0
        report = json.loads(capsys.readouterr().out)
        assert report["profile"] == f"{profile}retries-without-pre-vote"
    assert run([*command, "--profile=strict"]) == 1


@pytest.mark.parametrize(
    ("bug", "deviation"),
    [
        ("heartbeat-acknowledges-unwritten-entries", ACKS),
        ("votes-requested-with-earlier-write", "counts-a-late-pre-vote"),
        ("joint-left-either-way-at-once", "rolls-back-a-joint-configuration"),
        ("declined-snapshot-acknowledges-last-index", ACKS),
    ],
)
def test_the_unsafe_neighbour_of_a_control_still_breaks_its_rule(bug: str, deviation: str) -> None:
    mutant = MUTANTS[bug]
    kept, checker = (
        run_of_mutant(mutant),
        replace(mutant.bounds.checker, profile=profile_named(deviation)),
    )
    broken = rule_violations(kept.initial, core_steps(kept.moments), checker)
    assert next(broken).rule.id == mutant.breaks


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("control", "script", "deviation"),
    [
        (
            "candidate-retries-without-pre-vote",
            "manual raft.PreVote raft.PreVoteReply; timeout 1; deliver raft.PreVote 1 -> 2; "
            "deliver raft.PreVoteReply 2 -> 1; timeout 1",
            "retries-without-pre-vote",
        ),
        (
            "commit-index-acknowledged",
            "timeout 1; settle; request 1; settle; heartbeat 1; settle; request 1; settle 1 3; "
            "timeout 3; settle 2 3",
            ACKS,
        ),
        (
            "joint-rolled-back",
            "timeout 1; settle; change 1 voters 1 2 outgoing 1 2 3; settle; change 1 voters 1 2 3",
            "rolls-back-a-joint-configuration",
        ),
    ],
)
@pytest.mark.usefixtures("adapter_in_process")
def test_a_schedule_on_a_control(
    control: str, script: str, deviation: str, tmp_path: Path, capsys
) -> None:
    path = tmp_path / "run.txt"
    path.write_text(script.replace("; ", "\n"))
    assert run(["schedule", str(path), "--mutant", control]) == 0
    assert f"note: tolerates {deviation}" in capsys.readouterr().out
    assert run(["schedule", str(path), "--mutant", control, "--profile", "strict"]) == 1


def test_a_plan_combines_what_its_workers_have_cleared() -> None:
    acks = SearchFinding(("ACK-CONFIRMED",), 3, ACKS)
    stays = SearchFinding(("REMOVED-LEADER",), 3, "removed-leader-stays")
    empty = SearchFinding(("FOLLOWER-SPLICE-CONFLICT",), 3, "empty-request-truncates")
    subject, faults = Prepared(), []
    for fault in (acks, stays, empty):
        copy = Prepared()
        assert copy.clears(fault)
        faults += subject.adopted(SearchResult(search=PLAIN[0]), copy).findings
    assert (subject.profile.name, faults) == (f"{ACKS}+removed-leader-stays", [empty])
    (note,) = map(str, notes_on_uncombined(subject))
    assert note.startswith(
        "note: FOLLOWER-SPLICE-CONFLICT is broken in a way that is known to be safe"
    )
    assert f'includes = ["{ACKS}", "empty-request-truncates"]' in note

    def outcome(*findings):
        results = (SearchResult(search=PLAIN[0], findings=findings),)
        result = PlanResult(subject=subject, planned=PLAIN, results=results)
        return result.without_safe_deviations().outcome

    assert outcome(empty) == "inconclusive"
    assert outcome(empty, SearchFinding(("VOTE-ONCE",), 3, "")) == "failed"


@pytest.fixture
def adapter_in_process(monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)


@pytest.mark.expensive
def test_a_read_at_the_applied_index_is_neither_reported_nor_passed(tmp_path, capsys) -> None:
    command = ["conform", "play", "--schedules", "random", "--walks", "20", UNTESTED]
    command += [f"--option={name}={value}" for name, value in lagging_options(tmp_path).items()]
    assert run([*command, "--", *COMMAND]) == 4
    assert "--profile applied-reads" in " ".join(capsys.readouterr().out.split())
    assert run([*command, "--profile", "applied-reads", "--", *COMMAND]) == 0
