// An adapter for @markwylde/liferaft: its Raft and its Log, on a LevelDB in memory.
//
// Time does not pass: a timer fires when the adapter calls it. The database answers within the same
// turn of the event loop, so an event is complete at the next one.

const { createInterface } = require("node:readline");
const { setImmediate: nextTurn } = require("node:timers/promises");

globalThis.setTimeout = () => undefined;
globalThis.setImmediate = process.nextTick;

const Raft = require("@markwylde/liferaft");
const Log = require("@markwylde/liferaft/log");
const memdown = require("memdown");

const ROLES = { [Raft.LEADER]: "leader", [Raft.CANDIDATE]: "candidate", [Raft.FOLLOWER]: "follower" };

// In production, a promise that nobody awaits ends the process if it is rejected.
const rejections = [];
process.on("unhandledRejection", (reason) => rejections.push(reason));

class Server {
  constructor(id, nodes) {
    Object.assign(this, { id, nodes, disk: memdown(), outbox: [], applied: [] });
    this.restart();
  }

  // The library keeps its log on the disk, and nothing else.
  restart() {
    this.raft = new Raft(String(this.id), { Log, adapter: () => this.disk });
    for (const node of this.nodes) {
      this.raft.join(String(node), (packet) => this.send(node, packet, false));
    }
    // The event "commit" has no index.
    const { log } = this.raft;
    const commit = log.commit.bind(log);
    log.commit = async (index) => {
      this.applied.push({ index, ...describeEntry(await log.get(index)) });
      return commit(index);
    };
  }

  fire(timer) {
    this.raft.timers.tock(timer, true)();
  }

  electionTimeout() {
    if (this.raft.state === Raft.LEADER) return;
    this.fire(this.raft.timers.active("election") ? "election" : "heartbeat");
  }

  heartbeatTimeout() {
    if (this.raft.state === Raft.LEADER) this.fire("heartbeat");
  }

  // Returns the server that it names as the leader.
  async propose(command) {
    try {
      await this.raft.command(command);
      return null;
    } catch (error) {
      if (error.message !== "NOTLEADER") throw error;
      return Number(error.leaderAddress) || null;
    }
  }

  // As in the library's own transport, a reply gets no reply.
  deliver(from, payload) {
    const [packet, isReply] = JSON.parse(payload);
    const write = (reply) => reply && this.send(from, reply, true);
    this.raft.emit("data", packet, isReply ? undefined : write);
  }

  send(to, packet, isReply) {
    const [kind, fields] = describe(packet);
    this.outbox.push({ from: this.id, to, kind, fields, payload: JSON.stringify([packet, isReply]) });
  }

  async view() {
    await nextTurn();
    const { term, state, leader, votes, timers, log } = this.raft;
    const entries = await log.getEntriesAfter(0);
    const running = Object.keys(timers.timers).sort();
    return {
      state: {
        current_term: term,
        voted_for: Number(votes.for) || null,
        role: ROLES[state],
        log: entries.map(describeEntry),
        commit_index: log.committedIndex,
      },
      fingerprint: JSON.stringify([term, state, leader, votes, running, entries, log.committedIndex]),
    };
  }
}

const describeEntry = ({ term, command }) => ({ term, command });

function describe({ type, term, last, data }) {
  switch (type) {
    case "vote":
      return ["RequestVote", { term, last_log_index: last.index, last_log_term: last.term }];
    case "voted":
      return ["RequestVoteReply", { term, vote_granted: data.granted }];
    case "append":
      return [
        "AppendEntries",
        {
          term,
          prev_log_index: last.index,
          // For index 0, the packet has the sender's term, which the receiver does not read.
          prev_log_term: last.index === 0 ? 0 : last.term,
          entries: (data ?? []).map(describeEntry),
          leader_commit: last.committedIndex,
        },
      ];
    case "append ack":
      return ["AppendEntriesReply", { term, success: true, match_index: data.index }];
    case "append fail":
      return ["AppendEntriesReply", { term, success: false, match_index: 0 }];
    case "error":
      return ["Error", { term, text: data }];
    default: // the library answers an old term with a promise, which is {} in JSON
      return ["Empty", {}];
  }
}

const servers = new Map();
let nodes;

const start = (node) => servers.set(node, new Server(node, nodes)).get(node);
const error = (code, text) => ({ type: "error", code, text });

async function init(request) {
  if (request.protocol_version !== 1) return error(10, "unknown version of the protocol");
  if (Object.keys(request.options).length > 0) return error(10, "there are no options");
  nodes = request.nodes;
  const states = [];
  for (const node of nodes) states.push({ node, ...(await start(node).view()) });
  const reports = ["applied", "redirect"];
  return { name: "liferaft 1.4.0", unobservable: [], unsupported: [], reports, states };
}

async function answer(request) {
  const server = servers.get(request.node);
  const reply = {};
  switch (request.type) {
    case "init":
      return init(request);
    case "crash":
      return {};
    case "reset":
      return { messages: [], ...(await start(request.node).view()) };
    case "restart":
      server.restart();
      break;
    case "election_timeout":
      server.electionTimeout();
      break;
    case "heartbeat_timeout":
      server.heartbeatTimeout();
      break;
    case "propose":
      reply.redirect = await server.propose(request.command);
      break;
    case "deliver":
      server.deliver(request.from, request.payload);
      break;
    default:
      return error(10, `no request ${request.type}`);
  }
  const view = await server.view();
  if (rejections.length > 0) throw rejections.splice(0)[0];
  return { ...reply, ...view, messages: server.outbox.splice(0), applied: server.applied.splice(0) };
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    const fields = await answer(request).catch((thrown) => error(13, String(thrown)));
    const reply = { type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields };
    process.stdout.write(`${JSON.stringify(reply)}\n`);
  }
}

main();
