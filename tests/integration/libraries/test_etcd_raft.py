"""The shipped adapter for etcd raft, and the bugs that it shows."""

import re
from contextlib import closing

import pytest

from model_check.building.catalogue import choose
from model_check.encoding.messages import message_in
from model_check.raft.custom_events import custom_event
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import Arrival
from model_check.stepped.protocol.process import AdapterFailed
from raft_ref import ElectionTimeout
from raft_ref.disk import WriteCompleted
from raft_ref.types import role_name
from spec.observation.extensions.disk import storage_of
from tests.support.libraries import (
    LIBRARIES,
    adapter_command,
    played_on,
    project,
    report_on,
    run_on,
)

NEW, OLD = "etcd-raft@3.7.0", "etcd-raft@3.6.0"
FILES = LIBRARIES / "etcd_raft"


def refusal_of(**options: str) -> str:
    command = adapter_command(NEW)
    adapter = Adapter(command=command, servers=3, options=(*options.items(),), step_timeout=30)
    with pytest.raises(AdapterFailed) as refused:
        adapter.start()
    return str(refused.value)


@pytest.mark.parametrize(
    ("library", "off"),
    [
        (NEW, ""),
        (OLD, ""),
        (NEW, "pre_vote check_quorum transfer snapshots membership reads slow_disk"),
    ],
)
def test_the_adapter_passes_its_self_test(library: str, off: str) -> None:
    done = run_on(library, "adapter", "test", *(f"--option={name}=false" for name in off.split()))
    assert done.returncode == 0, done.stdout + done.stderr


def test_equal_fingerprints_stay_equal_when_repeated_responses_move_to_a_write() -> None:
    options = ("settings", "default"), ("async_storage_writes", "true"), ("slow_disk", "true")
    adapter = Adapter(command=adapter_command(NEW), servers=2, options=options, step_timeout=30)
    fingerprints = []
    for copies in (1, 2):
        with closing(adapter.start()) as cluster:
            (campaign,) = cluster.perform(1, [ElectionTimeout()], from_start=False)
            requests = [Arrival(message_in(campaign.messages[0]))] * copies
            events = [custom_event("Ready.late"), *requests, WriteCompleted()]
            *_, waiting, writing = cluster.perform(2, events, from_start=False)
        fingerprints.append((waiting.fingerprint, writing.fingerprint))
    assert fingerprints[0] == fingerprints[1]


@pytest.mark.parametrize(
    ("preset", "limits"), [("default", ["refused-candidate-resets-timer"]), ("etcd", [])]
)
def test_a_fast_outdated_candidate_stalls_only_the_defaults(preset, limits, tmp_path) -> None:
    lines = "heal", "request 1 v9", "settle 1 2", "timeout 3", "heal despite fast-clock 3"
    (path := tmp_path / "run.txt").write_text("\n".join([f"option settings={preset}", *lines]))
    report = report_on(NEW, "conform", "replay", path)
    assert report["verdict"] == "played", report
    assert [limit["name"] for limit in report["availability_limits"]] == limits


def test_a_joint_configuration_is_left_with_either_transition() -> None:
    assert report_on(NEW, "conform", "replay", FILES / "joint.txt")["verdict"] == "played"


@pytest.mark.parametrize("options", [[], ["node=true", "async_storage_writes=true"]])
def test_ordinary_calls_break_no_promise(options: list[str]) -> None:
    given = (f"--option={option}" for option in options)
    report = report_on(NEW, "conform", "replay", FILES / "every-call.txt", *given)
    assert report["verdict"] == "played", report


@pytest.mark.parametrize(
    "name", ["candidate-behind-a-silent-voter", "compacts-a-change-that-it-sends"]
)
def test_an_odd_but_correct_run_passes(name: str) -> None:
    assert report_on(NEW, "conform", "replay", FILES / f"{name}.txt")["verdict"] == "played"


@pytest.mark.parametrize("node", ["false", "true"])
def test_a_panic_at_a_read_error_is_a_stop(node: str) -> None:
    replay = played_on(NEW, FILES / "read-errors.txt", node=node).replay
    states = [moment.outcome.state for moment in replay.run.moments if moment.outcome]
    stops = [role_name(it.role.stopped_as) for it in states if storage_of(it).has_stopped]
    assert not replay.findings
    assert (stops[0], stops[-1]) == ("leader", "follower")


def test_a_panic_inside_a_node_keeps_its_place() -> None:
    report = report_on(NEW, "conform", "replay", "zero-message-size", "--option=node=true")
    assert "panic at log.go:236" in report["finding"]["explanation"]


