import io.microraft.Ordered;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNode;
import io.microraft.RaftNodeStatus;
import io.microraft.exception.CannotReplicateException;
import io.microraft.exception.NotLeaderException;
import io.microraft.exception.RaftStoreException;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.RaftState;
import io.microraft.impl.task.RaftStateSummaryPublishTask;
import io.microraft.model.log.LogEntry;
import io.microraft.model.message.RaftMessage;
import io.microraft.report.RaftNodeReport.RaftNodeReportReason;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The adapter for MicroRaft: the program through which the checker raft-ref drives the library and
 * compares it with the rules of Raft. An instance is one server: a store, and the node that
 * currently runs on it.
 *
 * <p>raft-ref sends one event at a time, such as a timeout, a message or a restart, and gets back
 * the server's outputs and its new state. {@code Protocol}, which the build adds, implements this
 * exchange. The node has a simulated executor, clock, transport and store, so nothing happens
 * between events. Events use the public API. The state is read from RaftNodeImpl, since the public
 * report has no log.
 */
final class Adapter implements Protocol.Server {
  public static void main(String[] arguments) throws IOException {
    TaskFailures.install();
    Protocol.serve(cluster -> {
      var settings = new Settings(cluster);
      Adapter.class.getClassLoader().setPackageAssertionStatus("io.microraft", settings.assertions);
      var adapter = new Protocol.Description(
          "microraft", (id, snapshot) -> new Adapter(id, settings, snapshot));
      settings.declare(adapter);
      Ticks.sample(adapter, cluster.nodes().size(), SeparateNodes::electionTimeout);
      return adapter;
    });
  }

  private final Endpoint self;
  private final Settings settings;
  private final Store store = new Store();
  private SteppedExecutor executor;
  private Messages transport;
  private Machine machine;
  private Reports reports;
  private Timers timers;
  private Futures futures;
  private Requests requests;
  private Queries queries;
  private StepChecks checks;
  private Fingerprint fingerprint;
  private RaftNodeImpl node;
  /**
   * The outputs of the current event. Messages before the first event, the node's first pre-votes,
   * are lost. An election timeout sends the same ones again.
   */
  private Protocol.Outputs out = new Protocol.Outputs();

  private Adapter(int id, Settings settings, Protocol.Position snapshot) {
    self = new Endpoint(id);
    this.settings = settings;
    if (snapshot.term() > 0) OldCluster.fill(store, self, settings, snapshot);
    if (settings.splitWrites) store.splitWrites(settings.separateFiles);
    store.mostTruncated = settings.config(id).getMaxPendingLogEntryCount() + 1;
    TaskFailures.rethrowAfter(() -> {
      start();
      checkStep(null);
    });
  }

  @Override
  public void handle(Protocol.Event event, Protocol.Outputs out) {
    this.out = out;
    out.broken.addAll(Guarantee.brokenBy(() -> TaskFailures.rethrowAfter(() -> step(event))));
  }

  private void step(Protocol.Event event) {
    RaftMessage received = event.type.equals("deliver") ? Codec.decode(event.payload) : null;
    // A custom event is checked as the standard event that it is like.
    String type = event.like == null ? event.type : event.like.type;
    // Saved runs expect that a restart ends the lasting fault, so the store keeps that one itself.
    if (!DiskFaults.FAILS_FOR_GOOD.equals(event.name) && store.faults.takes(event)) return;
    boolean hadFailed = store.hasFailed() && !type.equals("restart");
    if (OwnEvent.terminate.name().equals(event.name)) terminate();
    if (OwnEvent.terminateWithCalls.name().equals(event.name)) terminateWithCalls();
    if (!type.equals("restart") && !type.equals("persist")) store.finishFlush(out.messages);
    if (type.equals("restart")) start();
    else if (type.equals("persist")) persist();
    else if (!isShutDown()) dispatch(event, received);
    else if (received != null) node.handle(received); // it must ignore the message
    queries.afterEvent(received);
    timers.afterEvent();
    while (!settings.slowDisk && isWriting()) persist();
    if (store.hasFailed() && !hadFailed) {
      if (hasStopped()) store.finishFlush(out.messages); // these were sent before the error
      Promise.STORE_FAILURE.check(
          isShutDown() && reports.hasPublished(RaftNodeReportReason.FATAL_FAILURE),
          "no fatal failure is reported, and the status is %s", node.getStatus());
    }
    checkStep(received);
  }

  private void checkStep(RaftMessage received) {
    reports.afterStep(node);
    queries.checkWaits(false);
    if (isShutDown()) futures.checkAllEnded();
    else checks.afterStep(received);
    for (Component component : List.of(store, transport, machine, reports)) {
      Promise.LIFECYCLE.checkEqual(
          "the termination of a component", component.isTerminated(), isShutDown());
    }
  }

  /** Terminates the node. As in the default executor, its remaining tasks and timers still run. */
  private void terminate() {
    SeparateNodes.terminate(node);
    executor.runSubmitted();
    executor.fireAll();
    checkStep(null);
  }

