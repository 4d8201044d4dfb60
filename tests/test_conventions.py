"""Python calls no inlined function, and the core and the specification need no package."""

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.packaging.shell import succeed
from tests.support.paths import ROOT

pytestmark = pytest.mark.expensive

PACKAGES = ("raft_ref", "spec", "model_check")


def files() -> list[Path]:
    return sorted(path for package in PACKAGES for path in (ROOT / package).rglob("*.py"))


def imported(tree: ast.Module) -> Iterator[str]:
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=names):
                yield from (each.name.split(".")[0] for each in names)
            case ast.ImportFrom(module=str(module)):
                yield module.split(".")[0]
            case _:
                pass


READING_LIST = """
import sys
import model_check.kernel.graph_search, raft_ref.figure_2, spec.properties.figure_3
from hypothesis import HealthCheck, settings
from hypothesis.stateful import run_state_machine_as_test
from model_check import Bounds, Means, Setup, check, step_machine
from tests.test_safety import RaftCluster

check(Setup(bounds=Bounds(servers=2)), means=Means(engine="reference", reduce=True))
for machine in RaftCluster, step_machine(raft_ref.step):
    few = settings(max_examples=2, database=None, deadline=None, suppress_health_check=HealthCheck)
    run_state_machine_as_test(machine, settings=few)
print(*sys.modules)
"""


@pytest.mark.expensive
def test_the_reading_list_of_the_map_loads_no_mutant_and_no_adapter() -> None:
    """Nor does `step_machine`, while its test passes."""
    loaded = succeed([sys.executable, "-c", READING_LIST], ROOT).split()
    assert "networkx" in loaded
    unused = re.compile(r"(model_check|raft_ref)\..*(mutant|adapter|stepped|targets)")
    assert [*filter(unused.match, loaded)] == []


def test_the_core_and_the_specification_need_the_standard_library_alone() -> None:
    """So they run where no package can be installed, such as in a browser."""
    for path in files():
        package, *rest = path.relative_to(ROOT).parts
        if package == "spec" or (package == "raft_ref" and rest[0] not in ("cluster", "entry")):
            tree = ast.parse(path.read_text("utf-8"))
            others = set(imported(tree)) - {"raft_ref", "spec"} - sys.stdlib_module_names
            assert others == set(), path
