import static io.microraft.QueryPolicy.EVENTUAL_CONSISTENCY;
import static io.microraft.QueryPolicy.LEADER_LEASE;
import static io.microraft.QueryPolicy.LINEARIZABLE;

import io.microraft.Ordered;
import io.microraft.QueryPolicy;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNodeStatus;
import io.microraft.RaftRole;
import io.microraft.exception.CannotReplicateException;
import io.microraft.exception.LaggingCommitIndexException;
import io.microraft.exception.NotLeaderException;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.RaftState;
import io.microraft.model.message.AppendEntriesFailureResponse;
import io.microraft.model.message.AppendEntriesSuccessResponse;
import io.microraft.model.message.InstallSnapshotResponse;
import io.microraft.model.message.RaftMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/**
 * Plays the reading clients of a MicroRaft node that the checker raft-ref tests.
 *
 * <p>It queries the node with each policy, and compares the outcome with each {@link Promise}, a
 * guarantee of MicroRaft's documentation. A query returns the last applied index. raft-ref itself
 * checks linearizable reads. For lease reads, this class keeps its own record of when each follower
 * last answered.
 */
final class Queries {
  private record Wait(long index, CompletableFuture<Ordered<Object>> future) {}

  /**
   * The time of a follower's last answer to this leader, or else of the election or its addition.
   * Fingerprint hashes the timestamp by its age.
   */
  private record Contact(long lastTimestamp, boolean isAnswer) {}

  private final RaftNodeImpl node;
  private final RaftState state;
  private final Futures futures;
  private final Set<Long> pendingReads = new LinkedHashSet<>();
  private final List<Wait> waits = new ArrayList<>();
  private final Map<Integer, Contact> contacts = new TreeMap<>();

  Queries(RaftNodeImpl node, Futures futures) {
    this.node = node;
    this.futures = futures;
    state = node.state();
  }

  /** Begins a linearizable read, which raft-ref knows by its number. */
  void read(long number, LongConsumer onResult) {
    var future = query(LINEARIZABLE, 0, onResult);
    pendingReads.add(number);
    future.whenComplete((result, failure) -> pendingReads.remove(number));
  }

  void eventual(long ahead) {
    query(EVENTUAL_CONSISTENCY, state.commitIndex() + ahead, result -> {});
  }

  /**
   * Makes a lease query. Without a majority of recent answers, it comes too early if new followers
   * make up the difference, and otherwise too late.
   */
  void lease() {
    query(LEADER_LEASE, state.commitIndex(), result -> {
      int recent = votersWithRecent(Contact::isAnswer);
      int all = state.votingMemberCount();
      boolean isEarly = 2 * votersWithRecent(contact -> true) > all;
      Promise promise = isEarly ? Promise.LEASE_BEGINS : Promise.LEASE_EXPIRES;
      promise.check(2 * recent > all,
          "the query runs at index %s, confirmed by %s of %s voters", result, recent, all);
    });
  }

  /** Asks with each policy for an index that is not committed. */
  void makeInvalid() {
    for (var policy : QueryPolicy.values()) query(policy, state.commitIndex() + 1, result -> {});
  }

  /** Waits for indexes and durations at their boundaries. Each call must end at once. */
  void makeOdd() {
    for (long index : List.of(0L, state.lastApplied(), state.commitIndex() + 1, Long.MAX_VALUE)) {
      for (Duration timeout : List.of(Duration.ZERO, Duration.ofSeconds(-1))) {
        futures.call("waitFor", Promise.WAIT_ENDS)
            .refusedIf(index > state.lastApplied(), LaggingCommitIndexException.class)
            .check(node.waitFor(index, timeout), done -> checkMinimum(done.getCommitIndex(), index));
      }
    }
  }

