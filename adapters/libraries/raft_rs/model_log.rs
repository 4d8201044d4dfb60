//! Tests the containers of raft-rs against plain vectors, under random operations: `MemStorage`,
//! `RaftLog` and `Inflights`.
//!
//! The tests need no cluster, and run once in the adapter through which the checker raft-ref drives
//! raft-rs. `node(3)` is a new server 1 of three voters. `require!` and `require_eq!` report a
//! difference as a broken promise of the library's documentation.

use crate::check_ready::excessive_size;
use crate::models::{Random, flush, node};
use crate::protocol::Position;
use crate::storage::{Store, position_of, snapshot};
use raft::{GetEntriesContext, Inflights, NO_LIMIT, RaftLog, Result};
use raft::{StorageError::*, prelude::*, storage::MemStorage};
use std::collections::VecDeque;
use std::panic::{self, AssertUnwindSafe};

pub fn compare(random: &mut Random) {
    for _ in 0..40 {
        compare_storage(random);
        compare_raft_log(random);
        compare_inflights(random);
    }
    check_panics();
}

/// A log: the last discarded entry, and the entries after it.
#[derive(Clone, Default)]
struct Model {
    base: Position,
    entries: Vec<Entry>,
}

impl Model {
    fn last(&self) -> u64 {
        self.base.index + self.entries.len() as u64
    }

    fn term(&self, index: u64) -> u64 {
        self.entries.iter().find(|it| it.index == index).map_or(self.base.term, |it| it.term)
    }

    /// Replaces the entries after `previous` with some of `term`, and returns those.
    fn append(&mut self, previous: u64, term: u64, random: &mut Random) -> Vec<Entry> {
        self.entries.retain(|entry| entry.index <= previous);
        for index in previous + 1..=previous + random.between(1, 4) {
            let data = vec![b'x'; random.pick(&[0, 2, 30])].into();
            self.entries.push(Entry { index, term, data, ..Entry::default() });
        }
        self.slice(previous + 1, u64::MAX, NO_LIMIT)
    }

    fn slice(&self, low: u64, high: u64, limit: u64) -> Vec<Entry> {
        let mut entries = self.entries.clone();
        entries.retain(|entry| (low..high).contains(&entry.index));
        while excessive_size(&entries, limit).is_some() {
            entries.pop();
        }
        entries
    }

    /// Returns a description of a random range for which `read` is wrong, if it finds one.
    fn wrong_range(
        &self,
        random: &mut Random,
        read: &dyn Fn(u64, u64, u64) -> Result<Vec<Entry>>,
    ) -> Option<String> {
        (0..4).find_map(|_| {
            let low = random.between(self.base.index, self.last());
            let high = random.between(low, self.last()) + 1;
            // These sizes in bytes cut a range after different numbers of entries.
            let limit = random.pick(&[0, 8, 12, 16, 44, NO_LIMIT]);
            let is_kept = low > self.base.index;
            let expected = is_kept.then(|| self.slice(low, high, limit)).ok_or(Compacted.into());
            (read(low, high, limit) != expected)
                .then(|| format!("[{low}, {high}) in {limit} bytes"))
        })
    }
}

fn at_once() -> GetEntriesContext {
    GetEntriesContext::empty(false)
}

fn members(id: u64) -> ConfState {
    ConfState::from((vec![id], vec![]))
}

