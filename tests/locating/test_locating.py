"""Reading sources, stacks and coverage reports, and ranking functions, without a compiler."""

import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from model_check.building.build_errors import build_error
from model_check.building.cargo import Cargo
from model_check.building.catalogue import choose
from model_check.building.changes import changed_lines
from model_check.building.checkout import Checkout, mirror
from model_check.building.coverage.jacoco import JacocoMeter
from model_check.building.coverage.llvm import LlvmMeter
from model_check.building.loaders.library_build import library_build
from model_check.building.probes.braces import with_probes
from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.source_code import functions_in
from model_check.building.stacks import library_stack
from model_check.cli.main import run
from model_check.findings.location import CodePlace
from model_check.locating.locator import Evidence, Locator, with_crash_first
from model_check.locating.ranking import FunctionRanking, WeightedRun
from raft_ref.support.github import annotation

# Each § marks the place of a probe.
RUST = """impl<'a, F: Fn() -> u8> Store for Log<'a, F> {
    fn append(&self, text: &'static str) -> Entry {§ // fn no() {
        if let Entry { term } = self.last('{', r#"}"#) {§ go() } else {§ stop() }
        for Entry { term } in all {§ debug!("{}", if term { 1 } else { 2 }); }
        match self.role { Leader if ready => Entry { term }, _ => {§ none() } }
    }
    const fn limit() -> u8 { if WIDE { 9 } else { 1 } }
    fn fmt(&self) -> Text<u8, { WIDTH }> {§ }
}
"""
JAVA = """class Node {
  enum Role { LEADER(1) { } }
  Node() { this(new int[] {1}); }
  @Override List<Entry> read() throws Failure {§
    if (a) {§ run(() -> {§ go("}"); }); } else if (b) {§ }
    switch (c) { case 1: return new Entries() { }; }
  }
  public String toString() {§ return ""; }
}
"""
GO = """package raft
func (r *raft[T]) step(m interface{}) chan struct{} {
	r.visit(func() { log(`}`) })
	r.term = 1
}
func tick() { wait() }
func send() { post() }
"""
NODE = "src/main/java/io/raft/Node.java"
SOURCES = {"src/log.rs": RUST.replace("§", ""), NODE: JAVA.replace("§", ""), "raft.go": GO}


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        ("src/log.rs", [("Log::append", 2, 6), ("Log::limit", 7, 7), ("Log::fmt", 8, 8)]),
        (NODE, [("Node.Node", 3, 3), ("Node.read", 4, 7), ("Node.toString", 8, 8)]),
        ("raft.go", [("raft.step", 2, 5), ("tick", 6, 6), ("send", 7, 7)]),
    ],
)
def test_functions_are_found(file, expected):
    assert [function[1:] for function in functions_in(file, SOURCES[file])] == expected


@pytest.mark.parametrize(
    ("file", "text", "names"),
    [
        ("a.rs", "macro_rules! m { ($t:ty) => { impl Log<$t> { fn a() {} } } }", ["Log::a"]),
        ("a.rs", "\ufeffimpl<T> Show for [T] { fn süß() {} }", ["Show::süß"]),
        ("a.go", "package p\nfunc a() { b = new(c(1)) }\nfunc d()\nfunc (E) f() {}", ["a", "E.f"]),
        ("A.java", "record A(int b) { A { c(); } }", ["A.A"]),
    ],
)
def test_functions_are_found_in_unusual_code(file, text, names):
    assert [function.name for function in functions_in(file, text)] == names


@pytest.mark.parametrize(
    ("language", "file", "marked"),
    [("rust", "src/log.rs", RUST), ("java", NODE, JAVA)],
    ids=["rust", "java"],
)
def test_probes_go_only_where_a_statement_may(language, file, marked):
    checkout, table = with_probes(
        Checkout({f"a/{file}": SOURCES[file].encode()}, Path("a")), language
    )
    probed = checkout.files[f"a/{file}"].decode()
    assert re.sub(r"(crate::raft_ref_probe|raftref.Probes.hit)\(\d+\);", "§", probed) == marked
    assert len(table.probes) == marked.count("§")


def test_only_a_change_of_code_is_a_change():
    edited = "\n" + GO.replace("\tr.term = 1\n", "").replace("{ wait() }", "{\n// why\nwait()\n}")
    changed = changed_lines({"moved.go": edited}, {"raft.go": GO})
    assert {function.name: lines for function, lines in changed.items()} == {"raft.step": [5]}


@pytest.mark.parametrize(
    ("passing", "weights", "words", "stack"),
    [
        ([{0}], [1, 1], "", []),
        ([], [0.3, 1], "", []),
        ([], [1, 1], "SEND-ONCE", []),
        ([], [1, 1], "", ["send"]),
    ],
    ids=["rare", "decisive", "named", "on the stack"],
)
def test_each_kind_of_evidence_raises_a_function(passing, weights, words, stack):
    table = ProbeTable(SOURCES, [SourceProbe("raft.go", line, line) for line in (6, 7)])
    run = WeightedRun([{0}, {1}], weights, words)
    first, second = FunctionRanking(table, passing).suspects(run, stack)
    assert (first.function.name, first.line) == ("send", 7)
    assert first.score > second.score


