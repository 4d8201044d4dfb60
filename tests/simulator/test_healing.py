"""The healing phase: what it demands, what it excuses, and how its findings are replayed."""

import json
import re
import runpy
import sys
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import msgspec
import pytest

from model_check.cli.main import run as command
from model_check.core_check.report import report
from model_check.explain.pytest_file import as_pytest
from model_check.explain.runs import run_steps
from model_check.explain.stalls import _describe_last_loss
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import SEARCHES
from model_check.plan.search import RandomRuns
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.healer import PhaseHealer
from model_check.simulator.healing.limits import PERIODS
from model_check.simulator.healing.phase import heal, lacking
from model_check.simulator.healing.replay import replay_healed
from model_check.simulator.run import RunMove
from model_check.simulator.shorten import shortened
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.protocol.schedule import parse_schedule, write_schedule
from model_check.stepped.schedules.healing import replay_healed_schedule
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.writer import core_schedule_text
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup, schedule_of
from model_check.support.deadline import Deadline
from raft_ref import (
    AppendEntries,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    QuorumCheck,
    ReadRequest,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.examples import toy
from raft_ref.node import handle_event
from tests.support import in_process, unending
from tests.support.healing_runs import (
    ALL,
    COMMAND_1,
    LOST_ENTRY,
    NO_RETRY,
    NO_ROUND_FOR_DEMOTED,
    NO_SECOND_ROUND,
    SLOW,
    START,
    change,
    led,
    opaque,
    played,
)
from tests.support.simulated_servers import core
from tests.support.sizes import each_value_once

LOST_SNAPSHOT = ((1, COMMAND_1, (1, 2)), (1, Compact(2), ()), (1, HeartbeatTimeout(), (1, 2)))
DEMOTION = ((1, change([1], ALL, [3]), ALL),)

CASES = {
    "entry": (NO_RETRY, (), LOST_ENTRY, (), "the leader S1 does not commit entry 2"),
    "snapshot": (NO_RETRY, ["snapshots", "pre_vote"], LOST_SNAPSHOT, (), "S3 does not catch up"),
    "old read": (
        NO_SECOND_ROUND,
        ["read_index"],
        [(1, ReadRequest(1), ())],
        (),
        "S1 does not end read 1",
    ),
    "new read": (
        NO_ROUND_FOR_DEMOTED,
        ["read_index", "joint_consensus"],
        DEMOTION,
        [2],
        "S1 does not end read 1",
    ),
    "transfer": (
        "transfer-blocks-forever",
        ["transfer"],
        [(1, TransferRequest(3), ())],
        [3],
        "the leader S1 does not end its transfer to S3",
    ),
    "forgotten read": (
        f"{unending.__file__}:answer_reads",
        ["read_index"],
        [(1, ReadRequest(1), ()), (2, ElectionTimeout(), ALL)],
        (),
        "S1 has dropped read 1",
    ),
    "next change": (
        f"{unending.__file__}:refusal",
        ["single_server_changes"],
        [(1, change([1, 2], learners=[3]), ALL), (2, ElectionTimeout(), ALL)],
        (),
        "the leader S2 refuses to promote a learner",
    ),
    "next transfer": (
        f"{unending.__file__}:obeys",
        ["transfer"],
        [(1, TransferRequest(3), ALL)],
        (),
        "the leader S1 does not hand over to S2",
    ),
    "election": (
        "vote-kept-in-higher-term",
        (),
        [(2, ElectionTimeout(), ()), (3, ElectionTimeout(), ())],
        [1],
        "no leader is elected",
    ),
}


@pytest.mark.expensive
@pytest.mark.parametrize("case", CASES)
def test_each_goal_shows_a_bug_and_the_core_reaches_it(case):
    mutant, features, steps, down, words = CASES[case]
    stall = heal(led(features, *steps, mutant=mutant), frozenset(down)).stall
    assert stall.explanation.startswith(words)
    healing = heal(led(features, *steps), frozenset(down))
    assert (healing.run.violated, healing.undecided) == (None, None)


def test_an_endless_transfer_has_the_key_that_baselines_store():
    mutant, features, steps, down, _ = CASES["transfer"]
    assert (
        heal(led(features, *steps, mutant=mutant), frozenset(down)).stall.key == "transfer-pending"
    )


def test_a_library_may_drop_a_read():
    mutant, features, steps, _, _ = CASES["forgotten read"]
    run = led(features, *steps, mutant=mutant)
    run.servers.is_white_box = False
    healing = heal(run)
    assert (healing.run.violated, healing.undecided) == (None, None)


@pytest.mark.parametrize(("mutant", "is_stuck"), [("joint-config-never-left", True), (None, False)])
def test_a_new_leader_must_leave_a_joint_configuration(mutant, is_stuck):
    run = led(["joint_consensus", "auto_leave"], (1, change([2, 3], ALL), ()), mutant=mutant)
    run.take(RunMove(2, None, next(each for each in run.pending if each.link == (1, 2))))
    run.take(RunMove(2, ElectionTimeout()))
    stall = heal(run, frozenset({1})).stall
    assert bool(stall and "does not leave its joint" in stall.explanation) == is_stuck


def test_a_cycle_of_a_core_is_certain_and_other_findings_are_bounded():
    run = heal(led((), *LOST_ENTRY, mutant=NO_RETRY)).run
    assert (run.stall.is_exact, run.stall.timeouts < 4) == (True, True)
    assert run.stall.explanation.endswith(
        f"to {len(run.moves)} repeat for ever, in the same states"
    )
    mutant, features, steps, down, _ = CASES["election"]
    rising = heal(led(features, *steps, mutant=mutant), frozenset(down)).stall
    assert (rising.is_exact, rising.timeouts > PERIODS) == (False, True)
    assert "repeat with other numbers; this is a bounded finding" in rising.explanation


@pytest.mark.expensive
def test_a_leader_that_sends_one_entry_for_each_heartbeat_has_the_time():
    servers = core((), required=True, mutant=SLOW)
    setup = servers.setup
    slow = type(servers)(
        replace(setup, bounds=replace(setup.bounds, max_entries=1)), servers._swarm
    )
    run = played(slow, (1, ElectionTimeout(), ALL), *[(1, COMMAND_1, ())] * 5 * PERIODS)
    healing = heal(run)
    assert healing.run.violated is None
    assert healing.run.states[2].commit_index > 5 * PERIODS


def test_a_removed_server_that_would_depose_every_leader_is_stopped():
    healing = heal(led(["single_server_changes"], (1, change([1, 2]), (1, 2))))
    assert (healing.run.violated, healing.undecided) == (None, None)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("feature", "timer"), [("transfer", TransferTimeout()), ("check_quorum", QuorumCheck())]
)
@pytest.mark.parametrize(
    ("links", "undecided"),
    [
        ({}, None),
        ({"network": "fifo"}, None),
        ({"network": "fifo", "loss": False}, exemptions.ENDLESS),
    ],
    ids=["replayable", "fifo", "lossless"],
)
@each_value_once
def test_a_stopped_leader_causes_no_stall_on_its_other_timers(
    feature, timer, links, undecided, monkeypatch
):
    def with_heartbeats(config, state, event):
        return handle_event(config, state, HeartbeatTimeout() if event == timer else event)

    monkeypatch.setattr("raft_ref.node.handle_event", with_heartbeats)
    removal = 1, change([2, 3]), ALL
    healing = heal(
        led(["single_server_changes", feature], removal, mutant="removed-leader-stays", **links)
    )
    assert (healing.run.violated, healing.undecided) == (None, undecided)
    assert (healing.run.states[1].current_term > 1) == (undecided is None)


