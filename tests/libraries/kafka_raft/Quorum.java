import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.feature.SupportedVersionRange;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.network.TransferableChannel;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.SendBuilder;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.Endpoints;
import org.apache.kafka.raft.ExpirationService;
import org.apache.kafka.raft.FileQuorumStateStore;
import org.apache.kafka.raft.Isolation;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.MetadataLogConfig;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.raft.RaftMessage;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;
import org.apache.kafka.raft.RaftUtil;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.VoterSet;
import org.apache.kafka.raft.internals.KafkaRaftLog;
import org.apache.kafka.raft.internals.StringSerde;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.snapshot.FileRawSnapshotWriter;
import org.apache.kafka.snapshot.RecordsSnapshotWriter;

/**
 * KRaft servers on the public API, with Kafka's own files and default settings. The test moves the
 * clocks and the messages. Of the adapter, only the signatures in Api.java are used.
 */
final class Quorum {
  static final TopicPartition PARTITION = new TopicPartition("__cluster_metadata", 0);
  static final ListenerName LISTENER = new ListenerName("CONTROLLER");
  private static final SupportedVersionRange VERSIONS =
      new SupportedVersionRange((short) 0, (short) 1);

  private record Message(int from, int to, Runnable arrival) {}

  private final Map<Integer, Server> servers = new TreeMap<>();
  private final List<Message> inFlight = new ArrayList<>();
  /** The server whose port refuses connections, or 0. */
  private int dead;
  /** For each request, the failure that its sender gets if the connection closes. */
  private final List<Message> failures = new ArrayList<>();
  /** The bootstrap server and the settings of the processes that start from now on. */
  int bootstrapServer = 1;
  Map<String, Object> settings = Map.of();

  Quorum(Path parent, int voters, int size) throws IOException {
    var nodes = new HashMap<Integer, VoterSet.VoterNode>();
    for (int id = 1; id <= voters; id++) {
      nodes.put(id, VoterSet.VoterNode.of(key(id), endpoints(id), VERSIONS));
    }
    for (int id = 1; id <= size; id++) {
      Path directory = Files.createTempDirectory(parent, "server").resolve(PARTITION.toString());
      Files.createDirectory(directory);
      if (id <= voters) format(directory, VoterSet.fromMap(nodes));
      servers.put(id, new Server(id, directory));
    }
  }

  private static void format(Path directory, VoterSet voters) {
    var builder = new RecordsSnapshotWriter.Builder().setVoterSet(Optional.of(voters))
        .setRawSnapshotWriter(FileRawSnapshotWriter.create(directory, new OffsetAndEpoch(0, 0)));
    try (var writer = builder.build(new StringSerde())) {
      writer.freeze();
    }
  }

  static ReplicaKey key(int id) {
    return ReplicaKey.of(id, new Uuid(1, id));
  }

  private static InetSocketAddress address(int id) {
    return InetSocketAddress.createUnresolved("localhost", id);
  }

  private static Endpoints endpoints(int id) {
    return Endpoints.fromInetSocketAddresses(Map.of(LISTENER, address(id)));
  }

  Server at(int id) {
    return servers.get(id);
  }

  void restart(int id) throws IOException {
    at(id).log.close();
    reopen(id);
  }

  /** Restarts a server without the bytes that it has written since its last flush. */
  void cutPower(int id) throws IOException {
    at(id).log.close();
    try (var file = FileChannel.open(at(id).segment(), StandardOpenOption.WRITE)) {
      file.truncate(at(id).flushedBytes);
    }
    reopen(id);
  }

  private void reopen(int id) throws IOException {
    inFlight.removeIf(message -> message.from == id || message.to == id);
    servers.put(id, new Server(id, at(id).directory));
  }

  /** Closes all connections to a server, and refuses new ones. */
  void kill(int id) {
    dead = id;
    failures.stream().filter(failure -> failure.to == id).forEach(failure -> failure.arrival.run());
  }

