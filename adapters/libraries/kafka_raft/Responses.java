import org.apache.kafka.common.message.AddRaftVoterResponseData;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.BeginQuorumEpochResponseData;
import org.apache.kafka.common.message.EndQuorumEpochResponseData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.message.RemoveRaftVoterResponseData;
import org.apache.kafka.common.message.UpdateRaftVoterResponseData;
import org.apache.kafka.common.message.VoteResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;

/**
 * Reads the error and the epoch of any response of Kafka's KRaft.
 *
 * <p>Each of Kafka's generated types has them in its own place: at the top, or in a partition, of
 * which KRaft has only one. The adapter through which the checker raft-ref tests KRaft needs both
 * to describe a response, and to tell whether a request has succeeded.
 */
final class Responses {
  /** The epoch is -1 if the response has none. */
  record Status(Errors error, int epoch) {
    Status(short code, int epoch) {
      this(Errors.forCode(code), epoch);
    }

    boolean isSuccess() {
      return error == Errors.NONE;
    }
  }

  private Responses() {}

  static Status status(ApiMessage data) {
    if (data instanceof FetchResponseData m) {
      if (m.errorCode() != 0) return new Status(m.errorCode(), -1);
      return new Status(part(m).errorCode(), part(m).currentLeader().leaderEpoch());
    } else if (data instanceof FetchSnapshotResponseData m) {
      if (m.errorCode() != 0) return new Status(m.errorCode(), -1);
      return new Status(part(m).errorCode(), part(m).currentLeader().leaderEpoch());
    } else if (data instanceof VoteResponseData m) {
      if (m.errorCode() != 0) return new Status(m.errorCode(), -1);
      var part = m.topics().get(0).partitions().get(0);
      return new Status(part.errorCode(), part.leaderEpoch());
    } else if (data instanceof BeginQuorumEpochResponseData m) {
      if (m.errorCode() != 0) return new Status(m.errorCode(), -1);
      var part = m.topics().get(0).partitions().get(0);
      return new Status(part.errorCode(), part.leaderEpoch());
    } else if (data instanceof EndQuorumEpochResponseData m) {
      if (m.errorCode() != 0) return new Status(m.errorCode(), -1);
      var part = m.topics().get(0).partitions().get(0);
      return new Status(part.errorCode(), part.leaderEpoch());
    } else if (data instanceof UpdateRaftVoterResponseData m) {
      return new Status(m.errorCode(), m.currentLeader().leaderEpoch());
    } else if (data instanceof AddRaftVoterResponseData m) {
      return new Status(m.errorCode(), -1);
    } else if (data instanceof RemoveRaftVoterResponseData m) {
      return new Status(m.errorCode(), -1);
    }
    return new Status(((ApiVersionsResponseData) data).errorCode(), -1);
  }

  static boolean grantsVote(ApiMessage data) {
    return data instanceof VoteResponseData m && m.errorCode() == 0
        && m.topics().get(0).partitions().get(0).voteGranted();
  }

  /** Returns whether a response is a success that does not send its receiver elsewhere. */
  static boolean acceptsFollower(ApiMessage data) {
    return status(data).isSuccess() && !(data instanceof FetchResponseData m
        && (part(m).divergingEpoch().epoch() >= 0 || part(m).snapshotId().epoch() >= 0));
  }

  static FetchResponseData.PartitionData part(FetchResponseData response) {
    return response.responses().get(0).partitions().get(0);
  }

  static FetchSnapshotResponseData.PartitionSnapshot part(FetchSnapshotResponseData response) {
    return response.topics().get(0).partitions().get(0);
  }
}
