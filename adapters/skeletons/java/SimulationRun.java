import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * One random run of a cluster inside the adapter's process. It holds the servers and the messages
 * in flight, and takes moves: an event at a server, or the delivery or loss of a message. It takes
 * only moves that raft-ref can replay.
 */
final class SimulationRun {
  /** A move with its effects. */
  static final class Step {
    final SimulationMove move;
    final int node;
    final SimulationView before;
    final List<SimulationMessage> messages = new ArrayList<>();
    SimulationView now;
    Protocol.Outputs out;
    SimulationCounts.Kind rarest;

    private Step(SimulationMove move, SimulationView before) {
      this.move = move;
      this.before = before;
      node = move.node;
    }
  }

  /** Why a run is returned, and how raft-ref is to heal it; null for not at all. */
  record Result(String reason, double surprise, Map<String, Object> heal) {}

  /** A round of heartbeats that a server has received, and whose lease may still run. */
  private record Lease(int node, long term, long round) {}

  final Simulation sim;
  final Simulation.Mix mix;
  final SimulationView[] views; // by server, from 1
  final List<SimulationMove> moves = new ArrayList<>();

  // Pending messages arrive in the normal course of the run. Delayed ones are set aside until a
  // script releases them. Delivered ones are kept if the network may repeat them.
  final List<SimulationMessage> pending = new ArrayList<>();
  final List<SimulationMessage> delayed = new ArrayList<>();
  final List<SimulationMessage> delivered = new ArrayList<>();
  /** For each server, the servers that it cannot reach. */
  final SimulationSet[] cut;
  private int sent;
  private final List<Lease> leases = new ArrayList<>();
  private SimulationSet removed = SimulationSet.NONE;

  final SimulationKinds kinds;
  final SimulationScripts scripts;
  final SimulationHistory history;
  /** The greatest surprise so far. */
  Result best = new Result("", 0, null);
  /** The number of moves to return. */
  int bestLength;
  boolean hasEnded;

  SimulationRun(Simulation sim, Simulation.Mix mix) {
    this.sim = sim;
    this.mix = mix;
    views = new SimulationView[sim.everyone.size() + 1];
    for (int id : sim.everyone.ids()) views[id] = sim.view(id);
    cut = new SimulationSet[views.length];
    Arrays.fill(cut, SimulationSet.NONE);
    kinds = new SimulationKinds(this);
    scripts = new SimulationScripts(this);
    history = new SimulationHistory(this);
  }

  /** Copies a run, without its surprise. */
  SimulationRun(SimulationRun other, Simulation.Mix mix) {
    this.mix = mix;
    sim = other.sim;
    views = other.views.clone();
    moves.addAll(other.moves);
    pending.addAll(other.pending);
    delayed.addAll(other.delayed);
    delivered.addAll(other.delivered);
    cut = other.cut.clone();
    sent = other.sent;
    leases.addAll(other.leases);
    removed = other.removed;
    kinds = new SimulationKinds(this);
    scripts = new SimulationScripts(this, other.scripts);
    history = new SimulationHistory(this, other.history);
  }

  Map<String, Object> encoded() {
    var returned = moves.stream().limit(bestLength).map(SimulationMove::encoded).toList();
    var fields =
        Protocol.fields("moves", returned, "reason", best.reason, "surprise", best.surprise);
    if (best.heal != null) fields.put("heal", best.heal);
    return fields;
  }

  /** Returns the servers whose state meets a condition. */
  SimulationSet where(Predicate<SimulationView> condition) {
    long bits = 0;
    for (int id = 1; id < views.length; id++) {
      if (condition.test(views[id])) bits |= 1L << id;
    }
    return new SimulationSet(bits);
  }

  boolean isFifo() {
    return sim.request.network().equals("fifo");
  }

  /** Takes an event at a server, if the protocol allows it there. */
  void cause(int node, Protocol.Event event) {
    var move = SimulationMove.of(node, event);
    if (!sim.declares(move.standard().type)) return;
    if (move.isLike("contact_lost") || move.isLike("election_timeout")) expireLeases(node);
    if (allows(node, move.standard())) take(move);
  }

  private boolean allows(int node, Protocol.Event event) {
    SimulationView view = views[node];
    return switch (event.type) {
      case "persist" -> view.writes > 0;
      case "apply_turn" -> view.backlog > 0;
      case "compact" -> view.snapshot.index() < event.index && event.index <= view.last.index();
      case "lease_expired" -> view.leads && view.expired < event.round && event.round <= view.round;
      case "contact_lost", "election_timeout" ->
          leases.isEmpty() || leases.stream().noneMatch(lease -> lease.node == node);
      case "change" -> allowsChange(view.latest, new SimulationMembers(event.members));
      default -> true;
    };
  }

