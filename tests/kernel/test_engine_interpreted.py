"""Before its functions are compiled, the compiled engine interprets them, with the same results."""

from collections.abc import Iterator
from math import inf

import pytest

from model_check.kernel.engine import prepared
from model_check.kernel.engine.compiled import INTERPRETER
from model_check.kernel.engine.explorer import explore
from model_check.kernel.explore import UNLIMITED
from model_check.support.deadline import Deadline
from tests.kernel.test_engine_checkpoints import CASES, SMALL_CASES, result

pytestmark = [pytest.mark.expensive, pytest.mark.filterwarnings("error")]

SEARCHES = SMALL_CASES | {"labelled": CASES["labelled"]}


@pytest.fixture(autouse=True)
def _compiled_before_and_after() -> Iterator[None]:
    prepared.prepare(Deadline())
    yield
    INTERPRETER.is_used = False


def as_if_fresh(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prepared, "is_prepared", lambda: False)
    monkeypatch.setattr(prepared, "MOST_INTERPRETED", inf)
    monkeypatch.setattr(prepared, "_CHILD", "")


@pytest.mark.parametrize("name", SEARCHES)
def test_the_interpreter_finds_the_same(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    system, options = SEARCHES[name]
    expected = result(explore(system, UNLIMITED, options))
    as_if_fresh(monkeypatch)
    found = result(explore(system, UNLIMITED, options))
    assert INTERPRETER.is_used
    assert repr(found.states) == repr(expected.states)  # no number of numpy's
    assert found == expected


def test_a_long_search_goes_on_in_compiled_code(monkeypatch: pytest.MonkeyPatch) -> None:
    system, options = SEARCHES["reduced"]
    expected = result(explore(system, UNLIMITED, options))
    as_if_fresh(monkeypatch)
    monkeypatch.setattr(prepared, "MOST_INTERPRETED", 40)
    monkeypatch.setattr(INTERPRETER, "work", 0)
    was_used: list[bool] = []
    found = explore(
        system, UNLIMITED, options, on_progress=lambda _: was_used.append(INTERPRETER.is_used)
    )
    assert result(found) == expected
    assert (was_used[0], was_used[-1]) == (True, False)
