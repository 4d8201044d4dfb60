"""A breach that only follows from another, or that is unrelated to a stall, is not blamed."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.signature import Signature
from model_check.plan.grouping import BlamedViolations
from model_check.plan.results import SearchFinding
from model_check.raft.monitored import core_steps
from model_check.simulator.consequences.causes import all_causes, rules_to_blame
from raft_ref import AppendEntries, HeartbeatTimeout, RequestVoteReply
from tests.simulator.test_blame import breach
from tests.support.changed_servers import build, gets, sending
from tests.support.explained_runs import Place, breaches_in, ending_in, explained, ignored, place
from tests.support.run_scripts import (
    DELIVER_ALL,
    S1,
    S1_COMMITS,
    S1_IS_ELECTED,
    S2,
    S3,
    S4,
    deliver,
    heartbeat,
    request,
    round_trip,
    timeout,
)
from tests.support.surveys import with_bugs

COUNTS_ANY_VOTE = "stale-vote-counted"


def old_term_in_votes(stepped, step):
    """A voter replies with the term that it had before the request."""
    replies = [sent for sent in stepped.messages if isinstance(sent, RequestVoteReply)]
    term = max(step.before.current_term, 1)  # the core cannot receive term 0
    return replies and sending(stepped, replace(replies[0], term=term))


def no_heartbeats(stepped, step):
    return gets(HeartbeatTimeout)(step) and sending(stepped)


def explained_rule(servers, script, rule):
    """Return the run of ``script`` as a finding of ``rule``, even after other breaches."""
    run = explained(servers, script, violates=rule).run
    return SearchFinding((rule,), len(run.moments), run)


def causes_of(servers, **scripts):
    findings = [
        explained_rule(servers, script, rule.replace("_", "-")) for rule, script in scripts.items()
    ]
    subject = Fake(observed=lambda run: (run, [*core_steps(run.moments)], servers.checks.checker))
    groups = BlamedViolations(Fake(subject=subject, search_findings=findings, results=()))
    return [[finding.name for finding in cause.findings] for cause in groups.causes(all_causes)]


# --- induced breaches ----------------------------------------------------------------------------


S1_STANDS_TWICE = [timeout(S1), timeout(S1)]
S3_VOTES_IN_TERM_2 = [*S1_STANDS_TWICE, deliver(S1, S3)]
S1_GOES_ON_TO_TERM_3 = [*S3_VOTES_IN_TERM_2, timeout(S1)]


@pytest.mark.parametrize(
    ("size", "script", "is_one_cause"),
    [
        (3, [*S3_VOTES_IN_TERM_2, deliver(S3, S1)], True),
        (5, [*S3_VOTES_IN_TERM_2, deliver(S1, S4), deliver(S3, S1), deliver(S4, S1)], True),
        (3, [*S1_GOES_ON_TO_TERM_3, deliver(S3, S1)], False),
        (5, [*S1_GOES_ON_TO_TERM_3, deliver(S1, S4), deliver(S3, S1), deliver(S4, S1)], False),
    ],
)
def test_a_vote_with_an_old_term_is_one_cause_unless_it_is_an_old_vote(size, script, is_one_cause):
    servers = build(old_term_in_votes, mutant=COUNTS_ANY_VOTE, servers=size)
    s2_votes = [*S1_STANDS_TWICE, deliver(S1, S2)]
    causes = causes_of(servers, VOTE_GRANT_TERM=s2_votes, ELECT_QUORUM=script)
    rules = ["VOTE-GRANT-TERM", "ELECT-QUORUM"]
    assert causes == ([rules] if is_one_cause else [[rule] for rule in rules])


def test_two_leaders_are_blamed_on_the_old_vote_that_is_counted():
    servers = build(old_term_in_votes, mutant=COUNTS_ANY_VOTE)
    vote_in_term_1 = [timeout(S1), deliver(S1, S3)]
    s2_wins_term_2 = [timeout(S1), timeout(S2), timeout(S2), *round_trip(S2, S3)]
    script = [*vote_in_term_1, *s2_wins_term_2, deliver(S3, S1)]
    run = explained(servers, script, violates="ElectionSafety")
    assert place(run.breach) == Place("ELECT-QUORUM", step=8)
    assert not run.blamed.candidates


def test_a_lost_commit_is_not_blamed_on_a_true_vote_with_an_old_term(monkeypatch):
    both = with_bugs(monkeypatch, COUNTS_ANY_VOTE, "commit-on-append")
    servers = build(old_term_in_votes, mutant=both.mutant)
    s3_wins_term_3 = [timeout(S3), timeout(S3), timeout(S3), *round_trip(S3, S2)]
    script = [timeout(S1), *S1_IS_ELECTED, request(S1), *s3_wins_term_3]
    run = explained(servers, script, violates="LeaderCompleteness")
    assert place(run.breach) == Place("COMMIT-QUORUM", step=5)
    assert not run.blamed.candidates


@pytest.mark.parametrize(
    ("same_step", "blamed"),
    [([], "APPEND-LEADER"), (["FOLLOWER-SPLICE-CONFLICT"], "FOLLOWER-SPLICE-CONFLICT")],
)
def test_a_legal_step_that_changes_a_committed_entry_follows_from_an_earlier_one(same_step, blamed):
    sender, own = breach("APPEND-LEADER"), breach("COMMIT-STABLE", action=2, node=S2)
    breaches = [sender, *(breach(rule, action=2, node=S2) for rule in same_step), own]
    assert rules_to_blame("COMMIT-STABLE", [sender, own], breaches, ()) == (blamed, "COMMIT-STABLE")


# --- stalls --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "script", [[timeout(S1), *S1_IS_ELECTED], [*S1_COMMITS, timeout(S2), *round_trip(S2, S1)]]
)
@pytest.mark.expensive
def test_a_leader_without_heartbeats_is_named_and_not_the_votes_that_elect_it(script):
    servers = build(old_term_in_votes, no_heartbeats, mutant=COUNTS_ANY_VOTE)
    run = explained(servers, script)
    assert {"VOTE-GRANT-TERM", "ELECT-QUORUM"} <= {it.rule.id for it in breaches_in(run, servers)}
    assert run.breach is None
    assert not run.blamed.candidates
    assert run.headline.endswith("; the leader sends no periodic heartbeats")
    assert "more and" not in dict(run.finding().rows)["repeats"]
    stall = run.run.violation
    assert stall.symptom == "no-heartbeats"
    found = Signature("Progress", f"{stall.key}/{stall.symptom}", other_symptom=stall.other_symptom)
    assert Signature("Progress", f"{stall.key}/entries-repeated").covers(found)


def test_votes_with_an_old_term_are_suspected_if_the_candidate_ignores_them():
    run = explained(build(old_term_in_votes), [*S1_STANDS_TWICE, deliver(S1, S2)])
    assert (run.run.violation.key, run.breach.rule.id) == ("no-leader", "VOTE-GRANT-TERM")


@pytest.mark.parametrize(
    ("since", "is_suspected"),
    [([], True), ([DELIVER_ALL, request(S1), DELIVER_ALL, heartbeat(S1), DELIVER_ALL], False)],
)
@pytest.mark.expensive
def test_a_breach_is_no_suspect_once_all_have_committed_a_later_entry(since, is_suspected):
    def commits_first_alone(stepped, step):
        appends_first = step.before.log.last_index == 0 and step.after.log.last_index == 1
        return step.node == S1 and appends_first and ending_in(stepped, commit_index=1)

    def deaf(stepped, step):
        """S3 ignores the command v2."""
        entries = step.event.message.entries if gets(AppendEntries)(step) else ()
        return step.node == S3 and "v2" in [it.payload for it in entries] and ignored(stepped)

    servers = build(commits_first_alone, deaf)
    run = explained(servers, [*S1_IS_ELECTED, request(S1), *since, request(S1, "v2")])
    assert Place("COMMIT-QUORUM", step=4) in map(place, breaches_in(run, servers))
    assert (run.breach is not None) == is_suspected
    assert run.run.violation.symptom != "no-heartbeats"
