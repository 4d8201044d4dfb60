/**
 * An immutable copy of a Raft server's term, vote, snapshot and log, in memory or on its disk.
 *
 * <p>The random runs inside an adapter keep such copies from before and after each step. They
 * compare them to find unusual steps, which are returned to the checker raft-ref.
 */
class SimulationLog extends SimulationHashes {
  final long term;
  final int vote; // or 0
  final Protocol.Position snapshot, last;
  final SimulationMembers firstMembers;
  private final Protocol.Entry[] entries;

  SimulationLog(Protocol.Stored stored, SimulationSet everyone) {
    Protocol.Base base = stored.base();
    term = stored.currentTerm();
    vote = stored.votedFor() == null ? 0 : stored.votedFor();
    entries = stored.log().toArray(new Protocol.Entry[stored.log().size()]);
    snapshot = new Protocol.Position(base.index(), base.term());
    last = positionAt(base.index() + entries.length);
    firstMembers = base.members() == null
        ? new SimulationMembers(everyone, SimulationSet.NONE, SimulationSet.NONE)
        : new SimulationMembers(base.members());
  }

  /** Returns an entry, or null outside the log. */
  final Protocol.Entry entryAt(long index) {
    long offset = index - snapshot.index() - 1;
    return offset >= 0 && offset < entries.length ? entries[(int) offset] : null;
  }

  /** Returns the term of an entry or of the snapshot, and otherwise 0. */
  final long termAt(long index) {
    if (index == snapshot.index()) return snapshot.term();
    Protocol.Entry entry = entryAt(index);
    return entry == null ? 0 : entry.term();
  }

  final Protocol.Position positionAt(long index) {
    return new Protocol.Position(index, termAt(index));
  }

  /** Returns whether the log has an entry, or has compacted beyond it. */
  final boolean holds(Protocol.Position entry) {
    long index = entry.index();
    return index < snapshot.index() || index <= last.index() && termAt(index) == entry.term();
  }

  /** Returns whether the log is as up-to-date as another (section 5.4.1 of the paper). */
  final boolean isAtLeast(SimulationLog other) {
    return last.term() > other.last.term()
        || last.term() == other.last.term() && last.index() >= other.last.index();
  }

  /** Returns the last configuration up to an index. */
  final SimulationMembers membersAt(long index) {
    for (long i = Math.min(index, last.index()); i > snapshot.index(); i--) {
      Protocol.Members members = entryAt(i).members();
      if (members != null) return new SimulationMembers(members);
    }
    return firstMembers;
  }
}
