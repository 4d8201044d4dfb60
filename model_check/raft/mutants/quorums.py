"""Planted bugs (mutants) in whose votes and acknowledgements count while the members change (§6).

A joint configuration needs a majority of the old voters and one of the new. Learners and removed
servers count for neither. `changes` explains the scripts in the ``bounds``.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.mutants.changes import TWO_REMOVALS, joint, on_apply, single
from model_check.raft.mutants.mutant import loses_entry, mutant
from model_check.raft.mutants.reads import wrong_read
from raft_ref import (
    AppendEntries,
    Candidate,
    Config,
    Event,
    Index,
    Leader,
    Log,
    NodeId,
    NodeState,
    Restart,
    Send,
    Transition,
    commit,
    election,
    node,
    replication,
)
from raft_ref.extensions import leases, membership
from raft_ref.members import members
from raft_ref.types import Reads

BOTH = "Agreement requires separate majorities from both the old and new configurations (§6)"
NON_VOTING = "Non-voting members are not considered for majorities (§6)"

_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_EVENT = node.handle_event
_START_ELECTION = election.start_election

wrong_tally = partial(loses_entry, election.count_votes, breaks="ELECT-QUORUM")
wrong_commit = partial(loses_entry, commit.has_majority, breaks="COMMIT-QUORUM")

# --- votes -----------------------------------------------------------------------------------


@wrong_tally(
    rule=BOTH,
    seen_in=("CCF#3948", "CCF#4018"),
    bounds=joint("timeout 1, change 1, change 1, timeout 2"),
)
def election_quorum_over_union(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """In a joint configuration, a candidate needs one majority of the old and new voters together.

    That need not include a majority of the new voters, who may already be deciding alone.
    """
    union = frozenset().union(*members(config, state).halves)
    if 2 * len(votes_granted & union) > len(union):
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


@wrong_tally(
    rule=NON_VOTING,
    seen_in=("willemt/raft bd54c09", "camunda#57387"),
    bounds=replace(TWO_REMOVALS, learners=True),
)
def learner_vote_counted(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """A candidate needs a majority of all members, including the learners.

    Entries are committed by voters alone, so such a majority may lack them.
    """
    own = members(config, state)
    if replace(own, voters=own.voters | own.learners).is_quorum(votes_granted):
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


def _ask_every_server(config: Config, state: NodeState) -> Transition:
    started = _START_ELECTION(config, state)
    non_members = sorted({*config.peers} - members(config, state).servers)
    first = [each.message for each in started.outputs if isinstance(each, Send)][:1]
    return started.then(
        *(Send(replace(each, destination=to)) for each in first for to in non_members)
    )


@wrong_tally(
    also=((election.start_election, _ask_every_server),),
    rule="A candidate needs a majority of its latest configuration (§6)",
    seen_in="CCF#5929 (in its specification)",
    bounds=TWO_REMOVALS,
)
def votes_outside_configuration_counted(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """A candidate asks every server that it knows, and counts the votes of non-members too.

    A removed server receives no more entries, so it finds every candidate up-to-date.
    """
    own = members(config, state)
    non_members = votes_granted - own.servers - {config.id}
    if _are_enough(config, state, votes_granted, also=non_members):
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


@mutant(
    replication.handle_append_entries,
    rule="Candidates: if AppendEntries RPC received from new leader, convert to follower (§5.2)",
    breaks="MEMBERS-CANDIDATE",
    bounds=joint("timeout 1, timeout 3, change 1, change 1", max_term=1, configurations=("3",)),
    expected="ElectionSafety",
)
def candidate_recounts_in_new_configuration(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A candidate that receives a configuration remains a candidate, and counts its votes again.

    It has lost the election among the old members. Among the new ones, its votes may be a majority.
    """
    stored = _HANDLE_APPEND_ENTRIES(config, state, request)
    is_changed = members(config, stored.state) != members(config, state)
    if not (isinstance(state.role, Candidate) and is_changed):
        return stored
    return stored.followed_by(election.count_votes(config, stored.state, state.role.votes_granted))


