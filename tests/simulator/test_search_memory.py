"""A long search frees reference cycles, although automatic garbage collection is off."""

from contextlib import closing
from unittest.mock import Mock

import pytest

from model_check.simulator.guided import continuing
from model_check.stepped.servers.adapter import AdapterServers
from tests.support.conversations import setup_of


@pytest.mark.usefixtures("conversations")
@pytest.mark.parametrize(("interval", "collections"), [(10, 1), (1000, 0)])
def test_only_a_long_search_collects_garbage(interval, collections, monkeypatch):
    monkeypatch.setattr(continuing, "MOVES_PER_COLLECTION", interval)
    monkeypatch.setattr(continuing, "gc", collector := Mock())
    with closing(AdapterServers(setup_of("toy"))) as servers:
        assert not any(continuing.ContinuingSearch(servers, "0", lambda: None).discoveries(20))
    assert collector.collect.call_count == collections
