//! An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//!
//! `Server` is a small Raft. Replace the bodies of its public methods with calls of yours.
//! Standard output is for replies: log with `eprintln!`.

use serde_json::{json, Value};
use std::collections::{BTreeMap, BTreeSet}; // the order of a HashMap differs between processes
use std::panic::{catch_unwind, AssertUnwindSafe};

/// List the fields of the state and the events that you cannot provide.
fn about() -> Value {
    json!({"name": "example in Rust", "unobservable": [], "unsupported": [], "reports": ["applied"]})
}

#[derive(Debug, Default)]
struct Server {
    outbox: Vec<Value>,
    id: usize,
    peers: Vec<usize>,
    term: usize,
    vote: Option<usize>,
    log: Vec<Value>,
    role: &'static str,
    commit: usize,
    last_applied: usize,
    votes: BTreeSet<usize>,
    matched: BTreeMap<usize, usize>,
}

impl Server {
    /// A server with an empty disk. `_options` has the values of --option.
    pub fn new(id: usize, nodes: &[usize], _options: &Value) -> Self {
        let peers = nodes.iter().copied().filter(|&node| node != id).collect();
        Self { id, peers, role: "follower", ..Self::default() }
    }

    /// Keeps only what is on the disk.
    pub fn restart(&mut self) {
        (self.role, self.commit, self.last_applied) = ("follower", 0, 0);
        self.votes.clear();
        self.matched.clear();
    }

    pub fn election_timeout(&mut self) {
        if self.role == "leader" {
            return;
        }
        (self.term, self.vote, self.role) = (self.term + 1, Some(self.id), "candidate");
        self.votes.clear();
        self.count_vote(self.id);
        let last = self.log.len();
        for peer in self.peers.clone() {
            let fields = json!({"last_log_index": last, "last_log_term": self.term_at(last)});
            self.send(peer, "RequestVote", fields);
        }
    }

    pub fn heartbeat_timeout(&mut self) {
        if self.role != "leader" {
            return;
        }
        for peer in self.peers.clone() {
            let prev = self.match_index(peer);
            let fields = json!({"prev_log_index": prev, "prev_log_term": self.term_at(prev),
                                "entries": self.log[prev..], "leader_commit": self.commit});
            self.send(peer, "AppendEntries", fields);
        }
    }

    pub fn propose(&mut self, command: &str) {
        if self.role == "leader" {
            self.log.push(json!({"term": self.term, "command": command}));
            self.advance_commit();
            self.heartbeat_timeout();
        }
    }

    pub fn deliver(&mut self, from: usize, payload: &str) {
        let (kind, m): (String, Value) = serde_json::from_str(payload).expect("a payload of send");
        let term = number(&m["term"]);
        if term > self.term {
            (self.term, self.vote, self.role) = (term, None, "follower");
        }
        match (kind.as_str(), self.role) {
            _ if term < self.term => {}
            ("RequestVote", _) => self.request_vote(from, &m),
            ("AppendEntries", _) => self.append_entries(from, &m),
            ("RequestVoteReply", "candidate") if m["vote_granted"] == true => self.count_vote(from),
            ("AppendEntriesReply", "leader")
                if number(&m["match_index"]) > self.match_index(from) =>
            {
                self.matched.insert(from, number(&m["match_index"]));
                self.advance_commit();
            }
            _ => {}
        }
    }

    /// Call this from your transport. The payload is your own encoding; kind and fields have the
    /// names of Figure 2.
    pub fn send(&mut self, to: usize, kind: &str, mut fields: Value) {
        fields["term"] = json!(self.term);
        let payload = json!([kind, fields]).to_string();
        self.outbox.push(
            json!({"from": self.id, "to": to, "kind": kind, "fields": fields, "payload": payload}),
        );
    }

    /// The entries that the state machine got since the last call.
    pub fn applied(&mut self) -> Vec<Value> {
        let first = std::mem::replace(&mut self.last_applied, self.commit);
        (first..self.commit)
            .map(|at| merged(json!({"index": at + 1}), self.log[at].clone()))
            .collect()
    }

    pub fn state(&self) -> Value {
        json!({"current_term": self.term, "voted_for": self.vote, "role": self.role,
               "log": self.log, "commit_index": self.commit})
    }

    /// Everything that influences later steps; no addresses, times or statistics.
    pub fn fingerprint(&self) -> String {
        format!("{self:?}")
    }

    // --- the rest of the example: delete it ---

