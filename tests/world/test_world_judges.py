"""The judges of the world's runs: each check on a run that breaks it, and on odd but legal ones."""

from dataclasses import replace

import pytest

from model_check.building.errors import TargetError
from model_check.world.functions import has_snapshots
from model_check.world.judges.messages import doubted_rules
from model_check.world.judges.story import story_of
from spec.monitor.profiles import profile_named
from tests.support.wire_scripts import Script, led
from tests.support.world_runs import WORLD, WorldNotes, healthy

NO_SNAPSHOTS = replace(WORLD, may_snapshot=False)


@pytest.fixture
def found(tmp_path):
    def keys(run, harness=WORLD):
        findings = run.judged(tmp_path, harness).found
        return [f"{finding.rule}/{finding.signature.key}" for finding in findings]

    return keys


def leading(log="1:v0001", commit=1):
    return (
        WorldNotes()
        .state(1, term=0, role="follower", commit=-1, log="")
        .state(1, term=1, role="leader", commit=commit, log=log)
    )


def installing():
    """Server 1 takes a commit index at which its log has a stale entry."""
    return (
        leading("1 1 1", commit=1)
        .state(2, term=2, role="leader", log="1 2 2", commit=3)
        .state(2, log="2", first=3)
        .state(1, term=2, role="follower", commit=3)
    )


def test_a_healthy_run_has_every_check(tmp_path):
    judged = healthy(led()).judged(tmp_path)
    assert not judged.found
    assert len(judged.world.checks) == 9
    assert (judged.reached["leaders"], judged.reached["committed entries"]) == (1, 1)


@pytest.mark.parametrize(
    ("parts", "checks"),
    [
        ({"term": 1}, set()),
        ({"role": "leader"}, set()),
        ({"term": 1, "role": "leader", "commit": 5}, {"ElectionSafety"}),
        ({"log": "1"}, {"LogMatching"}),
        ({"log": "1", "commit": 1}, {"LogMatching", "StateMachineSafety"}),
    ],
)
def test_a_property_applies_only_with_its_parts(parts, checks, tmp_path):
    assert WorldNotes().state(1, **parts).judged(tmp_path).world.checks == checks


BROKEN_STATES = {
    "ElectionSafety/two-leaders": [
        leading().restart(1).state(2, term=1, role="leader"),
        # It stays leader in a term that another has won, and adds an entry of its own.
        leading().state(2, term=2, role="leader").state(1, term=2).state(1, log="1:v0001 2"),
        leading()
        .state(2, term=2, role="leader", log="1:v0001 2:v0002")
        .restart(2)
        .state(1, term=2, log="1:v0001 2:v0003"),
        leading().state(2, term=0, role="follower").state(2, term=1, role="leader"),
        leading().state(2, term=0, role="other").state(2, term=1, vote=2, role="leader"),
    ],
    "LeaderAppendOnly/changed-entry": [
        leading("1:v0001 1:v0002").state(1, log="1:v0001"),
        leading("1:v0001 1:v0002").state(1, log="1:v0001 1:v0003"),
    ],
    "LogMatching/same-index": [
        leading().state(2, log="1:v0002"),
        leading().state(2, log="1"),  # the command was lost on its way
        leading("1:v0001 1:v0002").state(1, log="1 1").state(2, log="1:v0003"),
    ],
    "LogMatching/previous-entry": [WorldNotes().state(1, log="1 3").state(2, log="2 3")],
    "LogTermOrder/falling-term": [WorldNotes().state(1, log="1 1 1").state(1, log="1 2 1")],
    "LeaderCompleteness/missing-entry": [
        leading().state(2, term=2, role="leader", log=""),
        leading().restart(1).state(1, term=2, role="leader", log="2"),
        leading(commit=0).state(2, term=2, role="leader", log="").state(1, commit=1),
        leading("1 1 1 1", commit=4).state(2, term=2, role="leader", log="1 1", first=2),
    ],
    "StateMachineSafety/committed-entry": [
        leading().state(2, term=2, commit=1, log="2:v0002"),
        installing(),
        installing().state(1, log="1 2 2"),
        leading().state(1, term=2, role="follower").state(1, log="2:v0002"),
    ],
}


@pytest.mark.parametrize(
    ("key", "run"), [(key, run) for key, runs in BROKEN_STATES.items() for run in runs]
)
def test_states_that_violate_figure_3(key, run, found):
    assert found(run) == [key]


