import java.io.IOException;
import java.util.List;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.QuorumState;

/**
 * The adapter for Kafka's KRaft: the program through which the checker raft-ref drives the library
 * and compares it with the rules of Raft. An instance is one server: its disk, and the process
 * that currently runs on it.
 *
 * <p>raft-ref sends one event at a time, such as a timeout, a message or a restart, and gets back
 * the server's outputs and its new state. {@code Protocol}, which the build adds, implements this
 * exchange. Kafka's epochs are terms, and the record at offset n has the index n + 1.
 */
final class Adapter implements Protocol.Server {
  public static void main(String[] arguments) throws IOException {
    Internals.fixIterationOrder();
    Protocol.serve(cluster -> {
      var settings = new Settings(cluster);
      var adapter = new Protocol.Description(
          "kafka-raft", (id, snapshot) -> new Adapter(new Host(id, settings, snapshot)));
      settings.declare(adapter);
      if (cluster.voters().size() > 1) { // a sole voter leads at once
        Ticks.sample(adapter, cluster.nodes().size(), random ->
            new Driver(new Host(1, settings, new Protocol.Position(0, 0)), random).electionTimerMs());
      }
      return adapter;
    });
  }

  private final Host host;
  private Driver driver;
  private Timers timers;
  private Appends appends;
  private Admin admin;
  private StepChecks checks;

  private Adapter(Host host) {
    this.host = host;
    start();
  }

  private void start() {
    driver = new Driver(host);
    timers = new Timers(driver);
    appends = new Appends(driver, timers);
    admin = new Admin(driver);
    checks = new StepChecks(driver);
    if (host.settings.splitWrites) host.finishFlush();
  }

  @Override
  public void handle(Protocol.Event event, Protocol.Outputs out) {
    host.out = out;
    try {
      out.broken.addAll(Guarantee.brokenBy(() -> step(event)));
    } catch (RuntimeException thrown) {
      // Show directory ids as disk numbers. An exception that names none passes unchanged.
      String text = Addresses.withNumberedDisks(thrown.toString(), host.settings.cluster.nodes());
      if (text.equals(thrown.toString())) throw thrown;
      var crash = new Protocol.Failure(Protocol.Failure.CRASH, text);
      crash.initCause(thrown);
      throw crash;
    }
  }

  private void step(Protocol.Event event) {
    boolean isDiskFault = host.faults.takes(event);
    if (isDiskFault) return;
    if ((event.like == null ? event : event.like).type.equals("restart")) {
      restart(event);
    } else if (event.type.equals("persist")) {
      host.persist();
    } else if (driver.isRunning()) {
      host.finishFlush();
      untilStop(() -> host.out.electionTimer = timers.effectOnElectionTimer(() -> dispatch(event)));
    }
    if (!host.settings.slowDisk) host.log.finishFlush();
    if (!driver.hasPolled() || !driver.isRunning()) return;
    admin.afterStep();
    checks.afterStep();
    timers.afterStep();
  }

  /** Runs a part of a step, which ends early if an error of the disk stops the process. */
  private void untilStop(Runnable part) {
    try {
      part.run();
    } catch (Driver.Stop _) {
      host.finishFlush(); // the thread has waited for these writes before the error
      checks.afterStop();
      // Without a disk, the rules could not tell a loss from a sole voter's election at its restart.
      if (!host.settings.slowDisk) host.log.sync();
      admin.afterStep();
    }
  }

  private void restart(Protocol.Event event) {
    if (OwnEvent.close.name().equals(event.name) && !driver.hasStopped()) {
      untilStop(() -> {
        timers.endShutdown();
        driver.close();
      });
    }
    host.hasSecondListener ^= OwnEvent.changeListeners.name().equals(event.name);
    host.recover();
    start();
    if (!driver.hasStopped()) untilStop(driver::run);
    host.out.restored = null; // a restart implies it
  }

  private void dispatch(Protocol.Event event) {
    switch (event.type) {
      case "deliver" -> deliver(event.from, Packet.decode(event.payload));
      case "custom" -> {
        if (event.name.equals(Ticks.NAME)) timers.tick(event.argument);
        else cause(OwnEvent.valueOf(event.name), (int) event.argument, event.like);
      }
      case "propose" -> appends.append(event.command);
      case "change" -> admin.change(event.members);
      case "compact" -> driver.machine.takeSnapshot(event.index, true);
      case "apply_turn" -> driver.machine.runNext();
      case "election_timeout" -> timers.electionTimeout();
      case "heartbeat_timeout" -> timers.heartbeatTimeout();
      case "quorum_check" -> timers.quorumCheck();
      case "request_timeout" -> {
        if (host.settings.failingConnections) checks.onFailedFetch();
        timers.requestTimeout(!appends.isWaiting());
      }
      default -> throw new Protocol.Failure(
          Protocol.Failure.NOT_SUPPORTED, "no request " + event.type);
    }
    driver.runIfWoken();
  }