# --- acknowledgements ------------------------------------------------------------------------


def _holders(config: Config, leader: Leader, index: Index) -> frozenset[NodeId]:
    peers = (peer for peer, match_index in leader.match_index.items() if match_index >= index)
    return frozenset({config.id, *peers})


def _are_enough(
    config: Config, state: NodeState, servers: frozenset[NodeId], also: frozenset[NodeId]
) -> bool:
    """Whether ``servers`` are as many as a quorum, if those among ``also`` count like voters."""
    halves = filter(None, members(config, state).halves)
    return all(2 * len(servers & (half | also)) > len(half) for half in halves)


@wrong_commit(rule=BOTH, bounds=joint("timeout 1, change 1, timeout 2"))
def joint_commit_by_new_voters(
    config: Config, state: NodeState, leader: Leader, index: Index
) -> bool:
    """In a joint configuration, a leader commits what a majority of the new voters holds.

    The old voters may know nothing of the change, and elect a leader among themselves.
    """
    new = replace(members(config, state), outgoing=frozenset())
    return new.is_quorum(_holders(config, leader, index))


@wrong_commit(
    rule=NON_VOTING,
    bounds=joint(
        "timeout 1, change 1, timeout 2",
        servers=4,
        voters=3,
        learners=True,
        configurations=("1+2+3",),
    ),
)
def learner_acknowledgement_counted(
    config: Config, state: NodeState, leader: Leader, index: Index
) -> bool:
    """A leader counts the acknowledgement of a learner like that of a voter.

    No candidate needs the learner's vote, so its copy protects nothing.
    """
    learners = members(config, state).learners
    return _are_enough(config, state, _holders(config, leader, index), also=learners)


@wrong_commit(
    rule="A leader outside the new configuration does not count itself in majorities (§6)",
    bounds=joint("timeout 1, change 1, change 1, timeout 2", configurations=("2",)),
)
def removed_leader_counts_itself(
    config: Config, state: NodeState, leader: Leader, index: Index
) -> bool:
    """A leader that is removing itself still counts its own copy of an entry.

    The remaining members elect the next leader without it.
    """
    return _are_enough(config, state, _holders(config, leader, index), also=frozenset({config.id}))


# --- quorums of earlier configurations -------------------------------------------------------


@mutant(
    node.handle_event,
    rule="Persistent state survives a restart (Figure 2), even that of a removed server",
    breaks="RESTART-TERM",
    seen_in=("rethinkdb#5289", "openraft#2002", "redisraft#2"),
    bounds=on_apply("timeout 1, change 1, restart 1, timeout 3", configurations=("2+3",)),
    expected=("ElectionSafety", "LeaderCompleteness"),
)
def server_id_reused_after_wipe(config: Config, state: NodeState, event: Event) -> Transition:
    """A removed server is wiped, and returns under its old name.

    A server that has missed the removal still counts its vote, which an empty log never refuses.
    """
    if isinstance(event, Restart) and not membership.may_lead(config, state):
        state = NodeState().with_log(Log(snapshot_members=state.log.snapshot_members))
    return _HANDLE_EVENT(config, state, event)


@wrong_read(
    leases.revoke_lease,
    rule="A lease rests on a majority that every later election needs (dissertation §6.4.1)",
    breaks="LEASE-GRANT",
    bounds=single(
        "timeout 1, request 1, read 1, change 1, change 1, timeout 2, request 2, read 1",
        voters=1,
        configurations=("1+2", "1+2+3"),
        reads="lease",
    ),
)
def lease_outlasts_two_changes(config: Config, reads: Reads) -> Reads:
    """A leader keeps its lease when the voters change.

    After two changes, servers that have not granted the lease can be a majority.
    """
    return reads
