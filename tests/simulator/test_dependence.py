"""A violation is blamed on the breach that it needs, which repairing the others shows.

The servers are the core with one or two bugs: mutants of the catalogue, or edits of its steps. An
edit gets the result of a step and the step itself, and returns another result or a false value.
"""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.conform import stepped
from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.runs.replays import run_of_mutant
from model_check.rules.necessity import NECESSITY
from model_check.simulator.consequences import repaired_run
from model_check.simulator.consequences.dependence import (
    SECONDARY_RULES,
    blamed_breaches,
    needed_breaches,
)
from model_check.simulator.consequences.repaired_run import RecordedRun, RepairedRun
from model_check.stepped.confirming.finding import ReplayedViolation
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ClientRequest,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    Leader,
    PersistentState,
    RequestVote,
    Restart,
    Send,
)
from spec.monitor.checker import STRICT
from spec.monitor.run import rule_violations
from spec.observation.extensions.disk import ReportedState, StorageReport
from spec.property_forms import Step
from tests.support.changed_servers import build, commits, failing, gets, sending
from tests.support.explained_runs import (
    Place,
    breaches_in,
    explained,
    ignored,
    place,
    with_persistent,
)
from tests.support.run_scripts import (
    DELIVER_ALL,
    S1,
    S1_COMMITS,
    S1_IS_ELECTED,
    S2,
    S3,
    S4,
    S5,
    change_voters,
    deliver,
    finish_write,
    heartbeat,
    request,
    restart,
    round_trip,
    timeout,
)
from tests.support.surveys import with_bugs

EMPTY_LOG_WINS = [*S1_COMMITS, timeout(S3), timeout(S3), *round_trip(S3, S2)]
"""S2 votes for S3 in step 9, although S3 lacks the committed entry."""


def clearing_vote(role):
    """Return the bug of a candidate that clears its vote when it takes ``role``."""

    def edit(stepped, step):
        changes = isinstance(step.before.role, Candidate) and isinstance(step.after.role, role)
        is_same_term = step.before.current_term == step.after.current_term
        return changes and is_same_term and with_persistent(stepped, voted_for=None)

    return edit


def forgetting(stepped, step):
    """S2 forgets its vote when a client calls."""
    return (
        step.node == S2 and gets(ClientRequest)(step) and with_persistent(stepped, voted_for=None)
    )


def malformed(stepped, step):
    """A candidate with an empty log names a term for its last entry."""
    if any(isinstance(sent, RequestVote) and not sent.last_log_index for sent in stepped.messages):
        lies = [replace(sent, last_log_term=1) for sent in stepped.messages]
        return sending(stepped, *lies)
    return None


def tolerant(servers):
    """Return ``servers``, which now read a `malformed` request as it was meant."""
    deliver_as_sent = servers.deliver

    def corrected(state, message):
        is_malformed = isinstance(message, RequestVote) and not message.last_log_index
        meant = replace(message, last_log_term=0) if is_malformed else message
        stepped = deliver_as_sent(state, meant)
        return stepped._replace(step=replace(stepped.step, event=servers.arrival(message)))

    servers.deliver = corrected
    return servers


def recorded(mutant):
    run = run_of_mutant(mutant)
    return run, RecordedRun(run.initial, [*core_steps(run.moments)], mutant.bounds.checker)


# --- safety --------------------------------------------------------------------------------------


def test_a_lost_entry_is_blamed_on_the_vote_and_not_on_breaches_before_and_after_it():
    servers = build(clearing_vote(Leader), mutant="vote-without-log-check")
    run = explained(servers, EMPTY_LOG_WINS, violates="LeaderCompleteness")
    assert place(run.breach) == Place("VOTE-UP-TO-DATE", step=9)
    assert not run.blamed.candidates
    cause = run.finding()
    assert dict(cause.rows)["rule"].startswith("VOTE-UP-TO-DATE")
    needless = "VOTE-ONCE in step 3, which this consequence does not need"
    assert ("also breaks", needless) in cause.rows