    fn term_at(&self, index: usize) -> usize {
        let entry = index.checked_sub(1).and_then(|at| self.log.get(at));
        entry.map_or(0, |entry| number(&entry["term"]))
    }

    fn match_index(&self, peer: usize) -> usize {
        self.matched.get(&peer).copied().unwrap_or(0)
    }

    fn count_vote(&mut self, voter: usize) {
        self.votes.insert(voter);
        if 2 * self.votes.len() > self.peers.len() + 1 {
            self.role = "leader";
            self.matched.clear();
        }
    }

    fn advance_commit(&mut self) {
        for index in self.commit + 1..=self.log.len() {
            let holders = 1 + self.matched.values().filter(|&&each| each >= index).count();
            if 2 * holders > self.peers.len() + 1 && self.term_at(index) == self.term {
                self.commit = index;
            }
        }
    }

    fn request_vote(&mut self, from: usize, m: &Value) {
        let own = (self.term_at(self.log.len()), self.log.len());
        let theirs = (number(&m["last_log_term"]), number(&m["last_log_index"]));
        let granted = self.vote.unwrap_or(from) == from && theirs >= own;
        if granted {
            self.vote = Some(from);
        }
        self.send(from, "RequestVoteReply", json!({"vote_granted": granted}));
    }

    fn append_entries(&mut self, from: usize, m: &Value) {
        self.role = "follower";
        let mut index = number(&m["prev_log_index"]);
        if self.term_at(index) != number(&m["prev_log_term"]) {
            return self.send(
                from,
                "AppendEntriesReply",
                json!({"success": false, "match_index": 0}),
            );
        }
        for entry in m["entries"].as_array().expect("entries") {
            if self.log.get(index) != Some(entry) {
                self.log.truncate(index);
                self.log.push(entry.clone());
            }
            index += 1;
        }
        self.commit = self.commit.max(number(&m["leader_commit"]).min(index));
        self.send(from, "AppendEntriesReply", json!({"success": true, "match_index": index}));
    }
}

// --- the protocol: keep it ---

#[derive(Default)]
struct Cluster {
    nodes: Vec<usize>,
    options: Value,
    servers: BTreeMap<usize, Server>,
}

impl Cluster {
    fn init(&mut self, request: &Value) -> Value {
        if request["protocol_version"] != 1 {
            return error(10, "unknown version of the protocol");
        }
        self.nodes = request["nodes"].as_array().expect("nodes").iter().map(number).collect();
        self.options = request["options"].clone();
        let mut states = Vec::new();
        for &node in &self.nodes {
            let server = Server::new(node, &self.nodes, &self.options);
            states.push(merged(json!({"node": node}), view(&server)));
            self.servers.insert(node, server);
        }
        merged(about(), json!({"states": states}))
    }

    fn answer(&mut self, request: &Value) -> Value {
        if request["type"] == "init" {
            return self.init(request);
        }
        let node = number(&request["node"]);
        let server = self.servers.get_mut(&node).expect("a node of init");
        match text(&request["type"]) {
            "crash" => return json!({}), // nothing happens to a server until its restart
            "reset" => *server = Server::new(node, &self.nodes, &self.options),
            "restart" => server.restart(),
            "election_timeout" => server.election_timeout(),
            "heartbeat_timeout" => server.heartbeat_timeout(),
            "propose" => server.propose(text(&request["command"])),
            "deliver" => server.deliver(number(&request["from"]), text(&request["payload"])),
            other => return error(10, &format!("no request {other}")),
        }
        let messages = std::mem::take(&mut server.outbox);
        merged(json!({"messages": messages, "applied": server.applied()}), view(server))
    }
}

fn view(server: &Server) -> Value {
    json!({"state": server.state(), "fingerprint": server.fingerprint()})
}

fn error(code: u8, text: &str) -> Value {
    json!({"type": "error", "code": code, "text": text})
}

fn number(value: &Value) -> usize {
    value.as_u64().expect("a number") as usize
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
    }
    object
}

fn main() -> std::io::Result<()> {
    let mut cluster = Cluster::default();
    for line in std::io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let fields =
            catch_unwind(AssertUnwindSafe(|| cluster.answer(&request))).unwrap_or_else(|cause| {
                let literal = cause.downcast_ref::<&str>().copied().unwrap_or("panic");
                error(13, cause.downcast_ref::<String>().map_or(literal, String::as_str))
            });
        let kind = format!("{}_ok", text(&request["type"]));
        println!("{}", merged(json!({"type": kind, "in_reply_to": request["msg_id"]}), fields));
    }
    Ok(())
}
