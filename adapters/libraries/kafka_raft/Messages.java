import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.message.BeginQuorumEpochRequestData;
import org.apache.kafka.common.message.BeginQuorumEpochResponseData;
import org.apache.kafka.common.message.EndQuorumEpochRequestData;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.FetchSnapshotRequestData;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.message.VoteRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.server.common.OffsetAndEpoch;

/**
 * Describes the messages of Kafka's KRaft in the terms in which the checker raft-ref compares them
 * with the rules of Raft.
 *
 * <p>A {@link View} is such a description: a kind and its fields. An epoch is a term, and an end
 * offset is the index of the last entry. KRaft's followers pull entries, so fetches have kinds of
 * their own, such as raft.Fetch. A leader's BeginQuorumEpoch counts as an empty AppendEntries. A
 * pre-vote carries the term that its sender would begin.
 */
final class Messages {
  /** An empty response that a leader made, held back, and sends only after its leadership. */
  static final String EXPIRED_FETCH = "ExpiredFetchResponse";
  /** The kinds that say nothing about votes, logs or commits. */
  static final List<String> HARMLESS = List.of(EXPIRED_FETCH,
      "EndQuorumEpochRequest", "EndQuorumEpochResponse", "ApiVersionsRequest",
      "ApiVersionsResponse", "AddRaftVoterRequest", "AddRaftVoterResponse",
      "RemoveRaftVoterRequest", "RemoveRaftVoterResponse", "UpdateRaftVoterRequest",
      "UpdateRaftVoterResponse");

  record View(String kind, Map<String, Object> fields) {}

  private Messages() {}

  static View view(String kind, Object... fields) {
    return new View(kind, Protocol.fields(fields));
  }

  static View ofRequest(ApiMessage data) {
    if (data instanceof FetchRequestData m) {
      var part = m.topics().get(0).partitions().get(0);
      return view("raft.Fetch", "term", part.currentLeaderEpoch(),
          "last_log_index", part.fetchOffset(), "last_log_term", part.lastFetchedEpoch());
    } else if (data instanceof VoteRequestData m) {
      var part = m.topics().get(0).partitions().get(0);
      return view(part.preVote() ? "raft.PreVote" : "RequestVote",
          "term", part.replicaEpoch() + (part.preVote() ? 1 : 0),
          "last_log_index", part.lastOffset(), "last_log_term", part.lastOffsetEpoch());
    } else if (data instanceof BeginQuorumEpochRequestData m) {
      return view("AppendEntries", "term", m.topics().get(0).partitions().get(0).leaderEpoch(),
          "prev_log_index", 0, "prev_log_term", 0, "entries", List.of(), "leader_commit", 0);
    } else if (data instanceof FetchSnapshotRequestData m) {
      var part = m.topics().get(0).partitions().get(0);
      return view("raft.FetchSnapshot", "term", part.currentLeaderEpoch());
    } else if (data instanceof EndQuorumEpochRequestData m) {
      return view(ownKind(m), "term", m.topics().get(0).partitions().get(0).leaderEpoch());
    }
    return view(ownKind(data));
  }

  static View ofResponse(ApiMessage data, ApiMessage request, Driver sender) {
    Responses.Status status = Responses.status(data);
    int term = status.epoch() < 0 ? sender.quorum.epoch() : status.epoch();
    if (request instanceof VoteRequestData m) {
      boolean isPreVote = m.topics().get(0).partitions().get(0).preVote();
      boolean isGranted = Responses.grantsVote(data);
      return view(isPreVote ? "raft.PreVoteReply" : "RequestVoteReply",
          "term", term + (isPreVote && isGranted ? 1 : 0), "vote_granted", isGranted);
    } else if (data instanceof BeginQuorumEpochResponseData) {
      return view(
          "AppendEntriesReply", "term", term, "success", status.isSuccess(), "match_index", 0);
    } else if (data instanceof FetchResponseData m) {
      if (!status.isSuccess()) return refusal(term);
      return ofFetch(term, Responses.part(m), (FetchRequestData) request, sender.host);
    } else if (data instanceof FetchSnapshotResponseData m) {
      return status.isSuccess() ? ofChunk(term, Responses.part(m), sender.host) : refusal(term);
    }
    View view = view(ownKind(data), "error", status.error().name());
    if (status.epoch() >= 0) view.fields.put("term", term);
    return view;
  }

  private static View ofFetch(
      int term, FetchResponseData.PartitionData part, FetchRequestData request, Host host) {
    var asked = request.topics().get(0).partitions().get(0);
    var end = part.divergingEpoch();
    if (end.epoch() >= 0) {
      return view("raft.FetchDiverged", "term", term,
          "last_log_index", asked.fetchOffset(), "last_log_term", asked.lastFetchedEpoch(),
          "end_index", end.endOffset(), "end_term", end.epoch());
    }
    // The leader names a snapshot to fetch in place of the entries.
    if (part.snapshotId().epoch() >= 0) return refusal(term);
    var entries = new ArrayList<Protocol.Entry>();
    for (RecordBatch batch : FetchResponse.recordsOrFail(part).batches()) {
      entries.addAll(Entries.of(batch, host.settings.membership));
    }
    return view("raft.FetchReply", "term", term,
        "prev_log_index", asked.fetchOffset(), "prev_log_term", asked.lastFetchedEpoch(),
        "entries", entries, "leader_commit", Math.max(0, part.highWatermark()));
  }

  private static View ofChunk(
      int term, FetchSnapshotResponseData.PartitionSnapshot part, Host host) {
    var end = new OffsetAndEpoch(part.snapshotId().endOffset(), part.snapshotId().epoch());
    View view = view("raft.FetchSnapshotReply", "term", term,
        "last_included_index", end.offset(), "last_included_term", end.epoch());
    if (host.settings.membership) view.fields.put("members", host.members(host.log.votersIn(end)));
    return view;
  }

  private static View refusal(int term) {
    return view("raft.FetchRefused", "term", term);
  }

  /** Returns Kafka's name for the type of a message. */
  static String ownKind(ApiMessage data) {
    return data.getClass().getSimpleName().replace("Data", "");
  }
}