def test_servers_that_are_no_quorum_need_make_no_progress():
    assert heal(led(()), frozenset({2, 3})).undecided == exemptions.NO_QUORUM
    run = led(["single_server_changes"], (1, change([1, 2]), ()))
    assert heal(run, frozenset({2})).undecided == exemptions.NO_QUORUM


@pytest.mark.parametrize(("on_apply", "undecided"), [(True, exemptions.DEAD_END), (False, None)])
def test_the_dead_end_of_configurations_on_apply_is_no_finding(on_apply, undecided):
    features = ["single_server_changes", *["members_on_apply"] * on_apply]
    run = led(features, (1, change([2]), ()), servers=2)
    run.take(RunMove(2, None, run.pending[0]))
    acknowledgement = run.pending[0]
    run.take(RunMove(1, COMMAND_1))
    run.take(RunMove(1, None, acknowledgement))
    healing = heal(run)
    assert (healing.run.violated, healing.undecided) == (None, undecided)


@pytest.mark.expensive
@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
def test_the_core_makes_progress_and_healing_does_not_change_the_runs(network):
    def coverage(heals):
        search = GuidedSearch(core(ALL_FEATURES, network=network), "0", heals=heals)
        assert search.violating_run(200) is None
        return search.coverage

    healed, plain = coverage(True), coverage(False)
    assert (healed.healed.phases > 0, plain.healed.phases) == (True, 0)
    assert healed.situations == plain.situations


