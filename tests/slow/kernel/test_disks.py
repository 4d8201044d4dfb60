"""The closed system with asynchronous disks."""

from __future__ import annotations

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from tests.kernel.test_disks import figures

ENTRIES = Bounds(
    disk="async", servers=2, values=1, max_term=2, max_log=2, max_writes=2, restarts=True
)


def test_the_properties_hold_in_two_terms_with_entries() -> None:
    assert figures(Setup(bounds=ENTRIES), "compiled")[0] > 100_000
