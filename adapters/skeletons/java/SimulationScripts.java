import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Chooses the moves of a simulated run. Uniformly random moves seldom get far in Raft. So raft-ref
 * sends scripts, short lists of actions such as an election, a partition or a crash, with the rates
 * at which to draw them. This class follows them, and delivers messages in between.
 */
final class SimulationScripts {
  /** The most moves for each server that follow one action. */
  private static final int SETTLING = 20;
  /** The polls in a row, for each server, after which further polls stay in flight. */
  private static final int POLLING = 4;
  /** The elections without a winner after which faults end; after twice as many, the run. */
  private static final int FAILED_ELECTIONS = 3;
  /** The standard events of takeRarest. Those from "propose" on are for leaders. */
  private static final List<String> TRIED = List.of("election_timeout", "restart", "read",
      "compact", "request_timeout", "propose", "change", "transfer", "heartbeat_timeout",
      "quorum_check");

  /** The server that the present script is about. */
  int chosen;
  /** Whether the next script is about the last step's server. */
  boolean isInterrupted;
  boolean isHealing;
  /** The servers whose writes, or whose apply threads, are held back. */
  SimulationSet slowDisks = SimulationSet.NONE, slowAppliers = SimulationSet.NONE;
  int commands;
  private int failedElections;

  private final SimulationRun run;
  private final Simulation sim;
  private final Simulation.Mix mix;
  private final SimulationEvents events;

  SimulationScripts(SimulationRun run) {
    this.run = run;
    sim = run.sim;
    mix = run.mix;
    events = new SimulationEvents(run);
  }

  /** Copies what the scripts remember, for a copy of their run. */
  SimulationScripts(SimulationRun run, SimulationScripts other) {
    this(run);
    chosen = other.chosen;
    slowDisks = other.slowDisks;
    slowAppliers = other.slowAppliers;
    commands = other.commands;
    failedElections = other.failedElections;
  }

  /** Draws and follows scripts until the run has this length. */
  void followScripts(int length) {
    followUp();
    for (int tries = 0; run.moves.size() < length && tries < length; tries++) {
      if (run.hasEnded || failedElections >= 2 * FAILED_ELECTIONS) return;
      chosen = isInterrupted ? lastNode() : sim.oneOf(sim.everyone);
      int drawn = sim.weighted(mix.scripts().length, i -> mix.scripts()[i]);
      for (Simulation.Action action : sim.request.scripts()[drawn]) follow(action);
    }
  }

  private void follow(Simulation.Action action) {
    // An action at the leader mostly gets one first, unless it is to follow a rare step at once.
    if (action.at().equals("leader") && !isInterrupted && leader() == 0 && sim.chance(0.8)) {
      elect(sim.everyone);
      exchange(1, false);
    }
    perform(action.what(), serversAt(action.at()));
    isInterrupted = false;
    if (action.then().equals("all")) {
      exchange(1, false);
    } else if (action.then().equals("some")) {
      exchange(mix.delivery(), true);
      followUp();
    }
  }

  /** May take a few rare steps at the server whose step has interrupted an exchange. */
  private void followUp() {
    while (isInterrupted && sim.chance(0.5)) takeRarest(lastNode());
  }

  private int lastNode() {
    return run.moves.getLast().node;
  }

  /** May interrupt the exchange of messages after a rare or critical step, and keeps a rare run. */
  void react(SimulationRun.Step step) {
    SimulationView before = step.before, now = step.now;
    if (now.leads && (!before.leads || now.commit > before.commit)) failedElections = 0;
    if (step.move.isLike("propose")) commands++;
    boolean isRare = sim.counts.isRare(step.rarest);
    boolean isCritical = !now.role.equals(before.role) || now.vote != before.vote
        || now.commit != before.commit || !now.snapshot.equals(before.snapshot)
        || !now.inForce.equals(before.inForce) || now.due.size() > before.due.size();
    isInterrupted = (isRare || isCritical) && sim.chance(mix.curiosity());
    if (isRare && !isHealing && !run.hasEnded) sim.keep(run, step.rarest);
  }

