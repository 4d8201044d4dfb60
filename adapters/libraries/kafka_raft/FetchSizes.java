import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.FetchSnapshotRequestData;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.raft.QuorumConfig;

/**
 * Checks that the fetches of Kafka's KRaft, and their responses, keep to the configured sizes.
 *
 * <p>{@link Network} passes it every outgoing message of a server under test. An excess is reported
 * to the checker raft-ref as a broken {@link Promise}, a guarantee of Kafka's documentation. A
 * response with a single batch may have any size, or else a large batch could never be fetched.
 */
final class FetchSizes {
  private FetchSizes() {}

  /** Checks an outgoing message. The request is the one that it answers, or null. */
  static void check(ApiMessage data, ApiMessage request, QuorumConfig config) {
    if (data instanceof FetchRequestData m) {
      checkSize("a request", m.maxBytes(), config.fetchMaxBytes());
    } else if (data instanceof FetchSnapshotRequestData m) {
      checkSize("a request", m.maxBytes(), config.fetchSnapshotMaxBytes());
    } else if (data instanceof FetchSnapshotResponseData m && Responses.status(m).isSuccess()) {
      int limit = ((FetchSnapshotRequestData) request).maxBytes();
      checkSize("a chunk", Responses.part(m).unalignedRecords().sizeInBytes(), limit);
    } else if (data instanceof FetchResponseData m && Responses.status(m).isSuccess()) {
      var records = FetchResponse.recordsOrFail(Responses.part(m));
      var batches = records.batches().iterator();
      if (batches.hasNext() && batches.next().sizeInBytes() < records.sizeInBytes()) {
        checkSize("a response", records.sizeInBytes(), ((FetchRequestData) request).maxBytes());
      }
    }
  }

  private static void checkSize(String what, int bytes, int limit) {
    Promise.FETCH_SIZE.check(bytes <= limit, "%s is for %s bytes, not %s", what, bytes, limit);
  }
}
