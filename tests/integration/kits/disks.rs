//! The example Raft on a disk that fails. The arguments name the faults, and how the server reacts.

use super::example::{Body, Config, Entry, Message, Raft, Ready, Role};
use super::kit::{self, Call, DiskFault::*, Features, Host, Id, Library, Settings, Slot, Store};
use super::snapshots::{placeholders, recover_snapshot, snapshot_in};
use super::variants::has;
use serde::{Deserialize, Serialize};
use std::{collections::VecDeque, io};

type Template = super::Node;

/// The adapter's own store.
#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Notes {
    applied: u64,
    bad: u64,
    damaged_in_term: u64,
}

fn notes(host: &Host<Node>) -> Notes {
    let disk = host.disk();
    if disk.data.is_empty() {
        return Notes::default();
    }
    kit::from_json(&disk.data)
}

fn note(host: &Host<Node>, change: impl FnOnce(&mut Notes)) {
    let mut stored = notes(host);
    change(&mut stored);
    host.save_data(kit::to_json(&stored));
}

/// Handles a record that cannot be read, and returns whether there was one.
fn repair(host: &Host<Node>) -> bool {
    let bad = host.disk().damage.map_or(notes(host).bad, |damage| damage.index);
    if bad == 0 || has("keeps-damage") {
        return false;
    }
    if has("refuses-damage") {
        host.stop("a record is bad");
    }
    note(host, |notes| {
        notes.bad = 0;
        if has("abstains") {
            notes.damaged_in_term = host.disk().term;
        }
    });
    host.sync();
    host.truncate(bad - 1);
    host.sync();
    true
}

pub struct Node {
    pub host: Host<Self>,
    pub raft: Slot<Raft>,
    pub work: Work,
}

#[derive(Debug, Default)]
pub struct Work {
    pub base: kit::Position,
    pub applied: u64,
    pub is_silent: bool,
    fails: bool,
    /// Whether the retry of a failed write waits for the next message or timer.
    waits: bool,
    /// For a server that does not store it.
    damaged_in_term: u64,
    unsaved: VecDeque<Ready>,
    /// The numbers of the last write, and of the last that was reported.
    begun: u64,
    flushed: u64,
}

impl Node {
    fn flip_bit(&mut self, _: u64) {
        let (host, last) = (&self.host, self.host.disk().last_index());
        if host.id() == 1 && last > 0 && notes(host) == Notes::default() {
            host.mark_damaged(last);
            note(host, |notes| notes.bad = last);
            host.sync();
        }
    }

    /// Returns whether the log may lack what the server has acknowledged. That ends with an entry
    /// of a later term, whose leader was elected without this server.
    fn abstains(&self) -> bool {
        let term = notes(&self.host).damaged_in_term.max(self.work.damaged_in_term);
        term > 0 && self.raft.log.last().map_or(0, |entry| entry.term) <= term
    }

    /// Reads the log to compare it with a request, as a server without a copy in memory does.
    fn look_up(&mut self, message: &mut Message) {
        let Err(error) = self.host.try_read() else { return };
        match &mut message.body {
            Body::Vote { last } if has("votes-as-if-empty") => last.term = message.term,
            Body::Append(append)
                if has("takes-for-conflict")
                    && message.term == self.raft.term
                    && !append.entries.is_empty() =>
            {
                self.raft.log.truncate(append.previous.index as usize)
            }
            _ => panic!("{error}"),
        }
    }

    fn flush(&mut self) -> bool {
        if let Some(mut ready) = self.raft.take_ready().filter(|_| !self.work.is_silent) {
            ready.messages.iter_mut().for_each(|message| self.put_snapshot(message));
            self.work.unsaved.push_back(ready);
        }
        if self.work.waits {
            return false;
        }
        let Some(ready) = self.work.unsaved.pop_front() else { return false };
        match self.persist(&ready) {
            Err(_) if has("retries") || has("retries-later") || has("retries-at-timer") => {
                self.work.waits = has("retries-at-timer");
                self.work.unsaved.push_front(ready);
                return has("retries");
            }
            Err(_) if has("falls-silent") => {
                (self.work.is_silent, self.work.unsaved) = (true, VecDeque::new());
                return false;
            }
            Err(error) if has("panics") => panic!("{error}"),
            Err(error) if has("panics-in-slot") => self.raft.update(|_| panic!("{error}")),
            Err(error) if !has("ignores") => self.host.stop(error),
            _ => {}
        }
        if has("reordered-completions") {
            self.work.begun += 1;
            let (number, commit) = (self.work.begun, ready.committed.last().map(|it| it.index));
            self.host.send_after_save(ready.messages);
            self.host.after_save(move |node| node.complete(number, commit));
        } else {
            self.host.send(ready.messages);
            self.apply(ready.committed);
        }
        true
    }

