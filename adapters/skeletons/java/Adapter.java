// An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//
// This class is a small Raft. Replace it with calls of yours, and keep the other files.

import com.google.gson.Gson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

final class Adapter implements Protocol.Server {
  public static void main(String[] arguments) throws IOException {
    Protocol.serve(cluster -> {
      var adapter =
          new Protocol.Description("example in Java", (id, snapshot) -> new Adapter(id, cluster));
      // Also list what you cannot provide, in adapter.unobservable and adapter.unsupported.
      adapter.reports.add("applied");
      adapter.reports.add("answers");
      adapter.reports.add("election_timer");
      return adapter;
    });
  }

  private static final Gson GSON = new Gson();

  private final int id;
  private final List<Integer> peers;
  private final List<Protocol.Entry> log = new ArrayList<>();
  private final Set<Integer> votes = new TreeSet<>();
  private final Map<Integer, Integer> match = new TreeMap<>();
  private int term, commit, lastApplied;
  private Integer vote;
  private String role = "follower";
  private transient Protocol.Outputs out;

  /** A server with an empty disk. The cluster also has the values of --option. */
  Adapter(int id, Protocol.Cluster cluster) {
    this.id = id;
    peers = cluster.nodes().stream().filter(node -> node != id).toList();
  }

  @Override
  public void handle(Protocol.Event event, Protocol.Outputs out) {
    this.out = out;
    switch (event.type) {
      case "restart" -> restart();
      case "election_timeout" -> electionTimeout();
      case "heartbeat_timeout" -> heartbeatTimeout();
      case "propose" -> propose(event.command);
      case "deliver" -> deliver(event.from, event.payload);
    }
    for (Protocol.Entry entry : log.subList(lastApplied, commit)) {
      out.applied.add(new Protocol.Applied(++lastApplied, entry));
    }
  }

  @Override
  public Protocol.State state() {
    var stored = new Protocol.Stored(term, vote, Protocol.Base.NONE, log);
    return new Protocol.State(stored, role, commit);
  }

  @Override
  public String fingerprint() {
    return GSON.toJson(this);
  }

  /** Call this from your transport. Kind and fields have the names of Figure 2. */
  private void send(int to, String kind, Object... namesAndValues) {
    var fields = Protocol.fields(namesAndValues);
    fields.put("term", term);
    out.messages.add(new Protocol.Message(id, to, kind, fields, kind + " " + GSON.toJson(fields)));
  }

  /** Call this when your server resets its election timer, or do not report election_timer. */
  private void resetTimer() {
    out.electionTimer = "reset";
  }

  /** Call this when your server tells a client that its command is committed. */
  private void acknowledge(String command, long index) {
    out.answers.add(new Protocol.Answer(command, "committed", index, null));
  }

  // --- the example's Raft: replace it with calls of yours ---

  /** Keeps only what is on the disk. */
  private void restart() {
    role = "follower";
    commit = lastApplied = 0;
    votes.clear();
    match.clear();
  }

  private void electionTimeout() {
    if (role.equals("leader")) return;
    term++;
    vote = id;
    role = "candidate";
    votes.clear();
    resetTimer();
    countVote(id);
    for (int peer : peers) {
      send(peer, "RequestVote",
          "last_log_index", log.size(), "last_log_term", termAt(log.size()));
    }
  }

  private void heartbeatTimeout() {
    if (!role.equals("leader")) return;
    for (int peer : peers) {
      int prev = match.getOrDefault(peer, 0);
      send(peer, "AppendEntries", "prev_log_index", prev, "prev_log_term", termAt(prev),
          "entries", List.copyOf(log.subList(prev, log.size())), "leader_commit", commit);
    }
  }

  private void propose(String command) {
    if (!role.equals("leader")) return;
    log.add(new Protocol.Entry(term, command, null));
    advanceCommit();
    heartbeatTimeout();
  }

  private void deliver(int from, String payload) {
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

  private record Message(int term, int last_log_index, int last_log_term, boolean vote_granted,
      int prev_log_index, int prev_log_term, List<Protocol.Entry> entries, int leader_commit,
      int match_index) {}

  private long termAt(int index) {
    return index == 0 || index > log.size() ? 0 : log.get(index - 1).term();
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
      if (2 * holders > peers.size() + 1 && termAt(index) == term) {
        commit = index;
        acknowledge(log.get(index - 1).command(), index);
      }
    }
  }

  private void requestVote(int from, Message m) {
    long own = termAt(log.size());
    boolean granted = (vote == null || vote == from)
        && (m.last_log_term > own || m.last_log_term == own && m.last_log_index >= log.size());
    if (granted) vote = from;
    if (granted) resetTimer();
    send(from, "RequestVoteReply", "vote_granted", granted);
  }

  private void appendEntries(int from, Message m) {
    role = "follower";
    resetTimer();
    int index = m.prev_log_index;
    if (termAt(index) != m.prev_log_term) {
      send(from, "AppendEntriesReply", "success", false, "match_index", 0);
      return;
    }
    for (Protocol.Entry entry : m.entries) {
      if (termAt(++index) != entry.term()) {
        log.subList(index - 1, log.size()).clear();
        log.add(entry);
      }
    }
    commit = Math.max(commit, Math.min(m.leader_commit, index));
    send(from, "AppendEntriesReply", "success", true, "match_index", index);
  }
}
