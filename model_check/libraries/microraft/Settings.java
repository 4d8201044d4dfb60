import io.microraft.RaftConfig;
import io.microraft.RaftEndpoint;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The options of the adapter, the program through which the checker raft-ref drives MicroRaft one
 * event at a time. From them follow each server's RaftConfig, and the capabilities that the adapter
 * declares. library.toml describes the options.
 */
final class Settings {
  /**
   * Default limits. The servers take the values of an array in turn, so that one cluster tests
   * several. A tenth of commitsPerSnapshot stays in the log, so with large values no snapshot is
   * sent.
   */
  private record Limits(int[] batchSize, int[] commitsPerSnapshot, int pendingEntries) {}

  /** The two sets of defaults: a short run reaches NARROW, and thousands of commands WIDE. */
  private static final Limits
      NARROW = new Limits(new int[] {1000, 1, 2}, new int[] {16, 30, 4}, 500),
      WIDE = new Limits(new int[] {8192, 1000, 300}, new int[] {5000, 1000, 300}, 5000);

  final List<Integer> nodes;
  final List<RaftEndpoint> voters = new ArrayList<>();
  final boolean membership, slowDisk, assertions;
  private final boolean transfer, snapshots, reads, snapshotsFromFollowers;
  private final int[] batchSize, commitsPerSnapshot, maxPendingEntries;
  /** The given options that have not been read yet. Any that remain are unknown. */
  private final Map<String, String> unread;

  Settings(Protocol.Cluster cluster) {
    nodes = cluster.nodes();
    for (int id : cluster.voters()) voters.add(new Endpoint(id));
    unread = new TreeMap<>(cluster.options());
    transfer = flag("transfer", true);
    snapshots = flag("snapshots", true);
    membership = flag("membership", true);
    reads = flag("reads", true);
    slowDisk = flag("slow_disk", true);
    snapshotsFromFollowers = flag("snapshots_from_followers", true);
    assertions = flag("assertions", false);
    Limits limits = flag("wide_limits", false) ? WIDE : NARROW;
    batchSize = numbers("batch_size", limits.batchSize);
    commitsPerSnapshot = numbers("commits_per_snapshot", limits.commitsPerSnapshot);
    maxPendingEntries = numbers("max_pending_entries", limits.pendingEntries);
    if (!unread.isEmpty()) throw refusal("unknown options: " + String.join(", ", unread.keySet()));
  }

  /**
   * Declares the features, which are the extensions of Raft that are on, and the reports, which are
   * the optional events and fields that the adapter supports.
   */
  void declare(Protocol.Description adapter) {
    Collections.addAll(adapter.features, "noop", "pre_vote", "sticky", "check_quorum");
    Collections.addAll(
        adapter.reports, "applied", "redirect", "contact_lost", "in_contact", "quorum_check");
    Collections.addAll(adapter.reports, "answers", "initial_snapshot", "wide_limits");
    if (slowDisk) Collections.addAll(adapter.reports, "disk", "sole_voter_waits");
    if (transfer) declare(adapter, "transfer", "transfer", "transfer_timeout", "transferee");
    if (snapshots) declare(adapter, "snapshots", "compact");
    if (reads) declare(adapter, "read_index", "read");
    if (membership) {
      declare(adapter, "single_server_changes", "change", "members");
      adapter.requires.add("unique_ids"); // a node terminates whenever it applies its removal
    }
  }

  private static void declare(Protocol.Description adapter, String feature, String... reports) {
    adapter.features.add(feature);
    Collections.addAll(adapter.reports, reports);
  }

  RaftConfig config(int id) {
    var config = RaftConfig.newBuilder()
        .setAppendEntriesRequestBatchSize(pick(batchSize, id))
        .setMaxPendingLogEntryCount(pick(maxPendingEntries, id))
        .setTransferSnapshotsFromFollowersEnabled(snapshotsFromFollowers);
    if (snapshots) config.setCommitCountToTakeSnapshot(pick(commitsPerSnapshot, id));
    return config.build();
  }

  private static int pick(int[] values, int id) {
    return values[(id - 1) % values.length];
  }

  private boolean flag(String name, boolean otherwise) {
    String value = unread.remove(name);
    if (value == null) return otherwise;
    if (value.equals("true") || value.equals("false")) return value.equals("true");
    throw refusal("option " + name + " must be true or false, not " + value);
  }

  /** Returns the values that the servers take in turn: the given number, or else the defaults. */
  private int[] numbers(String name, int... otherwise) {
    String value = unread.remove(name);
    if (value == null) return otherwise;
    if (value.matches("[1-9][0-9]{0,5}")) return new int[] {Integer.parseInt(value)};
    throw refusal("option " + name + " must be a number from 1 to 999999, not " + value);
  }

  private static Protocol.Failure refusal(String text) {
    return new Protocol.Failure(Protocol.Failure.NOT_SUPPORTED, text);
  }
}
