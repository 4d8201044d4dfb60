import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Compares a step of a simulated run with the other servers, and with the run's earlier steps. That
 * shows what no single step can, such as a contradiction between two servers, or a stale read. The
 * run then counts as surprising, and is returned to raft-ref for the verdict.
 */
final class SimulationHistory extends SimulationHashes {
  /**
   * A read, with the length of the run and the highest applied index at its start. It has a term if
   * it was sent to a leader that had committed in that term.
   */
  private record Read(
      int node, long number, long applied, int length, SimulationMembers members, long term) {}

  /** For each server, its last applied index. */
  final long[] appliedAt;
  /** For each server, a hash of its last custom event that has sent a message. */
  final long[] lastCustom;
  int answeredReads;

  private final SimulationRun run;
  private final SimulationKinds kinds;
  private final SimulationCommits commits;
  /** Vector clocks: past[a][b] is the last move of server b that can have influenced server a. */
  private final int[][] past;
  private final List<Read> reads = new ArrayList<>();
  private final Map<Long, Long> applied = new HashMap<>(); // hashes of entries, by index
  private final Map<Long, Long> elections = new HashMap<>(); // leaders, by term
  private Protocol.Position lastCommitted = new Protocol.Position(0, 0);
  private long lastApplied; // the highest index of a command that any server has applied

  SimulationHistory(SimulationRun run) {
    this.run = run;
    kinds = run.kinds;
    commits = new SimulationCommits(run);
    int size = run.views.length;
    appliedAt = new long[size];
    lastCustom = new long[size];
    past = new int[size][size];
  }

  /** Copies a history, for a copy of its run. */
  SimulationHistory(SimulationRun run, SimulationHistory other) {
    this.run = run;
    kinds = run.kinds;
    commits = new SimulationCommits(run, other.commits);
    appliedAt = other.appliedAt.clone();
    lastCustom = other.lastCustom.clone();
    answeredReads = other.answeredReads;
    past = other.past.clone(); // a clock is replaced, never changed
    reads.addAll(other.reads);
    applied.putAll(other.applied);
    elections.putAll(other.elections);
    lastCommitted = other.lastCommitted;
    lastApplied = other.lastApplied;
  }

  /** Records the value of a key, and returns whether it had no other before. */
  private static boolean agrees(Map<Long, Long> values, long key, long value) {
    Long earlier = values.putIfAbsent(key, value);
    return earlier == null || earlier == value;
  }

  /** Ends a run in which servers disagree. All its later steps would seem surprising. */
  private void contradiction(String reason, SimulationRun.Step step) {
    kinds.suspect(reason, 0, step);
    run.hasEnded = true;
  }

  void classifyInCluster(SimulationRun.Step step) {
    SimulationView before = step.before, now = step.now;
    advanceClock(step);
    if (now.leads && (!before.leads || before.term != now.term)) classifyElection(step);
    if (now.commit > before.commit && now.commit > lastCommitted.index()) {
      lastCommitted = now.positionAt(now.commit);
      SimulationSet storing = run.where(view -> view.durable.holds(lastCommitted));
      kinds.observe(step, "commit", 0, bits(now.leads, now.hasCommittedInTerm(),
          before.inForce.isQuorum(storing), now.inForce.isQuorum(storing)));
    }
    for (int i = 0; i < now.circumstances.length; i++) {
      kinds.observe(step, "state", i, hash(bits(now.leads), now.circumstances[i]));
    }
    for (int id = 1; id < run.views.length; id++) {
      if (id == step.node) continue;
      if (now.leads) classifyPair(step, step.node, id);
      else if (run.views[id].leads) classifyPair(step, id, step.node);
    }
    classifyApplied(step);
    classifyReads(step);
    if (step.out.redirect != null) classifyRedirect(step, step.out.redirect);
    commits.compareAnswers(step);
    commits.compareCommits(step);
  }

  private void classifyElection(SimulationRun.Step step) {
    SimulationView now = step.now;
    // A server in a later term may have voted for this leader before it moved on.
    SimulationSet voters =
        run.where(view -> view.term > now.term || view.term == now.term && view.vote == step.node);
    kinds.observe(step, "election", 0, bits(now.inForce.isQuorum(voters),
        now.inForce.votes(step.node), now.holds(lastCommitted), now.durable.term == now.term));
    if (!agrees(elections, now.term, step.node)) contradiction("two leaders", step);
  }

