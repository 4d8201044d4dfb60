//! One random run of a cluster inside the adapter's process. It holds the servers and the messages
//! in flight, and takes moves: an event at a server, or the delivery or loss of a message. It takes
//! only moves that raft-ref can replay.

use super::history::History;
use super::kinds::{Step, panic_symptom};
use super::protocol::{Effects, Event, Id, PANIC};
use super::scripts::Choices;
use super::view::{Members, Message, Set, View};
use super::{Kept, Mix, Network, Returned, Simulator};
use serde::{Serialize, Serializer, ser::SerializeMap};
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::rc::Rc;

/// An event at a server, or the delivery or loss of a message.
pub struct Move {
    pub node: Id,
    pub input: Input,
    /// The term, last index, commit index and number of new messages, once the step has ended.
    after: Cell<Option<[u64; 4]>>,
}

pub enum Input {
    Event(Event),
    Deliver { message: Rc<Message>, is_repeated: bool },
    Lose(Rc<Message>),
}

impl Input {
    /// Returns the message that arrives.
    pub fn message(&self) -> Option<&Message> {
        match self {
            Self::Deliver { message, .. } => Some(message),
            _ => None,
        }
    }

    pub fn standard(&self) -> Option<&Event> {
        match self {
            Self::Event(event) => Some(standard(event)),
            _ => None,
        }
    }

    pub fn is_restart(&self) -> bool {
        matches!(self.standard(), Some(Event::Restart))
    }
}

impl Serialize for Move {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry("node", &self.node)?;
        match &self.input {
            Input::Event(event) => object.serialize_entry("event", event)?,
            Input::Deliver { message, .. } => object.serialize_entry("deliver", &message.number)?,
            Input::Lose(message) => object.serialize_entry("lose", &message.number)?,
        }
        if let Some(after) = self.after.get() {
            object.serialize_entry("after", &after)?;
        }
        object.end()
    }
}

pub fn encoded<S: Serializer>(moves: &[Rc<Move>], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(moves.iter().map(Rc::as_ref))
}

/// Returns the standard event whose rules apply to an event.
fn standard(event: &Event) -> &Event {
    match event {
        Event::Custom { like: Some(like), .. } => like,
        _ => event,
    }
}

pub fn type_of(event: &Event) -> &'static str {
    match event {
        Event::ElectionTimeout => "election_timeout",
        Event::HeartbeatTimeout => "heartbeat_timeout",
        Event::Propose { .. } => "propose",
        Event::Deliver { .. } => "deliver",
        Event::Restart => "restart",
        Event::Persist => "persist",
        Event::ApplyTurn => "apply_turn",
        Event::ContactLost => "contact_lost",
        Event::QuorumCheck => "quorum_check",
        Event::Transfer { .. } => "transfer",
        Event::TransferTimeout => "transfer_timeout",
        Event::RequestTimeout => "request_timeout",
        Event::Compact { .. } => "compact",
        Event::Read { .. } => "read",
        Event::LeaseExpired { .. } => "lease_expired",
        Event::Change { .. } => "change",
        Event::Custom { .. } => "custom",
    }
}

/// A value for each server.
#[derive(Clone)]
pub struct ByServer<T>(Vec<T>);

impl<T> ByServer<T> {
    pub fn new(everyone: Set, value: impl FnMut(Id) -> T) -> Self {
        Self(everyone.list().map(value).collect())
    }
}

impl<T> std::ops::Index<Id> for ByServer<T> {
    type Output = T;
    fn index(&self, id: Id) -> &T {
        &self.0[id as usize - 1]
    }
}

impl<T> std::ops::IndexMut<Id> for ByServer<T> {
    fn index_mut(&mut self, id: Id) -> &mut T {
        &mut self.0[id as usize - 1]
    }
}

/// A round of heartbeats that a server has received, and whose lease may still run.
#[derive(Clone, Copy)]
pub struct Lease {
    node: Id,
    term: u64,
    round: u64,
}

