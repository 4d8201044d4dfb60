//! The types by which an adapter tells the kit what its Raft library can do.
//!
//! The trait `Node` has only what every Raft needs. [`Library`] adds the optional functions, such
//! as snapshots or reads, and [`Features`] the behaviour that no function shows, such as pre-votes.
//! From both, the kit tells the checker raft-ref which events to send and which rules apply.

use crate::protocol::CustomEvent;
use crate::{Change, DiskFault, Id, Members, Node, Position, Promise, Snapshot};
#[cfg(doc)]
use crate::{Disk, Host};

/// The optional functions of a node. Giving a function declares its feature.
///
/// ```ignore
/// Library::<Self>::new("my raft")
///     .flush(Self::flush)
///     .read(|node, id| node.raft.read_index(id))
///     .left_out("leases")
/// ```
#[must_use]
#[allow(clippy::type_complexity)] // the fields repeat the signatures below
pub struct Library<N: Node> {
    pub(crate) name: &'static str,
    pub(crate) stop: Option<fn(&mut N)>,
    pub(crate) last_index: Option<fn(&N) -> u64>,
    pub(crate) disk_faults: Vec<DiskFault>,
    pub(crate) log: Option<fn(&N) -> (Position, Vec<N::Entry>)>,
    pub(crate) durable_machine: bool,
    pub(crate) recovers_from_errors: bool,
    pub(crate) repairs_damage: bool,
    pub(crate) backlog: Option<fn(&N) -> usize>,
    pub(crate) apply_next: Option<fn(&mut N)>,
    pub(crate) change_learner: Option<fn(&mut N, Change)>,
    pub(crate) force_election: Option<fn(&mut N)>,
    pub(crate) empty_commands: bool,
    pub(crate) flush: Option<fn(&mut N) -> bool>,
    pub(crate) unflushed: Option<fn(&N) -> Unflushed<'_, N>>,
    pub(crate) applied: Option<fn(&mut N, &N::Entry)>,
    pub(crate) restored: Option<fn(&mut N, &Snapshot)>,
    pub(crate) compact: Option<fn(&mut N, Snapshot, u64)>,
    pub(crate) snapshot_sent: Option<fn(&mut N, Id, bool)>,
    pub(crate) unreachable: Option<fn(&mut N, Id)>,
    pub(crate) read: Option<fn(&mut N, u64)>,
    pub(crate) change: Option<fn(&mut N, Change)>,
    pub(crate) members: Option<fn(&N) -> Members>,
    pub(crate) propose_batch: Option<fn(&mut N, Vec<Proposal>)>,
    pub(crate) advance_clock: Option<fn(&mut N, u64)>,
    pub(crate) campaign: Option<fn(&mut N)>,
    pub(crate) swap_elapsed: Option<fn(&mut N, u64) -> u64>,
    pub(crate) draw_timeout: Option<fn(&N::Config) -> u64>,
    pub(crate) fingerprint: Option<fn(&N) -> String>,
    pub(crate) joint: Option<(fn(&mut N, &[Change]), fn(&mut N))>,
    pub(crate) transfer: Option<fn(&mut N, Id)>,
    pub(crate) transferee: Option<fn(&N) -> Option<Id>>,
    pub(crate) calls: Vec<Call<N>>,
    pub(crate) promises: Vec<Promise>,
    pub(crate) left_out: Vec<&'static str>,
}

impl<N: Node> Library<N> {
    /// Returns a library without optional functions.
    pub fn new(name: &'static str) -> Self {
        Self {
            name,
            stop: None,
            last_index: None,
            disk_faults: Vec::new(),
            log: None,
            durable_machine: false,
            recovers_from_errors: false,
            repairs_damage: false,
            backlog: None,
            apply_next: None,
            change_learner: None,
            force_election: None,
            empty_commands: false,
            flush: None,
            unflushed: None,
            applied: None,
            restored: None,
            compact: None,
            snapshot_sent: None,
            unreachable: None,
            read: None,
            change: None,
            members: None,
            propose_batch: None,
            advance_clock: None,
            campaign: None,
            swap_elapsed: None,
            draw_timeout: None,
            fingerprint: None,
            joint: None,
            transfer: None,
            transferee: None,
            calls: Vec::new(),
            promises: Vec::new(),
            left_out: Vec::new(),
        }
    }

