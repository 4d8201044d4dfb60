//! Connects a Raft in Rust to raft-ref, which checks it against the rules of Raft. raft-ref starts
//! this program, the adapter, and sends it one event at a time as a line of JSON, such as "server 1
//! times out". Each reply has that server's messages and new state. `raft-ref adapter protocol`
//! prints the full protocol.
//!
//! This file is the same for every Raft: implement [`Server`], and call [`serve`]. Keep the
//! simulation files in the same directory.
#![allow(dead_code)] // few adapters use the whole protocol

#[path = "simulation.rs"]
mod simulation;

use serde::{Deserialize, Serialize, Serializer, ser::SerializeMap};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, hash_map::DefaultHasher};
use std::hash::{Hash, Hasher};
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Mutex;

/// Servers are numbered from 1.
pub type Id = u64;

/// One server of the cluster. It acts only when it is called, and deterministically.
pub trait Server {
    /// The settings that all servers share.
    type Settings;

    /// About how many steps the servers take in a second. It scales the simulated runs, and 0 turns
    /// them off.
    const SIMULATION_SPEED: u32 = 10_000;

    /// Reads the options, and describes the adapter. An error is shown to the user.
    fn configure(init: &mut Init) -> Result<(About, Self::Settings), String>;
    /// Makes a server whose disk has only `snapshot` and its term. Both numbers are 0, unless
    /// `About::reports` lists `initial_snapshot`.
    fn new(id: Id, settings: &Self::Settings, snapshot: Position) -> Self;
    /// Handles an event completely. A panic is reported as a failure of the server.
    fn handle(&mut self, event: Event) -> Effects;
    fn state(&self) -> State;
    /// The fields of the state that concern faults of the disk.
    fn disk_health(&self) -> DiskHealth {
        DiskHealth::default()
    }
    /// Remarks on the last event, which reports show.
    fn event_notes(&self) -> Vec<String> {
        Vec::new()
    }
    /// Everything besides `state` that influences later steps; no addresses, times or statistics.
    fn fingerprint(&self) -> String;
    /// Returns the message in a payload as JSON data, if `About::reports` lists `decode`. raft-ref
    /// can then name the field in which two payloads differ.
    fn decode_payload(payload: &str) -> Value {
        payload.into()
    }
}

#[derive(Debug, Deserialize)]
pub struct Init {
    pub nodes: BTreeSet<Id>,
    voters: Option<BTreeSet<Id>>,
    options: BTreeMap<String, String>,
    #[serde(skip)]
    known_options: BTreeSet<&'static str>,
    #[serde(skip)]
    settings: Vec<Setting>,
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

    /// Overwrites an option, such as a setting that another option implies.
    pub fn set_option(&mut self, name: &str, value: impl ToString) {
        self.options.insert(name.into(), value.to_string());
    }

    /// Declares a setting, and returns its values. `configure` is called again when they change.
    pub fn setting<T>(&mut self, mut setting: Setting) -> Result<PerServer<T>, String>
    where
        T: std::str::FromStr,
        T::Err: std::fmt::Display,
    {
        let name = setting.option;
        let values = match (self.option::<String>(name)?, self.option::<String>("settings")?) {
            (Some(given), _) => texts(given.split(',')),
            (_, Some(base)) => texts([setting.presets.get(&*base).unwrap_or(&setting.default)]),
            _ if setting.fixed.is_empty() => texts([&setting.default]),
            _ => setting.fixed.clone(),
        };
        setting.values = texts(values.iter().cycle().take(self.nodes.len()));
        self.settings.push(setting);
        let parse = |text: &String| text.parse().map_err(|e| format!("option {name}={text}: {e}"));
        values.iter().map(parse).collect::<Result<_, _>>().map(PerServer)
    }
}

/// An option that raft-ref may choose anew for each run. Values have no commas or spaces.
#[derive(Debug, Default, Serialize)]
pub struct Setting {
    option: &'static str,
    name: &'static str,
    about: &'static str,
    default: String,
    draw: Vec<String>,
    per_server: bool,
    presets: BTreeMap<&'static str, String>,
    #[serde(skip)]
    fixed: Vec<String>,
    values: Vec<String>,
}

