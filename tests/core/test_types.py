"""`Log`, `IndexMap`, the roles and `Config`, compared with simple models."""

import re
from dataclasses import replace
from itertools import combinations, product
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.raft.strategies import configs, entries, index_maps, logs
from raft_ref import (
    Candidate,
    Config,
    Entry,
    Follower,
    Index,
    IndexMap,
    Leader,
    Log,
    Members,
    NodeState,
    PreCandidate,
    Role,
    Window,
)
from raft_ref.members import members
from raft_ref.types import role_name
from tests.support.examples import for_all


def as_dict(log: Log) -> dict[Index, Entry]:
    """The entries of a log by index."""
    return dict(enumerate(log.entries, start=log.snapshot_index + 1))


# --- Log ---------------------------------------------------------------------------------------

LOGS = logs()
POSITIONS = range(13)


@for_all(LOGS)
def test_a_log_finds_the_entries_it_holds_and_no_others(log: Log) -> None:
    for index in POSITIONS:
        assert log.entry_at(index) == as_dict(log).get(index)


@for_all(LOGS)
def test_a_log_knows_the_terms_of_its_entries_and_of_its_base(log: Log) -> None:
    terms = {log.snapshot_index: log.snapshot_term} | {
        index: entry.term for index, entry in as_dict(log).items()
    }
    for index in POSITIONS:
        assert log.term_at(index) == terms.get(index)


@for_all(LOGS)
def test_a_log_ends_with_its_last_entry_or_its_base(log: Log) -> None:
    assert log.last_index == max(as_dict(log), default=log.snapshot_index)
    assert log.last_term == log.term_at(log.last_index)


@for_all(LOGS)
def test_between_returns_the_entries_of_a_range(log: Log) -> None:
    for after, until in product(POSITIONS, repeat=2):
        expected = [entry for index, entry in as_dict(log).items() if after < index <= until]
        assert list(log.between(after, until)) == expected


@for_all(LOGS, st.lists(entries(), max_size=3))
def test_append_adds_only_at_the_end(log: Log, added: list[Entry]) -> None:
    longer = log.append(*added)
    assert longer.entries == (*log.entries, *added)
    assert (longer.snapshot_index, longer.snapshot_term) == (log.snapshot_index, log.snapshot_term)


@for_all(LOGS)
def test_truncation_removes_from_the_index_on_and_keeps_the_base(log: Log) -> None:
    for index in POSITIONS:
        kept = log.truncate_from(index)
        assert as_dict(kept) == {at: entry for at, entry in as_dict(log).items() if at < index}
        assert (kept.snapshot_index, kept.snapshot_term) == (log.snapshot_index, log.snapshot_term)


def test_an_empty_log_ends_at_index_0_in_term_0() -> None:
    assert (Log().last_index, Log().last_term, Log().term_at(0)) == (0, 0, 0)
    assert Log().entry_at(0) is None
    assert Log().term_at(1) is None


def test_a_log_does_not_hold_entries_that_its_snapshot_covers() -> None:
    log = Log((Entry(3, "c"),), snapshot_index=2, snapshot_term=1)
    assert [log.term_at(index) for index in range(5)] == [None, None, 1, 3, None]
    assert log.entry_at(2) is None


def test_the_configuration_index_is_that_of_the_last_such_entry_or_of_the_base() -> None:
    log = Log((Entry(1, "a"), Entry(1, None, Members.all_voting({1})), Entry(1, "b")), 2, 1)
    assert [log.configuration_index(until) for until in range(1, 7)] == [2, 2, 2, 4, 4, 4]


def test_entries_and_logs_are_ordered_by_all_that_reports_show_of_them() -> None:
    one, two = frozenset({1}), frozenset({2})
    configurations = [Members(one), Members(one, learners=two), Members(one, two), Members(two)]
    ascending = [
        Entry(1, None),
        *(Entry(1, None, each) for each in configurations),
        Entry(1, ""),
        Entry(1, "a"),
        Entry(2, None),
    ]
    for (i, first), (j, second) in product(enumerate(ascending), repeat=2):
        assert (first < second) == (Log((first,)) < Log((second,))) == (i < j)
    assert Log() < Log((), 1, 1)


# --- IndexMap ----------------------------------------------------------------------------------