LEGAL_STATES = {
    "a zero value that means leader": WorldNotes()
    .state(1, term=0, role="leader")
    .state(2, term=0, role="leader"),
    "a deposed leader whose role lags": leading()
    .state(2, term=2, role="leader", log="1:v0001 2")
    .state(1, term=2)
    .state(1, log="1:v0001 2", commit=2)
    .state(1, role="follower"),
    "a lagging role, with an entry whose leader is sampled late": leading()
    .state(2, term=2, role="leader", log="1:v0001")
    .state(1, term=2, log="1:v0001 2:v0002")
    .state(2, log="1:v0001 2:v0002"),
    "an election and a later term between two samples": WorldNotes()
    .state(1, term=1, vote=1, role="candidate")
    .state(1, term=2, vote=None, role="leader")
    .state(2, term=2, vote=2, role="leader"),
    "commands that are dropped from memory": leading("1:v0001 1:v0002 1:v0003", commit=2)
    .state(1, log="1 1 1:v0003")
    .state(2, commit=3, log="1:v0001 1 1:v0003"),
    "a result that is stored in its entry": leading("1:v0001 1", commit=2)
    .state(2, log="1:v0001 1")
    .state(1, log="1:v0001 1:v0001"),
    "a leader that resumes its term": leading().restart(1).state(1, term=1, role="leader"),
    "a step down and a truncation in one sample": leading("1:v0001 1").state(
        1, term=2, role="follower", log="1:v0001 2"
    ),
    "a whole further term between two samples": leading("1:v0001 1").state(
        1, term=3, log="1:v0001 2 3"
    ),
    "a placeholder after a snapshot": leading("1:v0001 1:v0002 1:v0003", commit=3)
    .state(1, log="0 1:v0003", first=2)
    .state(2, term=2, role="leader", commit=3, log="1", first=3),
    "an empty log after a snapshot": leading("1 1", commit=2)
    .state(1, log="1", first=2)
    .state(2, term=2, role="leader", log=""),
    "an entry that a crash has lost": leading("1:v0001 1:v0002")
    .restart(1)
    .state(1, term=0, role="follower", commit=0, log="")
    .state(1, term=1, role="leader", log="1:v0001 1:v0003"),
    "a commit before the leader's own write": leading("1:v0001 1:v0002", commit=2)
    .restart(1)
    .state(1, term=1, role="follower", commit=0, log="1:v0001"),
    "a stale leader that lacks later commits": leading()
    .state(2, term=2, role="leader", log="1:v0001 2", commit=2)
    .state(1, log="1:v0001 1:v0002"),
    "a later leader that is gone before the commit": leading(commit=0)
    .state(2, term=2, role="leader", log="")
    .restart(2)
    .state(1, commit=1),
    "a follower whose term is older than its commits": leading()
    .state(2, term=2, role="leader", log="1:v0001")
    .state(3, term=3, role="candidate")
    .state(1, role="follower", log="1:v0001 3", commit=2),
    "a commit index beyond a stale log": leading("1 1 1", commit=1)
    .state(2, term=2, role="leader", log="1 2 2 2", commit=4)
    .state(1, term=2, role="follower", commit=4),
    "a snapshot's commit index before the snapshot replaces the log": installing().state(
        1, log="2", first=3
    ),
    "a crash between those two": installing().restart(1),
    "a log from 0 with a count of commits": WorldNotes()
    .state(1, term=0, role="follower", commit=0, log="", first=0)
    .state(1, term=1, role="leader", log="1:v0001", first=0)
    .state(2, term=2, role="leader", commit=0, log="", first=0)
    .state(2, log="2:v0002", commit=1, first=0),
    "a sentinel that another server has not created yet": WorldNotes()
    .state(1, term=0, role="follower", commit=0, log="0", first=0)
    .state(2, term=1, role="leader", log="", first=0),
}


@pytest.mark.parametrize("name", LEGAL_STATES)
def test_odd_states_that_are_legal(name, found):
    assert found(LEGAL_STATES[name]) == []


def test_a_log_from_zero_may_get_its_first_entry_after_a_restart(found):
    run = WorldNotes().state(1, term=0, role="follower", commit=-1, log="", first=0).restart(1)
    run.state(1, term=1, role="leader", commit=-1, log="", first=0).write(1, "v0001")
    run.write(1, "v0002").state(1, commit=1, log="1:v0001 1:v0002", first=0)
    assert found(run) == []


def test_a_first_index_that_ignores_snapshots_is_a_mistake_of_the_adapter(found):
    with pytest.raises(TargetError, match="FirstIndex"):
        found(leading("1:v0001 1:v0002 1:v0003").state(1, log="1:v0003"))


def applying(*words):
    run = WorldNotes()
    for server, own in enumerate(words, start=1):
        run.apply(server, own)
    return run


