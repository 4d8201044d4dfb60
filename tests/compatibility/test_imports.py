"""Old import paths give the present objects, and tell the caller where these are."""

import copy
import sys
import warnings
from importlib import import_module
from types import ModuleType
from unittest import mock

import pytest

import model_check
import spec
from model_check.compat.signatures import CHANGED
from raft_ref.compat import imports, moves
from raft_ref.compat.changes import renamed_keywords
from tests.compatibility.programs import old_forms_allowed
from tests.compatibility.surface import PACKAGES


def run(program):
    """The names that a program defines, and its warnings, which must all point at it."""
    names = {}
    with warnings.catch_warnings(record=True, action="always") as caught:
        exec(compile(program, "program.py", "exec"), names)  # noqa: S102
    assert {(each.category, each.filename) for each in caught} <= {
        (DeprecationWarning, "program.py")
    }
    return names, [str(each.message) for each in caught]


@pytest.fixture(autouse=True)
def _no_old_module_is_imported():
    for name, module in [*sys.modules.items()]:
        is_alias = name.partition(".")[0] in PACKAGES and module.__name__ != name
        if is_alias or isinstance(module, imports._StandIn):
            package, _, own = name.rpartition(".")
            del sys.modules[name]
            if package in sys.modules:
                vars(sys.modules[package]).pop(own, None)


@pytest.mark.parametrize(
    ("old", "present"),
    [
        ("model_check.system.Node", "model_check.kernel.node.Node"),
        ("model_check.system.System", "model_check.kernel.system.System"),
        ("model_check.watch.PropertyWatch", "model_check.kernel.monitor.PropertyMonitor"),
        ("model_check.check.Setup", "model_check.raft.check.Setup"),
        ("model_check.mutants.MUTANTS", "model_check.raft.mutants.MUTANTS"),
        ("model_check.raft.Bounds", "model_check.raft.bounds.Bounds"),
        ("raft_ref.types.Config", "raft_ref.config.Config"),
        ("raft_ref.cluster.server.Server", "raft_ref.cluster.server.server.Server"),
        ("spec.rules.vote_once", "spec.rules.vote.vote_once"),
    ],
)
def test_an_old_name_is_the_present_object(old, present):
    module, _, name = old.rpartition(".")
    names, messages = run(f"from {module} import {name}")
    home, _, now = present.rpartition(".")
    assert names[name] is getattr(import_module(home), now)
    assert messages[-1] == f"{old} is deprecated: use {present}"


@pytest.mark.parametrize(
    ("old", "present"),
    [
        ("spec.forms", "spec.property_forms"),
        ("raft_ref.cluster.processes", "raft_ref.cluster.io.local_cluster"),
        ("model_check.mutants.persistence", "model_check.raft.mutants.persistence"),
    ],
)
def test_a_module_that_only_moved_is_the_present_module(old, present):
    names, messages = run(f"import {old} as module")
    assert names["module"] is import_module(present)
    assert messages[-1] == f"the module {old} is deprecated: use {present}"


def test_an_old_package_gives_the_old_form_of_its_submodule():
    import_module("model_check.raft.mutants.mutant")
    names, _ = run("from model_check.mutants import mutant\nkind = mutant.Kind")
    assert names["kind"] is import_module("model_check.raft.mutants.mutant").MutantKind


def test_all_names_of_an_old_module_can_be_imported_at_once():
    names, _ = run("from model_check.system import *")
    assert {"Node", "Watch", "System", "Occur"} <= names.keys()


@pytest.mark.parametrize(
    ("module", "old", "present"),
    [
        ("raft_ref.types", "Config", "Entry"),
        ("raft_ref.cluster.simulation", "Scale", "SimulationScale"),
        ("model_check.linearizability.models", "Register", "Model"),
    ],
)
def test_a_star_import_gives_the_names_that_a_module_has_lost(module, old, present):
    names, messages = run(f"from {module} import *")
    assert {old, present} <= names.keys()
    assert messages == [], "a present program may do the same"
    assert old not in getattr(sys.modules[module], "__all__", ())
    names, _ = run(f"{old} = {present} = 'own'\nfrom {module} import *")
    assert names[old] == "own"
    assert names[present] != "own"


def test_a_patch_of_an_old_module_reaches_the_function_of_its_name():
    function = model_check.check
    with old_forms_allowed():
        with mock.patch("model_check.check.check", return_value="patched"):
            names, _ = run("import model_check.check\nresult = model_check.check.check()")
        assert names["result"] == "patched"
        assert model_check.check.check is sys.modules["model_check.check"].check is function