  SimulationSet leaders() {
    return run.where(view -> view.leads);
  }

  /** Returns a leader that reaches a quorum in its term, or 0. */
  int leader() {
    for (int leader : leaders().ids()) {
      SimulationView view = run.views[leader];
      SimulationSet reached = run.where(other -> other.term <= view.term).without(run.cut[leader]);
      boolean votes = view.inForce.votes(leader) || view.committed.votes(leader);
      if (votes && view.inForce.isQuorum(reached)) return leader;
    }
    return 0;
  }

  private SimulationSet serversAt(String name) {
    return switch (name) {
      case "leader" -> leader() == 0 ? leaders() : SimulationSet.of(leader());
      case "any_leader" -> leaders();
      case "follower" -> sim.everyone.without(leaders());
      case "other" -> sim.everyone.without(chosen);
      default -> SimulationSet.of(chosen);
    };
  }

  private void perform(String action, SimulationSet among) {
    int node = sim.oneOf(among);
    SimulationSet alone = SimulationSet.of(node);
    switch (action) {
      case "choose" -> chosen = node;
      case "elect" -> elect(among);
      case "isolate" -> {
        boolean isPair = sim.everyone.size() >= 5 && sim.chance(0.5);
        split(isPair ? alone.with(sim.oneOf(sim.everyone)) : alone);
      }
      case "partition" -> {
        for (int id : sim.everyone.ids()) run.cut[id] = sim.some(0.25).without(id);
      }
      case "mute" -> run.cut[node] = sim.everyone.without(node);
      case "connect" -> split(SimulationSet.NONE);
      case "pause_disk" -> slowDisks = alone;
      case "pause_apply" -> slowAppliers = alone;
      case "resume" -> slowDisks = slowAppliers = SimulationSet.NONE;
      case "release" -> resend(node, run.delayed);
      case "duplicate" -> resend(node, run.delivered);
      case "shrink", "replace" -> events.reconfigure(chosen, action.equals("replace"));
      case "crash_in_write" -> crashInWrite(among);
      case "rarest" -> takeRarest(node);
      case "custom" -> causeCustom(node, kind -> true);
      default -> request(node, action);
    }
  }

  /**
   * Exchanges messages until one of these servers crashes between two storage operations. That
   * server becomes the chosen one.
   */
  private void crashInWrite(SimulationSet among) {
    for (int left = SETTLING * run.views.length; left > 0 && !run.hasEnded; left--) {
      SimulationMessage message = nextMessage(false);
      boolean mayWork = message == null || sim.chance(mix.writing());
      SimulationSet writing = among.and(run.where(view -> view.writes > 1));
      if (mayWork && !writing.isEmpty()) {
        int node = sim.oneOf(writing), inFlight = run.pending.size();
        run.cause(node, SimulationMove.newEvent("persist"));
        if (run.pending.size() == inFlight && run.views[node].writes > 0 && sim.chance(0.5)) {
          chosen = node;
          run.cause(node, SimulationMove.newEvent("restart"));
          return;
        }
      } else if (!mayWork || !work()) {
        if (message == null) return;
        run.deliver(message);
      }
    }
  }

  /** Cuts exactly the links between some servers and the others. */
  private void split(SimulationSet side) {
    SimulationSet others = sim.everyone.without(side);
    for (int id : sim.everyone.ids()) run.cut[id] = side.has(id) ? others : side;
  }

  /** Returns whether a quorum that a server reaches has no newer log. */
  boolean canWin(int node) {
    SimulationView view = run.views[node];
    SimulationSet willing = run.where(other -> view.isAtLeast(other) && !other.isShutDown);
    return view.inForce.votes(node) && view.inForce.isQuorum(willing.without(run.cut[node]));
  }

