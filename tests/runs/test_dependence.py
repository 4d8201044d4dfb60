"""A violation is blamed on the breach that it needs, which repairing the others shows.

The servers are the core with one or two bugs: mutants of the catalogue, or edits of its steps.
"""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.conform import stepped
from model_check.conform.output.views.stepped import details_of
from model_check.findings.cause import Cause
from model_check.findings.consequence import Consequence
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.monitor import Violation
from model_check.kernel.node import Outcome
from model_check.present.text.causes import ExplainedRun
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.runs.replays import run_of_mutant
from model_check.rules.necessity import NECESSITY
from model_check.runs.consequences import repaired_run
from model_check.runs.consequences.dependence import (
    SECONDARY_RULES,
    blamed_breaches,
    needed_breaches,
)
from model_check.runs.consequences.repaired_run import RecordedRun, RepairedRun
from model_check.runs.healing.phase import heal
from model_check.runs.run import Run, RunMove, delivery_of
from model_check.runs.stabilize import stabilize
from model_check.stepped.confirming.finding import Finding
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
from spec.extensions.disk.evidence import ReportedState, StorageReport
from spec.monitor.checker import STRICT
from spec.monitor.run import rule_violations
from spec.property_forms import Step
from tests.plan.test_surveys import with_bugs
from tests.runs.test_against_runs import (
    COMMITTED,
    ELECTED,
    EVENTS,
    build,
    commits,
    failing,
    gets,
    sending,
)
from tests.runs.test_healing import change

MORE_EVENTS = {
    "d": ClientRequest("v2"),
    "a": change([1]),
    "b": change([1, 2]),
    "e": change([1, 2, 3]),
}
EMPTY_LOG_WINS = f"{COMMITTED} 3t 3t 32 23"


def ending_in(stepped, **fields):
    return stepped._replace(step=replace(stepped.step, after=replace(stepped.step.after, **fields)))


def with_persistent(stepped, **fields):
    return ending_in(stepped, persistent=replace(stepped.step.after.persistent, **fields))


def ignored(stepped):
    step = replace(stepped.step, after=stepped.step.before, outputs=())
    return stepped._replace(step=step, messages=())


def clearing_vote(role):
    """Return the bug of a candidate that clears its vote when it takes ``role``."""

    def edit(stepped, step):
        changes = isinstance(step.before.role, Candidate) and isinstance(step.after.role, role)
        is_same_term = step.before.current_term == step.after.current_term
        return changes and is_same_term and with_persistent(stepped, voted_for=None)

    return edit


def forgetting(stepped, step):
    """S2 forgets its vote when a client calls."""
    return step.node == 2 and gets(ClientRequest)(step) and with_persistent(stepped, voted_for=None)


def malformed(stepped, step):
    """A candidate with an empty log names a term for its last entry."""
    if any(isinstance(sent, RequestVote) and not sent.last_log_index for sent in stepped.messages):
        lies = [replace(sent, last_log_term=1) for sent in stepped.messages]
        return sending(stepped, *lies)
    return None


def tolerant(servers):
    """Return ``servers``, which now read a `malformed` request as it was meant."""
    deliver = servers.deliver

    def corrected(state, message):
        is_malformed = isinstance(message, RequestVote) and not message.last_log_index
        stepped = deliver(state, replace(message, last_log_term=0) if is_malformed else message)
        return stepped._replace(step=replace(stepped.step, event=servers.arrival(message)))

    servers.deliver = corrected
    return servers


def explained(servers, script, violated=None, consequence=None):
    """Explain the run of ``script``, which ends in ``violated``, or else stalls once it is healed.
    ``1t`` is an event at S1, ``12`` delivers the last message from S1 to S2, and ``**`` all."""
    run, sent = Run(servers, violated or "Progress"), {}
    for node, what in script.split():
        if what == "*":
            stabilize(run, run.nodes, limit=100)
            continue
        event = (EVENTS | MORE_EVENTS).get(what)
        run.take(RunMove(int(node), event) if event else delivery_of(sent[node + what]))
        sent |= {"{}{}".format(*message.link): message for message in run.sent}
    run = run if violated else heal(run).run
    assert run.violated == (violated or "Progress")
    again, steps, moments = Run(servers, "Progress"), [], []
    for move in run.moves:
        before, step = again.states[move.node - 1], again.take(move)
        messages = tuple(each.message for each in again.sent)
        steps.append(step)
        outcome = step and Outcome(step.after, step.outputs, messages)
        moments.append(Moment(move.action, move.node, before, outcome))
    replay = Replay(servers.initial, tuple(moments), run.stall or Violation(violated, ""), None)
    blamed = blamed_breaches(
        replay, steps, servers.checks.checker, consequence and consequence.rules
    )
    return ExplainedRun(replay, blamed, consequence)


def place(breach):
    return breach and (breach.rule.id, breach.action)


# --- safety --------------------------------------------------------------------------------------