@pytest.mark.parametrize(
    ("library", "printed", "expected"),
    [
        (
            "etcd-raft",
            "goroutine 1\n\tadapter/raft.go:7\n\tx/v3@v3.7.0/raft.go:6 +0x1\n"
            "goroutine 2\n\tx/v3/raft.go:3",
            [("tick", 6)],
        ),
        (
            "raft-rs",
            "panic at log.rs:3: no\n  0: core::panic\n   at /rustc/1/src/log.rs:7:1\n"
            "  1: raft::Log<F>::append\n   at ./src/lib.rs:9:1",
            [("Log::append", 3)],
        ),
        (
            "microraft",
            "Wrapped\n\tat io.raft.Node.<init>(Node.java:3)\n"
            "Caused by: Failure\n\tat io.raft.Node$1.lambda$read$0(Node.java:5)",
            [("Node.read", 5)],
        ),
    ],
    ids=["go", "rust", "java"],
)
def test_a_stack_has_only_the_librarys_frames(library, printed, expected):
    manifest, table = choose(library).library, ProbeTable(SOURCES, origin="x/v3")
    stack = library_stack(printed, table, manifest.language, manifest.protocol_code.has)
    assert [(frame.name, frame.line) for frame in stack] == expected


def test_the_line_of_a_panic_comes_first_among_functions_of_one_name():
    def steps(*lines, **fields):
        return [CodePlace(name="RawNode::step", file="node.rs", line=at, **fields) for at in lines]

    assert with_crash_first(steps(120, 470, 800), steps(486, 90)) == steps(486, 120, 800)
    assert with_crash_first(steps(120), []) == steps(120)
    changed = steps(470, changed=True)
    assert with_crash_first(changed, steps(486)) == [*steps(486), *changed]
    assert with_crash_first(changed, steps(470)) == changed


def test_a_jar_without_sources_has_a_stack():
    frames = (
        "java.base/java.util.Optional.get(Optional.java:1)",
        "io.microraft.Node.lambda$read$0(Node.java:5)",
        "io.microraft.Node.read(Node.java:4)",
        "io.microraft.Node.<init>(Node.java:3)",
        "com.example.Host.start(Host.java:9)",
    )
    build = library_build(choose("microraft"), ("java", "@/nowhere/options"))
    stack = (
        Locator(build).location(Evidence(cause=1, crash="\n\tat ".join(("Failure", *frames)))).stack
    )
    assert [frame.brief for frame in stack] == ["read (Node.java:5)", "Node (Node.java:3)"]


def test_an_annotation_escapes_its_path():
    assert annotation("a", "b", place=("c,d:.go", 3)).startswith("::error file=c%2Cd%3A.go,line=3,")


def test_lcov_has_each_line_of_protocol_code_once(tmp_path):
    ProbeTable(SOURCES, origin="/release").write(tmp_path)
    records = {
        "src/log.rs": "2,0 3,0 8,1",
        "/adapter/src/log.rs": "2,5",
        "/registry/src/other/src/log.rs": "3,1",
    }
    lcov = "".join(
        f"SF:{path} {counts}\nend_of_record\n".replace(" ", "\nDA:")
        for path, counts in records.items()
    )
    build = library_build(choose("raft-rs"), (f"{tmp_path}/adapter",))
    text, *sums = LlvmMeter(build, tmp_path).restricted(lcov)
    assert re.findall(r"(?m)^(?:SF|DA):(.*)", text) == ["/release/src/log.rs", "2,5", "3,0"]
    assert sums == [1, 2]


def test_jacocos_sums_follow_what_is_left_out(tmp_path):
    ProbeTable(SOURCES).write(tmp_path)
    counter = '<counter type="LINE" missed="{}" covered="{}"/>'.format
    xml = f"""<report><package name="io/raft">
      <class sourcefilename="Node.java"><method line="8">{counter(1, 0)}</method></class>
      <sourcefile name="Node.java"><line nr="5" ci="2"/><line nr="8" ci="0"/></sourcefile>
    </package><package name="">
      <sourcefile name="Adapter.java"><line nr="1" ci="1"/>{counter(0, 1)}</sourcefile>
    </package>{counter(1, 2)}</report>"""
    build = library_build(choose("microraft"), ("java", f"@{tmp_path}/options"))
    meter = JacocoMeter(build, tmp_path)
    text, *sums = meter.restricted(xml)
    _package, total = ElementTree.fromstring(text)  # noqa: S314
    assert (sums, total.get("missed"), total.get("covered")) == ([1, 1], "0", "1")


def test_a_tool_of_another_llvm_is_refused_before_the_build(tmp_path, monkeypatch, capsys):
    script = b"#!/bin/sh\necho LLVM version %d.1"
    mirror({"rustc": script % 22, "llvm-profdata": script % 14}, tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("LLVM_PROFDATA", raising=False)
    assert run(["conform", "--library", "raft-rs", "--coverage", str(tmp_path / "out")]) == 2
    assert re.search("profdata of LLVM 22.*rustup component add", capsys.readouterr().err)


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (
            "error: no\n --> adapter.rs:1\nerror: could not compile `adapter`",
            "(version 8.1.0) has an API",
        ),
        ("error: `raft` does not have that feature", "(version 8.1.0) has an API"),
        ("error: no\n --> src/raft.rs:1\nerror: could not compile `raft`", "not compile by itself"),
    ],
)
def test_another_api_is_told_from_a_broken_checkout(output, expected, tmp_path):
    mirror({"Cargo.toml": b'[package]\nname = "raft"\nversion = "8.1.0"\n'}, tmp_path)
    cargo = Cargo(choose("raft-rs", tmp_path), None, tmp_path, 0, print)
    assert expected in str(build_error([cargo.failure("cargo", output)], cargo))
