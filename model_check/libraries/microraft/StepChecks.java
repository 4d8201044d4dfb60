import io.microraft.RaftEndpoint;
import io.microraft.RaftNodeStatus;
import io.microraft.RaftRole;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.RaftState;
import io.microraft.model.message.AppendEntriesRequest;
import io.microraft.model.message.InstallSnapshotRequest;
import io.microraft.model.message.PreVoteRequest;
import io.microraft.model.message.RaftMessage;
import io.microraft.model.message.VoteRequest;
import io.microraft.report.RaftTerm;
import java.util.List;

/** Checks the promises that hold for every message and after every step of a MicroRaft node. */
final class StepChecks {
  private final RaftNodeImpl node;
  private final RaftState state;
  private RaftTerm beforeStep;

  StepChecks(RaftNodeImpl node) {
    this.node = node;
    state = node.state();
    beforeStep = node.getTerm();
  }

  void onSend(RaftEndpoint target, RaftMessage message) {
    var config = node.getConfig();
    if (message instanceof AppendEntriesRequest append && !append.getLogEntries().isEmpty()) {
      int size = append.getLogEntries().size(), limit = config.getAppendEntriesRequestBatchSize();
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
    long effective = node.getEffectiveMembers().getLogIndex(), commit = state.commitIndex();
    long committed = node.getCommittedMembers().getLogIndex();
    Promise.STATUS.checkEqual("the status", node.getStatus(),
        effective > commit ? RaftNodeStatus.UPDATING_RAFT_GROUP_MEMBER_LIST : RaftNodeStatus.ACTIVE);
    Promise.STATUS.check(effective > commit ? committed <= commit : committed == effective,
        "at commit index %s, the committed members are those of index %s", commit, committed);
    long applied = state.lastApplied();
    long due = applied - applied % node.getConfig().getCommitCountToTakeSnapshot();
    Promise.SNAPSHOT_INTERVAL.check(state.log().snapshotIndex() >= due, "none covers index %s", due);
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
