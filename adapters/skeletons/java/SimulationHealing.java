/**
 * Looks for a stall at the end of a random run inside an adapter.
 *
 * <p>To <i>heal</i> a run is to end its faults, perhaps with a minority left down, and to fire
 * timers until all other servers have caught up with a leader. The cluster must then serve a
 * request, the <i>workload</i>. A <i>symptom</i> is a hash of how it falls short, and 0 if it does
 * not.
 *
 * <p>This is only a guess. A run with a new symptom is returned to the checker raft-ref, which
 * heals it again, with more time and with the exemptions that a correct Raft needs.
 */
final class SimulationHealing extends SimulationHashes {
  /** The most rounds of timers in which a cluster may recover. */
  private static final int MOST_PERIODS = 30;

  /** The rounds in a row without progress that do not yet count as a stall. */
  private static final int MOST_IDLE_PERIODS = 8;

  private final SimulationRun run;
  private final Simulation sim;
  private final SimulationScripts scripts;
  private final SimulationView[] views;
  private final SimulationSet up;

  SimulationHealing(SimulationRun run) {
    this.run = run;
    sim = run.sim;
    scripts = run.scripts;
    views = run.views;
    up = drawUp();
  }

  void heal() {
    int length = run.moves.size();
    SimulationSet down = sim.everyone.without(up);
    scripts.isHealing = true;
    scripts.slowDisks = scripts.slowAppliers = down;
    for (int id : sim.everyone.ids()) run.cut[id] = down.has(id) ? sim.everyone : down;
    while (!run.isFifo() && !run.pending.isEmpty()) run.delay(run.pending.getFirst());
    String workload = "none";
    long symptom = recover();
    if (symptom == 0 && scripts.leader() != 0 && !run.mix.workload().equals("none")) {
      workload = run.mix.workload();
      symptom = serve();
    }
    if (symptom == 0 || run.hasEnded) return;
    double surprise = sim.counts.ofSuspect(hash(text(workload), symptom)) / 2;
    if (surprise > run.best.surprise()) {
      run.best = new SimulationRun.Result(
          "stall", surprise, Protocol.fields("without", down.list(), "workload", workload));
      run.bestLength = length;
    }
  }

  /** Returns all servers, or servers that are still a quorum of every configuration. */
  private SimulationSet drawUp() {
    SimulationSet drawn = sim.everyone;
    for (int tries = sim.chance(0.5) ? views.length : 0; tries > 0; tries--) {
      SimulationSet fewer = drawn.without(sim.oneOf(sim.everyone));
      if (hasQuorums(fewer)) drawn = fewer;
    }
    return drawn;
  }

  private boolean hasQuorums(SimulationSet set) {
    return sim.everyone.equals(run.where(view ->
        view.latest.isQuorum(set) && view.committed.isQuorum(set) && view.inForce.isQuorum(set)));
  }

  /** Causes an event at a server, with all that follows from it. */
  private void settle(int node, String name) {
    scripts.request(node, name);
    scripts.exchange(1, false);
  }

  private void settle(SimulationSet servers, String name) {
    for (int id : servers.ids()) settle(id, name);
  }

  /**
   * Fires timers until the servers that are up have caught up with a leader. Returns the symptom if
   * they do not, and otherwise 0.
   */
  private long recover() {
    scripts.exchange(1, false);
    long progress = 0;
    for (int period = 0, idle = 0; period < MOST_PERIODS && !run.hasEnded; period++) {
      long symptom = symptom();
      long earlier = progress;
      if (symptom == 0) break;
      if (sim.declares("request_timeout")) settle(up, "request_timeout");
      int leader = scripts.leader();
      int start = run.moves.size();
      if (leader != 0) {
        heartbeats(leader, idle);
      } else {
        boolean hasCandidate = campaign(idle);
        if (!hasCandidate) break;
      }
      progress = leader;
      for (int id : up.ids()) progress = hash(progress, views[id].commit, views[id].last.index());
      idle = progress == earlier ? idle + 1 : 0;
      if (idle > MOST_IDLE_PERIODS && hasQuorums(up)) return hash(symptom, lastArrival(start));
    }
    return 0;
  }

