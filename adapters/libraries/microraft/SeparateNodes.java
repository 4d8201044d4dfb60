import io.microraft.MembershipChangeMode;
import io.microraft.QueryPolicy;
import io.microraft.RaftConfig;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNode;
import io.microraft.RaftNodeStatus;
import io.microraft.RaftRole;
import io.microraft.exception.LaggingStateMachineException;
import io.microraft.impl.task.HeartbeatTask;
import io.microraft.impl.task.LeaderElectionTimeoutTask;
import io.microraft.impl.task.PreVoteTimeoutTask;
import io.microraft.impl.task.RaftStateSummaryPublishTask;
import io.microraft.model.message.RaftMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Checks the guarantees of MicroRaft's documentation ({@link Promise}) that the cluster runs of the
 * checker raft-ref cannot reach: validation, failed starts, nodes without a store, and the
 * durations of timers.
 *
 * <p>These are small fixed tests on nodes outside the cluster. raft-ref runs them by an event, and
 * reports their breaches like any other. An instance has the components of one node.
 */
final class SeparateNodes {
  private static final Endpoint SELF = new Endpoint(1), PEER = new Endpoint(2);
  /** All values differ, so that a mix-up shows. */
  private static final int ELECTION_MILLIS = 700, PERIOD = 3, TIMEOUT = 11, REPORT_PERIOD = 5,
      BATCH = 7, COMMITS = 4, PENDING = 9;

  private record UnknownMessage(Object getGroupId, RaftEndpoint getSender, int getTerm)
      implements RaftMessage {}

  private final SteppedExecutor executor = new SteppedExecutor();
  private final ManualClock clock = new ManualClock();
  private final Machine machine = new Machine(1, (index, operation) -> {}, index -> {});
  private final List<RaftMessage> sent = new ArrayList<>();

  static void checkAll() {
    checkConfig();
    new SeparateNodes().checkBuilder();
    new SeparateNodes().checkTerminationBeforeStart();
    for (int calls = 0; calls < 6; calls++) new SeparateNodes().checkFailedStart(calls);
    new SeparateNodes().checkWithoutStore();
    new SeparateNodes().checkTimers();
  }

  /** Returns the delay after which a new node repeats its first pre-votes. */
  static long electionTimeout(Random random) {
    var parts = new SeparateNodes();
    parts.builder(3, 3).setRandom(random).build().start();
    return parts.executor.lastDelayMillis(PreVoteTimeoutTask.class);
  }

  /** Checks that a node which has not started, or has terminated, refuses all requests. */
  static void checkRefusesAll(RaftNode node) {
    checkRefused(callAll(node), node);
  }

  /** Makes each kind of request, and returns the futures by name. */
  static Map<String, Object> callAll(RaftNode node) {
    return Protocol.fields("replicate", node.replicate("refused"),
        "takeSnapshot", node.takeSnapshot(), "waitFor", node.waitFor(0, Duration.ZERO),
        "transferLeadership", node.transferLeadership(node.getLocalEndpoint()),
        "changeMembership", node.changeMembership(PEER, MembershipChangeMode.ADD_LEARNER, 0));
  }

  static void checkRefused(Map<String, Object> futures, RaftNode node) {
    futures.forEach((call, future) -> Promise.LIFECYCLE.check(
        ((CompletableFuture<?>) future).isCompletedExceptionally(),
        "%s is not refused in the status %s", call, node.getStatus()));
  }

  /** Terminates a node in any status, and checks that it stays so. */
  static void terminate(RaftNode node) {
    for (int call = 1; call <= 2; call++) {
      Promise.LIFECYCLE.check(Futures.hasSucceeded(node.terminate()), "terminate does not succeed");
    }
    Promise.LIFECYCLE.check(Futures.failureOf(node.start()) instanceof IllegalStateException,
        "start is not refused after terminate");
    Promise.LIFECYCLE.checkEqual("the status", node.getStatus(), RaftNodeStatus.TERMINATED);
    Promise.FUTURES_END.check(node.getReport().isDone(), "getReport hangs after terminate");
    checkRefusesAll(node);
  }

  private static RaftConfig.RaftConfigBuilder config() {
    return RaftConfig.newBuilder().setLeaderElectionTimeoutMillis(ELECTION_MILLIS)
        .setLeaderHeartbeatPeriodSecs(PERIOD).setLeaderHeartbeatTimeoutSecs(TIMEOUT)
        .setRaftNodeReportPublishPeriodSecs(REPORT_PERIOD).setAppendEntriesRequestBatchSize(BATCH)
        .setCommitCountToTakeSnapshot(COMMITS).setMaxPendingLogEntryCount(PENDING)
        .setTransferSnapshotsFromFollowersEnabled(false);
  }

  private static void checkConfig() {
    RaftConfig built = config().build();
    Promise.VALIDATION.checkEqual("[batch, commits, pending, snapshots from followers]",
        List.of(built.getAppendEntriesRequestBatchSize(), built.getCommitCountToTakeSnapshot(),
            built.getMaxPendingLogEntryCount(), built.isTransferSnapshotsFromFollowersEnabled()),
        List.of(BATCH, COMMITS, PENDING, false));
    refuses("an election timeout of 0", () -> config().setLeaderElectionTimeoutMillis(0).build());
    refuses("a heartbeat period of 0", () -> config().setLeaderHeartbeatPeriodSecs(0).build());
    refuses("a timeout below the period", () -> config().setLeaderHeartbeatTimeoutSecs(1).build());
    refuses("a report period of 0", () -> config().setRaftNodeReportPublishPeriodSecs(0).build());
    refuses("a batch size of 0", () -> config().setAppendEntriesRequestBatchSize(0).build());
    refuses("a snapshot interval of 0", () -> config().setCommitCountToTakeSnapshot(0).build());
    refuses("a limit of 0 pending entries", () -> config().setMaxPendingLogEntryCount(0).build());
  }

