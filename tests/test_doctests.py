"""The examples in the docstrings of the source are true."""

import doctest
import linecache
from importlib import import_module

import pytest

from raft_ref.entry import OURS
from tests.support.paths import ROOT

WITH_EXAMPLES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
    for package in OURS
    for path in (ROOT / package).rglob("*.py")
    if ">>> " in path.read_text("utf-8")
)


def test_the_packages_have_examples():
    assert {"raft_ref", "model_check"} <= set(WITH_EXAMPLES)


@pytest.mark.expensive
@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_the_examples_of_a_module(name):
    linecache.clearcache()  # or each docstring would check all files that earlier tests have read
    failed, attempted = doctest.testmod(import_module(name), optionflags=doctest.ELLIPSIS)
    assert attempted
    assert not failed
