"""All commands find the same variant, and refuse code that declares one which is not in use."""

import sys
from functools import cache, partial
from importlib import import_module
from itertools import count

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from model_check import step_machine
from model_check.cli.main import run
from model_check.explorer.address import ClusterAddress
from model_check.explorer.answers import ExplorerPages
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants import server
from model_check.raft.bounds import Bounds
from model_check.raft.named_core import NamedCore
from model_check.raft.setup import Setup
from model_check.raft.variants import additions_of
from raft_ref import step as reference_step
from spec import Variant
from tests.support.answers import flat
from tests.variants import epochs, stamps

BASE = """
from dataclasses import dataclass

from raft_ref import Transition
from raft_ref import step as original
from spec import Variant

LIMIT = 1

@dataclass(frozen=True)
class Flush:
    pass

def step(config, state, event):
    return Transition(state) if isinstance(event, Flush) else original(config, state, event)

def term_stays_zero(state):
    "No server ever leaves term 0."
    return state.current_term == 0

variant = Variant(timers=[Flush()], properties=[term_stays_zero])
"""
IMPORTS = "from dataclasses import replace\nfrom raft_ref import step as original\n"
IMPORTS += "from spec import Variant\n"
PLAIN = "\ndef step(config, state, event):\n    return original(config, state, event)\n"
CALLS = "\ndef step(config, state, event):\n    return BASE.step(config, state, event)\n"
FEW = settings(max_examples=5, deadline=None, database=None, phases=["generate"])
NUMBERS = count()


