"""``conform`` and its replay for a user's own Raft with goroutines, on given runs."""

import errno
import json
import shlex
import signal
from dataclasses import replace
from itertools import islice, product
from pathlib import Path
from pkgutil import resolve_name
from xml.etree import ElementTree

import jsonschema
import pytest

from model_check.building.target import CommandTarget
from model_check.cli.main import run
from model_check.cli.options.library import LibraryOptions
from model_check.findings import baseline_file
from model_check.findings.signature import Signature
from model_check.output.files import writer
from model_check.support.deadline import Deadline
from model_check.world import runs, search
from model_check.world.examples.saved import read_saved
from model_check.world.examples.shorten import with_shorter_example
from model_check.world.harness import Harness
from model_check.world.judges.notes import RunSchedule
from model_check.world.judges.run import WorldRun
from model_check.world.runs import HarnessRun
from model_check.world.sources import RunFinding
from model_check.world.tally import SimilarViolations
from spec import formats
from tests.support.answers import flat, replay_in
from tests.support.fake_ray import ray  # noqa: F401
from tests.support.page import Page
from tests.support.recorded_programs import GivenRun, recorded_program
from tests.support.untested import UNTESTED
from tests.support.wire_scripts import Script, led
from tests.support.world_runs import WorldNotes, healthy

# ruff: noqa: F811 - the fixture `ray`

pytestmark = pytest.mark.expensive
# The prepared runs have a single leader.
CONFORM = f"conform --workers 1 --depth quick --save-schedule found/ {UNTESTED}"
SEEDS = [*islice(search.seeds_from(9), 3)]


