import io.microraft.RaftEndpoint;
import java.util.List;

/** The store of a server that has run for a long time. */
final class OldCluster {
  /** MicroRaft's terms are of the type int, and a run needs room for its elections. */
  private static final int LAST_TERM = Integer.MAX_VALUE - 100_000;

  private OldCluster() {}

  static void fill(Store store, Endpoint self, List<RaftEndpoint> voters, Protocol.Position last) {
    if (last.term() > LAST_TERM) {
      throw new Protocol.Failure(
          Protocol.Failure.NOT_SUPPORTED, "the initial term must be at most " + LAST_TERM);
    }
    int term = (int) last.term();
    var models = Store.MODELS;
    var members = models.createRaftGroupMembersViewBuilder()
        .setLogIndex(0).setMembers(voters).setVotingMembers(voters).build();
    store.persistAndFlushLocalEndpoint(models.createRaftEndpointPersistentStateBuilder()
        .setLocalEndpoint(self).setVoting(voters.contains(self)).build());
    store.persistAndFlushInitialGroupMembers(members);
    List<Object> chunks = last.index() == 0 ? List.of() : Machine.chunks(last.index());
    for (int i = 0; i < chunks.size(); i++) {
      store.persistSnapshotChunk(models.createSnapshotChunkBuilder().setIndex(last.index())
          .setTerm(term).setGroupMembersView(members).setOperation(chunks.get(i))
          .setSnapshotChunkIndex(i).setSnapshotChunkCount(chunks.size()).build());
    }
    store.persistAndFlushTerm(models.createRaftTermPersistentStateBuilder().setTerm(term).build());
  }
}
