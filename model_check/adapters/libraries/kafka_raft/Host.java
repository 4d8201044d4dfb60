import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.kafka.raft.ElectionState;
import org.apache.kafka.raft.QuorumStateStore;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.internals.StringSerde;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RecordsSnapshotWriter;

/** The parts of a server that outlive its process: its identity, log and quorum-state file. */
final class Host implements QuorumStateStore {
  private static final int LAST_INITIAL_EPOCH = Integer.MAX_VALUE - 100_000;

  private record Files(ElectionState election, MemoryLog log) {}

  final int id;
  final transient Settings settings;
  MemoryLog log;
  /** The outputs of the current event. */
  transient Protocol.Outputs out = new Protocol.Outputs();
  boolean hasSecondListener;
  /** It survives a restart, in place of the connections that a restart would close. */
  int nextCorrelationId;
  private ElectionState election;
  /** It gets writes only with the setting split_writes. */
  private final SplitWrites<Files> files;

  /** Formats the disk as kafka-storage does, or fills it with the snapshot of an old cluster. */
  Host(int id, Settings settings, Protocol.Position start) {
    if (start.term() > LAST_INITIAL_EPOCH) throw Options.refusal("an epoch has 31 bits");
    this.id = id;
    this.settings = settings;
    log = new MemoryLog(settings.membership);
    int epoch = (int) start.term();
    if (epoch > 0) election = ElectionState.withUnknownLeader(epoch, Set.of());
    if (start.index() > 0) writeSnapshot(new OffsetAndEpoch(start.index(), epoch));
    else if (settings.isDynamic && isInitialVoter()) writeSnapshot(new OffsetAndEpoch(0, 0));
    files = new SplitWrites<>(settings.splitWrites ? new Files(election, log.reopened()) : null);
    recover();
  }

  /** Opens the files after a crash. */
  void recover() {
    if (!settings.splitWrites) {
      log.recover();
      return;
    }
    Files durable = files.crash();
    election = durable.election;
    log = durable.log.reopened();
    log.onFlush = files::flush;
    log.onWrite = () -> {
      MemoryLog written = log.reopened();
      files.add(before -> new Files(before.election, written));
    };
  }

  /** Completes the oldest outstanding write. */
  void persist() {
    if (files.isIdle()) log.sync();
    else files.completeNext(out.messages);
  }

  /** Completes the writes for which the thread waits. */
  void finishFlush() {
    log.finishFlush();
    files.completeAwaited(out.messages);
  }

  /** Returns a sender whose messages leave after the writes for which the thread now waits. */
  Consumer<Protocol.Message> sender() {
    log.finishFlush();
    int awaited = files.awaited();
    return message -> files.send(message, awaited, out.messages);
  }

  boolean isBroker() {
    return settings.hasBrokers && !isInitialVoter();
  }

  private boolean isInitialVoter() {
    return settings.cluster.voters().contains(id);
  }

  private void writeSnapshot(OffsetAndEpoch end) {
    var builder = new RecordsSnapshotWriter.Builder().setTime(new StoppedClock())
        .setRawSnapshotWriter(log.createNewSnapshotUnchecked(end).orElseThrow());
    if (settings.isDynamic) builder.setVoterSet(Optional.of(settings.initialVoters));
    else builder.setKraftVersion(KRaftVersion.KRAFT_VERSION_0);
    try (var writer = builder.build(new StringSerde())) {
      writer.append(Machine.contentAt(end));
      writer.freeze();
    }
  }

  @Override
  public Optional<ElectionState> readElectionState() {
    return Optional.ofNullable(election);
  }

  /** Keeps only the fields that the file has in this version. */
  @Override
  public void writeElectionState(ElectionState state, KRaftVersion version) {
    log.finishFlush();
    var data = state.toQuorumStateData(version.quorumStateVersion());
    ElectionState written = ElectionState.fromQuorumStateData(data);
    election = written;
    if (!settings.splitWrites) return;
    files.addAhead(before -> new Files(written, before.log));
    files.flushAhead();
  }

  @Override
  public Path path() {
    return Path.of("quorum-state");
  }

  @Override
  public void clear() {
    election = null;
  }

  /** Returns these voters as members. A new observer knows none until it has fetched them. */
  Protocol.Members members(Collection<Integer> voters) {
    boolean isNew = voters.isEmpty() && !isInitialVoter();
    return Entries.members(isNew ? settings.cluster.voters() : voters);
  }

  /** Returns a state in raft-ref's terms. A leader records its leadership in place of its vote. */
  Protocol.Stored view(ElectionState stored, MemoryLog log, List<Protocol.Entry> entries) {
    var state = stored == null ? ElectionState.withUnknownLeader(0, Set.of()) : stored;
    Integer vote = state.optionalVotedKey().map(ReplicaKey::id).orElse(null);
    if (state.isLeader(id)) vote = id;
    var members = settings.membership ? members(log.votersIn(log.base())) : null;
    var base = new Protocol.Base(log.base().offset(), log.base().epoch(), members);
    return new Protocol.Stored(state.epoch(), vote, base, entries);
  }

  /** Returns what a crash would keep, and the outstanding writes. */
  Protocol.Disk disk() {
    if (settings.splitWrites) return files.view(it -> view(it.election, it.log, it.log.entries()));
    var write = new Protocol.Write(view(election, log, log.entries()), List.of());
    return new Protocol.Disk(
        view(election, log, log.flushedEntries()), log.isFlushed() ? List.of() : List.of(write));
  }
}
