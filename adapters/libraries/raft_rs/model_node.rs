//! Tests single nodes of raft-rs in the uses that the cluster runs of the checker raft-ref lack:
//! any settings, valid or not, timers that run tick by tick, and proposals of several entries.
//!
//! `node(3)` is a new server 1 of three voters, and `flush` handles its next `Ready`. `require!`
//! and `require_eq!` report a broken promise of the library's documentation to raft-ref.

use crate::members::single_change;
use crate::models::{Random, flush, make_leader, message, node, proposal, try_node};
use crate::storage::{Store, is_change};
use protobuf::Message as _;
use raft::eraftpb::MessageType::*;
use raft::{NO_LIMIT, StateRole, prelude::*};
use std::ops::Range;

pub fn compare(random: &mut Random) {
    for _ in 0..400 {
        let config = random_config(random);
        let is_valid = config.id != 0
            && (1..config.election_tick).contains(&config.heartbeat_tick)
            && (config.election_tick..timeouts(&config).end).contains(&timeouts(&config).start)
            && config.max_inflight_msgs > 0
            && (config.check_quorum || config.read_only_option == ReadOnlyOption::Safe)
            && config.max_uncommitted_size >= config.max_size_per_msg;
        let is_accepted = config.validate().is_ok();
        require_eq!(VALIDATION, is_accepted, is_valid, "is_ok() for {}", describe(&config));
        if config.id == 0 || is_accepted != is_valid {
            continue; // `RawNode::new` would panic
        }
        let node = try_node(&config, random.pick(&[3, 9]));
        require_eq!(VALIDATION, node.is_ok(), is_valid, "is_ok() for {}", describe(&config));
        if let Some(mut node) = node.ok().filter(|_| is_valid) {
            check_election_timer(&mut node, &config);
            check_leader_timers(&mut node, &config);
            check_batch(random);
        }
    }
    check_uninitialized();
    check_older_peers();
    check_lease_reads();
    check_regrouping();
    check_proposals();
    check_non_members();
    check_joint_proposals();
    check_new_timeouts();
    for count in 1..5 {
        let (later, at_once) = (catch_up(count, true), catch_up(count, false));
        require!(FETCH, later.is_some() || at_once.is_none(), "no fetched entry is sent");
    }
}

fn random_config(random: &mut Random) -> Config {
    Config {
        heartbeat_tick: random.pick(&[0, 1, 1, 2, 2, 3]),
        election_tick: random.pick(&[3, 4, 5]),
        min_election_tick: random.pick(&[0, 0, 4, 6]),
        max_election_tick: random.pick(&[0, 0, 5, 7]),
        max_inflight_msgs: random.pick(&[0, 1, 2, 3, 256]),
        max_size_per_msg: random.pick(&[0, 8, 9]),
        max_uncommitted_size: random.pick(&[8, NO_LIMIT]),
        check_quorum: random.pick(&[false, true]),
        pre_vote: random.pick(&[false, true]),
        read_only_option: random.pick(&[ReadOnlyOption::default(), ReadOnlyOption::LeaseBased]),
        // Now and then the id is 0, which is invalid.
        ..Config::new(random.between(0, 9).min(1))
    }
}

fn describe(it: &Config) -> String {
    let ticks = [it.heartbeat_tick, it.election_tick, it.min_election_tick, it.max_election_tick];
    let limits = [it.max_inflight_msgs as u64, it.max_size_per_msg, it.max_uncommitted_size];
    let Config { id, read_only_option, check_quorum, .. } = it;
    format!("id {id}, ticks {ticks:?}, limits {limits:?}, {read_only_option:?}, {check_quorum}")
}

/// Returns the documented range of election timeouts.
fn timeouts(config: &Config) -> Range<usize> {
    let or = |ticks, default| if ticks == 0 { default } else { ticks };
    or(config.min_election_tick, config.election_tick)
        ..or(config.max_election_tick, 2 * config.election_tick)
}

/// Returns the number of ticks until a condition holds, or `None` after a hundred.
fn ticks_until(node: &mut RawNode<Store>, holds: fn(&Raft<Store>) -> bool) -> Option<usize> {
    node.raft.msgs.clear();
    (1..=100).find(|_| {
        node.tick();
        holds(&node.raft)
    })
}

