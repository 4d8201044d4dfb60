// The Raft of the Java skeleton with a planted fault, which the option "fault" chooses.
// The tests make the skeleton's private members visible. See also faults.go.

import java.io.IOException;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

final class Faults implements Protocol.Server {
  public static void main(String[] arguments) throws IOException {
    Protocol.serve(cluster -> {
      var adapter = new Protocol.Description("faulty", (id, snapshot) -> new Faults(id, cluster));
      adapter.reports.add("applied");
      if (cluster.options().containsKey("answers")) {
        adapter.reports.addAll(List.of("answers", "redirect"));
      }
      return adapter;
    });
  }

  private final Adapter raft;
  private final String fault;
  private final boolean answers;
  private boolean hasTruncated;

  Faults(int id, Protocol.Cluster cluster) {
    raft = new Adapter(id, cluster);
    fault = cluster.options().getOrDefault("fault", "none");
    answers = cluster.options().containsKey("answers");
  }

  @Override
  public void handle(Protocol.Event event, Protocol.Outputs out) {
    if (isActive("stall") && event.type.equals("deliver")) return;
    int last = raft.log.size();
    long term = raft.termAt(last);
    raft.handle(event, out);
    out.answers.clear(); // it has its own, by an option
    if (raft.termAt(last) != term) {
      hasTruncated = true;
      strike(out);
    }
    if (answers && event.type.equals("propose")) {
      out.answers.add(answer(event.command));
      if (isActive("redirects to itself") && !raft.role.equals("leader")) out.redirect = raft.id;
    }
    if (isActive("stops applying")) out.applied.clear();
    if (fault.equals("equal payloads") && event.type.equals("election_timeout")) {
      for (int number : List.of(1, 2, 2)) {
        out.messages.add(new Protocol.Message(
            raft.id, raft.peers.get(0), "Ping", Protocol.fields("number", number), "Ping {}"));
      }
    }
    if (fault.equals("forgets its vote") && event.type.equals("restart")) raft.vote = null;
    if (fault.equals("forgets its log") && event.type.equals("restart")) raft.log.clear();
    if (fault.equals("unknown kinds")) {
      var odd = Protocol.fields("term", "new", "index", null, "entries", 3, "success", List.of(1));
      out.messages.replaceAll(
          m -> new Protocol.Message(m.from(), m.to(), "My" + m.kind(), odd, m.payload()));
    }
  }

  @Override
  public Protocol.State state() {
    return raft.state();
  }

  @Override
  public String fingerprint() {
    return hasTruncated + raft.fingerprint();
  }

  private boolean isActive(String name) {
    return hasTruncated && fault.equals(name);
  }

  private Protocol.Answer answer(String command) {
    long index = raft.log.size() + (isActive("wrong index") ? 1 : 0), term = raft.term;
    if (!raft.role.equals("leader") || isActive("wrong refusal")) {
      return new Protocol.Answer(command, "refused", null, null);
    }
    String outcome = fault.equals("early success") ? "committed" : "accepted";
    return new Protocol.Answer(command, outcome, index, term);
  }

  /** The faults of a step in which a conflict has truncated the log. */
  private void strike(Protocol.Outputs out) {
    switch (fault) {
      case "breach" -> raft.vote = null;
      case "changes a command" -> {
        if (raft.commit > 0) raft.log.set(0, new Protocol.Entry(raft.termAt(1), "", null));
      }
      case "impossible round" -> out.messages.get(0).fields().put("round", 1L << 60);
      case "wrong sender" -> out.messages.replaceAll(
          m -> new Protocol.Message(77, m.to(), m.kind(), m.fields(), m.payload()));
      case "crash" -> throw new IllegalStateException("cannot truncate");
      case "exit" -> System.exit(7);
      case "hang" -> {
        System.err.println("sleeping");
        while (true) LockSupport.park();
      }
    }
  }
}