def test_a_lost_entry_is_blamed_on_the_vote_and_not_on_breaches_before_and_after_it():
    servers = build(clearing_vote(Leader), mutant="vote-without-log-check")
    run = explained(servers, EMPTY_LOG_WINS, "LeaderCompleteness")
    assert (place(run.breach), run.blamed.candidates) == (("VOTE-UP-TO-DATE", 9), [])
    cause = run.cause()
    assert dict(cause.rows)["rule"].startswith("VOTE-UP-TO-DATE")
    assert (
        "also breaks",
        "VOTE-ONCE in step 3, which this consequence does not need",
    ) in cause.rows


def test_a_cleared_vote_is_blamed_where_the_harm_needs_it():
    servers = build(clearing_vote(Leader), forgetting)
    run = explained(servers, f"3t {ELECTED} 2c 32 23", "ElectionSafety")
    assert (place(run.breach), run.blamed.candidates) == (("VOTE-ONCE", 5), [])


def test_a_wrong_field_of_a_message_is_repaired_without_losing_the_message():
    servers = tolerant(build(malformed, mutant="vote-without-log-check"))
    run = explained(servers, EMPTY_LOG_WINS, "LeaderCompleteness")
    assert (place(run.breach), run.blamed.candidates) == (("VOTE-UP-TO-DATE", 9), [])
    assert ("MESSAGE-WELL-FORMED", 1) in map(place, run.blamed.needless)


def test_a_skipped_term_is_not_blamed_although_the_run_has_no_way_around_it():
    def skipping(stepped, step):
        if step.after.current_term == 1 and step.node == 3:
            messages = (replace(sent, term=2) for sent in stepped.messages)
            return sending(with_persistent(stepped, current_term=2), *messages)
        return None

    servers = build(skipping, mutant="vote-without-log-check")
    run = explained(servers, f"{COMMITTED} 3t 32 23", "LeaderCompleteness")
    assert place(run.breach) == ("VOTE-UP-TO-DATE", 8)


def test_only_rules_that_safety_does_not_need_are_secondary():
    assert {NECESSITY[rule].need for rule in SECONDARY_RULES} == {"redundant"}


def test_the_first_of_repeated_faulty_steps_is_marked():
    script = f"{ELECTED} 1c 1d 3t 3t 32 23"
    run = explained(build(mutant="commit-on-append"), script, "LeaderCompleteness")
    assert place(run.breach) == ("COMMIT-QUORUM", 4)


def test_a_sole_voters_early_commit_is_blamed_and_not_an_earlier_change(monkeypatch):
    both = with_bugs(monkeypatch, "two-changes-at-once", "leader-counts-what-it-has-not-written")
    servers = build(mutant=both.mutant, features=["single_server_changes", ASYNC_DISK])
    run = explained(servers, "1t ** 1c ** 1b 1e ** 1b ** 1a 1w 1d 1r 1t 1c", "StateMachineSafety")
    assert (run.breach.rule.id, run.blamed.candidates) == ("COMMIT-QUORUM", [])
    assert [breach.rule.id for breach in run.blamed.needless] == ["MEMBERS-ONE"]


def test_a_message_ahead_of_its_write_is_needless_without_a_crash(monkeypatch):
    both = with_bugs(monkeypatch, "entries-acknowledged-before-durable", "vote-without-log-check")
    script = "1t 1w 12 2w 21 1c 1w 12 21 2w 3t 3w 3t 3w 32 2w 23"
    run = explained(build(mutant=both.mutant, features=[ASYNC_DISK]), script, "LeaderCompleteness")
    assert (run.breach.rule.id, run.blamed.candidates) == ("VOTE-UP-TO-DATE", [])
    assert [breach.rule.id for breach in run.blamed.needless] == ["ACK-DURABLE"]


def test_a_breach_that_only_sets_the_scene_is_named_as_a_second_candidate():
    servers, script = build(forgetting, mutant="commit-on-append"), "3t 1t 32 2c 12 21 1c 3t 32 23"
    run = explained(servers, script, "LeaderCompleteness")
    assert place(run.breach) == ("COMMIT-QUORUM", 7)
    assert ("or", "VOTE-ONCE in step 4, which this run needs too") in run.cause().rows
    other_runs_say = Consequence(rules=("VOTE-ONCE",), violated=("LeaderCompleteness",))
    run = explained(servers, script, "LeaderCompleteness", other_runs_say)
    assert [run.breach.rule.id, run.blamed.candidates[0].rule.id] == ["VOTE-ONCE", "COMMIT-QUORUM"]


def test_a_run_that_is_too_costly_to_repair_keeps_all_candidates(monkeypatch):
    monkeypatch.setattr(repaired_run, "MOST_TRIALS", 0)
    servers = build(clearing_vote(Leader), mutant="vote-without-log-check")
    run = explained(servers, EMPTY_LOG_WINS, "LeaderCompleteness")
    named = {breach.rule.id for breach in (run.breach, *run.blamed.candidates)}
    assert (named, run.blamed.needless) == ({"VOTE-ONCE", "VOTE-UP-TO-DATE"}, [])


