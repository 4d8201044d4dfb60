/**
 * Classifies the steps of the random runs inside an adapter, to tell which are surprising. Only the
 * runs with such steps are returned to the checker raft-ref, which replays and checks them.
 *
 * <p>A step has several kinds. Each is a context, such as "a leader commits", with an outcome, such
 * as "a quorum stores the entry, which is of the leader's term". No outcome counts as wrong here. A
 * new outcome is the more surprising, the more often its context has had the same few outcomes.
 *
 * <p>Both are hashed facts about the server before and after the step. A <i>trigger</i> is the
 * server's role with the event or message that it gets.
 */
final class SimulationKinds extends SimulationHashes {
  private final SimulationRun run;
  private final SimulationCounts counts;

  SimulationKinds(SimulationRun run) {
    this.run = run;
    counts = run.sim.counts;
  }

  /** Returns the narrow contexts of a move: its trigger, with each kind of circumstance. */
  private long[] situations(SimulationMove move, SimulationView view) {
    long trigger = view.trigger(move), lastCustom = 0;
    long[] circumstances = new long[3];
    if (move.isCustom()) {
      trigger = hash(trigger, text(move.event.name));
      circumstances[0] = bits(view.inForce.votes(move.node), view.inForce.isJoint());
      circumstances[1] = bits(view.hasUncommitted(), view.hasNewSnapshot());
    } else if (move.message == null || move.message.term >= view.term) { // or else it is ignored
      circumstances = view.circumstances;
      lastCustom = run.history.lastCustom[move.node];
    }
    return new long[] {
      hash(trigger, 0, circumstances[0]),
      hash(trigger, 1, circumstances[1]),
      hash(trigger, 2, circumstances[2], bits(move.isRepeated)),
      hash(trigger, 3, lastCustom, bits(move.isRepeated, view.hasUncommitted())),
    };
  }

  /** Returns how often the rarest situation of a move has occurred. */
  long frequency(SimulationMove move) {
    long least = Long.MAX_VALUE;
    for (long situation : situations(move, run.views[move.node])) {
      least = Math.min(least, counts.stepsIn("effect", situation));
    }
    return least;
  }

  /** Counts one kind of a step. The reason names the family of its context. */
  void observe(SimulationRun.Step step, String reason, long context, long outcome) {
    SimulationCounts.Kind kind = counts.count(reason, context, outcome);
    if (kind.isReported()) {
      // The surprise is the context's steps per outcome. It falls steeply when the kind recurs.
      double weight = run.sim.request.weights().getOrDefault(reason, 0.0);
      offer(reason, weight * kind.context.steps / kind.context.outcomes / Math.pow(kind.count, 5));
    }
    // The rarest kind decides whether the run is kept. The two narrowest families do not count.
    boolean isRarest = step.rarest == null || kind.count < step.rarest.count;
    if (isRarest && !reason.equals("effect") && !reason.equals("answer")) step.rarest = kind;
  }

  /** Counts a step that seems wrong. */
  void suspect(String reason, long symptom, SimulationRun.Step step) {
    offer(reason, counts.ofSuspect(hash(text(reason), symptom, bits(step.before.leads))));
  }

  /** Makes the run so far a candidate for the reply. */
  private void offer(String reason, double surprise) {
    if (surprise >= run.sim.request.minSurprise()) run.bestLength = run.moves.size();
    if (surprise > run.best.surprise()) run.best = new SimulationRun.Result(reason, surprise, null);
  }

  void classify(SimulationRun.Step step) {
    counts.steps++;
    run.history.classifyInCluster(step);
    classifyChanges(step);
    classifyMembers(step);
    for (SimulationMessage message : step.messages) classifyMessage(step, message);
    for (var broken : step.out.broken) suspect("promise", text(broken.promise()), step);
  }