@pytest.fixture(autouse=True)
def world(tmp_path, monkeypatch):
    """Sets the runs of the search, and those of all other seeds."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setitem(search.WORLD_RUNS, "quick", len(SEEDS))
    monkeypatch.setattr("model_check.world.examples.keeping.SHORTENING_RUNS", (0,))
    monkeypatch.setattr("model_check.world.replay.VARIATIONS", 2)
    Path("raft-ref.toml").write_text('[conform]\nadapter = "./adapter"\nseed = 9\n')
    program = tmp_path / "world" / "program"
    target = CommandTarget.of((str(program), "--", "adapter"))
    target = replace(target, has_threads=True, runs_in_world=True, arguments=(), title="example")
    monkeypatch.setattr(LibraryOptions, "target", target)

    def set_runs(*first, other=None):
        given = {"other": other or healthy().given(), **dict(zip(SEEDS, first, strict=False))}
        damaged = forgetting().state(2, term=2, role="leader").given()
        return recorded_program(
            program.parent, {"amnesia": damaged, "second-vote": damaged, **given}
        )

    set_runs()
    return set_runs


@pytest.fixture
def report(capsys):
    def on(code, words=CONFORM):
        assert run(shlex.split(f"{words} --json -")) == code
        found = json.loads(capsys.readouterr().out)
        jsonschema.Draft202012Validator(formats.schema("conform_report")).validate(found)
        return found

    return on


def forgetting(kind="power", leader_log=""):
    """Server 1 loses v0001 in a crash, and then leads."""
    return healthy().restart(1, kind).state(1, term=2, role="leader", log=leader_log)


def two_votes():
    script = led()
    script.vote(2, 1, term=1)
    return script


def test_a_pass_names_its_judges_and_what_was_left_out(world, answer, report):
    fault = {"what": "restarts", "why": "no file is written"}
    world(other=healthy().given(left_out=[fault | {"advice": {"key": "set-spares"}}]))
    fault["how"] = "set Config.Spares"
    text = flat(answer(0, CONFORM))
    assert "clients (reads, acknowledged writes); states (Figure 3, applied entries)" in text
    assert "not judged messages (only those of net/rpc" in text
    assert "restarts (no file is written; set Config.Spares)" in text
    scope = report(0)["scope"]
    assert "only those of net/rpc" in scope["checks_left_out"][0]["why"]
    assert (scope["faults_left_out"][0], scope["repeated"], scope["differences"]) == (fault, 1, [])
    assert "disk faults (see Config.DiskFaults)" in text


def test_a_pass_names_the_disk_faults_that_are_off_or_have_hit_nothing(world, report):
    run = healthy().note("condition", name="write error")
    world(other=run.given(disk_faults=["write_errors", "read_errors", "reordered_writes"]))
    left_out = [(it["what"], it["why"]) for it in report(0)["scope"]["faults_left_out"]]
    assert left_out == [
        ("sync errors, damage", ""),
        ("read errors", "no run shows one"),
    ]


@pytest.mark.parametrize(
    ("notes", "reason"),
    [
        (WorldNotes(), "no check applies"),
        (WorldNotes().state(1, term=1, role="leader"), "no run shows a committed command"),
    ],
)
def test_runs_that_show_nothing_are_inconclusive(notes, reason, world, answer):
    world(other=notes.given())
    assert answer(4, CONFORM).startswith(f"inconclusive: {reason}")
    assert reason in flat(answer(4, "adapter test"))


@pytest.mark.parametrize("command", [CONFORM, "adapter test"])
def test_an_interrupt_blames_neither_the_budget_nor_the_adapter(command, answer, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("model_check.world.batch.Batch._take", interrupt)
    text = flat(answer(4, command))
    assert text.startswith("inconclusive: stopped by")
    assert "run it again, and let it finish" in text


@pytest.mark.parametrize(
    "place",
    [
        "world.batch.Batch.new_groups",
        "world.search.shorten_examples",
        "world.examples.keeping.played",
        "world.examples.keeping.saved_text",
        "conform.measurement.Measurement.finish",
        "cli.sinks.Sinks.write",
    ],
)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupt_after_a_finding_reports_it(place, number, world, answer, monkeypatch):
    work = resolve_name(f"model_check.{place}")

    def interrupted(*arguments, **options):
        try:
            signal.raise_signal(number)
        finally:  # as from a wrapper that passes on the terminal's signal
            signal.raise_signal(number)
        return work(*arguments, **options)

    world(forgetting().given())
    with monkeypatch.context() as patches:
        patches.setattr(f"model_check.{place}", interrupted)
        text = answer(1, CONFORM)
    assert text.startswith("violated")
    assert run(replay_in(text)) == 1


def test_actors_find_what_one_process_finds(world, report, ray):
    def found(words):
        (cause,) = report(1, words)["causes"]
        return cause["summary"], cause["runs"], Path(cause["saved_run"]).read_text()

    world(healthy().given(), forgetting().given())
    assert found(f"{CONFORM} --engine ray") == found(CONFORM)
    assert len(ray.calls) == len(SEEDS)


def test_a_worker_that_stays_lost_loses_no_earlier_finding(world, answer, ray):
    world(forgetting().given())
    ray.is_lost = lambda _: len(ray.calls) > 1
    text = flat(answer(1, f"{CONFORM} --engine ray"))
    assert text.startswith("violated")
    assert "the loss of a worker" in text
    world()
    assert "the loss of a worker" in flat(answer(4, f"{CONFORM} --engine ray"))


def test_a_node_with_another_build_is_refused(world, capsys, ray):
    program = world()
    ray.is_lost = lambda _: not program.write_text(f"{program.read_text()}\n")
    assert run(shlex.split(f"{CONFORM} --engine ray")) == 2
    assert f"has another {program}" in flat(capsys.readouterr().err)


def test_saved_runs_replace_no_file_of_the_user(world, report):
    world(forgetting().given())
    report(1)
    files = [*Path("found").iterdir()]
    recording = next(path for path in files if path.name.endswith(".wire.ndjson"))
    for mine in ([recording], files):
        for path in mine:
            path.write_text("mine")
        saved = report(1)["causes"][0]["saved_run"]
        assert {path.read_text() for path in mine} == {"mine"}
        report(1, f"conform replay {saved}")


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        ("", ""),
        ("--save-schedule found/", "cannot write found: No space"),
        ("--save-schedule run.json", "cannot write run.json: No space"),
        ("--baseline known.toml --update-baseline", "cannot write known.toml: No space"),
    ],
)
def test_a_full_disk_keeps_the_verdict_and_a_run(options, complaint, world, capsys, monkeypatch):
    def fail_unless_temporary(directory, data, drafted=writer.drafted):
        if data and not directory.name.startswith("raft-ref-findings-"):
            raise OSError(errno.ENOSPC, "No space left on device")
        return drafted(directory, data)

    world(forgetting().given())
    for module in (writer, baseline_file):
        monkeypatch.setattr(module, "drafted", fail_unless_temporary)
    assert run(shlex.split(f"conform --workers 1 --depth quick {options}")) == 1
    out, err = capsys.readouterr()
    assert out.startswith("violated")
    assert complaint in err
    assert run(replay_in(out)) == 1


def test_a_project_may_ask_for_a_share_of_the_quick_runs(report, monkeypatch):
    monkeypatch.setattr(LibraryOptions, "target", replace(LibraryOptions.target, quick_share=0.5))
    assert report(0)["runs"] == 2


def test_a_pass_names_its_share_of_the_random_runs(world, answer, monkeypatch):
    world(other=healthy().given(scenes={"steady-load": [0]}))
    assert "limits random runs" in flat(answer(0, CONFORM))
    monkeypatch.setattr(LibraryOptions, "target", replace(LibraryOptions.target, quick_share=0.5))
    assert "only 67% of the usual random runs" in flat(answer(0, CONFORM))


@pytest.mark.parametrize(
    ("goals", "code", "runs", "words"),
    [
        (["rivals", "figure-8"], 0, 5, "scenes 2 of 2 have reached their goals"),
        (["rivals"], 0, 5, "not reached a leader that passes on entries of an earlier term"),
        (["figure-8"], 4, 17, "in a term, so ElectionSafety was not tested"),
    ],
)
def test_a_scene_counts_only_if_a_run_shows_its_goal(world, answer, goals, code, runs, words):
    notes = healthy().state(2, term=2, role="leader")
    world(other=notes.given(scenes={"rivals": [0], "figure-8": [0]}, goals=goals))
    text = flat(answer(code, "conform --workers 1 --depth quick"))
    assert words in text
    assert f"{runs} of {runs} runs" in text


def test_a_pass_says_how_large_its_runs_were(world, answer):
    small, large = (
        healthy().given(scenes={"steady-load": [0]}, sizes={"writes": writes, "missed": missed})
        for writes, missed in [(9, 7), (2300, 5)]
    )
    world(large, other=small)
    assert "largest 2,300 writes in a run, 7 during an outage" in flat(answer(0, CONFORM))


def test_leaders_are_not_counted_if_nothing_shows_them(world, answer):
    world(other=WorldNotes().write(1, "v0001").read(1, "v0001").given())
    assert "--allow-untested applying " in flat(answer(4, CONFORM))
    text = flat(answer(0, f"{CONFORM} --allow-untested applying"))
    assert "in virtual time, 3 committed entries" in text


def test_a_pass_says_if_no_run_has_shown_a_snapshot(world, answer):
    assert "snapshots (no run shows one; call Restore" in flat(answer(0, CONFORM))
    world(healthy().apply(2, "restore").given())
    assert "snapshots" not in flat(answer(0, CONFORM))


def test_a_pass_shows_the_warnings_of_its_runs(world, answer):
    world(other=healthy().given(warnings={"exit": "a server exits: no peer"}))
    assert "warning in 3 runs, a server exits: no peer" in flat(answer(0, CONFORM))


def at_limit():
    run = healthy()
    run.notes.append(("cut", "it has reached the limit on work"))
    return run.given(work=200_000)


def test_a_run_that_ends_at_a_limit_is_saved_and_replays(world, answer):
    world(at_limit())
    printed = flat(answer(4, f"{CONFORM} --json report.json"))
    assert "3 of 3 runs" in printed
    assert "at a limit raft-ref conform replay found/limit-1.json" in printed
    assert json.loads(Path("report.json").read_text())["unfinished_runs"] == ["found/limit-1.json"]
    assert json.loads(Path("found/limit-1.json").read_text())["items"]
    assert "limit on work" in answer(4, "conform replay found/limit-1.json")
    world()
    assert "no longer ends at a limit" in answer(0, "conform replay found/limit-1.json")


def test_a_run_that_is_stopped_from_outside_is_saved_by_its_seed(world, answer, monkeypatch):
    real = runs.run_once

    def stopping(program, spec, *others):
        ended = real(program, spec, *others)
        is_stopped = spec.seed == SEEDS[1]
        return replace(ended, stopped_by="it has not ended", notes={}) if is_stopped else ended

    with monkeypatch.context() as patch:
        patch.setattr(runs, "run_once", stopping)
        answer(4, f"conform --workers 1 --depth quick --save-schedule run.json {UNTESTED}")
    saved = read_saved(Path("run.json"))
    assert (saved.seed, saved.schedule) == (SEEDS[1], None)
    answer(0, "conform replay run.json")


@pytest.mark.parametrize(
    "first", [at_limit(), healthy().note("failure", server=2, kind="unsure").given()]
)
def test_a_run_that_ends_at_a_limit_does_not_end_the_check(world, answer, first):
    world(first, first, forgetting().given())
    assert "at a limit" in answer(1, CONFORM)


def test_a_call_that_the_supervisor_cannot_serve_soon_ends_the_check(world, answer):
    world(other=healthy().note("failure", server=2, kind="unsupported", message="no").given())
    assert "1 of the runs cannot be judged" in flat(answer(4, CONFORM))


def test_a_scene_that_is_not_reached_has_its_reason(world, answer):
    missed = {"scenes": {"figure-8": [0], "blackout": [0]}, "missed": "no server has stood"}
    world(other=healthy().given(**missed))
    printed = flat(answer(0, CONFORM))
    assert "an earlier term, and is deposed (no server has stood)" in printed
    printed = flat(answer(4, "conform --workers 1 --depth quick"))
    assert "just after a commit (no server has stood)" in printed


def test_no_advice_asks_for_a_read_that_the_adapter_has(world, answer):
    leader = WorldNotes().state(1, term=1, role="leader")
    world(other=leader.given(has=["write", "read", "state"]))
    printed = flat(answer(4, CONFORM))
    assert "acknowledged writes (no run has both written and read)" in printed
    assert "Read" not in printed
    assert "Write" not in printed


def test_the_adapter_is_tested_without_faults(answer):
    assert answer(0, "adapter test").startswith("passed: the adapter runs the Raft")


@pytest.mark.parametrize(
    ("given", "error"),
    [
        (
            GivenRun(Script(0), [("refused", {"problem": "main.go:7 opens\na real socket"})]),
            "a real socket",
        ),
        (GivenRun(Script(0), [], "fatal error: out of memory"), "check the free memory"),
    ],
)
def test_a_fault_of_the_setup_is_an_error_and_no_finding(given, error, world, capsys):
    world(other=given)
    assert run(shlex.split(CONFORM)) == 2
    assert error in flat(capsys.readouterr().err)


def test_a_panic_of_the_world_is_an_internal_error_whatever_a_server_has_printed(world):
    printed = (
        "[1.000 ms server 1] out of memory\npanic: invalid argument to IntN\n\tworld/aims.go:7"
    )
    world(other=GivenRun(Script(0), [], printed))
    with pytest.raises(RuntimeError, match=r"code 0:\npanic: invalid .*\n\tworld/aims\.go:7$"):
        run(shlex.split(CONFORM))


def test_a_run_that_does_not_repeat_is_reported(world, answer, report):
    program = world()
    note = r'''printf 'event\t{"t":5,"text":"pid %s"}\n' $$ >> "$RAFT_REF_LAB_NOTES"'''
    program.write_text(f"{program.read_text()}{note}\n")
    assert "1 of 1 runs that were made twice differ" in flat(answer(0, CONFORM))
    (difference,) = report(0)["scope"]["differences"]
    assert (difference["seed"], difference["time"]) == (9, 5)
    assert "pid" in difference["first"]


def test_a_finding_is_a_story_in_every_output(world, answer, report):
    world(healthy().given(), forgetting().given("a line of the server\n"))
    text = answer(1, f"{CONFORM} --junit junit.xml --html page.html")
    assert text.startswith("violated: a run loses a committed entry (LeaderCompleteness)")
    story = "becomes leader of term 1", "writes x=v0001", "commits v0001", "crashes", "^ violates"
    assert sorted(story, key=text.index) == [*story]
    assert "crashes" in ElementTree.parse("junit.xml").find(".//failure").text  # noqa: S314
    assert "raft-ref conform replay 01-LeaderCompleteness.json" in Path("page.html").read_text()
    (cause,) = report(1)["causes"]
    assert cause["replay"][1:] == replay_in(text) == ["conform", "replay", cause["saved_run"]]
    assert Path(cause["output"]).read_text() == "a line of the server\n"


def test_the_headline_of_a_lost_write_is_the_first_clause_of_its_finding(world, answer, report):
    world(WorldNotes().write(1, "v0001").write(1, "v0002").apply(2, "v0002").given())
    (cause,) = report(1)["causes"]
    assert cause["key"] == "lost-write"
    harm = cause["summary"].partition(":")[0]
    assert answer(1, CONFORM).startswith(f"violated: {harm} (ClientAnswers)\n")


def test_a_story_has_the_rare_warnings_of_the_servers_and_its_page_all_lines(world, answer):
    lines = [
        *((time, f"[WRN] slow write {time}") for time in range(1, 5)),
        (5, "[INF] applied entry 1"),
        (6, "[ERR] dial tcp: connection refused"),
        (7, "2027/01/04 12:00:00.007000 [WRN] Snapshot corrupt"),
        (15, "level=error msg=orphaned by an exception: not connected"),
        (16, "[WRN] no <b>peers</b>"),
        (900, "[ERR] too late to matter"),
    ]
    world(forgetting().given("".join(f"[{at}.000 ms server 2] {it}\n" for at, it in lines)))
    text = answer(1, f"{CONFORM} --html page.html")
    story = "2 prints: [WRN] Snapshot", "1 crashes", "orphaned", "no <b>peers", "^ violates"
    assert sorted(story, key=text.index) == [*story]
    assert text.count("prints:") == 3
    page = Page(Path("page.html"))
    assert [page.text.count(it[-12:]) for _, it in lines] == [1] * 9 + [0]
    assert page.text.count("server 1 crashes") == 1


def test_a_story_lacks_the_warnings_that_a_passing_run_has_too(world, answer):
    usual, rare = "[1.000 ms server 2] [WRN] no TLS on port 1\n", "[2.000 ms server 2] [WRN] torn\n"
    passing = healthy().restart(2).given(usual.replace("port 1", "port 3"))
    world(healthy().given(), forgetting().given(usual + rare * 2), passing)
    text = answer(1, CONFORM)
    assert ("[WRN] torn" in text, "no TLS" in text) == (True, False)


def test_the_blocked_goroutines_of_a_stall_are_no_stack(world, answer):
    dump = "\n\n".join(
        f"goroutine {line} [sync.Mutex.Lock]:\nmain.{name}(...)\n\texample/raft.go:{line}"
        for line, name in enumerate(("tick", "vote"), start=1)
    )
    world(healthy().note("stall", key="behind", text="it lags", stacks={"1": dump}).given())
    assert "blocked in tick (raft.go:1), vote (raft.go:2)" in flat(answer(1, CONFORM))


@pytest.mark.parametrize("advice", [None, {"key": "allow-power-losses"}])
def test_an_unsynced_write_is_told_only_if_power_losses_are_on(advice, world, answer):
    notes = healthy().event("unsynced", "server 1 had not synced its last write to log", 1)
    notes.restart(1).state(1, term=2, role="leader", log="")
    world(notes.given(left_out=[{"what": "power losses", "advice": advice}]))
    assert ("had not synced" in answer(1, CONFORM)) == (not advice)


@pytest.mark.parametrize("sqlite", [False, True])
def test_a_loss_in_a_database_of_sqlite_names_the_settings(world, answer, sqlite):
    loss = {"file": "db-journal", "form": "db-journal", "change": "remove", "sqlite": sqlite}
    world(forgetting().note("loss", server=1, life=1, at=0, **loss).given())
    assert ("synchronous = EXTRA, or journal_mode = WAL" in flat(answer(1, CONFORM))) == sqlite


def test_a_long_story_of_a_double_vote_keeps_both_votes(world, answer):
    script = two_votes()
    script.records = [it | {"t": 1000 * (it not in led().records)} for it in script.records]
    notes = healthy(script)
    for number in range(30):
        server = number % 3 + 1
        notes.event("loss", f"server {server} loses byte {number} of log", server)
        notes.state(server, term=number + 2, role="leader").state(server, role="follower")
    for server, kind in product((1, 2), ("stop", "unsynced", "restart")):
        notes.event(kind, f"server {server}: {kind}", server)
    world(notes.given("".join(f"[50.000 ms server 2] [WRN] {it}\n" for it in "abc")))
    assert flat(answer(1, CONFORM)).count("it votes for") == 2


def test_the_number_of_faults_has_separators(world, answer):
    notes = healthy()
    for _ in range(400):
        notes.item("partition", "a partition cuts off server 3")
    world(other=notes.given())
    assert "1,200 faults" in flat(answer(0, CONFORM))


def test_a_replay_says_whether_it_still_fits(world, answer, capsys):
    world(forgetting().given("a line of the server\n"))
    replay = replay_in(answer(1, CONFORM))
    assert run([*replay, "--verbose"]) == 1
    assert capsys.readouterr().out.endswith("a line of the server\n")
    world(forgetting(leader_log="1:v0001").given())
    assert answer(0, "", *replay).startswith("passed: the run is the same up to")
    world(forgetting("kill", "1:v0001").given())
    assert answer(4, "", *replay).startswith("inconclusive: the saved run no longer fits")
    world(forgetting("kill", "1:v0001").given(), other=forgetting("kill").given())
    assert "with another timing" in flat(answer(1, "", *replay))


@pytest.mark.parametrize("content", ["timeout 1", '{"seed": 1}'])
def test_another_file_is_no_saved_run(content, capsys):
    Path("run.json").write_text(content)
    assert run(["conform", "replay", "run.json"]) == 2
    assert "this is no saved run" in flat(capsys.readouterr().err)


def test_the_signs_of_one_bug_are_one_cause_and_all_enter_the_baseline(world, report):
    diverging = healthy().restart(2, "power").apply(2, "1:v0002")
    panic = healthy().note("failure", server=1, kind="panic", message="nil map")
    world(diverging.given(), forgetting().given(), panic.given())
    causes = [(it["violates"], it["also"], it["runs"]) for it in report(1)["causes"]]
    assert causes == [("LeaderCompleteness", ["StateMachineSafety"], 2), ("Totality", [], 1)]
    report(0, f"{CONFORM} --baseline known.toml --update-baseline")
    assert len(report(0, f"{CONFORM} --baseline known.toml")["baseline"]) == 3


def test_a_crash_in_two_long_runs_does_not_make_them_one_cause(world, report):
    runs = healthy().restart(2, "power").apply(2, "1:v0002"), forgetting()
    for notes in runs * 8:
        notes.item("partition", "a partition cuts off server 3")
    world(*(notes.given() for notes in runs))
    assert len(report(1)["causes"]) == 2


def with_stale_read(notes):
    return notes.write(1, "v0002").read(2, "v0001")


def with_panic(notes):
    return notes.note("failure", server=1, kind="panic", message="nil map")


@pytest.mark.parametrize("with_harm", [with_stale_read, with_panic])
def test_a_violation_that_also_occurs_alone_is_no_consequence(with_harm, world, answer, report):
    script = two_votes()
    script.records = [record | {"t": 0} for record in script.records]
    both = with_harm(healthy(script)).given()
    world(both)
    assert "after it breaks VOTE-ONCE" in flat(answer(1, CONFORM))
    world(both, with_harm(healthy()).given())
    assert "after it breaks" not in flat(answer(1, CONFORM))
    assert [(it["runs"], it["also"]) for it in report(1)["causes"]] == [(1, []), (1, [])]


@pytest.mark.parametrize("workers", [1, 2])
def test_a_failed_check_does_not_wait_for_every_stall(workers, world, report):
    stalled = healthy().note("stall", key="no-commit", text="nothing commits")
    world(*[stalled.given(t=150_000, election_timeout_ms=500)] * 3)
    found = report(1, f"{CONFORM} --workers {workers}")
    assert (found["runs"], found["causes"][0]["runs"]) == (3, 1)  # hasty runs have other seeds


def test_a_failed_check_ends_if_its_hasty_runs_are_slow_too(world, report):
    world(other=forgetting().given(work=50_000))
    assert report(1)["runs"] == 2


def test_a_failed_check_ends_at_an_endless_loop(world, report):
    failure = {"server": 1, "life": 1, "kind": "spin", "message": "", "stack": "", "output": ""}
    world(healthy().note("failure", **failure).given())
    assert report(1)["runs"] == 1


def test_a_check_that_may_pass_waits_for_every_stall(world, report):
    stalled = healthy().note("stall", key="no-commit", text="nothing commits")
    world(*[stalled.given(t=150_000, election_timeout_ms=500)] * 3)
    assert report(0, f"{CONFORM} --baseline known.toml --update-baseline")["runs"] == 3
    assert report(0, f"{CONFORM} --baseline known.toml")["runs"] == 3


@pytest.mark.parametrize(("notes", "runs"), [(forgetting, 1), (healthy, 3)])
def test_a_failed_search_leaves_a_part_of_the_budget_for_its_examples(notes, runs, world, tmp_path):
    harness = Harness((str(world(notes().given())), "--", "adapter"), is_world=True)
    wanted = search.ThreadedSearch(
        harness=harness, unusual=frozenset(), runs=3, seed=9, may_end_early=True, keep=tmp_path
    )
    result = search.search_runs(wanted, Deadline(1000, started=0, clock=lambda: 600))
    assert (result.runs, result.inconclusive_reasons) == (runs, [])


def test_fail_on_tolerates_a_rule_but_not_its_consequence(world, answer):
    world(healthy(two_votes()).given())
    assert answer(1, CONFORM).startswith("violated: a run breaks VOTE-ONCE")
    assert answer(0, f"{CONFORM} --fail-on safety").startswith("passed: no finding is bad enough")
    world(healthy(two_votes()).state(2, t=900, term=1, role="leader").given())
    headline = "violated: a run elects two leaders in one term (ElectionSafety), after it breaks"
    assert answer(1, f"{CONFORM} --fail-on safety").startswith(headline)


def test_a_rule_that_seems_broken_without_faults_is_in_doubt(world, answer, report):
    world(other=healthy(two_votes()).given())
    text = flat(answer(4, CONFORM))
    assert "even without faults they seem to break VOTE-ONCE" in text
    assert "set Config.IgnoreMessages" in text
    world(other=healthy(two_votes()).given(ignores_messages=True))
    left_out = {it["what"]: it["why"] for it in report(0)["scope"]["checks_left_out"]}
    assert left_out["messages"] == "the adapter switches their check off"


def shortest_of(first, shows, most_runs=120):
    """The shortened schedule, and the number of runs, if ``shows`` tells which have the finding."""
    runs, signature = [], Signature("ElectionSafety")
    fields = {"judge": "harness", "line": 0, "summary": "", "evidence": None}
    finding = RunFinding(signature=signature, time=2500, **fields)

    def play(schedule):
        runs.append(schedule)
        fields = {"inconclusive_reason": "", "reached": {}, "files": {}, "unusual": frozenset()}
        world = WorldRun(checks=frozenset(), schedule=schedule._replace(patience=0))
        return HarnessRun(seed=0, findings=[finding] * shows(schedule), world=world, **fields)

    group = SimilarViolations(run=play(first), finding=finding, run_bits=1, needs=frozenset())
    shortest = with_shorter_example(group, play, most_runs)
    return shortest.run.world.schedule, len(runs) - 1


def test_shortening_keeps_just_the_items_that_the_finding_needs():
    kinds = ["write", "partition", "read", "kill"] * 10
    items = tuple({"at": (at + 1) * 10**8, "kind": kind} for at, kind in enumerate(kinds))
    first, needed = RunSchedule(5 * 10**9, items), (items[4], items[7], items[17])

    def has_needed(schedule):
        return all(item in schedule.items for item in needed)

    shortest, runs = shortest_of(first, has_needed)
    assert shortest == RunSchedule(items[17]["at"] + 10**6, needed)
    assert runs <= 30
    assert shortest_of(first, has_needed, most_runs=8)[1] <= 3 * 8


def test_a_stall_that_needs_a_short_patience_is_no_example():
    items = tuple({"at": at * 10**8, "kind": "kill"} for at in range(1, 5))

    def stalls(schedule):
        return bool(schedule.patience) or items[2] in schedule.items

    assert shortest_of(RunSchedule(10**9, items), stalls)[0].items == (items[2],)
