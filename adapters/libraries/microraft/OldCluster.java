import io.microraft.RaftEndpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/**
 * Prepares a MicroRaft store as if its cluster had run for a long time. The checker raft-ref starts
 * some runs from such a state, to test large terms and indexes.
 */
final class OldCluster {
  /** The highest initial term. Terms are ints in MicroRaft, and a run needs room for elections. */
  private static final int LAST_TERM = Integer.MAX_VALUE - 100_000;

  private OldCluster() {}

  /** Stores the server's identity, the voters, the term of last, and a snapshot up to last. */
  static void fill(Store store, Endpoint self, Settings settings, Protocol.Position last) {
    if (last.term() > LAST_TERM) {
      throw new Protocol.Failure(
          Protocol.Failure.NOT_SUPPORTED, "the initial term must be at most " + LAST_TERM);
    }
    try {
      write(store, self, settings, last);
    } catch (IOException cause) {
      throw new UncheckedIOException(cause);
    }
  }

  private static void write(Store store, Endpoint self, Settings settings, Protocol.Position last)
      throws IOException {
    List<RaftEndpoint> voters = settings.voters;
    int term = (int) last.term();
    var models = Store.MODELS;
    var members = models.createRaftGroupMembersViewBuilder()
        .setLogIndex(0).setMembers(voters).setVotingMembers(voters).build();
    store.persistAndFlushLocalEndpoint(models.createRaftEndpointPersistentStateBuilder()
        .setLocalEndpoint(self).setVoting(voters.contains(self)).build());
    store.persistAndFlushInitialGroupMembers(members);
    List<Object> chunks =
        Machine.chunks(last.index(), last.index() == 0 ? 0 : settings.snapshotChunks);
    for (int i = 0; i < chunks.size(); i++) {
      store.persistSnapshotChunk(models.createSnapshotChunkBuilder().setIndex(last.index())
          .setTerm(term).setGroupMembersView(members).setOperation(chunks.get(i))
          .setSnapshotChunkIndex(i).setSnapshotChunkCount(chunks.size()).build());
    }
    store.persistAndFlushTerm(models.createRaftTermPersistentStateBuilder().setTerm(term).build());
  }
}