@given(index_maps([4, 0, 7]))
def test_an_index_map_is_a_mapping(indexes: IndexMap) -> None:
    model = dict(indexes.pairs)
    assert dict(indexes) == model
    assert len(indexes) == 3
    assert list(indexes) == [0, 4, 7]
    assert list(indexes.values()) == [model[server] for server in (0, 4, 7)]
    assert 5 not in indexes
    with pytest.raises(KeyError, match="5"):
        indexes[5]


@given(index_maps([1, 2, 3]), st.sampled_from([1, 2, 3]), st.integers(0, 9))
def test_with_index_changes_only_one_server(indexes: IndexMap, server: int, index: Index) -> None:
    before = dict(indexes)
    assert dict(indexes.with_index(server, index)) == before | {server: index}
    assert dict(indexes) == before


def test_a_uniform_index_map_has_each_server_once_in_order() -> None:
    assert IndexMap.uniform((3, 1, 2), 5).pairs == ((1, 5), (2, 5), (3, 5))
    assert IndexMap.uniform((), 5) == IndexMap()


@given(index_maps([1, 2]), index_maps([1, 2]))
def test_index_maps_compare_and_hash_by_content(one: IndexMap, other: IndexMap) -> None:
    assert (one == other) == (one.pairs == other.pairs)
    assert hash(one) == hash(IndexMap(tuple(one.pairs)))


@pytest.mark.parametrize("servers", [(2, 1), (1, 1), (1, 3, 2), (-1, 1)])
def test_servers_of_an_index_map_must_ascend(servers: tuple[int, ...]) -> None:
    with pytest.raises(ValueError, match="servers must ascend from 0, each once"):
        IndexMap(tuple((server, 0) for server in servers))


# --- roles -------------------------------------------------------------------------------------


def test_roles_have_the_names_that_adapters_and_traces_use() -> None:
    votes = frozenset({1})
    roles: list[Role] = [
        Follower(),
        PreCandidate(votes),
        Candidate(votes),
        Leader(IndexMap(), IndexMap()),
    ]
    assert list(map(role_name, roles)) == ["follower", "pre_candidate", "candidate", "leader"]


# --- Config ------------------------------------------------------------------------------------


CONFIGS = configs()


def subsets(servers: frozenset[int]) -> list[frozenset[int]]:
    sizes = range(len(servers) + 1)
    return [frozenset(each) for size in sizes for each in combinations(sorted(servers), size)]


@for_all(CONFIGS)
def test_peers_are_the_other_servers_in_order(config: Config) -> None:
    assert list(config.peers) == [
        server for server in sorted(config.servers) if server != config.id
    ]


@for_all(CONFIGS)
def test_a_majority_has_more_servers_than_it_lacks(config: Config) -> None:
    known = members(config, NodeState())
    for some in subsets(config.servers | {12}):
        inside, missing = config.servers & some, config.servers - some
        assert known.is_quorum(some) == (len(inside) > len(missing))


@for_all(CONFIGS)
def test_any_two_majorities_overlap(config: Config) -> None:
    quorums = filter(members(config, NodeState()).is_quorum, subsets(config.servers | {12}))
    for one, other in combinations(quorums, 2):
        assert one & other & config.servers


SMALLEST = Config(id=0, servers=frozenset({0}), max_entries_per_append=1, max_size_per_append=1)


def test_a_config_may_have_the_smallest_values() -> None:
    assert replace(SMALLEST, pipelining=Window(1, 1)).peers == ()


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"servers": frozenset({2, 1})}, "server 0 is not one of the servers [1, 2]"),
        ({"servers": frozenset({-1, 0})}, "servers must not be negative: [-1, 0]"),
        ({"max_entries_per_append": 0}, "max_entries_per_append must be at least 1, not 0"),
        ({"max_size_per_append": 0}, "max_size_per_append must be at least 1, not 0"),
        ({"read_index": True, "lease_reads": True}, "choose read_index or lease_reads, not both"),
        ({"single_server_changes": True, "auto_leave": True}, "auto_leave needs joint_consensus"),
        (
            {"members_on_apply": True},
            "members_on_apply needs single_server_changes or joint_consensus",
        ),
    ],
)
def test_an_invalid_config_is_refused_with_the_reason(
    changes: dict[str, Any], problem: str
) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(problem)}$"):
        replace(SMALLEST, **changes)


def test_raising_an_index_never_lowers_it():
    assert IndexMap().raised(2, 5).raised(2, 3).pairs == ((2, 5),)
