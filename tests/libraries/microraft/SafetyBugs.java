import io.microraft.MembershipChangeMode;
import io.microraft.model.message.AppendEntriesRequest;
import io.microraft.model.message.AppendEntriesSuccessResponse;

/** Shows MicroRaft's safety bugs without raft-ref or its adapter. It prints a line for each. */
final class SafetyBugs {
  public static void main(String[] arguments) {
    System.out.println("half quorum: " + commitsOnHalfDuringAChange());
    System.out.println("own vote: " + removedServerCountsItsOwnVote());
    System.out.println("suffix: " + restoresAConflictingSuffix());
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

  private static String view(Group group, int id) {
    var term = group.server(id).node.getTerm();
    return "S" + id + " follows S" + term.getLeaderEndpoint().getId() + " in term " + term.getTerm();
  }
}