  private boolean allowsChange(SimulationMembers old, SimulationMembers next) {
    // A sole voter commits without any message. With a disk, the adapter must support that.
    int fewestVoters = !sim.declares("disk") || sim.declares("sole_voter_waits") ? 1 : 2;
    boolean isReused =
        sim.hasFeature("unique_ids") && next.staying().without(old.staying()).meets(removed);
    return next.voters().size() >= fewestVoters && !isReused
        && next.all().without(sim.everyone).isEmpty();
  }

  /** Ends the leases that depend on a server's timers (section 6.4.1 of the dissertation). */
  private void expireLeases(int node) {
    List<Lease> running = new ArrayList<>(leases);
    for (int i = running.size() - 1; i >= 0; i--) {
      Lease lease = running.get(i);
      if (lease.node != node) continue;
      Protocol.Event event = SimulationMove.newEvent("lease_expired");
      event.round = lease.round;
      for (int id : where(view -> view.term == lease.term).ids()) cause(id, event);
    }
  }

  /** Takes the arrival of a message that is pending, delayed, or was delivered before. */
  void deliver(SimulationMessage message) {
    boolean isFirst = pending.remove(message) || delayed.remove(message);
    if (isFirst && sim.request.network().equals("replayable")) delivered.add(message);
    take(SimulationMove.delivery(message, !isFirst));
  }

  /** Sets a pending message aside. On a link that keeps the order, it is lost instead. */
  void delay(SimulationMessage message) {
    pending.remove(message);
    if (isFifo()) take(SimulationMove.loss(message));
    else delayed.add(message);
  }

  /** Returns the messages in flight with the same sender and receiver, the oldest pending first. */
  List<SimulationMessage> onLink(SimulationMessage message) {
    List<SimulationMessage> link = new ArrayList<>(pending);
    link.addAll(delayed);
    link.removeIf(other -> other.from != message.from || other.to != message.to);
    return link;
  }

  /** Puts a message in flight, unless the network drops it. */
  private void send(SimulationMessage message) {
    boolean isDropped = switch (sim.request.network()) {
      case "fifo" -> onLink(message).size() >= sim.request.maxInFlight();
      case "once" -> merge(message);
      default -> false;
    };
    if (isDropped || !isServer(message.from) || !isServer(message.to)) return;
    message.number = sent++;
    pending.add(message);
  }

  /**
   * Returns whether an equal message is in flight. It takes the new one's place, even if it was
   * delayed.
   */
  private boolean merge(SimulationMessage message) {
    for (SimulationMessage other : onLink(message)) {
      if (!other.content.equals(message.content)) continue;
      if (!pending.remove(other)) delayed.remove(other);
      pending.add(other);
      return true;
    }
    return false;
  }

  private boolean isServer(int id) {
    return 1 <= id && id < views.length;
  }

  private void take(SimulationMove move) {
    if (hasEnded) return;
    moves.add(move);
    var step = new Step(move, views[move.node]);
    attempt(step);
    if (hasEnded || move.isLoss()) return;
    if (isFifo() && move.isLike("restart")) {
      pending.removeIf(message -> message.from == move.node || message.to == move.node);
    }
    long sentBefore = sent;
    for (Protocol.Message each : step.out.messages) {
      var message = new SimulationMessage(each);
      if (sim.request.network().equals("once")) message.content = Protocol.GSON.toJsonTree(each);
      if (!message.isPossibleFrom(move.node)) {
        kinds.suspect("impossible message", message.kind, step);
      }
      step.messages.add(message);
      send(message);
    }
    views[move.node] = step.now;
    move.after = List.of(step.now.term, step.now.last.index(), step.now.commit, sent - sentBefore);
    noteAssumptions(step);
    kinds.classify(step);
    scripts.react(step);
  }

  /** Fills in the outputs and the new state of a step. An exception ends the run. */
  private void attempt(Step step) {
    try {
      step.out = sim.execute(step.move);
      step.now = sim.view(step.node);
    } catch (RuntimeException | AssertionError | StackOverflowError thrown) {
      long symptom = SimulationHashes.crashSymptom(thrown, step.before.trigger(step.move));
      kinds.suspect("crash", symptom, step);
      hasEnded = true;
    }
  }

  /** Records what limits later events: running leases, and removed servers. */
  private void noteAssumptions(Step step) {
    if (step.before.leads && step.before.term == step.now.term) {
      removed = removed.or(step.before.latest.staying().without(step.now.latest.staying()));
    }
    if (!sim.declares("lease_expired")) return;
    SimulationMessage m = step.move.message;
    if (m != null && m.term == step.now.term && !m.isAcknowledgement) {
      leases.add(new Lease(step.node, m.term, m.round));
    }
    // A lease lasts while the leader of its term has not let that round expire.
    leases.removeIf(lease ->
        where(v -> v.leads && v.term == lease.term && v.expired < lease.round).isEmpty());
  }
}
