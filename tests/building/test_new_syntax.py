"""The syntax of the newest Go, Java and Rust hides no function, and no branch."""

import pytest

from model_check.building.source_code import functions_in
from model_check.building.syntax_trees import tree_of

GO = [
    "func (r *R) step[T any](x T) { r.next[T](x) }",
    "func (r R[K]) step[\n\tT interface{ ~[]byte },\n\tU map[string][]T,\n](x T) (U, error) {}",
    "func (r *R) step() { p, q, s := new(1), new(f(x)+2), new([]int); _ = new(T[int]) }",
    "func (r *R) step() { f := []func(){\nfunc(x int) map[string](int) { return nil }} }",
]
JAVA = [
    "import module java.base; class R { void step() {}",
    "class R { void step() { switch (o) { case A _, B _ -> {} case final C c -> {} } }",
    "class R { void step() { if (o instanceof a.P(Q(var _), _)) {} }",
]


@pytest.mark.parametrize("method", GO)
def test_go(method):
    text = f"package p\n{method}\nfunc (r *R) tick() {{}}\n"
    last = 2 + method.count("\n")
    found = [function[1:] for function in functions_in("raft.go", text)]
    assert found == [("R.step", 2, last), ("R.tick", last + 1, last + 1)]
    assert not tree_of("raft.go", text).root.has_error


@pytest.mark.parametrize("start", JAVA)
def test_java(start):
    text = f"{start}\nvoid tick() {{}} }}"
    assert [it.name for it in functions_in("R.java", text)] == ["R.step", "R.tick"]
    assert not tree_of("R.java", text).root.has_error


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("R.java", "class R { R(int x) { check(x); super(x); }\nvoid tick() {} }"),
        (
            "r.rs",
            'unsafe extern "C" { safe fn f(); safe static X: u8; } fn step() {}\nfn tick() {}',
        ),
        ("r.rs", "fn step() { if let Some(x) = a && x > 0 {} }\nfn tick() {}"),
    ],
)
def test_other_new_syntax_hides_no_function(file, text):
    assert [it.line for it in functions_in(file, text)] == [1, 2]