fn check_election_timer(node: &mut RawNode<Store>, config: &Config) {
    // The library draws at random. Of at most five values, 250 draws miss one once in 10^23 times.
    let (mut lowest, mut highest) = (usize::MAX, 0);
    for _ in 0..250 {
        node.raft.reset_randomized_election_timeout();
        let timeout = node.raft.randomized_election_timeout();
        (lowest, highest) = (lowest.min(timeout), highest.max(timeout));
    }
    let range = timeouts(config);
    let is_within = range.contains(&lowest) && range.contains(&highest);
    require!(ELECTION_TIMER, is_within, "a timeout is outside {range:?}");
    for timeout in [lowest, highest].into_iter().filter(|_| is_within) {
        node.raft.set_randomized_election_timeout(timeout);
        let ticks = ticks_until(node, |raft| !raft.msgs.is_empty());
        require_eq!(ELECTION_TIMER, ticks, Some(timeout), "the number of ticks to an election");
    }
}

/// Returns the election timeouts of new nodes, until two differ or the protocol has enough. Returns
/// `None` if the library starts no node, which a run then shows.
pub fn sample_timeouts(id: u64) -> Option<Vec<u64>> {
    let draw =
        || try_node(&Config::new(id), id).ok().map(|it| it.raft.randomized_election_timeout());
    let mut samples = Vec::new();
    while samples.len() < 20 && samples.first() == samples.last() {
        samples.push(std::panic::catch_unwind(draw).ok()?? as u64);
    }
    Some(samples)
}

/// Checks that a new follower or candidate draws its timeout again, which ends split votes.
fn check_new_timeouts() {
    if sample_timeouts(1).is_some_and(|first| first.first() == first.last()) {
        return; // TIMER-VARIES reports a fixed timeout
    }
    let changes: [fn(&mut Raft<Store>); 2] =
        [|raft| raft.become_follower(raft.term, 2), |raft| raft.become_candidate()];
    for change in changes {
        let raft = &mut node(3).raft;
        let first = raft.randomized_election_timeout();
        let is_drawn = (0..100).any(|_| {
            change(raft);
            raft.randomized_election_timeout() != first
        });
        require!(ELECTION_TIMER, is_drawn, "a new {:?} keeps its timeout", raft.state);
    }
}

fn check_leader_timers(node: &mut RawNode<Store>, config: &Config) {
    let (heartbeat, election) = (config.heartbeat_tick, config.election_tick);
    let shown = (node.raft.heartbeat_timeout(), node.raft.election_timeout());
    require_eq!(STATUS, shown, (heartbeat, election), "(heartbeat_timeout, election_timeout)");
    make_leader(node);
    let ticks = ticks_until(node, |raft| raft.state != StateRole::Leader);
    let expected = config.check_quorum.then_some(election);
    require_eq!(LEADER_TIMER, ticks, expected, "the number of ticks until a lone leader yields");
    make_leader(node);
    node.raft.set_check_quorum(false);
    // An additional heartbeat shortens some of the intervals.
    let beats = |raft: &Raft<Store>| raft.msgs.iter().any(|it| it.msg_type == MsgHeartbeat);
    let longest = (0..8).try_fold(0, |most, _| Some(ticks_until(node, beats)?.max(most)));
    require_eq!(HEARTBEAT, longest, Some(heartbeat), "the longest interval between heartbeats");
    node.transfer_leader(2);
    let ticks = ticks_until(node, |raft| raft.lead_transferee.is_none());
    require_eq!(LEADER_TIMER, ticks, Some(election), "the number of ticks of a transfer");
}