def test_a_rule_that_an_earlier_search_has_reported_is_still_marked(monkeypatch):
    run, record = recorded(ALL_MUTANTS["vote-without-log-check"])
    monkeypatch.setattr(stepped, "monitored_steps", lambda _: record.steps)
    setup = Fake(space=Fake(rules=True), checker_of=lambda *_: record.checker)
    consequence = Consequence(rules=("VOTE-UP-TO-DATE",), violated=("LeaderCompleteness",))
    cause = Cause(findings=(Finding(run, None),), consequence=consequence)
    outcome = stepped.SteppedOutcome(search_verdict="violates", setup=setup, causes=(cause,))
    blamed, details = outcome.blamed(cause.worst).breach, details_of(outcome, cause.worst)
    assert f"cause        VOTE-UP-TO-DATE by action {blamed.action}" in details


def test_a_repair_does_not_pass_off_a_message_as_delayed_by_a_failed_write():
    def failed(term, vote, **role):
        storage = StorageReport(has_error=True)
        return ReportedState(PersistentState(term, vote), storage=storage, **role)

    voted, empty = failed(2, 3), failed(0, None)
    standing = failed(1, 1, role=Candidate(frozenset({1})))
    request = RequestVote(source=1, destination=2, term=1, last_log_index=0, last_log_term=0)
    steps = [
        Step(1, voted, Restart(), empty, ()),
        Step(1, empty, ElectionTimeout(), standing, (Send(request),)),
    ]
    record = RecordedRun((voted,) * 3, steps, STRICT)
    assert RepairedRun(record, [*rule_violations(*record)]).with_other_messages == {2}


def recorded(mutant):
    run = run_of_mutant(mutant)
    return run, RecordedRun(run.initial, [*core_steps(run.moments)], mutant.bounds.checker)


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
        needed = {each.action for each in needed_breaches(run, *record[1:], breaches)}
        assert needed & {each.action for each in breaches if each.rule.id == mutant.breaks}
        assert RepairedRun(record, ()).steps == record.steps, mutant.id


# --- crashes and stalls --------------------------------------------------------------------------


@pytest.mark.parametrize(("crashing", "blamed"), [(1, ("VOTE-ONCE", 3)), (2, None)])
def test_a_crash_is_blamed_only_on_a_breach_that_has_changed_its_server(crashing, blamed):
    servers = build(clearing_vote(Leader), failing(gets(ClientRequest)))
    run = explained(servers, f"{ELECTED} 1h 12 {crashing}c", "Totality")
    assert place(run.breach) == blamed


def test_a_crash_is_blamed_on_the_malformed_message_that_it_handles():
    run = explained(build(malformed), "1t 12", "Totality")
    assert run.breach.action == 1


def test_a_crash_is_blamed_on_an_acknowledgement_that_has_misled_the_leader():
    def boasting(stepped, step):
        replies = [sent for sent in stepped.messages if isinstance(sent, AppendEntriesReply)]
        return replies and sending(stepped, replace(replies[0], match_index=1))

    servers = build(boasting, failing(gets(HeartbeatTimeout)))
    run = explained(servers, f"{ELECTED} 12 21 1h", "Totality")
    assert place(run.breach) == ("ACK-CONFIRMED", 4)


def test_a_stall_does_not_suspect_the_vote_that_another_server_has_cleared():
    def ignoring(stepped, step):
        """A follower that has voted for the loser ignores the leader."""
        is_loyal = step.before.voted_for == 2 != step.node and gets(AppendEntries)(step)
        return is_loyal and ignored(stepped)

    servers = build(ignoring, clearing_vote(Follower), servers=5)
    run = explained(servers, "1t 2t 23 14 15 41 51 12")
    assert "VOTE-ONCE" in {each.rule.id for each in breaches_in(run, servers)}
    assert run.breach is None
    assert "suspect" not in dict(run.cause().rows)


def breaches_in(run, servers):
    steps = core_steps(run.run.moments)
    return rule_violations(run.run.initial, steps, servers.checks.checker)


def test_a_stall_suspects_the_skipped_entry_and_not_an_earlier_malformed_message():
    def skipping(stepped, step):
        """The leader skips entry 2, and commits nothing after entry 3."""
        if not (step.node == 1 and commits(step)):
            return None
        if step.before.commit_index == 3:
            return ignored(stepped)
        outputs = (it for it in step.outputs if not (isinstance(it, Apply) and it.index == 2))
        return stepped._replace(step=replace(step, outputs=tuple(outputs)))

    run = explained(tolerant(build(malformed, skipping)), f"{COMMITTED} 1d 12 21 1c 12 21")
    assert (place(run.breach), run.blamed.candidates) == (("APPLY-ORDER", 12), [])
    assert dict(run.cause().rows)["suspect"].startswith("APPLY-ORDER")
