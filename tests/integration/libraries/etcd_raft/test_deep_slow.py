"""With its known bugs fixed, etcd raft passes the deepest check without a baseline."""

import pytest

from tests.integration.libraries.etcd_raft import ATOMIC_SNAPSHOT_FLAGS
from tests.support.deep import SEEDS, assert_conforms_with_all_fixes

pytestmark = pytest.mark.slow("etcd_raft_deep")


@pytest.mark.parametrize("seed", SEEDS)
def test_the_fixed_library_conforms(seed, tmp_path):
    assert_conforms_with_all_fixes("etcd-raft", seed, tmp_path, *ATOMIC_SNAPSHOT_FLAGS)
