import java.util.List;
import java.util.function.IntToDoubleFunction;

/**
 * Draws the details of the events in a random run inside an adapter, such as the index of a
 * compaction or the members of a change. SimulationScripts decides when an event comes.
 *
 * <p>A <i>standard</i> event is one that the checker raft-ref knows for every Raft. A <i>custom</i>
 * event is a further call or fault that the adapter has declared. The <i>chosen</i> server is the
 * one that the run's present script is about.
 */
final class SimulationEvents {
  private final SimulationRun run;
  private final Simulation sim;

  SimulationEvents(SimulationRun run) {
    this.run = run;
    sim = run.sim;
  }

  /** Returns a custom event that a server's state allows, by these weights; or null. */
  Protocol.Event drawCustom(int node, IntToDoubleFunction weight) {
    SimulationView view = run.views[node];
    int drawn = sim.weighted(
        sim.events.size(), i -> fits(sim.events.get(i), view) ? weight.applyAsDouble(i) : 0);
    if (drawn < 0) return null;
    Protocol.CustomEvent kind = sim.events.get(drawn);
    List<Protocol.ListedEvent> offered = offers(kind, view);
    if (!offered.isEmpty()) return customEvent(node, kind, sim.oneOf(offered).argument());
    if ("server".equals(kind.argument)) return customEvent(node, kind, sim.oneOf(sim.everyone));
    return customEvent(node, kind, sim.upTo(kind.max));
  }

  private static boolean fits(Protocol.CustomEvent kind, SimulationView view) {
    boolean hasRole = kind.roles == null || kind.roles.isEmpty() || kind.roles.contains(view.role);
    return hasRole && !(kind.listedOnly && offers(kind, view).isEmpty());
  }

  private static List<Protocol.ListedEvent> offers(Protocol.CustomEvent kind, SimulationView view) {
    if (view.offered.isEmpty()) return List.of();
    return view.offered.stream().filter(offer -> offer.name().equals(kind.name)).toList();
  }

  Protocol.Event customEvent(int node, Protocol.CustomEvent kind, long argument) {
    Protocol.Event event = SimulationMove.newEvent("custom");
    event.name = kind.name;
    event.argument = argument;
    if (kind.like != null) event.like = event(node, kind.like);
    return event;
  }

  /** Draws the argument of a standard event. The server may have to refuse it. */
  Protocol.Event event(int node, String name) {
    SimulationView view = run.views[node];
    SimulationScripts scripts = run.scripts;
    Protocol.Event event = SimulationMove.newEvent(name);
    switch (name) {
      case "propose" -> event.command = "v" + (scripts.commands + 1);
      case "read" -> {
        event.read = 1;
        while (view.reads.contains(event.read)) event.read++;
      }
      case "compact" -> {
        long first = view.snapshot.index();
        boolean isAnywhere = !scripts.isHealing && sim.chance(0.25);
        event.index = isAnywhere ? first + sim.upTo(view.last.index() - first) : view.commit;
      }
      case "transfer" -> event.target = sim.oneOf(SimulationSet.of(scripts.chosen).without(node));
      case "lease_expired" -> event.round = view.round - sim.upTo(1);
      case "change" -> event.members = change(view.latest);
      default -> {}
    }
    return event;
  }

  /**
   * Leaves a joint configuration, or adds, removes, promotes or demotes the chosen server and
   * perhaps others. One change in ten need not be valid.
   */
  private Protocol.Members change(SimulationMembers old) {
    boolean isCareless = !run.scripts.isHealing && sim.chance(0.1);
    SimulationSet voters = old.voters(), outgoing = SimulationSet.NONE;
    SimulationSet learners = old.learners().without(voters);
    if (!old.isJoint() || isCareless) {
      boolean mayBeSingle = sim.hasFeature("single_server_changes");
      boolean isJoint = drawsJoint();
      var chosen = SimulationSet.of(run.scripts.chosen);
      var moved = (isJoint || isCareless) && sim.chance(0.6) ? sim.some(0.75) : chosen;
      // A moved voter leaves or becomes a learner, a moved learner is promoted or dropped, and a
      // moved non-member joins as a voter or a learner.
      var toLearners =
          moved.and(sim.some(0.5)).and(voters.or(sim.some(0.5))).without(old.learners());
      var dropped = moved.and(old.learners()).and(sim.some(0.25));
      voters = voters.xor(moved).without(toLearners).without(dropped);
      learners = learners.without(moved).or(toLearners);
      if (voters.isEmpty()) {
        voters = chosen;
        learners = learners.without(chosen);
      }
      if (isJoint && (mayBeSingle || !voters.equals(old.voters()))) outgoing = old.voters();
    }
    return new SimulationMembers(voters, outgoing, learners).listed();
  }

  private boolean drawsJoint() {
    boolean mayBeSingle = sim.hasFeature("single_server_changes");
    return sim.hasFeature("joint_consensus") && (!mayBeSingle || sim.chance(0.4));
  }

  /**
   * Changes the members, as an operator does, until one server is the only voter or, if it adds
   * servers, the only voter that remains. The messages of the last change are left in flight.
   */
  void reconfigure(int kept, boolean addsServers) {
    int leader = run.scripts.leader();
    if (leader == 0) return;
    SimulationSet others = sim.everyone.without(run.views[leader].latest.voters());
    SimulationSet goal = (addsServers ? others : SimulationSet.NONE).with(kept);
    for (int left = sim.everyone.size(); left >= 0 && run.views[leader].leads; left--) {
      SimulationMembers old = run.views[leader].latest, next = changeTowards(goal, old, leader);
      if (next.equals(old)) return;
      Protocol.Event event = SimulationMove.newEvent("change");
      event.members = next.listed();
      run.cause(leader, event);
      boolean isLast =
          next.voters().equals(goal) && (!next.isJoint() || sim.hasFeature("auto_leave"));
      if (isLast || run.views[leader].latest.equals(old)) return;
      run.scripts.exchange(1, false);
    }
  }

  /** Returns the next configuration on the way to these voters. The leader leaves last. */
  private SimulationMembers changeTowards(SimulationSet goal, SimulationMembers old, int leader) {
    SimulationSet voters = old.voters(), outgoing = SimulationSet.NONE;
    SimulationSet joining = goal.without(voters), leaving = voters.without(goal).without(leader);
    if (old.isJoint() || voters.equals(goal)) {
      return new SimulationMembers(voters, outgoing, old.learners().without(voters));
    }
    if (drawsJoint()) {
      outgoing = voters;
      voters = goal;
    } else if (!joining.isEmpty()) {
      voters = voters.with(sim.oneOf(joining));
    } else {
      voters = leaving.isEmpty() ? goal : voters.without(sim.oneOf(leaving));
    }
    // A machine that is replaced does not stay as a learner.
    SimulationSet demoted = goal.size() == 1 ? sim.some(0.5) : SimulationSet.NONE;
    SimulationSet learners = old.learners().or(old.voters().and(demoted));
    return new SimulationMembers(voters, outgoing, learners.without(voters));
  }
}
