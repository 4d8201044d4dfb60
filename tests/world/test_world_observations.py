"""The waits, recurring errors and files that explain a finding, on hand-made notes."""

import json

import pytest

from model_check.world.judges.failures import own_frames
from model_check.world.judges.file_calls import FileCall
from model_check.world.judges.file_histories import file_histories
from model_check.world.judges.interruptions import interruption
from model_check.world.judges.notes import LossNote
from model_check.world.judges.output import PrintedLine
from model_check.world.judges.recurring import errors_in, recurring_errors
from model_check.world.judges.story import StoryEvent
from model_check.world.judges.waits import stuck_threads
from model_check.world.sources import Moment, observed_finding


def stack(calls, goroutine=7):
    """Return the stack of calls such as ``call:3 send:9``, the innermost first."""
    frames = (it.split(":") for it in calls.split())
    lines = (f"main.{name}(...)\n\texample/raft.go:{line}\n" for name, line in frames)
    return f"goroutine {goroutine} [running]:\n{''.join(lines)}"


def waits(*each):
    """Return the notes of a run that ends at 10 s, given each wait's state, stack and seconds."""
    listed = [{"for": it[0], "stack": it[1], "lasted": it[2] * 10**9} for it in each]
    return [("waits", json.dumps({"t": 10_000, "server": 2, "waits": listed}))]


SENDER = "select", stack("call:3 send:9")
LISTENER = "IO wait", stack("accept:5")


def test_a_goroutine_is_stuck_if_it_has_waited_long_where_healthy_ones_do_not():
    stall = waits((*SENDER, 9), (*SENDER, 8), (*LISTENER, 10), ("sleep", stack("tick:1"), 1))
    healthy = [waits((*LISTENER, 0)), waits((*LISTENER, 0)), waits((*LISTENER, 0), (*SENDER, 0))]
    (stuck,) = stuck_threads(stall, 1000, healthy)
    assert str(stuck) == (
        "server 2: 2 goroutines since 1.000 s, in select at call (raft.go:3) < send (raft.go:9)"
    )
    assert stuck.clue.reason == "has been blocked at server 2 since 1.000 s"


def test_no_goroutine_is_stuck_without_a_healthy_run_to_compare_with():
    assert stuck_threads(waits((*LISTENER, 10)), 1000, []) == []


def test_a_thread_of_a_program_is_told_by_its_call_and_the_object_of_that():
    stall = waits(("flock on /data/lock", "", 9), ("read on a connection with server 3", "", 9))
    healthy = [waits(("read on a connection with server 1", "", 0))]
    found = [*map(str, stuck_threads(stall, 1000, healthy))]
    assert found == ["server 2: 1 thread since 1.000 s, in flock on /data/lock"]


def reply(time):
    fields = {"server": 1, "sender": 2, "method": "Append", "error": f"no entry {time}"}
    return "failed_request", json.dumps({"t": time, **fields})


def failed_call(time):
    fields = {"server": "1", "kind": "failed", "file": "openat on snap", "detail": "no such file"}
    return "file_call", json.dumps({"t": time, **fields})


LATE = 2000, 7000, 8000, 9000


@pytest.mark.parametrize(
    ("errors", "words"),
    [
        ([*errors_in(map(reply, LATE))], "answers Append of server 2 with: no entry 9000"),
        ([*errors_in(map(failed_call, LATE))], "fails in openat on snap: no such file"),
        ([*errors_in((), (PrintedLine(it, 1, "error: gap") for it in LATE))], "prints: error: gap"),
    ],
)
def test_an_error_that_keeps_coming_back_is_told_unless_healthy_clusters_have_it(errors, words):
    assert recurring_errors(errors, 1000, 10_000, [[]]) == [f"since 2.000 s, server 1 {words}"]
    assert recurring_errors(errors, 1000, 10_000, [errors[:1]]) == []
    assert recurring_errors(errors, 1000, 20_000, [[]]) == []


def test_a_recurring_complaint_precedes_an_older_remark():
    remarks = [PrintedLine(it - 1, 1, "campaigning") for it in LATE]
    first, second = recurring_errors(errors_in(map(reply, LATE), remarks), 1000, 10_000, [])
    assert "no entry" in first
    assert "campaigning" in second


