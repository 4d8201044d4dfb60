"""What ``raft-ref lab`` does before Go runs: it finds the Raft, and edits a copy."""

import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.lab.checkout import HarnessDemands, LabCheckout, LabError
from model_check.lab.edits import BuildKind, hooked
from model_check.lab.go_source import GoFile
from tests.support.labs import CHECKOUT, laid_out, replace_in

STEERED = BuildKind(is_test=False, is_virtual=True)


@pytest.mark.parametrize("layout", ["module", "gopath", "relative", "moved", "tester"])
def test_the_raft_and_its_rpc_package_are_found_in_every_layout(layout, tmp_path):
    raft = laid_out(layout, tmp_path / "a checkout")
    checkout = LabCheckout(tmp_path)
    assert checkout.raft == raft
    file = GoFile.read(raft / "raft.go")
    (rpc,) = (each.path for each in file.imports if "labrpc" in each.path)
    assert checkout.resolve(file, rpc) == raft.parent / "labrpc"
    harness = [each.path.name for each in checkout.files(raft) if checkout.is_harness(each)]
    assert harness == ["harness.go", "raft_test.go"]


def test_a_run_demands_only_what_the_harness_does(tmp_path):
    exact = HarnessDemands(has_snapshots=True, asks_to_install=False, order="exact")
    assert LabCheckout(CHECKOUT).demands == exact
    raft = laid_out("gopath", tmp_path / "old")
    replace_in(raft / "harness.go", "CommandIndex != b.", "CommandIndex > b.")
    (raft / "unused.go").write_text("package raft\nfunc (r *Raft) CondInstallSnapshot() {}\n")
    gaps = HarnessDemands(has_snapshots=False, asks_to_install=False, order="gaps")
    assert LabCheckout(raft).demands == gaps


def test_one_of_several_rafts_must_be_named(tmp_path):
    rafts = [laid_out("module", tmp_path / name) for name in ("one", "two")]
    with pytest.raises(LabError, match=r"several Rafts: name one of .*one/src/raft, .*two/src"):
        LabCheckout(tmp_path)
    assert LabCheckout(tmp_path / "two").raft == rafts[1]


def test_tests_are_chosen_by_name_or_by_pattern():
    checkout = LabCheckout(CHECKOUT)
    assert checkout.tests("TestAgree") == ["TestAgree"]
    assert checkout.tests("Agree|Churn") == ["TestAgree", "TestChurn"]
    for name in ("TestOther", "("):
        with pytest.raises(LabError, match="choose one of TestAgree, TestChurn"):
            checkout.tests(name)


def test_imports_are_read_in_every_form():
    text = 'package p\nimport "a"\nimport b `b/c` // import "no"\nimport (\n. "d"; _ "e"\n// "f"\n)'
    found = [(each.alias, each.path) for each in GoFile(Path(), text).imports]
    assert found == [(None, "a"), ("b", "b/c"), (".", "d"), ("_", "e")]


def edited(body, kind=STEERED):
    head = 'package p\nimport "time"\nfunc (rf *Raft) f() {\n'
    lines = hooked(GoFile(Path("/p.go"), f"{head}{body}\n}}"), kind, [], is_solution=True)
    assert lines.startswith("//line /p.go:1\npackage p")
    return "\n".join(lines.split("\n")[4 : 5 + body.count("\n")]).replace("raftrefhook", "H")


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("rf.mu.Lock()", "H.Pause(rf); rf.mu.Lock()"),
        ("other.RLock()", "H.Pause(nil); other.RLock()"),
        ("for !rf.killed() { // {\r\n}", 'for !rf.killed() { H.Loop("p.go:4"); // {\r\n}'),
        ("for a(\n) { b() }", 'for a(\n) { H.Loop("p.go:5"); b() }'),
        ("for i := 0; i < n; i++ {\n}", None),
        ("for _, x := range []int{\n1} {\n}", None),
        ("defer rf.mu.Lock()", None),
        ("s := `\nfor {\nrf.mu.Lock()` /*\ntime.Now() */", None),
    ],
)
def test_edits_touch_only_code_and_move_no_line(body, expected):
    assert edited(body) == (expected or body)


def test_an_old_go_gets_a_variable_for_each_turn_unless_the_body_counts_on_it():
    kind = BuildKind(is_test=False, is_virtual=True, copies_loop_variables=True)
    found = edited("for i := range x {\ngo func() { f(i) }()\n}", kind)
    assert found == "for i := range x { i := i; _ = i; {\ngo func() { f(i) }()\n}}"
    skips = "for i := 0; i < n; i++ {\ni += f(&x)\n}"
    assert edited(skips, kind) == skips


def test_without_go_the_error_says_so(monkeypatch, tmp_path, capsys):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert run(["lab", str(CHECKOUT), "--json", "-"]) == 2
    printed = capsys.readouterr()
    assert "there is no go on the PATH: install Go" in printed.err
    assert json.loads(printed.out)["verdict"] == "malformed"


def test_a_directory_without_a_raft_and_options_that_do_not_fit(tmp_path, capsys):
    assert run(["lab", str(tmp_path)]) == 2
    assert "has the lab's func Make" in capsys.readouterr().err
    assert run(["lab", str(CHECKOUT), "--test", "Agree", "--no-restarts"]) == 2
    assert "--no-restarts does not go with --test" in capsys.readouterr().err
