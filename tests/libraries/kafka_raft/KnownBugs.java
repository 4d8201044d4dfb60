import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.raft.ControlRecord;
import org.apache.kafka.server.common.OffsetAndEpoch;

/** Shows each known bug of KRaft without raft-ref, and prints what happens. Takes a directory. */
final class KnownBugs {
  private interface Scenario {
    String run(Quorum quorum) throws IOException;
  }

  private static Path directory;

  public static void main(String[] arguments) throws IOException {
    directory = Path.of(arguments[0]);
    show("restarts-as-a-candidate", 3, 3, KnownBugs::twoLeaders);
    show("restarted-candidate-crashes", 3, 3, KnownBugs::invalidVoteRequest);
    show("removed-candidate-cannot-restart", 3, 3, KnownBugs::removedCandidate);
    show("misses-voters-after-a-truncation", 3, 3, KnownBugs::missedRemoval);
    show("keeps-voters-after-a-snapshot", 3, 3, KnownBugs::keptRemoval);
    show("writes-old-voters-to-a-snapshot", 3, 3, KnownBugs::wrongSnapshot);
    show("snapshot-forgets-the-voters", 3, 3, KnownBugs::noVoters);
    show("stalls-after-a-leader-removes-itself", 2, 2, KnownBugs::noCandidate);
    show("observer-refuses-pre-votes-for-ever", 3, 4, KnownBugs::noLeader);
    show("crashes-without-the-leaders-address", 1, 2, KnownBugs::restartedObserver);
    show("crashes-on-an-unknown-leader", 3, 3, KnownBugs::unknownLeader);
    show("crashes-on-a-removed-voters-answer", 3, 3, KnownBugs::lateAnswer);
    show("removed-leader-stays-after-a-timeout", 3, 3, KnownBugs::slowRemoval);
    show("removed-leader-skips-the-quorum-check", 2, 2, KnownBugs::isolatedLeader);
    show("cannot-encode-a-snapshot-error", 1, 2, KnownBugs::refusedSnapshot);
    show("accepts-a-change-behind-a-change", 4, 4, KnownBugs::twoChanges);
    show("observer-retries-a-dead-leader", 3, 4, KnownBugs::lostObserver);
    show("commits-before-the-flush", 1, 1, KnownBugs::failedFlush);
    show("observer-never-sleeps", 1, 2, KnownBugs::busyObserver);
    show("second-shutdown-drops-the-first", 1, 1, KnownBugs::twoShutdowns);
    show("differs-from-its-documentation", 1, 1, KnownBugs::details);
  }

  private static void show(String name, int voters, int size, Scenario scenario)
      throws IOException {
    var quorum = new Quorum(directory, voters, size);
    try {
      System.out.println(name + ": " + scenario.run(quorum));
    } catch (RuntimeException thrown) {
      System.out.println(name + ": " + thrown);
    }
  }

  /** S2 stands in epoch 1, loses, and follows S1. S3 does not yet know who won. */
  private static void loseElection(Quorum q) {
    q.at(2).pass(2000);
    q.deliver(2, 3);
    q.deliver(3, 2);
    q.at(1).pass(2000);
    for (int round = 0; round < 2; round++) {
      q.deliver(1, 3);
      q.deliver(3, 1);
    }
    q.settle(1, 2);
  }

  private static String invalidVoteRequest(Quorum q) throws IOException {
    loseElection(q);
    q.restart(2);
    q.deliver(2, 3);
    q.deliver(3, 2);
    return role(q, 2);
  }

  private static String removedCandidate(Quorum q) throws IOException {
    loseElection(q);
    q.settle(1, 2, 3);
    q.at(1).remove(2);
    q.settle(1, 2, 3);
    q.restart(2);
    return role(q, 2);
  }

  private static String twoLeaders(Quorum q) throws IOException {
    loseElection(q);
    q.settle(1, 2, 3);
    q.at(1).remove(3);
    q.settle(1, 2);
    q.at(1).remove(1);
    q.deliver(1, 2);
    long offset = q.at(2).client.logEndOffset();
    q.at(1).write("a");
    q.restart(2);
    return role(q, 1) + " with " + q.at(1).recordAt(offset)
        + ", " + role(q, 2) + " with " + q.at(2).recordAt(offset);
  }

  /** S1 appends two records that nobody gets, and S2 replaces it as the leader. */
  private static void strandRecords(Quorum q) throws IOException {
    q.elect(1, 2, 3);
    q.at(1).write("a", "b");
    q.restart(3);
    q.elect(2, 3);
  }

