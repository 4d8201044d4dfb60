import java.util.List;
import org.apache.kafka.raft.errors.NotLeaderException;

/**
 * Submits the commands of the checker raft-ref to one server of Kafka's KRaft.
 *
 * <p>KRaft takes a write in three stages: the application prepares it, then schedules it, and the
 * library appends it to the log after a linger time. {@link #append} does all three.
 * {@link #prepare} and {@link #linger} stop earlier, so that other events can come in between. Each
 * stage is compared with {@code Promise.APPENDS}, a guarantee of Kafka's documentation.
 */
final class Appends {
  /** The library refuses a write while ten batches wait. */
  private static final int MOST_WAITING = 4;

  private final Driver driver;
  private final Timers timers;
  /** The epoch and index of the last accepted write. */
  private int epoch;
  private long index;

  Appends(Driver driver, Timers timers) {
    this.driver = driver;
    this.timers = timers;
  }

  void append(String command) {
    submit(command);
    finish();
  }

  /** Appends a record that no client has asked for, as Kafka's active controller does when idle. */
  void appendIdleRecord() {
    driver.runIfWoken();
    if (!driver.quorum.isLeader() || driver.client.highWatermark().isEmpty()) return;
    epoch = driver.quorum.epoch();
    index = driver.client.prepareAppend(epoch, List.of(Entries.IDLE)) + 1;
    finish();
  }

  void prepare(String command) {
    boolean isAccepted = submit(command);
    if (!isAccepted) return;
    driver.runIfWoken();
    Promise.APPENDS.check(driver.host.log.end() < index, "a prepared record is in the log");
    if (index - driver.host.log.end() >= MOST_WAITING) finish();
  }

  void linger(String command) {
    boolean isAccepted = submit(command);
    if (isAccepted) driver.client.schedulePreparedAppend();
  }

  /** Schedules the waiting writes, and lets their linger time pass. */
  void finish() {
    if (!isWaiting()) return;
    driver.client.schedulePreparedAppend();
    driver.runIfWoken();
    if (isWaiting()) timers.lingerEnds();
    Promise.APPENDS.check(!isWaiting(), "a scheduled record outlasts its linger time");
    index = epoch = 0;
  }

  boolean isWaiting() {
    return driver.quorum.isLeader() && driver.quorum.epoch() == epoch
        && driver.host.log.end() < index;
  }

  /** Prepares a write, answers its client, and returns whether the library has accepted it. */
  private boolean submit(String command) {
    driver.runIfWoken();
    var answers = driver.host.out.answers;
    try {
      int current = driver.client.leaderAndEpoch().epoch();
      // Kafka's offsets begin at 0, and raft-ref's indexes at 1.
      index = driver.client.prepareAppend(current, List.of(command)) + 1;
      epoch = current;
      answers.add(new Protocol.Answer(command, "accepted", index, (long) epoch));
      return true;
    } catch (NotLeaderException _) {
      answers.add(new Protocol.Answer(command, "refused", null, null));
      return false;
    }
  }
}
