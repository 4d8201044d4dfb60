import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.utils.LogContext;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.NetworkChannel;
import org.apache.kafka.raft.RaftMessage;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;

/**
 * Hides the signatures that differ between versions of kafka-raft from the rest of the adapter
 * through which the checker raft-ref tests it. The build takes the Api.java of the tested version.
 * In 4.3, a request carries the future of its response.
 */
final class Api {
  static final LogContext LOG_CONTEXT = new LogContext();

  private Api() {}

  static CompletableFuture<RaftResponse.Outbound> handle(
      KafkaRaftClient<?> client, RaftRequest.Inbound request) {
    client.handle(request);
    return request.completion;
  }

  abstract static class Channel implements NetworkChannel {
    abstract void send(RaftRequest.Outbound request, CompletableFuture<RaftResponse.Inbound> reply);

    @Override
    public void send(RaftRequest.Outbound request) {
      send(request, request.completion);
    }

    @Override
    public void close() {}
  }

  static final class Inbox extends SteppedQueue {
    @Override
    public RaftMessage poll(long timeoutMs) {
      beforePoll(timeoutMs);
      return queue.poll(0);
    }

    @Override
    public void add(RaftMessage message) {
      queue.add(message);
    }
  }
}
