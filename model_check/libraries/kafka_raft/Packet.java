import java.nio.ByteBuffer;
import java.util.Base64;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.UnalignedMemoryRecords;

/** A request or response. Its payload has Kafka's wire format, in the message's latest version. */
record Packet(boolean isRequest, int correlationId, ApiMessage data) {
  private static final int HEADER_BYTES = 7;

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
    } else if (part.unalignedRecords() == null) {
      Promise.ENCODABLE.check(false, "a FetchSnapshot response has null as its records");
      part.setUnalignedRecords(MemoryRecords.EMPTY); // so that its receiver is checked, too
    }
  }

  boolean isFetch() {
    return data.apiKey() == ApiKeys.FETCH.id || data.apiKey() == ApiKeys.FETCH_SNAPSHOT.id;
  }

  /** Returns whether the success of this call renews the timers of leader and follower. */
  boolean showsContact() {
    return isFetch() || data.apiKey() == ApiKeys.UPDATE_RAFT_VOTER.id;
  }
}
