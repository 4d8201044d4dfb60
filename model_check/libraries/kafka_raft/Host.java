import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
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

  final int id;
  final transient Settings settings;
  final MemoryLog log;
  /** The outputs of the current event. */
  transient Protocol.Outputs out = new Protocol.Outputs();
  boolean hasSecondListener;
  /** It survives a restart, in place of the connections that a restart would close. */
  int nextCorrelationId;
  private ElectionState election;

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
    log.recover();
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
    election = ElectionState.fromQuorumStateData(data);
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
  Protocol.Stored view(ElectionState state, List<Protocol.Entry> entries) {
    Integer vote = state.optionalVotedKey().map(ReplicaKey::id).orElse(null);
    if (state.isLeader(id)) vote = id;
    var members = settings.membership ? members(log.votersIn(log.base())) : null;
    var base = new Protocol.Base(log.base().offset(), log.base().epoch(), members);
    return new Protocol.Stored(state.epoch(), vote, base, entries);
  }

  /** Returns what a crash would keep, and the unflushed records as one outstanding write. */
  Protocol.Disk disk() {
    var state = readElectionState().orElseGet(() -> ElectionState.withUnknownLeader(0, Set.of()));
    var write = new Protocol.Write(view(state, log.entries()), List.of());
    return new Protocol.Disk(
        view(state, log.flushedEntries()), log.isFlushed() ? List.of() : List.of(write));
  }
}
