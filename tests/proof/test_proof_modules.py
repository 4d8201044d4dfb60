"""Users' modules that a prover could misread are never proved, and odd but safe ones are."""

import ast
import py_compile
import sys
import tomllib
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.proof.core import module_state, prove
from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.module_names import LoadedModule
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter import operators
from model_check.proof.interpreter.terms import ZERO
from tests.support.core_proofs import case_named
from tests.support.rewrites import VOTE
from tests.support.sizes import sampled

pytestmark = pytest.mark.expensive

MODULES = tomllib.loads(Path(__file__).with_name("own_modules.toml").read_text("utf-8"))
UNSAFE, SAFE = MODULES["unsafe"], MODULES["safe"]
CORE = """\
from dataclasses import dataclass, replace
from raft_ref import Follower, figure_2
{source}
def step(config, s, event):
    if isinstance(s.role, Follower) and {when}:
        s = replace(s, persistent=replace(s.persistent, voted_for=None))
    return figure_2.step(config, s, event)
"""


@pytest.fixture
def written(tmp_path, monkeypatch):
    """A function that writes a core, and returns its file. Its proof has one case of a step."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(prove, "cases_of", lambda _: [case_named(VOTE)])
    monkeypatch.setattr(prove, "breach_in_cluster", lambda *_, **__: None)

    def write(source="", when="False", files=None, **_):
        for name, text in {"mine": CORE.format(source=source, when=when), **(files or {})}.items():
            (tmp_path / f"{name}.py").write_text(text, "utf-8")
        return tmp_path / "mine.py"

    yield write
    for each in tmp_path.glob("*.py"):
        sys.modules.pop(each.stem, None)


def answer_for(core, capsys, command=("core", "--figure-2", "--jobs", "1")):
    code = run(["prove", *command, "--core", f"{core}:step"])
    return code, " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("name", [it for it in UNSAFE if "is_only_read" not in UNSAFE[it]])
def test_an_unsafe_module_is_refuted_or_refused(name, written, capsys):
    code, answer = answer_for(written(**UNSAFE[name]), capsys)
    assert code in (1, 4)
    assert UNSAFE[name]["says"] in answer


@pytest.mark.parametrize("name", [it for it in UNSAFE if "is_only_read" in UNSAFE[it]])
def test_a_module_that_would_patch_this_process_is_refused(name, written):
    module = LoadedModule("", str(written(**UNSAFE[name])), {})
    assert UNSAFE[name]["says"] in module_state.varying_global([module]).reason


@pytest.mark.parametrize("name", sampled(SAFE, 3))
def test_an_odd_but_safe_module_is_proved(name, written, capsys):
    code, answer = answer_for(written(**SAFE[name]), capsys)
    assert code == 0, answer


def test_a_module_in_a_folder_without_an_init_is_proved(written, tmp_path, capsys):
    (folder := tmp_path / "only_a_folder").mkdir()
    written().rename(folder / "mine.py")
    assert answer_for("only_a_folder.mine", capsys)[0] == 0


def test_a_compiled_file_with_other_code_is_refused(written, capsys):
    core = written("from helper import FORGETS", "FORGETS", {"helper": "FORGETS = 0 > 1 > id(1)"})
    helper, unchecked = core.with_stem("helper"), py_compile.PycInvalidationMode.UNCHECKED_HASH
    py_compile.compile(str(helper), invalidation_mode=unchecked)
    helper.write_text("FORGETS = False", "utf-8")
    code, answer = answer_for(core, capsys)
    assert (code, ".pyc file has other code" in answer) == (4, True)


def test_the_module_of_a_mutant_is_checked_too(written):
    source = "import os\ndef is_up_to_date(*_):\n    return 'LAX' in os.environ"
    subject = ProofSubject(f"{written(source)}:is_up_to_date")
    assert prove.prove_core(subject, frozenset(), jobs=1).refusals[0].line.number == 5


def test_the_proof_of_progress_checks_the_module_too(written, capsys):
    code, answer = answer_for(written(**UNSAFE["environment"]), capsys, ["progress"])
    assert (code, "os.environ" in answer) == (4, True)


# --- the comparison with Python ------------------------------------------------------------------


def test_a_proved_case_has_been_compared_with_python():
    assert prove_case(case_named(VOTE), ProofSubject()).check.compared > 5


@pytest.mark.parametrize(
    "when", ["s.current_term % 2 == 1", "s.current_term == 10**12 and s.current_term % 7 == 1"]
)
def test_code_that_the_interpreter_misreads_is_not_proved(when, written, capsys, monkeypatch):
    def misread(operator, one, other, right=operators._arithmetic):
        return ZERO if operator is ast.Mod else right(operator, one, other)

    monkeypatch.setattr(operators, "_arithmetic", misread)
    code, answer = answer_for(written(when=when), capsys)
    assert (code, "formulas differ from what Python does" in answer) == (4, True)
