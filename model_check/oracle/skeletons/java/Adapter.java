// An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//
// Server is a small Raft. Replace the bodies of its public methods with calls of yours.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

public class Adapter {
  /** List the fields of the state and the events that you cannot provide. */
  static Map<String, Object> about() {
    return object("name", "example in Java", "unobservable", List.of(), "unsupported", List.of(),
        "reports", List.of("applied"));
  }

  record Entry(int term, String command) {}

  static class Server {
    final List<Object> outbox = new ArrayList<>();

    private final int id;
    private final List<Integer> peers;
    private final List<Entry> log = new ArrayList<>();
    private final Set<Integer> votes = new TreeSet<>();
    private final Map<Integer, Integer> match = new TreeMap<>();
    private int term, commit, lastApplied;
    private Integer vote;
    private String role = "follower";

    /** A server with an empty disk. The options are the values of --option. */
    public Server(int id, List<Integer> nodes, Map<String, String> options) {
      this.id = id;
      peers = nodes.stream().filter(node -> node != id).toList();
    }

    /** Keeps only what is on the disk. */
    public void restart() {
      role = "follower";
      commit = lastApplied = 0;
      votes.clear();
      match.clear();
    }

    public void electionTimeout() {
      if (role.equals("leader")) return;
      term++;
      vote = id;
      role = "candidate";
      votes.clear();
      countVote(id);
      for (int peer : peers) {
        send(peer, "RequestVote",
            object("last_log_index", log.size(), "last_log_term", termAt(log.size())));
      }
    }

    public void heartbeatTimeout() {
      if (!role.equals("leader")) return;
      for (int peer : peers) {
        int prev = match.getOrDefault(peer, 0);
        send(peer, "AppendEntries", object("prev_log_index", prev, "prev_log_term", termAt(prev),
            "entries", List.copyOf(log.subList(prev, log.size())), "leader_commit", commit));
      }
    }

    public void propose(String command) {
      if (!role.equals("leader")) return;
      log.add(new Entry(term, command));
      advanceCommit();
      heartbeatTimeout();
    }

    public void deliver(int from, String payload) {
      String[] parts = payload.split(" ", 2);
      Message m = GSON.fromJson(parts[1], Message.class);
      if (m.term < term) return;
      if (m.term > term) {
        term = m.term;
        vote = null;
        role = "follower";
      }
      switch (parts[0]) {
        case "RequestVote" -> requestVote(from, m);
        case "AppendEntries" -> appendEntries(from, m);
        case "RequestVoteReply" -> {
          if (role.equals("candidate") && m.vote_granted) countVote(from);
        }
        case "AppendEntriesReply" -> {
          if (role.equals("leader") && m.match_index > match.getOrDefault(from, 0)) {
            match.put(from, m.match_index);
            advanceCommit();
          }
        }
      }
    }

    /**
     * Call this from your transport. The payload is your own encoding; kind and fields have the
     * names of Figure 2.
     */
    public void send(int to, String kind, Map<String, Object> fields) {
      fields.put("term", term);
      String payload = kind + " " + GSON.toJson(fields);
      outbox.add(object("from", id, "to", to, "kind", kind, "fields", fields, "payload", payload));
    }

    /** The entries that the state machine got since the last call. */
    public List<Object> applied() {
      List<Object> applied = new ArrayList<>();
      for (Entry entry : log.subList(lastApplied, commit)) {
        applied.add(object("index", ++lastApplied, "term", entry.term, "command", entry.command));
      }
      return applied;
    }

    public Map<String, Object> state() {
      return object(
          "current_term", term, "voted_for", vote, "role", role, "log", log, "commit_index", commit);
    }

    /** Everything that influences later steps; no identity hashes, times or statistics. */
    public String fingerprint() {
      return GSON.toJson(this);
    }

    // --- the rest of the example: delete it ---

    private record Message(int term, int last_log_index, int last_log_term, boolean vote_granted,
        int prev_log_index, int prev_log_term, List<Entry> entries, int leader_commit,
        int match_index) {}

    private int termAt(int index) {
      return index == 0 || index > log.size() ? 0 : log.get(index - 1).term;
    }