  private CompletableFuture<?> query(QueryPolicy policy, long minIndex, LongConsumer onResult) {
    boolean leads = state.role() == RaftRole.LEADER && state.isVotingMember(state.localEndpoint());
    var call = futures.call("query(" + policy + ")", Promise.QUERY_REFUSALS)
        .refusedIf(minIndex > state.commitIndex(), LaggingCommitIndexException.class)
        .refusedIf(policy != EVENTUAL_CONSISTENCY && !leads, NotLeaderException.class);
    if (policy == LINEARIZABLE) {
      boolean isFull = pendingReads.size() >= node.getConfig().getMaxPendingLogEntryCount();
      call.refusedIf(isFull, CannotReplicateException.class).mayFailLater(NotLeaderException.class);
    }
    call.maybeRefusedIf(policy != EVENTUAL_CONSISTENCY && !Views.hasCommittedInTerm(state),
        CannotReplicateException.class);
    var minimum = Optional.of(minIndex).filter(index -> index > 0);
    var future = node.<Long>query(Machine.QUERY, policy, minimum, Optional.empty());
    // A leader whose lease has expired steps down in the call.
    call.maybeRefusedIf(
        policy == LEADER_LEASE && state.role() != RaftRole.LEADER, NotLeaderException.class);
    return call.check(future, done -> {
      Promise.RESULTS.checkEqual("the index of a query", done.getCommitIndex(), done.getResult());
      checkMinimum(done.getResult(), minIndex);
      onResult.accept(done.getResult());
    });
  }

  void waitFor(long ahead) {
    long index = state.commitIndex() + ahead;
    waits.add(new Wait(index, node.waitFor(index, Duration.ofMinutes(1))));
  }

  boolean isWaiting() {
    return !waits.isEmpty();
  }

  /** Checks that exactly those waits have ended that should, and forgets them. */
  void checkWaits(boolean haveTimedOut) {
    boolean isTerminated = RaftNodeStatus.isTerminal(node.getStatus());
    for (Wait wait : waits) {
      Throwable failure = Futures.failureOf(wait.future);
      if (!wait.future.isDone()) {
        Promise.WAIT_ENDS.check(!haveTimedOut && !isTerminated && state.lastApplied() < wait.index,
            "the wait for index %s goes on at index %s", wait.index, state.lastApplied());
      } else if (failure == null) {
        checkMinimum(Math.min(wait.future.join().getCommitIndex(), state.lastApplied()), wait.index);
      } else if (!isTerminated) {
        Promise.WAIT_ENDS.check(haveTimedOut && failure instanceof LaggingCommitIndexException,
            "the wait for index %s fails with %s", wait.index, failure);
      }
    }
    waits.removeIf(wait -> haveTimedOut || wait.future.isDone());
  }

  /** Updates a leader's contacts, before time passes. The message is null if none was received. */
  void afterEvent(RaftMessage received) {
    boolean isAnswer = received instanceof AppendEntriesSuccessResponse
        || received instanceof AppendEntriesFailureResponse
        || received instanceof InstallSnapshotResponse;
    if (state.role() != RaftRole.LEADER) {
      contacts.clear();
      return;
    }
    long now = node.getClock().millis();
    if (isAnswer && received.getTerm() == state.term()) {
      contacts.put(Endpoint.idOf(received.getSender()), new Contact(now, true));
    }
    contacts.keySet().removeIf(id -> !state.isKnownMember(new Endpoint(id)));
    for (RaftEndpoint follower : state.remoteMembers()) {
      contacts.putIfAbsent(Endpoint.idOf(follower), new Contact(now, false));
    }
  }

  List<Long> pendingReads() {
    return List.copyOf(pendingReads);
  }

  Object fingerprint() {
    return List.of(pendingReads, waits, contacts);
  }

  private static void checkMinimum(long index, long minimum) {
    Promise.MIN_COMMIT_INDEX.check(index >= minimum, "it runs at %s, before %s", index, minimum);
  }

  /** Returns the number of voters with such a contact within the timeout, including the leader. */
  private int votersWithRecent(Predicate<Contact> counts) {
    long since = node.getClock().millis() - 1000 * node.getConfig().getLeaderHeartbeatTimeoutSecs();
    int count = 0;
    for (RaftEndpoint voter : state.votingMembers()) {
      Contact last = contacts.get(Endpoint.idOf(voter));
      boolean isRecent = last != null && last.lastTimestamp > since && counts.test(last);
      if (isRecent || voter.equals(state.localEndpoint())) count++;
    }
    return count;
  }
}