def test_a_cleared_vote_is_blamed_where_the_harm_needs_it():
    servers = build(clearing_vote(Leader), forgetting)
    script = [timeout(S3), *S1_IS_ELECTED, request(S2), *round_trip(S3, S2)]
    run = explained(servers, script, violates="ElectionSafety")
    assert place(run.breach) == Place("VOTE-ONCE", step=5)
    assert not run.blamed.candidates


def test_a_wrong_field_of_a_message_is_repaired_without_losing_the_message():
    servers = tolerant(build(malformed, mutant="vote-without-log-check"))
    run = explained(servers, EMPTY_LOG_WINS, violates="LeaderCompleteness")
    assert place(run.breach) == Place("VOTE-UP-TO-DATE", step=9)
    assert not run.blamed.candidates
    assert Place("MESSAGE-WELL-FORMED", step=1) in map(place, run.blamed.needless)


def test_a_skipped_term_is_not_blamed_although_the_run_has_no_way_around_it():
    def skipping(stepped, step):
        """S3 begins its first election in term 2."""
        if step.after.current_term == 1 and step.node == S3:
            messages = (replace(sent, term=2) for sent in stepped.messages)
            return sending(with_persistent(stepped, current_term=2), *messages)
        return None

    servers = build(skipping, mutant="vote-without-log-check")
    script = [*S1_COMMITS, timeout(S3), *round_trip(S3, S2)]
    run = explained(servers, script, violates="LeaderCompleteness")
    assert place(run.breach) == Place("VOTE-UP-TO-DATE", step=8)


def test_only_rules_that_safety_does_not_need_are_secondary():
    assert {NECESSITY[rule].need for rule in SECONDARY_RULES} == {"redundant"}


def test_the_first_of_repeated_faulty_steps_is_marked():
    script = [
        *S1_IS_ELECTED,
        request(S1),
        request(S1, "v2"),
        timeout(S3),
        timeout(S3),
        *round_trip(S3, S2),
    ]
    run = explained(build(mutant="commit-on-append"), script, violates="LeaderCompleteness")
    assert place(run.breach) == Place("COMMIT-QUORUM", step=4)


def test_a_sole_voters_early_commit_is_blamed_and_not_an_earlier_change(monkeypatch):
    both = with_bugs(monkeypatch, "two-changes-at-once", "leader-counts-what-it-has-not-written")
    servers = build(mutant=both.mutant, features=["single_server_changes", ASYNC_DISK])
    first_commit = [timeout(S1), DELIVER_ALL, request(S1), DELIVER_ALL]
    two_changes_at_once = [
        change_voters(S1, to=[S1, S2]),
        change_voters(S1, to=[S1, S2, S3]),
        DELIVER_ALL,
    ]
    becomes_sole_voter = [
        change_voters(S1, to=[S1, S2]),
        DELIVER_ALL,
        change_voters(S1, to=[S1]),
        finish_write(S1),
    ]
    loses_its_commit = [request(S1, "v2"), restart(S1), timeout(S1), request(S1)]
    script = [*first_commit, *two_changes_at_once, *becomes_sole_voter, *loses_its_commit]
    run = explained(servers, script, violates="StateMachineSafety")
    assert run.breach.rule.id == "COMMIT-QUORUM"
    assert not run.blamed.candidates
    assert [breach.rule.id for breach in run.blamed.needless] == ["MEMBERS-ONE"]


def test_a_message_ahead_of_its_write_is_needless_without_a_crash(monkeypatch):
    both = with_bugs(monkeypatch, "entries-acknowledged-before-durable", "vote-without-log-check")
    s1_is_elected = [
        timeout(S1),
        finish_write(S1),
        deliver(S1, S2),
        finish_write(S2),
        deliver(S2, S1),
    ]
    s2_acknowledges_early = [request(S1), finish_write(S1), *round_trip(S1, S2), finish_write(S2)]
    s3_enters_term_2 = [timeout(S3), finish_write(S3), timeout(S3), finish_write(S3)]
    s3_is_elected = [deliver(S3, S2), finish_write(S2), deliver(S2, S3)]
    script = [*s1_is_elected, *s2_acknowledges_early, *s3_enters_term_2, *s3_is_elected]
    run = explained(
        build(mutant=both.mutant, features=[ASYNC_DISK]), script, violates="LeaderCompleteness"
    )
    assert run.breach.rule.id == "VOTE-UP-TO-DATE"
    assert not run.blamed.candidates
    assert [breach.rule.id for breach in run.blamed.needless] == ["ACK-DURABLE"]


