"""Rungs on an implementation behind an adapter."""

from __future__ import annotations

import sys
from dataclasses import replace

import pytest

from model_check.kernel.deadline import Deadline
from model_check.ladder.foreign import foreign_subject
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.guided.shortcuts import Shortcuts
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from tests.ladder.test_ladder import rung_named
from tests.support import in_process
from tests.support.paths import PEERS


@pytest.mark.parametrize("options", [(), (("bug", "ignores-logs"),)], ids=["correct", "wrong"])
def test_shortcuts_that_lead_elsewhere_change_no_result(options, monkeypatch):
    def result():
        found = subject.search(rung, frozenset(), Deadline())
        return found.incomplete, found.size, [each.names for each in found.faults]

    monkeypatch.setattr(Adapter, "start", in_process.start)
    command = sys.executable, str(PEERS / "toy/adapter.py")
    adapter = Adapter(command=command, servers=3, options=options, step_timeout=10)
    setup = ForeignSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    rung = replace(rung_named("adapter", "random-1"), steps=300)
    with foreign_subject(setup, Deadline()) as subject:
        expected, to, taken = result(), Shortcuts.to, []
        monkeypatch.setattr(Shortcuts, "to", lambda *key: taken.append(key) or to(*key)[:-1])
        assert (result(), subject.failure) == (expected, None)
    assert taken
    assert (expected[0], bool(expected[2])) == (None, bool(options))