DIVERGES, SKIPS = "StateMachineSafety/applied-entry", "StateMachineOrder/skipped"
REPEATS = "StateMachineOrder/repeated"


@pytest.mark.parametrize(
    ("words", "key"),
    [
        (["1:a 2:b", "1:a 2:c"], DIVERGES),
        (["1:a 2:b", "1:a 2:"], DIVERGES),
        (["1:a 2:b 3:c", "1:a 3:c"], SKIPS),
        (["1:a 2:b 2:b"], REPEATS),
        (["1:a 2:b 1:a"], REPEATS),
        (["1:a 3:restore 2:b"], REPEATS),
        (["1:a 2:restore 2:b"], REPEATS),
        (["1:a 2:b 3:c", "1:restore 3:c"], SKIPS),
        (["a b", "a c"], DIVERGES),
        (["a", "b"], DIVERGES),
        (["a b c", "a c"], SKIPS),
        (["a b c", "a c b"], DIVERGES),
        (["a b c", "a b b c"], REPEATS),
    ],
)
def test_entries_that_are_applied_wrongly(words, key, found):
    assert found(applying(*words), NO_SNAPSHOTS) == [key]


@pytest.mark.parametrize(
    "words",
    [
        ["1:a 3:b", "1:a 2: 3:b"],  # a no-op need not be applied
        ["1:a 1:b 2:c", "1:a"],  # a batch
        ["1:a,b 2:c", "1:a 1:b 2:c"],
        ["1:a 2:b 3:c", "1:a restore 3:c"],
        ["1:a 2:b restore 2:b"],
        ["1:a 2:b 3:c 1:restore 2:b", "2:restore 3:c"],
        ["a b c d", "a restore d", "restore b c"],
    ],
)
def test_entries_that_are_applied_oddly_but_legally(words, found):
    assert found(applying(*words), NO_SNAPSHOTS) == []


@pytest.mark.parametrize("again", ["a b c", "b c", "c"])
def test_a_restarted_state_machine_begins_anywhere(again, found):
    assert found(applying("a b", "a b c").restart(1).apply(1, again), NO_SNAPSHOTS) == []


@pytest.mark.parametrize("words", [["1:a 2:b 3:c", "1:a 3:c"], ["a b c", "a c"]])
def test_a_gap_needs_proof_that_no_snapshot_explains_it(words, found, tmp_path):
    assert found(applying(*words)) == []
    assert applying(*words).judged(tmp_path).world.has_unjudged_gap
    assert found(applying(*words, "restore")) == [SKIPS]
    assert found(applying(*words).state(2, log="1 1 1")) == [SKIPS]
    assert found(applying(*words).state(2, log="1 1 1").state(2, log="1", first=3)) == []
    as_leader = WorldNotes().state(2, term=1, role="leader").apply(1, words[0]).apply(2, words[1])
    assert found(as_leader) == [SKIPS]
    elected_late = WorldNotes().apply(1, words[0]).state(2, term=1, role="leader")
    assert found(elected_late.apply(2, words[1])) == []


@pytest.mark.parametrize(("fields", "keys"), [({}, [SKIPS]), ({"Snapshot": "YQ=="}, [])])
def test_a_snapshot_may_come_with_entries(fields, keys, found):
    script = led()
    script.offer(0, 1, term=1, prev=(2, 1), **fields)
    assert found(WorldNotes(script).apply(1, "a b c").apply(2, "a c")) == keys


def test_a_compacted_log_shows_snapshots_whatever_their_name(found):
    run = applying("a b c", "a c").state(2, log="1 1 1").state(2, log="1", first=3)
    assert found(run, NO_SNAPSHOTS) == []


def test_no_snapshot_has_an_entry_that_nobody_has_applied_yet(found):
    assert found(applying("1:a 3:c", "1:a 2:b 3:c")) == [SKIPS]


def test_a_value_that_all_apply_twice_is_compared_with_the_log(found):
    assert found(applying("a a").state(1, log="1:a")) == [REPEATS]
    assert found(applying("a a").state(1, log="1:a 1:a")) == ["ClientAnswers/repeated-write"]


def test_the_names_of_a_program_tell_whether_it_has_snapshots(tmp_path):
    (program := tmp_path / "program").write_bytes(b"\0runtime.main\0runtime.snapshotAllp\0")
    assert not has_snapshots(program)
    program.write_bytes(b"\0runtime.main\0example.com/raft.(*Node).installSnapshot\0")
    assert has_snapshots(program)
    program.write_bytes(b"#!/bin/sh")
    assert has_snapshots(program)


