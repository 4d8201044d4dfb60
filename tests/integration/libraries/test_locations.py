"""Real builds name the places of their findings, and count the code of killed processes."""

import re

import pytest

from model_check.building.catalogue import choose
from model_check.building.coverage.meter import ProbeMeter
from model_check.building.loaders import library_build
from model_check.cli import schedule
from model_check.conform.answer import answer_of
from model_check.conform.locations import located
from model_check.locating import recording
from model_check.output.annotations import annotations_of
from model_check.stepped.protocol.cluster import Adapter
from raft_ref import ElectionTimeout
from tests.support.edits import TextEdit, edited_release
from tests.support.libraries import adapter_command, report_on, run_on
from tests.support.targets import library_target

PANIC = "conform", "replay", "panics-at-a-removed-leader"


@pytest.fixture(autouse=True)
def _few_passing_steps(monkeypatch):
    monkeypatch.setattr(recording, "PASSING_STEPS", 100)


def test_a_crash_has_the_librarys_stack():
    (location,) = report_on("raft-rs", *PANIC)["locations"]
    names = [frame["name"] for frame in location["stack"]]
    assert (names[0], names[-1]) == ("Raft::maybe_commit", "RawNode::step")


def test_a_build_without_probes_keeps_its_verdict(monkeypatch):
    monkeypatch.setattr(library_build, "read_probe_table", lambda _: None)
    done = run_on("raft-rs", *PANIC)
    assert done.returncode == 1
    assert "not all causes were located" in done.stdout


def test_a_missing_line_is_annotated_in_the_checkout(tmp_path, monkeypatch):
    edit = TextEdit("raft.go", "\tr.Vote = r.id\n", "\t// the bug\n")
    source = edited_release("etcd-raft", tmp_path / "module", [[edit]])
    (tmp_path / ".git").mkdir()
    (path := tmp_path / "run.txt").write_text("servers 3\ntimeout 1\nsettle\n")

    def compared(outcome, session, observer):
        target = library_target("etcd-raft", source)
        base = target.base(target.tested_versions[0], outcome.work.setup.adapter, session)
        outcome = located(outcome, session, observer, base)
        print(*annotations_of(answer_of(outcome)), sep="\n")
        return outcome

    monkeypatch.setattr(schedule, "located", compared)
    printed = run_on("etcd-raft", "conform", "replay", path, "--source", source).stdout
    line = (source / "raft.go").read_text().splitlines().index("\t// the bug") + 2
    assert re.findall(r"file=(.*?),line=(\d+)", printed) == [("module/raft.go", str(line))]
    assert re.search(rf"look at +raft.becomeCandidate \(raft.go:{line}, changed", printed)
    assert re.search(rf"paths +module/raft.go:{line}", printed)
    assert "first acts differently" in printed


def test_the_page_of_a_known_crash_has_its_kind_and_places(tmp_path):
    path = tmp_path / "page.html"
    done = run_on("etcd-raft", "conform", "replay", "snapshot-without-hard-state", "--html", path)
    page = path.read_text("utf-8")
    assert all("known duty of the application" in text for text in (done.stdout, page))
    assert re.search(r"<dt>stack</dt><dd>[^<]*raft\.go:\d+", page)
    assert "<dt>look at</dt>" in page


def test_killed_processes_add_up(tmp_path):
    build = library_build.library_build(choose("etcd-raft"), adapter_command("etcd-raft"))
    meter = ProbeMeter(build, tmp_path)
    adapter = Adapter(command=tuple(meter.start()), servers=3, step_timeout=60)
    covered = []
    for events in ([], [ElectionTimeout()], []):
        cluster = adapter.start()
        cluster.perform(1, events, from_start=True)
        cluster.close()
        covered.append(meter.read().covered)
    text, _, total = meter.read()
    assert 0 < covered[0] < covered[1] <= covered[2] < total
    assert re.fullmatch(r"mode: set\n(go.etcd.io/raft/v3/[\w/]+\.go:[\d.,]+ \d+ [01]\n)+", text)
    assert "logger.go" not in text