  /** Terminates the node, while calls of other threads wait behind that task. */
  private void terminateWithCalls() {
    executor.pause();
    node.terminate();
    var calls = SeparateNodes.callAll(node);
    executor.resume();
    SeparateNodes.checkRefused(calls, node);
    terminate();
  }

  /** Starts a new node from the durable content of the store, as after a crash. */
  private void start() {
    transport = new Messages(this::send);
    machine = new Machine(settings.snapshotChunks, this::applied, this::restored);
    reports = new Reports();
    executor = new SteppedExecutor();
    var clock = new ManualClock();
    var ticks = new Ticks();
    var builder = RaftNode.newBuilder().setGroupId("g").setConfig(settings.config(self.id()))
        .setExecutor(executor).setClock(clock).setRandom(ticks).setStore(store)
        .setTransport(transport).setStateMachine(machine).setRaftNodeReportListener(reports);
    store.recover().ifPresentOrElse(builder::setRestoredState,
        () -> builder.setLocalEndpoint(self).setInitialGroupMembers(settings.voters));
    node = (RaftNodeImpl) builder.build();
    timers = new Timers(node, executor, clock, ticks);
    fingerprint = new Fingerprint(node);
    futures = new Futures(node);
    requests = new Requests(node, futures);
    queries = new Queries(node, futures);
    checks = new StepChecks(node);
    store.isStarting = true;
    var started = node.start();
    store.isStarting = false;
    futures.call("start", Promise.LIFECYCLE)
        .refusedIf(store.hasFailed(), RaftStoreException.class).check(started, done -> {});
    store.finishFlush(out.messages);
    machine.forgetInstalled();
    queries.afterEvent(null);
    timers.afterEvent();
    out.restored = null; // only a leader's snapshot is reported
  }

  private void dispatch(Protocol.Event event, RaftMessage received) {
    switch (event.type) {
      case "deliver" -> out.electionTimer = timers.effectOnElectionTimer(() -> deliver(received));
      case "custom" -> {
        if (event.name.equals(Ticks.NAME)) timers.tick(event.argument);
        else if (event.name.equals(DiskFaults.FAILS_FOR_GOOD)) store.isBroken = true;
        else cause(OwnEvent.valueOf(event.name), event.argument);
      }
      case "propose" -> propose(event.command);
      case "read" -> queries.read(
          event.read, index -> out.readReady.add(new Protocol.AnsweredRead(event.read, index)));
      case "change" -> requests.change(event.members, settings.nodes);
      case "compact" -> requests.takeSnapshot();
      case "transfer" -> requests.transfer(new Endpoint(event.target));
      case "election_timeout" -> {
        if (node.state().votingMemberCount() == 1) store.cancelAllFailures();
        timers.electionTimeout();
        out.electionTimer = "unknown"; // each role has its own task
      }
      case "heartbeat_timeout" -> timers.heartbeatTimeout();
      case "contact_lost" -> timers.contactLost();
      case "quorum_check" -> timers.quorumCheck(() -> {});
      case "transfer_timeout" -> abandonTransfer();
      default -> throw new Protocol.Failure(
          Protocol.Failure.NOT_SUPPORTED, "no request " + event.type);
    }
  }

  private void cause(OwnEvent event, long argument) {
    switch (event) {
      case queryEventual -> queries.eventual(argument);
      case queryLease -> queries.lease();
      case queryLeaseLate -> timers.quorumCheck(queries::lease);
      case waitFor -> queries.waitFor(argument);
      case waitTimeout -> {
        executor.fire(RaftNodeImpl.class);
        queries.checkWaits(true);
      }
      case getReport -> {
        executor.fire(RaftStateSummaryPublishTask.class);
        reports.checkCurrent(node, machine);
      }
      case invalidRequests -> {
        requests.makeInvalid();
        queries.makeInvalid();
      }
      case oddRequests -> {
        requests.makeOdd();
        queries.makeOdd();
      }
      case chunkTimerIsLate -> timers.isChunkTimerLate = true;
      case idleTimers -> {
        int sent = out.messages.size();
        timers.fireIdle();
        Promise.TIMERS.check(out.messages.size() == sent, "an idle timer sends a message");
      }
      case chunkTimeout -> timers.chunkTimeout();
      case unreachable -> transport.unreachable = (int) argument;
      case storeFails -> {
        // Otherwise the flush task shares a step with the request, which no rule could judge.
        if (settings.slowDisk) store.failAfter(argument);
      }
      case storeRecovers -> store.cancelFailure();
      case checkSeparateNodes -> SeparateNodes.checkAll();
      case terminate, terminateWithCalls, replaceFailedNode -> throw new Protocol.Failure(
          Protocol.Failure.MALFORMED, event + " must be like restart");
    }
  }

