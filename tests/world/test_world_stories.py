"""A story has the crash that did the harm, the server's warning, and only the needed losses."""

from dataclasses import replace

import pytest

from model_check.conform.answer.threads.story import steps_of
from model_check.findings.signature import Signature
from model_check.output.text import key_steps
from model_check.world.examples.shorten import with_needed_losses, with_shorter_example
from model_check.world.judges.notes import CHOICES, AimNote, LossNote, RunSchedule
from model_check.world.judges.run import WorldRun
from model_check.world.runs import HarnessRun
from model_check.world.sources import RunFinding
from model_check.world.tally import SimilarViolations
from tests.support.world_runs import healthy

RUN = {"seed": 0, "inconclusive_reason": "", "reached": {}, "unusual": frozenset()}
WARNING = "[WRN] /data/wal/7 has no header"
POWER = tuple({"at": it * 10**8, "kind": "power", "servers": [it]} for it in (1, 2, 3))


def cut_power(notes, server, *files, step=""):
    now = {"t": len(notes.notes) + 1}
    notes.item("power", f"server {server} loses power", servers=[server])
    notes.note("aim", aim={}, text=step and f"had just created {step}", file=step, **now)
    for file in files:
        text = f"9 unsynced bytes of {file}"
        notes.note("loss", server=server, at=0, file=file, form=file, text=text, **now)
    notes.event("loss", f"server {server} loses all that", server, **now)
    return now["t"]


@pytest.fixture
def story(tmp_path):
    """The steps on the screen, if an early crash does the harm and many others follow it."""

    def told(*, needed=(), printed=WARNING, usual=""):
        notes = healthy()
        crashed = cut_power(notes, 1, "wal/7", "lock", step="wal/7")
        for number in range(6):
            cut_power(notes, 2 + number % 2, "lock", step=f"cache/{number}")
        judged = notes.restart(1).state(1, term=2, role="leader", log="").judged(tmp_path)
        lines = [(1, "[INF] starting"), (2, WARNING.replace("header", "footer")), (1, printed)]
        lines += [(1, f"[WRN] {topic} is stale") for topic in ("cache", "lease", "index")]
        (output := tmp_path / "output").write_text(
            "".join(
                f"[{crashed + 1}.{at} ms server {it}] {text}\n"
                for at, (it, text) in enumerate(lines)
            )
        )
        run = HarnessRun(
            findings=judged.found, files={"harness": output}, world=judged.world, **RUN
        )
        group = SimilarViolations(run=run, finding=judged.found[0], run_bits=1, needs=frozenset())
        lost = tuple(it for it in judged.world.losses if it.file in needed)
        group = replace(group, lost_files=lost, usual_output=f"[1.0 ms server 3] {usual}\n")
        return "\n".join(it.text for it in key_steps(steps_of(group), 8))

    return told


def test_a_crash_is_one_step_with_only_the_losses_that_are_needed(story):
    told = story(needed=["wal/7"])
    assert (
        "loses power when it had just created wal/7, and loses 9 unsynced bytes of wal/7\n" in told
    )
    assert "lock" not in told
    assert "all that" not in told


@pytest.mark.parametrize("usual", ["", WARNING])
def test_a_warning_about_a_file_keeps_its_crash_even_if_that_has_lost_nothing(story, usual):
    told = story(usual=usual)
    assert (
        f"server 1 loses power when it had just created wal/7\nserver 1 prints: {WARNING}" in told
    )
    assert "unsynced" not in told


@pytest.mark.parametrize(
    ("printed", "usual", "is_shown"),
    [
        ("discarding wal/7", "", True),
        ("opening wal/7", "opening wal/3", False),
        ("discarding wal/7.bak", "", False),
        ("[WRN] a segment is empty", "", True),
    ],
)
def test_another_line_after_a_needed_loss_counts_if_it_is_unusual(story, printed, usual, is_shown):
    assert (printed in story(needed=["wal/7"], printed=printed, usual=usual)) == is_shown


def test_the_last_election_and_the_needed_faults_come_before_the_choices_of_linux(tmp_path):
    notes = healthy()
    for kind in CHOICES:
        notes.item(kind, f"{kind}, as Linux allows")
    for number in range(6):
        notes.item("partition", f"partition {number} begins")
    notes.state(2, term=2, role="leader").state(3, term=2, role="leader")
    judged = notes.judged(tmp_path)
    run = HarnessRun(findings=judged.found, files={}, world=judged.world, **RUN)
    group = SimilarViolations(run=run, finding=judged.found[0], run_bits=1, needs=frozenset())
    told = "\n".join(it.text for it in key_steps(steps_of(group), 8))
    assert "server 1 becomes leader of term 1" in told
    assert told.count("begins") == 5


def example(shows):
    """A group in which each power loss takes two files, and a function that replays it."""
    fields = {"judge": "harness", "line": 0, "summary": "", "evidence": None}
    finding = RunFinding(signature=Signature("ElectionSafety"), time=2500, **fields)

    def play(schedule):
        crashes = [it for it in schedule.items if it["kind"] == "power"]
        losses = [
            LossNote(server=it["servers"][0], at=it["at"], file=file, form=file)
            for it in crashes
            for file in ("log", "lock")
            if file not in it.get("spares", ())
        ]
        lost, is_loose = {(it.server, it.file) for it in losses}, "aim" in str(schedule)
        items = tuple({k: v for k, v in it.items() if k != "aim"} for it in schedule.items)
        # The world notes a loose item as a plain one, which repeats the run.
        items = tuple(it | {"lasts": 1} if is_loose else it for it in items)
        is_shown = len(items) == len(POWER) and shows(lost, any("lasts" in it for it in items))
        world = WorldRun(
            checks=frozenset(),
            schedule=RunSchedule(schedule.end, items),
            losses=losses,
            aims=[AimNote(aim={})] * len(items),
        )
        return HarnessRun(findings=[finding] * is_shown, files={}, world=world, **RUN)

    run = play(RunSchedule(10**9, POWER))
    return SimilarViolations(run=run, finding=finding, run_bits=1, needs=frozenset()), play


def lost_by(group):
    return [(it.server, it.file) for it in group.lost_files]


@pytest.mark.parametrize("most_runs", [1, 120])
def test_a_loss_that_only_sets_the_timing_of_a_later_crash_is_not_needed(most_runs):
    group, play = example(
        lambda lost, is_aimed: (3, "log") in lost and (is_aimed or (1, "log") in lost)
    )
    shortest = with_shorter_example(group, play, most_runs)
    assert lost_by(shortest) == [(3, "log")]


def test_replays_tell_the_needed_losses_of_a_run_that_is_not_shortened():
    group, play = example(lambda lost, _: {(1, "log"), (3, "log")} <= lost)
    told = with_needed_losses(group, play)
    assert (told.run, lost_by(told)) == (group.run, [(1, "log"), (3, "log")])


def test_of_two_losses_that_each_suffice_one_is_told():
    group, play = example(lambda lost, _: bool({(1, "log"), (2, "log")} & lost))
    assert lost_by(with_needed_losses(group, play)) == [(1, "log")]