fn compare_storage(random: &mut Random) {
    let storage = MemStorage::new_with_conf_state(members(1));
    let (mut log, mut state) = (Model::default(), RaftState::new(HardState::default(), members(1)));
    for term in 1..16 {
        let hard_state = &mut state.hard_state;
        let index = random.between(hard_state.commit, log.last());
        // Commit (0), compact (1), apply a snapshot (2), set the states (3), or else append.
        let result = match random.between(0, 6) {
            0 if index > log.base.index => {
                (hard_state.commit, hard_state.term) = (index, log.term(index));
                state.conf_state = members(term);
                storage.wl().commit_to_and_set_conf_states(index, Some(members(term)))
            }
            1 => {
                let first = random.between(0, hard_state.commit);
                log.entries.retain(|entry| entry.index >= first);
                log.base.index = log.base.index.max(first.saturating_sub(1));
                storage.wl().compact(first)
            }
            2 => {
                log = Model { base: Position { index: index + 1, term }, entries: Vec::new() };
                (hard_state.commit, hard_state.term) = (index + 1, hard_state.term.max(term));
                state.conf_state = members(term);
                storage.wl().apply_snapshot(snapshot(log.base, members(term)))
            }
            3 => {
                (hard_state.term, hard_state.vote, state.conf_state) = (term + 3, 2, members(term));
                storage.wl().set_hardstate(hard_state.clone());
                storage.wl().set_conf_state(members(term));
                Ok(())
            }
            _ => storage.wl().append(&log.append(index, term, random)),
        };
        require_eq!(MEM_STORAGE, result, Ok(()), "the result of a valid write");
        check_storage(&storage, &log, &state, random);
    }
}

fn check_storage(storage: &MemStorage, log: &Model, state: &RaftState, random: &mut Random) {
    let (first, last, commit) = (log.base.index + 1, log.last(), state.hard_state.commit);
    if let Some(index) = first.checked_sub(2).filter(|&index| index > 0) {
        let result = storage.wl().apply_snapshot(snapshot(Position { index, term: 1 }, members(1)));
        require_eq!(MEM_STORAGE, result, Err(SnapshotOutOfDate.into()), "an old snapshot's result");
        require_eq!(MEM_STORAGE, storage.term(u64::MAX), Err(Unavailable.into()), "a far term");
    }
    require_eq!(MEM_STORAGE, storage.first_index(), Ok(first), "first_index()");
    require_eq!(MEM_STORAGE, storage.last_index(), Ok(last), "last_index()");
    for index in first.min(commit)..=last {
        require_eq!(MEM_STORAGE, storage.term(index), Ok(log.term(index)), "term({index})");
    }
    require_eq!(MEM_STORAGE, storage.term(last + 1), Err(Unavailable.into()), "the next term");
    let is_gone = storage.term(0) == Err(Compacted.into());
    require!(MEM_STORAGE, is_gone || log.base.term == 0, "term(0) is known after a snapshot");
    let read = |low, high, limit| storage.entries(low, high, limit, at_once());
    if let Some(range) = log.wrong_range(random, &read) {
        require!(MEM_STORAGE, false, "the entries {range} are wrong");
    }
    let stored = storage.initial_state().unwrap_or_default();
    require_eq!(MEM_STORAGE, stored.hard_state, state.hard_state, "the hard state");
    require_eq!(MEM_STORAGE, stored.conf_state, state.conf_state, "the ConfState");
    storage.wl().trigger_snap_unavailable();
    let delayed = Err(SnapshotTemporarilyUnavailable.into());
    require_eq!(MEM_STORAGE, storage.snapshot(0, 2), delayed, "a delayed snapshot");
    let last_committed = Position { index: commit, term: log.term(commit) };
    let expected = Ok(snapshot(last_committed, state.conf_state.clone()));
    require_eq!(MEM_STORAGE, storage.snapshot(0, 2), expected, "the snapshot");
    let is_old = storage.snapshot(last, 2).is_ok_and(|it| it.get_metadata().index < last);
    require!(MEM_STORAGE, !is_old, "a snapshot lacks the requested index {last}");
    if first <= last {
        storage.wl().trigger_log_unavailable(true);
        let result = storage.entries(first, last + 1, None, GetEntriesContext::empty(true));
        let is_kept = storage.wl().take_get_entries_context().is_some();
        let is_delayed = is_kept && result == Err(LogTemporarilyUnavailable.into());
        require!(MEM_STORAGE, is_delayed, "trigger_log_unavailable delays no fetch");
    }
}

