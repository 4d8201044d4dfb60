"""The rules on a Raft that pulls are enough, and each of their conditions is needed."""

import pytest

from spec.observation.extensions.pulling import Fetch, FetchDiverged
from tests.support.pulling_model import PullingModel

pytestmark = pytest.mark.slow("rules")


@pytest.mark.parametrize(
    ("servers", "terms", "entries", "disks"),
    [(3, 3, 3, False), (3, 4, 2, False), (3, 3, 2, True), (5, 3, 1, False)],
)
def test_all_that_the_rules_allow_is_safe(servers, terms, entries, disks):
    violated, _ = PullingModel(servers, terms, entries, disks).search()
    assert violated is None


def loses_an_entry(terms=3, **more):
    return PullingModel(terms=terms, entries=2, **more).search()[0] == "LeaderCompleteness"


@pytest.mark.parametrize("key", ["divergence-end", "append-term"])
def test_a_divergence_must_be_true_and_of_the_current_term(key):
    assert loses_an_entry(without=key)


def test_a_fetch_must_match(monkeypatch):
    monkeypatch.setattr(Fetch, "acknowledged_in", lambda fetch, _: fetch.last_log_index)
    assert loses_an_entry()


WIDER = {
    "end_term itself": lambda it, index, term: index < it.end_index and term == it.end_term,
    "the entry at end_index": lambda it, index, term: index == it.end_index,
    "beyond the fetch": lambda it, index, term: (
        index > it.end_index and term <= it.last_log_term < it.term
    ),
    "later terms": lambda it, index, term: (
        it.end_index < index <= it.last_log_index and term < it.term
    ),
    "the leader's term": lambda it, index, term: (
        it.end_index < index <= it.last_log_index and term <= it.last_log_term
    ),
}


@pytest.mark.parametrize("name", WIDER)
def test_a_follower_may_remove_no_more(name, monkeypatch):
    exact = FetchDiverged.excludes
    monkeypatch.setattr(FetchDiverged, "excludes", lambda *it: exact(*it) or WIDER[name](*it))
    assert loses_an_entry(terms=4 if name == "later terms" else 3)
