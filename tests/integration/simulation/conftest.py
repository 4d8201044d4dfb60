"""Builds the Go skeleton with the faults of ``faults.go``, once for all tests."""

import pytest

from tests.integration.simulation.skeletons import faulty_go
from tests.support.libraries import require_tools


@pytest.fixture(scope="session")
def faulty(tmp_path_factory):
    """The executable, in the directory of its sources."""
    require_tools("etcd-raft")
    return faulty_go(tmp_path_factory.mktemp("skeleton"))
