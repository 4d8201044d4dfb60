"""The large cases of `tests.trace.test_traces_etcd`."""

import pytest

from tests.support.etcd_traces import written_by_etcd
from tests.trace import test_traces_etcd as small

pytestmark = pytest.mark.slow("traces")


@pytest.mark.parametrize("name", small.BY_ETCD)
def test_traces_by_etcd_conform_to_their_end(name):
    small.require_conformance(written_by_etcd(name))
