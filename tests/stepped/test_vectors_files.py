"""The files of a tiny vector suite: their layout, their runs, and the list of their problems."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.cover import cover
from model_check.stepped.vectors.check import check_suite
from model_check.stepped.vectors.reading import Written, read_traces
from model_check.stepped.vectors.suite import Suite, make_suite

TINY = Bounds(servers=2, max_term=1, max_log=0, values=1)


@pytest.fixture(scope="module")
def suite() -> Iterator[Suite]:
    """Without the known bugs, which take most of the time."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("model_check.stepped.vectors.bugs.harmful_mutants", lambda _: ())
        yield make_suite(TINY)


def problems_of(suite: Suite) -> list[str]:
    return [str(each) for each in check_suite(Written(suite.files, suite.texts))]


@pytest.mark.expensive
def test_the_envelope_is_indented_evenly_and_has_no_escapes(suite: Suite) -> None:
    """Other bytes would make `vectors check` refuse every suite that was written before."""
    for name in suite.files:
        text = suite.texts[name].decode()
        head = text.partition('\n{"id":')[0]
        assert head.startswith('{\n  "')
        assert '\n  "generator": {\n    "name": "raft-ref",\n' in head
        assert head.endswith('\n  },\n  "cases": [')
        assert "§5" in head
        assert text.endswith("}\n  ]\n}\n")


@pytest.mark.expensive
def test_the_traces_are_read_as_the_runs_that_they_were_made_of(
    suite: Suite, tmp_path: Path
) -> None:
    (tmp_path / "trace.json").write_bytes(suite.texts["trace.json"])
    runs = zip(suite.traces.cases, cover(TINY), strict=True)
    assert list(read_traces(tmp_path, 2)) == [run for _, run in runs]


@pytest.mark.expensive
def test_a_suite_as_it_was_made_has_no_problems(suite: Suite) -> None:
    assert problems_of(suite) == []


@pytest.mark.expensive
def test_a_missing_case_is_not_also_reported_as_different_bytes(suite: Suite) -> None:
    first, *others = suite.steps.cases
    changed = replace(suite, steps=msgspec.structs.replace(suite.steps, cases=others))
    assert problems_of(changed) == [f"step.json: {first.id}: this case is missing"]


def test_a_wrong_id_is_not_also_reported_as_a_missing_case(suite: Suite) -> None:
    first, *others = suite.steps.cases
    cases = [msgspec.structs.replace(first, id="step-x"), *others]
    changed = replace(suite, steps=msgspec.structs.replace(suite.steps, cases=cases))
    assert problems_of(changed) == [f"step.json: step-x: its contents have the id {first.id}"]


def test_a_field_of_the_envelope_is_reported_once_and_without_a_case(suite: Suite) -> None:
    changed = replace(suite, traces=msgspec.structs.replace(suite.traces, rules={}))
    assert problems_of(changed) == ["trace.json: rules is not what this version would write"]
