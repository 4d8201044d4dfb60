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

/**
 * The simulated machine of one server of Kafka's KRaft, which the checker raft-ref tests. It holds
 * what outlives a process ({@link Driver}): the identity, the log, and the quorum-state file with
 * the epoch and the vote.
 *
 * <p>With the setting split_writes, each storage operation also goes to {@link SplitWrites}, and
 * becomes durable only when raft-ref says so. A crash can then fall between any two. Without that
 * setting, a crash loses only the log's unflushed records.
 */
final class Host implements QuorumStateStore, MemoryLog.Files {
  /** The highest epoch at which a cluster may begin. A run needs room for elections. */
  private static final int LAST_INITIAL_EPOCH = Integer.MAX_VALUE - 100_000;

  /** The content of the disk. The latest snapshot is a file of its own, and may be null. */
  private record Content(ElectionState election, MemoryLog log, MemorySnapshot snapshot) {
    Content with(ElectionState written) {
      return new Content(written, log, snapshot);
    }

    Content with(MemoryLog written) {
      return new Content(election, written.with(snapshot), snapshot);
    }

    Content with(MemorySnapshot frozen) {
      boolean isLater = snapshot == null || frozen.snapshotId().compareTo(snapshot.snapshotId()) > 0;
      return new Content(election, log.with(frozen), isLater ? frozen : snapshot);
    }
  }

  final int id;
  final transient Settings settings;
  final DiskFaults faults = new DiskFaults();
  MemoryLog log;
  /** The outputs of the current event. */
  transient Protocol.Outputs out = new Protocol.Outputs();
  boolean hasSecondListener;
  /** It survives a restart, in place of the connections that a restart would close. */
  int nextCorrelationId;
  private ElectionState election;
  /** It gets writes only with the setting split_writes. */
  private final SplitWrites<Content> files;

  /** Formats the disk as kafka-storage does, or fills it with the snapshot of an old cluster. */
  Host(int id, Settings settings, Protocol.Position start) {
    if (start.term() > LAST_INITIAL_EPOCH) throw Options.refusal("an epoch has 31 bits");
    this.id = id;
    this.settings = settings;
    log = new MemoryLog(settings.membership);
    log.faults = faults;
    int epoch = (int) start.term();
    if (epoch > 0) election = ElectionState.withUnknownLeader(epoch, Set.of());
    if (start.index() > 0) writeSnapshot(new OffsetAndEpoch(start.index(), epoch));
    else if (settings.isDynamic && isInitialVoter()) writeSnapshot(new OffsetAndEpoch(0, 0));
    files = new SplitWrites<>(
        settings.splitWrites ? new Content(election, log.reopened(), null) : null);
    recover();
  }

  /** Opens the files after a crash. */
  void recover() {
    faults.onStart();
    if (!settings.splitWrites) {
      log.recover();
      return;
    }
    Content durable = files.crash();
    election = durable.election;
    log = durable.log.reopened();
    log.faults = faults;
    log.files = this;
  }

  @Override
  public void onWrite() {
    MemoryLog written = log.reopened();
    files.add(before -> before.with(written));
  }

  @Override
  public void onFlush(DiskFaults.Effect effect) {
    files.flush(effect);
  }

  @Override
  public void onFreeze(MemorySnapshot snapshot) {
    if (settings.snapshotOvertakes) {
      files.addAhead(before -> before.with(snapshot));
      files.flushAhead();
    } else {
      files.add(before -> before.with(snapshot));
      files.flush(DiskFaults.Effect.ALL);
    }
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
    if (election != null) faults.callUnchecked(DiskFaults.Call.READ);
    return Optional.ofNullable(election);
  }

  /**
   * Keeps only the fields that the file has in this version. The file is replaced atomically. Only
   * with split writes can raft-ref see a file that is ahead of the memory, after an error.
   */
  @Override
  public void writeElectionState(ElectionState state, KRaftVersion version) {
    log.finishFlush();
    var data = state.toQuorumStateData(version.quorumStateVersion());
    ElectionState written = ElectionState.fromQuorumStateData(data);
    faults.callUnchecked(DiskFaults.Call.WRITE); // of the temporary file
    faults.callUnchecked(DiskFaults.Call.SYNC, effect -> {
      if (effect != DiskFaults.Effect.ALL || !settings.splitWrites) return;
      files.addAhead(before -> before.with(written));
      files.flushAhead();
    });
    election = written;
  }

  /** Returns the election state that the process has last read or written; null without a file. */
  ElectionState election() {
    return election;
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
