//! The template's Raft as a library of another style: it owns its storage, transport and state
//! machine, consumes itself in each step, has private random timers, and sends in a random order.

use crate::Node as Template;
use crate::example::{Config, Entry, Message, Raft, Role};
use raft_ref_kit::{self as kit, Features, Host, Id, Library, Settings, Slot, Timer};
use std::collections::{HashMap, hash_map::RandomState};
use std::hash::BuildHasher;

trait Io: Send + Sync {
    fn store(&self, term: u64, vote: Option<u64>, entries: Vec<Entry>);
    fn transmit(&self, messages: Vec<Message>);
    fn execute(&self, entries: Vec<Entry>);
}

struct Storage(Box<dyn Io>);

impl Drop for Storage {
    /// Spoils the disk, unless the kit ignores a crashed server.
    fn drop(&mut self) {
        self.0.store(0, None, Vec::new());
    }
}

struct Owner {
    raft: Raft,
    storage: Storage,
    io: Box<dyn Io>,
    ticks_left: u64,
}

impl Owner {
    fn after(mut self, action: impl FnOnce(&mut Raft)) -> Self {
        action(&mut self.raft);
        if let Some(ready) = self.raft.take_ready() {
            self.storage.0.store(ready.term, ready.vote, ready.entries);
            let mut by_peer = HashMap::<_, Vec<_>>::new();
            for message in ready.messages {
                by_peer.entry(message.to).or_default().push(message);
            }
            by_peer.into_values().for_each(|messages| self.io.transmit(messages));
            self.io.execute(ready.committed);
        }
        self
    }

    fn tick(mut self) -> Self {
        self.ticks_left -= 1;
        if self.ticks_left > 0 {
            return self;
        }
        self.ticks_left = 1 + RandomState::new().hash_one(0) % 20;
        self.after(
            |raft| if raft.role == Role::Leader { raft.replicate() } else { raft.campaign() },
        )
    }
}

impl Io for Host<Node> {
    fn store(&self, term: u64, vote: Option<u64>, entries: Vec<Entry>) {
        self.save_state(term, vote, 0);
        self.save_entries(entries);
        self.sync();
    }

    fn transmit(&self, messages: Vec<Message>) {
        self.send(messages);
    }

    fn execute(&self, entries: Vec<Entry>) {
        self.apply(entries);
    }
}

pub struct Node {
    host: Host<Self>,
    owner: Slot<Owner>,
}

impl kit::Node for Node {
    type Message = Message;
    type Entry = Entry;
    type Config = Config;

    fn library() -> Library<Self> {
        Library::new("an owning library")
    }

    fn configure(settings: &mut Settings) -> (Config, Features) {
        let (config, features) = Template::configure(settings);
        (config, Features { applies_at_once: true, own_answers: false, ..features })
    }

    fn start(host: Host<Self>, config: &Config) -> Self {
        let (disk, io) = (host.disk(), Box::new(host.clone()));
        let voters = disk.snapshot.members.voters.clone();
        let raft = Raft::new(*config, voters, disk.term, disk.vote, disk.entries(..).to_vec());
        let owner = Owner { raft, storage: Storage(io.clone()), io, ticks_left: 20 };
        Self { host, owner: Slot::new(owner) }
    }

    fn step(&mut self, from: Id, message: Message) {
        self.owner.update(|owner| owner.after(|raft| raft.step(from, message)));
    }

    fn timeout(&mut self, _: Timer) {
        self.host.clone().tick_until_it_acts(self, 20, |node| node.owner.update(Owner::tick));
    }

    fn propose(&mut self, command: Vec<u8>) -> bool {
        let mut is_taken = false;
        self.owner.update(|owner| owner.after(|raft| is_taken = raft.propose(command)));
        is_taken
    }

    fn status(&self) -> kit::Status {
        let Raft { role, term, vote, commit, leader, .. } = self.owner.raft;
        let role = [kit::Role::Follower, kit::Role::Candidate, kit::Role::Leader][role as usize];
        kit::Status { role, term, vote, commit, leader }
    }

    fn describe_message(message: &Message) -> kit::Message<Entry> {
        Template::describe_message(message)
    }

    fn describe_entry(entry: &Entry, before: &kit::Members) -> kit::Entry {
        Template::describe_entry(entry, before)
    }

    fn encode(message: &Message) -> Vec<u8> {
        kit::to_json(message)
    }

    fn decode(bytes: &[u8]) -> Message {
        kit::from_json(bytes)
    }
}
