import java.time.Clock;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;

/**
 * A clock that stands still unless it is advanced. A MicroRaft node under test gets it in place of
 * the system clock, so that the checker raft-ref decides when a timeout has passed.
 */
final class ManualClock extends Clock {
  private long millis = 1_000_000; // MicroRaft takes the time 0 for "long ago"

  void advance(long duration) {
    millis += duration;
  }

  @Override
  public long millis() {
    return millis;
  }

  @Override
  public Instant instant() {
    return Instant.ofEpochMilli(millis);
  }

  @Override
  public ZoneId getZone() {
    return ZoneOffset.UTC;
  }

  @Override
  public Clock withZone(ZoneId zone) {
    throw new UnsupportedOperationException("the clock has no other zone");
  }
}
