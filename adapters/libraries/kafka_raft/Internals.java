import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.apache.kafka.common.utils.Timer;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.FollowerState;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderState;
import org.apache.kafka.raft.QuorumState;
import org.apache.kafka.raft.RequestManager;
import org.apache.kafka.raft.internals.KRaftControlRecordStateMachine;

/**
 * All access by reflection to private parts of Kafka's KRaft, for the adapter through which the
 * checker raft-ref tests it.
 *
 * <p>The adapter must read a server's role and voters, and make one chosen timer expire while the
 * clock stands still. For that, {@link #age} moves the timer's own timestamps into the past.
 * Nothing else in the library is written. If a version renames a field, this is the file to adapt.
 */
final class Internals {
  /** The timers that pass together, each by the fields that lead to it and hold it. */
  enum Timeout {
    ELECTION("electionTimer", "fetchTimer"),
    ANNOUNCEMENT("beginQuorumEpochTimer", "voterStates", "lastFetchTimestamp"),
    QUORUM("checkQuorumTimer"),
    VOTER_PERIOD("updateVoterSetPeriodTimer"),
    VOTER_CHANGE("changeVoterState", "addVoterHandlerState", "removeVoterHandlerState", "timeout"),
    OBSERVER_SESSION("observerStates", "lastFetchTimestamp"),
    LINGER("accumulator", "lingerTimer", "deadlineMs"),
    REQUEST("connections", "lastSendTimeMs", "lastFailTimeMs"),
    BACKOFF("connections", "lastFailTimeMs"),
    SHUTDOWN("shutdown", "finishTimer");

    private final List<String> fields;

    Timeout(String... fields) {
      this.fields = List.of(fields);
    }
  }

  private static final List<String> TIMES = List.of("startMs", "currentTimeMs", "deadlineMs");
  private static final Map<Class<?>, Map<String, Field>> FIELDS = new HashMap<>();
  private static Constructor<?> constructor;

  private Internals() {}

  /**
   * Gives Set.of and Map.of the same order in every JVM. The library writes that order into its
   * records, and the JDK has no option for it. jvm.options keeps the old order out of
   * compiled code.
   */
  static void fixIterationOrder() {
    try {
      Class<?> type = Class.forName("sun.misc.Unsafe");
      Class<?> owner = Class.forName("java.util.ImmutableCollections");
      Field instance = type.getDeclaredField("theUnsafe");
      instance.setAccessible(true);
      Object unsafe = instance.get(null);
      Method offset = type.getMethod("staticFieldOffset", Field.class);
      type.getMethod("putLong", Object.class, long.class, long.class)
          .invoke(unsafe, owner, offset.invoke(unsafe, owner.getDeclaredField("SALT32L")), 0L);
      type.getMethod("putBoolean", Object.class, long.class, boolean.class)
          .invoke(unsafe, owner, offset.invoke(unsafe, owner.getDeclaredField("REVERSE")), true);
    } catch (ReflectiveOperationException | RuntimeException failure) {
      // A stack trace would bury the advice, since raft-ref shows only the last lines.
      System.err.printf("JDK %s does not let the adapter fix the order of Set.of (%s), so runs"
          + " would not repeat: set JAVA_HOME to JDK 25%n",
          Runtime.version().feature(), failure.getCause() == null ? failure : failure.getCause());
      System.exit(1);
    }
  }

  /** Calls the constructor that also takes the queue, the memory pool and the random numbers. */
  @SuppressWarnings("unchecked")
  static KafkaRaftClient<String> newClient(Object... arguments) {
    if (constructor == null) {
      constructor = Collections.max(List.of(KafkaRaftClient.class.getDeclaredConstructors()),
          Comparator.comparingInt(Constructor::getParameterCount));
      constructor.setAccessible(true);
    }
    try {
      return (KafkaRaftClient<String>) constructor.newInstance(arguments);
    } catch (InvocationTargetException thrown) {
      throw new IllegalStateException(thrown.getCause());
    } catch (ReflectiveOperationException | IllegalArgumentException _) {
      throw unsupported("KafkaRaftClient has another constructor");
    }
  }

  static QuorumState quorum(KafkaRaftClient<?> client) {
    return (QuorumState) read(client, "quorum");
  }

  static RequestManager requests(KafkaRaftClient<?> client) {
    return (RequestManager) read(client, "requestManager");
  }

  static KRaftControlRecordStateMachine controlRecords(KafkaRaftClient<?> client) {
    return (KRaftControlRecordStateMachine) read(client, "partitionState");
  }

  static Object listenerContext(KafkaRaftClient<?> client, Machine listener) {
    return ((Map<?, ?>) read(client, "listenerContexts")).get(listener);
  }

  static EpochState role(QuorumState quorum) {
    return (EpochState) read(quorum, "state");
  }

  static long electionTimerMs(EpochState role) {
    if (role instanceof LeaderState) return 0;
    String name = role instanceof FollowerState ? "fetchTimer" : "electionTimer";
    return remainingMs((Timer) read(role, name));
  }

  /** Returns the rest of a timer without updating it, which is the library's job. */
  static long remainingMs(Timer timer) {
    return Math.max(0, timer.currentTimeMs() + timer.remainingMs() - StoppedClock.NOW);
  }

  /** Lets time pass for some timers below an object, by moving their times into the past. */
  static void age(Object owner, Timeout timeout, long ms) {
    if (owner instanceof Optional<?> optional) {
      age(optional.orElse(null), timeout, ms);
    } else if (owner instanceof AtomicReference<?> reference) {
      age(reference.get(), timeout, ms);
    } else if (owner instanceof Map<?, ?> map) {
      for (Object value : map.values()) age(value, timeout, ms);
    } else if (owner instanceof AtomicLong time) {
      time.set(earlier(time.get(), ms));
    } else if (owner != null) {
      for (String name : owner instanceof Timer ? TIMES : timeout.fields) {
        Field field = fieldsOf(owner).get(name);
        Object value = field == null ? null : Fields.read(field, owner);
        if (value instanceof Long time) Fields.write(field, owner, earlier(time, ms));
        else age(value, timeout, ms);
      }
    }
  }

  private static long earlier(long time, long ms) {
    boolean isNever = time <= 0 || time == Long.MAX_VALUE;
    return isNever ? time : time - ms;
  }

  private static Map<String, Field> fieldsOf(Object owner) {
    return FIELDS.computeIfAbsent(owner.getClass(), type -> {
      var fields = new HashMap<String, Field>();
      for (Field field : Fields.of(type)) {
        String name = field.getName();
        fields.put(name, field);
        // An unknown timer would never fire, and the library would be blamed.
        if (field.getType() == Timer.class
            && Stream.of(Timeout.values()).noneMatch(timeout -> timeout.fields.contains(name))) {
          throw unsupported(type.getSimpleName() + " has the unknown timer " + name);
        }
      }
      return fields;
    });
  }

  private static Object read(Object owner, String name) {
    Field field = fieldsOf(owner).get(name);
    if (field == null) throw unsupported(owner.getClass().getSimpleName() + " has no " + name);
    return Fields.read(field, owner);
  }

  private static Protocol.Failure unsupported(String difference) {
    return new Protocol.Failure(Protocol.Failure.MALFORMED,
        difference + ": update raft-ref, or adapt Internals.java in your copy of the adapter, which"
            + " `raft-ref adapter new --library kafka-raft DIR` writes");
  }
}
