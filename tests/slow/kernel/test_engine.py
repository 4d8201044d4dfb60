"""The compiled explorer agrees with the reference explorer on Raft, both correct and broken."""

from __future__ import annotations

from itertools import product

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import NetworkName, Setup
from tests.kernel.test_engine import BROKEN, Break
from tests.support.engines import assert_replays, by_reference, compiled, summary


@pytest.mark.parametrize(("break_core", "setup"), BROKEN)
def test_both_explorers_agree_on_broken_cores(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, setup: Setup
) -> None:
    break_core(monkeypatch)
    expected = by_reference(setup.system())
    for workers, symmetry in product((1, 2), (False, None)):
        found = compiled(setup.system(), workers=workers, symmetry=symmetry)
        assert summary(found) == summary(expected)
        if found.violation is not None:
            assert_replays(setup.system(), found)


@pytest.mark.parametrize(
    ("network", "bounds"),
    [
        ("replayable", Bounds(max_term=1, max_log=1, restarts=True)),
        ("replayable", Bounds(max_term=1, max_log=2, values=1)),
        ("replayable", Bounds(max_term=2, max_log=0)),
        ("replayable", Bounds(servers=4, max_term=1, max_log=0, restarts=True)),
        ("once", Bounds(max_term=1, max_log=0, restarts=True)),
        ("fifo", Bounds(max_term=1, max_log=1, restarts=True)),
    ],
)
def test_both_explorers_agree_on_larger_state_spaces(network: NetworkName, bounds: Bounds) -> None:
    setup = Setup(bounds=bounds, network=network, max_in_flight=1)
    assert summary(compiled(setup.system(), workers=2)) == summary(by_reference(setup.system()))