  private static String missedRemoval(Quorum q) throws IOException {
    strandRecords(q);
    q.at(2).remove(3);
    q.settle(1, 2);
    q.at(2).remove(1);
    q.restart(3);
    q.elect(1, 3);
    q.at(1).write("x");
    q.at(2).write("y");
    q.settle(1, 3);
    return lastCommit(q, 1) + ", " + lastCommit(q, 2);
  }

  private static String twoChanges(Quorum q) throws IOException {
    q.settings = Map.of("controller.quorum.fetch.max.bytes", 1);
    q.restart(2);
    q.elect(1, 2, 3, 4);
    q.at(1).client.prepareAppend(1, List.of("a"));
    q.at(1).remove(4);
    q.at(1).pass(2000);
    q.at(1).remove(3);
    q.at(1).write("x");
    while (q.at(2).voters().size() == 4) {
      q.deliver(2, 1);
      q.deliver(1, 2);
    }
    q.settle(1, 4);
    q.restart(3);
    q.elect(2, 3);
    q.at(2).write("y");
    q.settle(2, 3);
    return lastCommit(q, 1) + ", " + lastCommit(q, 2);
  }

  /** S1 dies. The observer S4 polls slowly for a minute, and then quickly. */
  private static String lostObserver(Quorum q) throws IOException {
    q.bootstrapServer = 2;
    q.restart(4);
    q.elect(1, 2, 3, 4);
    q.restart(3);
    q.elect(2, 3);
    q.at(4).pollMs = 25;
    q.kill(1);
    for (int turn = 0; turn < 100; turn++) {
      q.at(4).pass(600);
      q.settle(2, 3, 4);
    }
    String slow = role(q, 4);
    q.at(4).pollMs = 0;
    q.at(4).poll();
    q.settle(2, 3, 4);
    return "with slow polls " + slow + ", with fast ones " + role(q, 4);
  }

  /** Counts how often the thread waits. The clock stands still, and no message arrives. */
  private static String busyObserver(Quorum q) {
    q.settle(1, 2);
    q.at(2).pass(2000);
    var threads = ManagementFactory.getThreadMXBean();
    long thread = Thread.currentThread().getId();
    long before = threads.getThreadInfo(thread).getWaitedCount();
    for (int poll = 0; poll < 5; poll++) q.at(2).client.poll();
    return "5 idle polls wait " + (threads.getThreadInfo(thread).getWaitedCount() - before) + " times";
  }

  private static String twoShutdowns(Quorum q) {
    var client = q.at(1).client;
    var first = client.shutdown(5000).toCompletableFuture();
    var second = client.shutdown(5000).toCompletableFuture();
    while (client.isRunning()) client.poll();
    client.close();
    return "the futures are done: " + first.isDone() + ", " + second.isDone();
  }

  private static String details(Quorum q) {
    String time = "last fetch at " + q.at(1).describe().currentVoters().get(0).lastFetchTimestamp();
    try {
      return time + ", offset " + q.at(1).client.prepareAppend(2, List.of("a"));
    } catch (RuntimeException thrown) {
      return time + ", " + thrown.getClass().getSimpleName();
    }
  }

  private static String lastCommit(Quorum q, int id) {
    long offset = q.at(id).client.highWatermark().orElse(1) - 1;
    return "S" + id + " commits " + q.at(id).recordAt(offset) + " at " + offset;
  }

  private static String wrongSnapshot(Quorum q) throws IOException {
    strandRecords(q);
    q.deliver(2, 1);
    q.deliver(1, 2);
    q.at(2).remove(1);
    q.settle(2, 3);
    var end = new OffsetAndEpoch(q.at(2).client.logEndOffset(), 2);
    q.at(2).remove(3);
    q.settle(1, 2);
    return "S1 writes " + votersInSnapshot(q.at(1), end)
        + ", S2 writes " + votersInSnapshot(q.at(2), end);
  }

  private static String keptRemoval(Quorum q) throws IOException {
    q.elect(1, 2, 3);
    q.at(1).remove(3);
    q.restart(3);
    q.elect(2, 3);
    compact(q.at(2));
    q.settle(1, 2, 3);
    return voters(q, 1) + ", " + voters(q, 2);
  }

