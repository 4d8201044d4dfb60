"""Lasting faults and timer rules report neither the core nor its harmless mutants."""

import pytest

from model_check.raft.mutants import MUTANTS
from model_check.stepped.protocol.core import COMMAND
from tests.detection.soundness import CONTROLS
from tests.support.partial_plans import exit_codes_of_timed_searches
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("soundness")


HARMLESS = [f"mutant={name}" for name in CONTROLS if not MUTANTS[name].stops_progress]


@pytest.mark.parametrize(
    "options", ["disk=async", "disk=async pre_vote=true check_quorum=true", *HARMLESS]
)
def test_a_correct_raft_passes_on_several_seeds(options, monkeypatch):
    flags = (f"--option={option}" for option in options.split())
    seeds = sized(2, full=5)
    assert exit_codes_of_timed_searches(monkeypatch, *flags, "--", *COMMAND, seeds=seeds) == {0}