  /** Delivers the messages of one link, in order. */
  void deliver(int from, int to) {
    for (Message message : List.copyOf(inFlight)) {
      if (message.from != from || message.to != to) continue;
      inFlight.remove(message);
      message.arrival.run();
      at(to).poll();
    }
  }

  /** Lets these servers exchange messages. Without a leader, they would never stop. */
  void settle(int... ids) {
    for (int round = 0; round < 20; round++) {
      for (int from : ids) {
        for (int to : ids) deliver(from, to);
      }
    }
  }

  /** Lets the first of these servers time out, and settles them. */
  void elect(int... ids) {
    at(ids[0]).pass(2000);
    settle(ids);
  }

  final class Server extends Api.Channel implements Time, ExpirationService {
    final KafkaRaftLog log;
    final KafkaRaftClient<String> client;
    /** The time that passes between two polls. */
    long pollMs;
    boolean failsFlushes;
    private long flushedBytes;
    private final int id;
    private final Path directory;
    private long now = 1_000_000;
    private int correlationId;

    Server(int id, Path directory) throws IOException {
      this.id = id;
      this.directory = directory;
      var scheduler = new KafkaScheduler(1);
      scheduler.startup();
      var files = new MetadataLogConfig(new AbstractConfig(MetadataLogConfig.CONFIG_DEF, Map.of()));
      log = KafkaRaftLog.createLog(
          PARTITION, Uuid.METADATA_TOPIC_ID, directory.toFile(), this, scheduler, files, id);
      client = new KafkaRaftClient<>(OptionalInt.of(id), key(id).directoryId().orElseThrow(),
          new StringSerde(), this, watchedLog(), this, this, Api.LOG_CONTEXT, true, "c",
          List.of(address(bootstrapServer)), endpoints(id), VERSIONS,
          new QuorumConfig(new AbstractConfig(QuorumConfig.CONFIG_DEF, settings)));
      var store = new FileQuorumStateStore(directory.resolve("quorum-state").toFile());
      client.initialize(Map.of(), store, new Metrics(), ignored -> {});
      poll();
    }

    private Path segment() {
      return directory.resolve("0".repeat(20) + ".log");
    }

    /** Returns the log, with a flush that may fail, and that notes what is durable. */
    private RaftLog watchedLog() {
      InvocationHandler handler = (proxy, method, arguments) -> {
        if (method.getName().equals("flush")) {
          if (failsFlushes) throw new UncheckedIOException(new IOException("fsync fails"));
          flushedBytes = segment().toFile().length();
        }
        try {
          return method.invoke(log, arguments);
        } catch (InvocationTargetException thrown) {
          throw thrown.getCause();
        }
      };
      Class<?>[] types = {RaftLog.class};
      return (RaftLog) Proxy.newProxyInstance(RaftLog.class.getClassLoader(), types, handler);
    }

    boolean leads() {
      return describe().errorCode() == 0;
    }

    /** Asks the server for the quorum. While that request is queued, poll does not sleep. */
    DescribeQuorumResponseData.PartitionData describe() {
      var response = handle(RaftUtil.singletonDescribeQuorumRequest(PARTITION));
      for (; !response.isDone(); now += pollMs) client.poll();
      var data = (DescribeQuorumResponseData) response.join();
      return data.topics().get(0).partitions().get(0);
    }

    void poll() {
      for (int i = 0; i < 3; i++) leads();
    }

    void pass(long ms) {
      now += ms;
      poll();
    }

    int epoch() {
      return client.leaderAndEpoch().epoch();
    }

    List<Integer> voters() {
      return servers.keySet().stream()
          .filter(each -> client.voterNode(each, LISTENER).isPresent()).toList();
    }

    void write(String... records) {
      client.prepareAppend(epoch(), List.of(records));
      client.schedulePreparedAppend();
      pass(25);
    }

