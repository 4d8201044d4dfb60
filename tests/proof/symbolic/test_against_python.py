"""The symbolic run agrees with plain Python on the functions of `programs`, or refuses them.

`rewrite_imports` changes a process for good, so the functions run in a process of their own.
"""

import importlib
import inspect
import linecache
import multiprocessing

import pytest
from hypothesis import settings

from tests.proof.symbolic import exercised, programs, worker

pytestmark = pytest.mark.expensive


def functions_of(*modules):
    """The module and the name of each test case."""
    for name in modules:
        module = importlib.import_module(f"{programs.__name__}.{name}")
        for key, function in vars(module).items():
            is_own = inspect.isfunction(function) and function.__module__ == module.__name__
            if is_own and not key.startswith("_"):
                yield name, key


PROPERTIES = list(functions_of(*programs.FOLLOWED, *programs.DRAWN))


@pytest.fixture(scope="module")
def in_worker():
    with multiprocessing.get_context("spawn").Pool(1, exercised.rewrite_and_record) as pool:
        yield lambda function, *arguments: pool.apply_async(function, arguments).get(timeout=300)


def models_tested_by(in_worker, module, name):
    examples = settings().max_examples // (10 if module in programs.FOLLOWED else 4)
    return in_worker(worker.tested, module, name, examples, settings().derandomize)


@pytest.mark.parametrize(("module", "name"), PROPERTIES)
def test_the_paths_are_sound_and_exact(in_worker, module, name):
    models_tested_by(in_worker, module, name)


def test_each_model_is_compared_with_python(in_worker):
    """For a name that is missing, add a function to one of the modules of `programs`."""
    tested = set().union(*(models_tested_by(in_worker, *each) for each in PROPERTIES))
    untested = sorted(in_worker(worker.names_of_models) - tested)
    assert not untested, " ".join(untested)


@pytest.mark.parametrize(("module", "name"), list(functions_of("guarded")))
def test_correct_code_on_values_that_are_not_followed_raises_on_no_path(in_worker, module, name):
    assert in_worker(worker.errors, module, name) == []


@pytest.mark.parametrize(("module", "name"), list(functions_of(*programs.REFUSED)))
def test_a_refusal_names_the_line(in_worker, module, name):
    places = in_worker(worker.refused_places, module, name)
    assert places
    lines = {linecache.getline(*place) for place in places}
    assert [each for each in lines if not each.endswith("# refused\n")] == []


@pytest.mark.skipif("newest" not in programs.FOLLOWED, reason="needs Python 3.15")
def test_a_module_that_a_step_imports_lazily_is_refused(in_worker):
    refusals, _ = in_worker(worker.compared, "newest", "_change_after_a_lazy_import")
    assert refusals
    assert all("the first import" in each for each in refusals)


@pytest.mark.parametrize(
    ("fault", "name", "expected"),
    [
        ("a lost path", "comparisons", "not sound"),
        ("a lost condition", "comparisons", "not exact"),
        ("a lost operand", "linear_arithmetic", "not sound"),
        ("a wrong number", "linear_arithmetic", "not sound"),
    ],
)
def test_the_comparison_notices_a_fault_in_the_paths(in_worker, fault, name, expected):
    differences = in_worker(worker.compared_with_fault, name, fault)
    assert any(each.startswith(expected) for each in differences)


@pytest.mark.parametrize(
    ("name", "changed"),
    [
        ("behind_a_proxy", "TERMS"),
        ("class_attribute", "Server"),
        ("default_argument", "default_arg"),
    ],
)
def test_a_plain_run_that_changes_a_module_is_noticed(in_worker, name, changed):
    assert changed in in_worker(worker.change_of_shared_state, name)


def test_the_caches_of_constants_are_no_change_of_a_module(in_worker):
    assert in_worker(worker.change_of_shared_state, "caches_of_constants") is None
