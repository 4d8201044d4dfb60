"""The mutation score of the core passes only if each survivor has an explanation that fits it."""

import ast

import pytest

from tests.mutation.core import Explanation, Mutant, report
from tests.support.paths import ROOT

SURVIVOR = Mutant("raft_ref.node.x_restart__mutmut_7", "survived", "-    f(a, b)\n+    f(a)\n")
DEFAULT = Explanation("restart", r"\+ +f\(a\)", "b is the default")


def test_an_explained_survivor_passes_but_is_not_killed(capsys: pytest.CaptureFixture[str]) -> None:
    assert report(4, [SURVIVOR], [DEFAULT])
    assert capsys.readouterr().out.endswith("3 of 4 mutants killed (75.0%), 1 explained, 0 not\n")


@pytest.mark.parametrize(
    "other",
    [
        SURVIVOR._replace(name="raft_ref.node.x_step__mutmut_7"),
        SURVIVOR._replace(verdict="suspicious"),
        SURVIVOR._replace(diff="-    f(a)\n+    f(None)\n"),
    ],
)
def test_an_explanation_covers_no_other_function_verdict_or_change(other: Mutant) -> None:
    assert not report(4, [SURVIVOR, other], [DEFAULT])


def test_an_explanation_without_a_mutant_fails() -> None:
    assert not report(4, [], [DEFAULT])


def test_a_run_without_mutants_fails() -> None:
    assert not report(0, [], [])


@pytest.mark.expensive
@pytest.mark.parametrize("module", ["commit", "election", "replication", "wellformed"])
def test_no_decorator_hides_a_function_from_mutmut(module):
    tree = ast.parse((ROOT / "raft_ref" / f"{module}.py").read_text("utf-8"))
    functions = [node for node in tree.body if isinstance(node, ast.FunctionDef)]
    assert functions
    assert [function.name for function in functions if function.decorator_list] == []
