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
 * declares. Settings are the options that raft-ref draws for each run; library.toml has the others.
 *
 * <p>{@code draw} lists a setting's values, and {@code fixed} those for runs that draw none, which
 * the servers take in turn. {@code choice("split_writes", 6, ...)} is on in one run of six.
 */
final class Settings extends Options {
  private static final RaftConfig DEFAULTS = RaftConfig.DEFAULT_RAFT_CONFIG;
  /** A limit of pending entries that leaves room in the log for any short run. */
  private static final int AMPLE_PENDING = 500;

  final List<Integer> nodes;
  final List<RaftEndpoint> voters = new ArrayList<>();
  final boolean membership, slowDisk, splitWrites, separateFiles, assertions;
  final int snapshotChunks;
  private final boolean transfer, snapshots, reads;
  private final Map<Integer, RaftConfig> configs = new TreeMap<>();

  Settings(Protocol.Cluster cluster) {
    super(cluster);
    nodes = cluster.nodes();
    for (int id : cluster.voters()) voters.add(new Endpoint(id));
    transfer = flag("transfer", true);
    snapshots = flag("snapshots", true);
    membership = flag("membership", true);
    reads = flag("reads", true);
    assertions = flag("assertions", false);
    separateFiles = choice("separate_files", 10, "split writes overtake those of the unflushed log");
    splitWrites = choice("split_writes", 6, "a node may crash after each storage operation")
        || separateFiles;
    slowDisk = common(setting("slow_disk", false).fixed(true).draw(true, true, true, true, false)
        .about("other tasks overtake the flush task, and a crash loses unflushed writes"),
        Settings::parseFlag) || splitWrites;
    snapshotChunks = common(setting("snapshot_chunks", 2).draw(1, 2, 2, 3)
        .about("the number of chunks in a snapshot"), Settings::parseNumber);
    readConfigs(flag("wide_limits", false));
    refuseUnread();
  }

  /** Builds each server's RaftConfig. Only thousands of commands reach wide limits. */
  private void readConfigs(boolean wide) {
    var batch = setting("batch_size", DEFAULTS.getAppendEntriesRequestBatchSize())
        .name("appendEntriesRequestBatchSize").perServer();
    // These two give the capacity of the log, and a follower needs room for its leader's entries.
    // So servers differ only if there is ample room. A tenth of the commits stays in the log after
    // a snapshot.
    var commits = setting("commits_per_snapshot", DEFAULTS.getCommitCountToTakeSnapshot())
        .name("commitCountToTakeSnapshot").perServer();
    var pending = setting("max_pending_entries", DEFAULTS.getMaxPendingLogEntryCount())
        .name("maxPendingLogEntryCount");
    if (wide) {
      batch.fixed(8192, 1000, 300).draw(8192, 1000, 300);
      commits.fixed(5000, 1000, 300).draw(5000, 1000, 300);
    } else {
      batch.fixed(1000, 1, 2).draw(1, 2, 1000, 1000);
      commits.fixed(16, 30, 4).draw(3, 4, 4, 16, 16, 30, 50000);
      pending.fixed(500).draw(4, 12, 500, 500, 500, 5000);
    }
    if (!snapshots) declared.remove(commits);
    var fromFollowers =
        setting("snapshots_from_followers", DEFAULTS.isTransferSnapshotsFromFollowersEnabled())
            .name("transferSnapshotsFromFollowersEnabled").draw(true, true, false).perServer();
    var period = setting("heartbeat_period", DEFAULTS.getLeaderHeartbeatPeriodSecs())
        .name("leaderHeartbeatPeriodSecs").draw(1, 2, 2, 2);
    var timeout = setting("heartbeat_timeout", DEFAULTS.getLeaderHeartbeatTimeoutSecs())
        .name("leaderHeartbeatTimeoutSecs").draw(5, 10, 10, 10);
    for (int id : nodes) {
      if (number(timeout, id) <= number(period, id)) {
        throw refusal("option heartbeat_timeout must be greater than heartbeat_period");
      }
      boolean isMixed = cluster.options().getOrDefault(commits.option, "").contains(",");
      if (isMixed && number(pending, id) < AMPLE_PENDING) {
        throw refusal("option commits_per_snapshot must be the same at all servers, unless "
            + "max_pending_entries is at least " + AMPLE_PENDING);
      }
      var config = RaftConfig.newBuilder()
          .setAppendEntriesRequestBatchSize(number(batch, id))
          .setMaxPendingLogEntryCount(number(pending, id))
          .setLeaderHeartbeatPeriodSecs(number(period, id))
          .setLeaderHeartbeatTimeoutSecs(number(timeout, id))
          .setTransferSnapshotsFromFollowersEnabled(
              parseFlag(fromFollowers.option, cluster.value(fromFollowers, id)));
      int interval = number(commits, id);
      if (snapshots) config.setCommitCountToTakeSnapshot(interval);
      configs.put(id, config.build());
    }
  }

  /**
   * Declares the features, which are the extensions of Raft that are on, and the reports, which are
   * the optional events and fields that the adapter supports.
   */
  void declare(Protocol.Description adapter) {
    adapter.simulationSpeed = 18_000; // half the real speed: its many findings need the rest
    adapter.settings.addAll(declared);
    for (OwnEvent event : OwnEvent.values()) adapter.events.add(event.declaration);
    adapter.events.add(Ticks.declaration());
    DiskFaults.declareLastingFault(adapter);
    // Otherwise the flush task shares a step with the request, which no rule could judge.
    if (slowDisk) DiskFaults.declare(adapter, DiskFaults.Call.WRITE, DiskFaults.Call.SYNC);
    adapter.reports.add("reordered_writes"); // in the runs with separate_files
    adapter.reports.add("recovers_from_errors"); // from those of truncateLogEntriesUntil
    for (Promise promise : Promise.values()) adapter.promises.add(promise.declaration);
    Collections.addAll(adapter.features, "noop", "pre_vote", "sticky", "check_quorum");
    Collections.addAll(
        adapter.reports, "applied", "redirect", "contact_lost", "in_contact", "quorum_check");
    Collections.addAll(adapter.reports, "answers", "initial_snapshot", "wide_limits");
    Collections.addAll(adapter.reports,
        "resends_snapshots", "answers_every_read", "no_unknown_fetches", "election_timer");
    if (slowDisk) adapter.reports.add("disk");
    // A sole voter commits right after a flush, and a commit cannot be held back as a message can.
    if (slowDisk) adapter.reports.add(splitWrites ? "split_writes" : "sole_voter_waits");
    if (transfer) declare(adapter, "transfer", "transfer", "transfer_timeout", "transferee");
    if (snapshots) declare(adapter, "snapshots", "compact");
    if (reads) declare(adapter, "read_index", "read");
    if (membership) {
      declare(adapter, "single_server_changes", "change", "members");
      adapter.requires.add("unique_ids"); // a node terminates whenever it applies its removal
    }
  }

  RaftConfig config(int id) {
    return configs.get(id);
  }
}