impl Setting {
    pub fn new(option: &'static str, default: impl ToString) -> Self {
        Self { option, default: default.to_string(), ..Self::default() }
    }

    /// Sets the library's own name. A choice of the application has none.
    pub fn name(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    pub fn about(self, about: &'static str) -> Self {
        Self { about, ..self }
    }

    /// Sets the values to draw from. Repeat one to draw it more often.
    pub fn draw(self, values: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { draw: texts(values), ..self }
    }

    /// Lets the servers of one cluster differ.
    pub fn per_server(self) -> Self {
        Self { per_server: true, ..self }
    }

    /// Sets the value in a named configuration.
    pub fn preset(mut self, name: &'static str, value: impl ToString) -> Self {
        self.presets.insert(name, value.to_string());
        self
    }

    /// Replaces the default in runs that draw no settings. The servers take the values in turn.
    pub fn fixed(self, values: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { fixed: texts(values), ..self }
    }
}

fn texts(values: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

/// The values of a setting, which the servers take in turn.
#[derive(Clone, Debug)]
pub struct PerServer<T>(Vec<T>);

impl<T: Clone> PerServer<T> {
    pub fn at(&self, id: Id) -> T {
        self.0[(id - 1) as usize % self.0.len()].clone()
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
    /// Phrases for the faults and features that the adapter does not exercise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<&'static str>,
    /// For each server, its election timeouts after at least 20 fresh starts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub election_timeouts: Vec<Vec<u64>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<CustomEvent>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub promises: Vec<Promise>,
}

/// Declares an event of your own. It arrives as `Event::Custom`.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct CustomEvent {
    pub name: &'static str,
    pub description: &'static str,
    /// The standard event whose rules apply, such as `election_timeout`.
    pub like: Option<&'static str>,
    /// `server`, or `number` from 0 to `max`.
    pub argument: Option<&'static str>,
    pub max: u64,
    /// Where searches cause it; if empty, in all roles.
    pub roles: &'static [Role],
    /// Relative to your other events.
    pub weight: f64,
    /// Whether it takes effect in a later step of the server.
    pub arms: bool,
    /// Whether it is searched only in `State::due` and `State::offered`.
    pub listed_only: bool,
}

impl CustomEvent {
    /// The event by which raft-ref advances a server's clock while a fault lasts.
    pub const TICK: Self = Self {
        argument: Some("number"),
        listed_only: true,
        ..Self::new("raft.tick", "a tenth of an election timeout passes")
    };

    pub const fn new(name: &'static str, description: &'static str) -> Self {
        Self {
            name,
            description,
            like: None,
            argument: None,
            max: 0,
            roles: &[],
            weight: 1.0,
            arms: false,
            listed_only: false,
        }
    }
}

/// A `CustomEvent` in a `State`. If it takes no argument, give 0.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct ListedEvent {
    pub name: &'static str,
    pub argument: u64,
}

/// Declares something that the library's documentation guarantees, and the adapter checks.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Promise {
    pub name: &'static str,
    pub text: &'static str,
    pub source: &'static str,
    pub harm: Harm,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Harm {
    Safety,
    Progress,
    Minor,
}

/// Says how a step broke the `Promise` of that name.
#[derive(Clone, Debug, Serialize)]
pub struct BrokenPromise {
    pub promise: &'static str,
    pub details: String,
}

/// A call or future that must end, by the `Promise` of that name.
#[derive(Clone, Debug, Serialize)]
pub struct OpenCall {
    pub promise: &'static str,
    pub call: String,
}

/// `Restart` includes the crash before it: the server keeps only what is on its disk.
/// The protocol gains events, so end a `match` on them with a wildcard.
#[rustfmt::skip]
#[derive(Clone, Debug, Serialize, Deserialize)]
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
    RequestTimeout,
    Compact { index: u64 },
    Read { read: u64 },
    LeaseExpired { round: u64 },
    Change { members: Members },
    // One of `About::events`.
    Custom {
        name: String,
        argument: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        like: Option<Box<Event>>,
    },
}

