//! Looks for signs of lost writes in a simulated run: servers that commit different entries at one
//! index, or an answer to a client that contradicts the committed entry. Such a run is returned to
//! raft-ref, which gives the verdict.

use super::kinds::Step;
use super::protocol::{self, Event, Id, number_in};
use super::run::Run;

/// An entry with the number in its command, or 0.
#[derive(Clone, Copy, PartialEq)]
struct Entry {
    index: u64,
    term: u64,
    command: u64,
}

#[derive(Clone, Copy)]
enum Outcome {
    Accepted,
    Committed,
    Refused,
}

/// What a client was told about an entry.
#[derive(Clone, Copy)]
struct Answer {
    entry: Entry,
    outcome: Outcome,
}

impl Answer {
    fn of(given: &protocol::Answer) -> Option<Self> {
        use protocol::Answer::{Accepted, Committed, Refused};
        let (outcome, command, index, term) = match given {
            Accepted { command, index, term } => (Outcome::Accepted, command, *index, *term),
            Committed { command, index, term } => (Outcome::Committed, command, *index, *term),
            Refused { command } => (Outcome::Refused, command, 0, 0),
        };
        let command = number_in(command.as_bytes())?;
        Some(Self { entry: Entry { index, term, command }, outcome })
    }

    /// Returns whether a committed entry disproves the answer. An accepted command is committed at
    /// the position that its client was told, and no other is.
    fn contradicts(self, committed: Entry) -> bool {
        let is_own = self.entry.command == committed.command;
        let has_index = self.entry.index == committed.index;
        match self.outcome {
            Outcome::Accepted => is_own != (has_index && self.entry.term == committed.term),
            Outcome::Committed => has_index && self.entry != committed,
            Outcome::Refused => is_own,
        }
    }
}

/// What a run remembers of its writes.
#[derive(Clone, Default)]
pub struct Commits {
    entries: Vec<Entry>,
    answers: Vec<Answer>,
    /// Commands, with the servers that were asked.
    clients: Vec<(u64, Id)>,
}

impl Run<'_> {
    /// Looks at the entries that a step commits. An older entry may have changed, too, but one in
    /// each step is enough, since such a change lasts.
    pub fn compare_commits(&mut self, step: &Step) {
        let (start, end) = (step.now.snapshot.index, step.now.commit);
        if end <= start || end > step.now.last.index {
            return;
        }
        for previous in start.max(step.before.commit)..end {
            self.compare_commit(step, previous + 1);
        }
        // The length of the run picks the older entry, so that no random number is drawn.
        self.compare_commit(step, end - self.moves.len() as u64 % (end - start));
    }

    fn compare_commit(&mut self, step: &Step, index: u64) {
        let (term, command) = step.now.entry_at(index);
        let (entry, commits) = (Entry { index, term, command }, &mut self.history.commits);
        if let Some(&earlier) = commits.entries.iter().find(|it| it.index == index) {
            if earlier != entry {
                self.suspect("different commits", (earlier.term == term).into(), step.before);
            }
            return;
        }
        commits.entries.push(entry);
        if let Some(&answer) = commits.answers.iter().find(|it| it.contradicts(entry)) {
            self.suspect("wrong answer", answer.outcome as u64, step.before);
        }
    }

    /// Looks at the answers of a step. Only the server that was asked has a client.
    pub fn compare_answers(&mut self, step: &Step) {
        if let Some(Event::Propose { command }) = step.input.standard() {
            let client = number_in(command.as_bytes()).map(|number| (number, step.node));
            self.history.commits.clients.extend(client);
        }
        for answer in step.out.answers.iter().filter_map(Answer::of) {
            let commits = &mut self.history.commits;
            if !commits.clients.contains(&(answer.entry.command, step.node)) {
                continue;
            }
            commits.answers.push(answer);
            if commits.entries.iter().any(|&entry| answer.contradicts(entry)) {
                self.suspect("wrong answer", answer.outcome as u64, step.before);
            }
        }
    }
}
