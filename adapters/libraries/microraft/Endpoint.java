import io.microraft.RaftEndpoint;

/**
 * A server's address in MicroRaft: the number by which the checker raft-ref knows the server. The
 * hash code is that number, so that sets have the same order in every process and runs repeat.
 */
record Endpoint(int id) implements RaftEndpoint {
  /** Returns the number of a server, or null for null. */
  static Integer idOf(RaftEndpoint endpoint) {
    return endpoint == null ? null : (Integer) endpoint.getId();
  }

  @Override
  public Object getId() {
    return id;
  }

  @Override
  public int hashCode() {
    return id;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Endpoint endpoint && endpoint.id == id;
  }

  @Override
  public String toString() {
    return Integer.toString(id);
  }
}
