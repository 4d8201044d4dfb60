"""The self-test names each mistake of an adapter, and never blames it for a bug of its Raft."""

import json
import sys
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.conform.adapter_test.answer import adapter_test_answer
from model_check.raft.mutants import MUTANTS
from model_check.stepped.protocol import core
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.declarations import BASIC_NAMES
from model_check.stepped.self_test.checks import CHECKS, SelfTest, self_test, with_five_servers
from model_check.stepped.self_test.divergence import with_diverged_logs
from model_check.stepped.self_test.visibility import visibility, visibility_after
from spec import formats
from tests.support import in_process
from tests.support.answers import verbose_text
from tests.support.paths import PEERS, SUPPORT

CARELESS = SUPPORT / "careless_adapter.py"


def result_of(program: Path, servers: int = 3, **options: str) -> SelfTest:
    command = (sys.executable, str(program))
    return self_test(
        Adapter(command=command, servers=servers, options=(*options.items(),), step_timeout=30)
    )


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("mistake", "check", "words"),
    [
        ("state-raises", "protocol", "KeyError: 'log'"),
        ("random-token", "determinism", "messages[0].payload"),
        ("keeps-disk", "reset", "state.log[0]"),
        ("old-ignored", "reset", "state.current_term is 0, but must be 85"),
        ("old-uneven", "reset", "different terms"),
        ("old-volatile", "reset", "a restart loses it"),
        ("shared-counter", "isolation", "messages[0].payload"),
        ("address", "fingerprint", "leave out addresses"),
        ("omits-term", "fingerprint", "state.current_term"),
        ("omits-match", "fingerprint", "prev_log_index"),
    ],
)
def test_a_mistake_fails_its_own_check(mistake: str, check: str, words: str) -> None:
    result = result_of(CARELESS, mistake=mistake)
    assert (result.verdict, [*CHECKS][len(result.passed)]) == ("adapter-failed", check)
    assert words in str(result.failure)
    if check in ("determinism", "isolation"):
        assert "msg_id" not in verbose_text(adapter_test_answer(result, None))
    assert result.can_be_played == (check in ("isolation", "fingerprint"))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("mistake", "words"),
    [("deaf", "no leader"), ("never-replicates", "no entry"), ("raises", "no heartbeat")],
)
def test_runs_that_test_too_little_are_inconclusive(mistake: str, words: str) -> None:
    result = result_of(CARELESS, mistake=mistake)
    assert (result.verdict, result.can_be_played) == ("inconclusive", True)
    assert words in result.shortfalls[0]
    assert ("may be a bug of the Raft" in verbose_text(adapter_test_answer(result, None))) == (
        mistake == "raises"
    )


@pytest.mark.expensive
def test_a_counter_in_the_fingerprint_is_a_warning() -> None:
    result = result_of(CARELESS, mistake="counts")
    assert result.verdict == "passed"
    assert "may never end" in result.warnings[0]


@pytest.mark.expensive
@pytest.mark.parametrize("lacks", ["", "heartbeat_timeout"])
def test_a_counter_of_restarts_is_a_warning_with_or_without_heartbeats(lacks: str) -> None:
    result = result_of(CARELESS, servers=1, mistake="counts-restarts", lacks=lacks)
    assert ("heartbeat_timeout" in result.events) == (not lacks)
    (warning,) = result.warnings
    assert "restarts, the fingerprint is new each" in warning


@pytest.mark.expensive
@pytest.mark.usefixtures("real_processes")
def test_printing_does_no_harm_with_a_single_server() -> None:
    result = result_of(CARELESS, servers=1, mistake="prints")
    assert (result.verdict, result.warnings) == ("passed", ())


def test_a_bug_of_the_raft_is_no_fault_of_the_adapter() -> None:
    assert result_of(PEERS / "toy/adapter.py", bug="forgets-vote").verdict == "passed"


@pytest.mark.expensive
def test_an_adapter_that_provides_everything_can_show_every_bug() -> None:
    assert visibility({*BASIC_NAMES, "applied", "redirect", "disk"}).invisible == ()
    blind = visibility(())
    assert len(blind.invisible) == blind.known


def test_a_bug_is_invisible_without_an_event_that_its_run_needs():
    hidden = visibility(BASIC_NAMES - {"propose"}).costs["propose"]
    assert "vote-without-log-check" in hidden
    assert "vote-not-recorded" not in hidden


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["restart", "commit_index"])
def test_the_cost_of_a_lack_is_reported(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    options = ["--json", "-", "--option", f"mistake=no-{name}"]
    assert run(["adapter", "test", *options, "--", sys.executable, str(CARELESS)]) == 0
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("adapter_test_report")).validate(report)
    assert report["visibility"]["costs"][name]
    assert name not in report["events"]


def test_an_adapter_that_does_not_start_fails(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["adapter", "test", "--", "./no-such-adapter"]) == 3
    assert capsys.readouterr().out.startswith("adapter-failed: cannot start")


def test_a_skeleton_overwrites_nothing(tmp_path: Path) -> None:
    (tmp_path / "adapter.rs").write_text("mine")
    assert run(["adapter", "new", "--lang", "rust", str(tmp_path)]) == 2
    assert [each.read_text() for each in tmp_path.iterdir()] == ["mine"]


@pytest.mark.expensive
@pytest.mark.parametrize("counter", ["heartbeat-tokens", "restart-tokens"])
def test_a_counter_of_tokens_is_no_warning(counter: str) -> None:
    result = result_of(CARELESS, servers=2, mistake=counter)
    assert (result.verdict, result.warnings) == ("passed", ())


@pytest.mark.expensive
def test_an_adapter_for_three_servers_passes_and_claims_no_bug_of_five() -> None:
    three = result_of(CARELESS, mistake="only-three")
    both = with_five_servers(three)
    assert (both.verdict, both.five_servers.partition(",")[0]) == ("passed", "not supported")
    lost = {*visibility_after(both).invisible} - {*visibility_after(three).invisible}
    assert lost
    assert all(MUTANTS[bug].bounds.servers > 3 for bug in lost)


@pytest.mark.expensive
def test_a_bug_is_not_claimed_without_the_messages_of_its_run() -> None:
    named, own = (result_of(CARELESS, servers=2, mistake=it) for it in ("none", "own-kinds"))
    assert visibility_after(named) == visibility(named.init.provided)
    visible = visibility_after(own)
    assert "vote-without-log-check" in visible.costs["the message RequestVote"]
    assert len(visible.invisible) == visible.known


def test_the_java_skeleton_declares_its_dependencies(tmp_path: Path, capsys) -> None:
    assert run(["adapter", "new", "--lang", "java", str(tmp_path)]) == 0
    assert "<artifactId>gson</artifactId>" in (tmp_path / "pom.xml").read_text()
    assert "/usr/share" not in capsys.readouterr().out


@pytest.mark.expensive
def test_diverged_logs_blame_no_bug_of_replication_on_the_adapter(monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    near = "COMMIT-QUORUM", "ACK-", "FOLLOWER-"
    for name in (name for name, bug in MUTANTS.items() if (bug.breaks or "").startswith(near)):
        options = (("mutant", name),)
        adapter = Adapter(command=core.COMMAND, servers=3, options=options, step_timeout=60)
        assert with_diverged_logs(SelfTest(adapter=adapter)).verdict == "passed", name
