// An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//
// Server is a small Raft. Replace the bodies of its public methods with calls of yours. The
// methods of events may be async.

import { createInterface } from "node:readline";

// List the fields of the state and the events that you cannot provide.
const ABOUT = {
  name: "example in JavaScript", unobservable: [], unsupported: [],
  reports: ["applied", "answers", "election_timer"],
};

let timer; // what the current event has done to the election timer

// Call this when your server resets its election timer, or do not report election_timer.
function resetTimer() {
  timer = "reset";
}

const answers = []; // those of the current event

// Call this when your server tells a client that its command is committed.
function acknowledge(command, index) {
  answers.push({ command, outcome: "committed", index });
}

class Server {
  // A server with an empty disk. `options` has the values of --option.
  constructor(id, nodes, options) {
    const peers = nodes.filter((node) => node !== id);
    Object.assign(this, { id, peers, outbox: [], term: 0, vote: null, log: [] });
    this.restart();
  }

  // Keep only what is on the disk.
  restart() {
    Object.assign(this, { role: "follower", commit: 0, lastApplied: 0, votes: {}, match: {} });
  }

  electionTimeout() {
    if (this.role === "leader") return;
    Object.assign(this, { term: this.term + 1, vote: this.id, role: "candidate", votes: {} });
    resetTimer();
    this.#countVote(this.id);
    const last = { last_log_index: this.log.length, last_log_term: this.#termAt(this.log.length) };
    for (const peer of this.peers) this.send(peer, "RequestVote", last);
  }

  heartbeatTimeout() {
    if (this.role !== "leader") return;
    for (const peer of this.peers) {
      const prev = this.match[peer] ?? 0;
      this.send(peer, "AppendEntries", {
        prev_log_index: prev,
        prev_log_term: this.#termAt(prev),
        entries: this.log.slice(prev),
        leader_commit: this.commit,
      });
    }
  }

  propose(command) {
    if (this.role !== "leader") return;
    this.log.push({ term: this.term, command });
    this.#advanceCommit();
    this.heartbeatTimeout();
  }

  deliver(from, payload) {
    const [kind, m] = JSON.parse(payload);
    if (m.term < this.term) return;
    if (m.term > this.term) Object.assign(this, { term: m.term, vote: null, role: "follower" });
    if (kind === "RequestVote") this.#requestVote(from, m);
    if (kind === "AppendEntries") this.#appendEntries(from, m);
    if (kind === "RequestVoteReply" && this.role === "candidate" && m.vote_granted) this.#countVote(from);
    if (kind === "AppendEntriesReply" && this.role === "leader" && m.match_index > (this.match[from] ?? 0)) {
      this.match[from] = m.match_index;
      this.#advanceCommit();
    }
  }

  // Call this from your transport. The payload is your own encoding; kind and fields have the
  // names of Figure 2.
  send(to, kind, others) {
    const fields = { term: this.term, ...others };
    this.outbox.push({ from: this.id, to, kind, fields, payload: JSON.stringify([kind, fields]) });
  }

  // The entries that the state machine got since the last call.
  applied() {
    const entries = this.log.slice(this.lastApplied, this.commit);
    return entries.map((entry) => ({ index: ++this.lastApplied, ...entry }));
  }

  state() {
    const { term, vote, role, log, commit } = this;
    return { current_term: term, voted_for: vote, role, log, commit_index: commit };
  }

  // Everything that influences later steps; no times or statistics.
  // JSON.stringify omits private fields and the contents of a Map or Set.
  fingerprint() {
    return JSON.stringify(this);
  }

  // --- the rest of the example: delete it ---

  #termAt(index) {
    return index === 0 ? 0 : this.log[index - 1]?.term;
  }

  #countVote(voter) {
    this.votes[voter] = true;
    if (2 * Object.keys(this.votes).length > this.peers.length + 1) {
      Object.assign(this, { role: "leader", match: {} });
    }
  }

  #advanceCommit() {
    for (let index = this.commit + 1; index <= this.log.length; index++) {
      const holders = 1 + Object.values(this.match).filter((each) => each >= index).length;
      if (2 * holders > this.peers.length + 1 && this.#termAt(index) === this.term) {
        this.commit = index;
        acknowledge(this.log[index - 1].command, index);
      }
    }
  }

  #requestVote(from, m) {
    const lead = m.last_log_term - this.#termAt(this.log.length) || m.last_log_index - this.log.length;
    const granted = (this.vote ?? from) === from && lead >= 0;
    if (granted) this.vote = from;
    if (granted) resetTimer();
    this.send(from, "RequestVoteReply", { vote_granted: granted });
  }

  #appendEntries(from, m) {
    this.role = "follower";
    resetTimer();
    let index = m.prev_log_index;
    const success = this.#termAt(index) === m.prev_log_term;
    if (success) {
      for (const entry of m.entries) {
        if (this.#termAt(++index) !== entry.term) this.log.splice(index - 1, Infinity, entry);
      }
      this.commit = Math.max(this.commit, Math.min(m.leader_commit, index));
    }
    this.send(from, "AppendEntriesReply", { success, match_index: success ? index : 0 });
  }
}

// --- the protocol: keep it ---

const servers = new Map();
let init;

const start = (node) => servers.set(node, new Server(node, init.nodes, init.options)).get(node);
const view = (server) => ({ state: server.state(), fingerprint: server.fingerprint() });
const error = (code, text) => ({ type: "error", code, text });

async function answer(request) {
  let server = servers.get(request.node);
  timer = "kept";
  switch (request.type) {
    case "init":
      if (request.protocol_version !== 1) return error(10, "unknown version of the protocol");
      init = request;
      return { ...ABOUT, states: init.nodes.map((node) => ({ node, ...view(start(node)) })) };
    case "crash": return {}; // nothing happens to a server until its restart
    case "reset": server = start(request.node); break;
    case "restart": await server.restart(); break;
    case "election_timeout": await server.electionTimeout(); break;
    case "heartbeat_timeout": await server.heartbeatTimeout(); break;
    case "propose": await server.propose(request.command); break;
    case "deliver": await server.deliver(request.from, request.payload); break;
    default: return error(10, `no request ${request.type}`);
  }
  await new Promise(setImmediate); // promises that the event has resolved run to their end
  const reports = { applied: server.applied(), answers: answers.splice(0), election_timer: timer };
  return { messages: server.outbox.splice(0), ...reports, ...view(server) };
}

const writeReply = process.stdout.write.bind(process.stdout);
process.stdout.write = process.stderr.write.bind(process.stderr); // for all other output

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  const fields = await answer(request).catch((thrown) => error(13, String(thrown?.stack ?? thrown)));
  writeReply(JSON.stringify({ type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields }) + "\n");
}