  private static String noVoters(Quorum q) throws IOException {
    q.elect(1, 2, 3);
    q.at(1).remove(3);
    compact(q.at(1));
    q.restart(3);
    q.elect(2, 3);
    q.settle(1, 2, 3);
    waitForLeader(q, 1, 3);
    return "S1 has the voters " + q.at(1).voters() + ", " + role(q, 1) + ", " + role(q, 3);
  }

  private static String noCandidate(Quorum q) throws IOException {
    q.elect(1, 2);
    q.at(1).remove(1);
    q.restart(1);
    waitForLeader(q, 1, 2);
    return role(q, 1) + ", " + role(q, 2);
  }

  private static String noLeader(Quorum q) {
    q.elect(1, 2, 3, 4);
    q.at(1).add(4);
    q.deliver(1, 4);
    q.deliver(4, 1);
    q.deliver(1, 2);
    q.deliver(1, 3);
    waitForLeader(q, 2, 3, 4);
    return role(q, 2) + ", " + role(q, 3) + ", " + role(q, 4);
  }

  private static String restartedObserver(Quorum q) throws IOException {
    q.deliver(2, 1);
    q.deliver(1, 2);
    q.restart(2);
    q.settle(1, 2);
    return role(q, 2);
  }

  private static String unknownLeader(Quorum q) throws IOException {
    q.elect(1, 2, 3);
    q.at(1).remove(2);
    q.restart(3);
    q.elect(2, 3);
    q.restart(2);
    q.deliver(2, 1);
    return role(q, 1);
  }

  private static String lateAnswer(Quorum q) {
    q.elect(1, 2);
    q.at(1).remove(3);
    q.settle(1, 3);
    return role(q, 1);
  }

  private static String slowRemoval(Quorum q) {
    q.elect(1, 2, 3);
    q.at(1).remove(1);
    q.at(1).pass(2000);
    q.settle(1, 2, 3);
    return role(q, 1) + ", " + voters(q, 1);
  }

  private static String isolatedLeader(Quorum q) {
    q.elect(1, 2);
    q.at(1).remove(1);
    q.at(1).pass(3_600_000);
    return role(q, 1);
  }

  private static String failedFlush(Quorum q) throws IOException {
    long offset = q.at(1).client.logEndOffset();
    q.at(1).failsFlushes = true;
    try {
      q.at(1).write("x");
      return "the flush does not fail";
    } catch (UncheckedIOException fatal) {
      if (q.at(1).client.highWatermark().orElseThrow() <= offset) return "x is not committed";
    }
    String committed = q.at(1).recordAt(offset);
    q.cutPower(1);
    return "S1 has committed " + committed + ", and now has " + q.at(1).recordAt(offset);
  }

  private static String refusedSnapshot(Quorum q) {
    compact(q.at(1));
    for (int fetch = 0; fetch < 2; fetch++) {
      q.deliver(2, 1);
      q.deliver(1, 2);
    }
    q.at(1).client.resign(1);
    q.settle(1, 2);
    return role(q, 2);
  }

  /** Runs these servers until one of them leads, for at most a minute on their clocks. */
  private static void waitForLeader(Quorum q, int... ids) {
    for (int turn = 0; turn < 100; turn++) {
      for (int id : ids) {
        if (q.at(id).leads()) return;
        q.at(id).pass(600);
        q.settle(ids);
      }
    }
  }

  private static void compact(Quorum.Server leader) {
    var end = new OffsetAndEpoch(leader.client.highWatermark().orElseThrow(), leader.epoch());
    takeSnapshot(leader, end);
    leader.log.deleteBeforeSnapshot(end);
  }

  private static void takeSnapshot(Quorum.Server server, OffsetAndEpoch end) {
    try (var writer = server.client.createSnapshot(end, 0).orElseThrow()) {
      writer.freeze();
    }
  }

  private static List<Integer> votersInSnapshot(Quorum.Server server, OffsetAndEpoch end) {
    takeSnapshot(server, end);
    for (var record : server.log.readSnapshot(end).orElseThrow().records().records()) {
      if (ControlRecord.of(record.key(), record.value()).message() instanceof VotersRecord found) {
        return found.voters().stream().map(VotersRecord.Voter::voterId).sorted().toList();
      }
    }
    return List.of();
  }

  private static String role(Quorum q, int id) {
    return "S" + id + (q.at(id).leads() ? " leads" : " is in") + " epoch " + q.at(id).epoch();
  }

  private static String voters(Quorum q, int id) {
    long committed = q.at(id).client.highWatermark().orElse(-1);
    return "S" + id + " has the voters " + q.at(id).voters() + " at offset " + committed;
  }
}
