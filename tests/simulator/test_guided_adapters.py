"""Guided runs on the toy adapters."""

from contextlib import closing

import pytest

from model_check.encoding.cache import BoundedCache
from model_check.simulator.guided import search
from model_check.simulator.shorten import shortened
from model_check.stepped.protocol import reported_state
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from tests.support.conversations import setup_of

pytestmark = pytest.mark.expensive


def test_a_search_does_not_depend_on_what_is_cached(conversations, monkeypatch):
    for size in (1 << 22, 0):
        monkeypatch.setattr(reported_state, "_STATES", BoundedCache(most=size))
        with closing(AdapterServers(setup_of("prevote"))) as servers:
            assert search.GuidedSearch(servers, "0").violating_run(200) is None
    assert conversations[0].requests == conversations[1].requests


@pytest.mark.usefixtures("conversations")
@pytest.mark.parametrize(
    ("bug", "rule"), [("forgets-vote", "RESTART-VOTE"), ("commits-alone", "COMMIT-QUORUM")]
)
def test_a_bug_is_found_and_confirmed_with_the_rule_that_it_breaks(bug, rule):
    setup = setup_of(f"toy bug={bug}")
    with closing(AdapterServers(setup)) as servers:
        run = shortened(search.GuidedSearch(servers, "0").violating_run(3000))
    assert confirmed(setup, run).breach.rule.id == rule
