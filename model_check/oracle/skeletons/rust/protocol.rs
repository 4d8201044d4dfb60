//! The adapter protocol of raft-ref, which `raft-ref adapter protocol` prints.
//!
//! This file is the same for every Raft: implement [`Server`], and call [`serve`].
#![allow(dead_code)] // few adapters use the whole protocol

use serde::{Deserialize, Serialize};
use serde_json::{json, Value};
use std::collections::{hash_map::DefaultHasher, BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::io::{self, BufWriter, Write};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Mutex;

/// Servers are numbered from 1.
pub type Id = u64;

/// One server of the cluster. It acts only when it is called, and deterministically.
pub trait Server {
    /// The settings that all servers share.
    type Settings;

    /// Reads the options, and describes the adapter. An error is shown to the user.
    fn configure(init: &mut Init) -> Result<(About, Self::Settings), String>;
    /// Makes a server with an empty disk.
    fn new(id: Id, settings: &Self::Settings) -> Self;
    /// Handles an event completely. A panic is reported as a failure of the server.
    fn handle(&mut self, event: Event) -> Effects;
    fn state(&self) -> State;
    /// Everything besides `state` that influences later steps; no addresses, times or statistics.
    fn fingerprint(&self) -> String;
}

#[derive(Debug, Deserialize)]
pub struct Init {
    pub nodes: BTreeSet<Id>,
    voters: Option<BTreeSet<Id>>,
    options: BTreeMap<String, String>,
    #[serde(skip)]
    known_options: BTreeSet<&'static str>,
}

impl Init {
    pub fn voters(&self) -> BTreeSet<Id> {
        self.voters.as_ref().unwrap_or(&self.nodes).clone()
    }

    /// The value of `--option NAME=VALUE`. Options that `configure` never asks for are refused.
    pub fn option<T>(&mut self, name: &'static str) -> Result<Option<T>, String>
    where
        T: std::str::FromStr,
        T::Err: std::fmt::Display,
    {
        self.known_options.insert(name);
        let parse = |text: &String| text.parse().map_err(|e| format!("option {name}={text}: {e}"));
        self.options.get(name).map(parse).transpose()
    }
}

/// The capabilities of the adapter. Replies leave out the fields that it does not declare.
#[derive(Debug, Default, Serialize)]
pub struct About {
    pub name: &'static str,
    pub unobservable: Vec<&'static str>,
    pub unsupported: Vec<&'static str>,
    pub reports: Vec<&'static str>,
    pub features: Vec<&'static str>,
    pub requires: Vec<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub harmless_kinds: Vec<&'static str>,
}

/// `Restart` includes the crash before it: the server keeps only what is on its disk.
#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Event {
    ElectionTimeout,
    HeartbeatTimeout,
    Propose { command: String },
    Deliver { from: Id, payload: String },
    Restart,
    // These are sent only if `About::reports` asks for them.
    Persist,
    ApplyTurn,
    ContactLost,
    QuorumCheck,
    Transfer { target: Id },
    TransferTimeout,
    Compact { index: u64 },
    Read { read: u64 },
    LeaseExpired { round: u64 },
    Change { members: Members },
}

/// The outputs of a server in one event.
#[derive(Debug, Default, Serialize)]
pub struct Effects {
    pub messages: Vec<Message>,
    pub applied: Vec<Applied>,
    pub redirect: Option<Id>,
    #[serde(skip_serializing_if = "is_default")]
    pub restored: Option<Position>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub read_ready: Vec<AnsweredRead>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Members {
    pub voters: BTreeSet<Id>,
    #[serde(skip_serializing_if = "is_default")]
    pub outgoing: BTreeSet<Id>,
    #[serde(skip_serializing_if = "is_default")]
    pub learners: BTreeSet<Id>,
}

/// A no-op has neither a command nor members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub term: u64,
    pub command: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub members: Option<Members>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Applied {
    pub index: u64,
    #[serde(flatten)]
    pub entry: Entry,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub index: u64,
    pub term: u64,
}

#[derive(Clone, Debug, Serialize)]
pub struct AnsweredRead {
    pub read: u64,
    pub index: u64,
}

/// The rules read `term` and `body`. The receiver gets `payload`, which is your own encoding.
#[derive(Clone, Debug, Serialize)]
#[serde(into = "Value")]
pub struct Message {
    pub from: Id,
    pub to: Id,
    pub term: u64,
    pub body: Body,
    pub payload: String,
}

/// The meaning of a message. Where it has no such field, `round` is 0 and `committed` is `None`.
#[rustfmt::skip]
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", content = "fields")]
pub enum Body {
    RequestVote {
        last_log_index: u64, last_log_term: u64, by_transfer: bool, committed: Option<Position>,
    },
    RequestVoteReply { vote_granted: bool, committed: Option<Position> },
    AppendEntries {
        prev_log_index: u64, prev_log_term: u64, entries: Vec<Entry>, leader_commit: u64,
        round: u64,
    },
    AppendEntriesReply { success: bool, match_index: u64, round: u64 },
    #[serde(rename = "raft.PreVote")]
    PreVote { last_log_index: u64, last_log_term: u64, committed: Option<Position> },
    #[serde(rename = "raft.PreVoteReply")]
    PreVoteReply { vote_granted: bool, committed: Option<Position> },
    #[serde(rename = "raft.TimeoutNow")]
    TimeoutNow,
    #[serde(rename = "raft.InstallSnapshot")]
    InstallSnapshot {
        last_included_index: u64, last_included_term: u64, members: Option<Members>, round: u64,
    },
    #[serde(rename = "raft.ReadIndex")]
    ReadIndex { id: u64 },
    #[serde(rename = "raft.ReadIndexReply")]
    ReadIndexReply { id: u64, index: u64 },
    /// A kind of your own, with an object of any fields. See `About::harmless_kinds`.
    Other { kind: String, fields: Value },
}

impl From<Message> for Value {
    fn from(message: Message) -> Value {
        let mut described = match message.body {
            Body::Other { kind, fields } => json!({"kind": kind, "fields": fields}),
            known => json!(known),
        };
        let fields = &mut described["fields"];
        fields["term"] = json!(message.term);
        for name in ["round", "by_transfer", "committed", "members"] {
            if fields[name].is_null() || fields[name] == 0 || fields[name] == false {
                remove(fields, name);
            }
        }
        let Message { from, to, payload, .. } = message;
        merged(described, json!({"from": from, "to": to, "payload": payload}))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    #[default]
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

/// The persistent state, in memory or on a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Stored {
    pub current_term: u64,
    pub voted_for: Option<Id>,
    pub log: Vec<Entry>,
    #[serde(skip_serializing_if = "is_default")]
    pub snapshot_index: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub snapshot_term: u64,
    /// Only if the members can change.
    #[serde(skip_serializing_if = "is_default")]
    pub snapshot_members: Option<Members>,
}

#[derive(Debug, Default, Serialize)]
pub struct State {
    #[serde(flatten)]
    pub stored: Stored,
    pub role: Role,
    pub commit_index: u64,
    pub disk: Disk,
    pub in_contact: bool,
    pub transferee: Option<Id>,
    pub reads: Reads,
    pub members: Members,
    pub backlog: usize,
    #[serde(skip_serializing_if = "is_default")]
    pub shut_down: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub skips_pre_vote: bool,
}

/// The optional fields of `State`, each with the name in `About::reports` that declares it.
const OPTIONAL_STATE: [(&str, &str); 6] = [
    ("disk", "disk"),
    ("in_contact", "in_contact"),
    ("transferee", "transferee"),
    ("reads", "read"),
    ("members", "members"),
    ("backlog", "apply_turn"),
];

#[derive(Debug, Default, Serialize)]
pub struct Disk {
    pub durable: Stored,
    pub writes: Vec<PendingWrite>,
}

/// The contents of the disk after a write, and the messages that wait for it.
#[derive(Clone, Debug, Serialize)]
pub struct PendingWrite {
    pub durable: Stored,
    pub messages: Vec<Message>,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct Reads {
    pub pending: BTreeSet<u64>,
    pub round: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub expired: u64,
}

const NOT_SUPPORTED: u8 = 10;
const MALFORMED_REQUEST: u8 = 12;
const CRASH: u8 = 13;

/// The fields of a reply, or the code and text of an error.
type Answer<T = Value> = Result<T, (u8, String)>;

struct Cluster<S: Server> {
    about: About,
    settings: S::Settings,
    servers: BTreeMap<Id, S>,
}

impl<S: Server> Cluster<S> {
    fn new(request: &Value) -> Answer<Self> {
        if request["protocol_version"] != 1 {
            return Err((NOT_SUPPORTED, "this adapter speaks version 1 of the protocol".into()));
        }
        let mut init = Init::deserialize(request).map_err(malformed)?;
        let (about, settings) = S::configure(&mut init).map_err(|text| (NOT_SUPPORTED, text))?;
        let known = Vec::from_iter(init.known_options);
        if let Some(name) = init.options.keys().find(|name| !known.contains(&name.as_str())) {
            return Err((NOT_SUPPORTED, format!("no option {name}; the options are {known:?}")));
        }
        let servers = init.nodes.iter().map(|&id| (id, S::new(id, &settings))).collect();
        Ok(Self { about, settings, servers })
    }

    fn describe(&self) -> Value {
        let states = self.servers.keys().map(|&id| merged(json!({"node": id}), self.observe(id)));
        merged(json!(self.about), json!({"states": Value::from_iter(states)}))
    }

    fn answer(&mut self, kind: &str, request: &Value) -> Answer {
        let id = Id::deserialize(&request["node"]).map_err(malformed)?;
        let server = self.servers.get_mut(&id).ok_or_else(|| malformed(format!("no node {id}")))?;
        let mut effects = json!(match kind {
            "crash" => return Ok(json!({})), // nothing happens to a server until its restart
            "reset" => {
                *server = S::new(id, &self.settings);
                Effects::default()
            }
            _ => server.handle(Event::deserialize(request).map_err(malformed)?),
        });
        for (field, is_due) in [("applied", kind != "reset"), ("redirect", kind == "propose")] {
            if !(is_due && self.about.reports.contains(&field)) {
                remove(&mut effects, field);
            }
        }
        Ok(merged(self.observe(id), effects))
    }

    fn observe(&self, id: Id) -> Value {
        let (server, about) = (&self.servers[&id], &self.about);
        let (mut state, mut hasher) = (json!(server.state()), DefaultHasher::new());
        (state.to_string(), server.fingerprint()).hash(&mut hasher);
        let undeclared = OPTIONAL_STATE.iter().filter(|(_, name)| !about.reports.contains(name));
        for field in undeclared.map(|(field, _)| field).chain(&about.unobservable) {
            remove(&mut state, field);
        }
        Value::from_iter([("state", state), ("fingerprint", hasher.finish().to_string().into())])
    }
}

/// The first panic of this request, even if a runtime has caught it in one of its tasks.
static PANIC: Mutex<Option<String>> = Mutex::new(None);

fn record_panics() {
    panic::set_hook(Box::new(|info| {
        let formatted = info.payload().downcast_ref::<String>().map(String::as_str);
        let text = formatted.or_else(|| info.payload().downcast_ref().copied()).unwrap_or("");
        let (path, line) = info.location().map_or(("", 0), |at| (at.file(), at.line()));
        let file = path.rsplit(['/', '\\']).next().unwrap_or(path); // the same on every machine
        PANIC.lock().unwrap().get_or_insert(format!("panic at {file}:{line}: {text}"));
    }));
}

fn reply<S: Server>(cluster: &mut Option<Cluster<S>>, request: &Value) -> Value {
    let kind = request["type"].as_str().unwrap_or_default();
    let outcome = panic::catch_unwind(AssertUnwindSafe(|| match cluster {
        _ if kind == "init" => Ok(cluster.insert(Cluster::new(request)?).describe()),
        Some(cluster) => cluster.answer(kind, request),
        None => Err(malformed("the first request must be init")),
    }));
    let fields = match (outcome, PANIC.lock().unwrap().take()) {
        (Ok(Ok(fields)), None) => merged(fields, json!({"type": format!("{kind}_ok")})),
        (Ok(Err((code, text))), None) => json!({"type": "error", "code": code, "text": text}),
        (_, text) => json!({"type": "error", "code": CRASH, "text": text.unwrap_or_default()}),
    };
    merged(fields, json!({"in_reply_to": request["msg_id"]}))
}

/// Answers the requests on standard input until it ends.
pub fn serve<S: Server>() -> io::Result<()> {
    record_panics();
    let (mut cluster, mut output) = (None::<Cluster<S>>, BufWriter::new(io::stdout()));
    for line in io::stdin().lines() {
        serde_json::to_writer(&mut output, &reply(&mut cluster, &serde_json::from_str(&line?)?))?;
        output.write_all(b"\n")?;
        // At once: if the next event hangs or aborts, the missing reply must be that event's.
        output.flush()?;
    }
    Ok(())
}

fn malformed(error: impl ToString) -> (u8, String) {
    (MALFORMED_REQUEST, error.to_string())
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

fn remove(object: &mut Value, field: &str) {
    object.as_object_mut().and_then(|fields| fields.remove(field));
}

fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
    }
    object
}
