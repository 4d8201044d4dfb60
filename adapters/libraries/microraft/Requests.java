import static io.microraft.MembershipChangeMode.ADD_LEARNER;
import static io.microraft.MembershipChangeMode.ADD_OR_PROMOTE_TO_FOLLOWER;
import static io.microraft.MembershipChangeMode.REMOVE_MEMBER;

import io.microraft.MembershipChangeMode;
import io.microraft.Ordered;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNodeStatus;
import io.microraft.RaftRole;
import io.microraft.exception.CannotReplicateException;
import io.microraft.exception.IndeterminateStateException;
import io.microraft.exception.MismatchingRaftGroupMembersCommitIndexException;
import io.microraft.exception.NotLeaderException;
import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.state.RaftState;
import io.microraft.report.RaftGroupMembers;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;

/**
 * Plays the writing clients and the operator of a MicroRaft node that the checker raft-ref tests:
 * commands, changes of members, transfers and snapshots.
 *
 * <p>Each method derives from the node's state which refusals MicroRaft's documentation requires or
 * allows. {@link Futures} compares the call's outcome with that, and reports a difference to
 * raft-ref as a broken {@link Promise}.
 */
final class Requests {
  private static final Endpoint NON_MEMBER = new Endpoint(999);

  private final RaftNodeImpl node;
  private final RaftState state;
  private final Futures futures;

  Requests(RaftNodeImpl node, Futures futures) {
    this.node = node;
    this.futures = futures;
    state = node.state();
  }

  CompletableFuture<Ordered<Object>> replicate(String command) {
    return appending("replicate(" + command + ")", Promise.REPLICATE_REFUSALS)
        .refusedIf(state.leadershipTransferState() != null, CannotReplicateException.class)
        .maybeRefusedIf(!state.isKnownMember(state.localEndpoint()), CannotReplicateException.class)
        .check(node.replicate(command), done ->
            Promise.RESULTS.checkEqual("the result", done.getResult(), done.getCommitIndex()));
  }

  /**
   * Proposes a configuration that differs from the current one in one server. The API cannot
   * express a change of several servers, or the demotion of a voter.
   */
  void change(Protocol.Members wanted, List<Integer> nodes) {
    Protocol.Members current = Views.members(node.getEffectiveMembers());
    var changed = nodes.stream().filter(id -> mode(id, wanted) != mode(id, current)).toList();
    if (changed.size() != 1 || !wanted.outgoing().isEmpty()) return;
    int id = changed.getFirst();
    change(new Endpoint(id), mode(id, wanted), node.getCommittedMembers().getLogIndex());
  }

  private void change(RaftEndpoint server, MembershipChangeMode mode, long membersIndex) {
    boolean isInvalid = switch (mode) {
      case ADD_LEARNER -> state.isKnownMember(server) || hasAllLearners();
      case ADD_OR_PROMOTE_TO_FOLLOWER -> state.isVotingMember(server);
      case REMOVE_MEMBER -> !state.isKnownMember(server);
    };
    boolean isSoleVoter = state.votingMemberCount() == 1 && state.isVotingMember(server);
    long index = state.log().lastLogOrSnapshotIndex() + 1;
    appending("changeMembership(" + server + ", " + mode + ")", Promise.CHANGE_REFUSALS)
        .refusedIf(membersIndex != node.getCommittedMembers().getLogIndex(),
            MismatchingRaftGroupMembersCommitIndexException.class)
        .refusedIf(isInvalid, IllegalArgumentException.class)
        .refusedIf(mode == REMOVE_MEMBER && isSoleVoter, IllegalStateException.class)
        .refusedIf(isChanging() || !Views.hasCommittedInTerm(state), CannotReplicateException.class)
        .maybeRefusedIf(state.leadershipTransferState() != null, CannotReplicateException.class)
        .maybeRefusedIf(mode == ADD_LEARNER && node.getInitialMembers().isKnownMember(server),
            IllegalArgumentException.class)
        .check(node.changeMembership(server, mode, membersIndex), done -> {
          var shown = mode(Endpoint.idOf(server), Views.members(done.getResult()));
          Promise.RESULTS.checkEqual("the change in the returned members", shown, mode);
          Promise.RESULTS.checkEqual("the index of the change", done.getCommitIndex(), index);
          Promise.RESULTS.check(index <= state.commitIndex(), "the change is not committed");
        });
  }