    private void countVote(int voter) {
      votes.add(voter);
      if (2 * votes.size() > peers.size() + 1) {
        role = "leader";
        match.clear();
      }
    }

    private void advanceCommit() {
      for (int index = commit + 1; index <= log.size(); index++) {
        int holders = 1;
        for (int each : match.values()) holders += each >= index ? 1 : 0;
        if (2 * holders > peers.size() + 1 && termAt(index) == term) commit = index;
      }
    }

    private void requestVote(int from, Message m) {
      int own = termAt(log.size());
      boolean granted = (vote == null || vote == from)
          && (m.last_log_term > own || m.last_log_term == own && m.last_log_index >= log.size());
      if (granted) vote = from;
      send(from, "RequestVoteReply", object("vote_granted", granted));
    }

    private void appendEntries(int from, Message m) {
      role = "follower";
      int index = m.prev_log_index;
      if (termAt(index) != m.prev_log_term) {
        send(from, "AppendEntriesReply", object("success", false, "match_index", 0));
        return;
      }
      for (Entry entry : m.entries) {
        if (termAt(++index) != entry.term) {
          log.subList(index - 1, log.size()).clear();
          log.add(entry);
        }
      }
      commit = Math.max(commit, Math.min(m.leader_commit, index));
      send(from, "AppendEntriesReply", object("success", true, "match_index", index));
    }
  }

  // --- the protocol: keep it ---

  record Request(String type, long msg_id, int protocol_version, List<Integer> nodes,
      Map<String, String> options, int node, int from, String command, String payload) {}

  static final Gson GSON = new GsonBuilder().serializeNulls().create();
  static final Map<Integer, Server> servers = new TreeMap<>();
  static Request setup;

  /** Unlike Map.of, this allows null, and has the same order in every process. */
  static Map<String, Object> object(Object... namesAndValues) {
    Map<String, Object> object = new LinkedHashMap<>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      object.put((String) namesAndValues[i], namesAndValues[i + 1]);
    }
    return object;
  }

  static Server start(int node) {
    servers.put(node, new Server(node, setup.nodes, setup.options));
    return servers.get(node);
  }

  static Map<String, Object> withView(Server server, Map<String, Object> reply) {
    reply.putAll(object("state", server.state(), "fingerprint", server.fingerprint()));
    return reply;
  }

  static Map<String, Object> error(int code, String text) {
    return object("type", "error", "code", code, "text", text);
  }

  static Map<String, Object> answer(Request request) {
    Server server = servers.get(request.node);
    switch (request.type) {
      case "init" -> {
        if (request.protocol_version != 1) return error(10, "unknown version of the protocol");
        setup = request;
        Map<String, Object> reply = about();
        reply.put("states",
            setup.nodes.stream().map(node -> withView(start(node), object("node", node))).toList());
        return reply;
      }
      case "crash" -> { // nothing happens to a server until its restart
        return object();
      }
      case "reset" -> server = start(request.node);
      case "restart" -> server.restart();
      case "election_timeout" -> server.electionTimeout();
      case "heartbeat_timeout" -> server.heartbeatTimeout();
      case "propose" -> server.propose(request.command);
      case "deliver" -> server.deliver(request.from, request.payload);
      default -> {
        return error(10, "no request " + request.type);
      }
    }
    List<Object> messages = List.copyOf(server.outbox);
    server.outbox.clear();
    return withView(server, object("messages", messages, "applied", server.applied()));
  }

  public static void main(String[] arguments) throws IOException {
    var requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var replies = new PrintStream(System.out, true, UTF_8);
    System.setOut(System.err); // for all other output
    for (String line; (line = requests.readLine()) != null; ) {
      Request request = GSON.fromJson(line, Request.class);
      var reply = object("type", request.type + "_ok", "in_reply_to", request.msg_id);
      try {
        reply.putAll(answer(request));
      } catch (RuntimeException | AssertionError thrown) {
        thrown.printStackTrace();
        reply.putAll(error(13, thrown.toString()));
      }
      replies.println(GSON.toJson(reply));
    }
  }
}