/// The outputs of a server in one event.
#[derive(Debug, Default)]
pub struct Effects {
    pub messages: Vec<Message>,
    pub applied: Vec<Applied>,
    pub redirect: Option<Id>,
    pub restored: Option<Position>,
    pub read_ready: Vec<AnsweredRead>,
    pub answers: Vec<Answer>,
    pub broken: Vec<BrokenPromise>,
    /// "reset", "unknown", or empty if it runs on. List `election_timer` in `reports`.
    pub election_timer: &'static str,
}

/// The reply to the client of a command. Without one, the outcome is unknown.
#[derive(Debug, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Answer {
    Accepted { command: String, index: u64, term: u64 },
    Committed { command: String, index: u64, term: u64 },
    Refused { command: String },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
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

/// A log in runs, so that a long one is cheap to copy and to report. `collect` makes one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Log(Vec<Run>);

/// Entries of one term whose commands count up: v7, v8, v9.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Run {
    #[serde(flatten)]
    first: Entry,
    #[serde(skip_serializing_if = "is_one")]
    count: u64,
    #[serde(skip)]
    number: Option<u64>,
}

impl Log {
    pub fn push(&mut self, term: u64, command: Option<&[u8]>, members: Option<Members>) {
        let number = command.filter(|_| members.is_none()).and_then(number_in);
        let is_next = |run: &Run| number.is_some() && number == run.number.map(|it| it + run.count);
        match self.0.last_mut() {
            Some(run) if run.first.term == term && is_next(run) => run.count += 1,
            _ => {
                let command = command.map(|bytes| String::from_utf8_lossy(bytes).into());
                self.0.push(Run { first: Entry { term, command, members }, count: 1, number });
            }
        }
    }

    pub fn truncate(&mut self, mut length: u64) {
        self.0.retain_mut(|run| {
            run.count = run.count.min(length);
            length -= run.count;
            run.count > 0
        });
    }

    /// The term of the last among the first `length` entries.
    pub fn term_within(&self, length: u64) -> Option<u64> {
        let mut end = 0;
        let runs = self.0.iter().take_while(|run| {
            end += run.count;
            end - run.count < length
        });
        runs.last().map(|run| run.first.term)
    }

    /// The last configuration among the first `length` entries.
    pub fn members_within(&self, length: u64) -> Option<&Members> {
        let mut end = 0;
        let runs = self.0.iter().take_while(|run| {
            end += run.count;
            end <= length
        });
        runs.filter_map(|run| run.first.members.as_ref()).last()
    }
}

impl FromIterator<Entry> for Log {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        let mut log = Self::default();
        for Entry { term, command, members } in entries {
            log.push(term, command.as_deref().map(str::as_bytes), members);
        }
        log
    }
}

/// The number in a command such as v7.
fn number_in(command: &[u8]) -> Option<u64> {
    let digits = command.strip_prefix(b"v")?;
    let is_plain = (1..=9).contains(&digits.len()) && digits[0] != b'0';
    let add = |sum, &digit: &u8| Some(10 * sum + u64::from(char::from(digit).to_digit(10)?));
    is_plain.then(|| digits.iter().try_fold(0, add))?
}

#[derive(Clone, Debug, Serialize)]
pub struct Applied {
    pub index: u64,
    #[serde(flatten)]
    pub entry: Entry,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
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
#[derive(Clone, Debug)]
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
    /// `raft.Fetch` and the other kinds of a Raft that pulls, with an object of their fields; or a
    /// kind of your own, with any fields. See `About::harmless_kinds`.
    Other { kind: String, fields: Value },
    /// Any other body, with the library's name for the message, which reports show.
    Named { name: String, body: Box<Body> },
}