LOST = "ClientAnswers/lost-write"


def test_an_acknowledged_write_must_precede_later_ones(found):
    def writes(**first):
        return WorldNotes().write(1, "v0001", **first).write(2, "v0002")

    assert found(writes().apply(2, "v0002")) == [LOST]
    assert found(writes().state(2, commit=1, log="2:v0002")) == [LOST]
    assert found(writes(is_acknowledged=False).apply(2, "v0002")) == []
    assert found(writes().apply(1, "v0001").apply(2, "restore v0002")) == []
    assert (
        found(writes().state(2, log="1", first=1).state(2, commit=3, log="1 2:v0002", first=2))
        == []
    )
    assert found(writes().apply(2, "v0001")) == []  # the later write is not applied yet


def test_a_write_that_a_whole_cluster_forgets_is_lost(found):
    run = WorldNotes().write(1, "v0001").write(1, "v0002").apply(1, "v0001 v0002").restart(1)
    assert LOST in found(run.write(1, "v0003").apply(1, "v0001 v0003"), NO_SNAPSHOTS)


def test_a_stale_read_is_told_in_plain_words(tmp_path):
    (stale,) = healthy().write(1, "v0002").read(2, "v0001").judged(tmp_path).found
    assert (stale.rule, stale.server) == ("LinearizableReads", 2)
    assert [moment.text for moment in stale.moments] == [
        "server 1 acknowledges x=v0002",
        "a read of x at server 2 returns v0001, although v0002 is newer and was confirmed before",
    ]


def test_a_read_is_not_blamed_for_a_write_that_nobody_has_committed(tmp_path):
    run = healthy().state(1, log="1:v0001 1:v0002").write(2, "v0003", is_acknowledged=False)
    run.state(2, term=2, role="leader", commit=2, log="1:v0001 2:v0003").write(1, "v0002")
    run.read(2, "v0001")
    (lost,) = run.apply(2, "2:v0003").judged(tmp_path).found
    assert [moment.text for moment in lost.moments] == [
        "server 1 appends v0002 of term 1 at index 2",
        "server 2 commits v0003 of term 2 at index 2",
        "server 1 acknowledges x=v0002",
        "an acknowledged write is lost: no server commits v0002, and a read of x at server 2 "
        "returns v0001",
    ]


def test_a_story_folds_a_series_of_elections_and_keeps_a_change_of_the_members(tmp_path):
    added = {"kind": "added", "member": 4}
    run = WorldNotes().note("event", t=1, what=added, text="server 4 has been added")
    for term in range(1, 40):
        run.state(2, t=term, term=term, role="candidate").state(2, t=term, vote=2, role="leader")
    judged = run.note("stall", key="behind", text="it lags").judged(tmp_path)
    story = story_of(judged.found[0], judged.world.events)
    assert [(it.text.removeprefix("server "), it.is_decisive) for it in story[:-2]] == [
        ("2 becomes leader of term 1", False),
        ("4 has been added", True),
        ("2 becomes leader of term 2", False),
        ("2 becomes leader of term 3, and 35 further elections follow", True),
        ("2 becomes leader of term 39", True),
    ]


def test_a_lost_write_shows_although_every_log_is_compacted_later(found):
    run = WorldNotes().write(1, "v0001").write(2, "v0002").state(2, commit=1, log="2:v0002")
    assert found(run.state(2, commit=2, log="2", first=2)) == [LOST]


def test_a_log_that_begins_after_a_snapshot_does_not_set_the_first_index(found):
    run = WorldNotes().state(1, log="").state(2, log="").restart(2)
    run.write(2, "v0001").write(2, "v0002").state(2, commit=2, log="1:v0001 1:v0002")
    run.write(2, "v0003").state(1, commit=3, log="1:v0003", first=3)
    assert found(run) == []


def test_a_read_shows_a_commit(tmp_path):
    run = WorldNotes().write(1, "v0001", is_acknowledged=False)
    run._operations.append(
        {"operation": "set", "client": "server 1", "key": "x", "value": "v0001", "invoked": 0}
    )
    assert run.read(1, "v0001").judged(tmp_path).reached["committed entries"] == 1


def test_a_stall_has_the_last_states(tmp_path):
    run = healthy().state(3, role="candidate", term=7)
    (stall,) = run.note("stall", key="behind", text="it lags", servers=[3]).judged(tmp_path).found
    assert [moment.text for moment in stall.moments] == [
        "server 1 is a leader in term 1 with commit index 1 and a log up to index 1",
        "server 3 is a candidate in term 7 with commit index 1 and a log up to index 1",
        "it lags",
    ]


