"""Adapters with arbitrary replies neither crash the checker nor conform."""

import sys

import pytest

from model_check.kernel.explore import Budget
from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Means, Setup
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import AdapterSetup, ConformanceVerdict
from tests.support.paths import SUPPORT

GARBAGE = str(SUPPORT / "garbage.py")


BOUNDS = Bounds(values=1)


def setup(kind: str, seed: int, share: float, bounds: Bounds = BOUNDS) -> AdapterSetup:
    adapter = Adapter(
        command=(sys.executable, GARBAGE, kind, str(seed), str(share)),
        servers=3,
        step_timeout=10.0,
    )
    return AdapterSetup(adapter=adapter, space=Setup(bounds=bounds, rules=True))


def explored(kind: str, seed: int, share: float, bounds: Bounds = BOUNDS) -> ConformanceVerdict:
    try:
        budget = Budget(max_states=3000)
        return conform(
            setup(kind, seed, share, bounds), budget, Means(eager=True, workers=1)
        ).verdict
    except AdapterFailed:
        return "adapter-failed"


def played(kind: str, seed: int, share: float) -> ConformanceVerdict:
    try:
        plan = RunSelection(kinds=("mutants",), workers=1)
        return run_campaign(setup(kind, seed, share), plan).verdict
    except AdapterFailed:
        return "adapter-failed"


@pytest.mark.expensive
def test_an_adapter_with_impossible_states_never_conforms() -> None:
    assert explored("log", 0, 1.0, following("timeout 1", max_log=1)) == "violates"
    assert played("term", 0, 1.0) == "violates"
