"""Wherever the budget ends after a violation was met, the check reports a finding."""

import sys
from dataclasses import replace

import pytest

from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.consequences import with_consequences
from model_check.plan.execution import run_plan
from model_check.plan.guided import GuidedSearchRunner
from model_check.plan.variants import with_further_causes
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from tests.support import in_process
from tests.support.deadlines import alarm_at_call
from tests.support.paths import PEERS
from tests.support.plans import search_named


@pytest.mark.expensive
@pytest.mark.parametrize("calls", [1, 3, 30, 300, 3_000, 10_000, 30_000])
@pytest.mark.usefixtures("shared_self_tests")
def test_the_signal_may_come_in_any_phase(calls, monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    command, bug = (sys.executable, str(PEERS / "toy/adapter.py")), ("bug", "ignores-logs")
    adapter = Adapter(command=command, servers=3, options=(bug,), step_timeout=60)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    search = replace(search_named("adapter", "random-1"), steps=300)
    with (
        adapter_subject(setup, Deadline()) as subject,
        alarm_at_call(monkeypatch, GuidedSearchRunner._add_findings, calls) as deadline,
    ):
        result = run_plan(subject, [search], deadline)
        result = with_consequences(with_further_causes(result, deadline), deadline)
    assert deadline.left == 0
    assert result.causes
