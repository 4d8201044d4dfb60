import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.raft.VoterSet;

/**
 * The configurations in which the checker raft-ref tests Kafka's KRaft. From them follow each
 * server's QuorumConfig, and the capabilities that the adapter declares to raft-ref.
 *
 * <p>raft-ref draws each setting anew for each run: {@code draw} lists the values, and
 * {@code fixed} those for runs that draw none. {@code choice("slow_disk", 5, ...)} is on in one run
 * of five. library.toml lists the options that only the user sets.
 */
final class Settings extends Options {
  private static final int MEBIBYTE = 1 << 20;

  final boolean isDynamic, membership, snapshots, slowDisk, splitWrites, slowListener;
  final boolean hasBrokers, failingConnections, slowPolls, bareErrors, snapshotOvertakes;
  private final boolean staleBootstrap;
  final VoterSet initialVoters;
  final Map<Integer, InetSocketAddress> staticVoters = new TreeMap<>();
  private final Map<Integer, QuorumConfig> configs = new TreeMap<>();

  Settings(Protocol.Cluster cluster) {
    super(cluster);
    isDynamic = common(setting("kraft_version", 1).name("kraft.version").draw(0, 1, 1)
        .about("0 has static voters, and 1 has bootstrap servers"), Settings::parseVersion);
    membership = flag("membership", true) && isDynamic;
    snapshots = flag("snapshots", true);
    boolean crashesInFlush = choice("slow_disk", 5, "a server may crash during a flush");
    slowListener = choice("slow_listener", 3, "the state machine lags behind its notifications");
    hasBrokers = choice("brokers", 6, "the observers are brokers, which never vote or flush")
        && cluster.voters().size() < cluster.nodes().size();
    snapshotOvertakes =
        choice("snapshot_overtakes", 10, "a snapshot's file overtakes the unflushed log");
    splitWrites = choice("split_writes", 5, "a server may crash after each storage operation")
        || hasBrokers || snapshotOvertakes;
    slowDisk = crashesInFlush || splitWrites;
    failingConnections =
        choice("failing_connections", 3, "an unanswered request fails before its timeout");
    slowPolls = choice("slow_polls", 4, "each poll outlasts the backoff after a failed request");
    staleBootstrap =
        choice("stale_bootstrap", 4, "a dead address replaces a server's own bootstrap address");
    // Off by default, since runs that were saved without this setting deliver the intended error.
    bareErrors = common(setting("bare_errors", false).draw(true, true, true, false)
        .about("as in Kafka, UNKNOWN_SERVER_ERROR replaces a response that cannot be encoded"),
        Options::parseFlag);
    if (!membership && cluster.voters().size() < cluster.nodes().size()) {
      throw refusal("observers need the options kraft_version=1 and membership=true");
    }
    initialVoters = Addresses.voterSet(cluster.voters());
    for (int id : cluster.nodes()) {
      if (!isDynamic) staticVoters.put(id, Addresses.of(id));
    }
    readConfigs();
    refuseUnread();
  }

  private void readConfigs() {
    var settings = List.of(
        property("append_linger_ms", 25).draw(0, 25, 25),
        property("fetch_max_bytes", MEBIBYTE).fixed(MEBIBYTE, 1, 150).draw(1, 1, 150, MEBIBYTE),
        property("fetch_snapshot_max_bytes", MEBIBYTE).fixed(MEBIBYTE, 300, 300)
            .draw(150, 300, MEBIBYTE),
        property("auto_join_enable", false).draw(true, false, false));
    for (int id : cluster.nodes()) {
      var values = new HashMap<String, String>();
      for (var setting : settings) values.put(nameOf(setting.option), cluster.value(setting, id));
      try {
        var parsed = new AbstractConfig(QuorumConfig.CONFIG_DEF, values, false);
        configs.put(id, new QuorumConfig(parsed));
      } catch (ConfigException invalid) {
        throw refusal(invalid.getMessage());
      }
    }
  }

  private Protocol.Setting property(String option, Object defaultValue) {
    return setting(option, defaultValue).name(nameOf(option)).perServer();
  }

  private static String nameOf(String option) {
    return "controller.quorum." + option.replace('_', '.');
  }

  private static boolean parseVersion(String name, String value) {
    if (value.equals("0") || value.equals("1")) return value.equals("1");
    throw refusal("option " + name + " must be 0 or 1, not " + value);
  }

  List<InetSocketAddress> bootstrapServers(int id) {
    if (!isDynamic) return List.of();
    return cluster.nodes().stream()
        .map(each -> Addresses.of(each == id && staleBootstrap ? Addresses.NOBODY : each)).toList();
  }

  QuorumConfig config(int id) {
    return configs.get(id);
  }

  void declare(Protocol.Description adapter) {
    adapter.simulationSpeed = 8000;
    adapter.settings.addAll(declared);
    adapter.harmlessKinds.addAll(Messages.HARMLESS);
    for (OwnEvent event : OwnEvent.values()) adapter.events.add(event.declaration);
    adapter.events.add(Ticks.declaration());
    DiskFaults.declare(adapter, DiskFaults.Call.values());
    DiskFaults.declareLastingFault(adapter);
    adapter.reports.add("reordered_writes"); // in the runs with split_writes
    for (Promise promise : Promise.values()) adapter.promises.add(promise.declaration);
    Collections.addAll(adapter.features, "noop", "pre_vote", "check_quorum");
    Collections.addAll(adapter.reports,
        "applied", "answers", "quorum_check", "request_timeout", "initial_snapshot");
    Collections.addAll(adapter.reports,
        "resends_snapshots", "answers_every_read", "no_unknown_fetches", "election_timer");
    if (slowDisk) adapter.reports.add("disk");
    if (splitWrites) adapter.reports.add("split_writes");
    if (slowListener) adapter.reports.add("apply_turn");
    if (snapshots) declare(adapter, "snapshots", "compact");
    if (membership) declare(adapter, "single_server_changes", "members");
    if (membership && !hasBrokers) adapter.reports.add("change");
  }
}