impl Body {
    fn kind_and_fields(&self) -> Value {
        match self {
            Self::Other { kind, fields } => json!({"kind": kind, "fields": fields}),
            Self::Named { name, body } => {
                let mut body = body.kind_and_fields();
                if body["kind"] != *name {
                    body["fields"]["name"] = json!(name);
                }
                body
            }
            known => json!(known),
        }
    }
}

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut body = self.body.kind_and_fields();
        let mut fields = body["fields"].take();
        fields["term"] = self.term.into();
        if let Value::Object(fields) = &mut fields {
            let optional = ["round", "by_transfer", "committed", "members"];
            let is_unused = |value: &Value| value.is_null() || *value == 0 || *value == false;
            fields.retain(|name, value| !(is_unused(value) && optional.contains(&name.as_str())));
        }
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry("from", &self.from)?;
        object.serialize_entry("to", &self.to)?;
        object.serialize_entry("kind", &body["kind"])?;
        object.serialize_entry("fields", &fields)?;
        object.serialize_entry("payload", &self.payload)?;
        object.end()
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    #[default]
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

/// The persistent state, in memory or on a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    pub current_term: u64,
    pub voted_for: Option<Id>,
    pub log: Log,
    pub snapshot_index: u64,
    pub snapshot_term: u64,
    /// Only if the members can change.
    pub snapshot_members: Option<Members>,
}

#[derive(Debug, Default)]
pub struct State {
    pub stored: Stored,
    pub role: Role,
    pub commit_index: u64,
    pub disk: Disk,
    pub in_contact: bool,
    pub transferee: Option<Id>,
    pub reads: Reads,
    pub members: Members,
    pub backlog: usize,
    pub shut_down: bool,
    pub skips_pre_vote: bool,
    /// Work that the application owes.
    pub due: Vec<ListedEvent>,
    /// Events that matter in this state.
    pub offered: Vec<ListedEvent>,
    pub open_calls: Vec<OpenCall>,
}

/// End a literal with `..DiskHealth::default()`.
#[derive(Debug, Default)]
pub struct DiskHealth {
    /// Whether a call of the storage has failed since the start.
    pub disk_error: bool,
    /// Whether a later call will fail once.
    pub fault_armed: bool,
    /// The lowest entry whose record was ever damaged.
    pub damaged_from: Option<u64>,
    /// The last entry in a durable state machine at the last start.
    pub resumed_at: Option<u64>,
}

#[derive(Debug, Default)]
pub struct Disk {
    pub durable: Stored,
    pub writes: Vec<PendingWrite>,
}

/// The contents of the disk after a write, and the messages that wait for it.
#[derive(Clone, Debug)]
pub struct PendingWrite {
    pub durable: Stored,
    pub messages: Vec<Message>,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct Reads {
    #[serde(serialize_with = "in_ranges")]
    pub pending: BTreeSet<u64>,
    pub round: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub expired: u64,
}

/// Writes consecutive numbers as `[first, last]`.
fn in_ranges<S: Serializer>(numbers: &BTreeSet<u64>, serializer: S) -> Result<S::Ok, S::Error> {
    let mut ranges = Vec::<[u64; 2]>::new();
    for &number in numbers {
        match ranges.last_mut() {
            Some([_, last]) if *last + 1 == number => *last = number,
            _ => ranges.push([number; 2]),
        }
    }
    ranges.serialize(serializer)
}

/// A reply in the making. Building a `Value` would take longer than most steps of a Raft.
#[derive(Default)]
struct Line {
    text: Vec<u8>,
    /// The fields that the adapter does not declare.
    omitted: Vec<&'static str>,
    /// Gets the state, also its omitted fields.
    hasher: DefaultHasher,
}

impl Line {
    fn field_with(&mut self, name: &str, value: impl FnOnce(&mut Self)) {
        let start = self.text.len();
        self.text.push(b'"');
        self.text.extend_from_slice(name.as_bytes());
        self.text.extend_from_slice(b"\":");
        value(self);
        self.text.push(b',');
        if self.omitted.contains(&name) {
            self.hasher.write(self.text.drain(start..).as_slice());
        }
    }

