import io.microraft.RaftEndpoint;
import io.microraft.RaftNodeStatus;
import io.microraft.RaftRole;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.FollowerState;
import io.microraft.impl.state.RaftState;
import io.microraft.model.message.AppendEntriesRequest;
import io.microraft.model.message.AppendEntriesSuccessResponse;
import io.microraft.model.message.InstallSnapshotRequest;
import io.microraft.model.message.PreVoteRequest;
import io.microraft.model.message.RaftMessage;
import io.microraft.model.message.VoteRequest;
import io.microraft.model.message.VoteResponse;
import io.microraft.report.RaftTerm;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks a MicroRaft node against those guarantees of its documentation ({@link Promise}) that hold
 * at all times, such as the size of a batch or the leader that it names.
 *
 * <p>The checker raft-ref sends the node one event at a time, and handling it is a step.
 * {@link Adapter} calls this class around each delivery, for each message sent, and after each
 * step. raft-ref reports each breach.
 */
final class StepChecks {
  private final RaftNodeImpl node;
  private final RaftState state;
  private RaftTerm beforeStep;
  /** Whether the current delivery has had a positive answer. */
  private boolean hasAgreed;
  /** A leader's match indexes after the previous step. */
  private Map<FollowerState, Long> matchIndexes = Map.of();

  StepChecks(RaftNodeImpl node) {
    this.node = node;
    state = node.state();
    beforeStep = node.getTerm();
  }

  void aroundDelivery(RaftMessage message, Runnable delivery) {
    boolean mustAccept = message instanceof AppendEntriesRequest append && fitsLog(append);
    boolean mustGrant = message instanceof VoteRequest request && isEligible(request);
    hasAgreed = false;
    delivery.run();
    if (hasAgreed || RaftNodeStatus.isTerminal(node.getStatus())) return;
    Promise.ACCEPTS_APPENDS.check(!mustAccept, "it does not accept that of %s", message.getSender());
    Promise.GRANTS_VOTES.check(!mustGrant, "it does not vote for %s", message.getSender());
  }

  private boolean fitsLog(AppendEntriesRequest append) {
    long index = append.getPreviousLogIndex();
    var log = state.log();
    // A node may refuse to compare an entry that its snapshot has replaced.
    if (append.getTerm() < state.term() || index < log.snapshotIndex()) return false;
    var previous = index == log.snapshotIndex() ? log.snapshotEntry() : log.getLogEntry(index);
    return previous != null && previous.getTerm() == append.getPreviousLogTerm();
  }

  private boolean isEligible(VoteRequest request) {
    var last = state.log().lastLogOrSnapshotEntry();
    boolean isUpToDate = request.getLastLogTerm() == last.getTerm()
        ? request.getLastLogIndex() >= last.getIndex() : request.getLastLogTerm() > last.getTerm();
    boolean hasLeader = state.role() == RaftRole.LEADER || !node.isLeaderHeartbeatTimeoutElapsed();
    return isUpToDate && request.getTerm() > state.term() && !(hasLeader && request.isSticky());
  }

  void onSend(RaftEndpoint target, RaftMessage message) {
    hasAgreed |= message instanceof AppendEntriesSuccessResponse
        || message instanceof VoteResponse vote && vote.isGranted();
    var config = node.getConfig();
    if (message instanceof AppendEntriesRequest append && !append.getLogEntries().isEmpty()) {
      int size = append.getLogEntries().size();
      int limit = config.getAppendEntriesRequestBatchSize();
      // Exactly one entry too many has a promise of its own, so that it hides no larger excess.
      Promise promise = size > limit + 1 ? Promise.BATCH_SPLIT : Promise.BATCH_SIZE;
      promise.check(size <= limit, "it has %s entries, the limit is %s", size, limit);
      var leader = state.leaderState();
      var follower = leader == null ? null : leader.getFollowerStateOrNull(target);
      Promise.BACKOFF.check(follower == null || follower.isRequestBackoffSet(),
          "server %s is sent entries without a backoff", target);
    } else if (message instanceof InstallSnapshotRequest offer) {
      var sources = offer.getSnapshottedMembers();
      Promise.SNAPSHOT_SOURCES.check(config.isTransferSnapshotsFromFollowersEnabled()
          || List.of(offer.getSender()).containsAll(sources), "the sources are %s", sources);
    } else if (message instanceof VoteRequest || message instanceof PreVoteRequest) {
      Promise.LEARNERS_ARE_PASSIVE.check(state.role() != RaftRole.LEARNER,
          "it asks for a %s", message instanceof VoteRequest ? "vote" : "pre-vote");
      Promise.LEARNERS_ARE_NOT_ASKED.check(state.isVotingMember(target), "it asks %s", target);
    }
  }

  /** Checks a running node. The message is null if the step received none. */
  void afterStep(RaftMessage received) {
    checkLeader(received);
    checkFollowers();
    long effective = node.getEffectiveMembers().getLogIndex();
    long commit = state.commitIndex();
    long committed = node.getCommittedMembers().getLogIndex();
    Promise.STATUS.checkEqual("the status", node.getStatus(),
        effective > commit ? RaftNodeStatus.UPDATING_RAFT_GROUP_MEMBER_LIST : RaftNodeStatus.ACTIVE);
    Promise.STATUS.check(effective > commit ? committed <= commit : committed == effective,
        "at commit index %s, the committed members are those of index %s", commit, committed);
    long applied = state.lastApplied();
    long due = applied - applied % node.getConfig().getCommitCountToTakeSnapshot();
    Promise.SNAPSHOT_INTERVAL.check(state.log().snapshotIndex() >= due, "none covers index %s", due);
  }

  private void checkFollowers() {
    if (state.leaderState() == null) return;
    var before = matchIndexes;
    matchIndexes = new HashMap<>();
    state.leaderState().getFollowerStates().forEach((server, follower) -> {
      long match = follower.matchIndex(), next = follower.nextIndex();
      Promise.FOLLOWER_INDEXES.check(before.getOrDefault(follower, 0L) <= match && match < next
              && next <= state.log().lastLogOrSnapshotIndex() + 1,
          "server %s has the match index %s and the next index %s", server, match, next);
      matchIndexes.put(follower, match);
    });
  }

  private void checkLeader(RaftMessage received) {
    RaftTerm term = node.getTerm();
    RaftEndpoint named = term.getLeaderEndpoint();
    boolean isFromLeader = received instanceof AppendEntriesRequest
        || received instanceof InstallSnapshotRequest offer && offer.isSenderLeader();
    if (state.role() == RaftRole.LEADER) {
      Promise.NAMED_LEADER.checkEqual("the named leader", named, state.localEndpoint());
    } else if (isFromLeader && received.getTerm() == term.getTerm()) {
      Promise.NAMED_LEADER.checkEqual("the named leader", named, received.getSender());
    } else if (named != null) {
      boolean isKnown =
          named.equals(beforeStep.getLeaderEndpoint()) && term.getTerm() == beforeStep.getTerm();
      Promise.NAMED_LEADER.check(isKnown && !named.equals(state.localEndpoint()),
          "a non-leader names %s without a heartbeat from it in term %s", named, term.getTerm());
    }
    beforeStep = term;
  }
}
