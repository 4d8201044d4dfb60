//! Classifies the steps of a simulation, to tell which are surprising.
//!
//! A step has several kinds. Each is a context, such as "a leader commits", with an outcome, such
//! as "a quorum stores the entry, which is of the leader's term". No outcome counts as wrong here.
//! A new outcome is the more surprising, the more often its context has had the same few outcomes.

use super::Returned;
use super::protocol::{Effects, Event, Id, Position};
use super::run::{Input, Run, type_of};
use super::view::{Members, Message, View, command_number};
use std::hash::{BuildHasherDefault, Hasher};
use std::{cell::Cell, collections::HashMap, rc::Rc};

/// The surprise of a crash, a broken promise or a contradiction that is new.
const SUSPECT: f64 = 1e12;

#[derive(Default)]
struct Context {
    steps: f64,
    outcomes: f64,
}

/// A hasher for keys that are results of `hash`, whose high bits are the best.
#[derive(Default)]
pub struct KeyHasher(u64);

impl Hasher for KeyHasher {
    fn write(&mut self, _: &[u8]) {
        unreachable!("all keys are u64");
    }

    fn write_u64(&mut self, key: u64) {
        self.0 = key ^ (key >> 32);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// How often contexts and kinds have occurred. It outlasts a request.
#[derive(Default)]
pub struct Counts {
    contexts: HashMap<u64, Context, BuildHasherDefault<KeyHasher>>,
    pub kinds: HashMap<u64, u64, BuildHasherDefault<KeyHasher>>,
    pub steps: u64,
}

impl Counts {
    /// Counts a kind, and returns its new count.
    pub fn add(&mut self, kind: u64) -> u64 {
        let count = self.kinds.entry(kind).or_default();
        *count += 1;
        *count
    }

    /// Counts a symptom, and returns its surprise.
    pub fn of_suspect(&mut self, symptom: u64) -> f64 {
        match self.add(symptom) {
            1 => SUSPECT,
            count if is_reported(count) => 3e3,
            _ => 0.0,
        }
    }
}

/// Returns whether the occurrence of a kind with this count is surprising. A kind may have two
/// causes, so the first is not enough.
fn is_reported(count: u64) -> bool {
    count.is_power_of_two() && count % 3 == 1 // a power of four
}

/// Mixes numbers into one.
pub fn hash<const N: usize>(numbers: [u64; N]) -> u64 {
    numbers.iter().fold(1, |hash: u64, &number| {
        hash.rotate_left(23).wrapping_add(number).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}

/// Returns a hash of the first letters of a text. Digits are left out, since they are data.
pub fn text(text: &str) -> u64 {
    let letters = text.bytes().filter(|&byte| byte >= b'A').take(64);
    letters.fold(0, |hash, letter| hash.wrapping_mul(131).wrapping_add(letter.into()))
}

/// Returns a hash of `panic at FILE:LINE: TEXT`. The line tells the calls of `unwrap` apart.
pub fn panic_symptom(failure: &str) -> u64 {
    let line = failure.split(':').nth(1).and_then(|digits| digits.parse().ok());
    hash([text(failure), line.unwrap_or(0)])
}

/// Packs flags into a number. An outcome is mostly such a list of facts about a step.
pub fn bits<const N: usize>(flags: [bool; N]) -> u64 {
    flags.iter().fold(0, |bits, &flag| (bits << 1) | u64::from(flag))
}

/// Says only which number is greater, so that steps with other numbers look alike.
pub fn order(a: u64, b: u64) -> u64 {
    bits([a < b, a > b])
}

pub fn membership(members: Members, id: Id) -> u64 {
    bits([members.voting().has(id), members.learners.has(id)])
}

/// A move with its effects.
pub struct Step<'a> {
    pub node: Id,
    pub input: &'a Input,
    pub before: &'a View,
    pub now: &'a View,
    pub out: Effects,
    pub messages: Vec<Rc<Message>>,
    /// Its rarest kind, and how often that has occurred.
    pub rarest: Cell<(u64, u64)>,
}

impl Step<'_> {
    /// Returns the kind of the first message that leaves, or of a new one that waits for the disk.
    fn answer(&self) -> Option<u64> {
        let is_new = self.now.writes > self.before.writes || self.now.waiting > self.before.waiting;
        self.messages.first().map(|it| it.kind).or(self.now.last_waiting.filter(|_| is_new))
    }
}

impl View {
    /// Returns a hash of the server's role and the event; for a message, of its kind and term.
    fn trigger(&self, input: &Input) -> u64 {
        let role = self.role as u64;
        match input.message() {
            Some(message) => hash([role, message.kind, order(message.term, self.term)]),
            None => hash([role, text(input.standard().map_or("", type_of))]),
        }
    }

    /// Returns a hash of how the entries that a message names relate to the server's log.
    fn fit(&self, message: &Message) -> u64 {
        let end = Position {
            index: message.entry.index.saturating_add(message.entries.len() as u64),
            term: message.entries.last().map_or(message.entry.term, |entry| entry.term),
        };
        let overlap = bits([
            self.holds(message.entry),
            self.holds(end),
            message.entry.index < self.snapshot.index,
            end.index <= self.commit,
            message.commit > self.commit,
        ]);
        hash([order(end.index, self.last.index), order(end.term, self.last.term), overlap])
    }

    /// Returns whether the server has committed nothing since its snapshot.
    fn has_new_snapshot(&self) -> bool {
        self.commit > 0 && self.commit == self.snapshot.index
    }

    /// Returns hashes of the server's membership, of its pending work, and of its log.
    pub fn circumstances(&self, id: Id) -> [u64; 3] {
        let (members, durable) = (self.in_force, self.durable());
        let is_alone = members.voting().size() == 1;
        [
            bits([
                members.voting().has(id),
                members.is_joint(),
                is_alone,
                self.latest != self.committed,
                members != self.committed,
                self.transferee.is_some(),
            ]),
            bits([
                durable.term != self.term,
                !durable.holds(self.last),
                !self.holds(durable.last),
                durable.snapshot != self.snapshot,
                self.backlog > 0,
                !self.due.is_empty(),
                is_alone,
            ]),
            bits([
                self.commit < self.last.index,
                self.is_settled(),
                self.has_new_snapshot(),
                !self.reads.pending.is_empty(),
                is_alone,
            ]),
        ]
    }
}

impl Run<'_> {
    /// Returns the narrow contexts of a move: its trigger, with each kind of circumstance.
    fn situations(&self, node: Id, input: &Input, view: &View) -> [u64; 4] {
        let (mut trigger, has_tail) = (view.trigger(input), view.commit < view.last.index);
        let (circumstances, last_custom) = match input {
            Input::Event(Event::Custom { name, .. }) => {
                trigger = hash([trigger, text(name)]);
                let members = bits([view.in_force.voting().has(node), view.in_force.is_joint()]);
                ([members, bits([has_tail, view.has_new_snapshot()]), 0], 0)
            }
            // It is probably ignored.
            Input::Deliver { message, .. } if message.term < view.term => ([0; 3], 0),
            _ => (view.circumstances(node), self.history.servers[node].last_custom),
        };
        let is_repeated = matches!(input, Input::Deliver { is_repeated: true, .. });
        [
            hash([trigger, 0, circumstances[0]]),
            hash([trigger, 1, circumstances[1]]),
            hash([trigger, 2, circumstances[2], is_repeated.into()]),
            hash([trigger, 3, last_custom, bits([is_repeated, has_tail])]),
        ]
    }

    /// Returns how often the rarest situation of a move has occurred.
    pub fn frequency(&self, node: Id, input: &Input) -> f64 {
        let (contexts, family) = (&self.sim.counts.borrow().contexts, text("effect"));
        let steps = |situation| contexts.get(&hash([family, situation])).map_or(0.0, |it| it.steps);
        self.situations(node, input, &self.views[node])
            .into_iter()
            .map(steps)
            .fold(SUSPECT, f64::min)
    }

    /// Counts one kind of a step. The reason names the family of its context.
    pub fn observe(&mut self, step: &Step, reason: &'static str, context: u64, outcome: u64) {
        let mut counts = self.sim.counts.borrow_mut();
        let key = hash([text(reason), context]);
        let kind = hash([key, outcome]);
        let count = counts.add(kind);
        let counted = counts.contexts.entry(key).or_default();
        counted.steps += 1.0;
        if count == 1 {
            counted.outcomes += 1.0;
        }
        if is_reported(count) {
            // The surprise is the context's steps per outcome. It falls steeply when the kind
            // recurs.
            let surprise = counted.steps / counted.outcomes / (count as f64).powi(5);
            self.offer(reason, self.sim.request.weights.get(reason).unwrap_or(&0.0) * surprise);
        }
        // The rarest kind decides whether the run is kept. The two narrowest families do not count.
        if count < step.rarest.get().1 && !matches!(reason, "effect" | "answer") {
            step.rarest.set((kind, count));
        }
    }

    /// Counts a step from the state `before` that seems wrong.
    pub fn suspect(&mut self, reason: &'static str, symptom: u64, before: &View) {
        let symptom = hash([text(reason), symptom, before.leads.into()]);
        self.offer(reason, self.sim.counts.borrow_mut().of_suspect(symptom));
    }

    /// Makes the run so far a candidate for the reply.
    fn offer(&mut self, reason: &'static str, surprise: f64) {
        if surprise >= self.sim.request.min_surprise {
            self.best_length = self.moves.len();
        }
        if surprise > self.best.surprise {
            self.best = Returned { reason, surprise, ..Returned::default() };
        }
    }

    pub fn classify(&mut self, step: &Step) {
        self.sim.counts.borrow_mut().steps += 1;
        self.classify_in_cluster(step);
        self.classify_changes(step);
        for message in &step.messages {
            self.classify_message(step, message);
        }
        for broken in &step.out.broken {
            self.suspect("promise", text(broken.promise), step.before);
        }
    }

    /// Observes what a step does to its server, in ever narrower contexts.
    fn classify_changes(&mut self, step: &Step) {
        let &Step { node, before, now, input, .. } = step;
        let (trigger, answer, message) = (before.trigger(input), step.answer(), input.message());
        let of_vote = bits([now.vote != before.vote, now.vote.is_none()]);
        let of_term = hash([now.role as u64, order(now.term, before.term), of_vote]);
        let of_log = hash([
            order(now.commit, before.commit),
            order(now.snapshot.index, before.snapshot.index),
            bits([now.holds(before.last), before.holds(now.last)]),
        ]);
        self.observe(step, "term", trigger, of_term);
        self.observe(step, "log", trigger, of_log);
        if !now.leads && self.sim.declares("election_timer") {
            let context = hash([trigger, of_term, answer.unwrap_or(0)]);
            self.observe(step, "answer", context, text(step.out.election_timer));
            let is_same = (now.term, now.role) == (before.term, before.role);
            // A message of an old term, or a refused request for a vote, must not reset the timer.
            let is_refused = matches!(message, Some(it)
                if it.term < now.term || it.asks_for_vote && now.vote != Some(it.from));
            if step.out.election_timer == "reset" && is_same && is_refused {
                let work = bits([before.writes > 0, before.backlog > 0]);
                self.suspect("timer", hash([trigger, work]), before);
            }
        }
        if let Some(message) = message {
            let context = hash([trigger, before.fit(message)]);
            self.observe(step, "answer", context, hash([of_log, answer.unwrap_or(0)]));
            if message.asks_for_vote && message.term > before.term {
                let knows_leader = before.leads || before.has_contact;
                let context = hash([
                    message.kind,
                    order(message.entry.term, before.last.term),
                    order(message.entry.index, before.last.index),
                    bits([knows_leader, before.in_force.voting().has(message.from)]),
                ]);
                self.observe(step, "vote", context, answer.unwrap_or(0));
            }
            if !now.holds(before.last) {
                let outcome = bits([
                    before.holds(message.entry),
                    now.last.term > before.last.term,
                    now.holds(before.position_at(before.commit)),
                ]);
                self.observe(step, "truncation", message.kind, outcome);
            }
        }
        let changes = [now.last != before.last, now.commit != before.commit, answer.is_some()];
        let effect = hash([now.role as u64, bits(changes)]);
        for situation in self.situations(node, input, before) {
            self.observe(step, "effect", situation, effect);
        }
        if let (Input::Event(Event::Custom { name, .. }), Some(_)) = (input, answer) {
            self.history.servers[node].last_custom = text(name);
        }
        let has_new_snapshot = now.snapshot != before.snapshot;
        if now.in_force != before.in_force || now.latest != before.latest || has_new_snapshot {
            let applied = self.history.servers[node].applied;
            let outcome = bits([
                now.in_force == now.latest,
                now.in_force == now.members_at(applied),
                has_new_snapshot,
                applied < now.snapshot.index,
            ]);
            self.observe(step, "members", 0, outcome);
        }
        if now.leads && now.latest != before.latest {
            let outcome = bits([
                before.latest != now.committed,
                now.is_settled(),
                before.latest.is_joint(),
                now.latest.is_joint(),
                (before.latest.voters ^ now.latest.voters).size() > 1,
            ]);
            self.observe(step, "change", 0, outcome);
        }
        if now.vote == Some(node) && now.term > before.term {
            let cause = bits([now.in_force == now.committed, message.is_some()]);
            let outcome = hash([membership(now.in_force, node), before.role as u64, cause]);
            self.observe(step, "campaign", 0, outcome);
            if self.sim.declares("split_writes") {
                let outcome = bits([now.is_two_changes_behind(), before.last.term > before.term]);
                self.observe(step, "restart", 1, outcome);
            }
        }
        if let Some(target) = now.transferee {
            let outcome = bits([
                now.in_force.voting().has(target),
                now.latest.voting().has(target),
                now.in_force.voting().has(node),
                now.last != before.last,
            ]);
            self.observe(step, "transfer", 0, outcome);
        }
        if input.is_restart() {
            let stored = before.durable();
            let kept = bits([now.vote == stored.vote, now.holds(stored.last)]);
            self.observe(step, "restart", 0, hash([order(now.term, stored.term), kept]));
        }
    }

    /// Observes how a message that leaves relates to its sender's memory and disk.
    fn classify_message(&mut self, step: &Step, message: &Message) {
        let (now, durable, named) = (step.now, step.now.durable(), message.entry);
        let is_stored =
            named.index <= durable.last.index && durable.holds(now.position_at(named.index));
        let outcome = bits([message.term > durable.term, message.term == now.term && !is_stored]);
        self.observe(step, "durability", message.kind, outcome);
        if message.term < now.term {
            return; // it has waited for the disk
        }
        let has_own_entries = (1..).zip(&message.entries).all(|(offset, entry)| {
            let index = named.index.saturating_add(offset);
            index <= now.snapshot.index
                || now.entry_at(index) == (entry.term, command_number(entry))
        });
        let is_own = has_own_entries && (named.term == 0 || now.holds(named));
        let content = bits([
            now.leads,
            is_own,
            named.index > now.last.index,
            message.commit > now.commit,
            named.term == 0 && named.index > 0,
        ]);
        self.observe(step, "content", message.kind, content);
        let voting = now.in_force.voting();
        let outcome = bits([voting.has(message.to), voting.has(step.node)]);
        self.observe(step, "receiver", message.kind, outcome);
    }
}
