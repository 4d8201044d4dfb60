import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.raft.Endpoints;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.raft.QuorumState;
import org.apache.kafka.raft.RequestManager;
import org.apache.kafka.raft.VoterSet;
import org.apache.kafka.raft.internals.KRaftControlRecordStateMachine;
import org.apache.kafka.raft.internals.StringSerde;

/**
 * One simulated process with a KafkaRaftClient, from its start to its crash. The checker raft-ref
 * tests KRaft by sending such processes one event at a time.
 *
 * <p>This class builds the client with a simulated clock, network and state machine, on the disk in
 * {@link Host}. Like KafkaRaftClientDriver, it then only calls poll in a loop. Where Kafka's thread
 * would sleep, the step, which is the handling of that event, ends. An exception from poll is
 * fatal: a deliberate stop if the disk has failed, and otherwise a crash, which raft-ref reports.
 */
final class Driver {
  static final int SHUTDOWN_TIMEOUT_MS = 5000;
  /** After that many polls without work or sleep, the thread is in a busy loop. */
  private static final int IDLE_POLLS = 3;

  final Host host;
  final transient QuorumConfig config;
  final transient StoppedClock clock = new StoppedClock();
  final transient Metrics metrics = new Metrics(clock);
  final transient Buffers buffers = new Buffers();
  final transient Api.Inbox inbox = new Api.Inbox();
  final transient KafkaRaftClient<String> client;
  final transient QuorumState quorum;
  final RequestManager requests;
  final Ticks ticks;
  final Network network;
  final Machine machine;
  private final KRaftControlRecordStateMachine controlRecords;
  private Machine secondListener;
  private CompletableFuture<Void> shutdown, earlierShutdown;
  private boolean hasPolled, hasStopped;
  private transient int errorsBeforePoll;

  /** Ends the step in which the process has stopped. */
  static final class Stop extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** Chooses the bootstrap servers in turn, and notes when a timeout is drawn. */
  private static final class Choices extends Ticks {
    private static final long serialVersionUID = 1;
    private final int servers;
    private int turn;
    private boolean hasDrawnTimeout;

    Choices(int servers, int first) {
      this.servers = servers;
      turn = first - 1;
    }

    @Override
    public int nextInt(int bound) {
      // A draw with this bound picks a bootstrap server, and those take turns.
      if (bound != servers) return super.nextInt(bound);
      turn = (turn + 1) % servers;
      return turn;
    }

    @Override
    public long nextLong(long origin, long bound) {
      hasDrawnTimeout |= bound > servers && !haveBegun();
      return super.nextLong(origin, bound);
    }
  }

  Driver(Host host) {
    this(host, new Choices(host.settings.cluster.nodes().size(), host.id));
  }

  Driver(Host host, Ticks ticks) {
    this.ticks = ticks;
    this.host = host;
    Settings settings = host.settings;
    config = settings.config(host.id);
    network = new Network(this);
    var endpoints =
        host.isBroker() ? Endpoints.empty() : Addresses.endpoints(host.id, host.hasSecondListener);
    client = Internals.newClient(OptionalInt.of(host.id), Addresses.directory(host.id),
        new StringSerde(), network, inbox, host.log, buffers, clock, clock,
        StoppedClock.FETCH_WAIT_MS, !host.isBroker(), Addresses.CLUSTER,
        settings.bootstrapServers(host.id), endpoints, Addresses.VERSIONS, Api.LOG_CONTEXT,
        ticks, config);
    machine = new Machine(this, true);
    client.register(machine);
    stopOnError(() -> client.initialize(settings.staticVoters, host, metrics, _ -> {}));
    quorum = Internals.quorum(client);
    requests = Internals.requests(client);
    controlRecords = Internals.controlRecords(client);
  }

  private void stopOnError(Runnable call) {
    try {
      call.run();
    } catch (RuntimeException thrown) {
      if (!host.faults.hasError() || thrown instanceof Protocol.Failure) throw thrown;
      hasStopped = true;
    }
  }

