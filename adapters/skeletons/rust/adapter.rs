//! An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//!
//! `Raft` is a small Raft. Implement `Server` for yours instead, and change no other Rust file.
//! Standard output is for replies: log with `eprintln!`.

mod protocol;

use protocol::*;
use std::collections::{BTreeMap, BTreeSet}; // the order of a HashMap differs between processes

fn main() -> std::io::Result<()> {
    serve::<Raft>()
}

#[derive(Debug, Default)]
struct Raft {
    outbox: Vec<Message>,
    answers: Vec<Answer>,
    timer: &'static str,
    id: Id,
    peers: Vec<Id>,
    term: u64,
    vote: Option<Id>,
    log: Vec<Entry>,
    role: Role,
    commit: u64,
    last_applied: u64,
    votes: BTreeSet<Id>,
    matched: BTreeMap<Id, u64>,
}

impl Server for Raft {
    type Settings = BTreeSet<Id>;

    /// List the fields and events that you cannot provide in `unobservable` and `unsupported`.
    /// `init.option` has the values of --option.
    fn configure(init: &mut Init) -> Result<(About, Self::Settings), String> {
        let reports = vec!["applied", "answers", "election_timer"];
        let about = About { name: "example in Rust", reports, ..About::default() };
        Ok((about, init.nodes.clone()))
    }

    fn new(id: Id, nodes: &Self::Settings, _snapshot: Position) -> Self {
        let peers = nodes.iter().copied().filter(|&node| node != id).collect();
        Self { id, peers, ..Self::default() }
    }

    fn handle(&mut self, event: Event) -> Effects {
        let leads = self.role == Role::Leader;
        match event {
            Event::Restart => self.restart(),
            Event::ElectionTimeout if !leads => self.campaign(),
            Event::HeartbeatTimeout if leads => self.replicate(),
            Event::Propose { command } if leads => self.propose(command),
            Event::Deliver { from, payload } => self.receive(from, &payload),
            _ => {}
        }
        let messages = std::mem::take(&mut self.outbox);
        let answers = std::mem::take(&mut self.answers);
        let election_timer = std::mem::take(&mut self.timer);
        Effects { messages, applied: self.apply(), answers, election_timer, ..Effects::default() }
    }

    fn state(&self) -> State {
        let (current_term, voted_for, log) =
            (self.term, self.vote, self.log.iter().cloned().collect());
        let stored = Stored { current_term, voted_for, log, ..Stored::default() };
        State { stored, role: self.role, commit_index: self.commit, ..State::default() }
    }

    fn fingerprint(&self) -> String {
        format!("{self:?}")
    }
}

impl Raft {
    /// Call this from your transport. The payload is your own encoding of the message.
    fn send(&mut self, to: Id, body: Body) {
        let payload = serde_json::json!([self.term, body]).to_string();
        self.outbox.push(Message { from: self.id, to, term: self.term, body, payload });
    }

    /// Call this when your server resets its election timer, or do not report election_timer.
    fn reset_timer(&mut self) {
        self.timer = "reset";
    }

    /// Call this when your server tells a client that its command is committed.
    fn acknowledge(&mut self, command: String, index: u64, term: u64) {
        self.answers.push(Answer::Committed { command, index, term });
    }

    // --- the rest of the example: delete it ---

    fn restart(&mut self) {
        (self.role, self.commit, self.last_applied) = (Role::Follower, 0, 0);
        self.votes.clear();
        self.matched.clear();
    }

    fn campaign(&mut self) {
        (self.term, self.vote, self.role) = (self.term + 1, Some(self.id), Role::Candidate);
        self.votes.clear();
        self.reset_timer();
        self.count_vote(self.id);
        for peer in self.peers.clone() {
            let request = Body::RequestVote {
                last_log_index: self.last_index(),
                last_log_term: self.term_at(self.last_index()),
                by_transfer: false,
                committed: None,
            };
            self.send(peer, request);
        }
    }

