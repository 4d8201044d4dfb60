//! Declares and carries out the kit's custom events.
//!
//! The checker raft-ref drives a server one event at a time. Timeouts, messages and restarts are
//! standard events. Any other call or fault, such as "the application asks for an election", must
//! be declared by the adapter. The kit declares those for which the adapter's `Library` has a
//! function. Saved runs contain their names.
//!
//! An event that is `like` a standard event is checked as that event. One that `arms` prepares a
//! later fault. A `listed_only` event comes only when the server lists it as due or offered.

use crate::disk_events::DiskEvent;
use crate::protocol::{CustomEvent, Event, ListedEvent, adapter_error};
use crate::server::Server;
use crate::setup::Setup;
use crate::world::World;
use crate::{Node, Proposal, Role, Timer};

const CAMPAIGN: &str = "Campaign";
const FORCE_ELECTION: &str = "raft.force_election";
const UNREACHABLE: &str = "Unreachable";
const SNAPSHOT_SENT: &str = "SnapshotSent";
const SNAPSHOT_FAILED: &str = "SnapshotFailed";
const RETRY_READ: &str = "RetryRead";
const REDUNDANT_CHANGE: &str = "RedundantChange";
const BATCH_OF_COMMANDS: &str = "BatchOfCommands";
const BATCH_OF_CHANGES: &str = "BatchOfChanges";
const TWO_CHANGES: &str = "TwoChanges";
const EMPTY_COMMAND: &str = "EmptyCommand";
const LATE_FLUSH: &str = "LateFlush";
const RACING_COMPACTION: &str = "RacingCompaction";
const TICK: &str = CustomEvent::TICK.name;
const SHUTDOWN: &str = "Shutdown";

/// Returns the events that the library's functions and features allow.
pub fn declarations<N: Node>(setup: &Setup<N>) -> Vec<CustomEvent> {
    let Setup { library, features, disk_events, .. } = setup;
    let new = CustomEvent::new;
    let at_server = |name, about| CustomEvent { argument: Some("server"), ..new(name, about) };
    let like = |like, name, about| CustomEvent { like: Some(like), ..new(name, about) };
    let listed = |event| CustomEvent { listed_only: true, ..event };
    let mut events = Vec::new();
    if library.campaign.is_some() {
        events.push(like("election_timeout", CAMPAIGN, "the application asks for an election"));
    }
    if library.force_election.is_some() {
        let about = "the application asks for an election without a pre-vote";
        events.push(like("election_timeout", FORCE_ELECTION, about));
    }
    if library.unreachable.is_some() {
        let event = at_server(UNREACHABLE, "a message could not be sent");
        events.push(CustomEvent { weight: 2.0, ..event });
    }
    if library.snapshot_sent.is_some() {
        events.push(listed(at_server(SNAPSHOT_SENT, "a snapshot was sent")));
        events.push(listed(at_server(SNAPSHOT_FAILED, "a snapshot could not be sent")));
    }
    if features.read_retries {
        events.push(listed(new(RETRY_READ, "the oldest read is repeated with its id")));
    }
    if library.change.is_some() {
        let event = at_server(REDUNDANT_CHANGE, "makes a server what it already is");
        events.push(CustomEvent { roles: &[Role::Leader], ..event });
    }
    if library.empty_commands {
        events.push(new(EMPTY_COMMAND, "a proposal without data"));
    }
    // Without `empty_commands`, no search causes such a batch. Its event remains for saved runs.
    let with_empty = |event| CustomEvent { listed_only: !library.empty_commands, ..event };
    if library.propose_batch.is_some() {
        let about = "one call has the command and an empty entry";
        events.push(with_empty(like("propose", BATCH_OF_COMMANDS, about)));
    }
    if library.propose_batch.is_some() && library.change.is_some() {
        let about = "one call has an empty entry, the change, and a removal";
        events.push(with_empty(like("change", BATCH_OF_CHANGES, about)));
        if !library.empty_commands {
            events.push(like("change", TWO_CHANGES, "one call has the change and a removal"));
        }
    }
    if library.unflushed.is_some() {
        let event = new(LATE_FLUSH, "the library's work gathers until an empty write ends");
        events.push(CustomEvent { arms: true, weight: 2.0, ..event });
    }
    if features.concurrent_compaction {
        let event =
            new(RACING_COMPACTION, "the log is compacted after this number of further reads");
        events.push(CustomEvent {
            argument: Some("number"),
            max: 11,
            arms: true,
            weight: 4.0,
            ..event
        });
    }
    if features.stops_when_removed {
        events.push(listed(new(SHUTDOWN, "the application stops the removed server")));
    }
    events.extend(library.advance_clock.map(|_| CustomEvent::TICK));
    events.extend(library.calls.iter().map(|call| call.event));
    events.extend(disk_events.iter().map(|(event, _)| event));
    events
}

