"""A process passes to the next search only if it is sound, and was started in the same way."""

from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest

from model_check.stepped.protocol import reuse
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.declarations import SLOW_START, WIDE_LIMITS
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess
from model_check.stepped.protocol.reuse import start_or_reuse

ADAPTER = Adapter(command=("java",), servers=3, step_timeout=1)


@pytest.fixture(autouse=True)
def ended(monkeypatch):
    """The numbers of the processes that were ended. No real process starts."""
    numbers, ended = count(), []

    def exchange(_, requests):
        if requests == ["unanswered"]:
            raise AdapterFailed("no answer")
        return requests

    monkeypatch.setattr(reuse, "_idle", [])
    monkeypatch.setattr(Adapter, "reuses_processes", True)
    monkeypatch.setattr(Cluster, "_start_servers", lambda _, init: init)
    monkeypatch.setattr(AdapterProcess, "__init__", lambda it, *_: setattr(it, "id", next(numbers)))
    monkeypatch.setattr(AdapterProcess, "exchange", exchange)
    for name in ("close", "kill"):
        monkeypatch.setattr(AdapterProcess, name, lambda it: ended.append(it.id))
    return ended


@pytest.mark.parametrize(
    ("change", "is_reused"),
    [
        ({"servers": 5}, True),
        ({"options": ((WIDE_LIMITS, "true"),)}, True),
        ({"options": (("storage", "disk"),)}, False),
        ({"step_timeout": 2}, False),
    ],
)
def test_only_the_servers_may_differ(change, is_reused):
    first, other = start_or_reuse(ADAPTER), replace(ADAPTER, **change)
    first.exchange(["answered"])
    first.close()
    second = start_or_reuse(other)
    assert (second.id == first.id, len(second.init.nodes)) == (is_reused, other.servers)


def test_a_process_that_must_be_new_is_reused_afterwards():
    start_or_reuse(ADAPTER).close()
    (new := reuse.start_reusable(ADAPTER)).close()
    assert new.id == start_or_reuse(ADAPTER).id == 1


def test_the_earlier_owner_cannot_touch_the_process(ended):
    (first := start_or_reuse(ADAPTER)).close()
    first.kill()
    first.close()
    assert ([start_or_reuse(ADAPTER).id for _ in range(2)], ended) == ([0, 1], [])
    with pytest.raises(AssertionError, match="another search"):
        first.exchange([])


@pytest.mark.parametrize("damage", ["kill", "discard", "unanswered", "refused settings"])
def test_a_damaged_process_is_ended(ended, damage):
    cluster = start_or_reuse(ADAPTER)
    if damage == "unanswered":
        with pytest.raises(AdapterFailed):
            cluster.exchange([damage])
        cluster.exchange(["answered"])
    elif damage == "refused settings":
        cluster.settings = None
    else:
        getattr(cluster, damage)()
        assert ended == [0]
    cluster.close()
    assert ({*ended}, start_or_reuse(ADAPTER).id) == ({0}, 1)


def test_the_oldest_idle_process_ends_first(ended):
    for cluster in [start_or_reuse(ADAPTER) for _ in range(reuse.MOST_IDLE + 1)]:
        cluster.close()
    assert ended == [0]
    reuse.end_idle_processes()
    assert ended == [*range(reuse.MOST_IDLE + 1)]


@pytest.mark.parametrize(("provided", "is_reused"), [({SLOW_START}, True), (set(), False)])
def test_an_adapter_can_ask_for_reuse(provided, is_reused, monkeypatch):
    monkeypatch.setattr(Adapter, "reuses_processes", False)
    monkeypatch.setattr(Cluster, "_start_servers", lambda *_: SimpleNamespace(provided=provided))
    (first := start_or_reuse(ADAPTER)).close()
    assert (start_or_reuse(ADAPTER).id == first.id) == is_reused