@pytest.mark.parametrize(
    ("program", "error"),
    [
        ("import model_check.nothing", ModuleNotFoundError),
        ("import model_check.mutants.nothing", ModuleNotFoundError),
        ("from model_check.system import Nothing", ImportError),
        ("from model_check.raft import Nothing", ImportError),
    ],
)
def test_what_no_release_had_is_missing(program, error):
    with pytest.raises(error, match="othing"):
        run(program)


@pytest.mark.parametrize(("name", "other"), [("explore", "Budget"), ("check", "Setup")])
@pytest.mark.parametrize("is_module_first", [True, False])
def test_an_old_module_and_the_function_of_its_name_both_work(name, other, is_module_first):
    function = getattr(model_check, name)
    lines = [f"import model_check.{name}", f"from model_check import {name} as exported"]
    names, _ = run("\n".join(lines if is_module_first else lines[::-1]))
    assert names["exported"] is getattr(model_check, name) is function
    assert getattr(function, name) is function
    assert getattr(function, other) is getattr(sys.modules[function.__module__], other)


def test_main_of_the_command_line_is_a_module_and_a_function(monkeypatch):
    names, messages = run("from model_check.cli import main")
    assert (names["main"], messages) == (sys.modules["model_check.cli.main"], [])
    monkeypatch.setattr(names["main"], "main", lambda: "called")
    names, messages = run("from model_check.cli import main\nresult = main()")
    assert names["result"] == "called"
    assert "use model_check.cli.main.main()" in messages[0]


def test_a_package_is_copied_and_pickled_by_its_name():
    assert copy.deepcopy(spec) is spec


@pytest.mark.expensive
def test_every_row_leads_to_what_it_lists():
    for old in moves.MOVED:
        assert moves.present_modules(old) or moves.exists(old), old
        for home in moves.homes_of(old):
            assert moves.exists(home.module) or moves.present_modules(home.module), home
            assert [name for name in home.names if moves.find(old, name) is None] == [], old


def test_every_change_has_found_its_class_or_function():
    for place in CHANGED:
        module, _, name = place.partition(":")
        homes = [each for each in moves.successors(module) if moves.exists(each)]
        values = [(each, vars(import_module(each)).get(name)) for each in homes]
        assert any(value and getattr(value, "__module__", at) == at for at, value in values), place


@pytest.fixture
def moving(tmp_path, monkeypatch):
    """The package ``moving``, in which ``first.inner`` became ``second.inner``, then ``third``."""
    for folder in ("moving", "moving/third"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "__init__.py").touch()
    (tmp_path / "moving/third/__init__.py").write_text("EXPORTED = 3")
    (tmp_path / "moving/third/inner.py").write_text("def new(value):\n    return value")
    (tmp_path / "moving/first/__pycache__").mkdir(parents=True)  # as git leaves it
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(moves, "MOVED", {})
    monkeypatch.setattr(imports, "_CHANGED", {})
    import_module("moving")
    rows = {
        "moving.first": "moving.second",
        "moving.first.inner": "moving.second.inner: * old=new",
        "moving.second": "moving.third",
    }
    imports.keep("moving", rows, {"moving.second.inner:new": renamed_keywords({"was": "value"})})
    yield
    for name in [each for each in sys.modules if each.partition(".")[0] == "moving"]:
        del sys.modules[name]


@pytest.mark.usefixtures("moving")
def test_a_module_that_moves_again_needs_one_more_row():
    names, messages = run("from moving.first.inner import old\nresult = old(was=7)")
    assert names["result"] == 7
    assert "moving.first.inner.old is deprecated: use moving.third.inner.new" in messages
    assert not any("second" in each for each in messages)
    with old_forms_allowed():
        module = import_module("moving.second.inner")
    assert type(module) is ModuleType
    assert module is sys.modules["moving.third.inner"]


@pytest.mark.usefixtures("moving")
def test_a_row_may_leave_out_its_package_and_its_own_module():
    imports.keep("moving", {".fourth": ".third.inner", ".third.inner": "older=new"})
    names, messages = run("from moving.fourth import older")
    assert names["older"] is sys.modules["moving.third.inner"].new
    assert messages[-1].endswith(".older is deprecated: use moving.third.inner.new")


@pytest.mark.usefixtures("moving")
def test_the_folder_that_an_old_package_has_left_does_not_hide_it():
    names, messages = run("from moving.first import *")
    assert names["EXPORTED"] == 3
    assert messages[0] == "the module moving.first is deprecated: use moving.third"
