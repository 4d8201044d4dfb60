import io.microraft.MembershipChangeMode;
import io.microraft.model.impl.DefaultRaftModelFactory;
import io.microraft.model.message.AppendEntriesRequest;
import io.microraft.model.message.AppendEntriesSuccessResponse;
import java.util.List;

/** Shows findings in MicroRaft without raft-ref or its adapter. It prints a line for each. */
final class SafetyBugs {
  public static void main(String[] arguments) {
    System.out.println("half quorum: " + commitsOnHalfDuringAChange());
    System.out.println("own vote: " + removedServerCountsItsOwnVote());
    System.out.println("suffix: " + restoresAConflictingSuffix());
    System.out.println("learner: " + learnerRestartsAsAVoter());
    System.out.println("bound: " + truncatesBeyondTheBound());
    System.out.println("timer: " + voteKeepsTheTimer());
  }

  static String commitsOnHalfDuringAChange() {
    var group = new Group(4);
    group.connect();
    group.server(1).node.changeMembership(new Group.Id(4), MembershipChangeMode.REMOVE_MEMBER, 0);
    group.run();

    group.connect(2, 3, 4);
    group.lose(AppendEntriesRequest.class, 2);
    group.pass(20, 4);
    long index = group.write(4, "x");

    group.connect(1, 2);
    group.pass(20, 1);
    return "at " + index + ", S4 applied " + group.server(4).applied.get(index)
        + " and S2 " + group.server(2).applied.get(index);
  }

  static String removedServerCountsItsOwnVote() {
    var group = new Group(4);
    group.lose(AppendEntriesSuccessResponse.class, 1);
    group.server(1).node.changeMembership(new Group.Id(1), MembershipChangeMode.REMOVE_MEMBER, 0);
    group.run();

    group.connect(2, 3);
    group.pass(20, 2);
    group.write(2, "x");

    group.connect(1, 4);
    group.pass(5, 1);
    return view(group, 3) + ", and " + view(group, 4);
  }

  static String restoresAConflictingSuffix() {
    var group = new Group(3);
    group.connect(2, 3);
    for (int i = 0; i < 4; i++) group.server(1).node.replicate("never committed");
    group.pass(20, 2);
    group.write(2, "x");
    group.server(2).node.takeSnapshot();
    group.connect(1, 2, 3);
    group.pass(5, 2);

    group.connect();
    var server = group.server(1);
    server.restart(
        server.flushed.stream().filter(it -> it.getSnapshotEntry() != null).findFirst().get());
    var report = server.node.getReport();
    group.run();
    var log = report.join().getResult().getLog();
    return "a snapshot of term " + log.getLastSnapshotTerm() + " precedes an entry of term "
        + log.getLastLogOrSnapshotTerm();
  }

  static String learnerRestartsAsAVoter() {
    var group = new Group(3);
    group.addLearner();
    group.connect(1, 4);
    var promotion = MembershipChangeMode.ADD_OR_PROMOTE_TO_FOLLOWER;
    group.server(1).node.changeMembership(new Group.Id(4), promotion, 2);
    group.run();

    group.connect(2, 3);
    group.lose(AppendEntriesRequest.class, 3);
    group.pass(13, 2);
    group.connect(1, 2);
    group.pass(3, 2);
    long index = group.write(2, "x");
    group.connect(1, 2, 4);
    group.pass(3, 2);

    group.connect(3, 4);
    group.server(4).restart(group.server(4).store.afterTruncation);
    group.pass(5, 4);
    return "S2 committed index " + index + " in term 2, and " + view(group, 3);
  }

  static String truncatesBeyondTheBound() {
    var group = new Group(3);
    writeThousands(group);
    group.connect(1, 2);
    group.server(3).restartOnItsStore();
    writeThousands(group);
    group.server(1).node.takeSnapshot();
    group.connect(1, 2, 3);
    group.pass(5, 1);
    return group.server(3).store.truncated + " entries are truncated, and at most "
        + group.server(3).node.getConfig().getMaxPendingLogEntryCount() + " may be pending";
  }

  static String voteKeepsTheTimer() {
    var group = new Group(3);
    group.connect();
    var node = group.server(3).node;
    var models = new DefaultRaftModelFactory();
    var leader = new Group.Id(2);
    node.handle(models.createAppendEntriesRequestBuilder()
        .setGroupId("g").setSender(leader).setTerm(2).setLogEntries(List.of()).build());
    group.pass(9, 3);
    node.handle(models.createVoteRequestBuilder()
        .setGroupId("g").setSender(leader).setTerm(2).setLastLogTerm(1).setLastLogIndex(1).build());
    group.pass(4, 3);
    return "4 s after its vote for S" + node.getTerm().getVotedEndpoint().getId()
        + ", its leader is " + node.getTerm().getLeaderEndpoint();
  }

  private static void writeThousands(Group group) {
    for (int i = 1; i <= 6000; i++) {
      group.server(1).node.replicate("x");
      if (i % 1000 == 0) group.run();
    }
  }

  private static String view(Group group, int id) {
    var term = group.server(id).node.getTerm();
    return "S" + id + " follows S" + term.getLeaderEndpoint().getId() + " in term " + term.getTerm();
  }
}
