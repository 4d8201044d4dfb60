"""The large cases of `tests.recorded.test_traces_etcd`."""

from __future__ import annotations

import pytest

from tests.recorded import test_traces_etcd as small
from tests.support.etcd_traces import written_by_etcd


@pytest.mark.parametrize("name", small.BY_ETCD)
def test_traces_by_etcd_conform_to_their_end(name):
    small.require_conformance(written_by_etcd(name))
