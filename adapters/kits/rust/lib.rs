//! Connects a Raft library to raft-ref, which drives servers one event at a time and checks them
//! against the rules of Raft. You write an *adapter*, a program that translates the library's calls
//! and types. This kit simulates the rest: the disk, the network, the apply thread, the clients and
//! the shutdown.
//!
//! Implement [`Node`] for a type that wraps one server, and call [`run`] from `main`. The kit calls
//! the node, and the node hands the library's work to its [`Host`]. Nothing waits for the disk
//! unless you say so. Each function that you give to the [`Library`] declares a feature. Servers
//! and log entries are numbered from 1. Standard output is taken: log with `eprintln!`.
//!
//! Read this file, `library.rs`, `host.rs` and `description.rs` first.
//!
//! | if the library | then |
//! |---|---|
//! | collects its work in a `Ready`, a queue or a channel | pass it on in [`Library::flush`] |
//! | calls its storage, transport or state machine itself | give each a clone of the [`Host`] |
//! | has its own apply queue | give [`Library::backlog`] and [`Library::apply_next`] |
//! | has a state machine that survives a crash | give [`Library::durable_machine`] |
//! | has private timers | use [`Host::tick_until_it_acts`] |
//! | takes `self` by value | keep it in a [`Slot`] |
//! | sends to its peers in the order of a `HashMap` | do nothing: the kit sorts by receiver |
//!
//! List the faults of the storage in [`Library::disk_faults`], and hand each error to the library:
//!
//! ```ignore
//! fn append(&mut self, entries: Vec<Entry>) -> io::Result<()> {
//!     self.host.try_write(|| self.host.save_entries(entries))?;
//!     self.host.try_sync_stores([Store::Log])
//! }
//! ```
//!
//! - Errors come from [`Host::try_write`], [`Host::try_sync`] and [`Host::try_read`]. The server
//!   may go on, or stop with [`Host::stop`] or a panic.
//! - With [`DiskFault::ReorderedWrites`], only a sync, [`Host::barrier`] and [`Host::atomically`]
//!   order the writes to different stores. A log of keys overwrites by [`Host::put_entries`].
//! - If the library claims to survive [`Damage`], pass it [`Disk::damage`] in `start`.
//! - If a server that goes on must make progress again, give [`Library::recovers_from_errors`] or
//!   [`Library::repairs_damage`].
//! - Call [`Host::restore`] only if the library has loaded the snapshot. Where the snapshot and the
//!   log are separate files, save them in the two steps of [`Host::save_compaction`].
//! - A fault of your own, as a [`Call`], can use [`Host::disk_error`] and [`Host::mark_damaged`].
//!
//! Unlike in the kit for Go, no rule checks that an election timeout resets its own timer. A panic
//! while a new server bootstraps makes the search inconclusive, and is no finding.
//!
//! Build with `--release`, and keep the library's checks in the adapter's `Cargo.toml`:
//!
//! ```toml
//! [profile.release]
//! overflow-checks = true
//! debug-assertions = true
//! ```

#![forbid(unsafe_code)]

#[cfg(panic = "abort")]
compile_error!("the kit catches the library's panics: build with a profile that lets them unwind");

mod apply;
mod clients;
mod codec;
mod damage;
mod description;
mod disk;
mod disk_events;
mod errors;
mod events;
mod fingerprint;
mod host;
mod library;
mod log_view;
mod members;
mod messages;
pub mod protocol;
mod reads;
mod saves;
mod server;
mod settings;
mod setup;
mod slot;
mod stop;
mod stores;
mod timers;
mod world;
mod writes;

pub use codec::{from_json, to_json};
pub use damage::Damage;
pub use description::{Entry, Kind, Message, Snapshot, Status};
pub use disk::Disk;
pub use errors::DiskFault;
pub use host::Host;
pub use library::{Call, Features, Library, Proposal, Unflushed};
pub use members::{Change, Suffrage};
pub use protocol::{Answer, Harm, Id, Members, Position, Promise, Role};
pub use settings::{Setting, Settings};
pub use slot::Slot;
pub use stores::Store;
pub use timers::Timer;

/// Parts of the kit for adapters that implement [`protocol::Server`] themselves.
pub mod parts {
    pub use crate::codec::{from_hex, push_hex};
    pub use crate::log_view::LogView;
    pub use crate::reads::Reads;
}

/// One running server. It must be deterministic, and no thread may influence it. A panic counts as
/// a crash of the library, so `unwrap` each error that the library should never return.
/// After an error of the disk, it counts as a [stop](Host::stop).
pub trait Node: Sized + 'static {
    /// The library's message. If that names no receiver, use a pair such as `(Id, Message)`.
    type Message;
    /// The library's log entry. If that lacks its index or its term, use a tuple with them.
    type Entry: Clone;
    /// What a server needs to start: the library's configuration, and choices of your own.
    type Config;

    /// Scales the simulated runs; lower it if they take long.
    const STEPS_PER_SECOND: u32 = 50_000;

    /// Returns the library's name and its optional functions.
    fn library() -> Library<Self>;
    /// Returns a server's configuration, and what the library does with that configuration.
    fn configure(settings: &mut Settings) -> (Self::Config, Features);
    /// Starts a server from [`Host::disk`], at first and after each crash. Tell the library that
    /// [`Host::machine`] has applied the entries up to its index, which may still be in the log.
    fn start(host: Host<Self>, config: &Self::Config) -> Self;

    /// Passes a message to the library.
    fn step(&mut self, from: Id, message: Self::Message);
    /// Lets one timer expire, and no other.
    fn timeout(&mut self, timer: Timer);
    /// Submits a command in any role. Returns false only if the library has refused the command, so
    /// that it will never be applied.
    fn propose(&mut self, command: Vec<u8>) -> bool;
    /// Returns the state in memory.
    fn status(&self) -> Status;

    /// Describes a message in the terms of the paper.
    fn describe_message(message: &Self::Message) -> Message<Self::Entry>;
    /// Describes an entry. The members `before` it are for a change that names only a difference.
    /// They are empty when the kit needs only the index and the term.
    fn describe_entry(entry: &Self::Entry, before: &Members) -> Entry;
    /// Encodes a whole message, by the library's codec or by [`to_json`]. Equal messages must have
    /// equal bytes, so sort what comes from a `HashSet`.
    fn encode(message: &Self::Message) -> Vec<u8>;
    /// Reverses [`Node::encode`], possibly in another process. See [`from_json`].
    fn decode(bytes: &[u8]) -> Self::Message;
}

/// Answers raft-ref's requests until its input ends. Call it from `main`.
pub fn run<N: Node>() -> std::io::Result<()> {
    protocol::serve::<server::Server<N>>()
}