@pytest.fixture
def module_with(tmp_path, monkeypatch):
    """Write a module, in which BASE names a new module with a variant, and return its name."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.chdir(tmp_path)
    base, name = (f"{each}_{next(NUMBERS)}" for each in ("base", "mine"))

    def written(source):
        (tmp_path / f"{base}.py").write_text(BASE)
        (tmp_path / f"{name}.py").write_text(IMPORTS + source.replace("BASE", base))
        return name

    yield written
    for each in (base, name):
        sys.modules.pop(each, None)


def variant_tested_with(step, **arguments):
    return step_machine(step, **arguments).implementation.setup.additions.variant


IN_USE = {
    "exported": "from BASE import step",
    "with its name": "from BASE import step, variant",
    "replaced": f"import BASE{CALLS}variant = replace(BASE.variant, servers=3)",
    "made anew": f"import BASE{CALLS}variant = Variant(timers=[BASE.Flush()], "
    "properties=[BASE.term_stays_zero])",
    "wraps": "import BASE, functools\nstep = functools.cache(BASE.step)",
}


@pytest.mark.parametrize("source", IN_USE.values(), ids=IN_USE)
def test_all_commands_find_the_same_variant(source, module_with):
    name = module_with(source)
    core = f"{name}:step"
    found = Setup(bounds=Bounds(), core=core).additions.variant
    assert [each.__name__ for each in found.properties] == ["term_stays_zero"]
    assert ProofSubject(core=core).variant is found
    explored = ExplorerPages(own=NamedCore(core))._source(ClusterAddress(core=core))
    assert explored.setup.additions.variant is found
    assert variant_tested_with(import_module(name).step) is found
    server.load(name, core)
    assert [*server.VariantServer.timers.values()] == found.timers


COMMANDS = [
    "check --max-term=1 --engine=reference",
    "schedule run.txt",
    "prove",
    "prove core --figure-2",
    "prove progress",
]


@pytest.mark.expensive
@pytest.mark.parametrize("command", COMMANDS)
def test_a_false_property_of_an_exported_step_fails_each_command(
    command, module_with, tmp_path, capsys
):
    (tmp_path / "run.txt").write_text("timeout 1\n")
    name = module_with(IN_USE["exported"])
    if command == "prove progress":  # it takes no timers
        (base,) = tmp_path.glob("base_*.py")
        base.write_text(BASE.replace("timers=[Flush()], ", ""))
    arguments = [*command.split(), f"--core={name}.py:step", f"--json={tmp_path / 'report.json'}"]
    assert run(arguments) == 1
    assert capsys.readouterr().out.startswith("violated: term_stays_zero")
    assert '"violated"' in (tmp_path / "report.json").read_text()


NOT_IN_USE = {
    "called": f"import BASE{CALLS}",
    "a constant": f"from BASE import LIMIT{PLAIN}",
    "by its name": f"__import__('BASE'){PLAIN}",
    "misnamed": f"mine = Variant(servers=3){PLAIN}",
    "in a tuple": f"variant = Variant(servers=3),{PLAIN}",
    "unbound": f"Variant(servers=3){PLAIN}",
    "in a class": f"class Mine:\n    variant = Variant(servers=3){PLAIN}",
    "overwritten": f"from BASE import *{PLAIN}variant = Variant(servers=3)",
    "emptied": f"import BASE{CALLS}variant = Variant()",
    "a lost timer": f"import BASE{CALLS}variant = replace(BASE.variant, timers=[])",
    "a lost property": f"import BASE{CALLS}variant = Variant(timers=BASE.variant.timers)",
}


@pytest.mark.parametrize("source", NOT_IN_USE.values(), ids=NOT_IN_USE)
def test_a_variant_that_is_not_in_use_is_an_error(source, module_with):
    name = module_with(source)
    message = r"_\d+\.py:\d+ declares a Variant that is not in use"
    with pytest.raises(ValueError, match=message):
        additions_of(NamedCore(f"{name}:step"))
    with pytest.raises(ValueError, match=f"{message}.*variant="):
        step_machine(import_module(name).step)


@pytest.mark.expensive
@pytest.mark.parametrize("command", [*COMMANDS, "check", "explore --no-browser"])
def test_each_command_refuses_it(command, module_with, tmp_path, capsys):
    (tmp_path / "run.txt").write_text("timeout 1\n")
    assert run([*command.split(), f"--core={module_with(NOT_IN_USE['called'])}.py:step"]) == 2
    assert "declares a Variant that is not in use" in flat(capsys.readouterr().err)


def test_a_variant_that_only_a_step_loads_is_an_error(module_with):
    name = module_with(CALLS.replace("    return", "    import BASE\n    return"))
    step = import_module(name).step
    with pytest.raises(Exception, match="declares a Variant during a step"):
        step_machine(step).implementation.start(3, 0, 1, ())
    with pytest.raises(ValueError, match="not in use"):  # now it is loaded
        step_machine(step)


def test_the_stateful_test_checks_the_chosen_variant_of_a_calling_step(module_with):
    module = import_module(module_with("import BASE as base" + CALLS.replace("BASE", "base")))
    machine = step_machine(module.step, variant=module.base.variant)
    with pytest.raises(AssertionError, match="term_stays_zero"):
        run_state_machine_as_test(machine, settings=FEW)


def test_one_process_tests_several_variants_and_plain_code(module_with):
    plain = import_module(module_with(f"import logging\nLOG = logging.getLogger(){PLAIN}")).step
    assert variant_tested_with(epochs.step) is epochs.variant
    assert variant_tested_with(stamps.step) is stamps.variant
    assert variant_tested_with(cache(epochs.step)) is epochs.variant
    for step in (plain, reference_step, partial(reference_step)):
        assert variant_tested_with(step) == Variant()


@pytest.mark.parametrize(
    "wrapper",
    [
        "functools.partial",
        "lambda inner: lambda *arguments: inner(*arguments)",
        "lambda inner: lambda c, s, e, table={0: [inner]}: table[0][0](c, s, e)",
        "lambda inner: type('Logged', (), {'inner': inner, 'step': lambda *_: 0})().step",
    ],
)
def test_the_user_chooses_the_variant_of_a_wrapped_step(wrapper, module_with):
    step = import_module(module_with(f"import functools\nwrap = {wrapper}")).wrap(epochs.step)
    with pytest.raises(ValueError, match=r"epochs\.py:\d+ declares .* by variant="):
        step_machine(step)
    assert variant_tested_with(step, variant=epochs.variant) is epochs.variant
    assert variant_tested_with(step, variant=Variant()) == Variant()


@pytest.mark.parametrize(
    "source",
    [
        "import BASE\nstep_machine(BASE.step)",
        "from raft_ref import step\nvariant = Variant(servers=3)\nstep_machine(step)",
    ],
)
def test_a_variant_of_the_unchanged_step_must_be_chosen(source, module_with, tmp_path):
    name = module_with(f"from model_check import step_machine\n{source}")
    (base,) = tmp_path.glob("base_*.py")
    base.write_text(BASE.replace("def step(", "step = original\ndef other("))
    with pytest.raises(ValueError, match="not in use"):
        import_module(name)
