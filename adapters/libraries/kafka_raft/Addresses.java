import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.feature.SupportedVersionRange;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.raft.Endpoints;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.VoterSet;

/**
 * The identities of the simulated servers on which the checker raft-ref tests Kafka's KRaft.
 *
 * <p>raft-ref numbers its servers from 1. Kafka knows a replica by that id together with the id of
 * its log directory, and reaches it at an endpoint. This class derives both from the number, which
 * is also the port. No port is opened.
 */
final class Addresses {
  /** A port at which no server listens. */
  static final int NOBODY = 9999;
  static final String CLUSTER = "c";
  static final TopicPartition PARTITION = new TopicPartition("m", 0);
  static final ListenerName LISTENER = new ListenerName("A");
  static final SupportedVersionRange VERSIONS = new SupportedVersionRange((short) 0, (short) 1);
  private static final ListenerName SECOND_LISTENER = new ListenerName("B");

  private Addresses() {}

  static InetSocketAddress of(int id) {
    return InetSocketAddress.createUnresolved("localhost", id);
  }

  static Uuid directory(int id) {
    return new Uuid(1, id);
  }

  static ReplicaKey key(int id) {
    return ReplicaKey.of(id, directory(id));
  }

  /** Returns the key that the server would have after its disk was replaced. */
  static ReplicaKey keyOnNewDisk(int id) {
    return ReplicaKey.of(id, new Uuid(2, id));
  }

  /**
   * Returns the text with names such as disk3 for the directory ids of these servers. raft-ref
   * tells crashes apart by their words without digits, and an id in Base64 may have none.
   */
  static String withNumberedDisks(String text, List<Integer> ids) {
    for (int id : ids) {
      text = text.replace(directory(id).toString(), "disk" + id)
          .replace(keyOnNewDisk(id).directoryId().orElseThrow().toString(), "newDisk" + id);
    }
    return text;
  }

  static Endpoints endpoints(int id, boolean hasSecondListener) {
    return Endpoints.fromInetSocketAddresses(hasSecondListener
        ? Map.of(LISTENER, of(id), SECOND_LISTENER, of(id)) : Map.of(LISTENER, of(id)));
  }

  static VoterSet voterSet(List<Integer> ids) {
    return VoterSet.fromMap(ids.stream().collect(Collectors.toMap(
        id -> id, id -> VoterSet.VoterNode.of(key(id), endpoints(id, false), VERSIONS))));
  }
}