@pytest.mark.parametrize("is_lost_by_disk", [False, True])
def test_a_voter_that_restarts_without_a_committed_entry_is_pointed_out(is_lost_by_disk, tmp_path):
    run = leading("1:v0001 1:v0002").state(2, log="1:v0001 1:v0002").state(1, commit=2)
    if is_lost_by_disk:  # the file's calls then say more
        run.note("loss", server=2, life=1, at=0, file="log", form="log")
    run.restart(2).state(2, log="1:v0001")
    run.state(3, term=2, role="leader", vote=3, log="1:v0001")
    (finding,) = run.judged(tmp_path).found
    remarks = [it.text for it in finding.moments if it.what == "changed-log"]
    remark = "server 2 comes back with no entry at index 2, where it had v0002 of term 1"
    assert remarks == ([] if is_lost_by_disk else [remark])


def test_a_log_that_a_restart_has_changed_is_pointed_out(tmp_path):
    run = leading("1:v0001 1:v0002").state(2, log="1:v0001 1:v0002").restart(2)
    (finding,) = run.state(2, log="1:v0001 1").judged(tmp_path).found
    assert [moment.text for moment in finding.moments] == [
        "server 2 comes back with an entry of term 1 at index 2, where it had v0002 of term 1",
        "servers 2 and 1 both have an entry of term 1 at index 2, but there one has no command "
        "and the other v0002",
    ]


def test_a_story_has_a_reply_before_the_crash_that_is_aimed_at_it(tmp_path):
    script = Script()
    script.vote(0, 1, term=1)
    voted = len(script.records)
    script.restart(1)
    script.vote(2, 1, term=1)
    script.records = [record | {"t": 1} for record in script.records]
    run = WorldNotes(script).item("kill", "server 1 is killed", line=voted)
    judged = run.judged(tmp_path)
    texts = [event.text for event in story_of(judged.found[0], judged.world.events)]
    assert [text.rpartition(": ")[2] for text in texts if "server 1 " in text] == [
        "it votes for 0",
        "server 1 is killed",
        "it votes for 2",
    ]


def test_a_story_has_an_acknowledgement_before_a_read_of_the_same_instant(tmp_path):
    run = WorldNotes().write(1, "v0001", is_acknowledged=False)
    run.note("acknowledged", t=5, server=1, key="x", value="v0001")
    run.event("answer", "server 1 acknowledges x=v0001", 1, t=5, value="v0001")
    run._operation("set", 1, value="v0001", result="OK")
    run.item("read", "a client reads x at server 2", t=5)._operation("get", 2, result=None, t=6)
    judged = run.read(1, "v0001").judged(tmp_path)
    story = story_of(judged.found[0], judged.world.events)
    assert [it.text for it in story if it.time == 5][:2] == [
        "server 1 acknowledges x=v0001",
        "a client reads x at server 2",
    ]


def test_a_story_of_a_panic_has_the_call_before_it(tmp_path):
    judged = healthy().read(2, "v0001").note("failure", server=2, kind="panic").judged(tmp_path)
    story = story_of(judged.found[0], judged.world.events)
    assert [it.text for it in story if it.kind == "evidence"] == ["a client reads x at server 2"]


def test_a_read_of_a_retried_write_is_told_from_a_stale_read(tmp_path):
    run = healthy().note("read", key="x").write(1, "v0002")
    run.apply(1, "2:v0002 3:v0001").read(1, "v0001")
    (wrong,) = run.judged(tmp_path).found
    assert wrong.signature.key == "repeated-write"
    assert wrong.moments[1].text == "server 1 commits v0001 a second time, after v0002"


def test_a_stale_read_is_not_blamed_on_a_concurrent_write(tmp_path):
    run = healthy().write(1, "v0002").write(1, "v0003").read(2, "v0001")
    *_, write, read = run._operations
    read["invoked"] = write["invoked"] - 1e-7
    (stale,) = run.judged(tmp_path).found
    assert "although v0002 is newer" in stale.summary


def test_a_deposed_leader_that_sends_entries_is_no_second_leader(found):
    script = led()
    script.vote(2, 1, term=2, last=(2, 1))
    script.offer(2, 1, term=2, prev=(2, 1))
    script.offer(0, 1, term=2, prev=(2, 1))
    assert "ElectionSafety" in " ".join(found(WorldNotes(script)))
    assert found(WorldNotes(script).state(2, term=2, role="leader")) == [
        "APPEND-LEADER/no-election"
    ]