  /** Polls until the thread would sleep. Other threads act on the outputs of a poll that fails. */
  void run() {
    hasPolled = true;
    network.beginRun();
    for (int idle = 0; idle < IDLE_POLLS && client.isRunning();) {
      errorsBeforePoll = host.faults.errors();
      stopOnError(client::poll);
      network.sendAll();
      if (host.settings.slowPolls) endBackoffs();
      if (!host.settings.slowListener) machine.runAll();
      if (secondListener != null) secondListener.runAll();
      if (hasStopped) throw new Stop();
      if (inbox.hasWoken() || inbox.hasWork()) idle = 0;
      else if (inbox.timeoutMs() > 0) return;
      else idle++;
    }
    boolean hasTimedOut = quorum.isObserver() && !quorum.isLeader() && electionTimerMs() == 0;
    Promise promise = hasTimedOut ? Promise.OBSERVER_SLEEPS : Promise.WAKES;
    promise.check(!client.isRunning(), "it polls without end in the state %s", role().name());
  }

  /** Lets the pause after each failed request pass. */
  void endBackoffs() {
    Internals.age(requests, Internals.Timeout.BACKOFF, config.retryBackoffMs());
  }

  /** Polls only if the thread would, so that a missing wakeup shows. */
  void runIfWoken() {
    if (inbox.hasWork()) run();
  }

  /** Hands the client a request of a tool, and returns the response, which may come later. */
  CompletableFuture<ApiMessage> call(ApiMessage request) {
    var response = network.handle(new Packet(true, 0, request));
    run();
    return response;
  }

  void resign() {
    // A sole voter leads from its start, but the application learns that only from a poll.
    if (!quorum.isLeader() || !hasPolled) return;
    client.resign(quorum.epoch());
    runIfWoken();
    Promise.RESIGNS.check(!quorum.isLeader(), "it still leads after resign");
  }

  void shutdown() {
    if (isStopping()) return;
    boolean handsOver = quorum.isLeader() && quorum.isVoter() && !quorum.isOnlyVoter();
    shutdown = client.shutdown(SHUTDOWN_TIMEOUT_MS).toCompletableFuture();
    runIfWoken();
    Promise.RESIGNS.check(!handsOver || quorum.isResigned(), "it does not resign on shutdown");
  }

  void shutdownTwice() {
    if (isStopping()) return;
    earlierShutdown = client.shutdown(SHUTDOWN_TIMEOUT_MS).toCompletableFuture();
    shutdown();
  }

  void close() {
    Promise.SHUTS_DOWN.check(shutdown == null || shutdown.isDone(), "its timeout does not end it");
    stopOnError(client::close);
    if (hasStopped) throw new Stop();
    host.log.finishFlush();
    Promise.SECOND_SHUTDOWN.check(earlierShutdown == null || earlierShutdown.isDone(),
        "the first future is still open after close");
    Promise.SHUTS_DOWN.check(host.log.isFlushed(), "close leaves unflushed records");
  }

  void replaceSecondListener() {
    Machine former = secondListener;
    if (former != null) client.unregister(former);
    secondListener = new Machine(this, false);
    client.register(secondListener);
    runIfWoken();
    if (former != null) former.expectNoMoreCalls();
  }

  List<Machine> listeners() {
    return secondListener == null ? List.of(machine) : List.of(machine, secondListener);
  }

  /** Returns whether a follower has a reason to ask the leader for a change of the voters. */
  boolean mayUpdateVoters() {
    if (!quorum.isFollower()) return false;
    if (quorum.isObserver()) return config.autoJoin() && !host.isBroker();
    return voters().voterNodeNeedsUpdate(quorum.localVoterNodeOrThrow());
  }

  boolean hasPolled() {
    return hasPolled;
  }

  /** Returns whether an error of the disk has ended the process, perhaps during its start. */
  boolean hasStopped() {
    return hasStopped;
  }

  boolean isRunning() {
    return !hasStopped && client.isRunning();
  }

  boolean hadDiskErrorInPoll() {
    return host.faults.errors() > errorsBeforePoll;
  }

  boolean isStopping() {
    return shutdown != null;
  }

  /** Returns the library's state object; null if the start has failed before there was one. */
  EpochState role() {
    return quorum == null ? null : Internals.role(quorum);
  }

  VoterSet voters() {
    return controlRecords.lastVoterSet();
  }

  /** Returns the time until the server gives up its leader or its election; 0 at a leader. */
  long electionTimerMs() {
    return Internals.electionTimerMs(role());
  }

  /** Returns whether a timeout was drawn since {@link #forgetDraws}, in a run without ticks. */
  boolean hasDrawnTimeout() {
    return ticks instanceof Choices choices && choices.hasDrawnTimeout;
  }

  void forgetDraws() {
    if (ticks instanceof Choices choices) choices.hasDrawnTimeout = false;
  }
}
