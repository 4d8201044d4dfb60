import io.microraft.RaftRole;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.handler.InstallSnapshotRequestHandler;
import io.microraft.impl.state.RaftState;
import io.microraft.impl.task.HeartbeatTask;
import io.microraft.impl.task.LeaderBackoffResetTask;
import io.microraft.impl.task.LeaderElectionTimeoutTask;
import io.microraft.impl.task.PreVoteTimeoutTask;
import io.microraft.impl.task.TransferLeadershipTask;
import io.microraft.model.message.InstallSnapshotRequest;
import io.microraft.model.message.RaftMessage;
import java.lang.reflect.Field;
import java.util.stream.Stream;

/**
 * Fires timeouts for the adapter, the program through which the checker raft-ref drives MicroRaft
 * one event at a time. raft-ref decides which timeout occurs. This class advances the node's
 * simulated clock accordingly, and runs the scheduled tasks that would be due.
 */
final class Timers {
  /** How often MicroRaft runs the task that counts down a leader's backoff for its followers. */
  private static final long BACKOFF_ROUNDS_PER_SECOND = 4;
  /** Null in a fork that has renamed it. */
  private static final Field LAST_HEARTBEAT = Stream.of(Fields.of(RaftNodeImpl.class))
      .filter(field -> field.getName().equals("lastLeaderHeartbeatTimestamp"))
      .findAny().orElse(null);

  private final RaftNodeImpl node;
  private final RaftState state;
  private final SteppedExecutor executor;
  private final ManualClock clock;
  private final Ticks ticks;
  private final long periodSeconds, timeoutSeconds;
  boolean isChunkTimerLate;
  private boolean leads;
  private int transferRetries;

  Timers(RaftNodeImpl node, SteppedExecutor executor, ManualClock clock, Ticks ticks) {
    this.ticks = ticks;
    this.node = node;
    this.executor = executor;
    this.clock = clock;
    state = node.state();
    periodSeconds = node.getConfig().getLeaderHeartbeatPeriodSecs();
    timeoutSeconds = node.getConfig().getLeaderHeartbeatTimeoutSecs();
  }

  /** Lets a tenth of the heartbeat timeout pass for all tasks. */
  void tick(long argument) {
    ticks.begin(argument);
    long round = 1000 / BACKOFF_ROUNDS_PER_SECOND;
    for (long left = 1000 * timeoutSeconds / Ticks.PER_TIMEOUT; left > 0; left -= round) {
      clock.advance(Math.min(left, round));
      executor.pass(Math.min(left, round));
    }
  }

  /**
   * Runs a delivery, and tells in the words of the protocol whether it has renewed the leader's
   * last heartbeat. That is made a millisecond older meanwhile, since the clock stands still.
   */
  String effectOnElectionTimer(Runnable delivery) {
    if (LAST_HEARTBEAT == null) {
      delivery.run();
      return "unknown";
    }
    long before = (Long) Fields.read(LAST_HEARTBEAT, node);
    long older = Math.min(before, clock.millis() - 1);
    Fields.write(LAST_HEARTBEAT, node, older);
    delivery.run();
    long after = (Long) Fields.read(LAST_HEARTBEAT, node);
    if (after == older) Fields.write(LAST_HEARTBEAT, node, before);
    if (after > older) return "reset";
    // Without a leader, no timer runs: the node asks for pre-votes in each heartbeat period.
    return state.leader() == null ? "unknown" : "kept";
  }

  /** Lets the leader's last heartbeat expire at a non-leader, without starting an election. */
  void contactLost() {
    if (!leads) clock.advance(1000 * timeoutSeconds);
  }

  /** Makes a non-leader start an election, by the timer of its current role. */
  void electionTimeout() {
    if (leads) return;
    contactLost();
    if (state.role() == RaftRole.CANDIDATE) executor.fire(LeaderElectionTimeoutTask.class);
    else if (state.preCandidateState() != null) executor.fire(PreVoteTimeoutTask.class);
    else executor.fire(HeartbeatTask.class);
  }

  /** Runs the tasks of one heartbeat period, in which every backoff ends. */
  void heartbeatTimeout() {
    // HeartbeatTask's check comes first, or one step would both send as leader and step down.
    if (!leads || node.demoteToFollowerIfQuorumHeartbeatTimeoutElapsed()) return;
    long longestBackoff = Math.max(periodSeconds, 2);
    for (int round = 0; round < longestBackoff * BACKOFF_ROUNDS_PER_SECOND; round++) {
      executor.fire(LeaderBackoffResetTask.class);
    }
    executor.fire(HeartbeatTask.class);
    // The last retry abandons the transfer, and so belongs to transferTimeout.
    boolean isLast = (transferRetries + 2) * periodSeconds >= timeoutSeconds;
    if (state.leadershipTransferState() != null && !isLast) {
      transferRetries++;
      executor.fire(TransferLeadershipTask.class);
    }
  }

  /**
   * Makes a leader check that a majority still answers. Half a timeout passes, so only the answers
   * since the previous check are recent enough. A client's call may come just before the check.
   */
  void quorumCheck(Runnable call) {
    if (!leads) return;
    passHalfTimeout();
    call.run();
    if (state.role() == RaftRole.LEADER) executor.fire(HeartbeatTask.class);
  }

  /** Fires the timers of earlier roles, and the periodic one if it has no reason to campaign. */
  void fireIdle() {
    boolean isCandidate = state.role() == RaftRole.CANDIDATE;
    if (!isCandidate) executor.fire(LeaderElectionTimeoutTask.class);
    if (isCandidate || state.leader() != null) executor.fire(PreVoteTimeoutTask.class);
    if (leads) return;
    executor.fire(LeaderBackoffResetTask.class);
    boolean hasLeader = !node.isLeaderHeartbeatTimeoutElapsed()
        && node.getCommittedMembers().isKnownMember(state.leader());
    if (hasLeader || isCandidate || state.preCandidateState() != null) {
      executor.fire(HeartbeatTask.class);
    }
  }

  boolean awaitsChunks() {
    return executor.isScheduled(InstallSnapshotRequestHandler.class);
  }

  void chunkTimeout() {
    executor.fire(InstallSnapshotRequestHandler.class);
  }

  /** Adjusts the timers if the last event has begun or ended a leadership or a transfer. */
  void afterEvent() {
    boolean led = leads;
    leads = state.role() == RaftRole.LEADER;
    if (ticks.haveBegun()) return;
    // An election counts as an answer of all followers, which must be too old at the first check.
    if (leads && !led) passHalfTimeout();
    if (led && !leads) executor.fire(TransferLeadershipTask.class); // it finds nothing to do
    if (state.leadershipTransferState() == null) transferRetries = 0;
  }

  /** Ends a leadership transfer by running all its remaining attempts. */
  void transferTimeout() {
    for (long waited = 0; waited < timeoutSeconds; waited += periodSeconds) {
      executor.fire(TransferLeadershipTask.class);
    }
  }

  /** Lets a follower's requests for chunks time out when its leader offers a snapshot again. */
  void beforeDelivery(RaftMessage message) {
    if (message instanceof InstallSnapshotRequest offer && !ticks.haveBegun()
        && offer.getSnapshotChunk() == null && offer.getTerm() == state.term()) {
      if (!isChunkTimerLate) chunkTimeout();
      isChunkTimerLate = false;
    }
  }

  private void passHalfTimeout() {
    clock.advance(1000 * timeoutSeconds / 2);
  }
}
