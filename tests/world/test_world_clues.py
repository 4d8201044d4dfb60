"""The clues of a run with goroutines, and the known bugs of a dependency, on hand-made notes."""

import json

import pytest

from model_check.building.assertions import failing_functions
from model_check.world.judges.dependency_bugs import dependency_bug_of, with_dependency_bug
from model_check.world.judges.failures import failure_findings, own_frames
from model_check.world.judges.file_calls import DISK_CONDITIONS, file_clues, last_changes
from model_check.world.judges.notes import FailureNote, StallNote
from model_check.world.sources import Moment, observed_finding

FINDING = observed_finding("RESTART-LOG", "", Moment(time=100, line=0, server=1, text=""))
LOST = {"file": "log", "bytes": 9}
REMOVAL = {"file": "a", "change": "remove"}
WROTE = "wrote the 9 bytes of log that were lost"


def noted(calls, event):
    for time, words in enumerate(calls.split(", ")):
        kind, file, earlier, *_ = *words.split(), "", ""
        fields = {"kind": kind, "file": file, "detail": earlier, "stack": str(time)}
        yield "file_call", json.dumps({"t": time, "server": "1", **fields})
    if "error" in event:
        yield "event", json.dumps({"t": 50, "server": 1, "text": "it fails", "what": event})
    else:
        yield "loss", json.dumps({"t": 50, "server": 1, "at": 0, "form": "", **event})


@pytest.mark.parametrize(
    ("calls", "event", "clues"),
    [
        ("write /d/log, sync /d/log, write /d/log, write /d/log", LOST, [("2", WROTE)]),
        ("write /d/log, close /d/log", LOST, [("1", "closed log without a sync"), ("0", WROTE)]),
        ("write /d/new, move /d/log /d/new, sync /d", LOST, [("0", WROTE)]),
        (
            "write /d/a.tmp/log, move /d/a /d/a.tmp",
            LOST | {"file": "a/log"},
            [("0", WROTE.replace("log", "a/log"))],
        ),
        ("write /d/log, sync /d/log", LOST, []),
        ("write /d/catalog", LOST, []),
        ("remove /d/a, sync /d", REMOVAL, []),
        (
            "remove /d/a, sync /e",
            REMOVAL,
            [("0", "removed a without a sync of its directory")],
        ),
        (
            "error",
            {"error": "EIO from a sync of log"},
            [("0", "got EIO from a sync of log")],
        ),
    ],
)
def test_a_call_is_named_if_no_sync_has_begun_after_it(calls, event, clues):
    notes = [*noted(calls, event)]
    assert [it[:2] for it in file_clues(notes, FINDING, DISK_CONDITIONS, set())] == clues
    assert file_clues(notes, FINDING, set(), set()) == []
    assert file_clues(notes, FINDING, {"lost write"}, {"another"}) == []


@pytest.mark.parametrize(("stops_at", "number"), [(51, 0), (70, 1), (100, 1)])
def test_an_error_for_which_its_server_stops_at_once_is_handled(stops_at, number):
    stop = {"t": stops_at, "server": 1, "text": "", "what": {"kind": "stop"}}
    call, error = noted("error", {"error": "EIO"})
    notes = [(call[0], call[1].replace('"t": 0', '"t": 50')), error, ("event", json.dumps(stop))]
    assert len(file_clues(notes, FINDING, DISK_CONDITIONS, set())) == number


@pytest.mark.parametrize(
    ("error", "clue"),
    [("gap before /d/b", ("1", "closed b")), ("gap", ("2", "removed a"))],
)
def test_a_failed_start_points_to_the_last_change_before_the_crash(error, clue):
    *calls, _ = noted("write /d/a, close /d/b, remove /d/a, write /d/b, close /d/b", LOST)
    life = [
        ("event", json.dumps({"t": time, "server": 1, "text": "", "what": {"kind": kind}}))
        for time, kind in [(3.5, "restart"), (5, "exit")]
    ]
    finding = observed_finding("Totality", "", Moment(time=100, line=0, server=1, text=error))
    (found,) = last_changes([*calls, *life], finding)
    assert found[:2] == (clue[0], f"{clue[1]} before the crash")


