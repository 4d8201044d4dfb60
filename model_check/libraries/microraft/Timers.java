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

/** Turns the protocol's timeouts into the passing of time and MicroRaft's scheduled tasks. */
final class Timers {
  private static final long BACKOFF_ROUNDS_PER_SECOND = 4;

  private final RaftNodeImpl node;
  private final RaftState state;
  private final SteppedExecutor executor;
  private final ManualClock clock;
  private final long periodSeconds, timeoutSeconds;
  private boolean leads;
  private int transferRetries;

  Timers(RaftNodeImpl node, SteppedExecutor executor, ManualClock clock) {
    this.node = node;
    this.executor = executor;
    this.clock = clock;
    state = node.state();
    periodSeconds = node.getConfig().getLeaderHeartbeatPeriodSecs();
    timeoutSeconds = node.getConfig().getLeaderHeartbeatTimeoutSecs();
  }

  void contactLost() {
    if (!leads) clock.advance(1000 * timeoutSeconds);
  }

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
    for (int round = 0; round < periodSeconds * BACKOFF_ROUNDS_PER_SECOND; round++) {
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

  /** Half a timeout passes, so only the answers since the previous check are recent enough. */
  void quorumCheck() {
    if (!leads) return;
    passHalfTimeout();
    executor.fire(HeartbeatTask.class);
  }

  void afterEvent() {
    boolean led = leads;
    leads = state.role() == RaftRole.LEADER;
    // An election counts as an answer of all followers, which must be too old at the first check.
    if (leads && !led) passHalfTimeout();
    if (led && !leads) executor.fire(TransferLeadershipTask.class); // it finds nothing to do
    if (state.leadershipTransferState() == null) transferRetries = 0;
  }

  /** A transfer ends when it has used up its attempts. */
  void transferTimeout() {
    for (long waited = 0; waited < timeoutSeconds; waited += periodSeconds) {
      executor.fire(TransferLeadershipTask.class);
    }
  }

  /** When a leader offers its snapshot again, the follower's requests for chunks have timed out. */
  void beforeDelivery(RaftMessage message) {
    if (message instanceof InstallSnapshotRequest offer
        && offer.getSnapshotChunk() == null && offer.getTerm() == state.term()) {
      executor.fire(InstallSnapshotRequestHandler.class);
    }
  }

  private void passHalfTimeout() {
    clock.advance(1000 * timeoutSeconds / 2);
  }
}