def call(time, kind, file, calls="", detail="", goroutine=7):
    text = stack(f"{calls} serve:1", goroutine) if calls else ""
    return FileCall(t=time, server=1, kind=kind, file=file, detail=detail, stack=text)


INSTALLATION = [
    call(1, "write", "/d/votes", "put:1 follow:2 handle:3"),
    call(1.001, "remove", "/d/log-1", "reset:4 install:20 handle:9"),
    call(1.002, "sync", "/d", "reset:5 install:20 handle:9"),
    call(1.5, "synced", "/d", "reset:5 install:20 handle:9"),
    call(2, "create", "/d/log-5", "reset:6 install:20 handle:9"),
    call(2.001, "create", "/d/draft", "save:7 install:21 handle:9"),
    call(2.002, "write", "/d/cursor", "note:1", goroutine=8),
    call(2.003, "move", "/d/snap-5", "save:8 install:21 handle:9", detail="/d/draft"),
    call(2.003, "rename", "/d/snap-5", "save:8 install:21 handle:9"),
    call(9, "write", "/d/log-5", "put:1 append:30"),
]


@pytest.mark.parametrize("crash", [1.2, 2, 2.001])
def test_the_function_that_orders_the_changes_of_two_files_is_interrupted(crash):
    clue, end = interruption(INSTALLATION, 1, crash)
    assert own_frames(clue.stack)[0].function == "install"
    assert clue.reason.endswith(" and snap-5")
    assert end == 2.003


@pytest.mark.parametrize(("server", "crash"), [(1, 0.5), (1, 3), (2, 2)])
def test_a_crash_between_two_operations_interrupts_none(server, crash):
    assert interruption(INSTALLATION, server, crash) is None


WRITES = [
    call(1000, "write", "/d/log"),
    call(1001, "synced", "/d/log"),
    call(2000, "values", "/d/log", detail="v0002 v0003 "),
    call(2000, "write", "/d/log"),
    call(2500, "write", "/d/vote"),
    call(4000, "synced", "/d/log"),
]
CRASH = StoryEvent(3000, "fault", "server 1 loses power", crashed=1)


def histories(summary, losses=()):
    finding = observed_finding("ClientAnswers", "", Moment(5000, 0, 1, summary))
    return [*file_histories(WRITES, finding, losses, [CRASH])]


def test_the_file_that_held_a_lost_value_is_told_up_to_the_crash():
    assert histories("v0003 is lost") == [
        "server 1, log: last sync at 1.001 s, gets v0003 at 2.000 s, last write at 2.000 s, "
        "crash at 3.000 s"
    ]
    assert histories("v0004 is lost") == []


def test_a_file_is_involved_by_a_needed_loss_or_by_its_name():
    loss = LossNote(t=3000, server=1, at=0, file="vote", form="vote")
    words = "server 1, vote: last write at 2.500 s, never synced"
    assert histories("two votes", [loss]) == [f"{words}, crash at 3.000 s"]
    assert histories("cannot read /d/vote.") == [words]


def test_a_missing_file_counts_only_where_the_state_is_kept_or_if_the_finding_names_it():
    def call(kind, file, detail="no such file or directory"):
        fields = {"t": 1, "server": "1", "kind": kind, "file": file, "detail": detail}
        return "file_call", json.dumps(fields)

    searches = [
        call("failed", "stat on /usr/lib/python3/importlib/__init__.so"),
        call("failed", "openat on /usr/lib/debug/.build-id/4f/12.debug"),
        call("failed", "readlink on /project/server", "invalid argument"),
    ]
    telling = [
        call("failed", "openat on /raft-ref/data/wal/7"),
        call("failed", "unlink on /var/lib/store/lock"),
        call("failed", "openat on /project/peers.toml"),
        call("failed", "openat on /project/log", "permission denied"),
    ]
    noted = [call("synced", "/var/lib/store/log"), *searches, *telling]
    found = errors_in(noted, named="cannot read conf/peers.toml")
    assert [it.text.split()[4] for it in found] == [
        f"{json.loads(text)['file'].split()[2]}:" for _, text in telling
    ]
