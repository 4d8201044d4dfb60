import io.microraft.RaftEndpoint;
import io.microraft.model.message.AppendEntriesFailureResponse;
import io.microraft.model.message.AppendEntriesRequest;
import io.microraft.model.message.AppendEntriesSuccessResponse;
import io.microraft.model.message.InstallSnapshotRequest;
import io.microraft.model.message.InstallSnapshotResponse;
import io.microraft.model.message.PreVoteRequest;
import io.microraft.model.message.PreVoteResponse;
import io.microraft.model.message.RaftMessage;
import io.microraft.model.message.TriggerLeaderElectionRequest;
import io.microraft.model.message.VoteRequest;
import io.microraft.model.message.VoteResponse;
import io.microraft.transport.Transport;
import java.util.function.BiConsumer;

/**
 * The transport of the adapter, the program through which the checker raft-ref drives MicroRaft one
 * event at a time.
 *
 * <p>raft-ref acts as the network. Each message reaches it in two forms: a description in
 * the terms of the Raft paper, which raft-ref checks, and an opaque payload, which it hands back on
 * delivery. The field "round" is MicroRaft's query sequence number, which shows that a reply was
 * sent after a read began.
 */
final class Messages extends Component implements Transport {
  /** The kind of a message, and its fields as alternating names and values. */
  private record Content(String kind, Object... namesAndValues) {}

  private final BiConsumer<RaftEndpoint, RaftMessage> outbox;
  /** The server that is said to be unreachable, or 0. The answer need not be true. */
  int unreachable;

  Messages(BiConsumer<RaftEndpoint, RaftMessage> outbox) {
    this.outbox = outbox;
  }

  @Override
  public void send(RaftEndpoint target, RaftMessage message) {
    if (target == null) throw new NullPointerException("Transport.send got no target");
    checkRunning("Transport.send");
    if (!isTerminated()) outbox.accept(target, message);
  }

  /** Returns a message in raft-ref's form. */
  static Protocol.Message view(RaftEndpoint target, RaftMessage message, boolean withMembers) {
    Content content = describe(message);
    var fields = Protocol.fields(content.namesAndValues);
    fields.put("term", message.getTerm());
    if (!withMembers) fields.remove("members");
    int from = Endpoint.idOf(message.getSender()), to = Endpoint.idOf(target);
    return new Protocol.Message(from, to, content.kind, fields, Codec.encode(message));
  }

  @Override
  public boolean isReachable(RaftEndpoint endpoint) {
    return Endpoint.idOf(endpoint) != unreachable;
  }

  /** Returns a message in the terms of the paper. */
  private static Content describe(RaftMessage message) {
    if (message instanceof AppendEntriesRequest m) {
      return new Content("AppendEntries", "prev_log_index", m.getPreviousLogIndex(),
          "prev_log_term", m.getPreviousLogTerm(), "entries", Views.entries(m.getLogEntries()),
          "leader_commit", m.getCommitIndex(), "round", m.getQuerySequenceNumber());
    } else if (message instanceof AppendEntriesSuccessResponse m) {
      return reply(true, m.getLastLogIndex(), m.getQuerySequenceNumber());
    } else if (message instanceof AppendEntriesFailureResponse m) {
      return reply(false, 0, m.getQuerySequenceNumber());
    } else if (message instanceof InstallSnapshotRequest m) {
      return new Content("raft.InstallSnapshot", "last_included_index", m.getSnapshotIndex(),
          "last_included_term", m.getSnapshotTerm(),
          "members", Views.members(m.getGroupMembersView()), "round", m.getQuerySequenceNumber());
    } else if (message instanceof InstallSnapshotResponse m) { // asks for a chunk
      return reply(true, 0, m.getQuerySequenceNumber());
    } else if (message instanceof VoteRequest m) {
      return new Content("RequestVote", "last_log_index", m.getLastLogIndex(),
          "last_log_term", m.getLastLogTerm(), "by_transfer", !m.isSticky());
    } else if (message instanceof VoteResponse m) {
      return new Content("RequestVoteReply", "vote_granted", m.isGranted());
    } else if (message instanceof PreVoteRequest m) {
      return new Content("raft.PreVote",
          "last_log_index", m.getLastLogIndex(), "last_log_term", m.getLastLogTerm());
    } else if (message instanceof PreVoteResponse m) {
      return new Content("raft.PreVoteReply", "vote_granted", m.isGranted());
    } else if (message instanceof TriggerLeaderElectionRequest) {
      return new Content("raft.TimeoutNow");
    }
    return new Content(message.getClass().getSimpleName());
  }

  private static Content reply(boolean success, long matchIndex, long round) {
    return new Content(
        "AppendEntriesReply", "success", success, "match_index", matchIndex, "round", round);
  }
}
