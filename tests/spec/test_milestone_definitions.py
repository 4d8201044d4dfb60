"""Each milestone is reached by exactly the steps that a second definition of it accepts."""

import pytest

from spec import milestones
from spec.extensions.membership.milestones import LEARNER_PROMOTED
from tests.support.step_facts import StateFacts, StepFacts, arbitrary_facts


def refuses(s: StepFacts) -> bool:
    votes = [each.vote_granted for each in s.out("RequestVoteReply")]
    return False in votes + [each.success for each in s.out("AppendEntriesReply")]


def turns_down(s: StepFacts) -> bool:
    """At once, by silence, or in a later step that also adopts the candidate's term."""
    is_new_term = s.new.term != s.old.term
    if s.on_current("RequestVote"):
        theirs = s.message.last_log_term, s.message.last_log_index
        return refuses(s) or (is_new_term and theirs < (s.new.terms[s.new.last], s.new.last))
    votes = [each.vote_granted for each in s.out("RequestVoteReply")]
    return is_new_term and not hasattr(s.message, "term") and False in votes


def campaigns(s: StepFacts) -> bool:
    return s.new.role == "candidate" and s.new.term > s.old.term


def on_later(s: StepFacts, kind: str) -> bool:
    return s.on == kind and s.message.term > s.old.term


def progress(s: StepFacts, field: str) -> dict[int, tuple[int, int]]:
    """By peer: a leader's index before and after the step."""
    if not (s.old.leads and s.new.leads):
        return {}
    old, new = (dict(getattr(each.state.role, field).pairs) for each in (s.old, s.new))
    return {peer: (old[peer], new[peer]) for peer in old.keys() & new.keys()}


def skips(s: StepFacts) -> bool:
    old, new = progress(s, "next_index").get(s.message.source, (0, 0))
    return old - new >= 2


def pipelines(s: StepFacts) -> bool:
    sent, matched = progress(s, "next_index"), progress(s, "match_index")
    return any(
        old == new and sent[peer][0] - old >= 2 and sent[peer][1] > sent[peer][0]
        for peer, (old, new) in matched.items()
        if peer in sent
    )


def keeps_history(s: StepFacts) -> bool:
    return s.new.base < s.old.base or s.old.terms.get(s.new.base) == s.new.terms[s.new.base]


def stores_change(s: StepFacts) -> bool:
    return s.new.entries.get(s.new.last_change) != s.old.entries.get(s.new.last_change)


def has_no_vote(state: StateFacts, server: int, index: int) -> bool:
    members = state.members(index)
    return bool(members) and server not in members.voters | members.outgoing


def changes(s: StepFacts) -> list:
    """The configurations that are committed, each with the one before it."""
    return [(s.new.members(i - 1), e.members) for i, e in s.committed.items() if e.members]


def meets_another_change(s: StepFacts) -> bool:
    return any(
        entry.members and entry.members != s.old.members(s.old.last) and entry.term != own.term
        for index, entry in enumerate(s.message.entries, s.message.prev_log_index + 1)
        if index <= s.old.last_change and (own := s.old.entries.get(index))
    )


def ignores_candidate(s: StepFacts) -> bool:
    return s.on == "RequestVote" and s.message.term > s.new.term


def contradicts_majority(s: StepFacts) -> bool:
    index, term = s.message.prev_log_index, s.message.prev_log_term
    known = dict(s.old.state.role.match_index.pairs) | {s.message.destination: s.old.last}
    members = s.old.members(s.old.last)
    groups = [members.voters, members.outgoing] if members else [{*known, s.message.source}]
    return s.old.terms.get(index, term) != term and all(
        2 * sum(known.get(it, -1) >= index for it in group) > len(group)
        for group in groups
        if group
    )


