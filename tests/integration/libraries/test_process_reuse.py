"""A process of an adapter serves one search after another, but never two at once."""

from contextlib import closing
from dataclasses import replace

import psutil
import pytest

from model_check.stepped.protocol import reuse
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.reuse import end_idle_processes, start_or_reuse
from raft_ref import ElectionTimeout
from tests.support.conversations import setup_of


class ReusedAdapter(Adapter):
    reuses_processes = True


ADAPTER = ReusedAdapter(**vars(setup_of("settings").adapter))


@pytest.fixture
def first():
    with closing(start_or_reuse(ADAPTER)) as cluster:
        yield cluster
    end_idle_processes()
    assert not psutil.pid_exists(pid(cluster))


def pid(cluster):
    return cluster._process.pid


def term_after_timeout(cluster):
    return cluster.perform(1, [ElectionTimeout()], from_start=False)[0].state.current_term


def test_the_next_search_gets_new_servers_in_the_same_process(first):
    assert term_after_timeout(first) == 1
    first.close()
    with closing(start_or_reuse(replace(ADAPTER, servers=5))) as second:
        assert (pid(second), len(second.init.states)) == (pid(first), 5)
        first.kill()
        first.close()
        end_idle_processes()
        assert term_after_timeout(second) == 1


def test_other_options_get_another_process_and_the_oldest_ends(first, monkeypatch):
    monkeypatch.setattr(reuse, "MOST_IDLE", 1)
    first.close()
    (second := start_or_reuse(replace(ADAPTER, options=(("pre_vote", "true"),)))).close()
    assert [psutil.pid_exists(pid(each)) for each in (first, second)] == [False, True]


def test_a_process_with_an_unread_reply_ends(first, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(first, "_read_line", interrupt)
    with pytest.raises(KeyboardInterrupt):
        term_after_timeout(first)
    first.close()
    assert not psutil.pid_exists(pid(first))


def test_a_process_that_died_while_idle_is_replaced(first):
    first.close()
    psutil.Process(pid(first)).kill()
    with closing(start_or_reuse(ADAPTER)) as second:
        assert term_after_timeout(second) == 1