  /** Starts an election, mostly at a server that can win, after its voters have lost contact. */
  private void elect(SimulationSet among) {
    failedElections++; // until a leader appears; see react
    if (failedElections >= FAILED_ELECTIONS) {
      split(SimulationSet.NONE);
      slowDisks = slowAppliers = SimulationSet.NONE;
    }
    SimulationSet followers = among.without(leaders());
    SimulationSet winners = followers.and(sim.where(this::canWin));
    int candidate = sim.oneOf(!winners.isEmpty() && sim.chance(0.85) ? winners : followers);
    for (int id : sim.everyone.without(run.cut[candidate]).without(candidate).ids()) {
      SimulationView view = run.views[id];
      if (view.leads && sim.chance(0.3)) {
        request(id, "quorum_check"); // the first check may still find a quorum
        request(id, "quorum_check");
      } else if (!view.leads && (view.hasContact || sim.declares("lease_expired"))) {
        request(id, "contact_lost");
      }
    }
    request(candidate, "election_timeout");
  }

  /** Takes the event or old message at a server whose situation is the least tried. */
  private void takeRarest(int node) {
    List<SimulationMove> moves = movesAt(node);
    int drawn = sim.weighted(moves.size(), i -> {
      double tries = 1 + run.kinds.frequency(moves.get(i));
      return 1 / (tries * tries);
    });
    if (drawn < 0) return;
    SimulationMove move = moves.get(drawn);
    if (move.message != null) run.deliver(move.message);
    else if (move.isCustom()) run.cause(node, move.event);
    else request(node, move.event.type);
  }

  /** Returns the moves from which takeRarest draws. Standard events have no arguments yet. */
  private List<SimulationMove> movesAt(int node) {
    SimulationView view = run.views[node];
    List<SimulationMove> moves = new ArrayList<>();
    for (String name : TRIED) {
      if (name.equals("propose") && !view.leads) break;
      if (sim.declares(name) && (!name.equals("compact") || view.commit > view.snapshot.index())) {
        moves.add(SimulationMove.of(node, SimulationMove.newEvent(name)));
      }
    }
    for (int tries = 0; tries < 2; tries++) {
      Protocol.Event event = events.drawCustom(node, i -> sim.events.get(i).arms ? 0 : 1);
      if (event != null) moves.add(SimulationMove.of(node, event));
    }
    for (List<SimulationMessage> old : List.of(run.delayed, run.delivered)) {
      for (SimulationMessage message : old) {
        if (message.to != node || message.term < view.term) continue;
        moves.add(SimulationMove.delivery(message, old == run.delivered));
      }
    }
    return moves;
  }

  /** Delivers a few consecutive old messages to a server, as a transport that reconnects does. */
  private void resend(int node, List<SimulationMessage> messages) {
    List<SimulationMessage> old = messages.stream().filter(message -> message.to == node).toList();
    if (old.isEmpty()) return;
    // A uniform draw would nearly always begin with one of the common kinds.
    Map<Long, Integer> alike = new HashMap<>();
    for (SimulationMessage message : old) alike.merge(message.kind, 1, Integer::sum);
    int first = sim.weighted(old.size(), i -> (i + 1.0) / alike.get(old.get(i).kind));
    for (SimulationMessage message : old.subList(first, old.size())) {
      run.deliver(message);
      if (sim.chance(0.4)) return;
    }
  }

  /** Delivers messages and completes pending work, while a draw with this probability succeeds. */
  void exchange(double probability, boolean hasFaults) {
    int most = SETTLING * run.views.length;
    SimulationSet retried = SimulationSet.NONE;
    for (int taken = 0; taken < most && !run.hasEnded && sim.chance(probability); taken++) {
      if (!advance(hasFaults)) {
        SimulationSet waiting = overdue().without(retried);
        if (waiting.isEmpty()) return;
        int node = sim.oneOf(waiting);
        retried = retried.with(node);
        request(node, "request_timeout");
      }
      if (hasFaults && isInterrupted) return;
    }
  }

