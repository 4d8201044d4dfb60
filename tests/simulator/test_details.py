"""The details of a server's state that guided runs try to reach."""

import pytest

from model_check.simulator.details import of_backlogs
from raft_ref import Entry, Log, PersistentState
from raft_ref.disk import AsyncDisk, Write
from spec.observation.extensions.disk import ReportedState

WRITTEN = PersistentState(1, log=Log((Entry(1, "a"),)))


@pytest.mark.parametrize(
    ("current", "is_detail"),
    [
        pytest.param(WRITTEN, False, id="nothing"),
        pytest.param(PersistentState(2, log=WRITTEN.log), True, id="term"),
        pytest.param(PersistentState(1), True, id="truncation"),
        pytest.param(PersistentState(1, log=WRITTEN.log.compacted(1)), True, id="snapshot"),
    ],
)
def test_a_change_during_a_write_of_entries_is_a_detail(current, is_detail):
    disk = AsyncDisk(PersistentState(1), tuple(map(Write, dict.fromkeys([WRITTEN, current]))))
    assert any(of_backlogs(ReportedState(current, disk=disk), 0)) == is_detail
