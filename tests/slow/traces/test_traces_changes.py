"""Traces with membership changes: legal ones are judged to the end, and others are caught."""

from __future__ import annotations

from dataclasses import replace

import pytest

from model_check.oracle.traces.judge import judge_trace
from model_check.oracle.traces.native.reader import read
from spec.monitor.profiles import PROFILES
from tests.oracle import test_traces_changes as small
from tests.support.recorded_runs import placed
from tests.support.snapshot_traces import LOGGERS


@pytest.mark.parametrize("logger", LOGGERS)
@pytest.mark.parametrize("seed", range(1, 14))
def test_random_runs_of_the_core_are_not_accused(seed, logger):
    small.not_accused(seed, 200, logger)


def test_hashicorp_needs_each_of_its_departures():
    trace, profile = read(placed(small.recorded("hashicorp"))), PROFILES["hashicorp"]
    assert judge_trace(trace, profile).verdict == "conforms"
    with_only = {
        only.id: judge_trace(trace, replace(profile, departures=(only,))).verdict
        for only in profile.safety_departures
    }
    assert with_only == {
        "commits-a-change-by-the-old-quorum": "inconclusive",
        "nonvoter-keeps-its-vote": "violates",
    }