/// Passes a proposal of several commands and changes from a follower to a leader.
fn check_batch(random: &mut Random) {
    let mut change = ConfChangeV2::default();
    change.changes.push(single_change(4, ConfChangeType::AddNode));
    let data = change.write_to_bytes().expect("an encoded change");
    let entries = [(); 3].map(|()| {
        let entry_type = random.pick(&[EntryType::EntryNormal, EntryType::EntryConfChangeV2]);
        Entry { entry_type, data: data.clone().into(), ..Entry::default() }
    });
    let (mut follower, mut leader) = (node(3), node(3));
    follower.raft.become_follower(1, 2);
    make_leader(&mut leader);
    let result = follower.step(proposal(entries.to_vec()));
    let result = result.and(flush(&mut follower).into_iter().try_for_each(|it| leader.step(it)));
    let appended = leader.raft.raft_log.unstable_entries();
    require!(PROPOSAL, result.is_ok() && appended.len() == 3, "a batch is not appended");
    let changes = Vec::from_iter(appended.iter().filter(|it| is_change(it)).map(|it| it.index));
    // Only the first change may be appended as one. Index 1 has the leader's empty entry.
    let first = entries.iter().position(is_change).map(|slot| slot as u64 + 2);
    require_eq!(ONE_CHANGE, changes, Vec::from_iter(first), "the list of a batch's changes");
    let is_noted = Some(leader.raft.pending_conf_index) >= first;
    require!(ONE_CHANGE, is_noted, "the change in a batch is not pending");
}

/// Checks proposals with a context or without data, at the limit of uncommitted bytes.
fn check_proposals() {
    let config = Config { max_uncommitted_size: 4, ..Config::new(1) };
    let Ok(mut node) = try_node(&config, 3) else { return };
    make_leader(&mut node);
    let taken = [3, 2, 1, 1].map(|size| node.propose(Vec::new(), vec![1; size]).is_ok());
    require_eq!(
        UNCOMMITTED,
        taken,
        [true, false, true, false],
        "is_ok() for 3, 2, 1, 1 of 4 bytes"
    );
    flush(&mut node);
    make_leader(&mut node);
    // The first entry may exceed the limit, and an empty one always fits. Contexts do not count.
    let taken = [9, 1, 0].map(|size| node.propose(vec![7; 50], vec![1; size]).is_ok());
    require_eq!(UNCOMMITTED, taken, [true, false, true], "is_ok() for 9, 1 and 0 of 4 bytes");
    let unstable = &node.raft.raft_log.unstable;
    let is_kept = unstable.entries.iter().all(|entry| entry.context[..] == [7; 50]);
    require!(PROPOSAL, is_kept, "an entry lacks its context");
    let least: usize = unstable.entries.iter().map(|it| it.data.len() + it.context.len()).sum();
    require!(UNSTABLE_SIZE, unstable.entries_size >= least, "it is below {least}");
}

/// Checks that a joint configuration admits only the change that leaves it, and no other does.
fn check_joint_proposals() {
    let adding = |id| ConfChangeV2 {
        transition: ConfChangeTransition::Explicit,
        changes: vec![single_change(id, ConfChangeType::AddNode)].into(),
        ..ConfChangeV2::default()
    };
    for (is_joint, leaves) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut node = node(3);
        if is_joint {
            let _ = node.apply_conf_change(&adding(4));
        }
        make_leader(&mut node);
        let change = if leaves { ConfChangeV2::default() } else { adding(5) };
        let _ = node.propose_conf_change(Vec::new(), change);
        let is_appended = node.raft.raft_log.unstable_entries().iter().any(is_change);
        require_eq!(ONE_CHANGE, is_appended, is_joint == leaves, "whether a change is appended");
    }
}

/// Passes a non-member's answers to `Raft::step`, which lacks the filter of `RawNode::step`.
fn check_non_members() {
    let mut node = node(3);
    make_leader(&mut node);
    for msg_type in [MsgAppendResponse, MsgHeartbeatResponse, MsgRequestVoteResponse] {
        for reject in [false, true] {
            let _ = node.raft.step(Message { index: 1, reject, ..message(msg_type, 4, 1) });
            require!(REFUSAL, !node.has_ready(), "a non-member's {msg_type:?} has an effect");
        }
    }
}

/// Checks a node that knows no members: it never campaigns, but votes and answers its leader.
fn check_uninitialized() {
    let mut node = node(0);
    let ticks = ticks_until(&mut node, |raft| raft.state != StateRole::Follower);
    require!(PROMOTABLE, ticks.is_none(), "a node without members campaigns");
    for msg_type in [MsgRequestPreVote, MsgRequestVote] {
        let result = node.step(message(msg_type, 2, 1));
        let grants = result.is_ok() && flush(&mut node).iter().any(|answer| !answer.reject);
        require!(VOTES, grants, "a node without members refuses {msg_type:?}");
    }
}