  private void send(RaftEndpoint target, RaftMessage message) {
    checks.onSend(target, message);
    store.sendAfterFlush(Messages.view(target, message, settings.membership), out.messages);
  }

  private void deliver(RaftMessage message) {
    timers.beforeDelivery(message);
    checks.aroundDelivery(message, () -> node.handle(message));
  }

  /**
   * Lets a leadership transfer time out. That uses up its remaining attempts, whose TimeoutNow
   * messages are dropped, since they would appear to be sent after the timeout. Heartbeats make the
   * same attempts, and their messages may arrive at any later time.
   */
  private void abandonTransfer() {
    timers.transferTimeout();
    out.messages.removeIf(message -> message.kind().equals("raft.TimeoutNow"));
  }

  /** Submits a client's command, and reports the leader that an immediate refusal names. */
  private void propose(String command) {
    var future = requests.replicate(command);
    future.whenComplete((result, failure) -> answer(command, result, failure));
    Throwable refusal = Futures.failureOf(future);
    if (refusal instanceof NotLeaderException hint) out.redirect = Endpoint.idOf(hint.getLeader());
  }

  /**
   * Reports a command as committed or refused. By the library's documentation, only an
   * IndeterminateStateException leaves the outcome open.
   */
  private void answer(String command, Ordered<Object> result, Throwable failure) {
    if (failure == null) {
      out.answers.add(new Protocol.Answer(command, "committed", result.getCommitIndex(), null));
    } else if (failure instanceof NotLeaderException
        || failure instanceof CannotReplicateException) {
      out.answers.add(new Protocol.Answer(command, "refused", null, null));
    }
  }

  /**
   * Completes the pending write: runs the node's flush task, or else flushes the store directly.
   */
  private void persist() {
    if (hasFlushTask() && !store.hasSplitWrites()) executor.runSubmitted();
    else store.persist(out.messages);
  }

  private boolean hasFlushTask() {
    return executor.hasSubmitted() && !isShutDown();
  }

  private boolean isWriting() {
    return hasFlushTask() || store.isDirty();
  }

  private boolean isShutDown() {
    return RaftNodeStatus.isTerminal(node.getStatus());
  }

  /** Returns whether the node has terminated after a reserved disk fault. */
  private boolean hasStopped() {
    return isShutDown() && store.hasFailed() && store.faults.hasError();
  }

  /** Reports an applied entry. The operation is null for a membership change. */
  private void applied(long index, Object operation) {
    LogEntry entry = node.state().log().getLogEntry(index);
    Object applied = operation == null ? entry.getOperation() : operation;
    out.applied.add(new Protocol.Applied(index, Views.entry(entry.getTerm(), applied)));
  }

  /** Reports that the state machine has loaded a snapshot. */
  private void restored(long index) {
    out.restored = new Protocol.Position(index, node.state().log().snapshotEntry().getTerm());
  }

  @Override
  public Protocol.State state() {
    RaftState raft = node.state();
    // A fatal failure leaves the memory half updated, and only the store has a future.
    boolean hasFailed = isShutDown() && store.hasFailed();
    var stored = hasFailed ? store.buffered() : Views.stored(raft, store.lastDiscarded());
    long commit = Math.max(raft.commitIndex(), hasFailed ? stored.base().index() : 0);
    var state = new Protocol.State(stored, Views.role(raft), commit);
    state.members = hasFailed ? Views.members(stored) : Views.members(node.getEffectiveMembers());
    state.shutDown = isShutDown();
    state.inContact = state.role.equals("follower") && !node.isLeaderHeartbeatTimeoutElapsed();
    var transfer = raft.leadershipTransferState();
    state.transferee = transfer == null ? null : Endpoint.idOf(transfer.endpoint());
    long round = raft.leaderState() == null ? 0 : raft.leaderState().querySequenceNumber(true);
    state.reads = new Protocol.Reads(queries.pendingReads(), round, 0);
    state.disk = store.disk(hasFlushTask());
    if (hasFailed && !store.isBroken) state.due = List.of(OwnEvent.replaceFailedNode.listed());
    if (!isShutDown()) listOwnEvents(state);
    state.openCalls = futures.openCalls();
    store.faults.describe(state, hasStopped() && !store.isBroken);
    return state;
  }

  private void listOwnEvents(Protocol.State state) {
    if (store.willFail()) state.due = List.of(OwnEvent.storeRecovers.listed());
    state.offered = new ArrayList<>();
    if (queries.isWaiting()) state.offered.add(OwnEvent.waitTimeout.listed());
    if (timers.awaitsChunks()) state.offered.add(OwnEvent.chunkTimeout.listed());
    if (timers.awaitsChunks() && !timers.isChunkTimerLate) {
      state.offered.add(OwnEvent.chunkTimerIsLate.listed());
    }
  }

  @Override
  public String fingerprint() {
    return fingerprint.of(node, queries.fingerprint(), futures.fingerprint(), store.isDirty(),
        transport.unreachable, timers.isChunkTimerLate);
  }
}
