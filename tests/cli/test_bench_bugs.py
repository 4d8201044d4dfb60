"""``raft-ref bench bugs`` and its corpus. The registry, the builds and the checks are faked."""

import json
import re
from itertools import pairwise
from pathlib import Path

import msgspec
import pytest

from model_check.bench.installations import TimedProcess
from model_check.bench.real_bugs import corpus, measure
from model_check.bench.real_bugs.corpus import LineEdit, apply_edits, bugs_of, select_bugs
from model_check.bench.real_bugs.project import OwnAdapter
from model_check.building import catalogue
from model_check.building.build import adapter_variants
from model_check.building.catalogue import libraries
from model_check.building.errors import TargetError
from model_check.cli.main import run

GRAVE, MINOR, THREADED = "06c21e9", "3189a66", "0f31a01"
RELEASE = {"raft.go": b"func edited() {\n" + b"line\n" * 2000 + b"}\n"}
FINDING = {"property": "Totality", "explanation": "S1 panics"}
VIOLATES = {"verdict": "violates", "reason": None, "findings": [FINDING], "locations": []}
STOPPED = {"verdict": "inconclusive", "reason": "no leader"}


def test_the_corpus_covers_all_libraries():
    bugs = select_bugs()
    assert {library for library, _ in bugs} >= libraries().keys() - {"kafka-raft"}
    assert len({bug.commit for _, bug in bugs}) == len(bugs) >= 45
    for library, bug in bugs:
        assert {bug.release, bug.affected or bug.release} <= {*libraries()[library].versions}


@pytest.mark.parametrize("library", libraries().values(), ids=libraries())
def test_the_corpus_is_no_part_of_a_build(library):
    assert not [name for files in adapter_variants(library) for name in files if "bugs" in name]


def test_a_bug_without_a_change_is_refused(tmp_path, monkeypatch):
    library = libraries()["microraft"]
    text = (library.directory / "history/bugs.toml").read_text("utf-8")
    monkeypatch.setattr(catalogue, "SHIPPED", tmp_path)
    (library.directory / "history").mkdir(parents=True)
    (library.directory / "history/bugs.toml").write_text(text.partition("edits =")[0])
    with pytest.raises(TargetError, match=r"bugs.toml: bug \w+ needs either `edits` or `affected`"):
        bugs_of(library)


def test_edits_count_the_lines_of_the_release():
    edits = [
        LineEdit(file="a", lines=(1, 1), new="x\ny"),
        LineEdit(file="a", lines=(2, 3), new="z"),
    ]
    assert apply_edits({"a": b"1\n2\n3\n4\n"}, edits) == {"a": b"x\ny\nz\n\n4\n"}


@pytest.mark.parametrize("ranges", [[(0, 1)], [(2, 1)], [(3, 4)], [(1, 2), (2, 3)]])
def test_an_edit_that_does_not_fit_is_refused(ranges):
    edits = [LineEdit(file="a", lines=lines, new="") for lines in ranges]
    with pytest.raises(TargetError, match="of a are missing or edited twice"):
        apply_edits({"a": b"1\n2\n3\n"}, edits)


@pytest.fixture
def reports(monkeypatch):
    """The exit code and report of a fake ``conform``, which requires the right sources and base."""
    reports = {"code": 1, "report": VIOLATES}

    def conform(words):
        after = dict(pairwise(words))
        ((_, bug),) = select_bugs([Path(after["--source"]).parent.name])
        assert Path(after["--source"], "raft.go").read_bytes() != RELEASE["raft.go"]
        assert (after["--against"], "--stop-at-first" in words) == (bug.release, True)
        if reports["report"]:
            Path(after["--json"]).write_text(json.dumps(reports["report"]))
        return TimedProcess(reports["code"], b"", "killed", 9, 7)

    monkeypatch.setattr(measure, "timed", conform)
    monkeypatch.setattr(measure, "built", lambda _: ())
    for module in (corpus, measure):
        monkeypatch.setattr(module, "release_files", lambda *_: RELEASE)
    return reports


@pytest.mark.parametrize(
    ("bug", "code", "report", "outcome", "detail"),
    [
        (GRAVE, 1, VIOLATES, "found", "Totality: S1 panics"),
        (GRAVE, 0, VIOLATES | {"findings": []}, "missed", ""),
        (GRAVE, 4, STOPPED, "inconclusive", "no leader"),
        (GRAVE, 3, STOPPED | {"verdict": "adapter-failed"}, "inconclusive", "adapter"),
        (GRAVE, 1, None, "inconclusive", "killed"),
        (THREADED, 1, {"causes": [{"name": "A", "summary": "b"}]}, "found", "A: b"),
    ],
)
def test_only_a_new_finding_counts(*, bug, code, report, outcome, detail, reports, capsys):
    reports.update(code=code, report=report)
    assert run(["bench", "bugs", bug, "--json", "-"]) == (4 if outcome == "inconclusive" else 0)
    (result,) = json.loads(capsys.readouterr().out)["results"]
    assert result["outcome"] == outcome
    assert detail in "".join(result["details"])


