import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.raft.ControlRecord;

/**
 * Translates the records of Kafka's KRaft into the log entries that the checker raft-ref compares
 * with the rules of Raft.
 *
 * <p>Each record is one entry, whose term is its batch's epoch. A data record is a command. A
 * control record that lists the voters is a configuration if {@code withMembers} is set, which it
 * is where voters can change. Any other control record is a no-op.
 */
final class Entries {
  /** Stands for the controller's NoOpRecord. */
  static final String IDLE = "\0idle";

  private Entries() {}

  /** Returns the entries of a batch in a log, a snapshot or a message. */
  static List<Protocol.Entry> of(RecordBatch batch, boolean withMembers) {
    var entries = new ArrayList<Protocol.Entry>();
    int epoch = batch.partitionLeaderEpoch();
    for (var record : batch) {
      entries.add(batch.isControlBatch()
          ? of(epoch, ControlRecord.of(record.key(), record.value()), withMembers)
          : of(epoch, Utils.utf8(record.value())));
    }
    return entries;
  }

  /** Returns the entries of a batch that a listener gets. */
  static List<Protocol.Entry> of(Batch<String> batch, boolean withMembers) {
    var entries = new ArrayList<Protocol.Entry>();
    for (var record : batch.controlRecords()) entries.add(of(batch.epoch(), record, withMembers));
    for (String command : batch) entries.add(of(batch.epoch(), command));
    return entries;
  }

  private static Protocol.Entry of(int epoch, String command) {
    return new Protocol.Entry(epoch, command.equals(IDLE) ? null : command, null);
  }

  private static Protocol.Entry of(int epoch, ControlRecord record, boolean withMembers) {
    if (!withMembers || !(record.message() instanceof VotersRecord voters)) {
      return new Protocol.Entry(epoch, null, null);
    }
    var ids = new ArrayList<Integer>();
    for (var voter : voters.voters()) ids.add(voter.voterId());
    return new Protocol.Entry(epoch, null, members(ids));
  }

  static Protocol.Members members(Collection<Integer> voters) {
    var sorted = new ArrayList<>(voters);
    Collections.sort(sorted);
    return new Protocol.Members(sorted, List.of(), List.of());
  }
}
