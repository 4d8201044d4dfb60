import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Injects errors into the simulated disk of one server of a Java Raft library under test.
 *
 * <p>The checker raft-ref drives the server one event at a time. Some events, whose names the
 * adapter protocol reserves, make later writes, syncs or reads fail: once, until the disk recovers,
 * or for good. The adapter passes each event to {@link #takes}, and its store passes each operation
 * to {@link #call}. Faults outlast a restart.
 *
 * <p>The argument of a single error says how many calls succeed first, and how much of the failing
 * call is done. For a write, 7 = 2 * 3 + 1 lets two succeed, and the third has the effect ALL.
 */
final class DiskFaults {
  static final String FAILS_FOR_GOOD = "raft.disk_fails";
  private static final String RECOVERS = "raft.disk_recovers";
  private static final String START = "raft.start";

  /** A kind of call, with the greatest number of such calls that precede a single error. */
  enum Call {
    WRITE(3), SYNC(1), READ(4);

    private final String word = name().toLowerCase(Locale.ROOT);
    private final String failsOnce = "raft." + word + "_error";
    private final String failsForLong = "raft." + word + "s_fail";
    private final int mostBefore;

    Call(int mostBefore) {
      this.mostBefore = mostBefore;
    }

    private int effects() {
      return this == READ ? 1 : Effect.values().length;
    }
  }

  /** How much of a call is done, in the order of the events' argument. */
  enum Effect {
    NONE, ALL, SOME;

    /** Returns how many of the call's items, such as entries, are done. */
    int of(int items) {
      return this == ALL ? items : this == SOME ? items / 2 : 0;
    }
  }

  /** An error that the adapter causes on purpose. */
  static final class Injected extends IOException {
    private static final long serialVersionUID = 1;
  }

  private record Fault(long callsBefore, Effect effect, boolean isLong) {}

  private final Map<Call, Fault> faults = new EnumMap<>(Call.class);
  /** Whether all writes and syncs fail for the rest of the run. */
  private boolean isBroken;
  private boolean hasError;
  private transient int errors;

  /** Declares the errors of these calls, and the events that end them and restart a server. */
  static void declare(Protocol.Description adapter, Call... calls) {
    for (Call call : calls) {
      var once = add(adapter, call.failsOnce, "a later " + call.word + " throws");
      once.arms = true;
      once.argument = "number";
      once.max = (call.mostBefore + 1) * call.effects() - 1;
      var forLong = add(adapter, call.failsForLong, "every " + call.word + " throws");
      forLong.arms = true;
      forLong.weight = 0.3;
    }
    add(adapter, RECOVERS, "the disk works again").listedOnly = true;
    var start = add(adapter, START, "the stopped server is started again");
    start.like = "restart";
    start.listedOnly = true;
  }

  static void declareLastingFault(Protocol.Description adapter) {
    add(adapter, FAILS_FOR_GOOD, "the store fails from now on").listedOnly = true;
  }

  private static Protocol.CustomEvent add(Protocol.Description adapter, String name, String text) {
    var event = new Protocol.CustomEvent(name, text);
    adapter.events.add(event);
    return event;
  }

  /** Begins or ends a fault, and returns whether the event is one that does. */
  boolean takes(Protocol.Event event) {
    if (event.name == null) return false;
    for (Call call : Call.values()) {
      boolean isLong = event.name.equals(call.failsForLong);
      if (!isLong && !event.name.equals(call.failsOnce)) continue;
      // A long fault is not replaced.
      if (faults.containsKey(call) && faults.get(call).isLong) return true;
      var effect = Effect.values()[(int) (event.argument % call.effects())];
      faults.put(call, new Fault(event.argument / call.effects(), effect, isLong));
      return true;
    }
    if (event.name.equals(RECOVERS)) recover();
    else if (event.name.equals(FAILS_FOR_GOOD)) isBroken = true;
    else return false;
    return true;
  }

  /** Runs an operation with the effect that it has, and then throws if the call fails. */
  void call(Call call, Consumer<Effect> operation) throws Injected {
    Effect ofError = nextError(call);
    operation.accept(ofError == null ? Effect.ALL : ofError);
    if (ofError == null) return;
    hasError = true;
    errors++;
    throw new Injected();
  }

  void callUnchecked(Call call, Consumer<Effect> operation) {
    try {
      call(call, operation);
    } catch (Injected error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Throws if a call fails whose effect makes no difference, such as a read. */
  void callUnchecked(Call call) {
    callUnchecked(call, effect -> {});
  }

  /** Counts a call. Returns the effect with which it fails, or null if it succeeds. */
  private Effect nextError(Call call) {
    if (isBroken && call != Call.READ) return Effect.NONE;
    Fault fault = faults.get(call);
    if (fault == null) return null;
    if (fault.callsBefore > 0) {
      faults.put(call, new Fault(fault.callsBefore - 1, fault.effect, false));
      return null;
    }
    if (!fault.isLong) faults.remove(call);
    return fault.effect;
  }

  void recover() {
    faults.clear();
  }

  void onStart() {
    hasError = false;
  }

  /** Returns whether a call has failed since the last start. */
  boolean hasError() {
    return hasError;
  }

  /** Returns the number of calls that have failed so far. */
  int errors() {
    return errors;
  }

  boolean mayFail(Call call) {
    return faults.containsKey(call);
  }

  /** Adds the faults to a server's state, and the restart that is due if an error has stopped it. */
  void describe(Protocol.State state, boolean hasStopped) {
    // With diskError, the rules would take a shutdown for another reason for a stop.
    state.diskError = hasError && (hasStopped || !state.shutDown);
    if (hasStopped) state.due = isBroken ? List.of() : List.of(new Protocol.ListedEvent(START, 0));
    if (faults.isEmpty()) return;
    state.faultArmed = faults.values().stream().anyMatch(fault -> !fault.isLong);
    if (faults.values().stream().noneMatch(Fault::isLong)) return;
    // A long fault has to end first, so a restart is not due yet.
    state.due = new ArrayList<>(hasStopped ? List.of() : state.due);
    state.due.addFirst(new Protocol.ListedEvent(RECOVERS, 0));
  }
}