    /** Returns the epoch and the value of the first record of the batch at this offset. */
    String recordAt(long offset) {
      var batch = log.read(offset, Isolation.UNCOMMITTED, 1).records.batches().iterator().next();
      String value = batch.isControlBatch() ? "a control record"
          : Utils.utf8(batch.iterator().next().value());
      return value + " of epoch " + batch.partitionLeaderEpoch();
    }

    void add(int voter) {
      handle(RaftUtil.addVoterRequest("c", 2000, key(voter), endpoints(voter), true));
      poll();
    }

    void remove(int voter) {
      handle(RaftUtil.removeVoterRequest("c", key(voter)));
      poll();
    }

    CompletableFuture<ApiMessage> handle(ApiMessage data) {
      if (data instanceof ApiVersionsRequestData) {
        var versions = new ApiVersionsResponseData();
        versions.supportedFeatures().add(new ApiVersionsResponseData.SupportedFeatureKey()
            .setName("kraft.version").setMaxVersion(VERSIONS.max()));
        return CompletableFuture.completedFuture(versions);
      }
      var request = new RaftRequest.Inbound(LISTENER, 0, data.highestSupportedVersion(), data, now);
      return Api.handle(client, request).thenApply(RaftMessage::data);
    }

    @Override
    void send(RaftRequest.Outbound request, CompletableFuture<RaftResponse.Inbound> reply) {
      int to = request.destination().port();
      var api = ApiKeys.forId(request.data().apiKey());
      Runnable fail = () -> reply.complete(new RaftResponse.Inbound(request.correlationId(),
          RaftUtil.errorResponse(api, Errors.BROKER_NOT_AVAILABLE), request.destination()));
      if (to == dead) fail.run();
      else failures.add(new Message(id, to, fail));
      inFlight.add(new Message(id, to, () -> at(to).handle(request.data()).thenAccept(data ->
          inFlight.add(new Message(to, id, () -> reply.complete(new RaftResponse.Inbound(
              request.correlationId(), received(data), request.destination())))))));
    }

    /** Returns a response as it comes out of a socket, with its records in memory. */
    private ApiMessage received(ApiMessage data) {
      short version = data.highestSupportedVersion();
      var send = SendBuilder.buildResponseSend(new ResponseHeader(0, (short) 0), data, version);
      try (var socket = new Socket((int) send.size())) {
        while (!send.completed()) send.writeTo(socket);
        ApiMessage copy = ApiMessageType.fromApiKey(data.apiKey()).newResponse();
        copy.read(new ByteBufferAccessor(socket.bytes.position(8)), version); // size and header
        return copy;
      } catch (IOException cause) {
        throw new UncheckedIOException(cause);
      }
    }

    public int newCorrelationId() { return correlationId++; }
    public ListenerName listenerName() { return LISTENER; }
    public long milliseconds() { return now; }
    public long nanoseconds() { return now * 1_000_000; }
    public void sleep(long ms) { now += ms; }
    public void waitObject(Object monitor, Supplier<Boolean> condition, long deadlineMs) {}
    public <T> CompletableFuture<T> failAfter(long ms) { return new CompletableFuture<>(); }
  }

  private record Socket(ByteBuffer bytes) implements TransferableChannel {
    Socket(int size) { this(ByteBuffer.allocate(size)); }

    public int write(ByteBuffer source) {
      int count = source.remaining();
      bytes.put(source);
      return count;
    }

    public long write(ByteBuffer[] sources, int from, int count) {
      return Arrays.stream(sources, from, from + count).mapToLong(this::write).sum();
    }

    public long transferFrom(FileChannel file, long position, long count) throws IOException {
      return file.transferTo(position, count, this);
    }

    public long write(ByteBuffer[] sources) { return write(sources, 0, sources.length); }
    public boolean hasPendingWrites() { return false; }
    public boolean isOpen() { return true; }
    public void close() {}
  }
}