  private void deliver(int from, Packet packet) {
    checks.aroundDelivery(packet, () -> {
      driver.network.deliver(from, packet);
      driver.runIfWoken();
    });
    timers.afterDelivery(from, packet);
  }

  private void cause(OwnEvent event, int argument, Protocol.Event like) {
    switch (event) {
      case start -> driver.run();
      case prepareAppend -> appends.prepare(like.command);
      case appendAndLinger -> appends.linger(like.command);
      case finishAppends -> appends.finish();
      case idleRecord -> appends.appendIdleRecord();
      case voterChangeExpires -> timers.voterChangeExpires();
      case resign -> driver.resign();
      case shutdown -> driver.shutdown();
      case shutdownTwice -> driver.shutdownTwice();
      case register -> driver.replaceSecondListener();
      case createSnapshot -> driver.machine.takeSnapshot(Long.MAX_VALUE, false);
      case upgradeKRaftVersion -> admin.upgrade();
      case voterPeriodEnds -> timers.voterPeriodEnds();
      case disconnect -> driver.network.disconnect();
      case connectionCloses -> driver.network.fail(argument, Errors.BROKER_NOT_AVAILABLE);
      case authenticationFails -> driver.network.fail(argument, Errors.NETWORK_EXCEPTION);
      case versionMismatch -> driver.network.fail(argument, Errors.UNSUPPORTED_VERSION);
      case describeQuorum -> {
        if (argument == 1) timers.observerSessionsEnd();
        admin.describeQuorum();
      }
      case fetchFromNewDisk -> new InvalidCalls(driver).fetchFromNewDisk(argument);
      case invalidCalls -> new InvalidCalls(polled()).makeAll();
      case oddCalls -> new OddCalls(polled()).makeAll();
      case documentedDetails -> new OddCalls(polled()).checkDocumentedDetails();
      case close, changeListeners -> throw new Protocol.Failure(
          Protocol.Failure.MALFORMED, event + " must be like restart");
    }
  }

  /** Returns the driver after a poll. That acts on any overdue timer, which is no call's effect. */
  private Driver polled() {
    driver.run();
    return driver;
  }

  @Override
  public Protocol.State state() {
    EpochState role = driver.role();
    MemoryLog log = host.log;
    var stored = host.view(role == null ? host.election() : role.election(), log, log.entries());
    var state = new Protocol.State(stored, role == null ? "follower" : roleName(), log.committed());
    if (host.settings.membership) {
      // A stop can fall between a write and the library's reading of the voters in it.
      state.members =
          host.members(driver.hasStopped() ? log.votersAt(log.end()) : driver.voters().voterIds());
    }
    if (host.settings.slowDisk) state.disk = host.disk();
    state.shutDown = !driver.isRunning();
    state.backlog = state.shutDown ? 0 : driver.machine.backlog();
    if (driver.isStopping()) state.due = List.of(OwnEvent.close.listed());
    else if (!driver.hasStopped()) listWork(state);
    host.faults.describe(state, driver.hasStopped());
    return state;
  }

  private String roleName() {
    QuorumState quorum = driver.quorum;
    return quorum.isLeader() ? "leader" : quorum.isCandidate() ? "candidate"
        : quorum.isProspective() ? "pre_candidate" : "follower";
  }

  /**
   * Lists the adapter's own events that must come (due) or may come (offered) in this state, and
   * the calls that must end.
   */
  private void listWork(Protocol.State state) {
    // Nobody sends to an observer, so no other event may ever start its thread.
    if (!driver.hasPolled() && driver.quorum.isObserver()) {
      state.due = List.of(OwnEvent.start.listed());
    }
    if (appends.isWaiting()) state.due = List.of(OwnEvent.finishAppends.listed());
    if (driver.mayUpdateVoters()) {
      if (timers.isVoterUpdateDue()) state.due = List.of(OwnEvent.voterPeriodEnds.listed());
      else state.offered = List.of(OwnEvent.voterPeriodEnds.listed());
    }
    if (admin.canUpgrade()) state.offered = List.of(OwnEvent.upgradeKRaftVersion.listed());
    if (appends.isWaiting() && !admin.openCalls().isEmpty()) {
      state.offered = List.of(OwnEvent.voterChangeExpires.listed());
    }
    state.openCalls = checks.isLostObserver()
        ? List.of(new Protocol.OpenCall(Promise.OBSERVES.key(), "Fetch")) : admin.openCalls();
  }

  @Override
  public String fingerprint() {
    if (driver.hasStopped()) return new Fingerprint(driver).of(host, driver.role());
    return new Fingerprint(driver).of(host, driver, driver.role(), timers, appends, admin, checks,
        Internals.listenerContext(driver.client, driver.machine),
        driver.ticks.haveBegun() ? driver.clock.remainingWaits() : null);
  }
}
