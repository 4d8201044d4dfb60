import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.utils.LogContext;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.NetworkChannel;
import org.apache.kafka.raft.RaftMessage;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;

/** The signatures of kafka-raft 4.3, in which requests carry their futures. */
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
