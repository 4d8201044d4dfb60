import io.microraft.RaftEndpoint;
import io.microraft.impl.state.RaftState;
import io.microraft.model.groupop.UpdateRaftGroupMembersOp;
import io.microraft.model.log.LogEntry;
import io.microraft.model.log.RaftGroupMembersView;
import io.microraft.report.RaftGroupMembers;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;

/**
 * Converts MicroRaft's roles, logs and configurations to the library-independent types of {@code
 * Protocol}, in which the checker raft-ref compares them with the rules of Raft.
 */
final class Views {
  private Views() {}

  static String role(RaftState state) {
    return switch (state.role()) {
      case LEADER -> "leader";
      case CANDIDATE -> "candidate";
      case FOLLOWER -> state.preCandidateState() == null ? "follower" : "pre_candidate";
      case LEARNER -> "follower";
    };
  }

  /**
   * Returns the node's term, vote and log. base is the last entry that compaction has discarded.
   */
  static Protocol.Stored stored(RaftState state, Protocol.Base base) {
    long last = state.log().lastLogOrSnapshotIndex();
    List<LogEntry> log =
        last > base.index() ? state.log().getLogEntriesBetween(base.index() + 1, last) : List.of();
    Integer vote = Endpoint.idOf(state.votedEndpoint());
    return new Protocol.Stored(state.term(), vote, base, entries(log));
  }

  /** Returns the base of a log once it has discarded its first entry. */
  static Protocol.Base base(Protocol.Base before, LogEntry first) {
    Protocol.Members members = entry(first.getTerm(), first.getOperation()).members();
    return new Protocol.Base(
        first.getIndex(), first.getTerm(), members == null ? before.members() : members);
  }

  static List<Protocol.Entry> entries(Collection<LogEntry> entries) {
    List<Protocol.Entry> views = new ArrayList<>(entries.size());
    for (LogEntry entry : entries) views.add(entry(entry.getTerm(), entry.getOperation()));
    return views;
  }

  /** Returns an entry with a configuration, with a command, or with neither for a no-op. */
  static Protocol.Entry entry(int term, Object operation) {
    if (operation instanceof UpdateRaftGroupMembersOp op) {
      return new Protocol.Entry(term, null, members(op.getMembers(), op.getVotingMembers()));
    }
    return new Protocol.Entry(term, operation instanceof String command ? command : null, null);
  }

  static boolean hasCommittedInTerm(RaftState state) {
    var log = state.log();
    long commit = state.commitIndex();
    var last = commit > log.snapshotIndex() ? log.getLogEntry(commit) : log.snapshotEntry();
    return last != null && last.getTerm() == state.term();
  }

  /** Returns the last configuration of a log. */
  static Protocol.Members members(Protocol.Stored stored) {
    Protocol.Members last = stored.base().members();
    for (Protocol.Entry entry : stored.log()) {
      if (entry.members() != null) last = entry.members();
    }
    return last;
  }

  static Protocol.Members members(RaftGroupMembers group) {
    return members(group.getMembers(), group.getVotingMembers());
  }

  static Protocol.Members members(RaftGroupMembersView group) {
    return members(group.getMembers(), group.getVotingMembers());
  }

  private static Protocol.Members members(
      Collection<RaftEndpoint> all, Collection<RaftEndpoint> voting) {
    List<Integer> voters = new ArrayList<>(), learners = new ArrayList<>();
    for (var member : all) {
      if (voting.contains(member)) voters.add(Endpoint.idOf(member));
      else learners.add(Endpoint.idOf(member));
    }
    Collections.sort(voters);
    Collections.sort(learners);
    return new Protocol.Members(voters, List.of(), learners);
  }
}
