import io.microraft.RaftRole;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.report.RaftNodeReport;
import io.microraft.report.RaftNodeReport.RaftNodeReportReason;
import io.microraft.report.RaftNodeReportListener;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/**
 * The report listener of a MicroRaft node that the checker raft-ref tests.
 *
 * <p>It checks that the node publishes each change of its term, role, status, leader or members
 * within the same step, which is the handling of one event, and that a report agrees with the
 * node's internal state. A difference goes to raft-ref as a broken {@link Promise}, a guarantee of
 * MicroRaft's documentation.
 */
final class Reports extends Component implements RaftNodeReportListener {
  /** The last report of the current step, or null. */
  private RaftNodeReport published;
  private List<Object> beforeStep = List.of();

  @Override
  public void accept(RaftNodeReport report) {
    checkRunning("RaftNodeReportListener.accept");
    published = report;
  }

  boolean hasPublished(RaftNodeReportReason reason) {
    return published != null && published.getReason() == reason;
  }

  /** Checks that the step has published its changes. */
  void afterStep(RaftNodeImpl node) {
    List<Object> now = summary(node);
    if (published != null || !now.equals(beforeStep)) {
      Promise.LISTENER.checkEqual("the published [term, role, status, leader, members' index]",
          published == null ? beforeStep : summary(published), now);
    }
    beforeStep = now;
    published = null;
  }

  /** Checks the periodic report, which is due, and the one that the node gives on request. */
  void checkCurrent(RaftNodeImpl node, Machine machine) {
    check(published, RaftNodeReportReason.PERIODIC, node, machine);
    var future = node.getReport();
    var requested = Futures.hasSucceeded(future) ? future.join().getResult() : null;
    check(requested, RaftNodeReportReason.API_CALL, node, machine);
  }

  private static void check(
      RaftNodeReport report, RaftNodeReportReason reason, RaftNodeImpl node, Machine machine) {
    Promise.REPORT.check(report != null, "there is no report for %s", reason);
    if (report == null) return;
    var state = node.state();
    var log = report.getLog();
    equal("the reason", report.getReason(), reason);
    equal("the group", report.getGroupId(), node.getGroupId());
    equal("the endpoint", report.getEndpoint(), node.getLocalEndpoint());
    equal("[term, role, status, leader, members' index]", summary(report), summary(node));
    equal("the initial members' index", report.getInitialMembers().getLogIndex(), 0L);
    equal("the committed members' index",
        report.getCommittedMembers().getLogIndex(), node.getCommittedMembers().getLogIndex());
    equal("the majority",
        report.getEffectiveMembers().getMajorityQuorumSize(), state.votingMemberCount() / 2 + 1);
    equal("the commit index", log.getCommitIndex(), state.commitIndex());
    equal("the last index", log.getLastLogOrSnapshotIndex(), state.log().lastLogOrSnapshotIndex());
    equal("the last term", log.getLastLogOrSnapshotTerm(), state.log().lastLogOrSnapshotTerm());
    equal("the snapshot's index", log.getLastSnapshotIndex(), state.log().snapshotIndex());
    equal("the snapshot's term", log.getLastSnapshotTerm(), state.log().snapshotEntry().getTerm());
    Promise.REPORT.check(machine.hasCounts(log.getTakeSnapshotCount(), log.getInstallSnapshotCount()),
        "the numbers of taken and installed snapshots differ from the state machine's");

    boolean leads = state.role() == RaftRole.LEADER;
    var followers = leads ? state.remoteMembers() : Set.of();
    equal("the set of servers with a match index", log.getFollowerMatchIndices().keySet(), followers);
    equal("the set of servers with a timestamp", report.getHeartbeatTimestamps().keySet(), followers);
    equal("the presence of a quorum's timestamp",
        report.getQuorumHeartbeatTimestamp().isPresent(), leads);
    if (state.leader() != null) {
      equal("the presence of a leader's timestamp",
          report.getLeaderHeartbeatTimestamp().isPresent(), !leads);
    }
    if (!leads) return;
    state.leaderState().getFollowerStates().forEach((server, follower) ->
        equal("a match index", log.getFollowerMatchIndices().get(server), follower.matchIndex()));
  }

  private static void equal(String what, Object actual, Object expected) {
    Promise.REPORT.checkEqual(what, actual, expected);
  }

  private static List<Object> summary(RaftNodeImpl node) {
    return Arrays.asList(node.getTerm().getTerm(), node.state().role(), node.getStatus(),
        node.getTerm().getLeaderEndpoint(), node.getEffectiveMembers().getLogIndex());
  }

  private static List<Object> summary(RaftNodeReport report) {
    return Arrays.asList(report.getTerm().getTerm(), report.getRole(), report.getStatus(),
        report.getTerm().getLeaderEndpoint(), report.getEffectiveMembers().getLogIndex());
  }
}