  /** Starts an election at a server that can win, and returns whether there is any. */
  private boolean campaign(int idle) {
    int[] winners = sim.where(scripts::canWin).and(up).ids();
    if (winners.length == 0) return false;
    // Old leaders get time to step down, and the possible winners take turns of three rounds.
    settle(scripts.leaders().and(up), idle % 3 == 0 ? "heartbeat_timeout" : "quorum_check");
    settle(up.without(scripts.leaders()), "contact_lost");
    settle(winners[idle / 3 % winners.length], "election_timeout");
    return true;
  }

  /** Lets time pass at a leader. The longer the cluster is idle, the more timers fire. */
  private void heartbeats(int leader, int idle) {
    SimulationView view = views[leader];
    settle(leader, "heartbeat_timeout");
    if (view.transferee != 0) settle(leader, "transfer_timeout");
    if (view.last.term() != view.term && !sim.hasFeature("noop")) settle(leader, "propose");
    if (idle == 3 && view.snapshot.index() > 0 && !view.firstMembers.equals(view.inForce)) {
      settle(leader, "compact"); // a new member may refuse a snapshot that lacks it
    }
    if (idle > 0) {
      SimulationSet ahead = run.where(other -> other.term > view.term);
      settle(ahead.and(up).and(view.inForce.voting()), "election_timeout");
    }
    if (idle > 1 && sim.declares("request_timeout")) { // heartbeats need not reset these timers
      SimulationSet lost =
          run.where(other -> !other.role.equals("follower") || other.term < view.term);
      settle(lost.and(up).without(leader), "election_timeout");
    }
  }

  /** Returns the kind of the last message that has arrived since the run had this length. */
  private long lastArrival(int length) {
    long kind = 0;
    for (SimulationMove move : run.moves.subList(length, run.moves.size())) {
      if (move.message != null && !move.isLoss()) kind = move.message.kind;
    }
    return kind;
  }

  /** Returns a hash of how the servers that are up fall short of an idle cluster, or 0. */
  private long symptom() {
    int leader = scripts.leader();
    if (leader == 0) {
      return hash(text("no leader"), bits(scripts.leaders().meets(up), up.equals(sim.everyone)));
    }
    SimulationView view = views[leader];
    SimulationMembers members = view.inForce;
    for (int id : members.all().and(up).ids()) {
      SimulationView other = views[id];
      boolean hasLog = other.last.equals(view.last);
      if (other.isShutDown || hasLog && other.commit >= view.commit) continue;
      return hash(text("lagging"), text(other.role), order(other.term, view.term),
          bits(members.votes(id), hasLog, other.last.index() < view.snapshot.index()));
    }
    long waits = bits(view.hasUncommitted(), view.transferee != 0, run.history.owesRead(leader),
        members.isJoint() && sim.hasFeature("auto_leave"),
        run.where(other -> other.openCalls > 0).meets(up));
    return waits == 0 ? 0 : hash(waits, bits(members.isJoint(), members.hasSoleVoter()));
  }

  /** Gives a recovered cluster the request of the run's workload, and returns a symptom or 0. */
  private long serve() {
    int leader = scripts.leader();
    int length = run.moves.size();
    int answered = run.history.answeredReads;
    SimulationView before = views[leader];
    SimulationMembers members = before.inForce;
    String name = switch (run.mix.workload()) {
      case "command" -> "propose";
      case "all" -> "read";
      default -> run.mix.workload();
    };
    SimulationSet others = members.voters().and(up).without(leader);
    scripts.chosen = sim.oneOf(others);
    if (name.equals("transfer") && others.isEmpty()) return 0;
    boolean isAnywhere = name.equals("read") && sim.hasFeature("follower_reads");
    int node = isAnywhere ? sim.oneOf(members.staying().and(up)) : leader;
    settle(node, name);
    if (run.moves.size() == length) return 0;
    long symptom = recover();
    if (symptom != 0) return symptom;
    SimulationSet behind = sim.where(id -> run.history.missesCommand(id, before.last.index()));
    if (name.equals("propose") && members.staying().and(up).meets(behind)) {
      return text("not applied");
    }
    boolean isServed = run.history.answeredReads > answered
        || !views[leader].last.equals(before.last)
        || name.equals("transfer") && scripts.leader() == scripts.chosen;
    if (isServed) return 0;
    return hash(lastArrival(length), members.membership(node),
        bits(node == leader, members.hasSoleVoter()));
  }
}
