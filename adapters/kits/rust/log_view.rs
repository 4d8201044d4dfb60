//! A copy of a server's log in the form that the checker raft-ref reads.
//!
//! A server reports its whole log after every event, and again for each outstanding write. So the
//! copy is cheap to clone, and stores similar consecutive entries as one *run*. Its *base* is the
//! last entry that compaction has discarded. It holds the members as of that entry, too.

use crate::protocol::{Log, Stored, adapter_error};
use crate::{Entry, Id, Members, Position};
use std::sync::Arc;

/// The function `Node::describe_entry`.
pub(crate) type Describe<E> = fn(&E, &Members) -> Entry;

/// A log in raft-ref's form, which stays small for a long log. Clones share their content.
#[derive(Clone, Debug, Default)]
pub struct LogView {
    base: Position,
    base_members: Arc<Members>,
    last_index: u64,
    runs: Arc<Log>,
}

impl LogView {
    /// Returns an empty log that begins after `base`, with the members as of that entry.
    pub fn after(base: Position, members: Members) -> Self {
        Self { base, base_members: members.into(), last_index: base.index, runs: Arc::default() }
    }

    /// Returns the last discarded entry, or zeros.
    pub fn base(&self) -> Position {
        self.base
    }

    /// Returns the index of the last entry, or of the base if there are no entries.
    pub fn last_index(&self) -> u64 {
        self.last_index
    }

    /// Returns the term of an entry or of the base.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        let length = index.checked_sub(self.base.index).filter(|_| index <= self.last_index)?;
        Some(self.runs.term_within(length).unwrap_or(self.base.term))
    }

    /// Returns the last configuration up to `index`.
    pub fn members_at(&self, index: u64) -> &Members {
        let in_log = self.runs.members_within(index.saturating_sub(self.base.index));
        in_log.unwrap_or(&self.base_members)
    }

    /// Returns the last configuration.
    pub fn last_members(&self) -> &Members {
        self.members_at(self.last_index)
    }

    /// Deletes the entries after `index`.
    pub fn truncate(&mut self, index: u64) {
        if index < self.last_index {
            self.last_index = index.max(self.base.index);
            Arc::make_mut(&mut self.runs).truncate(self.last_index - self.base.index);
        }
    }

    /// Appends an entry.
    pub fn push(&mut self, term: u64, command: Option<&[u8]>, members: Option<Members>) {
        self.last_index += 1;
        Arc::make_mut(&mut self.runs).push(term, command, members);
    }

    /// Returns the log with a term and a vote, in the protocol's form.
    pub fn report(&self, term: u64, vote: Option<Id>, has_members: bool) -> Stored {
        Stored {
            current_term: term,
            voted_for: vote,
            log: Log::clone(&self.runs),
            snapshot_index: self.base.index,
            snapshot_term: self.base.term,
            snapshot_members: has_members.then(|| Members::clone(&self.base_members)),
        }
    }

    /// Puts entries in place of all entries from the first of them on, and returns those after the
    /// base. It panics at a gap, as a real storage would.
    pub(crate) fn write<'a, E>(&mut self, entries: &'a [E], describe: Describe<E>) -> &'a [E] {
        let Some(first) = entries.first() else { return entries };
        let Some(previous) = describe(first, &Members::default()).at.index.checked_sub(1) else {
            adapter_error("describe_entry has returned the index 0: number the entries from 1")
        };
        let discarded = self.base.index.saturating_sub(previous).min(entries.len() as u64);
        let added = &entries[discarded as usize..];
        if !added.is_empty() {
            self.truncate(previous);
        }
        for entry in added {
            let before = self.last_members();
            let Entry { at, command, members } = describe(entry, before);
            let (index, last) = (at.index, self.last_index);
            assert!(index == last + 1, "entry {index} is stored directly after entry {last}");
            let members = members.filter(|next| next != before);
            self.push(at.term, (!command.is_empty()).then_some(&command), members);
        }
        added
    }

    /// Returns whether two logs have the same base and last entry, and so are equal (§5.3).
    pub(crate) fn ends_like(&self, other: &Self) -> bool {
        let ends = |log: &Self| (log.base, log.last_index, log.term_at(log.last_index));
        ends(self) == ends(other)
    }
}