DEFINITIONS = {
    "figure_8": lambda s: on_later(s, "AppendEntries") and s.old.leads and contradicts_majority(s),
    "election": lambda s: s.is_elected,
    "contested_election": lambda s: (
        s.on_current("RequestVote")
        and (
            s.new.role in ("candidate", "leader")
            or (s.new.vote and (refuses(s) or s.new.vote != s.message.source))
        )
    ),
    "split_vote": lambda s: (s.on, s.old.role) == ("ElectionTimeout", "candidate"),
    "leader_change": lambda s: on_later(s, "AppendEntries") and s.old.leads,
    "append": lambda s: s.on == "ClientRequest" and s.new.last > s.old.last,
    "replication": lambda s: (
        s.new.role == "follower" and {*s.new.entries.values()} - {*s.old.entries.values()}
    ),
    "rejection": lambda s: s.on_current("AppendEntries") and refuses(s),
    "truncation": lambda s: s.loses(s.old.last),
    "commit": lambda s: s.commits and s.new.leads,
    "follower_commit": lambda s: s.commits and s.new.role == "follower",
    "apply": lambda s: s.out("Apply"),
    "redirect": lambda s: any(each.leader for each in s.out("NotLeader")),
    "commit_of_older_term": lambda s: (
        s.commits
        and s.new.leads
        and (s.old if s.old.commit + 1 < s.new.base else s.new).terms.get(s.old.commit + 1, 99)
        < s.new.term
    ),
    "election_with_entries": lambda s: s.is_elected and s.old.entries,
    "vote_refused_for_log": lambda s: not s.new.vote and turns_down(s),
    "stale_message": lambda s: getattr(s.message, "term", 99) < s.old.term,
    "restart_with_vote": lambda s: s.on == "Restart" and s.old.vote,
    "restart_in_a_term": lambda s: s.on == "Restart" and s.old.term,
    "restart_with_entries": lambda s: s.on == "Restart" and s.old.entries,
    "restart_of_leader": lambda s: s.on == "Restart" and s.old.leads,
    "restart_after_commit": lambda s: s.on == "Restart" and s.old.commit,
    "skipped_by_hint": lambda s: s.on == "AppendEntriesReply" and skips(s),
    "pipelined": pipelines,
    "outstanding_write": lambda s: s.new.writes,
    "lost_write": lambda s: s.on == "Restart" and s.old.writes,
    "noop_committed": lambda s: any(
        not (a.entry.payload or a.entry.members) for a in s.out("Apply")
    ),
    "pre_vote_granted": lambda s: True in [each.vote_granted for each in s.out("PreVoteReply")],
    "pre_vote_refused": lambda s: False in [each.vote_granted for each in s.out("PreVoteReply")],
    "pre_vote_won": lambda s: s.on == "PreVoteReply" and campaigns(s),
    "pre_vote_at_leader": lambda s: on_later(s, "PreVote") and s.old.leads,
    "pre_vote_outdated": lambda s: (
        on_later(s, "PreVote")
        and [s.old.terms[s.old.last], s.old.last]
        > [s.message.last_log_term, s.message.last_log_index]
    ),
    "vote_ignored": ignores_candidate,
    "lease_protected": ignores_candidate,
    "quorum_lost": lambda s: (s.on, s.old.leads, s.new.leads) == ("QuorumCheck", True, False),
    "transfer": lambda s: s.on == "TimeoutNow" and campaigns(s),
    "compaction": lambda s: (
        s.new.base > s.old.base and keeps_history(s) and not s.on_current("InstallSnapshot")
    ),
    "snapshot_sent": lambda s: s.out("InstallSnapshot"),
    "snapshot_installed": lambda s: not keeps_history(s),
    "suffix_kept": lambda s: (
        s.on_current("InstallSnapshot")
        and s.message.last_included_index in range(s.old.commit + 1, s.new.last)
    ),
    "snapshot_outdated": lambda s: (
        s.on_current("InstallSnapshot") and s.message.last_included_index in range(s.old.commit)
    ),
    "read": lambda s: s.out("ReadReady"),
    "lease_read": lambda s: s.on == "ReadRequest" and s.out("ReadReady"),
    "follower_read": lambda s: s.out("ReadReady") and not (s.old.leads or s.new.leads),
    "read_at_new_leader": lambda s: (
        s.on == "ReadRequest" and s.old.leads and s.old.terms.get(s.old.commit + 1, 99) < s.old.term
    ),
    "configuration_appended": lambda s: stores_change(s) and s.new.leads,
    "configuration_replicated": lambda s: stores_change(s) and not s.new.leads,
    "second_configuration": lambda s: (
        stores_change(s) and not s.new.leads and len(s.new.changes) > 1
    ),
    "configuration_truncated": lambda s: (
        (i := s.old.last_change) > s.new.base and s.new.entries.get(i) != s.old.entries[i]
    ),
    "two_configurations_at_once": lambda s: s.on == "AppendEntries" and meets_another_change(s),
    "election_during_change": lambda s: s.is_elected and s.old.last_change > s.old.commit,
    "timeout_without_vote": lambda s: (
        s.on == "ElectionTimeout"
        and s.old.last_change <= s.old.commit
        and has_no_vote(s.old, 1, s.old.last)
    ),
    "vote_across_configurations": lambda s: (
        on_later(s, "RequestVote")
        and any(has_no_vote(s.old, each, s.old.last) for each in (1, s.message.source))
    ),
    "configuration_compacted": lambda s: s.old.members(0) != s.new.members(0),
    "read_after_change": lambda s: s.out("ReadReady") and s.new.changes,
}
OF_COMMITS = {
    "configuration_committed": changes,
    "leader_removed": lambda s: (
        s.old.leads and any(1 not in new.voters | new.outgoing for _, new in changes(s))
    ),
    "joint_entered": lambda s: any(new.outgoing for _, new in changes(s)),
    "joint_left": lambda s: any(
        old and old.outgoing and not new.outgoing for old, new in changes(s)
    ),
    "learner_promoted": lambda s: any(old and old.learners & new.voters for old, new in changes(s)),
}
"""These are compared on the steps that take no snapshot."""

MILESTONES = {
    each.name: each
    for each in (
        *milestones.milestones_of(milestones.FEATURE_MILESTONES),
        milestones.FIGURE_8,
        milestones.OUTSTANDING_WRITE,
        milestones.LOST_WRITE,
        LEARNER_PROMOTED,
    )
}


@pytest.mark.expensive
@pytest.mark.parametrize("name", milestones.DESCRIPTIONS)
def test_a_milestone_is_reached_by_the_steps_that_it_describes(name: str) -> None:
    is_one, reached_by = (DEFINITIONS | OF_COMMITS)[name], MILESTONES[name].reached_by
    steps = [s for s in arbitrary_facts() if name in DEFINITIONS or s.new.base <= s.old.base]
    reaching = [each.step for each in steps if reached_by(each.step)]
    assert reaching == [each.step for each in steps if is_one(each)]
    assert 5 <= len(reaching) < len(steps) / 2
