import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.Queue;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.raft.BatchReader;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.RaftClient;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.SnapshotReader;

/**
 * The state machine above a server of Kafka's KRaft, which the checker raft-ref tests.
 *
 * <p>It keeps only its last applied offset, and reports the records to raft-ref, which checks them.
 * It compares the library's notifications with each {@link Promise}, a guarantee of Kafka's
 * documentation. Like Kafka's controller, it queues each notification and handles it outside the
 * library's thread, so raft-ref can let it lag.
 */
final class Machine implements RaftClient.Listener<String> {
  /** A queued notification. The high watermark tells what its reader may contain. */
  private record Notice(Object subject, long highWatermark, Runnable handler) {}

  private final Driver driver;
  private final Host host;
  /** Whether raft-ref sees what it applies. A second listener is checked only by promises. */
  private final boolean isReported;
  private final Queue<Notice> queue = new ArrayDeque<>();
  private OffsetAndEpoch applied = new OffsetAndEpoch(0, 0);
  private LeaderAndEpoch told = new LeaderAndEpoch(OptionalInt.empty(), 0);
  private boolean isUnregistered;

  Machine(Driver driver, boolean isReported) {
    this.driver = driver;
    this.isReported = isReported;
    host = driver.host;
  }

  /** Returns the application's records in the snapshot that ends there. */
  static List<String> contentAt(OffsetAndEpoch end) {
    return List.of("offset " + end.offset(), "epoch " + end.epoch());
  }

  @Override
  public void handleCommit(BatchReader<String> reader) {
    enqueue(reader.baseOffset(), () -> {
      try (reader) {
        reader.forEachRemaining(this::apply);
      }
    });
  }

  @Override
  public void handleLoadSnapshot(SnapshotReader<String> reader) {
    enqueue(reader.snapshotId(), () -> load(reader, false));
  }

  @Override
  public void handleLoadBootstrap(SnapshotReader<String> reader) {
    enqueue(reader.snapshotId(), () -> load(reader, true));
  }

  @Override
  public void handleLeaderChange(LeaderAndEpoch leader) {
    LeaderAndEpoch before = told;
    boolean leads = driver.quorum != null && driver.quorum.isLeader();
    told = leader;
    enqueue(leader, () -> {
      boolean namesLeader = before.leaderId().isEmpty() && leader.leaderId().isPresent();
      Promise.LEADER_ORDER.check(
          leader.epoch() > before.epoch() || leader.epoch() == before.epoch() && namesLeader,
          "it is told of %s after %s", text(leader), text(before));
      if (!leader.isLeader(host.id)) return;
      Promise.TRUE_LEADERSHIP.check(leads, "it is told of %s, which has ended", text(leader));
      Promise.LEADER_CAUGHT_UP.check(!leads || applied.epoch() >= leader.epoch(),
          "it is told of %s after only %s records", text(leader), applied.offset());
    });
  }

  private void enqueue(Object subject, Runnable handler) {
    Promise.UNREGISTERS.check(!isUnregistered, "it is still called");
    host.log.finishFlush();
    queue.add(new Notice(subject, host.log.committed(), handler));
  }

  private void apply(Batch<String> batch) {
    long index = batch.baseOffset();
    if (!isReported) Promise.LATE_LISTENER.checkEqual("the next offset", index, applied.offset());
    for (Protocol.Entry entry : Entries.of(batch, host.settings.membership)) {
      index++;
      if (isReported) {
        host.out.applied.add(new Protocol.Applied(index, entry));
      } else {
        boolean isCommitted = index <= host.log.committed() && entry.equals(host.log.entry(index));
        Promise.LATE_LISTENER.check(isCommitted, "its entry %s is not the committed one", index);
      }
    }
    applied = new OffsetAndEpoch(index, batch.epoch());
  }

  private void load(SnapshotReader<String> reader, boolean isBootstrap) {
    try (reader) {
      applied = reader.snapshotId();
      var content = new ArrayList<String>();
      reader.forEachRemaining(batch -> content.addAll(batch.records()));
      Promise.SNAPSHOT_CONTENT.checkEqual("the content", content, contentAt(applied));
      Promise.SNAPSHOT_CONTENT.check(isBootstrap == (applied.offset() == 0),
          "the wrong callback gets the snapshot at offset %s", applied.offset());
      Promise.SNAPSHOT_CONTENT.checkEqual(
          "the timestamp", reader.lastContainedLogTimestamp(), 0L);
    }
    if (isReported && applied.offset() > 0) {
      host.out.restored = new Protocol.Position(applied.offset(), applied.epoch());
    }
  }

  /** Takes a snapshot of the applied batches up to an index, and perhaps discards them. */
  void takeSnapshot(long index, boolean discards) {
    try {
      writeSnapshot(index, discards);
    } catch (UncheckedIOException error) {
      // The server goes on, as after an error in the library's own cleaning of the log.
      if (!(error.getCause() instanceof DiskFaults.Injected)) throw error;
    }
  }

  private void writeSnapshot(long index, boolean discards) {
    long limit = Math.min(applied.offset(), host.log.highWatermark().offset());
    OffsetAndEpoch end = host.log.batchEndUpTo(Math.min(index, limit));
    if (!host.settings.snapshots || end.offset() <= host.log.startOffset()) return;
    // The application has only its current state, so its snapshots never go back.
    if (end.compareTo(driver.client.latestSnapshotId().orElse(end)) >= 0) {
      driver.client.createSnapshot(end, 0).ifPresent(writer -> {
        try (writer) {
          writer.append(contentAt(end));
          writer.freeze();
        }
      });
    }
    if (discards) host.log.deleteBeforeSnapshot(end);
  }

  int backlog() {
    return queue.size();
  }

  void runNext() {
    if (!queue.isEmpty()) queue.remove().handler.run();
  }

  void runAll() {
    while (!queue.isEmpty()) runNext();
  }

  void expectNoMoreCalls() {
    isUnregistered = true;
  }

  /** Checks that the library, whose thread now sleeps, owes this listener nothing. */
  void checkIsInformed() {
    long highWatermark = driver.client.highWatermark().orElse(0);
    Promise.COMMITS_TOLD.check(!queue.isEmpty() || applied.offset() >= highWatermark,
        "it has got %s of %s committed records", applied.offset(), highWatermark);
    LeaderAndEpoch leader = driver.client.leaderAndEpoch();
    boolean mayWait = leader.isLeader(host.id) && (highWatermark == 0 || !queue.isEmpty());
    // An observer may give up its leader within an epoch, of which no listener may be told.
    boolean isForgotten = leader.epoch() == told.epoch() && leader.leaderId().isEmpty();
    if (mayWait || isForgotten || told.equals(leader)) return;
    Promise.LEADER_TOLD.check(false,
        "the server has %s, but the listener still assumes %s", text(leader), text(told));
  }

  private static String text(LeaderAndEpoch leader) {
    OptionalInt id = leader.leaderId();
    return (id.isEmpty() ? "no leader" : "leader " + id.getAsInt()) + " in epoch " + leader.epoch();
  }
}