impl<N: Node> Server<N> {
    /// Carries out a custom event. `like` has the data of the standard event that it resembles.
    pub fn run_custom(&mut self, name: &str, argument: u64, like: Option<Event>) {
        let library = self.library();
        if let Some(call) = library.calls.iter().find(|call| call.event.name == name) {
            return self.call(Some(call.run), argument);
        }
        if let Some(DiskEvent::CompleteWrite) = self.host.setup.disk_event(name) {
            return self.world().complete_out_of_order(argument as usize);
        }
        match (name, like) {
            (CAMPAIGN, _) => self.campaign(library.campaign),
            (FORCE_ELECTION, _) => self.campaign(library.force_election),
            (UNREACHABLE, _) if argument == self.host.id() => {}
            (UNREACHABLE, _) => self.call(library.unreachable, argument),
            (SNAPSHOT_SENT, _) => self.report_snapshot(argument, true),
            (SNAPSHOT_FAILED, _) => self.report_snapshot(argument, false),
            (RETRY_READ, _) => self.retry_read(),
            (REDUNDANT_CHANGE, _) => self.change_nothing(argument),
            (BATCH_OF_COMMANDS, Some(Event::Propose { command })) => {
                let batch = [command.into(), Vec::new()].map(Proposal::Command);
                self.call(library.propose_batch, batch.into());
            }
            (BATCH_OF_CHANGES, Some(Event::Change { members })) => {
                self.change_in_batch(&members, vec![Proposal::Command(Vec::new())])
            }
            (TWO_CHANGES, Some(Event::Change { members })) => {
                self.change_in_batch(&members, Vec::new())
            }
            (EMPTY_COMMAND, _) => _ = self.act(|node| node.propose(Vec::new())),
            (LATE_FLUSH, _) => self.world().pause(),
            (RACING_COMPACTION, _) => self.world().race = argument + 1,
            (TICK, _) => {
                self.call(library.advance_clock, argument);
                self.report_snapshots();
            }
            (SHUTDOWN, _) => self.shut_down(),
            _ => adapter_error(format!("this adapter has no event {name}")),
        }
    }

    fn campaign(&mut self, function: Option<fn(&mut N)>) {
        let Some(campaign) = function else { return };
        if self.features().sticky {
            self.timeout(Timer::Contact); // as an election timeout would
        }
        self.act(campaign);
    }
}

impl<N: Node> World<N> {
    /// Returns the events that the application owes.
    pub fn due_events(&self) -> Vec<ListedEvent> {
        let is_due = self.lasting.is_removed && !self.is_shut_down && !self.is_stopped();
        let shutdown = is_due.then_some(ListedEvent { name: SHUTDOWN, argument: 0 });
        self.due_after_fault().into_iter().chain(shutdown).collect()
    }

    /// Returns the events that matter in this state.
    pub fn offered_events(&self) -> Vec<ListedEvent> {
        let mut events = Vec::from_iter(self.offered_completions());
        for &argument in &self.snapshots_to {
            events.extend(
                [SNAPSHOT_SENT, SNAPSHOT_FAILED].map(|name| ListedEvent { name, argument }),
            );
        }
        if self.setup.features.read_retries && self.reads.retryable().is_some() {
            events.push(ListedEvent { name: RETRY_READ, argument: 0 });
        }
        events
    }
}
