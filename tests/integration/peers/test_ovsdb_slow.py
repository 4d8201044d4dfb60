"""The large cases of `tests.integration.peers.test_ovsdb`."""

import pytest

from tests.integration.peers.test_ovsdb import Record, record
from tests.support.trace_lines import verdict_on

pytestmark = pytest.mark.slow("peers")


__all__ = ["record"]  # fixtures


def test_a_snapshot_for_a_restarted_server_conforms(record: Record) -> None:
    lines = record("write", "kill", "write", "compact", "write", "restart", "write")
    assert any(b'"raft.InstallSnapshot"' in line for line in lines)
    assert verdict_on(lines).verdict == "conforms"


def test_a_server_that_joins_and_one_that_leaves_conform(record: Record) -> None:
    lines = record("write", "join", "write", "leave", "write")
    assert sum(b'"change"' in line for line in lines) >= 2
    assert verdict_on(lines).verdict == "conforms"