    /// Ends the threads that `start` has begun, if dropping the node does not. The kit calls it
    /// when it drops a node, as at a crash. Its calls of the host have no effect, and its panic is
    /// ignored.
    pub fn stop(self, stop: fn(&mut N)) -> Self {
        Self { stop: Some(stop), ..self }
    }

    /// Hands one batch of the library's work to the host, as from a `Ready`, and returns whether
    /// there was any. After each event, the kit calls it until it returns false.
    pub fn flush(self, flush: fn(&mut N) -> bool) -> Self {
        Self { flush: Some(flush), ..self }
    }

    /// Shows the work that `flush` has not taken yet. The kit then also lets the work of several
    /// events gather in one batch. Only with this function may `flush` put off work.
    pub fn unflushed(self, unflushed: fn(&N) -> Unflushed<'_, N>) -> Self {
        Self { unflushed: Some(unflushed), ..self }
    }

    /// Shows the last index of the log in memory. Give it if the library drops entries that stay on
    /// its disk until later entries replace them.
    pub fn last_index(self, last_index: fn(&N) -> u64) -> Self {
        Self { last_index: Some(last_index), ..self }
    }

    /// Adds the faults that the storage can have: errors where its interface returns them, each
    /// order that it does not rule out, and the damage that the library claims to survive.
    pub fn disk_faults(mut self, faults: impl IntoIterator<Item = DiskFault>) -> Self {
        self.disk_faults.extend(faults);
        self
    }

    /// Shows the entry before the entries in memory, and those entries; those of [`Host::disk`] if
    /// the library keeps no copy. After an error, the kit cannot tell them from the disk. Errors of
    /// writes and syncs need this function or `unflushed`.
    pub fn log(self, log: fn(&N) -> (Position, Vec<N::Entry>)) -> Self {
        Self { log: Some(log), ..self }
    }

    /// Says that the state machine survives a crash. Each entry that is applied is then a write,
    /// which the saves in `applied` join, and [`Disk::applied`] shows what a crash has left. The
    /// library must go on with the next entry, or call [`Host::restore`] in `start`.
    pub fn durable_machine(self) -> Self {
        Self { durable_machine: true, ..self }
    }

    /// Says that a server that does not stop at an error of its disk works again once the disk
    /// does. Otherwise it may stay silent, and raft-ref restarts it before it demands progress.
    pub fn recovers_from_errors(self) -> Self {
        Self { recovers_from_errors: true, ..self }
    }

    /// Says that a server that starts despite [`crate::Damage`] catches up with a leader.
    pub fn repairs_damage(self) -> Self {
        Self { repairs_damage: true, ..self }
    }

    /// Counts the items in the library's own apply queue, which takes the place of the kit's.
    /// [`Host::apply`] and [`Host::restore`] then act at once: call them from the state machine.
    pub fn backlog(self, backlog: fn(&N) -> usize) -> Self {
        Self { backlog: Some(backlog), ..self }
    }

    /// Lets the library take the first item of its `backlog`.
    pub fn apply_next(self, apply_next: fn(&mut N)) -> Self {
        Self { apply_next: Some(apply_next), ..self }
    }

    /// Acts when the apply thread reaches an entry, as for a change. During the call,
    /// [`Host::machine`] is still the state before the entry.
    pub fn applied(self, applied: fn(&mut N, &N::Entry)) -> Self {
        Self { applied: Some(applied), ..self }
    }

    /// Acts when the apply thread has loaded a leader's snapshot.
    pub fn restored(self, restored: fn(&mut N, &Snapshot)) -> Self {
        Self { restored: Some(restored), ..self }
    }

    /// Declares snapshots (§7). The function takes the snapshot, discards the log up to the index,
    /// and calls [`Host::save_compaction`]; or it declines. The snapshot may be ahead of the index.
    /// Either of them may be as in the last call.
    pub fn compact(self, compact: fn(&mut N, Snapshot, u64)) -> Self {
        Self { compact: Some(compact), ..self }
    }

    /// Tells the library whether sending a snapshot to a peer has succeeded.
    pub fn snapshot_sent(self, snapshot_sent: fn(&mut N, Id, bool)) -> Self {
        Self { snapshot_sent: Some(snapshot_sent), ..self }
    }

