import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.QuorumState;

/**
 * Lets time pass at one server of Kafka's KRaft, when the checker raft-ref sends it a timeout.
 *
 * <p>raft-ref fires timers independently, so the clock stands still, and an event ages one group of
 * the library's timers by their documented duration. The library decides whether they have expired.
 * So a timer that is too long, or is wrongly reset, shows. It is reported as a broken
 * {@link Promise}, a guarantee of Kafka's documentation.
 */
final class Timers {
  private final Driver driver;
  /** The servers whose valid fetches a leader got since the last quorum check, and before it. */
  private Set<Integer> heard = new TreeSet<>(), heardBefore = new TreeSet<>();
  /** The voters of the leader, and whether it has passed a quorum check with exactly these. */
  private Set<Integer> voters = Set.of();
  private boolean wasChecked;
  /** The last epoch in which a follower's period for updating the voters has ended. */
  private int epochOfVoterPeriod;

  Timers(Driver driver) {
    this.driver = driver;
  }

  /** Lets a tenth of the fetch timeout pass for all timers. */
  void tick(long argument) {
    driver.ticks.begin(argument);
    int ms = driver.config.fetchTimeoutMs() / Ticks.PER_TIMEOUT;
    for (var timeout : Internals.Timeout.values()) Internals.age(driver.role(), timeout, ms);
    Internals.age(driver.requests, Internals.Timeout.REQUEST, ms);
    driver.clock.pass(ms);
    driver.network.expireFetches(0);
    driver.run();
  }

  void electionTimeout() {
    QuorumState quorum = driver.quorum;
    if (quorum.isLeader()) return;
    EpochState before = driver.role();
    boolean mustAct = (quorum.isVoter() || quorum.isResigned()) && !driver.isStopping();
    // KRaft's random election timeout is less than twice the configured one.
    int ms = quorum.isFollower()
        ? driver.config.fetchTimeoutMs() : 2 * driver.config.electionTimeoutMs();
    if (mustAct) checkWakesWithin(driver.electionTimerMs() + 1);
    pass(Internals.Timeout.ELECTION, ms);
    Promise.ELECTION_TIMER.check(
        !mustAct || driver.role() != before, "it is still %s after %s ms", before.name(), ms);
  }

  /** Ends the fetches that a leader holds, and lets it announce itself again. */
  void heartbeatTimeout() {
    if (!driver.quorum.isLeader()) return;
    driver.network.expireFetches(StoppedClock.FETCH_WAIT_MS);
    pass(Internals.Timeout.ANNOUNCEMENT, driver.config.fetchTimeoutMs() / 2);
    Promise.ANNOUNCES.check(driver.network.isBusyWithAllVoters(), "a silent voter is not told");
  }

  void requestTimeout(boolean endsVoterChange) {
    int ms = driver.config.requestTimeoutMs();
    if (driver.host.settings.failingConnections) {
      driver.network.disconnect();
      driver.run();
      driver.endBackoffs();
    } else {
      Internals.age(driver.requests, Internals.Timeout.REQUEST, ms);
    }
    if (!driver.quorum.isLeader()) driver.network.expireFetches(ms);
    pass(Internals.Timeout.VOTER_CHANGE, endsVoterChange ? ms : 0);
  }

  void voterChangeExpires() {
    pass(Internals.Timeout.VOTER_CHANGE, driver.config.requestTimeoutMs());
  }

  /**
   * Lets all but a millisecond of the quorum timeout pass, so that a leader stays only if it has
   * reset its timer since the previous check. KRaft has no fixed periods, and may rightly have done
   * so for a majority that spans that check. Then the whole timeout passes.
   */
  void quorumCheck() {
    driver.runIfWoken();
    if (!driver.quorum.isLeader()) return;
    noteVoters();
    // KRaft's leader checks its quorum after one and a half fetch timeouts.
    int ms = driver.config.fetchTimeoutMs() * 3 / 2;
    if (voters.size() > 1) checkWakesWithin(ms);
    heardBefore.addAll(heard);
    boolean hasQuorum = isQuorum(heard);
    boolean maySpan = !wasChecked || isQuorum(heardBefore);
    pass(Internals.Timeout.QUORUM, !hasQuorum && maySpan ? ms : ms - 1);
    Promise.KEEPS_LEADING.check(driver.quorum.isLeader() || !hasQuorum || !wasChecked,
        "it resigns although %s",
        isQuorum(Set.of()) ? "it is the only voter" : "it has had fetches from servers " + heard);
    driver.network.expireFetches(ms);
    heardBefore = heard;
    heard = new TreeSet<>();
    wasChecked = true;
  }

