//! The Raft of the Rust skeleton with a planted fault, which the option "fault" chooses.
//! The tests add this module to the skeleton, and serve `Faulty`. See also faults.go.

use super::*;
use serde_json::json;

#[derive(Debug, Default)]
pub struct Faulty {
    raft: Raft,
    fault: String,
    answers: bool,
    has_truncated: bool,
}

impl Server for Faulty {
    type Settings = (BTreeSet<Id>, String, bool);

    fn configure(init: &mut Init) -> Result<(About, Self::Settings), String> {
        let (mut about, nodes) = Raft::configure(init)?;
        let answers = init.option::<String>("answers")?.is_some();
        about.reports.retain(|&it| it != "answers");
        if answers {
            about.reports.extend(["answers", "redirect"]);
        }
        Ok((about, (nodes, init.option("fault")?.unwrap_or_default(), answers)))
    }

    fn new(id: Id, settings: &Self::Settings, snapshot: Position) -> Self {
        let (nodes, fault, answers) = settings.clone();
        Self { raft: Raft::new(id, &nodes, snapshot), fault, answers, has_truncated: false }
    }

    fn handle(&mut self, event: Event) -> Effects {
        if self.fault == "stall" && self.has_truncated && matches!(event, Event::Deliver { .. }) {
            return Effects::default();
        }
        let last = self.raft.last_index();
        let term = self.raft.term_at(last);
        let mut out = self.raft.handle(event.clone());
        out.answers.clear(); // it has its own, by an option
        if self.raft.term_at(last) != term {
            self.has_truncated = true;
            self.strike(&mut out);
        }
        if let (true, Event::Propose { command }) = (self.answers, &event) {
            out.answers.push(self.answer(command.clone()));
        }
        let raft = &mut self.raft;
        match (self.fault.as_str(), event) {
            ("stops applying", _) if self.has_truncated => out.applied.clear(),
            ("redirects to itself", Event::Propose { .. })
                if self.has_truncated && raft.role != Role::Leader =>
            {
                out.redirect = Some(raft.id);
            }
            ("equal payloads", Event::ElectionTimeout) => {
                out.messages.extend([1, 2, 2].map(|number| Message {
                    from: raft.id,
                    to: raft.peers[0],
                    term: 0,
                    body: Body::Other { kind: "Ping".into(), fields: json!({"number": number}) },
                    payload: json!([0, Body::TimeoutNow]).to_string(),
                }));
            }
            ("forgets its vote", Event::Restart) => raft.vote = None,
            ("forgets its log", Event::Restart) => raft.log.clear(),
            ("unknown kinds", _) => {
                for message in &mut out.messages {
                    let kind = format!("My{}", json!(message.body)["kind"].as_str().unwrap());
                    let fields = json!({"index": null, "entries": 3, "success": [1]});
                    message.body = Body::Other { kind, fields };
                }
            }
            _ => {}
        }
        out
    }

    fn state(&self) -> State {
        self.raft.state()
    }

    fn fingerprint(&self) -> String {
        format!("{self:?}")
    }
}

impl Faulty {
    fn answer(&self, command: String) -> Answer {
        let (index, term) = (self.raft.last_index(), self.raft.term);
        match (self.fault.as_str(), self.has_truncated) {
            _ if self.raft.role != Role::Leader => Answer::Refused { command },
            ("wrong refusal", true) => Answer::Refused { command },
            ("wrong index", true) => Answer::Accepted { command, index: index + 1, term },
            ("early success", _) => Answer::Committed { command, index, term },
            _ => Answer::Accepted { command, index, term },
        }
    }

    /// The faults of a step in which a conflict has truncated the log.
    fn strike(&mut self, out: &mut Effects) {
        match self.fault.as_str() {
            "breach" => self.raft.vote = None,
            "changes a command" if self.raft.commit > 0 => {
                self.raft.log[0].command = Some(String::new());
            }
            "impossible round" => {
                if let Body::AppendEntriesReply { round, .. } = &mut out.messages[0].body {
                    *round = 1 << 60;
                }
            }
            "wrong sender" => out.messages[0].from = 77,
            "crash" => panic!("cannot truncate"),
            "exit" => std::process::exit(7),
            "hang" => {
                eprintln!("sleeping");
                std::thread::sleep(std::time::Duration::from_secs(3600));
            }
            _ => {}
        }
    }
}