    fn field(&mut self, name: &str, value: &impl Serialize) {
        self.field_with(name, |it| serde_json::to_writer(&mut it.text, value).expect("valid JSON"));
    }

    fn field_if(&mut self, is_due: bool, name: &str, value: &impl Serialize) {
        if is_due {
            self.field(name, value);
        }
    }

    /// Each of the `items` ends with a comma.
    fn enclosed(&mut self, [open, close]: &[u8; 2], items: impl FnOnce(&mut Self)) {
        self.text.push(*open);
        items(self);
        self.text.truncate(self.text.len() - usize::from(self.text.ends_with(b",")));
        self.text.push(*close);
    }

    fn object(&mut self, name: &str, fields: impl FnOnce(&mut Self)) {
        self.field_with(name, |line| line.enclosed(b"{}", fields));
    }

    fn objects<I: IntoIterator>(&mut self, name: &str, items: I, fields: fn(&mut Self, I::Item)) {
        let all = |line: &mut Self| {
            for item in items {
                line.enclosed(b"{}", |line| fields(line, item));
                line.text.push(b',');
            }
        };
        self.field_with(name, |line| line.enclosed(b"[]", all));
    }

    fn stored(&mut self, it: &Stored) {
        self.field("current_term", &it.current_term);
        self.field("voted_for", &it.voted_for);
        self.field("log", &it.log);
        self.field_if(it.snapshot_index > 0, "snapshot_index", &it.snapshot_index);
        self.field_if(it.snapshot_term > 0, "snapshot_term", &it.snapshot_term);
        self.field_if(it.snapshot_members.is_some(), "snapshot_members", &it.snapshot_members);
    }

    fn state(&mut self, it: &State) {
        self.stored(&it.stored);
        self.field("role", &it.role);
        self.field("commit_index", &it.commit_index);
        self.object("disk", |line| {
            line.object("durable", |line| line.stored(&it.disk.durable));
            line.objects("writes", &it.disk.writes, |line, write| {
                line.object("durable", |line| line.stored(&write.durable));
                line.field("messages", &write.messages);
            });
        });
        self.field("in_contact", &it.in_contact);
        self.field("transferee", &it.transferee);
        self.field("reads", &it.reads);
        self.field("members", &it.members);
        self.field("backlog", &it.backlog);
        self.field_if(it.shut_down, "shut_down", &true);
        self.field_if(it.skips_pre_vote, "skips_pre_vote", &true);
        self.field_if(!it.due.is_empty(), "due", &it.due);
        self.field_if(!it.offered.is_empty(), "offered", &it.offered);
        self.field_if(!it.open_calls.is_empty(), "open_calls", &it.open_calls);
    }

    fn disk_health(&mut self, it: &DiskHealth) {
        self.field_if(it.disk_error, "disk_error", &true);
        self.field_if(it.fault_armed, "fault_armed", &true);
        self.field_if(it.damaged_from.is_some(), "damaged_from", &it.damaged_from);
        self.field_if(it.resumed_at.is_some(), "resumed_at", &it.resumed_at);
    }

    fn server(&mut self, server: &impl Server) {
        let start = self.text.len();
        self.hasher = DefaultHasher::new();
        self.object("state", |line| {
            line.state(&server.state());
            line.disk_health(&server.disk_health());
        });
        (&self.text[start..], server.fingerprint()).hash(&mut self.hasher);
        self.field("fingerprint", &self.hasher.finish().to_string());
    }