# --- adapters ------------------------------------------------------------------------------------


@pytest.fixture
def adapter(monkeypatch, tmp_path):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    monkeypatch.chdir(tmp_path)

    def setup(**options):
        named = tuple((name, value) for name, value in options.items() if value)
        started = Adapter(command=COMMAND, servers=3, options=named, step_timeout=60)
        return AdapterSetup(adapter=started, space=Setup(bounds=Bounds(), rules=True))

    return setup


@pytest.mark.expensive
def test_a_library_may_wait_to_be_told_that_a_snapshot_has_failed(adapter):
    with opaque(
        adapter(mutant=NO_RETRY, snapshots="true", pre_vote="true"), ["snapshots", "pre_vote"]
    ) as servers:
        healing = heal(played(servers, *START, *LOST_SNAPSHOT[:2], (1, COMMAND_1, (1, 2))))
    assert (healing.stall, healing.undecided) == (None, exemptions.LOST_SNAPSHOT)


SPOILING = """
from raft_ref import Candidate, Receive, RequestVote, step as core
from dataclasses import replace

def step(config, state, event):
    request = event.message if isinstance(event, Receive) else None
    if isinstance(state.role, Candidate) and isinstance(request, RequestVote):
        return replace(core(config, state, event), outputs=())
    return core(config, state, event)
"""
"""A candidate that a request deposes does not answer it."""


def test_a_library_may_need_one_server_to_time_out_twice_in_a_row(monkeypatch, tmp_path):
    (tmp_path / "spoiling.py").write_text(SPOILING)
    monkeypatch.syspath_prepend(tmp_path)
    servers = core((), core="spoiling:step")
    servers.is_white_box = False
    healing = heal(played(servers, (2, ElectionTimeout(), ())), frozenset({3}))
    assert (healing.stall, healing.undecided) == (None, None)
    assert healing.run.states[0].commit_index > 0


def test_an_adapter_owes_only_the_reads_for_which_it_has_sent_a_round(adapter):
    with opaque(adapter(mutant=NO_SECOND_ROUND, reads="index"), ["read_index"]) as servers:
        run = played(servers, *START, (1, ReadRequest(1), ()))
        assert "S1 does not end read 1" in heal(run, trusts_fingerprints=True).stall.explanation
        run.requests.read_terms.clear()
        assert heal(run.resume()).run.violated is None


@pytest.mark.expensive
def test_a_finding_of_an_adapter_is_bounded_shortened_and_replayed(adapter):
    setup = adapter(mutant=NO_RETRY)
    with opaque(setup) as servers:
        run = played(servers, *START, *LOST_ENTRY)
        run = shortened(heal(run, trusts_fingerprints=True).run)
    assert (run.stall.begins, run.stall.timeouts > PERIODS) == (4, True)
    assert "this is a bounded finding" in run.stall.explanation
    schedule = parse_schedule(
        write_schedule(schedule_of(setup, confirmed(setup, run).run)).encode()
    )
    assert replay_healed_schedule(setup, schedule).run.violation.property == "Progress"
    assert replay_healed_schedule(adapter(), schedule).verdict is None


