//! Bugs of openraft, shown on its public API without raft-ref. A test passes while its bug exists.

mod cluster;
mod store;

use cluster::{Cluster, pass};
use openraft::{EmptyNode, error::Fatal};

#[tokio::test(start_paused = true)]
async fn a_deposed_leader_sends_the_entries_of_its_successor() {
    let cluster = Cluster::new(5, 5).await;
    cluster.connect(|from, to, _| (from <= 2) == (to <= 2));
    assert!(!cluster.write(1, "a").await && !cluster.write(1, "b").await);
    cluster.elect(3).await;
    assert!(cluster.write(3, "X").await && cluster.write(3, "Y").await);

    // A heartbeat to S2 is lost. Entry 4 queues up behind it, and is replaced before the timeout.
    cluster.connect(|from, to, _| from == 3 && to == 1);
    cluster.heartbeat(1).await;
    assert!(!cluster.write(1, "c").await);
    cluster.connect(|from, to, _| matches!((from, to), (3, 1) | (1, 2)));
    pass(100).await;

    cluster.connect(|from, to, _| from != 3 && to != 3);
    cluster.elect(2).await;
    cluster.raft(2).ensure_linearizable().await.unwrap();
    assert_eq!([cluster.applied(2), cluster.applied(3)], ["abY", "XY"]);
}

#[tokio::test(start_paused = true)]
async fn a_joint_configuration_is_left_in_both_directions() {
    let cluster = Cluster::new(5, 3).await;
    for id in [4, 5] {
        cluster.raft(1).add_learner(id, EmptyNode {}, true).await.unwrap();
    }
    // Entry 4, the joint configuration, is committed. Entry 5, the new voters, reaches nobody.
    cluster.connect(|_, _, last_entry| last_entry < 5);
    let first = cluster.raft(1);
    tokio::spawn(async move { first.change_membership([1, 4, 5], false).await });
    pass(1).await;

    // S2 is elected by both halves, loses contact with the new one, and returns to the old one.
    cluster.connect(|from, to, last_entry| from == 2 && (to == 3 || last_entry == 0));
    cluster.elect(2).await;
    cluster.raft(2).change_membership([1, 2, 3], false).await.unwrap();

    cluster.connect(|from, to, _| matches!((from, to), (2, 3) | (1, 4 | 5)));
    cluster.elect(1).await;
    assert!(cluster.write(2, "old").await && cluster.write(1, "new").await);
    assert_eq!([cluster.applied(1), cluster.applied(2)], ["new", "old"]);
}

