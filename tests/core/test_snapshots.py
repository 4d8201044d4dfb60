"""§7, Figure 13: compaction, and sending and installing snapshots."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Compact,
    Follower,
    InstallSnapshot,
    Log,
    ResetElectionTimer,
    Restore,
    Window,
)
from raft_ref.messages import as_append_entries
from raft_ref.types import Members
from tests.support.cluster import Cluster, appends, entries_of, sent

SNAPSHOT = InstallSnapshot(
    source=1, destination=2, term=3, last_included_index=2, last_included_term=2
)
ACKNOWLEDGED = AppendEntriesReply(source=2, destination=1, term=3, success=True, match_index=2)


def follower_with(*terms: int) -> Cluster:
    return Cluster([], terms, []).using("snapshots")


def without_the_third(cluster: Cluster) -> Cluster:
    """S1 and S2 commit an entry, and S1 appends another."""
    cluster.elect(1, voters=[2])
    cluster.request(1, "x")
    cluster.settle(among=[1, 2])
    cluster.request(1, "y")
    cluster.lose()
    return cluster


@pytest.mark.parametrize(("index", "base"), [(-1, 0), (0, 0), (1, 1), (2, 2), (3, 0), (4, 0)])
def test_only_applied_entries_are_compacted(index: int, base: int) -> None:
    cluster = without_the_third(Cluster([1], [1], []).using("snapshots"))
    before = cluster[1]
    assert cluster.occur(1, Compact(index)) == ()
    assert cluster[1] == before.with_log(Log(before.log.entries[base:], base, base))


def test_without_the_feature_no_entry_is_discarded() -> None:
    cluster = without_the_third(Cluster([1], [1], []))
    cluster.occur(1, Compact(1))
    cluster.receive(replace(SNAPSHOT, destination=3))
    assert cluster[1].log.base == cluster[3].log.base == (0, 0)


def test_a_log_cannot_be_compacted_beyond_its_end() -> None:
    with pytest.raises(ValueError, match="no entry 1"):
        Log().compacted(1)


@pytest.mark.parametrize(("index", "kind"), [(1, AppendEntries), (2, InstallSnapshot)])
def test_the_snapshot_is_sent_exactly_if_the_next_entry_is_gone(index: int, kind: type) -> None:
    cluster = without_the_third(Cluster([1], [1], [1]).using("snapshots"))
    cluster.occur(1, Compact(index))
    to_second, to_third = sent(cluster.heartbeat(1))
    assert (type(to_second), type(to_third)) == (AppendEntries, kind)
    if kind is InstallSnapshot:
        members = Members.all_voting({1, 2, 3})
        assert to_third == replace(SNAPSHOT, destination=3, term=2, members=members)


@pytest.mark.parametrize("window", [None, Window(1), Window(8)])
@pytest.mark.parametrize("hints", [False, True])
@pytest.mark.parametrize("stale", [[], [1], [1, 1, 1, 1, 1]])
def test_a_new_leader_backs_off_to_its_snapshot(
    stale: list[int], hints: bool, window: Window | None
) -> None:
    log = [1, 2, 2, 3]
    cluster = Cluster(log, log, stale, conflict_hints=hints, pipelining=window).using("snapshots")
    cluster.compact(1, 2)
    cluster.elect(1, voters=[2])
    cluster.settle()
    assert cluster[3].log == cluster[1].log
    assert cluster.leader(1).match_index[3] == 4


def test_with_pipelining_the_entries_after_a_snapshot_follow_it() -> None:
    cluster = Cluster([1], [1], [], pipelining=Window(8)).using("snapshots")
    cluster.compact(1, 1)
    cluster.elect(1, voters=[2])
    cluster.deliver(AppendEntries, to=3)
    cluster.deliver(AppendEntriesReply)
    assert [type(each) for each in sent(cluster.heartbeat(1))] == [AppendEntries, InstallSnapshot]
    _, to_third = appends(cluster.request(1, "x"))
    assert (to_third.prev_log_index, len(to_third.entries)) == (1, 1)


@pytest.mark.parametrize("terms", [(), (1,), (1, 1), (1, 1, 1)])
def test_a_log_without_the_last_included_entry_is_discarded(terms: tuple[int, ...]) -> None:
    cluster = follower_with(*terms)
    outputs = cluster.receive(SNAPSHOT)
    assert outputs[:2] == (Restore(2, 2), ResetElectionTimer())
    assert sent(outputs) == [ACKNOWLEDGED]
    state = cluster[2]
    assert (state.log, state.commit_index, state.last_applied) == (Log((), 2, 2), 2, 2)
    assert (state.current_term, state.role) == (3, Follower(1))


def test_a_log_with_the_last_included_entry_keeps_what_follows() -> None:
    cluster = follower_with(1, 2, 2)
    first, second, third = entries_of(1, 2, 2)
    outputs = cluster.receive(SNAPSHOT)
    assert outputs[:-1] == (Apply(1, first), Apply(2, second), ResetElectionTimer())
    assert sent(outputs) == [ACKNOWLEDGED]
    assert cluster[2].log == Log((third,), 2, 2)


@pytest.mark.parametrize("base", [2, 3])
def test_a_late_snapshot_is_only_acknowledged(base: int) -> None:
    cluster = follower_with(1, 2, 2, 3)
    cluster.compact(2, base)
    before = cluster[2]
    assert sent(cluster.receive(SNAPSHOT)) == [ACKNOWLEDGED]
    assert cluster[2] == replace(before, role=Follower(1))


def test_a_snapshot_that_ends_at_the_commit_index_does_not_compact_the_log() -> None:
    cluster = follower_with(1, 2, 3)
    cluster.receive(as_append_entries(SNAPSHOT))
    before = cluster[2]
    assert before.commit_index == SNAPSHOT.last_included_index
    assert sent(cluster.receive(SNAPSHOT)) == [ACKNOWLEDGED]
    assert cluster[2] == before


def test_a_snapshot_of_an_earlier_term_is_rejected() -> None:
    cluster = follower_with(4)
    before = cluster[2]
    rejection = replace(ACKNOWLEDGED, term=4, success=False, match_index=0)
    assert sent(cluster.receive(SNAPSHOT)) == [rejection]
    assert cluster[2] == before


def test_a_leader_ignores_a_snapshot_of_its_own_term() -> None:
    cluster = follower_with()
    cluster.elect(2, voters=[3], term=3)
    before = cluster[2]
    assert cluster.receive(SNAPSHOT) == ()
    assert cluster[2] == before