STACK = """goroutine 7 [running]:
panic({0x1, 0x2})
\truntime/panic.go:8 +0x1
example.com/raft.(*Node).send.func1({0x1})
\texample.com/raft/node.go:%d +0x1
net/rpc.(*service).call(0x1)
\tnet/rpc/server.go:3 +0x1
"""


def test_a_panic_is_known_by_its_own_function_whatever_the_numbers(found, tmp_path):
    def panicking(number):
        fields = {"message": f"index out of range [{number}]", "stack": STACK % number}
        return WorldNotes().note("failure", server=2, kind="panic", **fields)

    key = "Totality/panic: index out of range [#] in send"
    assert found(panicking(3)) == found(panicking(14)) == [key]
    (crash,) = panicking(3).judged(tmp_path).found
    assert [frame.place for frame in crash.evidence.stack] == ["node.go:3"]


@pytest.mark.parametrize("kind", ["spin", "memory"])
def test_a_limit_has_a_stack_but_one_key(kind, tmp_path):
    run = WorldNotes().note("failure", server=2, kind=kind, message="9 MB", stack=STACK % 5)
    (failure,) = run.judged(tmp_path).found
    assert (failure.signature.key, failure.stack) == (kind, ("send",))


def test_a_stall_shows_a_goroutine_that_waits_for_a_lock(tmp_path):
    idle, blocked = (STACK.replace("running", why) for why in ("select", "sync.Mutex.Lock"))
    stacks = {"1": idle % 1, "3": f"{idle % 2}\n{blocked % 9}"}
    run = WorldNotes().note("stall", key="no-commit", text="nothing commits", stacks=stacks)
    (stall,) = run.judged(tmp_path).found
    assert (stall.rule, stall.server, stall.evidence.stack[0].place) == ("Progress", 3, "node.go:9")


def test_a_stall_names_a_goroutine_that_spins(tmp_path):
    blocked, spinning = (STACK.replace("running", why) for why in ("sync.Mutex.Lock", "preempted"))
    stacks = {"3": f"{blocked % 9}\n{spinning % 4}"}
    run = WorldNotes().note("stall", key="behind", text="it lags", stacks=stacks)
    (stall,) = run.judged(tmp_path).found
    assert stall.summary == "it lags; a goroutine of server 3 spins in send"
    assert [frame.place for frame in stall.evidence.stack] == ["node.go:4", "node.go:9"]


def test_a_loop_that_may_only_wait_is_no_finding(tmp_path):
    judged = healthy().note("failure", server=2, kind="unsure", stack=STACK % 5).judged(tmp_path)
    (reason,) = judged.reasons
    assert not judged.found
    assert "send (node.go:5)" in reason
    assert "runtime.Gosched()" in reason


@pytest.mark.parametrize(("has_led", "rules"), [(False, set()), (True, {"RESTART-TERM"})])
def test_a_candidate_may_ask_for_votes_while_it_stores_its_term(has_led, rules, found):
    script = led()
    script.restart(2, async_disk=True)
    script.append(0, 2, term=1, prev=(0, 0), entries=[1, 1])
    if has_led:
        script.vote(2, 1, term=2, last=(2, 1))
        script.offer(2, 1, term=2, prev=(2, 1))
    else:
        script.stand(2, 1, term=2, last=(2, 1))
    script.restart(2, async_disk=True)
    if not has_led:  # it goes on in term 1, and then wins term 2 with a longer log
        script.append(0, 2, term=1, prev=(2, 1), entries=[1])
        script.offer(0, 2, term=1, prev=(3, 1), entries=[], commit=3)
    script.vote(2, 1, term=2, last=(2 if has_led else 3, 1))
    script.offer(2, 1, term=2, prev=(2 if has_led else 3, 1))
    assert {key.partition("/")[0] for key in found(WorldNotes(script))} == rules


@pytest.mark.parametrize(("later", "rules"), [(0, []), (1, ["RESTART-TERM"])])
@pytest.mark.parametrize("shows", ["request", "refusal"])
def test_a_crash_loses_no_term_for_which_there_was_time(shows, later, rules, found):
    script = led()
    script.restart(2, async_disk=True)
    script.append(0, 2, term=1, prev=(0, 0), entries=[1, 1])
    before = len(script.records)
    if shows == "request":
        script.stand(2, 1, term=3, last=(2, 1))
    else:
        script.vote(1, 2, term=3, last=(2, 1), granted=False)
    script.restart(2, async_disk=True, stored_until=len(script.records) if later else before)
    script.stand(2, 1, term=2, last=(2, 1))
    assert [key.partition("/")[0] for key in found(WorldNotes(script))] == rules