def test_a_breach_that_only_sets_the_scene_is_named_as_a_second_candidate():
    servers = build(forgetting, mutant="commit-on-append")
    s2_votes_twice = [timeout(S3), timeout(S1), deliver(S3, S2), request(S2), *round_trip(S1, S2)]
    script = [*s2_votes_twice, request(S1), timeout(S3), *round_trip(S3, S2)]
    run = explained(servers, script, violates="LeaderCompleteness")
    assert place(run.breach) == Place("COMMIT-QUORUM", step=7)
    assert ("or", "VOTE-ONCE in step 4, which this run needs too") in run.finding().rows

    other_runs_say = Consequence(rules=("VOTE-ONCE",), violated=("LeaderCompleteness",))
    run = explained(servers, script, violates="LeaderCompleteness", consequence=other_runs_say)
    assert run.breach.rule.id == "VOTE-ONCE"
    assert run.blamed.candidates[0].rule.id == "COMMIT-QUORUM"


def test_a_run_that_is_too_costly_to_repair_keeps_all_candidates(monkeypatch):
    monkeypatch.setattr(repaired_run, "MOST_TRIALS", 0)
    servers = build(clearing_vote(Leader), mutant="vote-without-log-check")
    run = explained(servers, EMPTY_LOG_WINS, violates="LeaderCompleteness")
    named = {breach.rule.id for breach in (run.breach, *run.blamed.candidates)}
    assert named == {"VOTE-ONCE", "VOTE-UP-TO-DATE"}
    assert not run.blamed.needless


def test_a_rule_that_an_earlier_search_has_reported_is_still_marked(monkeypatch):
    run, record = recorded(ALL_MUTANTS["vote-without-log-check"])
    monkeypatch.setattr(stepped, "monitored_steps", lambda _: record.steps)
    setup = Fake(space=Fake(rules=True), checker_of=lambda *_: record.checker)
    consequence = Consequence(rules=("VOTE-UP-TO-DATE",), violated=("LeaderCompleteness",))
    cause = ViolationGroup(findings=(ReplayedViolation(run, None),), consequence=consequence)
    blamed = stepped.blamed_steps(stepped.SteppedWork(setup=setup), cause, cause.worst)
    assert blamed.breach.rule.id == "VOTE-UP-TO-DATE"


def test_a_repair_does_not_pass_off_a_message_as_delayed_by_a_failed_write():
    def failed(term, vote, **role):
        storage = StorageReport(has_error=True)
        return ReportedState(PersistentState(term, vote), storage=storage, **role)

    voted, empty = failed(term=2, vote=S3), failed(term=0, vote=None)
    standing = failed(term=1, vote=S1, role=Candidate(frozenset({S1})))
    sent = RequestVote(source=S1, destination=S2, term=1, last_log_index=0, last_log_term=0)
    steps = [
        Step(S1, voted, Restart(), empty, ()),
        Step(S1, empty, ElectionTimeout(), standing, (Send(sent),)),
    ]
    record = RecordedRun((voted,) * 3, steps, STRICT)
    repaired = RepairedRun(record, [*rule_violations(*record)])
    assert repaired.with_other_messages == {2}


@pytest.mark.parametrize(
    "name",
    [
        "entries-acknowledged-before-durable",
        "log-deleted-before-snapshot-stored",
        "read-without-round",
        "campaign-with-unapplied-configuration",
        "missing-entry-has-term-zero",
        "two-changes-at-once",
    ],
)
def test_a_breach_that_follows_from_a_bug_is_not_blamed_in_its_place(name):
    run, record = recorded(ALL_MUTANTS[name])
    blamed = blamed_breaches(run, record.steps, record.checker).breach
    assert blamed.rule.id == ALL_MUTANTS[name].breaks


