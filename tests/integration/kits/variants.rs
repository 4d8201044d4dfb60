//! Variants of the template. The arguments name the calls of `flush`, in order, and other mistakes.

use super::example::{Append, Body, Config, Message, Position, Ready};
use super::{Entry, Features, Library, Node, Role, Settings, kit};
use std::mem::take;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The command that leaves only server 2.
const REMOVAL: &[u8] = b"removal";

pub fn has(word: &str) -> bool {
    static WORDS: OnceLock<Vec<String>> = OnceLock::new();
    WORDS.get_or_init(|| std::env::args().collect()).iter().any(|each| each == word)
}

pub fn library() -> Library<Node> {
    let library = Library::new("variant");
    if has("no-flush") {
        return library.unflushed(|_| (None, &[], &[]));
    }
    let timeout = |config: &Config| if has("fixed-timeout") { 10 } else { 10 + config.id };
    let library = library.flush(flush).draw_timeout(timeout);
    if has("never-resets") {
        static ELAPSED: AtomicU64 = AtomicU64::new(0);
        return library.swap_elapsed(|_, elapsed| ELAPSED.swap(elapsed, Relaxed));
    }
    if has("always-resets") {
        return library.swap_elapsed(|_, _| 0);
    }
    if has("clocked") {
        return library.advance_clock(advance_clock);
    }
    if has("restore-now") {
        return library.compact(|_, _, _| {});
    }
    if !has("removals") {
        return library;
    }
    library
        .change(|node, _| assert!(node.raft.propose(REMOVAL.into())))
        .applied(|node, entry| {
            if entry.command == REMOVAL {
                node.raft.voters = [2].into();
            }
        })
        // The one voter may be another server.
        .read(|node, id| {
            if node.raft.voters.len() == 1 {
                node.host.read_ready(id, node.raft.commit);
            }
        })
}

/// Counts ticks. Every message resets the election timer.
fn advance_clock(node: &mut Node, random: u64) {
    node.elapsed += 1;
    if node.raft.role == Role::Leader {
        node.raft.replicate();
    } else if node.elapsed >= 10 + random / 100 && !has("stopped-timer") {
        node.elapsed = 0;
        node.raft.campaign();
    }
}

pub fn features(settings: &Settings) -> Features {
    Features {
        applies_at_once: has("at-once"),
        members_on_apply: true,
        stops_when_removed: true,
        sticky: has("unequal-features") && settings.id() == 2,
        ..Features::default()
    }
}

pub fn entry(index: u64, term: u64, command: Vec<u8>) -> kit::Entry {
    if command != REMOVAL {
        return kit::Entry::command(index, term, command);
    }
    let members = kit::Members { voters: [2].into(), ..Default::default() };
    kit::Entry::change(index, term, members)
}

fn flush(node: &mut Node) -> bool {
    assert!(!has("first-panic"), "cannot bootstrap");
    let Some(mut ready) = node.raft.take_ready() else {
        return has("restless") && node.raft.term > 0;
    };
    std::env::args().for_each(|call| perform(node, &call, &mut ready));
    true
}

fn perform(node: &Node, call: &str, ready: &mut Ready) {
    let host = &node.host;
    let no_op = |index| Entry { index, term: 1, command: Vec::new() };
    match call {
        "state" => host.save_state(ready.term, ready.vote, 0),
        "term" if ready.term != host.disk().term => host.save_state(ready.term, None, 0),
        "vote" => host.save_state(host.disk().term, ready.vote, 0),
        "atomic-vote-state" => host.atomically(|| {
            perform(node, "vote", ready);
            perform(node, "state", ready);
        }),
        "entries" => host.save_entries(take(&mut ready.entries)),
        "overwrite-then-truncate" if !ready.entries.is_empty() => {
            let last = ready.entries[ready.entries.len() - 1].index;
            for entry in take(&mut ready.entries) {
                host.put_entries([entry]);
                host.sync();
            }
            host.truncate(last);
        }
        "rewrite-log" if !ready.entries.is_empty() => {
            let kept = host.disk().entries(..ready.entries[0].index).to_vec();
            host.truncate(0);
            host.save_entries(kept);
        }
        "sync" => host.sync(),
        "send" => host.send(take(&mut ready.messages)),
        "leader-sends" if node.raft.role == Role::Leader => perform(node, "send", ready),
        "follower-sends" if node.raft.role == Role::Follower => perform(node, "send", ready),
        "tell-term" | "tell-commit" if node.raft.role == Role::Leader => {
            let commit = if call == "tell-commit" { node.raft.commit } else { 0 };
            let previous = Position { term: 0, index: 0 };
            let append = Append { previous, entries: Vec::new(), commit };
            host.send([Message { to: 2, term: ready.term, body: Body::Append(append) }]);
        }
        "send-after-save" => host.send_after_save(take(&mut ready.messages)),
        "apply" => host.apply(take(&mut ready.committed)),
        "apply-after-save" => {
            let committed = take(&mut ready.committed);
            host.after_save(|node| node.host.apply(committed));
        }
        // A snapshot stands in for entry 2.
        "restore-now" if matches!(ready.committed[..], [Entry { index: 2, .. }]) => {
            let snapshot = kit::Snapshot::new(2, ready.term, host.machine().members);
            host.save_compaction(snapshot.clone(), 2);
            ready.committed.clear();
            host.restore_now(snapshot);
        }
        "compaction" => host.save_compaction(host.machine(), 0),
        "at-once" => assert_eq!(host.machine().index, node.raft.commit),
        "atomic-sync" => host.atomically(|| host.sync()),
        "entry-0" => host.save_entries([no_op(0)]),
        "entry-9" => host.save_entries([no_op(9)]),
        _ => {}
    }
}