    fn persist(&mut self, ready: &Ready) -> io::Result<()> {
        let (host, disk) = (&self.host, self.host.disk());
        if self.work.fails && (disk.term, disk.vote) != (ready.term, ready.vote) {
            self.work.fails = false;
            return Err(host.disk_error());
        }
        drop(disk);
        if let Some(first) = ready.entries.first().filter(|_| has("ignores-truncation")) {
            let _ = host.try_write(|| host.truncate(first.index - 1));
        }
        host.try_write(|| self.write(ready))?;
        match () {
            _ if has("reordered-completions") => Ok(()),
            _ if has("syncs-only-log") => host.try_sync_stores([Store::Log]),
            _ if has("syncs-again") => host.try_sync().or_else(|_| host.try_sync()),
            _ => host.try_sync(),
        }
    }

    fn write(&self, ready: &Ready) {
        let host = &self.host;
        // A failed attempt may have stored a commit index for entries that this one deletes.
        let kept = ready.entries.first().map_or(u64::MAX, |first| first.index - 1);
        let commit = host.disk().commit.min(kept);
        host.save_state(ready.term, ready.vote, commit);
        if !has("unordered-term") {
            host.barrier();
        }
        match ready.entries.first().zip(ready.entries.last()) {
            Some((first, last)) if has("keys") => {
                if has("truncates-first") {
                    host.truncate(first.index - 1);
                }
                for entry in &ready.entries {
                    host.put_entries([entry.clone()]);
                    host.sync();
                }
                host.truncate(last.index);
            }
            _ if has("ignores-truncation") => host.put_entries(ready.entries.clone()),
            _ => host.save_entries(ready.entries.clone()),
        }
        if let Some(last) = ready.committed.last().filter(|_| has("stores-commit")) {
            if !has("unordered-commit") {
                host.barrier();
            }
            host.save_state(ready.term, ready.vote, last.index);
        }
    }

    /// Applies all that was committed up to the reported write.
    fn complete(&mut self, number: u64, commit: Option<u64>) {
        let is_late = number <= self.work.flushed;
        assert!(!is_late || !has("expects-order"), "the flushed position goes back");
        self.work.flushed = self.work.flushed.max(number);
        self.apply(self.raft.log[..commit.unwrap_or(0) as usize].to_vec());
    }

    fn apply(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            let index = entry.index;
            if index > self.work.applied {
                self.work.applied = index;
                self.host.apply([entry]);
                if has("index-apart") {
                    self.host.clone().wait_for_apply(self);
                    note(&self.host, |notes| notes.applied = index);
                }
            }
        }
    }
}

impl kit::Node for Node {
    type Message = Message;
    type Entry = Entry;
    type Config = Config;

    fn library() -> Library<Self> {
        let faults = [
            ("write-errors", WriteErrors),
            ("sync-errors", SyncErrors),
            ("read-errors", ReadErrors),
            ("reordered-writes", ReorderedWrites),
            ("reordered-completions", ReorderedCompletions),
            ("torn-records", TornRecords),
            ("bad-records", BadRecords),
        ];
        let mut library = Library::<Self>::new("disks")
            .flush(Self::flush)
            .fingerprint(|node| format!("{:?} {:?}", node.raft, node.work))
            .disk_faults(faults.into_iter().filter(|(word, _)| has(word)).map(|(_, fault)| fault));
        if !has("no-log") {
            library = library.log(|Node { raft, work, .. }| {
                (work.base, raft.log[work.base.index as usize..].to_vec())
            });
        }
        if has("snapshots") {
            library = library.compact(Self::compact);
        }
        if has("recovers") {
            library = library.recovers_from_errors();
        }
        if has("repairs") {
            library = library.repairs_damage();
        }
        if has("durable-machine") {
            library = library.durable_machine();
        }
        if has("index-with-machine") {
            library =
                library.applied(|node, entry| note(&node.host, |it| it.applied = entry.index));
        }
        if has("by-hand") {
            let fail = |node: &mut Self, _| node.work.fails = true;
            library = library
                .call(Call::new("fail_write", "the next write of a vote fails", fail).arms())
                .call(Call::new("flip_bit", "the last record of S1 goes bad", Self::flip_bit));
        }
        library
    }