  private void checkBuilder() {
    refuses("a group without voters", () -> builder(1, 0).build());
    refuses("a third learner", () -> builder(4, 1).build());
    RaftNode node = builder(1, 1).setInitialGroupMembers(servers(3), List.of(PEER)).build();
    node.start();
    Promise.VALIDATION.checkEqual("the role of an initial learner", roleOf(node), RaftRole.LEARNER);
    refuses("an unknown message", () -> node.handle(new UnknownMessage("g", PEER, 1)));
  }

  private void checkTerminationBeforeStart() {
    RaftNode node = builder(1, 1).build();
    Promise.LIFECYCLE.checkEqual("the first status", node.getStatus(), RaftNodeStatus.INITIAL);
    checkRefusesAll(node);
    terminate(node);
  }

  /** Lets the store fail while a sole voter starts and elects itself. */
  private void checkFailedStart(int calls) {
    var store = new Store();
    store.failAfter(calls);
    RaftNode node = builder(1, 1).setStore(store).build();
    var start = node.start();
    Promise.STORE_FAILURE.check(
        !store.hasFailed() || start.isCompletedExceptionally() && store.isTerminated(),
        "a node starts although call %s of its store fails", calls + 1);
  }

  /** Lets a sole voter with NopRaftStore commit, until a failed snapshot holds up applying. */
  private void checkWithoutStore() {
    RaftNode node = builder(2, 1).build();
    node.start();
    for (int i = 0; i < COMMITS; i++) {
      var future = node.replicate("v1");
      executor.runSubmitted();
      Promise.FUTURES_END.check(future.isDone(), "a sole voter without a store does not commit");
    }
    machine.failSnapshots();
    for (int i = 0; i < COMMITS; i++) node.replicate("v2");
    var read =
        node.<Long>query(Machine.QUERY, QueryPolicy.LINEARIZABLE, Optional.empty(), Optional.empty());
    long commit = node.getReport().getNow(null).getCommitIndex();
    Promise.QUERY_REFUSALS.check(Futures.failureOf(read) instanceof LaggingStateMachineException
        || Futures.hasSucceeded(read) && read.join().getResult() == commit,
        "after a failed snapshot, a query is neither current nor refused");
  }

  private void checkTimers() {
    RaftNode node = builder(3, 3).build();
    node.start();
    checkPeriods();
    node.handle(Store.MODELS.createAppendEntriesRequestBuilder()
        .setGroupId("g").setSender(PEER).setTerm(1).setLogEntries(List.of()).build());
    sent.clear();
    clock.advance(1000 * TIMEOUT - 1);
    executor.fire(HeartbeatTask.class);
    Promise.TIMERS.check(sent.isEmpty(), "a follower campaigns before the heartbeat timeout");
    clock.advance(2);
    executor.fire(HeartbeatTask.class);
    Promise.TIMERS.check(!sent.isEmpty(), "a follower stays silent after the heartbeat timeout");
    executor.fire(RaftStateSummaryPublishTask.class);
    checkPeriods();
    node.handle(Store.MODELS.createPreVoteResponseBuilder()
        .setGroupId("g").setSender(PEER).setTerm(2).setGranted(true).build());
    for (var timer : List.of(PreVoteTimeoutTask.class, LeaderElectionTimeoutTask.class)) {
      checkDelay(timer, ELECTION_MILLIS, 2 * ELECTION_MILLIS); // with a random part
    }
  }

  private void checkPeriods() {
    checkDelay(HeartbeatTask.class, 1000 * PERIOD, 1000 * PERIOD);
    checkDelay(RaftStateSummaryPublishTask.class, 1000 * REPORT_PERIOD, 1000 * REPORT_PERIOD);
  }

  private void checkDelay(Class<?> timer, long least, long most) {
    Promise.TIMERS.check(executor.isScheduled(timer), "%s is not scheduled", timer.getSimpleName());
    long delay = executor.lastDelayMillis(timer);
    Promise.TIMERS.check(least <= delay && delay <= most,
        "%s waits %s ms, the setting is %s ms", timer.getSimpleName(), delay, least);
  }

  private RaftNode.RaftNodeBuilder builder(int members, int voters) {
    return RaftNode.newBuilder().setGroupId("g").setConfig(config().build()).setLocalEndpoint(SELF)
        .setInitialGroupMembers(servers(members), servers(voters)).setStateMachine(machine)
        .setExecutor(executor).setClock(clock).setRandom(new Random(0))
        .setTransport(new Messages((target, message) -> sent.add(message)));
  }

  private static List<RaftEndpoint> servers(int count) {
    return IntStream.rangeClosed(1, count).<RaftEndpoint>mapToObj(Endpoint::new).toList();
  }

  private static RaftRole roleOf(RaftNode node) {
    return node.getReport().getNow(null).getResult().getRole();
  }

  private static void refuses(String what, Runnable call) {
    try {
      call.run();
    } catch (IllegalArgumentException | IllegalStateException _) {
      return;
    }
    Promise.VALIDATION.check(false, "%s is accepted", what);
  }
}
