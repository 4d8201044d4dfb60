"""Long traces spill to temporary files: the verdict is the same, and memory does not grow."""

import gc
from collections import Counter

import pytest

from model_check.trace import spilling
from model_check.trace.etcd.reader import read as read_etcd
from model_check.trace.judge import judge_trace
from model_check.trace.native.reader import read as read_native
from model_check.trace.steps import TraceStep
from raft_ref import AppendEntries, Entry
from spec.monitor.profiles import ETCD
from spec.observation import shared_log
from tests.support.etcd_traces import random_etcd_trace, written_by_etcd
from tests.support.paths import TRACES
from tests.support.recorded_runs import CALM, placed, random_trace

pytestmark = pytest.mark.expensive


def spill_early(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(spilling, "ITEMS_IN_MEMORY", 2)
    monkeypatch.setattr(spilling, "PAGE", 3)
    monkeypatch.setattr(spilling, "BLOCK", 2)
    monkeypatch.setattr(shared_log, "LINKS_IN_MEMORY", 4)


def test_spilling_changes_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    names = ("ovsdb_votes", "pyraftlog", "raftos")
    traces = [(TRACES / f"{name}.ndjson").read_bytes().splitlines() for name in names]
    traces += [random_trace(3, 50, 1), random_etcd_trace(3, 25, 2)]

    def verdicts() -> list[object]:
        read = (
            (read_etcd if b'"nid"' in each[0] else read_native)(placed(each)) for each in traces
        )
        return [(each.matched, each.violation, each.reason) for each in map(judge_trace, read)]

    in_memory = verdicts()
    spill_early(monkeypatch)
    assert verdicts() == in_memory


def test_a_recording_of_etcd_that_spills_conforms_to_its_end(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    spill_early(monkeypatch)
    trace = read_etcd(placed(written_by_etcd("interaction_slow_follower_after_compaction")))
    found = judge_trace(trace, ETCD)
    assert (found.violation, found.reason) == (None, None)
    assert found.matched == len(trace.steps) > 2 * spilling.PAGE


def test_steps_messages_and_entries_leave_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    spill_early(monkeypatch)
    gc.freeze()  # so that only new objects are collected and counted
    kinds, alive = {TraceStep, AppendEntries, Entry, shared_log.Chain}, []

    def count(checked: int) -> None:
        if checked in (100, 300):
            gc.collect()
            alive.append(Counter(type(each) for each in gc.get_objects() if type(each) in kinds))

    trace = read_native(placed(random_trace(3, 300, 1, CALM)))
    assert judge_trace(trace, on_progress=count).verdict == "conforms"
    early, late = alive
    assert [kind for kind in kinds if late[kind] > early[kind] + 10] == []
