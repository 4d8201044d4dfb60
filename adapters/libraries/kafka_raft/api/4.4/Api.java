import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.NetworkChannel;
import org.apache.kafka.raft.RaftMessage;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;

/**
 * Hides the signatures that differ between versions of kafka-raft from the rest of the adapter
 * through which the checker raft-ref tests it. The build takes the Api.java of the tested version.
 * In 4.4, a call returns the future of its response.
 */
final class Api {
  static final LogContext LOG_CONTEXT = new LogContext();

  private Api() {}

  static CompletableFuture<RaftResponse.Outbound> handle(
      KafkaRaftClient<?> client, RaftRequest.Inbound request) {
    return client.handle(request).toCompletableFuture();
  }

  abstract static class Channel implements NetworkChannel {
    abstract void send(RaftRequest.Outbound request, CompletableFuture<RaftResponse.Inbound> reply);

    @Override
    public CompletionStage<RaftResponse.Inbound> send(RaftRequest.Outbound request) {
      var reply = new CompletableFuture<RaftResponse.Inbound>();
      send(request, reply);
      return reply;
    }

    @Override
    public void close() {}
  }

  static final class Inbox extends SteppedQueue {
    @Override
    public Optional<QueueEntry> poll(long timeoutMs) {
      beforePoll(timeoutMs);
      return queue.poll(0);
    }

    @Override
    public CompletionStage<RaftMessage> add(RaftMessage message) {
      return queue.add(message);
    }
  }
}