    fn effects(&mut self, kind: &str, it: &Effects) {
        self.field("messages", &it.messages);
        self.field_if(!matches!(kind, "reset" | "repeat"), "applied", &it.applied);
        self.field_if(kind == "propose", "redirect", &it.redirect);
        self.field_if(it.restored.is_some(), "restored", &it.restored);
        self.field_if(!it.read_ready.is_empty(), "read_ready", &it.read_ready);
        self.field_if(!it.answers.is_empty(), "answers", &it.answers);
        self.field_if(!it.broken.is_empty(), "broken", &it.broken);
        self.field_if(!it.election_timer.is_empty(), "election_timer", &it.election_timer);
    }
}

impl About {
    fn omitted_fields(&self) -> Vec<&'static str> {
        let plain = ["applied", "redirect", "disk", "in_contact", "transferee", "members"];
        let declared_as =
            [("reads", "read"), ("backlog", "apply_turn"), ("election_timer", "election_timer")];
        let optional = plain.map(|name| (name, name)).into_iter().chain(declared_as);
        let undeclared = optional.filter(|(_, name)| !self.reports.contains(name));
        undeclared.map(|(field, _)| field).chain(self.unobservable.iter().copied()).collect()
    }
}

const NOT_SUPPORTED: u8 = 10;
const MALFORMED_REQUEST: u8 = 12;
const CRASH: u8 = 13;

/// An error has a code and a text.
type Outcome<T = ()> = Result<T, (u8, String)>;

/// The fields of a request, apart from those of `Init` and `Event`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Request {
    r#type: String,
    msg_id: u64,
    protocol_version: u64,
    node: Id,
    snapshot: Position,
    events: Vec<Event>,
}

#[derive(Deserialize)]
struct DecodeRequest {
    payload: String,
}

struct Cluster<S: Server> {
    about: About,
    settings: S::Settings,
    servers: BTreeMap<Id, S>,
}

impl<S: Server> Cluster<S> {
    fn new(request: &Request, text: &str, line: &mut Line) -> Outcome<Self> {
        if request.protocol_version != 1 {
            return Err((NOT_SUPPORTED, "this adapter speaks version 1 of the protocol".into()));
        }
        let mut init: Init = serde_json::from_str(text).map_err(malformed)?;
        let (mut about, settings) = S::configure(&mut init).map_err(|it| (NOT_SUPPORTED, it))?;
        let known = Vec::from_iter(init.known_options);
        if let Some(name) = init.options.keys().find(|name| !known.contains(&name.as_str())) {
            return Err((NOT_SUPPORTED, format!("no option {name}; the options are {known:?}")));
        }
        let start = |&id| (id, S::new(id, &settings, Position::default()));
        let servers = BTreeMap::from_iter(init.nodes.iter().map(start));
        about.reports.push("repeat");
        line.omitted = about.omitted_fields();
        for (name, value) in json!(about).as_object().into_iter().flatten() {
            line.field(name, value);
        }
        line.field_if(S::SIMULATION_SPEED > 0, "simulation_speed", &S::SIMULATION_SPEED);
        line.field_if(!init.settings.is_empty(), "settings", &init.settings);
        line.objects("states", &servers, |line, (id, server)| {
            line.field("node", id);
            line.server(server);
        });
        Ok(Self { about, settings, servers })
    }

    fn answer(&mut self, request: Request, text: &str, line: &mut Line) -> Outcome {
        let (id, mut effects) = (request.node, Effects::default());
        let server = self.servers.get_mut(&id).ok_or_else(|| malformed(format!("no node {id}")))?;
        match request.r#type.as_str() {
            "crash" => return Ok(()), // nothing happens to a server until its restart
            "reset" => *server = S::new(id, &self.settings, request.snapshot),
            "repeat" => request.events.into_iter().for_each(|event| drop(server.handle(event))),
            _ => {
                effects = server.handle(serde_json::from_str(text).map_err(malformed)?);
                let notes = server.event_notes();
                line.field_if(!notes.is_empty(), "notes", &notes);
            }
        }
        line.effects(&request.r#type, &effects);
        line.server(server);
        Ok(())
    }
}

struct AdapterError(String);

/// Ends the request with an error that is the adapter's fault, and says nothing about the Raft.
pub fn adapter_error(text: impl Into<String>) -> ! {
    panic::panic_any(AdapterError(text.into()))
}

