"""Rules on becoming leader (§5.2): only a candidate may, and only with the votes of a majority.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None; see `spec.rule_forms`. Votes are counted by the ``evidence``, the monitor's own
record of the messages that have reached the server.
"""

from raft_ref import election, role_name
from raft_ref.types import Candidate
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import majority_text, not_a_voter, voters_text


@rule(
    "election",
    cites="§5.2; Fig. 2, Candidates: votes received from majority of servers",
    observes="current_term role",
    concerns="role",
    allowed_by="votes_granted",
    exercised_by="election",
    implemented_by=election.count_votes,
)
def elect_quorum(step: ObservedStep) -> Mismatch | None:
    """A server becomes leader only with votes from a majority: its own, and votes granted to it in
    its current term."""
    if not step.is_elected:
        return None
    after = step.after
    if after.never_votes:
        return not_a_voter("new leader", after)
    votes = after.evidence.votes_granted | {after.id}
    if after.members.is_quorum(votes):
        return None
    return Mismatch(
        "the votes for the new leader",
        majority_text(after.members),
        voters_text(after.members, votes),
        key="votes",
    )


@rule(
    "election",
    cites="§5.2; Fig. 4",
    observes="current_term role",
    concerns="role",
    exercised_by="election",
    implemented_by=election.handle_request_vote_reply,
)
def elect_candidate(step: ObservedStep) -> Mismatch | None:
    """A server becomes leader of a term only if it was a candidate in that term, or if it alone is
    a majority."""
    before, after = step.before.state, step.after.state
    was_candidate = isinstance(before.role, Candidate) and step.keeps_term
    is_alone = step.after.members.is_quorum(frozenset({step.after.id}))
    if not step.is_elected or was_candidate or is_alone:
        return None
    return Mismatch(
        "the role from which it became leader",
        f"candidate in term {after.current_term}",
        f"{role_name(before.role)} in term {before.current_term}",
        key="role-before-leader",
    )
