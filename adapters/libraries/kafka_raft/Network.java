import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.RaftMessage;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;
import org.apache.kafka.server.common.KRaftVersion;

/**
 * The connections of one process of Kafka's KRaft, in place of KafkaNetworkChannel and the socket
 * server.
 *
 * <p>Nothing is really sent. The checker raft-ref acts as the network: it gets each message as a
 * description, which it checks, and as a {@link Packet}, which it may later hand to the receiver's
 * {@link #deliver}. This class matches responses with their requests. Messages are translated after
 * each poll, since a future would swallow an exception in its callback.
 */
final class Network extends Api.Channel {
  /** Older requests count as lost, so that lost requests do not pile up. */
  private static final int MOST_CALLS = 32;
  /** A server without a leader may ask itself without end. The rest waits for the next event. */
  private static final int OWN_MESSAGES_PER_RUN = 2;

  private record Call(Node to, Packet request, CompletableFuture<RaftResponse.Inbound> reply) {}

  /** The request is the one that the packet answers, or null. */
  private record Outgoing(
      int to, Packet packet, ApiMessage request, Consumer<Protocol.Message> sender) {}

  private final Driver driver;
  private final Host host;
  private final TreeMap<Integer, Call> calls = new TreeMap<>();
  private final List<Packet> unanswered = new ArrayList<>();
  private final Queue<Outgoing> outgoing = new ArrayDeque<>();
  private final Queue<String> toItself = new ArrayDeque<>();
  private transient int ownMessages;
  private transient CompletableFuture<ApiMessage> lastResponse;

  Network(Driver driver) {
    this.driver = driver;
    host = driver.host;
  }

  @Override
  public int newCorrelationId() {
    return host.nextCorrelationId++;
  }

  @Override
  public ListenerName listenerName() {
    return Addresses.LISTENER;
  }

  @Override
  void send(RaftRequest.Outbound request, CompletableFuture<RaftResponse.Inbound> reply) {
    var packet = new Packet(true, request.correlationId(), request.data());
    if (packet.isFetch()) {
      for (Call call : calls.values()) {
        Promise.ONE_FETCH.check(!call.request.isFetch() || !isInFlight(call), "two are pending");
      }
    }
    calls.put(request.correlationId(), new Call(request.destination(), packet, reply));
    if (calls.size() > MOST_CALLS) calls.pollFirstEntry();
    // A server's port is its id.
    int to = request.destination().port();
    if (to == Addresses.NOBODY) toItself.add(packet.failure(Errors.BROKER_NOT_AVAILABLE).encode());
    else post(to, packet, null);
  }

  private void post(int to, Packet packet, ApiMessage request) {
    outgoing.add(new Outgoing(to, packet, request, host.sender()));
  }

  void deliver(int from, Packet packet) {
    if (packet.isRequest()) lastResponse = serve(from, packet);
    else complete(packet.correlationId(), packet.data());
    sendAll();
  }

  private CompletableFuture<ApiMessage> serve(int from, Packet request) {
    unanswered.add(request);
    var response = handle(request);
    response.thenAccept(data -> {
      unanswered.removeIf(each -> each == request);
      post(from, new Packet(false, request.correlationId(), data), request.data());
    });
    return response;
  }

  /** Queues a request for the client. In Kafka, the server around it answers ApiVersions. */
  CompletableFuture<ApiMessage> handle(Packet request) {
    ApiMessage data = request.data();
    if (data instanceof ApiVersionsRequestData) {
      var response = new ApiVersionsResponseData();
      response.supportedFeatures().add(new ApiVersionsResponseData.SupportedFeatureKey()
          .setName(KRaftVersion.FEATURE_NAME).setMaxVersion(Addresses.VERSIONS.max()));
      return CompletableFuture.completedFuture(response);
    }
    var inbound = new RaftRequest.Inbound(Addresses.LISTENER, request.correlationId(),
        data.highestSupportedVersion(), data, StoppedClock.NOW);
    return Api.handle(driver.client, inbound).thenApply(RaftMessage::data);
  }

  private void complete(int correlationId, ApiMessage response) {
    Call call = calls.remove(correlationId);
    if (call == null) return;
    call.reply.complete(new RaftResponse.Inbound(correlationId, response, call.to));
  }

