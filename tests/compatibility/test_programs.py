"""The snippets of each release's docs run, and so do the tests that it wrote."""

import re

import pytest

from model_check import explore
from tests.compatibility import programs
from tests.compatibility.programs import GENERATED, SNIPPETS, WITH_ADAPTER, WITH_SOCKETS, name_of
from tests.compatibility.surface import RELEASES, recorded


def test_each_release_has_programs():
    for paths in (SNIPPETS, GENERATED):
        assert {path.parents[1].name for path in paths} == recorded().keys()


@pytest.mark.expensive
@pytest.mark.parametrize("path", sorted({*SNIPPETS} - {*WITH_SOCKETS}), ids=name_of)
def test_the_snippets_of_the_docs_run(path):
    programs.run_snippets(path)


@pytest.mark.expensive
@pytest.mark.parametrize("path", sorted({*GENERATED} - {*WITH_ADAPTER}), ids=name_of)
def test_a_generated_test_still_finds_its_violation(path):
    (test,) = programs.tests_in(path)
    replay, runs = test.__globals__["replay"], []

    def recording(system, actions):
        runs.append((replay(system, actions), actions))
        return runs[-1][0]

    test.__globals__["replay"] = recording
    with programs.old_forms_allowed(), pytest.raises(AssertionError):
        test()
    ((run, actions),) = runs
    assert run.violation.property == re.match("This run broke (.*):", test.__doc__)[1]
    assert [moment.action for moment in run.moments] == actions


def test_the_protocol_that_the_readme_of_d06e224_points_to_is_explored():
    toys = programs.load(RELEASES / "d06e224/toys.py.txt")
    system, node = toys["counters"], toys["Counters"](resets=True)
    for name in ("NeverCountsDown", "NeverBothAtTwo", "NeverAllAtTwo"):
        assert explore(system(node, toys[name]())).violation.property == name
    assert explore(system(node)).verdict == "holds"
