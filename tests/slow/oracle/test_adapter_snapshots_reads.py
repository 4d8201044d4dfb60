"""Snapshots, reads and leases behind adapters."""

from __future__ import annotations

import pytest

from model_check.studies.mutant_adapter import COMMAND
from tests.support.peers import OF_READS, OF_SNAPSHOTS, options_in, play


@pytest.mark.parametrize(
    "options", ["reads=index", "reads=index disk=async noop", "reads=lease transfer noop pre_vote"]
)
def test_the_core_conforms_in_played_runs(options: str) -> None:
    chosen = options_in(f"snapshots max_entries=3 {options}")
    result = play(COMMAND, "mutants", "partitions", walks=25, options=chosen)
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(OF_SNAPSHOTS | OF_READS)
