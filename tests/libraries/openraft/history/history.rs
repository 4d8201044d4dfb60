//! Confirms the real bugs of openraft, whose own integration tests are not in the crate.
//! Each test passes on the release, and fails with its bug.

#[path = "../cluster.rs"]
mod cluster;
#[path = "../store.rs"]
mod store;

use cluster::{Cluster, pass};
use openraft::raft::{AppendEntriesRequest, InstallSnapshotRequest};
use openraft::{CommittedLeaderId, EmptyNode, Entry, EntryPayload, LogId, SnapshotMeta, Vote};

/// Lets a server take a snapshot, and asks it to purge all entries that the snapshot covers.
async fn compact(cluster: &Cluster, id: u64) {
    cluster.raft(id).trigger().snapshot().await.unwrap();
    pass(1).await;
    cluster.raft(id).trigger().purge_log(100).await.unwrap();
    pass(1).await;
}

/// An entry of the first leader that no follower has.
fn distant_entry() -> Option<LogId<u64>> {
    Some(LogId::new(CommittedLeaderId::new(1, 1), 9))
}

#[tokio::test(start_paused = true)]
async fn a_leader_ignores_a_triggered_election() {
    let cluster = Cluster::new(3, 3).await;
    cluster.raft(1).trigger().elect().await.unwrap();
    pass(1).await;
    assert_eq!(cluster.raft(1).current_leader().await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_replaces_an_uncommitted_configuration() {
    let cluster = Cluster::new(4, 3).await;
    cluster.connect(|from, to, _| from != 1 && to != 1);
    let deposed = cluster.raft(1);
    tokio::spawn(async move { deposed.add_learner(4, EmptyNode {}, false).await });
    cluster.elect(2).await;
    assert!(cluster.write(2, "a").await);
    compact(&cluster, 2).await;

    let vote = cluster.raft(2).metrics().borrow().vote;
    let snapshot = cluster.raft(2).get_snapshot().await.unwrap().unwrap();
    cluster.raft(1).install_full_snapshot(vote, snapshot).await.unwrap();
    pass(1).await;
    assert_eq!(cluster.raft(1).metrics().borrow().membership_config.nodes().count(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_restart_rebuilds_a_volatile_snapshot() {
    let cluster = Cluster::new(2, 1).await;
    assert!(cluster.write(1, "a").await);
    compact(&cluster, 1).await;
    cluster.raft(1).shutdown().await.unwrap();
    cluster.stores[&1].data().snapshot = None;
    cluster.start(1).await;
    cluster.raft(1).add_learner(2, EmptyNode {}, false).await.unwrap();
    pass(100).await;
    cluster.raft(1).metrics().borrow().running_state.clone().unwrap();
    assert_eq!(cluster.applied(2), "a");
}

#[tokio::test(start_paused = true)]
async fn entries_in_flight_are_not_purged() {
    let cluster = Cluster::new(3, 3).await;
    cluster.connect(|_, to, _| to != 3);
    cluster.heartbeat(1).await; // the next request to S3 waits behind this one
    assert!(cluster.write(1, "a").await && cluster.write(1, "b").await);
    compact(&cluster, 1).await;
    assert_eq!(cluster.stores[&1].data().purged, None);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_starts_with_its_first_chunk() {
    let cluster = Cluster::new(2, 2).await;
    let last_chunk = InstallSnapshotRequest {
        vote: Vote::new_committed(1, 1),
        meta: SnapshotMeta { last_log_id: distant_entry(), ..Default::default() },
        offset: 4,
        data: b"tail".to_vec(),
        done: true,
    };
    let reply = cluster.raft(2).install_snapshot(last_chunk).await;
    assert_eq!(cluster.applied(2), "");
    assert!(reply.is_err());
}

#[tokio::test(start_paused = true)]
async fn an_empty_request_is_checked() {
    let cluster = Cluster::new(2, 2).await;
    let request = AppendEntriesRequest {
        vote: Vote::new_committed(1, 1),
        prev_log_id: distant_entry(),
        entries: vec![],
        leader_commit: None,
    };
    assert!(cluster.raft(2).append_entries(request).await.unwrap().is_conflict());
}

#[tokio::test(start_paused = true)]
async fn a_sole_voter_reads() {
    let cluster = Cluster::new(1, 1).await;
    assert!(cluster.raft(1).ensure_linearizable().await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_late_request_deletes_no_matching_entries() {
    let follower = Cluster::new(2, 2).await.raft(2);
    let log_id = |index| LogId::new(CommittedLeaderId::new(1, 1), index);
    let entry = |index| Entry { log_id: log_id(index), payload: EntryPayload::Blank };
    for last in [3, 2] {
        let request = AppendEntriesRequest {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(log_id(1)),
            entries: (2..=last).map(entry).collect(),
            leader_commit: Some(log_id(1)),
        };
        assert!(follower.append_entries(request).await.unwrap().is_success());
    }
    pass(1).await;
    assert_eq!(follower.metrics().borrow().last_log_index, Some(3));
}

#[tokio::test(start_paused = true)]
async fn a_removed_leader_ignores_late_progress() {
    let cluster = Cluster::new(4, 4).await;
    cluster.connect(|_, to, _| to != 4); // a request to S4 is always pending
    let removed = cluster.raft(1);
    removed.change_membership([2, 3, 4], false).await.unwrap();
    removed.runtime_config().tick(true); // it steps down at a tick
    pass(1000).await;
    assert!(removed.with_raft_state(|state| state.server_state.is_learner()).await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn the_first_entry_can_be_purged() {
    let cluster = Cluster::new(1, 1).await;
    cluster.raft(1).trigger().snapshot().await.unwrap();
    pass(1).await;
    cluster.raft(1).trigger().purge_log(0).await.unwrap();
    pass(1).await;
    assert_eq!(cluster.stores[&1].data().purged.map(|it| it.index), Some(0));
}