  /** Observes how far a server has drifted from a leader, in its members and in its log. */
  private void classifyPair(SimulationRun.Step step, int leader, int id) {
    SimulationView ahead = run.views[leader], behind = run.views[id];
    long terms = order(behind.term, ahead.term);
    // The contexts 0 to 2 of "state" are a single server's circumstances; 3 and 4 are of a pair.
    kinds.observe(step, "state", 3, hash(terms, bits(
        run.sim.hasFeature("pre_vote") || run.sim.hasFeature("sticky"),
        ahead.inForce.votes(id), behind.inForce.votes(id), behind.inForce.votes(leader),
        behind.inForce.voting().without(id).meets(ahead.inForce.voting()))));
    kinds.observe(step, "state", 4, hash(terms, bits(behind.leads, ahead.holds(behind.last),
        behind.last.index() > ahead.last.index(), behind.last.index() < ahead.snapshot.index(),
        !behind.latest.equals(behind.inForce))));
  }

  private void advanceClock(SimulationRun.Step step) {
    int[] clock = new int[past.length], own = past[step.node];
    int[] received = step.move.message == null ? own : step.move.message.past;
    for (int id = 1; id < clock.length; id++) clock[id] = Math.max(own[id], received[id]);
    clock[step.node] = run.moves.size();
    past[step.node] = clock;
    for (SimulationMessage message : step.messages) message.past = clock;
  }

  private void classifyApplied(SimulationRun.Step step) {
    SimulationView now = step.now;
    long previous = step.move.isLike("restart") ? now.snapshot.index() : appliedAt[step.node];
    if (step.out.restored != null) {
      kinds.observe(step, "restore", 0, order(step.out.restored.index(), previous));
      previous = step.out.restored.index();
    }
    // The entries of a step that restores a snapshot may have come before it.
    long restored = step.out.restored == null ? 0 : step.out.restored.index();
    for (Protocol.Applied entry : step.out.applied) {
      kinds.observe(step, "apply", restored > 0 ? 1 : 0, hash(order(entry.index(), previous + 1),
          bits(entry.index() > now.commit, previous <= now.snapshot.index())));
      previous = entry.index();
      if (entry.command() != null) lastApplied = Math.max(lastApplied, entry.index());
      if (!agrees(applied, entry.index(), hash(entry.term(), text(entry.command())))) {
        contradiction("different entries", step);
      }
    }
    appliedAt[step.node] = Math.max(previous, restored);
  }

  private void classifyReads(SimulationRun.Step step) {
    SimulationView now = step.now;
    if (step.move.isLike("read")) {
      reads.add(new Read(step.node, step.move.standard().read, lastApplied, run.moves.size(),
          step.before.inForce, now.leads && now.hasCommittedInTerm() ? now.term : 0));
    }
    if (reads.isEmpty()) return;
    for (Protocol.AnsweredRead answer : step.out.readReady) {
      for (Read read : reads) {
        if (read.node != step.node || read.number != answer.read()) continue;
        // By the vector clock, these servers have influenced this one since the read began.
        SimulationSet heard = run.sim.where(id -> past[step.node][id] >= read.length);
        kinds.observe(step, "read", bits(run.sim.declares("lease_expired")), bits(now.leads,
            now.hasCommittedInTerm(), now.inForce.isQuorum(heard) || read.members.isQuorum(heard),
            now.inForce.votes(step.node), read.length == run.moves.size()));
        answeredReads++;
        if (answer.index() < read.applied) kinds.suspect("stale read", 0, step);
      }
    }
    reads.removeIf(read -> read.node == step.node && !now.reads.contains(read.number));
  }

  /** Suspects a step that sends a client to another server than its term's leader. */
  private void classifyRedirect(SimulationRun.Step step, int named) {
    // This becomes the last term, up to this server's, in which the named server was elected.
    long led = 0;
    for (long term : elections.keySet()) {
      if (elections.get(term) == named && term <= step.now.term) led = Math.max(led, term);
    }
    if (led == 0 || led < step.now.term) {
      kinds.suspect("redirect", bits(named == step.node, led > 0), step);
    }
  }

  /** Returns whether only other servers have applied a command after this index. */
  boolean missesCommand(int id, long index) {
    long own = Math.max(appliedAt[id], run.views[id].snapshot.index());
    return lastApplied > index && own <= index && !run.views[id].isShutDown;
  }

  /** Returns whether a leader still has a read that it has accepted in its term. */
  boolean owesRead(int leader) {
    long term = run.views[leader].term;
    return reads.stream().anyMatch(read -> read.node == leader && read.term == term);
  }
}
