"""The files of each release that need an adapter or the compiled engine; and its toy adapter."""

import json
import shutil
import sqlite3
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from model_check.cli.main import run
from model_check.kernel import checkpoints
from model_check.kernel.engine.resuming import Checkpointer
from model_check.output.report import as_json
from model_check.plan.core import CoreSubject
from model_check.plan.execution import run_plan
from model_check.plan.report import core_plan_report
from model_check.plan.search import ExhaustiveSearch
from model_check.raft.bounds import Bounds
from model_check.stepped.exploring.table import Table
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.vectors.earlier_suites import check_earlier_suite, release_of
from model_check.stepped.vectors.reading import read_suite
from model_check.support.deadline import Deadline
from tests.migrations.stored_files import OPENINGS, enter_copy, opening
from tests.support.untested import UNREPORTED


@pytest.fixture
def enter(tmp_path, monkeypatch):
    return lambda release: enter_copy(release, tmp_path, monkeypatch)


@pytest.mark.parametrize("opening", [each for each in OPENINGS if not each.is_quick], ids=str)
def test_a_file_opens_with_the_same_result(opening, enter):
    enter(opening.release)
    opening.repeat()


def has_note(report, words):
    return any(words in note for note in report["notes"])


# --- adapters and plans ------------------------------------------------------------------------

PROTOCOL_OF_D06E224 = {
    "init": {"protocol_version", "nodes", "options"},
    "propose": {"node", "command"},
    "deliver": {"node", "from", "payload"},
    **{name: {"node"} for name in ("election_timeout", "heartbeat_timeout")},
    **{name: {"node"} for name in ("crash", "restart", "reset")},
}


def test_an_adapter_of_d06e224_gets_only_its_requests(enter):
    enter("d06e224")
    Path("adapter").write_text("#!/bin/sh\ntee requests.$$ | python3 adapter.py.txt\n")
    line = f"conform play --schedules partitions --walks 5 --workers 1 {UNREPORTED} -- ./adapter"
    assert run(line.split()) == 0
    texts = (path.read_text().rpartition("\n")[0] for path in Path().glob("requests.*"))
    requests = [json.loads(line) for text in texts for line in text.splitlines()]
    found = {(each["type"], frozenset(each) - {"type", "msg_id"}) for each in requests}
    assert found == {(name, frozenset(each)) for name, each in PROTOCOL_OF_D06E224.items()}


def test_plain_check_reports_its_largest_complete_exploration():
    searches = [
        ExhaustiveSearch("", "", Bounds(servers=each, max_log=0), is_compiled=False)
        for each in (1, 2, 1)
    ]
    for some, states in ((searches, lambda sizes: sizes[1]["size"]), ([], lambda _: 0)):
        report = json.loads(as_json(core_plan_report(run_plan(CoreSubject(), some, Deadline()))))
        assert report["representative"]["states"] == states(report["rungs"])


# --- tables --------------------------------------------------------------------------------------


def reopened():
    adapter = Adapter(command=("./adapter",), servers=2, step_timeout=60)
    with closing(adapter.start()) as cluster:
        table = Table.of(adapter, cluster, Path("learnt.db"))
    table.close()
    return table


def test_a_table_of_d06e224_is_learnt_again_once(enter):
    enter("d06e224")
    report = opening("d06e224", "--table").repeat()
    assert has_note(report, "learnt again, since learnt.db was learnt with another version")
    table = reopened()
    assert (len(table), table.notes) == (report["adapter_calls"], [])


def test_a_table_of_2b9d725_is_used_until_a_step_is_damaged(enter):
    enter("2b9d725")
    with closing(sqlite3.connect("learnt.db")) as connection, connection:
        assert connection.execute("SELECT count(*) FROM steps").fetchone() == (len(reopened()),)
        connection.execute("UPDATE steps SET reply = 'x' WHERE id = 5")
    table = reopened()
    assert (len(table), table.states) == (0, 2)
    assert "learnt.db is damaged" in table.notes[0]


# --- checkpoints ---------------------------------------------------------------------------------

RESUME = opening("2b9d725", "--resume")
MANIFEST = Path("checkpoint", checkpoints.MANIFEST)


@pytest.fixture
def _own_checkpoint(enter):
    """The search of the fixture, saved by this version."""
    enter("2b9d725")
    shutil.rmtree(MANIFEST.parent)
    line = "check --max-term 1 --servers 2 --restarts --workers 1 --checkpoint checkpoint"
    assert run([*line.split(), "--max-states=50"]) == 4


