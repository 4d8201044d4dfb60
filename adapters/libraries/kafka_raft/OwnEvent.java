import java.util.List;
import java.util.function.Consumer;

/**
 * The calls and faults of Kafka's KRaft that the checker raft-ref may cause, besides its standard
 * events such as timeouts and messages. {@link Adapter} carries them out.
 *
 * <p>An event that is {@code like} a standard event is checked as that event. One that is
 * {@code listedOnly} comes only when the server's state lists it. The {@code weight} is its
 * relative frequency. Saved runs store the names, so the constants are spelled like the library's
 * methods.
 */
enum OwnEvent {
  start("the thread of a new observer starts", e -> e.listedOnly = true),
  prepareAppend("the write is prepared, but not yet scheduled", e -> e.like = "propose"),
  appendAndLinger("the write waits for others to join its batch", e -> e.like = "propose"),
  finishAppends("the waiting writes are scheduled and appended", e -> e.listedOnly = true),
  idleRecord("the controller appends a record of its own", e -> e.roles = List.of("leader")),
  voterChangeExpires("a voter change times out behind a waiting write", e -> e.listedOnly = true),
  resign("the application gives up the leadership", e -> e.roles = List.of("leader")),
  shutdown("a graceful shutdown begins", e -> {}),
  shutdownTwice("shutdown is called twice", e -> e.weight = 0.2),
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
  connectionCloses("the requests to this server fail with BROKER_NOT_AVAILABLE", ofServer(1)),
  authenticationFails("the requests to this server fail with NETWORK_EXCEPTION", ofServer(0.3)),
  versionMismatch("the requests to this server fail with UNSUPPORTED_VERSION", ofServer(0.3)),
  describeQuorum("the operator asks for the status; 1: after five minutes without observers", e -> {
    e.argument = "number";
    e.max = 1;
  }),
  fetchFromNewDisk("a replica with this server's id but another directory fetches", e -> {
    e.argument = "server";
    e.roles = List.of("leader");
  }),
  invalidCalls("calls and requests that must be refused", e -> e.weight = 0.5),
  oddCalls("calls and requests that are empty, repeated or at a boundary", e -> e.weight = 0.5),
  documentedDetails("an exception and a timestamp are compared with their documentation", e -> {
    e.roles = List.of("leader");
    e.weight = 0.1;
  });

  final Protocol.CustomEvent declaration;

  OwnEvent(String description, Consumer<Protocol.CustomEvent> details) {
    declaration = new Protocol.CustomEvent(name(), description);
    details.accept(declaration);
  }

  Protocol.ListedEvent listed() {
    return new Protocol.ListedEvent(name(), 0);
  }

  private static Consumer<Protocol.CustomEvent> ofServer(double weight) {
    return event -> {
      event.argument = "server";
      event.weight = weight;
    };
  }
}
