import io.microraft.MembershipChangeMode;
import io.microraft.Ordered;
import io.microraft.QueryPolicy;
import io.microraft.RaftNode;
import io.microraft.RaftNodeStatus;
import io.microraft.exception.CannotReplicateException;
import io.microraft.exception.NotLeaderException;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.RaftState;
import io.microraft.model.log.LogEntry;
import io.microraft.model.message.RaftMessage;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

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
      return adapter;
    });
  }

  private final Endpoint self;
  private final Settings settings;
  private final Store store = new Store();
  private final Set<Long> pendingReads = new LinkedHashSet<>();
  private SteppedExecutor executor;
  private Timers timers;
  private Fingerprint fingerprint;
  private RaftNodeImpl node;
  /**
   * The outputs of the current event. Messages before the first event, the node's first pre-votes,
   * are lost.
   */
  private Protocol.Outputs out = new Protocol.Outputs();

  private Adapter(int id, Settings settings, Protocol.Position snapshot) {
    self = new Endpoint(id);
    this.settings = settings;
    if (snapshot.term() > 0) OldCluster.fill(store, self, settings.voters, snapshot);
    TaskFailures.rethrowAfter(this::start);
  }

  @Override
  public void handle(Protocol.Event event, Protocol.Outputs out) {
    this.out = out;
    TaskFailures.rethrowAfter(() -> {
      if (event.type.equals("restart")) start();
      else if (event.type.equals("persist")) persist();
      else if (!isShutDown()) dispatch(event);
      timers.afterEvent();
      while (!settings.slowDisk && isWriting()) persist();
    });
  }

  /** Starts a new node from the durable content of the store, as after a crash. */
  private void start() {
    pendingReads.clear();
    executor = new SteppedExecutor();
    var clock = new ManualClock();
    var builder = RaftNode.newBuilder().setGroupId("g").setConfig(settings.config(self.id()))
        .setExecutor(executor).setClock(clock).setRandom(new Random(0)).setStore(store)
        .setTransport(new Messages(settings.membership, message -> out.messages.add(message)))
        .setStateMachine(new Machine(this::applied, this::restored));
    store.recover().ifPresentOrElse(builder::setRestoredState,
        () -> builder.setLocalEndpoint(self).setInitialGroupMembers(settings.voters));
    node = (RaftNodeImpl) builder.build();
    timers = new Timers(node, executor, clock);
    fingerprint = new Fingerprint(node);
    node.start();
    timers.afterEvent();
    out.restored = null; // only a leader's snapshot is reported
  }

  private void dispatch(Protocol.Event event) {
    switch (event.type) {
      case "deliver" -> deliver(Codec.decode(event.payload));
      case "propose" -> propose(event.command);
      case "read" -> read(event.read);
      case "change" -> change(event.members);
      case "compact" -> node.takeSnapshot();
      case "transfer" -> node.transferLeadership(new Endpoint(event.target));
      case "election_timeout" -> timers.electionTimeout();
      case "heartbeat_timeout" -> timers.heartbeatTimeout();
      case "contact_lost" -> timers.contactLost();
      case "quorum_check" -> timers.quorumCheck();
      case "transfer_timeout" -> abandonTransfer();
      default -> throw new Protocol.Failure(
          Protocol.Failure.NOT_SUPPORTED, "no request " + event.type);
    }
  }

  private void deliver(RaftMessage message) {
    timers.beforeDelivery(message);
    node.handle(message);
  }

  /**
   * Lets a leadership transfer time out. That uses up its remaining attempts, whose TimeoutNow
   * messages are dropped, since they would appear to be sent after the timeout.
   */
  private void abandonTransfer() {
    timers.transferTimeout();
    out.messages.removeIf(message -> message.kind().equals("raft.TimeoutNow"));
  }

  /** Submits a client's command, and reports the leader that an immediate refusal names. */
  private void propose(String command) {
    var future = node.replicate(command);
    future.whenComplete((result, failure) -> answer(command, result, failure));
    Throwable refusal = future.handle((result, failure) -> failure).getNow(null);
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

  /** Begins a linearizable read, which raft-ref knows by its number. */
  private void read(long number) {
    pendingReads.add(number);
    node.<Long>query(Machine.QUERY, QueryPolicy.LINEARIZABLE, Optional.empty(), Optional.empty())
        .whenComplete((answer, failure) -> {
          pendingReads.remove(number);
          if (failure != null) return;
          out.readReady.add(new Protocol.AnsweredRead(number, answer.getResult()));
        });
  }

  /**
   * Proposes a configuration that differs from the current one in one server. The API cannot
   * express a change of several servers, or the demotion of a voter.
   */
  private void change(Protocol.Members wanted) {
    Protocol.Members current = Views.members(node.getEffectiveMembers());
    var changed =
        settings.nodes.stream().filter(id -> mode(id, wanted) != mode(id, current)).toList();
    if (changed.size() != 1 || !wanted.outgoing().isEmpty()) return;
    int id = changed.get(0);
    long expectedIndex = node.getCommittedMembers().getLogIndex();
    node.changeMembership(new Endpoint(id), mode(id, wanted), expectedIndex);
  }

  /** Returns the change that makes a server what it is in members: a voter, a learner or absent. */
  private static MembershipChangeMode mode(int id, Protocol.Members members) {
    if (members.voters().contains(id)) return MembershipChangeMode.ADD_OR_PROMOTE_TO_FOLLOWER;
    if (members.learners().contains(id)) return MembershipChangeMode.ADD_LEARNER;
    return MembershipChangeMode.REMOVE_MEMBER;
  }

  /**
   * Completes the pending write: runs the node's flush task, or else flushes the store directly.
   */
  private void persist() {
    if (hasFlushTask()) executor.runSubmitted();
    else store.flush();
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
    var stored = Views.stored(raft, store.lastDiscarded());
    var state = new Protocol.State(stored, Views.role(raft), raft.commitIndex());
    state.members = Views.members(node.getEffectiveMembers());
    state.shutDown = isShutDown();
    state.inContact = state.role.equals("follower") && !node.isLeaderHeartbeatTimeoutElapsed();
    var transfer = raft.leadershipTransferState();
    state.transferee = transfer == null ? null : Endpoint.idOf(transfer.endpoint());
    long round = raft.leaderState() == null ? 0 : raft.leaderState().querySequenceNumber(true);
    state.reads = new Protocol.Reads(List.copyOf(pendingReads), round, 0);
    state.disk = new Protocol.Disk(store.durable(),
        isWriting() ? List.of(new Protocol.Write(store.buffered(), List.of())) : List.of());
    return state;
  }

  @Override
  public String fingerprint() {
    return fingerprint.with(pendingReads, store.isDirty());
  }
}
