import java.util.List;
import java.util.function.Consumer;

/**
 * The calls and faults of KRaft for which the checker raft-ref has no standard event. Saved runs
 * store the names, so the constants are spelled like the library's methods.
 */
enum OwnEvent {
  start("the thread of a new observer starts", e -> e.listedOnly = true),
  prepareAppend("the write is prepared, but not yet scheduled", e -> e.like = "propose"),
  appendAndLinger("the write waits for others to join its batch", e -> e.like = "propose"),
  finishAppends("the waiting writes are scheduled and appended", e -> e.listedOnly = true),
  resign("the application gives up the leadership", e -> e.roles = List.of("leader")),
  shutdown("a graceful shutdown begins", e -> {}),
  close("the client is closed, and a new process starts", e -> {
    e.like = "restart";
    e.listedOnly = true;
  }),
  changeListeners("the new process has one endpoint more or less", e -> e.like = "restart"),
  register("a second listener is registered, in place of any earlier one", e -> {}),
  createSnapshot("the application takes a snapshot, and the log is kept", e -> {}),
  upgradeKRaftVersion("the operator makes the voters dynamic", e -> e.roles = List.of("leader")),
  voterPeriodEnds("it is time to join the voters, or to update them", e -> e.listedOnly = true),
  disconnect("the outstanding requests fail, since their connections close", e -> e.weight = 2),
  describeQuorum("the operator asks for the status; 1: after five minutes without observers", e -> {
    e.argument = "number";
    e.max = 1;
  }),
  fetchFromNewDisk("a replica with this server's id but another directory fetches", e -> {
    e.argument = "server";
    e.roles = List.of("leader");
  }),
  invalidCalls("calls and requests that must be refused", e -> e.weight = 0.5);

  final Protocol.CustomEvent declaration;

  OwnEvent(String description, Consumer<Protocol.CustomEvent> details) {
    declaration = new Protocol.CustomEvent(name(), description);
    details.accept(declaration);
  }

  Protocol.ListedEvent listed() {
    return new Protocol.ListedEvent(name(), 0);
  }
}