fn compare_raft_log(random: &mut Random) {
    let (mut node, mut model) = (node(3), Model::default());
    let mut writes = VecDeque::new();
    for term in 1..24 {
        let log = &mut node.raft.raft_log;
        let index = random.between(log.committed, model.last());
        // Commit (0), restore a snapshot (1), begin a write (2, 3), complete writes (4, 5), or
        // append.
        match random.between(0, 8) {
            0 => log.commit_to(index),
            1 => {
                model = Model { base: Position { index: index + 1, term }, entries: Vec::new() };
                let persisted = log.persisted;
                log.restore(snapshot(model.base, members(1)));
                let kept = log.snapshot(0, 2).ok().as_ref().and_then(position_of);
                require_eq!(RAFT_LOG, kept, Some(model.base), "the unstable snapshot");
                require!(RAFT_LOG, log.snapshot(index + 2, 2).is_err(), "a snapshot is too old");
                require_eq!(RAFT_LOG, log.unstable.maybe_term(index), None, "a discarded term");
                require!(PERSISTED, log.persisted <= persisted, "an unwritten snapshot raises it");
            }
            2 | 3 => {
                let (is_announced, mut ready) = (node.has_ready(), node.ready());
                require!(HAS_READY, is_announced || !ready.must_sync(), "a write is not announced");
                node.mut_store().save(&mut ready).expect("a Ready that can be stored");
                writes.push_back((ready.number(), model.clone()));
                node.advance_append_async(ready);
            }
            4 | 5 => {
                let count = writes.len().min(random.pick(&[1, 2]));
                if let Some((number, disk)) = writes.drain(..count).next_back() {
                    node.on_persist_ready(number);
                    check_persisted(node.raft.raft_log.persisted, &disk, &model);
                }
            }
            _ => {
                let entries = model.append(index, term, random);
                let result = log.maybe_append(index, model.term(index), 0, &entries);
                require_eq!(RAFT_LOG, result, Some((index + 1, model.last())), "maybe_append()");
            }
        }
        check_raft_log(&mut node.raft.raft_log, &model, random);
    }
}

/// Checks the persisted index after a write, whose entries may have been replaced since.
fn check_persisted(persisted: u64, disk: &Model, log: &Model) {
    let is_shared =
        |index| log.entries.iter().any(|it| it.index == index && disk.entries.contains(it));
    let least = if is_shared(disk.last()) { disk.last() } else { disk.base.index };
    require!(PERSISTED, persisted >= least, "it is {persisted} after a write up to {least}");
    let is_written = persisted <= log.base.index || is_shared(persisted);
    require!(PERSISTED, is_written, "entry {persisted} is not on the disk");
}

fn check_raft_log(log: &mut RaftLog<Store>, model: &Model, random: &mut Random) {
    let (first, last) = (model.base.index + 1, model.last());
    require_eq!(RAFT_LOG, (log.first_index(), log.append(&[])), (first, last), "(first, last)");
    for index in first - 1..=last {
        require_eq!(RAFT_LOG, log.term(index), Ok(model.term(index)), "term({index})");
    }
    require_eq!(RAFT_LOG, log.unstable.maybe_term(last + 1), None, "the term after the log");
    for index in first.checked_sub(2).into_iter().chain([last + 1]) {
        require_eq!(RAFT_LOG, log.term(index), Ok(0), "term({index}), outside the log,");
    }
    let conflict = log.find_conflict_by_term(last + 1, 1);
    require_eq!(RAFT_LOG, conflict, (last + 1, None), "a conflict after the log");
    let read = |low, high, limit| log.slice(low, high, limit, at_once());
    if let Some(range) = model.wrong_range(random, &read) {
        require!(RAFT_LOG, false, "the entries {range} are wrong");
    }
    require!(RAFT_LOG, log.all_entries() == model.entries, "all_entries() is wrong");
    let next = model.slice(log.applied + 1, log.committed.min(log.persisted) + 1, NO_LIMIT);
    require_eq!(RAFT_LOG, log.has_next_entries(), !next.is_empty(), "has_next_entries()");
    require!(
        RAFT_LOG,
        log.next_entries(None).unwrap_or_default() == next,
        "next_entries() is wrong"
    );
    let size: usize = log.unstable_entries().iter().map(raft::util::entry_approximate_size).sum();
    require_eq!(UNSTABLE_SIZE, log.unstable.entries_size, size, "entries_size");
}

