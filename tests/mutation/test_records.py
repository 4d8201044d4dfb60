"""The records agree with the source, the tests and the documentation."""

from __future__ import annotations

import re

import pytest

from tests.mutation import first_run, records
from tests.mutation.packages import COMPILED, ONLY_SAMPLED, OWNERS, PACKAGES
from tests.mutation.places import Project
from tests.mutation.recorded import GONE
from tests.mutation.score import table
from tests.support.paths import ROOT

PROJECT = Project(ROOT)
RECORDED = 22
"""The faults of each package in the fixed set."""


def test_every_path_of_a_package_exists() -> None:
    assert [path for path in OWNERS if not (ROOT / path).exists()] == []


def test_all_compiled_functions_are_where_the_cache_is_cleared() -> None:
    decorated = re.compile(r"^@(compiled|inlined|compiled_and_inlined)$", re.MULTILINE)
    compiled = [file for file, text in PROJECT.sources.items() if decorated.search(text)]
    assert compiled
    assert all(file.startswith(COMPILED) for file in compiled)


@pytest.mark.parametrize("package", [it for it in PACKAGES if it not in ONLY_SAMPLED])
def test_no_recorded_fault_is_lost(package: str) -> None:
    explained = records.equivalent(package) | records.retired(package)
    assert len(records.recorded_killers(package) | explained) == RECORDED
    assert [change for change, why in explained.items() if len(why.split()) < 5] == []


@pytest.mark.parametrize("package", PACKAGES)
def test_the_code_of_every_recorded_fault_exists(package: str) -> None:
    recorded = [*records.recorded_killers(package), *records.equivalent(package)]
    gone = [f"{change}\n  {GONE}" for change in recorded if PROJECT.place_of(change) is None]
    assert not gone, "\n".join(gone)


def test_every_recorded_killer_is_run_by_the_command_of_the_readme(
    request: pytest.FixtureRequest,
) -> None:
    recorded = {test for name in PACKAGES for test in records.recorded_killers(name).values()}
    assert [test for test in recorded if PROJECT.test(test) is None] == []
    config = request.config
    if config.args_source is pytest.Config.ArgsSource.TESTPATHS and not config.option.keyword:
        ids = {item.nodeid for item in request.session.items}
        killers = set(map(PROJECT.test, recorded))
        assert killers - ids - {each.partition("[")[0] for each in ids} == set()


def test_the_documentation_links_every_first_run_and_shows_the_score_of_its_seed() -> None:
    page = (ROOT / "docs/explanation/checking-the-checker.md").read_text("utf-8")
    for path in first_run.FIRST_RUNS.glob("*.json"):
        assert f"first_runs/{path.name})" in page
    (seed,) = re.findall(r"tests\.mutation --seed (\d+)", page)
    run = first_run.load(int(seed))
    assert run is not None
    _, score = table(run.trials).split("\n\n")
    assert score in page, f"python -m tests.mutation --show --seed {seed}"