  /** Observes what a step does to its server, in ever narrower contexts. */
  private void classifyChanges(SimulationRun.Step step) {
    SimulationView before = step.before, now = step.now;
    long trigger = before.trigger(step.move), answer = answerOf(step);
    long ofTerm = hash(text(now.role), order(now.term, before.term),
        bits(now.vote != before.vote, now.vote == 0));
    long ofLog = hash(order(now.commit, before.commit),
        order(now.snapshot.index(), before.snapshot.index()),
        bits(now.holds(before.last), before.holds(now.last)));
    observe(step, "term", trigger, ofTerm);
    observe(step, "log", trigger, ofLog);
    if (!now.leads && run.sim.declares("election_timer")) {
      observe(step, "answer", hash(trigger, ofTerm, answer), text(step.out.electionTimer));
      SimulationMessage cause = step.move.message;
      boolean isSame = now.term == before.term && now.role.equals(before.role);
      // A message of an old term, or a refused request for a vote, must not reset the timer.
      if (step.out.electionTimer.equals("reset") && isSame && cause != null
          && (cause.term < now.term || cause.asksForVote && now.vote != cause.from)) {
        suspect("timer", hash(trigger, bits(before.writes > 0, before.backlog > 0)), step);
      }
    }
    SimulationMessage m = step.move.message;
    if (m != null) observe(step, "answer", hash(trigger, before.fit(m)), hash(ofLog, answer));
    if (m != null && m.asksForVote && m.term > before.term) {
      observe(step, "vote", hash(m.kind, order(m.entry.term(), before.last.term()),
          order(m.entry.index(), before.last.index()),
          bits(before.leads || before.hasContact, before.inForce.votes(m.from))), answer);
    }
    if (m != null && !now.holds(before.last)) {
      observe(step, "truncation", m.kind, bits(before.holds(m.entry),
          now.last.term() > before.last.term(), now.holds(before.positionAt(before.commit))));
    }
    long effect = hash(text(now.role),
        bits(!now.last.equals(before.last), now.commit != before.commit, answer != 0));
    for (long situation : situations(step.move, before)) observe(step, "effect", situation, effect);
    if (step.move.isCustom() && answer != 0) {
      run.history.lastCustom[step.node] = text(step.move.event.name);
    }
    if (step.move.isLike("restart")) {
      SimulationLog stored = before.durable;
      observe(step, "restart", 0, hash(order(now.term, stored.term),
          bits(now.vote == stored.vote, now.holds(stored.last))));
    }
  }

  /** Returns the kind of a message that a step sends or leaves waiting for the disk, or 0. */
  private static long answerOf(SimulationRun.Step step) {
    if (!step.messages.isEmpty()) return step.messages.getFirst().kind;
    int count = step.now.waiting.size();
    boolean isNew = step.now.writes > step.before.writes || count > step.before.waiting.size();
    return count > 0 && isNew ? new SimulationMessage(step.now.waiting.get(count - 1)).kind : 0;
  }

  /** Observes changes of the configuration, and how campaigns and transfers relate to it. */
  private void classifyMembers(SimulationRun.Step step) {
    SimulationView before = step.before, now = step.now;
    SimulationMembers members = now.inForce;
    boolean isChanged = !now.latest.equals(before.latest);
    boolean isCompacted = !now.snapshot.equals(before.snapshot);
    if (isChanged || isCompacted || !members.equals(before.inForce)) {
      long applied = run.history.appliedAt[step.node];
      observe(step, "members", 0, bits(members.equals(now.latest),
          members.equals(now.membersAt(applied)), isCompacted, applied < now.snapshot.index()));
    }
    if (now.leads && isChanged) {
      observe(step, "change", 0, bits(!before.latest.equals(now.committed),
          now.hasCommittedInTerm(), before.latest.isJoint(), now.latest.isJoint(),
          before.latest.voters().xor(now.latest.voters()).size() > 1));
    }
    if (now.vote == step.node && now.term > before.term) {
      observe(step, "campaign", 0, hash(members.membership(step.node), text(before.role),
          bits(members.equals(now.committed), step.move.message != null)));
      if (run.sim.declares("split_writes")) {
        observe(step, "restart", 1,
            bits(now.isTwoChangesBehind(), before.last.term() > before.term));
      }
    }
    if (now.transferee != 0) {
      observe(step, "transfer", 0, bits(members.votes(now.transferee), members.votes(step.node),
          now.latest.votes(now.transferee), !now.last.equals(before.last)));
    }
  }

  /** Observes how a message that leaves relates to its sender's memory and disk. */
  private void classifyMessage(SimulationRun.Step step, SimulationMessage m) {
    SimulationView now = step.now;
    SimulationLog durable = now.durable;
    long index = m.entry.index();
    boolean isStored = index <= durable.last.index() && durable.holds(now.positionAt(index));
    observe(step, "durability", m.kind,
        bits(m.term > durable.term, m.term == now.term && !isStored));
    if (m.term < now.term) return; // it has waited for the disk
    // Whether the sender's log has the entries that the message names and carries.
    boolean isOwn = m.entry.term() == 0 || now.holds(m.entry);
    for (int i = 0; i < m.entries.size(); i++) {
      Protocol.Entry sent = m.entries.get(i), own = now.entryAt(index + i + 1);
      isOwn &= index + i < now.snapshot.index() || own != null
          && own.term() == sent.term() && text(own.command()) == text(sent.command());
    }
    observe(step, "content", m.kind, bits(now.leads, isOwn, index > now.last.index(),
        m.commit > now.commit, m.entry.term() == 0 && index > 0));
    observe(step, "receiver", m.kind, bits(now.inForce.votes(m.to), now.inForce.votes(step.node)));
  }
}