  private boolean isQuorum(Set<Integer> servers) {
    long count = voters.stream().filter(id -> id == driver.host.id || servers.contains(id)).count();
    return count > voters.size() / 2;
  }

  void lingerEnds() {
    checkWakesWithin(driver.config.appendLingerMs());
    pass(Internals.Timeout.LINGER, driver.config.appendLingerMs());
  }

  /** Returns whether a voter's period has yet to end under a leader that accepts updates. */
  boolean isVoterUpdateDue() {
    int epoch = driver.quorum.epoch();
    MemoryLog log = driver.host.log;
    return epoch > epochOfVoterPeriod && driver.quorum.isVoter()
        && log.batchEndUpTo(log.committed()).epoch() == epoch;
  }

  void voterPeriodEnds() {
    epochOfVoterPeriod = driver.quorum.epoch();
    pass(Internals.Timeout.VOTER_PERIOD, driver.config.fetchTimeoutMs());
  }

  void observerSessionsEnd() {
    pass(Internals.Timeout.OBSERVER_SESSION, TimeUnit.MINUTES.toMillis(5));
  }

  void endShutdown() {
    if (!driver.isStopping()) return;
    Internals.age(driver.client, Internals.Timeout.SHUTDOWN, Driver.SHUTDOWN_TIMEOUT_MS);
    driver.run();
  }

  void afterDelivery(int from, Packet packet) {
    if (!driver.quorum.isLeader() || !packet.isRequest() || !packet.showsContact()) return;
    ApiMessage response = driver.network.lastResponse();
    if (response == null || Responses.acceptsFollower(response)) heard.add(from);
  }

  /** Runs an event, and tells its effect on the election timer in the words of the protocol. */
  String effectOnElectionTimer(Runnable event) {
    boolean wasFull = isElectionTimerFull();
    long ms = driver.electionTimerMs();
    EpochState before = driver.role();
    event.run();
    if (wasFull || driver.isStopping()) return "unknown";
    // A new state may inherit the rest of the old timer, or draw just that duration.
    long now = driver.electionTimerMs();
    boolean isAnother = now != ms || driver.hasDrawnTimeout();
    return now > ms || isAnother && driver.role() != before ? "reset" : "kept";
  }

  private boolean isElectionTimerFull() {
    long ms = driver.electionTimerMs();
    // The library decides which timeout a random number stands for.
    return driver.hasDrawnTimeout() && !driver.quorum.isLeader()
        || ms == driver.config.fetchTimeoutMs() || ms == driver.config.electionTimeoutMs();
  }

  /** Lets a millisecond pass for a new election timer, so that its next reset can be seen. */
  void afterStep() {
    noteVoters();
    if (isElectionTimerFull()) Internals.age(driver.role(), Internals.Timeout.ELECTION, 1);
    driver.forgetDraws();
  }

  private void noteVoters() {
    Set<Integer> current = driver.quorum.isLeader() ? driver.voters().voterIds() : Set.of();
    if (current.equals(voters)) return;
    voters = current;
    wasChecked = false;
    heardBefore.clear();
    if (current.isEmpty()) heard.clear();
  }

  private void checkWakesWithin(long ms) {
    long sleep = driver.inbox.timeoutMs();
    Promise.WAKES.check(sleep <= ms, "it sleeps for %s ms, with a timer of %s ms", sleep, ms);
  }

  private void pass(Internals.Timeout timeout, long ms) {
    Internals.age(driver.role(), timeout, ms);
    driver.run();
  }
}