    fn replicate(&mut self) {
        for peer in self.peers.clone() {
            let prev = self.match_index(peer);
            let request = Body::AppendEntries {
                prev_log_index: prev,
                prev_log_term: self.term_at(prev),
                entries: self.log[prev as usize..].to_vec(),
                leader_commit: self.commit,
                round: 0,
            };
            self.send(peer, request);
        }
    }

    fn propose(&mut self, command: String) {
        self.log.push(Entry { term: self.term, command: Some(command), members: None });
        self.advance_commit();
        self.replicate();
    }

    fn receive(&mut self, from: Id, payload: &str) {
        let (term, body): (u64, Body) = serde_json::from_str(payload).expect("a payload of send");
        if term > self.term {
            (self.term, self.vote, self.role) = (term, None, Role::Follower);
        }
        match body {
            _ if term < self.term => {}
            Body::RequestVote { last_log_index, last_log_term, .. } => {
                self.request_vote(from, (last_log_term, last_log_index));
            }
            Body::RequestVoteReply { vote_granted: true, .. } if self.role == Role::Candidate => {
                self.count_vote(from);
            }
            Body::AppendEntries {
                prev_log_index, prev_log_term, entries, leader_commit, ..
            } => {
                self.role = Role::Follower;
                self.reset_timer();
                let success = self.term_at(prev_log_index) == prev_log_term;
                let match_index = if success { self.store(prev_log_index, entries) } else { 0 };
                self.commit = self.commit.max(leader_commit.min(match_index));
                self.send(from, Body::AppendEntriesReply { success, match_index, round: 0 });
            }
            Body::AppendEntriesReply { match_index, .. }
                if self.role == Role::Leader && match_index > self.match_index(from) =>
            {
                self.matched.insert(from, match_index);
                self.advance_commit();
            }
            _ => {}
        }
    }

    fn apply(&mut self) -> Vec<Applied> {
        let before = std::mem::replace(&mut self.last_applied, self.commit);
        let applied = |at| Applied { index: at + 1, entry: self.log[at as usize].clone() };
        (before..self.commit).map(applied).collect()
    }

    fn last_index(&self) -> u64 {
        self.log.len() as u64
    }

    fn term_at(&self, index: u64) -> u64 {
        let entry = index.checked_sub(1).and_then(|at| self.log.get(at as usize));
        entry.map_or(0, |entry| entry.term)
    }

    fn match_index(&self, peer: Id) -> u64 {
        self.matched.get(&peer).copied().unwrap_or(0)
    }

    fn count_vote(&mut self, voter: Id) {
        self.votes.insert(voter);
        if 2 * self.votes.len() > self.peers.len() + 1 {
            self.role = Role::Leader;
            self.matched.clear();
        }
    }

    fn advance_commit(&mut self) {
        for index in self.commit + 1..=self.last_index() {
            let holders = 1 + self.matched.values().filter(|&&each| each >= index).count();
            if 2 * holders > self.peers.len() + 1 && self.term_at(index) == self.term {
                self.commit = index;
                let Entry { command, term, .. } = self.log[index as usize - 1].clone();
                self.acknowledge(command.expect("the example appends only commands"), index, term);
            }
        }
    }

    fn request_vote(&mut self, from: Id, last_entry: (u64, u64)) {
        let own = (self.term_at(self.last_index()), self.last_index());
        let vote_granted = self.vote.unwrap_or(from) == from && last_entry >= own;
        if vote_granted {
            self.vote = Some(from);
            self.reset_timer();
        }
        self.send(from, Body::RequestVoteReply { vote_granted, committed: None });
    }

    /// Stores the entries after `index`, and returns the index of the last one.
    fn store(&mut self, mut index: u64, entries: Vec<Entry>) -> u64 {
        for entry in entries {
            if self.log.get(index as usize) != Some(&entry) {
                self.log.truncate(index as usize);
                self.log.push(entry);
            }
            index += 1;
        }
        index
    }
}