    fn configure(settings: &mut Settings) -> (Config, Features) {
        let (config, features) = Template::configure(settings);
        (config, Features { no_op: true, new_clusters_only: true, ..features })
    }

    fn start(host: Host<Self>, config: &Config) -> Self {
        let is_empty = host.try_read().is_err();
        assert!(!is_empty || has("takes-for-empty"), "the disk cannot be read");
        if has("never-restarts") && host.disk().term > 0 {
            host.stop("no reason");
        }
        let was_damaged = repair(&host);
        if has("snapshots") {
            recover_snapshot(&host);
        }
        let disk = host.disk();
        let voters = disk.snapshot.members.voters.clone();
        let (base, log) = (disk.base(), [&placeholders(disk.base()), disk.entries(..)].concat());
        let mut raft = match is_empty {
            true => Raft::new(*config, voters, 0, None, Vec::new()),
            false => Raft::new(*config, voters, disk.term, disk.vote, log),
        };
        raft.commit = base.index.max(disk.snapshot.index);
        if has("stores-commit") {
            raft.commit_to(disk.commit);
        }
        let applied = match disk.applied() {
            _ if has("index-apart") || has("index-with-machine") => notes(&host).applied,
            held @ 1.. if has("reapplies-last") => held - 1,
            held @ 1.. if has("skips-one") => held + 1,
            held => held,
        };
        let mut work = Work { base, applied, ..Work::default() };
        if was_damaged && has("abstains-until-restart") {
            work.damaged_in_term = disk.term;
        }
        Self { host, raft: Slot::new(raft), work }
    }

    fn step(&mut self, from: Id, mut message: Message) {
        self.work.waits = false;
        if has("looks-up") && matches!(message.body, Body::Vote { .. } | Body::Append(_)) {
            self.look_up(&mut message);
        }
        self.take_snapshot(&mut message);
        let is_rejection = matches!(message.body, Body::AppendReply { rejected: true, .. });
        let leads = self.raft.role == Role::Leader && message.term == self.raft.term;
        if is_rejection && leads && has("abstains") && !has("keeps-match") {
            self.raft.matched.remove(&from);
        }
        if let Body::Append(append) = &message.body {
            let fits = self.raft.position(append.previous.index) == append.previous;
            if fits && !append.entries.is_empty() && self.abstains() && has("until-first-append") {
                note(&self.host, |notes| notes.damaged_in_term = 0);
            }
        }
        if !matches!(message.body, Body::Vote { .. }) || !self.abstains() || has("still-votes") {
            self.raft.step(from, message);
        }
    }

    fn timeout(&mut self, timer: kit::Timer) {
        self.work.waits = false;
        match timer {
            kit::Timer::Election if !self.abstains() || has("still-stands") => self.raft.campaign(),
            kit::Timer::Heartbeat => self.raft.replicate(),
            _ => {}
        }
    }

    fn propose(&mut self, command: Vec<u8>) -> bool {
        self.raft.propose(command)
    }

    fn status(&self) -> kit::Status {
        let Raft { role, term, vote, commit, leader, .. } = *self.raft;
        let role = [kit::Role::Follower, kit::Role::Candidate, kit::Role::Leader][role as usize];
        kit::Status { role, term, vote, commit, leader }
    }

    fn describe_message(message: &Message) -> kit::Message<Entry> {
        match snapshot_in(message).map(kit::Kind::InstallSnapshot) {
            Some(kind) => kit::Message::new(message.to, message.term, kind),
            None => Template::describe_message(message),
        }
    }

    fn describe_entry(entry: &Entry, before: &kit::Members) -> kit::Entry {
        Template::describe_entry(entry, before)
    }

    fn encode(message: &Message) -> Vec<u8> {
        Template::encode(message)
    }

    fn decode(bytes: &[u8]) -> Message {
        Template::decode(bytes)
    }
}