#[derive(Clone)]
pub struct Run<'a> {
    pub sim: &'a Simulator<'a>,
    pub mix: &'a Mix,
    pub views: ByServer<Rc<View>>,
    pub moves: Vec<Rc<Move>>,

    // Pending messages arrive in the normal course of the run. Delayed ones are set aside until a
    // script releases them. Delivered ones are kept if the network may repeat them.
    pub pending: Vec<Rc<Message>>,
    pub delayed: Vec<Rc<Message>>,
    pub delivered: Vec<Rc<Message>>,
    pub sent: usize,
    /// For each server, the servers that it cannot reach.
    pub cut: ByServer<Set>,
    pub leases: Vec<Lease>,
    pub removed: Set,

    pub choices: Choices,
    pub history: History,
    /// Its prefixes that end in a rare step.
    pub kept: Vec<Kept<'a>>,
    /// The greatest surprise so far.
    pub best: Returned,
    /// The number of moves to return.
    pub best_length: usize,
    pub has_ended: bool,
}

impl<'a> Run<'a> {
    pub fn new(sim: &'a Simulator<'a>, mix: &'a Mix) -> Self {
        Self {
            sim,
            mix,
            views: ByServer::new(sim.everyone, |id| Rc::new(sim.view(id))),
            moves: Vec::new(),
            pending: Vec::new(),
            delayed: Vec::new(),
            delivered: Vec::new(),
            sent: 0,
            cut: ByServer::new(sim.everyone, |_| Set::EMPTY),
            leases: Vec::new(),
            removed: Set::EMPTY,
            choices: Choices::default(),
            history: History::new(sim.everyone),
            kept: Vec::new(),
            best: Returned::default(),
            best_length: 0,
            has_ended: false,
        }
    }

    /// Returns the servers whose state meets a condition.
    pub fn whose(&self, condition: impl Fn(&View) -> bool) -> Set {
        self.sim.everyone.filter(|id| condition(&self.views[id]))
    }

    pub fn is_fifo(&self) -> bool {
        self.sim.request.network == Network::Fifo
    }

    /// Takes an event at a server, if the protocol allows it there.
    pub fn cause(&mut self, node: Id, event: Event) {
        let standard = standard(&event);
        if !self.sim.declares(type_of(standard)) {
            return;
        }
        if matches!(standard, Event::ContactLost | Event::ElectionTimeout) {
            self.expire_leases(node);
        }
        if self.allows(node, standard) {
            self.take(node, Input::Event(event));
        }
    }

    fn allows(&self, node: Id, event: &Event) -> bool {
        let (sim, view) = (self.sim, &self.views[node]);
        match *event {
            Event::Persist => view.writes > 0,
            Event::ApplyTurn => view.backlog > 0,
            Event::Compact { index } => view.snapshot.index < index && index <= view.last.index,
            Event::LeaseExpired { round } => {
                view.leads && view.reads.expired < round && round <= view.reads.round
            }
            Event::ContactLost | Event::ElectionTimeout => {
                self.leases.iter().all(|lease| lease.node != node)
            }
            Event::Change { ref members } => {
                let members = Members::of(members);
                // A sole voter commits without any message. With a disk, the adapter must support
                // that.
                let may_be_alone = !sim.reports.disk || sim.declares("sole_voter_waits");
                let added = members.staying() - view.latest.staying();
                let is_reused = sim.has_feature("unique_ids") && added.meets(self.removed);
                let has_voters = members.voters.size() >= if may_be_alone { 1 } else { 2 };
                let has_unknown = (members.voting() | members.learners).meets(!sim.everyone);
                has_voters && !is_reused && !has_unknown
            }
            _ => true,
        }
    }

    /// Ends the leases that depend on a server's timers (dissertation §6.4.1).
    fn expire_leases(&mut self, node: Id) {
        for lease in self.leases.clone().iter().rev().filter(|lease| lease.node == node) {
            for id in self.whose(|view| view.term == lease.term).list() {
                self.cause(id, Event::LeaseExpired { round: lease.round });
            }
        }
    }

    /// Takes the arrival of a message that is pending, delayed, or was delivered before.
    pub fn deliver(&mut self, message: Rc<Message>) {
        let is_repeated = !self.remove(&message);
        if !is_repeated && self.sim.request.network == Network::Replayable {
            self.delivered.push(message.clone());
        }
        self.take(message.to, Input::Deliver { message, is_repeated });
    }

    /// Sets a pending message aside. On a link that keeps the order, it is lost instead.
    pub fn delay(&mut self, message: Rc<Message>) {
        self.remove(&message);
        if self.is_fifo() {
            self.take(message.to, Input::Lose(message));
        } else {
            self.delayed.push(message);
        }
    }