/// The first panic of this request, even if a runtime has caught it in one of its tasks.
static PANIC: Mutex<Option<String>> = Mutex::new(None);

/// Returns whether `work` panics, without failing the request. An `adapter_error` still fails it.
pub fn panics(work: impl FnOnce()) -> bool {
    match panic::catch_unwind(AssertUnwindSafe(work)) {
        Err(cause) if cause.is::<AdapterError>() => panic::resume_unwind(cause),
        outcome => PANIC.lock().unwrap().take().is_some() || outcome.is_err(),
    }
}

/// Returns the text of a panic in `work`, if it is expected. Any other panic fails the request.
pub fn expected_panic(work: impl FnOnce(), is_expected: impl Fn(&str) -> bool) -> Option<String> {
    let outcome = panic::catch_unwind(AssertUnwindSafe(work));
    let text = PANIC.lock().unwrap().clone().or(outcome.is_err().then(String::new))?;
    match outcome {
        Err(cause) if cause.is::<AdapterError>() || !is_expected(&text) => {
            panic::resume_unwind(cause)
        }
        Ok(()) if !is_expected(&text) => None,
        _ => PANIC.lock().unwrap().take().or(Some(text)),
    }
}

fn record_panics() {
    let print_stack = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let text = info.payload_as_str().unwrap_or("");
        let (path, line) = info.location().map_or(("", 0), |at| (at.file(), at.line()));
        let file = path.rsplit(['/', '\\']).next().unwrap_or(path); // the same on every machine
        PANIC.lock().unwrap().get_or_insert(format!("panic at {file}:{line}: {text}"));
        // Many CI jobs set RUST_BACKTRACE alone, and a search may meet thousands of panics.
        if std::env::var_os("RAFT_REF_STACKS").is_some() {
            print_stack(info);
        }
    }));
}

fn reply<S: Server>(
    cluster: &mut Option<Cluster<S>>,
    counts: &RefCell<simulation::Counts>,
    request: Request,
    text: &str,
    line: &mut Line,
) {
    line.field("in_reply_to", &request.msg_id);
    let start = line.text.len();
    line.field("type", &[&request.r#type, "_ok"].concat());
    let outcome = panic::catch_unwind(AssertUnwindSafe(|| match cluster {
        _ if request.r#type == "init" => {
            Cluster::new(&request, text, line).map(|new| *cluster = Some(new))
        }
        _ if request.r#type == "decode" => serde_json::from_str(text)
            .map(|it: DecodeRequest| line.field("message", &S::decode_payload(&it.payload)))
            .map_err(malformed),
        Some(cluster) if request.r#type == "simulate" => {
            simulation::answer(cluster, counts, text, line)
        }
        Some(cluster) => cluster.answer(request, text, line),
        None => Err(malformed("the first request must be init")),
    }));
    let (code, text) = match (outcome, PANIC.lock().unwrap().take()) {
        (Ok(Ok(())), None) => return,
        (Ok(Err(error)), None) => error,
        (outcome, text) => match outcome.map_err(|cause| cause.downcast::<AdapterError>()) {
            Err(Ok(error)) => malformed(error.0),
            _ => (CRASH, text.unwrap_or_default()),
        },
    };
    line.text.truncate(start);
    line.field("type", &"error");
    line.field("code", &code);
    line.field("text", &text);
}

/// Answers the requests on standard input until it ends.
pub fn serve<S: Server>() -> io::Result<()> {
    record_panics();
    let (mut cluster, mut line, mut output) = (None::<Cluster<S>>, Line::default(), io::stdout());
    let counts = RefCell::default(); // they outlast an init with other settings
    for text in io::stdin().lines() {
        let text = text?;
        let request = serde_json::from_str(&text)?;
        line.enclosed(b"{}", |line| reply(&mut cluster, &counts, request, &text, line));
        line.text.push(b'\n');
        output.write_all(line.text.drain(..).as_slice())?;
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

fn is_one(count: &u64) -> bool {
    *count == 1
}
