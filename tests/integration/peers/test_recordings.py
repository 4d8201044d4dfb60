"""Whole recordings of other implementations."""

from dataclasses import replace

from model_check.trace.judge import judge_trace
from model_check.trace.native.reader import read
from spec.monitor.profiles import PROFILES
from tests.support.recorded_runs import placed
from tests.trace.test_traces_changes import recorded


def test_hashicorp_needs_each_of_its_deviations():
    trace, profile = read(placed(recorded("hashicorp"))), PROFILES["hashicorp"]
    assert judge_trace(trace, profile).verdict == "conforms"
    with_only = {
        only.id: judge_trace(trace, replace(profile, deviations=(only,))).verdict
        for only in profile.safety_deviations
    }
    assert with_only == {
        "commits-a-change-by-the-old-quorum": "inconclusive",
        "nonvoter-keeps-its-vote": "violates",
    }