def test_a_story_calls_no_sender_a_leader_unless_its_states_do(tmp_path):
    script = led()
    script.offer(2, 1, term=2)
    run = WorldNotes(script).state(0, term=1, role="leader").state(2, term=2, role="follower")
    judged = run.judged(tmp_path)
    texts = [event.text for event in judged.world.events]
    assert texts == ["server 0 becomes leader of term 1", "server 2 sends entries in term 2"]
    assert judged.reached["leaders"] == 1


def test_a_story_of_a_deposed_leader_has_its_election_and_no_old_vote(tmp_path):
    script = led()
    script.offer(0, 1, term=4, prev=(2, 1))
    run = WorldNotes(script).state(0, t=0, term=1, role="leader")
    for term in (2, 3):
        run.state(2, t=0, term=term, role="follower").state(2, t=0, vote=2, role="leader")
    judged = run.judged(tmp_path)
    story = story_of(judged.found[0], judged.world.events)
    assert [(event.kind, event.is_decisive) for event in story] == [
        *[("election", True)] * 3,
        ("violation", False),
    ]


def test_a_story_keeps_the_last_crash_of_a_server_at_fault(tmp_path):
    run = leading()
    run.item("kill", "server 1 is killed", servers=[1])
    run.item("power", "server 1 loses power", servers=[1]).event("restart", "server 1 restarts", 1)
    run.item("kill", "server 3 is killed", servers=[3])
    run.item("freeze", "server 1 stands still", servers=[1])
    judged = run.restart(1).state(1, term=2, role="leader", log="").judged(tmp_path)
    story = story_of(judged.found[0], judged.world.events)
    kept = [event.text for event in story if event.is_decisive and event.kind == "fault"]
    assert kept == ["server 1 loses power", "server 1 restarts"]


def test_a_story_does_not_list_every_failed_start(tmp_path):
    run = healthy().item("kill", "server 1 is killed", servers=[1])
    for _ in range(12):
        run.event("restart", "server 1 restarts", 1).event("exit", "server 1 ends: no log", 1)
    judged = run.note("failure", server=1, kind="start").judged(tmp_path)
    texts = [event.text for event in story_of(judged.found[0], judged.world.events)]
    assert (texts.count("server 1 is killed"), texts.count("server 1 ends: no log")) == (1, 1)


def early_commit():
    script = Script()
    script.vote(0, 1, term=1)
    script.offer(0, 1, term=1)
    script.offer(0, 1, term=1, prev=(0, 0), entries=[1], commit=1)
    return script


EARLY = "COMMIT-QUORUM/no-quorum/announce"


def test_messages_are_judged_only_as_far_as_they_are_understood(found, tmp_path):
    assert found(WorldNotes(early_commit())) == [EARLY]
    assert found(WorldNotes(early_commit()).item("remove", "server 2 is removed")) == []
    assert found(WorldNotes(early_commit()), replace(WORLD, doubted=doubted_rules([]))) == [EARLY]
    assert (
        found(WorldNotes(early_commit()), replace(WORLD, doubted=doubted_rules(["LogMatching"])))
        == []
    )
    odd = early_commit()
    odd.offer(2, 1, term=1)
    odd.send(0, 1, "AppendEntries", Term=1, PrevLogIndex=0, Entries=[])
    judged = WorldNotes(odd).judged(tmp_path)
    assert [it.rule for it in judged.found] == ["ElectionSafety"]  # which no other message excuses
    assert "not understood" in judged.world.wire_obstacle
    assert "messages" not in judged.world.checks


def second_vote(*, first_for):
    """Server 2 votes in term 1, hears from its leader, and then grants a late request."""
    script = Script(5)
    late = script.stand(3, 2, term=1)
    script.stand(2, 1, term=1) if first_for == 2 else script.vote(first_for, 2, 1)
    script.vote(0, 1, term=1)
    script.vote(0, 4, term=1)
    script.append(0, 2, term=1)
    script.reply(script.deliver(late), Term=1, VoteGranted=True)
    return WorldNotes(script)


def test_a_second_vote_is_found_beside_a_message_of_no_known_kind(tmp_path):
    run = second_vote(first_for=0)
    run.script.send(0, 1, "ReadQuorum", Term=1, Commit=0)
    judged = run.judged(tmp_path)
    assert [it.rule for it in judged.found] == ["VOTE-ONCE"]
    assert "no known kind" in judged.world.wire_obstacle