    /// Removes a message from the network, and returns whether it was in flight.
    fn remove(&mut self, message: &Rc<Message>) -> bool {
        for queue in [&mut self.pending, &mut self.delayed] {
            if let Some(at) = queue.iter().position(|other| Rc::ptr_eq(other, message)) {
                queue.remove(at);
                return true;
            }
        }
        false
    }

    /// Returns the messages in flight with the same sender and receiver, the oldest pending first.
    pub fn on_link(&self, message: &Message) -> impl Iterator<Item = &Rc<Message>> + use<'_> {
        let link = (message.from, message.to);
        self.pending.iter().chain(&self.delayed).filter(move |it| (it.from, it.to) == link)
    }

    /// Returns whether an equal message is in flight. It takes the new one's place, even if it was
    /// delayed.
    fn merge(&mut self, message: &Message) -> bool {
        let equal = self.on_link(message).find(|it| it.content == message.content).cloned();
        let equal = match equal {
            Some(equal) => equal,
            None => return false,
        };
        self.remove(&equal);
        self.pending.push(equal);
        true
    }

    /// Numbers a message and puts it in flight, unless the network drops it.
    fn send(&mut self, message: Message) -> Rc<Message> {
        let message = Rc::new(Message { number: self.sent, ..message });
        let is_dropped = match self.sim.request.network {
            Network::Fifo => self.on_link(&message).count() >= self.sim.request.max_in_flight,
            Network::Once => self.merge(&message),
            Network::Replayable => false,
        };
        if !is_dropped && self.sim.everyone.has(message.from) && self.sim.everyone.has(message.to) {
            self.pending.push(message.clone());
            self.sent += 1;
        }
        message
    }

    fn take(&mut self, node: Id, input: Input) {
        if self.has_ended {
            return;
        }
        let taken = Rc::new(Move { node, input, after: Cell::new(None) });
        self.moves.push(taken.clone());
        let (input, before) = (&taken.input, &self.views[node].clone());
        if let Input::Lose(_) = input {
            return self.sim.trace(Some(&taken));
        }
        let (mut out, now) = match self.attempt(&taken) {
            Ok(result) => result,
            Err(failure) => {
                self.has_ended = true;
                return self.suspect("crash", panic_symptom(&failure), before);
            }
        };
        if self.is_fifo() && input.is_restart() {
            self.pending.retain(|message| message.from != node && message.to != node);
        }
        let (sent, past) = (self.sent, self.advance_clock(node, input.message()));
        let send = |it| {
            let content = (self.sim.request.network == Network::Once).then(|| format!("{it:?}"));
            let message = Message { content, past: Some(past.clone()), ..Message::of(it) };
            if !message.is_possible_from(node) {
                self.suspect("impossible message", message.kind, before);
            }
            self.send(message)
        };
        let messages = out.messages.drain(..).map(send).collect();
        self.views[node] = now.clone();
        taken.after.set(Some([now.term, now.last.index, now.commit, (self.sent - sent) as u64]));
        let rarest = Cell::new((0, u64::MAX));
        let step = Step { node, input, before, now: &now, out, messages, rarest };
        self.note_assumptions(&step);
        self.classify(&step);
        self.react(&step);
    }

    /// Returns the outputs and the new state of a step, or its panic.
    fn attempt(&self, next: &Move) -> Result<(Effects, Rc<View>), String> {
        let step = || (self.sim.execute(next), Rc::new(self.sim.view(next.node)));
        match (panic::catch_unwind(AssertUnwindSafe(step)), PANIC.lock().unwrap().take()) {
            (Ok(result), None) => Ok(result),
            (_, text) => Err(text.unwrap_or_default()),
        }
    }

    /// Records what limits later events: running leases, and removed servers.
    fn note_assumptions(&mut self, &Step { node, input, before, now, .. }: &Step) {
        if before.leads && before.term == now.term {
            self.removed = self.removed | (before.latest.staying() - now.latest.staying());
        }
        if !self.sim.reports.leases {
            return;
        }
        if let Some(message) = input.message().filter(|message| message.term == now.term) {
            self.leases.push(Lease { node, term: message.term, round: message.round });
        }
        // A lease lasts while the leader of its term has not let that round expire.
        self.leases.retain(|lease| {
            let mut leaders = self.views.0.iter().filter(|view| view.leads);
            leaders.any(|view| view.term == lease.term && view.reads.expired < lease.round)
        });
    }
}