  /** Fails all outstanding requests, as KafkaNetworkChannel does when their connections close. */
  void disconnect() {
    fail(call -> true, Errors.BROKER_NOT_AVAILABLE);
  }

  /**
   * Fails the outstanding requests to one server. Pre-votes are always supported: otherwise the
   * library campaigns without them, which the declared feature forbids.
   */
  void fail(int server, Errors error) {
    boolean sparesPreVotes = error == Errors.UNSUPPORTED_VERSION;
    fail(call -> call.to.port() == server && !(sparesPreVotes && call.request.isPreVote()), error);
  }

  private void fail(Predicate<Call> fails, Errors error) {
    for (Call call : calls.values().stream().filter(fails).toList()) {
      complete(call.request.correlationId(), call.request.failure(error).data());
    }
  }

  /** Lets time pass for the fetches that the server holds. Kafka does that on a timer thread. */
  void expireFetches(long ms) {
    driver.clock.expire(ms);
    while (!outgoing.isEmpty()) {
      Outgoing message = outgoing.remove();
      Messages.View view = viewOf(message);
      // An empty answer from a server that no longer leads must not count as a heartbeat.
      boolean isLate = !driver.quorum.isLeader() && List.of().equals(view.fields().get("entries"));
      if (isLate) view = Messages.view(Messages.EXPIRED_FETCH, "term", view.fields().get("term"));
      emit(message, view);
    }
  }

  void beginRun() {
    ownMessages = 0;
  }

  /** Reports the waiting messages to raft-ref, and takes one that the server has sent to itself. */
  void sendAll() {
    while (!outgoing.isEmpty()) {
      Outgoing message = outgoing.remove();
      emit(message, viewOf(message));
    }
    if (toItself.isEmpty() || ownMessages >= OWN_MESSAGES_PER_RUN) return;
    ownMessages++;
    Packet packet = Packet.decode(toItself.remove());
    if (packet.isRequest()) serve(host.id, packet);
    else complete(packet.correlationId(), packet.data());
  }

  private Messages.View viewOf(Outgoing message) {
    ApiMessage data = message.packet.data();
    FetchSizes.check(data, message.request, driver.config);
    if (message.request == null) return Messages.ofRequest(data);
    Errors error = Responses.status(data).error();
    boolean isUnexpected = error == Errors.UNKNOWN_SERVER_ERROR && !driver.hadDiskErrorInPoll();
    Promise.VALID_REQUESTS.check(!isUnexpected && error != Errors.INVALID_REQUEST,
        "%s fails with %s", ApiKeys.forId(data.apiKey()), error);
    return Messages.ofResponse(data, message.request, driver);
  }

  private void emit(Outgoing message, Messages.View view) {
    String payload = message.packet.encodable(host.settings.bareErrors).encode();
    if (view.kind().startsWith("AppendEntries")) {
      view.fields().put("name", Messages.ownKind(message.packet.data()));
    }
    if (host.isBroker() && view.kind().equals("raft.Fetch")) view.fields().put("by_observer", true);
    var sent = new Protocol.Message(host.id, message.to, view.kind(), view.fields(), payload);
    if (message.to == host.id) toItself.add(payload);
    else message.sender.accept(sent);
  }

  /** Returns the response to the request that was delivered last, or null while it is held. */
  ApiMessage lastResponse() {
    return lastResponse.getNow(null);
  }

  List<Packet> unanswered() {
    return unanswered;
  }

  /** Returns whether the client still waits for this response. */
  boolean awaits(Packet response) {
    Call call = calls.get(response.correlationId());
    return call != null && driver.requests.isResponseExpected(call.to, response.correlationId());
  }

  private boolean isInFlight(Call call) {
    return driver.requests.isResponseExpected(call.to, call.request.correlationId())
        && !driver.requests.hasRequestTimedOut(call.to, StoppedClock.NOW);
  }

  /** Returns whether each other voter has a request in flight, or one that has just failed. */
  boolean isBusyWithAllVoters() {
    return driver.voters().voterIds().stream().filter(id -> id != host.id)
        .map(id -> new Node(id, Addresses.of(id).getHostString(), id))
        .allMatch(node -> driver.requests.isBackingOff(node, StoppedClock.NOW)
            || driver.requests.remainingRequestTimeMs(node, StoppedClock.NOW) > 0);
  }
}
