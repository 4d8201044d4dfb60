/**
 * The members of a Raft cluster, in a form that is cheap to compare after each step of the random
 * runs inside an adapter. Only a joint configuration has {@code outgoing} voters: those of the old
 * configuration, whose majority a quorum needs, too.
 */
record SimulationMembers(SimulationSet voters, SimulationSet outgoing, SimulationSet learners) {
  SimulationMembers(Protocol.Members members) {
    this(SimulationSet.of(members.voters()), SimulationSet.of(members.outgoing()),
        SimulationSet.of(members.learners()));
  }

  Protocol.Members listed() {
    return new Protocol.Members(voters.list(), outgoing.list(), learners.list());
  }

  SimulationSet voting() {
    return voters.or(outgoing);
  }

  /** Returns the members that remain once a joint configuration is left. */
  SimulationSet staying() {
    return voters.or(learners);
  }

  SimulationSet all() {
    return voting().or(learners);
  }

  boolean votes(int id) {
    return voters.has(id) || outgoing.has(id);
  }

  boolean isJoint() {
    return !outgoing.isEmpty();
  }

  boolean hasSoleVoter() {
    return voting().size() == 1;
  }

  boolean isQuorum(SimulationSet set) {
    return isMajority(set, voters) && isMajority(set, outgoing);
  }

  private static boolean isMajority(SimulationSet set, SimulationSet of) {
    return of.isEmpty() || 2 * of.and(set).size() > of.size();
  }

  /** Returns a number for whether a server votes, learns or is no member. */
  long membership(int id) {
    return SimulationHashes.bits(votes(id), learners.has(id));
  }

  // The generated method is slow until the JVM has fully optimized it.
  @Override
  public boolean equals(Object value) {
    return value instanceof SimulationMembers other && voters.bits() == other.voters.bits()
        && outgoing.bits() == other.outgoing.bits() && learners.bits() == other.learners.bits();
  }

  @Override
  public int hashCode() {
    return Long.hashCode(SimulationHashes.hash(voters.bits(), outgoing.bits(), learners.bits()));
  }
}