/// Checks positive priorities, which older versions have in another field of a vote request.
fn check_older_peers() {
    // The candidate has these values in the new and the old field. The voter's priority is 2.
    for (priority, old) in [(0, 1), (0, 2), (0, u64::MAX), (1, 1), (3, 3), (-1, 0)] {
        let mut node = node(3);
        node.set_priority(2);
        let request =
            Message { priority, deprecated_priority: old, ..message(MsgRequestVote, 2, 1) };
        let grants = node.step(request).is_ok() && node.raft.vote == 2;
        require_eq!(PRIORITY, grants, old >= 2, "the vote for priority {priority}, formerly {old}");
        let sent = node.campaign().ok().and(node.raft.msgs.pop()).map(|it| it.deprecated_priority);
        require_eq!(PRIORITY, sent, Some(2), "deprecated_priority of a request");
    }
}

/// Checks where lease reads are answered, and with which index. Runs do not draw that setting.
fn check_lease_reads() {
    let read_only_option = ReadOnlyOption::LeaseBased;
    let config = Config { read_only_option, check_quorum: true, ..Config::new(1) };
    let Ok(mut node) = try_node(&config, 3) else { return };
    make_leader(&mut node);
    node.read_index(b"early".to_vec());
    require!(
        READ_STATE,
        node.raft.read_states.is_empty(),
        "a lease read precedes the first commit"
    );
    let _ = node.step(Message { index: 1, ..message(MsgAppendResponse, 2, 1) });
    node.read_index(b"own".to_vec());
    let entries = vec![Entry { data: b"other".to_vec().into(), ..Entry::default() }].into();
    let _ = node.step(Message { entries, ..message(MsgReadIndex, 3, 0) });
    // A leader may ask a quorum, although it has a lease.
    node.ping();
    if let Some(heartbeat) = node.raft.msgs.iter().rfind(|it| it.msg_type == MsgHeartbeat) {
        let context = heartbeat.context.clone();
        let _ = node.step(Message { context, ..message(MsgHeartbeatResponse, 2, 1) });
    }
    let expected = ReadState { index: 1, request_ctx: b"own".to_vec() };
    require_eq!(READ_STATE, node.raft.read_states.last(), Some(&expected), "the last lease read");
    let answer = node.raft.msgs.iter().find(|it| it.msg_type == MsgReadIndexResp);
    require_eq!(
        READ_STATE,
        answer.map(|it| (it.to, it.index)),
        Some((3, 1)),
        "(to, index) of a lease read"
    );
}

/// Checks that an entry which waits for a second group is committed once it needs none.
fn check_regrouping() {
    let ways: [fn(&mut Raft<Store>); 2] =
        [|raft| raft.enable_group_commit(false), |raft| raft.assign_commit_groups(&[(2, 2)])];
    for regroup in ways {
        let mut node = node(3);
        node.raft.enable_group_commit(true);
        node.raft.assign_commit_groups(&[(1, 1), (2, 1), (3, 2)]);
        make_leader(&mut node);
        let _ = node.step(Message { index: 1, ..message(MsgAppendResponse, 2, 1) });
        require_eq!(GROUP_COMMIT, node.raft.raft_log.committed, 0, "the commit index of one group");
        regroup(&mut node.raft);
        require_eq!(COMMITS, node.raft.raft_log.committed, 1, "the commit index with other groups");
    }
}

/// Returns the last entry that a follower is sent once it turns out to lack `count` entries.
fn catch_up(count: usize, fetches_later: bool) -> Option<u64> {
    let mut node = node(3);
    make_leader(&mut node);
    node.step(proposal(vec![Entry::default(); count])).ok()?;
    flush(&mut node);
    node.store().faults.borrow_mut().fetches_later = fetches_later;
    node.step(Message { index: 1, ..message(MsgAppendResponse, 2, 1) }).ok()?;
    for fetch in node.store().faults.take().fetches {
        fetch.complete(&mut node);
    }
    let sent = node.raft.msgs.iter().filter(|message| message.to == 2);
    sent.filter_map(|message| message.entries.last()).map(|entry| entry.index).max()
}
