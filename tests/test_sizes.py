"""The smaller size keeps each value of a parameter, and the full size keeps every case."""

from itertools import product
from types import SimpleNamespace

import pytest

from tests.support import sizes


@pytest.mark.parametrize(
    ("is_full", "named", "surplus"), [(False, 6, "ay bx cy"), (False, 2, ""), (True, 6, "")]
)
def test_only_further_combinations_are_left_out(is_full, named, surplus, monkeypatch):
    monkeypatch.setattr(sizes, "IS_FULL_SIZE", is_full)
    marks = [pytest.mark.parametrize("name", values) for values in ("abc", "xy")]
    items = [
        SimpleNamespace(
            nodeid=f"t[{case}]", case=case, get_closest_marker=bool, iter_markers=lambda _: marks
        )
        for case in map("".join, product("abc", "xy"))
    ]
    assert [it.case for it in sizes.surplus_combinations(items[:named])] == surplus.split()


@pytest.mark.parametrize(("is_full", "kept"), [(False, [1, -2]), (True, [1, -1, -2, 2])])
def test_only_the_smaller_size_takes_a_sample(is_full, kept, monkeypatch):
    monkeypatch.setattr(sizes, "IS_FULL_SIZE", is_full)
    cases = 1, -1, -2, 2
    assert sizes.sampled(cases, 2) == sizes.one_for_each(cases, abs) == kept