@pytest.mark.expensive
def test_each_known_bug_is_needed_for_its_harm_and_an_unrepaired_run_stays_as_it_is():
    for mutant in (each for each in ALL_MUTANTS.values() if each.expected and each.breaks):
        run, record = recorded(mutant)
        breaches = [*rule_violations(*record)]
        needed = needed_breaches(run, record.steps, record.checker, breaches)
        steps_of_bug = {each.action for each in breaches if each.rule.id == mutant.breaks}
        assert any(each.action in steps_of_bug for each in needed), mutant.id
        assert RepairedRun(record, ()).steps == record.steps, mutant.id


# --- crashes and stalls --------------------------------------------------------------------------


@pytest.mark.parametrize(("crashing", "blamed"), [(S1, Place("VOTE-ONCE", step=3)), (S2, None)])
def test_a_crash_is_blamed_only_on_a_breach_that_has_changed_its_server(crashing, blamed):
    servers = build(clearing_vote(Leader), failing(gets(ClientRequest)))
    run = explained(
        servers,
        [*S1_IS_ELECTED, heartbeat(S1), deliver(S1, S2), request(crashing)],
        violates="Totality",
    )
    assert place(run.breach) == blamed


def test_a_crash_is_blamed_on_the_malformed_message_that_it_handles():
    run = explained(build(malformed), [timeout(S1), deliver(S1, S2)], violates="Totality")
    assert run.breach.action == 1


def test_a_crash_is_blamed_on_an_acknowledgement_that_has_misled_the_leader():
    def boasting(stepped, step):
        """A follower acknowledges entry 1, which nobody has."""
        replies = [sent for sent in stepped.messages if isinstance(sent, AppendEntriesReply)]
        return replies and sending(stepped, replace(replies[0], match_index=1))

    servers = build(boasting, failing(gets(HeartbeatTimeout)))
    run = explained(
        servers, [*S1_IS_ELECTED, *round_trip(S1, S2), heartbeat(S1)], violates="Totality"
    )
    assert place(run.breach) == Place("ACK-CONFIRMED", step=4)


def test_a_stall_does_not_suspect_the_vote_that_another_server_has_cleared():
    def ignoring(stepped, step):
        """A follower that has voted for the loser ignores the leader."""
        is_loyal = step.before.voted_for == S2 and step.node != S2 and gets(AppendEntries)(step)
        return is_loyal and ignored(stepped)

    servers = build(ignoring, clearing_vote(Follower), servers=5)
    s3_votes_for_s2 = [timeout(S1), timeout(S2), deliver(S2, S3)]
    s1_wins = [deliver(S1, S4), deliver(S1, S5), deliver(S4, S1), deliver(S5, S1)]
    run = explained(servers, [*s3_votes_for_s2, *s1_wins, deliver(S1, S2)])
    assert "VOTE-ONCE" in {each.rule.id for each in breaches_in(run, servers)}
    assert run.breach is None
    assert "suspect" not in dict(run.finding().rows)


def test_a_stall_suspects_the_skipped_entry_and_not_an_earlier_malformed_message():
    def skipping(stepped, step):
        """The leader skips entry 2, and commits nothing after entry 3."""
        if not (step.node == S1 and commits(step)):
            return None
        if step.before.commit_index == 3:
            return ignored(stepped)
        outputs = (it for it in step.outputs if not (isinstance(it, Apply) and it.index == 2))
        return stepped._replace(step=replace(step, outputs=tuple(outputs)))

    second_commit = [request(S1, "v2"), *round_trip(S1, S2)]
    third_commit = [request(S1), *round_trip(S1, S2)]
    servers = tolerant(build(malformed, skipping))
    run = explained(servers, [*S1_COMMITS, *second_commit, *third_commit])
    assert place(run.breach) == Place("APPLY-ORDER", step=12)
    assert not run.blamed.candidates
    assert dict(run.finding().rows)["suspect"].startswith("APPLY-ORDER")