    /// Tells the library that the transport could not send to a peer.
    pub fn unreachable(self, unreachable: fn(&mut N, Id)) -> Self {
        Self { unreachable: Some(unreachable), ..self }
    }

    /// Declares reads that a round of heartbeats confirms (dissertation §6.4). The function begins
    /// a read, which [`Host::read_ready`] ends. Its id is unique in the cluster, and not 0.
    pub fn read(self, read: fn(&mut N, u64)) -> Self {
        Self { read: Some(read), ..self }
    }

    /// Declares changes of one member at a time (dissertation §4.1). The function proposes a change
    /// at a leader. It may come too early, or change nothing. Pass it on, unless the library cannot
    /// express it or leaves that check to its callers.
    pub fn change(self, change: fn(&mut N, Change)) -> Self {
        Self { change: Some(change), ..self }
    }

    /// Declares joint consensus (§6). As with `change`, a call may come too early.
    pub fn joint(self, enter: fn(&mut N, &[Change]), leave: fn(&mut N)) -> Self {
        Self { joint: Some((enter, leave)), ..self }
    }

    /// Adds or removes a learner, in a library that changes its voters only by `joint`. It takes the
    /// place of `change`.
    pub fn change_learner(self, change_learner: fn(&mut N, Change)) -> Self {
        Self { change_learner: Some(change_learner), ..self }
    }

    /// Shows the members by which the library counts its quorums. Wrong members are then found
    /// before they do harm.
    pub fn members(self, members: fn(&N) -> Members) -> Self {
        Self { members: Some(members), ..self }
    }

    /// Submits several proposals in one call, to a library that checks the changes among them.
    pub fn propose_batch(self, propose_batch: fn(&mut N, Vec<Proposal>)) -> Self {
        Self { propose_batch: Some(propose_batch), ..self }
    }

    /// Says that `propose` and `propose_batch` may get a command without data.
    pub fn empty_commands(self) -> Self {
        Self { empty_commands: true, ..self }
    }

    /// Declares the transfer of leadership (dissertation §3.10). `transferee` returns the target of
    /// a running transfer.
    pub fn transfer(self, transfer: fn(&mut N, Id), transferee: fn(&N) -> Option<Id>) -> Self {
        Self { transfer: Some(transfer), transferee: Some(transferee), ..self }
    }

    /// Lets a tenth of the shortest election timeout pass, so that the library's own timers run
    /// while a fault lasts. Without it, raft-ref keeps the time and calls `timeout`. So that runs
    /// repeat, first set the random timeout to `min + (max - min) * argument / 1000`.
    pub fn advance_clock(self, advance_clock: fn(&mut N, u64)) -> Self {
        Self { advance_clock: Some(advance_clock), ..self }
    }

    /// Asks for an election, as the application may in any role. If that call skips the pre-vote on
    /// purpose, give it as `force_election` instead.
    pub fn campaign(self, campaign: fn(&mut N)) -> Self {
        Self { campaign: Some(campaign), ..self }
    }

    /// Asks for an election without a pre-vote, in any role.
    pub fn force_election(self, force_election: fn(&mut N)) -> Self {
        Self { force_election: Some(force_election), ..self }
    }

    /// Sets the time since the election timer was reset, in ticks or any small unit, and returns
    /// the old value. With it, raft-ref checks which events reset the timer.
    pub fn swap_elapsed(self, swap_elapsed: fn(&mut N, u64) -> u64) -> Self {
        Self { swap_elapsed: Some(swap_elapsed), ..self }
    }

    /// Returns the election timeout of a new server, with the randomness of production. With it,
    /// raft-ref checks that timeouts vary.
    pub fn draw_timeout(self, draw_timeout: fn(&N::Config) -> u64) -> Self {
        Self { draw_timeout: Some(draw_timeout), ..self }
    }

    /// Returns all of the node's state that influences later steps, and so enables explorations:
    /// the exhaustive searches beyond the depth `quick`. All other searches work without it.
    ///
    /// Include what waiting closures have captured. Leave out the host, random timeouts and
    /// statistics, and sort each `HashMap`. Omit the function if such state is private.
    pub fn fingerprint(self, fingerprint: fn(&N) -> String) -> Self {
        Self { fingerprint: Some(fingerprint), ..self }
    }

    /// Adds a further call of the library, or a fault, which the searches cause at any time.
    pub fn call(mut self, call: Call<N>) -> Self {
        self.calls.push(call);
        self
    }