@pytest.mark.expensive
def test_a_saved_run_shows_the_stall_of_its_workload(adapter):
    setup = adapter(mutant=NO_RETRY)
    with opaque(setup) as servers:
        faulty = played(servers, *START, *LOST_ENTRY)
        found = heal(faulty, workload="none").run
        assert heal(faulty.resume()).stall != found.stall
    text = write_schedule(schedule_of(setup, confirmed(setup, found).run))
    stall = replay_healed_schedule(setup, parse_schedule(text.encode())).run.violation
    assert (stall.workload, stall.cycle) == ("none", found.stall.cycle)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("phase", "code", "verdict"),
    [({"workload": "transfer"}, 4, "inconclusive"), ({"without": [2, 3]}, 0, "not_reproduced")],
)
def test_a_replay_passes_only_if_no_progress_is_left_unjudged(adapter, phase, code, verdict):
    saved = {"servers": 3, "options": {}, "network": {"name": "once"}, "actions": [], "heal": phase}
    Path("run.json").write_text(json.dumps(saved))
    replay = ["conform", "replay", "run.json", "--json", "report.json"]
    assert command([*replay, "--", sys.executable, toy.__file__]) == code
    assert json.loads(Path("report.json").read_text())["verdict"] == verdict


@pytest.mark.expensive
def test_each_form_of_a_finding_keeps_its_workload(finding, adapter):
    setup, stall, workload = finding.setup, finding.counterexample.violation, "command"
    actions = [moment.action for moment in finding.counterexample.moments[: stall.begins]]
    run = replay_healed(setup, actions, stall.down, workload)
    assert f"workload={workload!r}" in as_pytest(setup, run)
    Path("run.txt").write_text(core_schedule_text(setup, run))
    exploration = replace(finding.exploration, violation=run.violation)
    stored = report(replace(finding, exploration=exploration))
    Path("report.json").write_bytes(msgspec.json.encode(stored))
    for replay in ("schedule run.txt", "schedule report.json", "check replay report.json"):
        with patch("model_check.simulator.healing.phase.PhaseHealer", wraps=PhaseHealer) as healer:
            assert command(replay.split()) == 1
        assert {call.args[2] for call in healer.call_args_list} == {workload}


def test_a_workload_that_passes_hides_no_other():
    mutant, features, steps, down, _ = CASES["next change"]
    run = led(features, *steps, mutant=mutant)
    assert heal(run, frozenset(down), workload="none").stall is None
    assert heal(run.resume(), frozenset(down), first="none").stall.workload == "all"


@pytest.mark.expensive
def test_the_toy_commits_as_the_only_server(tmp_path):
    (schedule := tmp_path / "alone.txt").write_text("servers 1\nheal\nexpect commit 1 > 0\n")
    assert command(["schedule", str(schedule), "--", sys.executable, toy.__file__]) == 0


def test_without_its_timer_a_transfer_need_not_end():
    mutant, features, steps, down, _ = CASES["transfer"]
    run = led(features, *steps, mutant=mutant)
    run.servers.events -= {TransferTimeout}
    assert heal(run, frozenset(down)).undecided == exemptions.NO_TRANSFER_TIMEOUT


def test_without_heartbeats_progress_is_not_judged():
    servers = core([], required=True)
    servers.events -= {HeartbeatTimeout}
    assert lacking(servers) == ("heartbeat_timeout",)


def test_without_a_timer_of_its_features_progress_is_not_judged():
    servers = core(["check_quorum"], required=True)
    checker = replace(servers.checks.checker, unobserved=frozenset({"quorum_check", "voted_for"}))
    servers.checks = replace(servers.checks, checker=checker)
    assert lacking(servers) == ("quorum_check",)
    assert GuidedSearch(servers, "0", heals=True).coverage.undecided == {
        "Progress": ("quorum_check",)
    }


# --- findings of the plan ----------------------------------------------------------------------


