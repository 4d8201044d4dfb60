import java.util.ArrayList;
import java.util.List;

/**
 * An immutable set of Raft servers, in which server n is bit n: {1, 3} is 0b1010.
 *
 * <p>The random runs inside an adapter compute quorums and partitions at every step, where a set of
 * the JDK would be slow.
 */
record SimulationSet(long bits) {
  static final SimulationSet NONE = new SimulationSet(0);

  static SimulationSet of(int id) {
    return new SimulationSet(1L << id);
  }

  /** Returns the set of a list. Null counts as empty. */
  static SimulationSet of(List<Integer> ids) {
    long bits = 0;
    for (int i = 0; ids != null && i < ids.size(); i++) bits |= 1L << ids.get(i);
    return new SimulationSet(bits);
  }

  boolean has(int id) {
    return (bits >>> id & 1) == 1;
  }

  /** Returns whether the two sets have a server in common. */
  boolean meets(SimulationSet other) {
    return (bits & other.bits) != 0;
  }

  boolean isEmpty() {
    return bits == 0;
  }

  int size() {
    return Long.bitCount(bits);
  }

  SimulationSet and(SimulationSet other) {
    return new SimulationSet(bits & other.bits);
  }

  SimulationSet or(SimulationSet other) {
    return new SimulationSet(bits | other.bits);
  }

  SimulationSet xor(SimulationSet other) {
    return new SimulationSet(bits ^ other.bits);
  }

  SimulationSet with(int id) {
    return or(of(id));
  }

  SimulationSet without(SimulationSet other) {
    return new SimulationSet(bits & ~other.bits);
  }

  SimulationSet without(int id) {
    return without(of(id));
  }

  int[] ids() {
    int[] ids = new int[size()];
    long rest = bits;
    for (int i = 0; rest != 0; rest &= rest - 1) ids[i++] = Long.numberOfTrailingZeros(rest);
    return ids;
  }

  List<Integer> list() {
    List<Integer> list = new ArrayList<>();
    for (int id : ids()) list.add(id);
    return list;
  }
}
