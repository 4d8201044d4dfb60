import java.util.List;
import java.util.function.Consumer;

/**
 * The calls and faults of MicroRaft that the checker raft-ref may cause, besides its standard
 * events such as timeouts and messages. {@link Adapter} carries them out.
 *
 * <p>An event that is {@code like} a standard event is checked as that event. One that is
 * {@code listedOnly} comes only when the server's state lists it, and one that {@code arms}
 * prepares a later fault. The {@code weight} is its relative frequency. Saved runs store the names,
 * so the constants are spelled like the library's methods.
 */
enum OwnEvent {
  terminate("the application terminates the node, and starts a new one", e -> e.like = "restart"),
  terminateWithCalls("as terminate, while calls wait behind that task", e -> {
    e.like = "restart";
    e.weight = 0.3;
  }),
  queryEventual("an EVENTUAL_CONSISTENCY query for an index that many entries ahead", upTo(1)),
  queryLease("a LEADER_LEASE query", e -> {}),
  queryLeaseLate("a LEADER_LEASE query comes just before the timer", e -> {
    e.like = "quorum_check";
    e.roles = List.of("leader");
  }),
  waitFor("a client waits for an index that many entries ahead", upTo(2)),
  waitTimeout("the waiting clients time out", e -> e.listedOnly = true),
  getReport("the application asks for a report, and the periodic one is due", e -> {}),
  invalidRequests("the application makes calls that must be refused", e -> {}),
  oddRequests("the application makes calls that are repeated or at a boundary", e -> {}),
  idleTimers("the timers fire that have nothing to do in this role", e -> {}),
  chunkTimeout("the requests for snapshot chunks time out", e -> e.listedOnly = true),
  chunkTimerIsLate("the next offer of a snapshot precedes that timeout", e -> e.listedOnly = true),
  unreachable("from now on, isReachable is false for this server alone", e -> {
    e.argument = "server";
    e.roles = List.of("leader");
  }),
  storeFails("after that many more calls, the store throws an IOException",
      upTo(4).andThen(e -> e.arms = true)),
  storeRecovers("the store will not throw after all", e -> e.listedOnly = true),
  replaceFailedNode("the application restarts a node whose store has failed", e -> {
    e.like = "restart";
    e.listedOnly = true;
  }),
  checkSeparateNodes("builders, startup and timers are tried on other nodes", e -> e.weight = 0.2);

  final Protocol.CustomEvent declaration;

  OwnEvent(String description, Consumer<Protocol.CustomEvent> details) {
    declaration = new Protocol.CustomEvent(name(), description);
    details.accept(declaration);
  }

  Protocol.ListedEvent listed() {
    return new Protocol.ListedEvent(name(), 0);
  }

  private static Consumer<Protocol.CustomEvent> upTo(int max) {
    return event -> {
      event.argument = "number";
      event.max = max;
    };
  }
}