def test_a_built_in_deviation_is_allowed_unless_the_profile_is_strict(found, tmp_path):
    lenient, strict = (WORLD.with_profile(it) for it in (None, profile_named("strict")))
    judged = second_vote(first_for=2).judged(tmp_path, lenient)
    assert (judged.found, judged.world.deviations) == ([], {"loser-clears-its-vote"})
    assert found(second_vote(first_for=2), strict) == ["VOTE-ONCE/second-vote"]
    assert found(second_vote(first_for=0), lenient) == ["VOTE-ONCE/second-vote"]


@pytest.mark.parametrize(("holders", "rules"), [([0, 2], []), ([0], ["COMMIT-CURRENT-TERM"])])
def test_an_old_entry_may_be_committed_only_if_all_hold_it(holders, rules, found):
    script = led()
    script.vote(1, 2, term=2, last=(2, 1))
    for follower in holders:
        script.append(1, follower, term=2, prev=(0, 0), entries=[1, 1])
    script.offer(1, 0, term=2, prev=(2, 1), entries=[], commit=2)
    keys = found(WorldNotes(script), WORLD.with_profile(None))
    assert [key.partition("/")[0] for key in keys] == rules


def test_a_rule_that_a_profile_weakens_is_not_checked(found):
    harness = WORLD.with_profile(profile_named("deferred-commits"))
    assert "COMMIT-QUORUM" in harness.weakened
    assert found(WorldNotes(early_commit()), harness) == []


@pytest.mark.parametrize(
    ("second", "is_found"),
    [
        ("1:v0002 1:v0001 2:v0004", True),
        ("1:v0001 1:v0003 2:v0004", True),
        ("1:v0001 2:v0004", True),
        ("1:v0002 2:v0004", True),
        ("1:v0001", False),  # the run ends within the batch
        ("1:v0001,v0002 2:v0004", False),
    ],
)
def test_a_batch_has_the_same_commands_in_the_same_order(second, is_found, tmp_path):
    run = WorldNotes().apply(1, "1:v0001 1:v0002 2:v0004").apply(2, second)
    assert [it.rule for it in run.judged(tmp_path).found] == ["StateMachineSafety"] * is_found


def test_a_crash_may_split_a_batch(tmp_path):
    run = WorldNotes().apply(2, "1:v0001").restart(2).apply(2, "1:v0002 2:v0004")
    assert not run.apply(1, "1:v0001 1:v0002 2:v0004").judged(tmp_path).found


def test_a_bare_flag_shows_a_leader_unless_it_may_have_won_an_earlier_term(found):
    def two_leaders(term):
        run = WorldNotes().state(1, term=0, role="other").state(1, term=1, role="leader")
        for server in (2, 3):
            run.state(server, term=1, role="other").state(server, term=term, role="leader")
        return [it.partition("/")[0] for it in found(run)]

    assert (two_leaders(2), two_leaders(3)) == (["ElectionSafety"], [])


@pytest.mark.parametrize("is_set_up", [False, True])
def test_a_first_voter_may_lead_alone_while_the_cluster_is_set_up(is_set_up, tmp_path):
    script = Script()
    script.vote(0, 1, term=1, granted=False)
    script.append(0, 1, 1, (0, 0), [1, 1], commit=2)
    run = WorldNotes(script).note("set_up", line=len(script.records) * is_set_up)
    judged = run.judged(tmp_path)
    assert (not judged.found, "voters" in judged.world.warnings) == (is_set_up, is_set_up)


def test_a_leader_of_term_0_shows_by_its_first_entry(tmp_path):
    run = WorldNotes().state(1, term=0, role="leader", log="0").state(2, term=0, role="leader")
    assert "ElectionSafety" not in run.judged(tmp_path).world.checks
    judged = run.state(1, log="0 0:v0001").judged(tmp_path)
    assert (judged.found, "ElectionSafety" in judged.world.checks) == ([], True)


def test_a_sentinel_alone_is_no_state_to_judge(tmp_path):
    run = WorldNotes().state(1, term=0, role="follower", commit=0, log="0", first=0)
    assert not run.judged(tmp_path).world.checks


def test_a_story_has_the_last_snapshots_and_the_state_after_a_restart(tmp_path):
    run = healthy().state(2, log="1:v0002", first=2).state(2, log="1:v0003", first=3)
    run.restart(3).state(3, term=1, vote=1, log="1:v0001").state(3, term=2).apply(3, "2:restore")
    judged = run.note("failure", server=3, kind="panic").judged(tmp_path)
    story = story_of(judged.found[-1], judged.world.events)
    assert [it.text for it in story if it.kind == "state"] == [
        "server 2 compacts its log before index 3",
        "server 3 first reports term 1 and a log to index 1",
        "server 3 restores a snapshot up to index 2",
    ]