def test_a_server_without_pre_votes_or_stickiness_may_ignore_an_old_leader(tmp_path) -> None:
    path = tmp_path / "mixed.txt"
    options = "option settings=default\noption pre_vote=true,true,false\n"
    path.write_text(options + "timeout 1\nsettle\ntimeout 3\nheartbeat 1\ndeliver 1 -> 3\n")
    assert report_on(NEW, "conform", "replay", path)["verdict"] == "played"


def test_the_adapter_has_the_options_of_its_manifest() -> None:
    known = re.search(r"no option other; there are ([\w, ]+)", refusal_of(other="1"))[1]
    adapter = Adapter(command=adapter_command(NEW), servers=1, step_timeout=30)
    with closing(adapter.start()) as cluster:
        settings = {setting.option for setting in cluster.init.settings}
    assert {*known.split(", ")} - settings == {*choose(NEW).library.options}


@pytest.mark.parametrize(
    "options",
    [
        {"pre_vote": "maybe"},
        {"check_quorum": "true,false"},
        {"read_only_option": "Safe"},
        {"max_size_per_msg": "-1"},
        {"max_inflight_msgs": "0"},
        {"max_inflight_bytes": "1"},
        {"lease_reads": "true", "check_quorum": "false"},
    ],
)
def test_a_wrong_option_is_named(options: dict[str, str]) -> None:
    assert f"the option {next(iter(options))} " in refusal_of(**options)


@pytest.mark.parametrize(
    ("library", "name", "violated", "rule"),
    [
        (NEW, "leads-a-term-twice", "LogMatching", "VOTE-REQUEST-DURABLE"),
        (NEW, "change-after-snapshot", "MEMBERS-APPLIED", "MEMBERS-APPLIED"),
        (NEW, "removed-leader-reads", "LinearizableReads", "READ-CONFIRMED"),
        (NEW, "removed-leader-gives-a-read-index", "READ-REPLY", "READ-REPLY"),
        (NEW, "sole-voter-reads", "LinearizableReads", "READ-OWN-TERM"),
        (NEW, "lease-read", "LinearizableReads", "LEASE-GRANT"),
        (NEW, "entries-without-commit", "LeaderCompleteness", "MEMBERS-KNOWN-COMMITTED"),
        (NEW, "hard-state-over-old-entries", "StateMachineSafety", "COMMIT-CONFIRMED"),
        (NEW, "unavailable-term", "LeaderCompleteness", "FOLLOWER-SPLICE-CONFLICT"),
        (OLD, "repeated-read", "LinearizableReads", "READ-CONFIRMED"),
    ],
)
def test_a_schedule_shows_its_bug(library: str, name: str, violated: str, rule: str) -> None:
    finding = report_on(library, "conform", "replay", name)["finding"]
    assert (finding["property"], finding["first_breach"]["rule"]) == (violated, rule)


@pytest.mark.parametrize(
    ("name", "panic"),
    [
        ("change-after-joint-snapshot", "config is already joint"),
        ("simple-change-after-snapshot", "can't apply simple config change"),
        ("leave-joint-after-snapshot", "can't leave a non-joint config"),
    ],
)
def test_a_change_that_does_not_fit_a_later_snapshot_panics(name: str, panic: str) -> None:
    report = report_on(NEW, "conform", "replay", name)
    assert panic in report["finding"]["explanation"]


@pytest.mark.parametrize(
    ("name", "option", "verdict"),
    [
        ("leads-a-term-twice", "workarounds", "inconclusive"),  # no request has left
        ("change-after-snapshot", "workarounds", "played"),
        ("change-after-joint-snapshot", "workarounds", "played"),
        ("removed-leader-reads", "step_down_on_removal", "played"),
        ("repeated-read", "follower_reads", "played"),
    ],
)
def test_a_remedy_removes_the_finding(name: str, option: str, verdict: str) -> None:
    report = report_on(NEW, "conform", "replay", name, f"--option={option}=true")
    assert (report["verdict"], report["finding"]) == (verdict, None)


@pytest.mark.parametrize(
    ("library", "api", "fixed"), [(NEW, 0, ["TestRepeatedRead"]), (OLD, 1, ["TestUnknownField"])]
)
def test_the_bugs_show_without_raft_ref(library: str, api: int, fixed: list[str]) -> None:
    tests, choice = {path.name: path for path in FILES.glob("*_test.go")}, choose(library)
    with project(library, tests, api) as tools:
        tools.run("go", "mod", "edit", f"-require={choice.library.package}@v{choice.version}")
        printed = tools.run("go", "test", "-v", f"-skip={'|'.join(fixed)}", "api.go", *tests)
    assert printed.count("--- PASS") == 21 - len(fixed)


def test_the_name_that_a_finding_prints_leads_to_its_option():
    done = run_on("etcd-raft", "conform", "--option=PreVote=true")
    assert done.returncode == 2
    assert "write --option pre_vote=true" in done.stderr