@pytest.mark.usefixtures("_own_checkpoint")
@pytest.mark.parametrize(
    ("damage", "note"),
    [
        (lambda _: Path("checkpoint/journal.bin").unlink(), "journal.bin is missing"),
        (lambda _: Path("checkpoint/states-0.bin").write_bytes(b"x"), "states-0.bin is damaged"),
        (lambda patch: patch.setattr(Checkpointer, "_replays", lambda *_: False), "another result"),
    ],
)
def test_an_untrusted_checkpoint_starts_again_with_its_bounds(damage, note, monkeypatch):
    assert not has_note(RESUME.repeat(), "started again")
    damage(monkeypatch)
    assert has_note(RESUME.repeat(), note)


@pytest.mark.usefixtures("_own_checkpoint")
def test_the_version_that_2b9d725_put_into_checkpoints_does_not_count():
    manifest = checkpoints.read_manifest(MANIFEST.parent)
    subject = manifest.subject | {"the version of raft-ref": "0.1.0"}
    anew = checkpoints.Checkpoints(MANIFEST.parent, restart=True)
    with checkpoints.opened(anew, subject) as directory:
        directory.commit(manifest.position, manifest.logs)
    assert not has_note(RESUME.repeat(), "started again")


@pytest.mark.parametrize("change", [(b'"format": 1', b'"format": 2'), (b"}", b""), (b"2", b"3")])
def test_without_a_manifest_the_bounds_must_be_given_again(change, enter, capsys):
    enter("2b9d725")
    MANIFEST.write_bytes(MANIFEST.read_bytes().replace(*change))
    assert run(RESUME.command.split()) == 2
    assert "repeat its options" in capsys.readouterr().err
    again = RESUME._replace(command=f"{RESUME.command} --max-term 1 --servers 2 --restarts")
    assert has_note(again.repeat(), "started again")


@pytest.mark.parametrize(("text", "more"), [(None, "3"), ('{"epoch": 7}', "2"), ("notes", "2")])
def test_other_bounds_or_another_file_are_refused_and_nothing_is_changed(text, more, enter):
    enter("2b9d725")
    if text is not None:
        MANIFEST.write_text(text)
    before = MANIFEST.read_bytes()
    assert run([*RESUME.command.split(), "--servers", more]) == 2
    assert MANIFEST.read_bytes() == before


# --- vectors -------------------------------------------------------------------------------------


def _with_first_forbidding(change):
    def altered(file):
        place = next(number for number, case in enumerate(file["cases"]) if case["forbidden"])
        change(file["cases"][place])

    return altered


def _without_first_case(file):
    case, counts = file["cases"].pop(0), file["counts"]
    counts["cases"], counts["covering"] = counts["cases"] - 1, counts["covering"] - 1
    for field in ("rules", "flags"):
        for name in case[field]:
            counts[field][name] -= 1


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (lambda file: file["cases"][0]["post"].update(commit_index=1), "the core says"),
        (lambda file: file["cases"].pop(), "counts says"),
        (_with_first_forbidding(lambda case: case["flags"].pop()), "counts.flags"),
        (lambda file: file["flags"]["commit-by-half"].update(breaks=None), "flags"),
        (_with_first_forbidding(lambda case: case["forbidden"].clear()), "forbidden is not"),
        (_without_first_case, "1 steps within the bounds are missing"),
    ],
)
def test_an_altered_suite_differs(change, problem, enter):
    enter("d06e224")
    path = Path("vectors/step.json")
    file = json.loads(path.read_text())
    change(file)
    path.write_text(json.dumps(file))
    written = read_suite(Path("vectors"))
    assert problem in str(check_earlier_suite(written, release_of(written))[0])


def test_a_suite_with_another_page_or_version_is_of_no_release(enter):
    enter("d06e224")
    written = read_suite(Path("vectors"))
    assert release_of(written).commit == "d06e224"
    assert release_of(replace(written, texts={**written.texts, "README.md": b""})) is None
    steps = written.files["step.json"]
    generator = msgspec.structs.replace(steps.generator, version="0.0.1")
    files = {"step.json": msgspec.structs.replace(steps, generator=generator)}
    assert release_of(replace(written, files=files)) is None