@pytest.mark.parametrize(("before", "is_located"), [(4, True), (5, False)])
def test_the_edited_function_counts_among_the_first_five(before, is_located, reports, capsys):
    functions = [{"file": "raft.go", "name": name} for name in [*["other"] * before, "edited"]]
    reports["report"] = VIOLATES | {"locations": [{"cause": 1, "functions": functions}]}
    run(["bench", "bugs", GRAVE, "--json", "-"])
    (result,) = json.loads(capsys.readouterr().out)["results"]
    assert (result["is_located"], result["processor_seconds"]) == (is_located, 7)


@pytest.mark.usefixtures("reports")
def test_a_failed_build_is_counted_apart(monkeypatch, capsys, tmp_path):
    def built(choice):
        if GRAVE in str(choice):
            raise TargetError("syntax error")

    monkeypatch.setattr(measure, "built", built)
    monkeypatch.setenv("COLUMNS", "200")
    assert run(["bench", "bugs", GRAVE, MINOR, "--keep", str(tmp_path / "kept")]) == 4
    words = re.sub(r"\W+", " ", capsys.readouterr().out)
    assert "crash not built syntax error" in words
    assert "minor found Totality S1 panics" in words
    columns = {"tried": (1, 2), "found": (0, 1), "missed": (0, 0), "inconclusive": (0, 0)}
    columns["not built"] = 1, 1
    grave, total = (" ".join(map(str, row)) for row in zip(*columns.values(), strict=True))
    assert f"{' '.join(columns)} located grave {grave} 0 of 0 all {total}" in words
    assert json.loads((tmp_path / "kept" / MINOR / "report.json").read_bytes()) == VIOLATES


def test_the_list_has_the_named_bugs(capsys):
    assert run(["bench", "bugs", "--list", "hashicorp-raft", GRAVE]) == 0
    printed = capsys.readouterr().out
    assert [name in printed for name in (THREADED, GRAVE, MINOR)] == [True, True, False]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["etcd"], "'etcd' names no bug"),
        (["--keep", "."], "name a new directory"),
        (["--list", "--seed=1"], "does not apply to --list"),
    ],
)
def test_bad_arguments_are_refused(words, complaint, capsys):
    assert run(["bench", "bugs", *words]) == 2
    assert complaint in capsys.readouterr().err


def test_a_projects_adapter_gets_each_bug_alone_and_keeps_its_outputs(tmp_path):
    (own := tmp_path / "own").mkdir()
    (own / "raft-ref.toml").write_text('[conform]\nbuild = "cat *.go >> log"\nadapter = "true"')
    adapter, target = OwnAdapter(own), tmp_path / "checkout"
    adapter.built({"a.go": b"bug ", "b.go": b"old "}, target)
    adapter.built({"a.go": b"fix "}, target)
    assert (target / "log").read_text() == "bug old fix "
    with pytest.raises(TargetError, match="keep only the adapter's files"):
        adapter.checkout({"raft-ref.toml": b""}, target)


def test_a_project_needs_its_file_and_one_library(tmp_path, capsys):
    assert run(["bench", "bugs", "etcd-raft", "--project", str(tmp_path)]) == 2
    assert "raft-ref.toml" in capsys.readouterr().err
    (tmp_path / "raft-ref.toml").write_text('[conform]\nadapter = "true"')
    assert run(["bench", "bugs", "--project", str(tmp_path)]) == 2
    assert "name that library" in capsys.readouterr().err


@pytest.mark.usefixtures("reports")
def test_only_bugs_that_both_installations_find_are_timed(monkeypatch, capsys):
    conform = measure.timed

    def timed(words):
        if words[0] != "old":
            return conform(words)
        ((library, bug),) = select_bugs([words[3]])
        outcome, seconds = ("found", 28) if bug.is_grave else ("missed", 200)
        result = measure.BugResult(
            library=library, bug=bug, outcome=outcome, details=[], processor_seconds=seconds
        )
        return TimedProcess(0, msgspec.json.encode({"results": [result]}), "", 999, 999)

    monkeypatch.setattr(measure, "timed", timed)
    assert run(["bench", "bugs", GRAVE, MINOR, "--against=old"]) == 0
    words = re.sub(r"[^\w.]+", " ", capsys.readouterr().out)
    assert "grave 1 1 7.0 28.0 0.25 all 2 1 7.0 28.0 0.25" in words
    monkeypatch.setattr(measure, "timed", lambda _: TimedProcess(2, b"", "no such command", 1, 1))
    assert run(["bench", "bugs", GRAVE, "--against=old"]) == 2
    assert "no such command" in capsys.readouterr().err