@pytest.fixture(scope="module")
def finding():
    search = replace(
        next(each for each in SEARCHES["core"] if isinstance(each, RandomRuns)), steps=300
    )
    subject = CoreSubject(mutant="commit-scan-stops-at-old-term")
    (fault,) = subject.run(search, frozenset(), Deadline()).findings
    assert subject.run(search, frozenset(fault.names), Deadline()).findings == ()
    return fault.counterexample


@pytest.mark.expensive
def test_the_run_shows_where_healing_and_its_cycle_begin(finding):
    stall, rows = finding.counterexample.violation, run_steps(finding.counterexample)
    assert stall.begins <= 6
    assert rows[stall.begins].text.startswith("healing")
    assert "cycle: " in rows[stall.cycle].text


@pytest.mark.expensive
def test_each_form_of_a_finding_is_replayed_and_passes_once_the_bug_is_mended(finding, adapter):
    run, mutant = finding.counterexample, finding.setup.mutant
    Path("run.txt").write_text(core_schedule_text(finding.setup, run))
    assert command(["schedule", "run.txt"]) == 1
    assert command(["schedule", "run.txt", "--core", "raft_ref:step"]) == 0
    stored = json.loads(msgspec.json.encode(report(finding)))
    for name, code in ((mutant, 1), (None, 0)):
        Path("report.json").write_text(json.dumps({**stored, "mutant": name}))
        assert command(["check", "replay", "report.json"]) == code
    Path("failing.py").write_text(as_pytest(finding.setup, run))
    with pytest.raises(AssertionError):
        runpy.run_path("failing.py")["test_progress"]()
    Path("passing.py").write_text(as_pytest(replace(finding.setup, mutant=None), run))
    runpy.run_path("passing.py")["test_progress"]()


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("lines", "code"),
    [
        ("heal\nexpect commit 3 > 0", 0),
        ("heal without 3\nexpect commit 3 = 0", 0),
        ("heal without 2 3", 4),
        ("heal without 3 workload command\nexpect commit 3 = 0", 0),
        ("heal workload transfer", 4),
    ],
)
def test_a_schedule_goes_on_after_healing(adapter, lines, code):
    Path("run.txt").write_text(f"timeout 1\n{lines}\n")
    assert command(["schedule", "run.txt"]) == code


@pytest.mark.parametrize(
    "line",
    [
        "heal 2",
        "heal without",
        "heal without 4",
        "heal workload",
        "heal workload any",
        "heal without workload all",
        "heal workload all without 3",
    ],
)
def test_a_wrong_line_heal_is_refused(line):
    with pytest.raises(ScheduleError, match="line 1"):
        parse_text_schedule(line)


def test_the_answer_on_a_stall_says_who_leads_at_its_end(finding, capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)
    Path("report.json").write_bytes(msgspec.json.encode(report(finding)))
    assert command(["check", "replay", "report.json"]) == 1
    answer = capsys.readouterr().out
    assert re.search(r"at the end  S\d leads term \d", answer)
    assert re.search(r"stuck +a quorum has acknowledged entry", answer)
    assert re.search(r"repeats +heartbeat S\d to S\d.*; ack ", answer)


def test_the_answer_on_a_stall_names_the_last_messages_that_were_lost():
    def sends(*messages):
        return Moment(Occur(1, HeartbeatTimeout()), 1, None, Outcome(None, (), messages))

    to_2, to_3 = (
        AppendEntries(
            source=1,
            destination=node,
            term=1,
            prev_log_index=0,
            prev_log_term=0,
            entries=(),
            leader_commit=0,
        )
        for node in (2, 3)
    )
    first = [sends(to_2, to_3), Moment(Deliver(to_2), 2, None, Outcome(None))]
    lost = "heartbeat S1 to S3 (sent in step 1, the last loss)"
    assert _describe_last_loss(first, 2) == lost
    again = [*first, sends(to_3), late := Moment(Deliver(to_3), 3, None, Outcome(None))]
    assert (_describe_last_loss(again, 2), _describe_last_loss([*again, late], 2)) == (lost, "")