fn compare_inflights(random: &mut Random) {
    let mut capacity = random.between(1, 6) as usize;
    let (mut window, mut model) = (Inflights::new(capacity), Vec::new());
    for index in 10..300 {
        match random.between(0, 15) {
            0 | 1 => {
                capacity = random.between(0, 8) as usize;
                window.set_cap(capacity);
            }
            2 | 3 => {
                let last = random.between(index - 10, index - 1);
                model.retain(|&index| index > last);
                window.free_to(last);
            }
            4..=6 => {
                model.drain(..model.len().min(1));
                window.free_first_one();
            }
            7 => {
                window.maybe_free_buffer();
                let is_kept = window.buffer_is_allocated();
                require_eq!(BUFFERS, is_kept, !model.is_empty(), "buffer_is_allocated()");
            }
            8 => {
                model.clear();
                window.reset();
            }
            _ if window.full() => {}
            _ => {
                model.push(index);
                window.add(index);
            }
        }
        let (found, count) = ((window.count(), window.full()), model.len());
        require_eq!(INFLIGHTS, found, (count, count >= capacity), "(count, full) of {capacity}");
    }
}

/// Makes the calls that are documented to panic, on a log whose entries 1 and 2 are committed.
fn check_panics() {
    fn entry(index: u64, term: u64) -> Entry {
        Entry { index, term, ..Entry::default() }
    }
    type Misuse = fn(&mut RawNode<Store>);
    let calls: [(&str, Misuse); 14] = [
        ("loading a commit beyond the log", |it| {
            it.raft.load_state(&HardState { commit: 4, ..HardState::default() })
        }),
        ("appending below the commit index", |it| _ = it.raft.raft_log.append(&[entry(2, 2)])),
        ("leading without an election", |it| it.raft.become_leader()),
        ("a commit beyond the log", |it| it.raft.raft_log.commit_to(4)),
        ("applying beyond the commit index", |it| it.advance_apply_to(3)),
        ("replacing a committed entry", |it| {
            _ = it.raft.raft_log.maybe_append(1, 1, 0, &[entry(2, 2)])
        }),
        ("a reversed slice", |it| _ = it.raft.raft_log.unstable.slice(5, 4)),
        ("a slice beyond the log", |it| _ = it.raft.raft_log.unstable.slice(4, 5)),
        ("a callback without a fetch", |it| it.on_entries_fetched(at_once())),
        ("storing a gap", |it| _ = it.store().memory.wl().append(&[entry(5, 1)])),
        ("storing a discarded entry", |it| _ = it.store().memory.wl().append(&[entry(0, 1)])),
        ("compacting beyond the log", |it| _ = it.store().memory.wl().compact(5)),
        ("storing a commit beyond the log", |it| _ = it.store().memory.wl().commit_to(4)),
        ("reading beyond the log", |it| _ = it.store().memory.entries(1, 5, None, at_once())),
    ];
    for (name, call) in calls {
        let mut node = node(3);
        node.raft.raft_log.maybe_append(0, 0, 2, &[entry(1, 1), entry(2, 1), entry(3, 1)]);
        flush(&mut node);
        // The protocol's hook would report the expected panic as a crash.
        let hook = panic::take_hook();
        panic::set_hook(Box::new(|_| {}));
        let result = panic::catch_unwind(AssertUnwindSafe(|| call(&mut node)));
        panic::set_hook(hook);
        require!(PANICS, result.is_err(), "{name} does not panic");
    }
}
