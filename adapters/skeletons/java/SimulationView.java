import java.util.List;

/**
 * An immutable copy of a Raft server's state. The random runs inside an adapter take one after each
 * step, to choose the next move and to find unusual steps for the checker raft-ref.
 *
 * <p>Fields that the adapter does not report have their defaults. Of the three configurations,
 * {@code latest} is the last in the log, {@code committed} the last up to the commit index, and
 * {@code inForce} the one by which the server counts quorums.
 */
final class SimulationView extends SimulationLog {
  private static final Protocol.Reads NO_READS = new Protocol.Reads(List.of(), 0, 0);

  final SimulationLog durable;
  final String role;
  // A leader numbers its rounds of heartbeats for reads. Leases up to the round expired are over.
  final long commit, round, expired;
  // The target of a transfer, or 0; and the numbers of outstanding writes, of items for the apply
  // thread, and of unfinished calls.
  final int transferee, writes, backlog, openCalls;
  final List<Protocol.Message> waiting; // for the last write
  final List<Long> reads;
  final SimulationMembers latest, committed, inForce;
  // The adapter's own events that must come eventually, and those that may come now.
  final List<Protocol.ListedEvent> due, offered;
  final boolean leads, hasContact, isShutDown;
  /** Hashes of the server's membership, of its pending work, and of its log. */
  final long[] circumstances;

  SimulationView(int id, Protocol.State state, Simulation sim) {
    super(state.stored, sim.everyone);
    role = state.role;
    commit = state.commitIndex;
    due = List.copyOf(state.due);
    offered = List.copyOf(state.offered);
    openCalls = state.openCalls.size();
    isShutDown = state.shutDown;
    leads = role.equals("leader") && !isShutDown;
    hasContact = state.inContact || !sim.declares("in_contact");
    backlog = state.backlog > 0 && sim.declares("apply_turn") ? state.backlog : 0;
    transferee = state.transferee != null && sim.declares("transferee") ? state.transferee : 0;

    latest = membersAt(last.index());
    committed = membersAt(commit);
    if (sim.declares("members")) inForce = new SimulationMembers(state.members);
    else inForce = sim.hasFeature("members_on_apply") ? committed : latest;

    Protocol.Disk disk = sim.declares("disk") ? state.disk : null;
    durable = disk == null ? this : new SimulationLog(disk.durable(), sim.everyone);
    writes = disk == null ? 0 : disk.writes().size();
    waiting = writes == 0 ? List.of() : List.copyOf(disk.writes().get(writes - 1).messages());

    Protocol.Reads reported = sim.declares("read") ? state.reads : NO_READS;
    reads = List.copyOf(reported.pending());
    round = reported.round();
    expired = reported.expired();
    circumstances = circumstances(id);
  }

  private long[] circumstances(int id) {
    boolean isAlone = inForce.hasSoleVoter();
    return new long[] {
      bits(inForce.votes(id), inForce.isJoint(), isAlone, !latest.equals(committed),
          !inForce.equals(committed), transferee != 0),
      bits(durable.term != term, !durable.holds(last), !holds(durable.last),
          !durable.snapshot.equals(snapshot), backlog > 0, !due.isEmpty(), isAlone),
      bits(hasUncommitted(), hasCommittedInTerm(), hasNewSnapshot(), !reads.isEmpty(), isAlone),
    };
  }

  boolean hasUncommitted() {
    return commit < last.index();
  }

  /** Returns whether the log has a third configuration between the committed and the latest. */
  boolean isTwoChangesBehind() {
    for (long index = commit + 1; index < last.index(); index++) {
      SimulationMembers members = membersAt(index);
      if (!members.equals(committed) && !members.equals(latest)) return true;
    }
    return false;
  }

  boolean hasCommittedInTerm() {
    return termAt(commit) == term;
  }

  /** Returns whether the server has committed nothing since its snapshot. */
  boolean hasNewSnapshot() {
    return commit > 0 && commit == snapshot.index();
  }

  /** Returns a hash of the server's role and the event; for a message, of its kind and term. */
  long trigger(SimulationMove move) {
    SimulationMessage m = move.message;
    if (m == null) return hash(text(role), text(move.standard().type));
    return hash(text(role), m.kind, order(m.term, term));
  }

  /** Returns a hash of how the entries that a message names relate to the log. */
  long fit(SimulationMessage m) {
    Protocol.Position end = m.end();
    return hash(order(end.index(), last.index()), order(end.term(), last.term()),
        bits(holds(m.entry), holds(end), m.entry.index() < snapshot.index(),
            end.index() <= commit, m.commit > commit));
  }
}
