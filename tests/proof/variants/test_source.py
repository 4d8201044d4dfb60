"""A script cannot change the step that is proved, and no variant tells a message from its copy."""

import pytest

from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.source import source_refusal

MODULE = """\
from enum import Enum
from raft_ref import Config, Leader, figure_2
STRICT, PAIR = True, (1, 2)
LIMITS = {1: 2}
class Mode(Enum):
    FAST = 1
def step(config, state, event):
    return STRICT and LIMITS[1] and len(PAIR) and figure_2.step(config, state, event)
"""


@pytest.fixture
def refusal(tmp_path):
    def of(source):
        (path := tmp_path / "mine.py").write_text(f"{MODULE}{source}\n")
        return source_refusal(ProofSubject(core=f"{path}:step"))

    return of


def script(text):
    return 'if __name__ == "__main__":\n    ' + text.replace("\n", "\n    ")


@pytest.mark.parametrize(
    "text",
    [
        "def main():\n    global STRICT\n    STRICT = False",
        "STRICT = False",
        "del STRICT",
        "len = print",
        "[STRICT := False for _ in PAIR]",
        "def main(a=(STRICT := False)): pass",
        "globals().update(STRICT=False)",
        "exec('STRICT = False')",
        "setattr(figure_2, 'is_up_to_date', max)",
        "figure_2.is_up_to_date = max",
        "step.__globals__.update(STRICT=False)",
        "LIMITS.clear()",
        "import sys\nsys.modules.clear()",
        "import sys as other",
        "from lax import *",
        "import patches",
        "class Later(Leader): pass",
    ],
)
def test_a_script_that_may_change_the_step_is_refused(refusal, text):
    assert refusal(script(text)).line.number > len(MODULE.splitlines()) + 1


def test_a_script_may_run_the_step(refusal):
    text = (
        "import sys\n"
        "def main(ids):\n"
        "    for each in ids:\n"
        "        print(step(Config(id=each, servers=ids), None, None).state, LIMITS[1])\n"
        "sys.exit(main(frozenset(map(int, sys.argv[1:]))))"
    )
    assert refusal(script(text)) is None


@pytest.mark.parametrize(
    "test",
    ["a is PAIR", "a is not b.c", "a == b is PAIR", "b.is_(a, a)", "id(a)", "object.__eq__(a, b)"],
)
def test_a_comparison_by_identity_is_refused(refusal, test):
    assert "from its copy" in refusal(f"def test(a, b): return {test}").what


@pytest.mark.parametrize("test", ["a is None", "a is Mode.FAST", "type(a) is not b", "Leader is a"])
def test_what_is_never_copied_may_be_compared_by_identity(refusal, test):
    assert refusal(f"def test(a, b): return {test}") is None


@pytest.mark.parametrize("source", ["STRICT = __name__ != '__main__'", "def late(): import helper"])
def test_no_code_escapes_the_check(refusal, source):
    assert refusal(source).line.number == len(MODULE.splitlines()) + 1
    assert refusal("import logging\nLOG = logging.getLogger(__name__)") is None