def frames(*names):
    return "".join(f"\nmain.{name}(...)\n\texample/raft.go:1" for name in names)


WAITER = f"goroutine 1 [sync.Mutex.Lock]:{frames('tick')}"
LOCKS = f"lock a by 2:{frames('(*Node).lock', 'vote')}\n\nlock a by 1:{frames('tick')}"


@pytest.mark.parametrize(
    ("holder", "function", "reason"),
    [
        (f"[chan send]:{frames('notify', 'vote')}", "notify", "holds the lock that a goroutine"),
        (f"[select]:{frames('call', 'vote')}", "vote", "holds the lock that a goroutine"),
        (f"[IO wait]:{frames('serve')}", "vote", "returned without releasing the lock"),
    ],
)
def test_the_holder_of_a_lock_comes_first(holder, function, reason):
    dump = f"{WAITER}\n\ngoroutine 2 {holder}\n\n{LOCKS}"
    (finding,) = failure_findings([StallNote(key="behind", text="", stacks={"1": dump})])
    assert own_frames(finding.evidence.clues[0].stack)[0].function == function
    assert finding.evidence.clues[0].reason.startswith(reason)


def test_a_holder_that_only_waits_for_its_disk_is_not_named():
    sync = "time.Sleep(1)\n\ttime/sleep.go:1\nraftref/goroutines/disk.wait(1)\n\traftref/a.go:1"
    dump = f"{WAITER}\n\ngoroutine 2 [sleep]:\n{sync}{frames('vote')}\n\n{LOCKS}"
    (finding,) = failure_findings([StallNote(key="behind", text="", stacks={"1": dump})])
    assert finding.evidence.clues == []


def test_an_error_of_the_start_function_has_no_stack_and_keeps_its_key():
    note = FailureNote(server=1, kind="start", message="a gap", stack=frames("main"))
    (finding,) = failure_findings([note])
    assert (finding.evidence.stack, finding.signature.key) == ([], "start: a gap in main")


def test_only_functions_that_do_nothing_but_fail_are_skipped():
    source = """package raft
func sure(ok bool) {
	if !ok {
		panic("bug")
	}
}
func recoverErr(value any) error { return convert(value) }
func checkQuorum() { step() }
func recoverLog() { read() }
func persist() {
	err := write()
	if err != nil {
		log.Fatal(err)
	}
}
"""
    assert failing_functions("raft.go", source) == {"sure", "recoverErr"}


LOOP = "previous log term mis-match: ours=2 remote=4", "snapshot: creating new snapshot: path=a"
NAMED = "known bug conflicting-snapshot of github.com/hashicorp/raft v1.7."


@pytest.mark.parametrize(
    ("version", "server", "lines", "names"),
    [
        ("v1.7.2", 3, LOOP * 3, [f"{NAMED}2"]),
        ("v1.7.0", 3, LOOP * 3, [f"unconfirmed, but like {NAMED}0"]),
        ("v1.7.2\n=>\t../fork\t(devel)", 3, LOOP * 3, []),
        ("v1.7.2", 2, LOOP * 3, []),
        ("v1.7.2", 3, LOOP, []),
        ("v1.7.2", 3, [*LOOP * 3, *["the application is stuck"] * 30], []),
        ("v1.7.2", 3, [*LOOP, 'failed to restore snapshot: error="bad JSON"'] * 9, []),
    ],
    ids=["tested", "untested", "fork", "another server", "once", "over", "own restore"],
)
def test_a_stall_has_a_name_only_with_the_signs_of_a_bug(tmp_path, version, server, lines, names):
    (program := tmp_path / "adapter").write_text(f"\ndep\tgithub.com/hashicorp/raft\t{version}\t\n")
    (output := tmp_path / "out").write_text("".join(f"[1 ms server {server}] {x}\n" for x in lines))
    stall = observed_finding("Progress", "behind", Moment(time=1, line=0, server=3, text=""))
    found = with_dependency_bug(stall, output, program).signature
    assert [*map(str, dependency_bug_of(found, program))] == names
    assert stall.signature.covers(found)