    /// Adds a documented guarantee that the node checks with [`Host::require`].
    pub fn promise(mut self, promise: Promise) -> Self {
        self.promises.push(promise);
        self
    }

    /// Adds a phrase for a part of the library that is not exercised. A pass names it.
    pub fn left_out(mut self, phrase: &'static str) -> Self {
        self.left_out.push(phrase);
        self
    }

    pub(crate) fn has_membership(&self) -> bool {
        self.change.is_some() || self.joint.is_some()
    }

    pub(crate) fn has(&self, fault: DiskFault) -> bool {
        self.disk_faults.contains(&fault)
    }

    pub(crate) fn has_any(&self, faults: &[DiskFault]) -> bool {
        faults.iter().any(|&fault| self.has(fault))
    }

    /// Returns whether there is a fault after which a server may stop.
    pub(crate) fn can_stop(&self) -> bool {
        !self.disk_faults.is_empty() || !self.calls.is_empty()
    }
}

/// The library's unstable snapshot and entries, which may include those being saved, and the
/// messages that it has not handed out.
pub type Unflushed<'a, N> =
    (Option<Snapshot>, &'a [<N as Node>::Entry], &'a [<N as Node>::Message]);

/// What the functions of a [`Library`] do not show. Only `pre_vote` may differ between servers.
/// End a literal with `..Features::default()`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// A new leader appends an empty entry.
    pub no_op: bool,
    /// A server asks before it raises its term (dissertation §9.6).
    pub pre_vote: bool,
    /// A server that hears from a leader grants no vote (§6).
    pub sticky: bool,
    /// A leader steps down if no quorum answers.
    pub check_quorum: bool,
    /// A follower asks its leader for a read index.
    pub follower_reads: bool,
    /// The application may repeat a read with the same id.
    pub read_retries: bool,
    /// Even an established leader may drop a read without notice.
    pub may_lose_reads: bool,
    /// The library answers its clients, through [`Host::answer`].
    pub own_answers: bool,

    /// A change takes effect when it is applied, not when it is appended.
    pub members_on_apply: bool,
    /// The library leaves a joint configuration by itself.
    pub auto_leave: bool,
    /// A removed server must never be added again.
    pub unique_ids: bool,
    /// The application stops a removed server. The kit does so, but late.
    pub stops_when_removed: bool,
    /// The first members are entries that the library appends. The initial disk then has no
    /// members; see [`Host::bootstrap_voters`].
    pub bootstraps: bool,
    /// A server that joins must be told if it is a learner. The kit then starts it at its first
    /// message; see [`Host::joined_as`].
    pub starts_on_join: bool,

    /// The log may be compacted while the library reads it. Let the storage call [`Host::race`].
    pub concurrent_compaction: bool,
    /// The library calls its state machine itself, which so cannot lag.
    pub applies_at_once: bool,
    /// A server cannot start from a term and a snapshot that the kit has made up, with numbers of
    /// up to 53 bits and no data.
    pub new_clusters_only: bool,
}

/// A part of a batch. A command is empty only with [`Library::empty_commands`].
#[derive(Clone, Debug)]
pub enum Proposal {
    Command(Vec<u8>),
    Change(Change),
}

/// A further event at a node. It may come in any state, and then may do nothing.
#[must_use]
pub struct Call<N> {
    pub(crate) event: CustomEvent,
    pub(crate) run: fn(&mut N, u64),
}

impl<N> Call<N> {
    /// Returns a call whose argument is 0. It must not start an election, end the contact with a
    /// leader, read or propose.
    pub fn new(name: &'static str, description: &'static str, run: fn(&mut N, u64)) -> Self {
        Self { event: CustomEvent::new(name, description), run }
    }

    /// Makes the argument a server.
    pub fn at_server(self) -> Self {
        Self { event: CustomEvent { argument: Some("server"), ..self.event }, ..self }
    }

    /// Makes the argument a number from 0 to `max`.
    pub fn max(self, max: u64) -> Self {
        Self { event: CustomEvent { argument: Some("number"), max, ..self.event }, ..self }
    }

    /// Says that the call prepares a fault, which must strike only once.
    pub fn arms(self) -> Self {
        Self { event: CustomEvent { arms: true, ..self.event }, ..self }
    }
}
