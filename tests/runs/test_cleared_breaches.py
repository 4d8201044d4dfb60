"""A breach that only follows from another, or that is unrelated to a stall, is not blamed."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.signature import Signature
from model_check.plan.grouping import FindingGroups
from model_check.plan.results import SearchFinding
from model_check.present.text.answer import AnswerCause, KeyStep, ShortAnswer
from model_check.present.text.layout import FAILURE_LINES, fitted_answer
from model_check.raft.monitored import core_steps
from model_check.runs.consequences.causes import all_causes, rules_to_blame
from raft_ref import AppendEntries, HeartbeatTimeout, RequestVoteReply
from tests.plan.test_surveys import with_bugs
from tests.runs.test_against_runs import COMMITTED, ELECTED, build, gets, sending
from tests.runs.test_blame import breach
from tests.runs.test_dependence import breaches_in, explained, ignored, place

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
    run = explained(servers, script, rule).run
    return SearchFinding((rule,), len(run.moments), run)


def causes_of(servers, **scripts):
    findings = [
        explained_rule(servers, script, rule.replace("_", "-")) for rule, script in scripts.items()
    ]
    subject = Fake(observed=lambda run: (run, [*core_steps(run.moments)], servers.checks.checker))
    groups = FindingGroups(Fake(subject=subject, search_findings=findings, results=()))
    return [[finding.name for finding in cause.findings] for cause in groups.causes(all_causes)]


# --- induced breaches ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("size", "script", "is_one_cause"),
    [
        (3, "1t 1t 13 31", True),
        (5, "1t 1t 13 14 31 41", True),
        (3, "1t 1t 13 1t 31", False),  # S3 has voted in term 2, and S1 counts that in term 3
        (5, "1t 1t 13 1t 14 31 41", False),
    ],
)
def test_a_vote_with_an_old_term_is_one_cause_unless_it_is_an_old_vote(size, script, is_one_cause):
    servers = build(old_term_in_votes, mutant=COUNTS_ANY_VOTE, servers=size)
    causes = causes_of(servers, VOTE_GRANT_TERM="1t 1t 12", ELECT_QUORUM=script)
    rules = ["VOTE-GRANT-TERM", "ELECT-QUORUM"]
    assert causes == ([rules] if is_one_cause else [[rule] for rule in rules])


def test_two_leaders_are_blamed_on_the_old_vote_that_is_counted():
    servers = build(old_term_in_votes, mutant=COUNTS_ANY_VOTE)
    run = explained(servers, "1t 13 1t 2t 2t 23 32 31", "ElectionSafety")
    assert (place(run.breach), run.blamed.candidates) == (("ELECT-QUORUM", 8), [])


def test_a_lost_commit_is_not_blamed_on_a_true_vote_with_an_old_term(monkeypatch):
    both = with_bugs(monkeypatch, COUNTS_ANY_VOTE, "commit-on-append")
    servers = build(old_term_in_votes, mutant=both.mutant)
    run = explained(servers, f"1t {ELECTED} 1c 3t 3t 3t 32 23", "LeaderCompleteness")
    assert (place(run.breach), run.blamed.candidates) == (("COMMIT-QUORUM", 5), [])


@pytest.mark.parametrize(
    ("same_step", "blamed"),
    [([], "APPEND-LEADER"), (["FOLLOWER-SPLICE-CONFLICT"], "FOLLOWER-SPLICE-CONFLICT")],
)
def test_a_legal_step_that_changes_a_committed_entry_follows_from_an_earlier_one(same_step, blamed):
    sender, own = breach("APPEND-LEADER"), breach("COMMIT-STABLE", 2, node=2)
    breaches = [sender, *(breach(rule, 2, node=2) for rule in same_step), own]
    assert rules_to_blame("COMMIT-STABLE", [sender, own], breaches, ()) == (blamed, "COMMIT-STABLE")


# --- stalls --------------------------------------------------------------------------------------


@pytest.mark.parametrize("script", [f"1t {ELECTED}", f"{COMMITTED} 2t 21 12"])
@pytest.mark.expensive
def test_a_leader_without_heartbeats_is_named_and_not_the_votes_that_elect_it(script):
    servers = build(old_term_in_votes, no_heartbeats, mutant=COUNTS_ANY_VOTE)
    run = explained(servers, script)
    assert {"VOTE-GRANT-TERM", "ELECT-QUORUM"} <= {it.rule.id for it in breaches_in(run, servers)}
    assert (run.breach, run.blamed.candidates) == (None, [])
    assert run.headline("violates").endswith("; the leader sends no periodic heartbeats")
    assert "more and" not in dict(run.cause().rows)["repeats"]
    stall = run.run.violation
    assert stall.symptom == "no-heartbeats"
    found = Signature("Progress", f"{stall.key}/{stall.symptom}", other_symptom=stall.other_symptom)
    assert Signature("Progress", f"{stall.key}/entries-repeated").covers(found)


def test_votes_with_an_old_term_are_suspected_if_the_candidate_ignores_them():
    run = explained(build(old_term_in_votes), "1t 1t 12")
    assert (run.run.violation.key, run.breach.rule.id) == ("no-leader", "VOTE-GRANT-TERM")


@pytest.mark.parametrize(("since", "is_suspected"), [("", True), ("** 1c ** 1h **", False)])
@pytest.mark.expensive
def test_a_breach_is_no_suspect_once_all_have_committed_a_later_entry(since, is_suspected):
    def commits_first_alone(stepped, step):
        is_first = (step.node, step.before.log.last_index, step.after.log.last_index) == (1, 0, 1)
        return is_first and stepped._replace(
            step=replace(step, after=replace(step.after, commit_index=1))
        )

    def deaf(stepped, step):
        """S3 ignores the command v2."""
        entries = step.event.message.entries if gets(AppendEntries)(step) else ()
        return step.node == 3 and "v2" in [it.payload for it in entries] and ignored(stepped)

    servers = build(commits_first_alone, deaf)
    run = explained(servers, f"{ELECTED} 1c {since} 1d")
    assert ("COMMIT-QUORUM", 4) in map(place, breaches_in(run, servers))
    assert (run.breach is not None) == is_suspected
    assert run.run.violation.symptom != "no-heartbeats"


def test_a_full_screen_cuts_the_rows_before_the_title():
    title = "even after the faults have ended, " + "S2 does not catch up; " * 4
    rows = [(f"row {number}", "word " * 30) for number in range(FAILURE_LINES - 12)]
    cause = AnswerCause(severity="PROGRESS BUG", title=title, rows=rows, steps=[KeyStep("1", "x")])
    lines = fitted_answer(ShortAnswer(headline="violates", is_pass=False, causes=[cause])).lines
    assert len(lines) <= FAILURE_LINES
    assert title.strip() in " ".join(" ".join(lines).split())
