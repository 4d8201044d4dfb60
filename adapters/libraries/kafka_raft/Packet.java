import java.nio.ByteBuffer;
import java.util.Base64;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.message.VoteRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.UnalignedMemoryRecords;
import org.apache.kafka.raft.RaftUtil;

/**
 * A request or response of Kafka's KRaft, on its way through the checker raft-ref, which acts as
 * the network and holds each message as a text.
 *
 * <p>That text is Base64. Its bytes are a flag for a request, the correlation id, the API key, and
 * the message in Kafka's wire format, in its latest version.
 */
record Packet(boolean isRequest, int correlationId, ApiMessage data) {
  private static final int HEADER_BYTES = Byte.BYTES + Integer.BYTES + Short.BYTES;

  static Packet decode(String payload) {
    var bytes = ByteBuffer.wrap(Base64.getDecoder().decode(payload));
    boolean isRequest = bytes.get() == 1;
    int correlationId = bytes.getInt();
    var type = ApiMessageType.fromApiKey(bytes.getShort());
    ApiMessage data = isRequest ? type.newRequest() : type.newResponse();
    data.read(new ByteBufferAccessor(bytes), data.highestSupportedVersion());
    return new Packet(isRequest, correlationId, data);
  }

  String encode() {
    if (data instanceof FetchSnapshotResponseData response && !response.topics().isEmpty()) {
      alignRecords(Responses.part(response));
    }
    var cache = new ObjectSerializationCache();
    short version = data.highestSupportedVersion();
    var bytes = ByteBuffer.allocate(HEADER_BYTES + data.size(cache, version));
    bytes.put((byte) (isRequest ? 1 : 0)).putInt(correlationId).putShort(data.apiKey());
    data.write(new ByteBufferAccessor(bytes), cache, version);
    return Base64.getEncoder().encodeToString(bytes.array());
  }

  /** Replaces a chunk by records of the same bytes: only a socket can write unaligned records. */
  private static void alignRecords(FetchSnapshotResponseData.PartitionSnapshot part) {
    if (part.unalignedRecords() instanceof UnalignedMemoryRecords chunk) {
      part.setUnalignedRecords(MemoryRecords.readableRecords(chunk.buffer()));
    }
  }

  /** Returns this packet, or what is sent in its place if it cannot be encoded. */
  Packet encodable(boolean sendsBareError) {
    if (!(data instanceof FetchSnapshotResponseData response) || response.topics().isEmpty()
        || Responses.part(response).unalignedRecords() != null) return this;
    Promise.ENCODABLE.check(false, "a FetchSnapshot response has null as its records");
    if (sendsBareError) return failure(Errors.UNKNOWN_SERVER_ERROR);
    Responses.part(response).setUnalignedRecords(MemoryRecords.EMPTY);
    return this;
  }

  /** Returns a response to the same call that has nothing but this error. */
  Packet failure(Errors error) {
    var api = ApiKeys.forId(data.apiKey());
    return new Packet(false, correlationId, RaftUtil.errorResponse(api, error));
  }

  boolean isPreVote() {
    return data instanceof VoteRequestData m && m.topics().get(0).partitions().get(0).preVote();
  }

  boolean isFetch() {
    return data.apiKey() == ApiKeys.FETCH.id || data.apiKey() == ApiKeys.FETCH_SNAPSHOT.id;
  }

  /** Returns whether the success of this call renews the timers of leader and follower. */
  boolean showsContact() {
    return isFetch() || data.apiKey() == ApiKeys.UPDATE_RAFT_VOTER.id;
  }
}
