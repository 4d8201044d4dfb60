import io.microraft.RaftEndpoint;

/** A server's address. Its hash code is the same in every process, and so is the order of sets. */
record Endpoint(int id) implements RaftEndpoint {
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