/// Returns a cluster whose leader has purged entries that S3 lacks.
async fn with_a_follower_that_needs_a_snapshot() -> Cluster {
    let cluster = Cluster::new(3, 3).await;
    cluster.connect(|_, to, _| to != 3);
    assert!(cluster.write(1, "a").await && cluster.write(1, "b").await);
    cluster.raft(1).trigger().snapshot().await.unwrap();
    pass(1).await;
    cluster.raft(1).trigger().purge_log(3).await.unwrap();
    pass(100).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn the_log_is_purged_although_the_snapshot_cannot_be_stored() {
    let cluster = with_a_follower_that_needs_a_snapshot().await;
    let store = &cluster.stores[&3];
    store.data().fails_to_install = true;
    cluster.connect(|_, _, _| true);
    pass(1000).await;
    let state = cluster.raft(3).metrics().borrow().running_state.clone();
    assert!(matches!(state, Err(Fatal::StorageError(_))), "{state:?}");
    assert_eq!(store.data().purged.unwrap().index, 3);
    assert!(store.data().snapshot.is_none() && cluster.applied(3).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_log_is_purged_before_the_snapshot_is_stored() {
    let cluster = with_a_follower_that_needs_a_snapshot().await;
    let store = &cluster.stores[&3];
    store.data().installs_slowly = true;
    cluster.connect(|_, _, _| true);
    pass(1000).await;
    cluster.connect(|from, _, _| from != 1);
    cluster.raft(3).shutdown().await.unwrap();
    assert_eq!(store.data().purged.unwrap().index, 3);
    assert!(store.data().snapshot.is_none());

    store.data().installs_slowly = false;
    cluster.start(3).await;
    pass(1000).await;
    cluster.raft(3).trigger().elect().await.unwrap();
    pass(1).await;
    let state = cluster.raft(3).metrics().borrow().running_state.clone();
    assert!(matches!(state, Err(Fatal::StorageError(_))), "{state:?}");
}

#[tokio::test(start_paused = true)]
async fn a_restarted_leader_reads_a_reverted_state_machine() {
    let cluster = Cluster::new(3, 3).await;
    let snapshot = cluster.stores[&1].data().machine.clone();
    assert!(cluster.write(1, "a").await);
    cluster.raft(1).shutdown().await.unwrap();
    cluster.stores[&1].data().machine = snapshot;

    cluster.connect(|_, _, last_entry| last_entry == 0);
    cluster.start(1).await;
    cluster.raft(1).ensure_linearizable().await.unwrap();
    assert_eq!(cluster.applied(1), "");
}

#[tokio::test(start_paused = true)]
async fn nobody_is_elected_after_a_leader_restarts_during_its_removal() {
    let cluster = Cluster::new(2, 2).await;
    cluster.connect(|_, _, last_entry| last_entry < 3);
    let first = cluster.raft(1);
    tokio::spawn(async move { first.change_membership([2], false).await });
    pass(1).await;
    cluster.raft(1).shutdown().await.unwrap();
    cluster.start(1).await;

    cluster.connect(|_, _, _| true);
    for id in [1, 2] {
        cluster.raft(id).runtime_config().tick(true);
    }
    pass(60_000).await;
    assert!(cluster.raft(2).metrics().borrow().current_term > 10);
    assert!(!cluster.write(1, "a").await && !cluster.write(2, "a").await);
}

#[tokio::test(start_paused = true)]
async fn a_deposed_leader_does_not_resume_a_purge() {
    let cluster = Cluster::new(3, 3).await;
    cluster.connect(|from, to, _| (from, to) != (1, 3));
    pass(1000).await;
    assert!(cluster.write(1, "a").await);
    cluster.raft(1).trigger().snapshot().await.unwrap();
    pass(1).await;
    cluster.raft(1).trigger().purge_log(2).await.unwrap();
    cluster.raft(2).trigger().elect().await.unwrap();
    pass(1).await;
    assert!(cluster.write(2, "b").await);

    cluster.connect(|_, _, _| true);
    (1..=3).for_each(|id| cluster.raft(id).runtime_config().tick(true));
    pass(60_000).await;
    cluster.raft(1).trigger().purge_log(2).await.unwrap();
    pass(1000).await;
    assert_eq!(cluster.raft(1).metrics().borrow().snapshot.unwrap().index, 2);
    assert_eq!(cluster.stores[&1].data().purged, None);
}

#[tokio::test(start_paused = true)]
async fn a_restart_purges_entries_that_its_snapshot_lacks() {
    let cluster = Cluster::new(3, 3).await;
    cluster.raft(3).trigger().snapshot().await.unwrap();
    cluster.connect(|_, to, _| to != 3);
    assert!(cluster.write(1, "a").await);

    // S3 crashes in install_snapshot, between its state machine and its snapshot.
    cluster.raft(3).shutdown().await.unwrap();
    cluster.stores[&3].data().machine = cluster.stores[&1].data().machine.clone();
    cluster.start(3).await;
    pass(60_000).await;
    let snapshot = cluster.raft(3).get_snapshot().await.unwrap().unwrap();
    assert!(snapshot.meta.last_log_id < cluster.stores[&3].data().purged);
}

#[tokio::test(start_paused = true)]
async fn no_snapshot_follows_the_entries_that_commit_during_a_build() {
    let cluster = Cluster::new(1, 1).await;
    cluster.stores[&1].data().builds_slowly = true;
    cluster.raft(1).trigger().snapshot().await.unwrap();
    pass(1).await;
    for _ in 0..6000 {
        assert!(cluster.write(1, "").await); // the default policy is LogsSinceLast(5000)
    }
    cluster.raft(1).runtime_config().tick(true);
    let snapshot_end = || cluster.raft(1).metrics().borrow().snapshot.unwrap().index;
    pass(600_000).await;
    assert_eq!(snapshot_end(), 1);

    assert!(cluster.write(1, "").await);
    pass(600_000).await;
    assert_eq!(snapshot_end(), 6002);
}
