"""Figure 2 of the paper by itself: five events, four messages, and no extension.

`step` is a complete Raft server. `raft_ref.node` puts the extensions around it. The boxes of
Figure 2, in their order, and the code for each:

================================================  ==============================================
State
------------------------------------------------------------------------------------------------
Persistent state on all servers                   `types.PersistentState`
Volatile state on all servers                     `types.NodeState`
Volatile state on leaders                         `types.Leader`

AppendEntries RPC
------------------------------------------------------------------------------------------------
Arguments                                         `replication.append_entries_for`
Results                                           `replication.reply_to`
1. Reply false if the term is stale               `replication.handle_append_entries`
2. Reply false if the log does not match          `replication.is_consistent`
3. and 4. Delete conflicts, append new entries    `replication.merge`
5. Follow leaderCommit                            `commit.follower_commit_index`

RequestVote RPC
------------------------------------------------------------------------------------------------
Arguments                                         `election.start_election`
Results                                           `election.handle_request_vote`
1. Reply false if the term is stale               `election.may_grant_vote`
2. Vote once, for a log that is up-to-date        `election.may_grant_vote`,
                                                  `election.is_up_to_date`

Rules for Servers
------------------------------------------------------------------------------------------------
All servers: apply what is committed              `commit.apply_committed`
All servers: adopt a higher term                  `election.adopt_term`
Followers: respond to RPCs                        `figure_2.receive`
Followers, Candidates: election timeout           `election.handle_election_timeout`
Candidates: start an election                     `election.start_election`
Candidates: become leader with a majority         `election.count_votes`
Candidates: return to follower                    `replication.follow`
Leaders: heartbeats upon election                 `election.become_leader`
Leaders: heartbeats during idle periods           `replication.handle_heartbeat_timeout`
Leaders: client commands                          `replication.handle_client_request`
Leaders: send the entries from nextIndex on       `replication.send_what_it_lacks`
Leaders: if successful, update the indexes        `replication.record_match`
Leaders: if not, decrement nextIndex and retry    `replication.back_off`
Leaders: commit entries of the current term       `commit.may_commit_by_counting`
================================================  ==============================================

Differences from Figure 2, and decisions that Figure 2 leaves open:

1. RPCs are messages with a ``source`` and a ``destination``. A reply to AppendEntries carries
   ``match_index``, which the caller of an RPC would know from its request.
2. ``commit_index`` never decreases. Read literally, receiver rule 5 would let a delayed request,
   which has fewer entries than an earlier one, lower it.
3. ``next_index`` never backs off below ``match_index + 1``: a rejection that would require it is
   stale.
4. Heartbeats carry entries from ``next_index`` on. Raft retries an RPC until it is answered (§5.3);
   since messages can be lost, heartbeats are that retry. RequestVote is not sent again in the same
   term: the next election timeout sends it in a new term (§5.2).
5. A client's request is answered twice: at once with `Appended`, which tells the caller of `step`
   which entry to wait for, and after `Apply`, once the entry is committed (§5.3). The caller sends
   the second answer.
6. A new leader does not append a no-op entry (§8), so entries of older terms stay uncommitted until
   the next client request, unless `extensions.noop` is on.
7. `NotLeader` names only a leader of the current term, never one of an earlier term (§8).
8. A leader ignores AppendEntries of its own term, and acknowledgements of entries that it does not
   have. Neither occurs if all servers obey Raft.
9. The caller keeps the timers. A server asks for a `ResetElectionTimer` when it starts an election,
   grants a vote, hears from the leader of its term, or steps down as leader (§5.2).

Some extensions change a rule from within, so `election` and `replication` call them. These are all
such calls. On a first reading, take each for what it gives in Figure 2:

================================  ==============================================================
`noop.append`                     is not called
`conflict_hints.lowered`          is not called
`conflict_hints.hint_for`         no hint
`pipelining.of_size`              is not called
`pipelining.within_window`        all of the entries
`pipelining.after_sending`        the leader, unchanged
`snapshots.needs_snapshot`        False
`snapshots.snapshot_for`          is not called
`snapshots.install`               is not called
`snapshots.lowest_next_index`     1
`reads.echoed_round`              0
================================  ==============================================================

Likewise, `members.members` gives all servers of the `Config`, and a log's ``snapshot_index`` is 0.
"""

from typing import assert_never

from raft_ref import election, replication
from raft_ref.config import Config
from raft_ref.events import (
    ClientRequest,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Receive,
    Restart,
    Transition,
)
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    BasicMessage,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.types import NodeState
from raft_ref.wellformed import MalformedEvent, check_message


def step(config: Config, state: NodeState, event: Event) -> Transition:
    """The next state of a server of Figure 2 after ``event``, and its outputs in order.

    If ``config`` turns no feature on and the log has no snapshot, `raft_ref.step` does the same.

    Raises:
        MalformedEvent: if Figure 2 has no such event or message, or the message contradicts itself
            or the configuration.
    """
    match event:
        case ElectionTimeout():
            return election.handle_election_timeout(config, state)
        case HeartbeatTimeout():
            return replication.handle_heartbeat_timeout(config, state)
        case ClientRequest():
            return replication.handle_client_request(config, state, event)
        case Receive(message) if isinstance(message, BasicMessage):
            check_message(message, receiver=config.id, known=config.known)
            # The term comes first, so no handler sees a message from a later term (§5.1).
            adopted = election.adopt_term(state, message.term)
            return adopted.followed_by(receive(config, adopted.state, message))
        case Restart():
            # Only the persistent state survives: a follower, with commitIndex and lastApplied at 0.
            return Transition(NodeState(state.persistent))
        case _:
            kind = type(event.message if isinstance(event, Receive) else event).__name__
            raise MalformedEvent("event", "one of Figure 2 (raft_ref.step takes all)", kind)


def receive(config: Config, state: NodeState, message: BasicMessage) -> Transition:
    """Handle a request or a reply, once the server has adopted the sender's term if it must."""
    match message:
        case RequestVote():
            return election.handle_request_vote(config, state, message)
        case RequestVoteReply():
            return election.handle_request_vote_reply(config, state, message)
        case AppendEntries():
            return replication.handle_append_entries(config, state, message)
        case AppendEntriesReply():
            return replication.handle_append_entries_reply(config, state, message)
        case _:
            assert_never(message)