  void transfer(RaftEndpoint target) {
    var running = state.leadershipTransferState();
    boolean isBusy = running != null && !running.endpoint().equals(target);
    boolean isVoter = node.getCommittedMembers().isVotingMember(target);
    futures.call("transferLeadership(" + target + ")", Promise.TRANSFER_REFUSALS)
        .refusedIf(!leads(), NotLeaderException.class)
        .refusedIf(isChanging(), IllegalStateException.class)
        .refusedIf(!isVoter, IllegalArgumentException.class)
        .maybeRefusedIf(isBusy, IllegalStateException.class)
        .mayFailLater(TimeoutException.class)
        .check(node.transferLeadership(target), done -> Promise.TRANSFER_COMPLETES.check(
            !leads() || target.equals(state.localEndpoint()), "the node still leads"));
  }

  void takeSnapshot() {
    long commit = state.commitIndex();
    boolean isNew = state.log().snapshotIndex() < commit;
    Promise promise = Promise.SNAPSHOT_ON_REQUEST;
    futures.call("takeSnapshot", promise).maybeRefusedIf(commit == 0, IllegalStateException.class)
        .check(node.takeSnapshot(), done -> {
          promise.checkEqual("the snapshot's index", state.log().snapshotIndex(), commit);
          promise.checkEqual("the presence of a report", done.getResult() != null, isNew);
        });
  }

  /** Makes requests that the node must refuse in its current state. */
  void makeInvalid() {
    long index = node.getCommittedMembers().getLogIndex();
    change(NON_MEMBER, ADD_LEARNER, index - 1);
    change(NON_MEMBER, ADD_LEARNER, index + 1);
    change(NON_MEMBER, REMOVE_MEMBER, index);
    if (hasAllLearners()) change(NON_MEMBER, ADD_LEARNER, index);
    transfer(NON_MEMBER);
    for (RaftEndpoint member : state.members()) {
      change(member, ADD_LEARNER, index);
      if (!state.isVotingMember(member)) transfer(member);
    }
    for (RaftEndpoint voter : state.votingMembers()) {
      change(voter, ADD_OR_PROMOTE_TO_FOLLOWER, index);
      if (state.votingMemberCount() == 1) change(voter, REMOVE_MEMBER, index);
    }
    futures.call("a second start", Promise.LIFECYCLE)
        .refusedIf(true, IllegalStateException.class).check(node.start(), done -> {});
  }

  /** Asks for a transfer to the node itself, and again for the one that is running. */
  void makeOdd() {
    transfer(state.localEndpoint());
    var running = state.leadershipTransferState();
    if (running != null) transfer(running.endpoint());
  }

  /** Returns what is expected of any call that appends an entry. */
  private Futures.Call appending(String name, Promise refusals) {
    long pending = state.log().lastLogOrSnapshotIndex() - state.commitIndex();
    boolean isFull = pending >= node.getConfig().getMaxPendingLogEntryCount();
    return futures.call(name, refusals)
        .refusedIf(!leads(), NotLeaderException.class)
        .refusedIf(isFull, CannotReplicateException.class)
        .mayFailLater(IndeterminateStateException.class, NotLeaderException.class);
  }

  /** Returns the change that makes a server what it is in members: a voter, a learner or absent. */
  private static MembershipChangeMode mode(int id, Protocol.Members members) {
    if (members.voters().contains(id)) return ADD_OR_PROMOTE_TO_FOLLOWER;
    return members.learners().contains(id) ? ADD_LEARNER : REMOVE_MEMBER;
  }

  private boolean leads() {
    return state.role() == RaftRole.LEADER;
  }

  private boolean isChanging() {
    return node.getStatus() == RaftNodeStatus.UPDATING_RAFT_GROUP_MEMBER_LIST;
  }

  private boolean hasAllLearners() {
    return state.memberCount() - state.votingMemberCount() >= RaftGroupMembers.MAX_LEARNER_COUNT;
  }
}
