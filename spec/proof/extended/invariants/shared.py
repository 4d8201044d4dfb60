"""Reuses the invariants of the basic proof (`spec.proof.invariants`) in the proof with disks and
membership changes.

Most hold unchanged. Those on a server's persistent state are also stated of each outstanding write,
since a crash may return the server to it. Those on a former leader are weakened, since a crash may
undo a part of its log.
"""

from dataclasses import replace

from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.state import ExtendedClusterState
from spec.proof.extended.vocabulary import is_active
from spec.proof.invariants import commit, election, log_matching, read, snapshot
from spec.proof.invariants.invariant import Invariant
from spec.proof.logic.formulas import And, Expr, ForAll

_OF_PERSISTENT_STATE = (
    election.terms_are_nonnegative,
    log_matching.lengths_are_nonnegative,
    log_matching.logs_have_leader_prefixes,
    log_matching.entries_are_of_terms_reached,
    commit.known_index_is_committed,
    snapshot.bases_are_in_whole_log,
    snapshot.bases_are_known,
    snapshot.known_entries_were_held,
)
"""A crash must keep these, so they hold of every write, too."""

_UNCHANGED = (
    *_OF_PERSISTENT_STATE,
    election.one_vote_per_term,
    election.voted_for_is_vote_of_term,
    election.votes_are_of_terms_reached,
    election.leaders_have_reached_term,
    election.leader_of_term_was_leader,
    election.leaders_are_recorded,
    election.sent_votes_were_given,
    election.vote_requests_are_of_terms_reached,
    log_matching.leader_logs_have_leader_prefixes,
    log_matching.leader_entries_are_of_terms_reached,
    log_matching.matches_are_in_leader_log,
    log_matching.matches_last_for_their_term,
    log_matching.confirmed_is_matched,
    log_matching.append_entries_are_from_leaders,
    log_matching.append_entries_match_leader_log,
    commit.commit_index_is_known,
    commit.ever_applied_is_known,
    commit.known_committed_is_committed,
    commit.leader_commit_index_is_committed,
    commit.no_leader_commit_index_without_leader,
    commit.leader_commit_index_is_recorded,
    commit.sent_leader_commit_is_known,
    commit.received_leader_commit_is_known,
    commit.applied_is_committed,
    snapshot.sent_snapshots_match_leader_log,
    snapshot.sent_snapshots_are_known,
    snapshot.known_leader_entries_were_held,
    read.last_applied_is_known,
    read.highest_commit_covers_known,
    read.rounds_in_messages_are_recorded,
    read.received_rounds_were_sent,
    read.answered_rounds_were_sent,
    read.received_answers_were_given,
    read.confirmed_reads_cover_required_index,
)

_OF_FORMER_LEADERS = (
    log_matching.leader_logs_are_recorded,
    log_matching.leaders_match_themselves,
    read.highest_commit_is_a_leaders,
    read.earlier_entries_are_inherited,
    read.rounds_are_sent_by_leaders,
    read.required_index_is_committed,
)
"""These speak of a server that has been leader in its current term. They hold only until it becomes
a follower, as it does in a crash; it then stays one for the rest of the term."""


def of_writes(invariant: ExtendedInvariant) -> ExtendedInvariant:
    """An invariant on persistent states, of each write."""

    def formula(state: ExtendedClusterState) -> Expr:
        return ForAll(("Int",), lambda write: invariant.formula(state.as_written(write)))

    statement = f"In every write: {invariant.statement}"
    return Invariant(f"written-{invariant.name}", invariant.layer, statement, formula)


def without_followers(state: ExtendedClusterState) -> ExtendedClusterState:
    """The state in which no follower counts as having been leader."""
    return replace(
        state, was_leader=lambda n, t: And(state.was_leader(n, t), is_active(state.role(n)))
    )


def _until_follower(invariant: ExtendedInvariant) -> ExtendedInvariant:
    return replace(
        invariant,
        statement=f"{invariant.statement} (A follower does not count as a former leader.)",
        formula=lambda state: invariant.formula(without_followers(state)),
    )


SHARED: tuple[ExtendedInvariant, ...] = (
    *_UNCHANGED,
    *map(_until_follower, _OF_FORMER_LEADERS),
    *map(of_writes, _OF_PERSISTENT_STATE),
)