  /** Returns the servers of a quiet cluster whose lost request may hold up replication. */
  private SimulationSet overdue() {
    int leader = sim.declares("request_timeout") && !isHealing ? leader() : 0;
    if (leader == 0) return SimulationSet.NONE;
    SimulationView view = run.views[leader];
    SimulationSet linked = sim.where(id -> !run.cut[id].has(leader)).without(run.cut[leader]);
    SimulationSet waiting = linked.without(leader).and(run.where(other ->
        view.hasUncommitted() || other.commit < view.commit || !other.last.equals(view.last)));
    boolean isUnannounced = run.where(other -> other.term != view.term).meets(linked);
    return isUnannounced ? waiting.with(leader) : waiting;
  }

  /** Returns whether only polls are in flight, and nothing else has happened for long. */
  private boolean onlyPolls() {
    int first = run.moves.size() - POLLING * sim.everyone.size();
    return first >= 0 && run.pending.stream().allMatch(SimulationMessage::isPoll)
        && run.moves.subList(first, run.moves.size()).stream()
            .allMatch(move -> move.message != null && move.message.isPoll());
  }

  /** Handles one message or piece of work, and returns whether any was pending. */
  private boolean advance(boolean hasFaults) {
    SimulationMessage message = nextMessage(hasFaults);
    if (message == null || message.isPoll() && onlyPolls()) return work();
    if ((isHealing || sim.chance(mix.writing())) && work()) return true;
    if (hasFaults && sim.chance(mix.delay())) {
      run.delay(message);
    } else {
      arm(message.to);
      run.deliver(message);
    }
    return true;
  }

  /** Returns a message that can arrive, or null. It delays messages on links that are cut. */
  private SimulationMessage nextMessage(boolean mayReorder) {
    while (!run.pending.isEmpty()) {
      SimulationMessage message = run.pending.getFirst();
      if (mayReorder && sim.chance(mix.reordering())) {
        message = sim.oneOf(run.pending);
        if (run.isFifo()) message = run.onLink(message).getFirst();
      }
      if (!run.cut[message.from].has(message.to)) return message;
      run.delay(message);
    }
    return null;
  }

  /** Completes a write, a turn of an apply thread or a due event. Returns whether any waited. */
  private boolean work() {
    SimulationSet writing = run.where(view -> view.writes > 0).without(slowDisks);
    SimulationSet applying = run.where(view -> view.backlog > 0).without(slowAppliers);
    SimulationSet owing = run.where(view -> !view.due.isEmpty()).without(slowAppliers);
    int waiting = writing.size() + applying.size() + owing.size();
    if (waiting == 0) return false;
    int drawn = sim.random.nextInt(waiting);
    if (drawn < writing.size()) request(sim.oneOf(writing), "persist");
    else if (drawn < writing.size() + applying.size()) request(sim.oneOf(applying), "apply_turn");
    else causeDue(sim.oneOf(owing));
    return true;
  }

  private void causeDue(int node) {
    Protocol.ListedEvent due = sim.oneOf(run.views[node].due);
    for (Protocol.CustomEvent kind : sim.events) {
      if (!kind.name.equals(due.name())) continue;
      run.cause(node, events.customEvent(node, kind, due.argument()));
    }
  }

  /** Causes a standard event, or sometimes a custom event that is like it. */
  void request(int node, String name) {
    arm(node);
    // That is four times as likely as an armed fault, and never happens in the fault-free phase.
    boolean isReplaced = !isHealing && sim.chance(4 * mix.custom());
    if (!isReplaced || !causeCustom(node, kind -> name.equals(kind.like))) {
      run.cause(node, events.event(node, name));
    }
  }

  /** Sometimes prepares a fault for the next step of a server. */
  private void arm(int node) {
    if (!isHealing && sim.chance(mix.custom())) {
      causeCustom(node, kind -> kind.arms && kind.like == null);
    }
  }

  /** Draws one of the custom events that fit, and returns whether there was any. */
  private boolean causeCustom(int node, Predicate<Protocol.CustomEvent> fits) {
    var event = events.drawCustom(node, i -> fits.test(sim.events.get(i)) ? mix.events()[i] : 0);
    if (event != null) run.cause(node, event);
    return event != null;
  }
}
