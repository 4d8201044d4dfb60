"""A passing ``--against`` names the changed lines that no run has reached."""

from pathlib import Path

import pytest

from model_check.building.catalogue import choose
from model_check.building.checkout import Checkout
from model_check.building.coverage.changes import unreached_lines
from model_check.building.loaders.library_build import LibraryBuild
from model_check.building.probes.braces import with_probes
from model_check.conform.answer.source import unreached_note
from model_check.plan.subject import Subject
from tests.support import projects
from tests.support.planted import plant
from tests.support.projects import ADAPTER, COMMAND, RAFT, commit, project_file, write

repository, raft_ref = projects.repository, projects.raft_ref

DEAD = "if granted:", "if source > 9:\n            del self.log\n        if granted:"
BY_PATH = ADAPTER.replace(
    "from myraft import ExampleServer",
    "import runpy; ExampleServer = runpy.run_path('myraft.py')['ExampleServer']",
)


@pytest.fixture
def answer(repository, raft_ref, monkeypatch):
    """A function that returns the answer of a check that only tests the adapter."""
    monkeypatch.setattr(Subject, "plan", lambda *_: ())
    return lambda: raft_ref("conform", "--against=HEAD", "--workers=1", "--stop-at-first")[1]


@pytest.mark.expensive
@pytest.mark.parametrize("file", ["myraft.py", "adapter.py"])
def test_only_the_dead_line_of_a_module_or_a_script_is_named(file, answer):
    commit({"adapter.py": ADAPTER, file: RAFT, **project_file(adapter=COMMAND)})
    line = plant(file, *DEAD) + 1
    assert f"not run 1 changed line: {file}:{line} " in answer()


@pytest.mark.expensive
def test_a_module_that_gets_no_probes_is_not_called_unreached(answer):
    commit({"adapter.py": BY_PATH, "myraft.py": RAFT, **project_file(adapter=COMMAND)})
    plant("myraft.py", *DEAD)
    assert "not measured: myraft.py is not loaded by a plain import" in answer()


@pytest.mark.expensive
@pytest.mark.parametrize(("body", "is_changed"), [("b()", True), ("a() /* b */", False)])
def test_a_first_finding_waits_for_no_second_build(body, is_changed, answer, monkeypatch):
    monkeypatch.delattr("model_check.building.loaders.project.probed_project")
    keys = project_file(adapter=COMMAND, language="go")
    commit({"adapter.py": RAFT, "raft.go": "func step() { a() }", **keys})
    write({"raft.go": f"func step() {{ {body} }}"})
    assert ("not measured: --stop-at-first" in answer()) == is_changed


RUST = """\
fn step() {
    if a(1) {
        b(2);
    } else if c(3) {
        d(4);
    }
}
fn unused() -> u8 { 5 }
#[cfg(test)]
mod tests {
    fn it_steps() {
        e(6);
    }
}
"""


@pytest.mark.parametrize(
    ("today", "before", "lines"),
    [
        pytest.param("1", "0", [], id="a condition"),
        pytest.param("2", "0", [3], id="its branch"),
        pytest.param("3", "0", [], id="the next condition"),
        pytest.param("4", "0", [], id="the branch that is taken"),
        pytest.param("5", "0", [8], id="a function of one line"),
        pytest.param("6", "0", [], id="a test"),
        pytest.param("b(2);", "b(2);\nf();", [3], id="a deletion at the end"),
        pytest.param("b(2);", "f();\nb(2);", [3], id="a deletion at the start"),
    ],
)
def test_probes_at_braces_tell_the_branches_apart(today, before, lines):
    _, table = with_probes(Checkout({"src/lib.rs": RUST.encode()}, Path()), "rust")
    hits = bytes(probe.line in (1, 4) for probe in table.probes)
    base = {"src/lib.rs": RUST.replace(today, before)}
    library = choose("raft-rs").library
    build = LibraryBuild(library=library, language="rust", command=(), table=table, root=Path())
    assert [line for _, line in unreached_lines(build, base, hits)] == lines


def test_adjacent_lines_are_one_range():
    note = unreached_note([("a.go", 3), ("a.go", 4), ("a.go", 6), ("b.go", 7)])
    assert note.text == "4 changed lines: a.go:3-4, a.go:6, b.go:7"
