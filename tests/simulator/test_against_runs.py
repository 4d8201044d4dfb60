"""The run of a changed build on its base: replayed, varied, or given to one server.

The builds are the core with edits of its steps.
"""

from dataclasses import replace

import pytest

from model_check.findings.signature import Signature
from model_check.findings.stall import Stall
from model_check.simulator.against import nearby, similar
from model_check.simulator.against.nearby import NearbySearch
from model_check.simulator.against.replay import (
    Occurrence,
    TolerantReplay,
    _may_stand_for,
    listing_run,
    possible_event,
    violations_by,
)
from model_check.simulator.run import RunMove
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    ReadRequest,
    RequestVote,
    Restart,
)
from tests.support.changed_servers import (
    build,
    commits,
    compared,
    evidence_between,
    failing,
    gets,
    lazy,
    lying,
    occurrence_in,
    sending,
    taken,
)
from tests.support.observed_steps import A, B, append
from tests.support.run_scripts import (
    S1,
    S1_COMMITS,
    S1_IS_ELECTED,
    S2,
    S3,
    deliver,
    heartbeat,
    request,
    restart,
    round_trip,
    timeout,
)

S1_READS = RunMove(S1, ReadRequest(2))


def acknowledged_again(step):
    return gets(AppendEntriesReply)(step) and step.before.commit_index


def replayed(occurrence, base):
    replay = TolerantReplay(occurrence, base, lambda: None)
    return replay.shows_violation(), replay.is_literal


# --- a replay ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("changed", "base", "shows", "is_literal"),
    [
        (lying(commits), [lying(commits)], True, True),
        (lying(commits), [], False, True),
        (lying(commits), [failing(commits)], False, True),
        (lying(commits), [lying(commits), lazy], False, False),
        (failing(commits), [], False, True),
        (failing(commits), [failing(commits, "reworded")], True, True),
        (failing(commits), [failing(gets(RequestVote))], False, False),
        (failing(commits), [lazy, failing(gets(AppendEntriesReply))], True, False),
        (failing(commits), [lazy, failing(gets(AppendEntriesReply), "other")], False, False),
    ],
)
def test_the_last_step_of_the_base_must_violate_the_same(changed, base, shows, is_literal):
    assert replayed(occurrence_in(build(changed), S1_COMMITS), build(*base)) == (shows, is_literal)


def test_a_property_is_compared_by_its_name():
    bug = "vote-not-persisted"
    script = [timeout(S3), *S1_IS_ELECTED, restart(S2), *round_trip(S3, S2)]
    two_leaders = occurrence_in(build(mutant=bug), script, "ElectionSafety")
    assert [replayed(two_leaders, build(mutant=it))[0] for it in (bug, None)] == [True, False]
    assert occurrence_in(build(mutant=bug), script).signature.violates == "RESTART-VOTE"


def test_a_replay_that_has_left_out_a_move_is_not_literal():
    bug = failing(gets(Restart))
    occurrence = occurrence_in(build(bug, features=["read_index"]), [S1_READS, restart(S1)])
    assert replayed(occurrence, build(bug)) == (True, False)


def test_a_run_lists_all_violations_up_to_a_crash():
    run, _ = taken(build(), [heartbeat(S1), timeout(S1), restart(S1), heartbeat(S1)])
    base = build(lying(gets(HeartbeatTimeout)), failing(gets(Restart)))
    found = violations_by(listing_run(base, "APPEND-LEADER"), run.moves)
    assert [signature.violates for signature in found] == ["APPEND-LEADER", "Totality"]


def test_a_duplicate_is_replayed_as_a_duplicate():
    servers = build(lying(acknowledged_again))
    assert replayed(occurrence_in(servers, [*S1_COMMITS, deliver(S2, S1)]), servers) == (True, True)


@pytest.mark.parametrize(
    ("better", "worse"),
    [
        ({}, {"entries": (B,)}),
        ({"entries": (), "leader_commit": 1}, {"term": 2}),
        ({"entries": (B,), "prev_log_index": 2}, {"entries": ()}),
        ({"entries": (B,)}, {"entries": (B,), "prev_log_index": 2}),
        ({"term": 2}, {"destination": 3}),
    ],
)
def test_a_delivery_takes_the_most_similar_message(better, worse):
    def offering(*messages):
        return build(lambda stepped, step: step.node == 1 and sending(stepped, *messages))

    wanted = append(A, prev=(1, 1), source=1)
    best, other = replace(wanted, **better), replace(wanted, **worse)
    occurrence = occurrence_in(offering(wanted), [heartbeat(S1), deliver(S1, S2)])
    replay = TolerantReplay(occurrence, offering(other, best), lambda: None)
    replay.shows_violation()
    assert (replay.run.moves[-1].sent_message.message, replay.is_literal) == (best, not better)


def test_a_read_keeps_its_id_unless_that_is_taken():
    run, _ = taken(build(features=["read_index"]), [*S1_COMMITS, S1_READS])
    assert [possible_event(run, RunMove(1, ReadRequest(it))).event.id for it in (2, 3)] == [1, 3]
    assert possible_event(listing_run(build()), RunMove(1, ReadRequest(2))) is None


@pytest.mark.parametrize(
    ("old", "new", "may"),
    [
        ({"key": "no-leader"}, {"key": "read-pending"}, True),
        ({"key": "not-applied"}, {"key": "read-pending"}, True),
        ({"key": "not-applied"}, {"key": "no-leader"}, False),
        ({"key": "read-dropped"}, {"key": "read-pending"}, True),
        ({"key": "read-refused"}, {"key": "read-pending"}, False),
        ({"key": "not-caught-up", "symptom": "a"}, {"key": "not-committed", "symptom": "a"}, True),
        ({"key": "call-open", "symptom": "a", "promise": "a"}, {"key": "call-open"}, False),
    ],
)
def test_a_stall_stands_for_its_like_and_for_those_that_it_masks(old, new, may):
    stalls = (Stall("Progress", "", begins=0, timeouts=1, **fields) for fields in (old, new))
    assert _may_stand_for(*stalls) == may


# --- near the run --------------------------------------------------------------------------------


def is_found_near(occurrence, base):
    shows, is_literal = replayed(occurrence, base)
    assert not shows
    search = NearbySearch(occurrence, occurrence.servers, lambda: None)
    return search.finds(base, 60, is_literal=is_literal)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("base", "is_old"),
    [
        pytest.param([lazy, lying(commits)], True, id="needs a heartbeat"),
        pytest.param([lazy], False, id="correct"),
        pytest.param([lazy, failing(commits)], False, id="another violation"),
        pytest.param([lying(acknowledged_again)], True, id="sent a round trip later"),
        pytest.param([lying(acknowledged_again, to=3)], False, id="sent to another server"),
        pytest.param([failing(commits)], False, id="fails instead"),
    ],
)
def test_a_change_of_timing_makes_no_bug_new(base, is_old):
    assert is_found_near(occurrence_in(build(lying(commits)), S1_COMMITS), build(*base)) == is_old


def test_the_base_may_need_writes_that_the_run_lacks():
    base = build(failing(commits), features=["async_disk"])
    assert is_found_near(occurrence_in(build(failing(commits)), S1_COMMITS), base)


@pytest.mark.parametrize(("bug", "is_old"), [(lying, True), (failing, False)])
def test_a_try_needs_no_time_after_the_violation_or_a_crash(bug, is_old):
    def check_deadline():
        assert not any(map(gets(ClientRequest), steps))

    steps, changed = [], build(lying(commits))
    base = build(bug(gets(ClientRequest)), lambda _, step: steps.append(step))
    search = NearbySearch(occurrence_in(changed, S1_COMMITS), changed, check_deadline)
    assert search.finds(base, 1, is_literal=False) == is_old
    assert gets(ClientRequest)(steps[-1])


def test_the_same_crash_of_another_server_is_another_bug():
    occurrence = occurrence_in(build(failing(commits)), S1_COMMITS)
    assert not is_found_near(occurrence, build(failing(gets(AppendEntries))))


def test_an_earlier_violation_of_the_run_does_not_excuse_the_last():
    servers = build(lying(gets(HeartbeatTimeout)))
    script = [*S1_IS_ELECTED, heartbeat(S1), request(S1), heartbeat(S1)]
    search = NearbySearch(occurrence_in(servers, script), servers, lambda: None)
    fitting = [(at, count) for at in (3, 4, 5) for count in (1, 2) if search.corresponds(at, count)]
    assert fitting == [(4, 2), (5, 1), (5, 2)]
    only_first = lying(lambda step: gets(HeartbeatTimeout)(step) and not step.before.log.entries)
    assert not search.finds(build(only_first), 1, is_literal=True)


def test_the_base_may_show_the_violation_sooner_and_a_property_at_any_server():
    servers = build(failing(commits))
    occurrence = occurrence_in(servers, S1_COMMITS)
    assert is_found_near(occurrence, build(failing(gets(ElectionTimeout))))
    consequence = replace(occurrence, signature=Signature("LogMatching"))
    assert NearbySearch(consequence, servers, lambda: None).is_in_place(3)


@pytest.mark.parametrize(
    ("own", "further", "is_same"),
    [
        ("restart", "snapshot", True),
        ("restart", "lost write", False),
        ("restart", "duplicate ReadIndex", False),
        ("lost write", "lost write", True),
    ],
)
def test_a_variation_must_not_add_a_rare_condition(own, further, is_same):
    signature = Signature("VOTE-ONCE", needs=frozenset({own}))
    search = NearbySearch(Occurrence(build(), [], signature), build(), lambda: None)
    assert search.is_same(replace(signature, needs=frozenset({own, further}))) == is_same


# --- all means together --------------------------------------------------------------------------


def test_a_server_of_the_base_gets_each_of_its_inputs_once():
    inputs, bug = [], lying(gets(AppendEntriesReply))
    script = [*S1_COMMITS, deliver(S2, S1), request(S1), deliver(S2, S1), heartbeat(S1)]
    run, found = taken(build(bug), script)
    comparison = compared(build(bug, lambda _, step: inputs.append(step.node)), build(bug))
    judge, answers = comparison.of_new_run(), []
    judge.is_thorough = True
    for length in (6, 7, 9):
        judge.follow(run, length)
        answers.append((judge.shows(found[0]), [*inputs]))
        inputs.clear()
    assert answers == [(True, [1, 2, 1, 1, 2, 1]), (True, [1] * 5), (True, [1] * 2)]
    judge.is_thorough = False
    judge.follow(run)
    assert not judge.shows(found[0])


def test_a_new_violation_comes_with_its_shortened_run(monkeypatch):
    monkeypatch.setattr(nearby, "LITERAL_TRIES", 1)
    bug = failing(gets(RequestVote))
    run, (crash,) = taken(build(bug), [heartbeat(S3), timeout(S1), deliver(S1, S2)])
    comparison = compared(build(), build(bug))
    judge = comparison.of_new_run()
    judge.is_thorough = True
    judge.follow(run)
    assert not judge.shows(crash)
    assert [len(short.moves) for short, _ in comparison.new_runs.values()] == [2]


def evidence_for_last(script, base, changed):
    """Return why the last violation in a run of the build with the ``changed`` edits is old."""
    return evidence_between(script, build(*base), build(*changed))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("script", "old", "changed", "evidence"),
    [
        pytest.param(
            [restart(S1), *S1_COMMITS], [lying(commits)], lying(commits), ["presumed"], id="old"
        ),
        pytest.param([restart(S1), *S1_COMMITS], [], lying(commits), [], id="new"),
        pytest.param(
            [restart(S1)], [lying(commits)], lying(gets(Restart)), [], id="in place of the crash"
        ),
        pytest.param(
            [*S1_COMMITS, restart(S1)],
            [lying(commits)],
            lying(lambda step: commits(step) or (gets(Restart)(step) and step.before.commit_index)),
            [],
            id="after an old one",
        ),
    ],
)
def test_the_fix_of_a_crash_is_not_blamed_for_an_old_bug_after_it(
    script, old, changed, evidence, monkeypatch
):
    monkeypatch.setattr(nearby, "MOST_TRIES", 4)
    base = failing(gets(Restart)), *old
    assert evidence_for_last(script, base, [changed]) == evidence


def test_a_new_breach_after_an_old_breach_of_the_same_rule_is_new(monkeypatch):
    monkeypatch.setattr(nearby, "LITERAL_TRIES", 1)
    new = lying(lambda step: gets(ClientRequest)(step) and step.before.commit_index, to=3)
    builds = [lying(acknowledged_again)], [lying(commits), new]
    assert evidence_for_last(S1_COMMITS, *builds) == ["similar run"]
    assert evidence_for_last([*S1_COMMITS, request(S1)], *builds) == []


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("event", "move"), [(ClientRequest, request(S1)), (AppendEntriesReply, deliver(S2, S1))]
)
def test_it_is_also_new_if_the_base_cannot_follow_the_run(event, move, monkeypatch):
    def first_commit(step):
        return step.node == 1 and commits(step) and not step.before.commit_index

    monkeypatch.setattr(nearby, "MOST_TRIES", 4)
    new = lying(lambda step: gets(event)(step) and step.before.commit_index, to=3)
    builds = [lazy, lying(first_commit)], [lying(first_commit), new]
    assert evidence_for_last(S1_COMMITS, *builds) == ["similar run"]
    assert evidence_for_last([*S1_COMMITS, move], *builds) == []


def test_an_old_breach_that_a_change_brings_forward_twice_is_old(monkeypatch):
    monkeypatch.setattr(nearby, "LITERAL_TRIES", 1)
    base = lying(lambda step: acknowledged_again(step) and not commits(step))
    changed = lying(lambda step: step.node == 1 and commits(step))
    script = [*S1_COMMITS, request(S1), *round_trip(S1, S2)]
    assert evidence_for_last(script, [base], [changed]) == ["similar run"]


@pytest.mark.parametrize(
    ("ending", "evidence"),
    [([deliver(S2, S1)], []), ([request(S1), *round_trip(S1, S2)], ["similar run"])],
)
def test_an_old_breach_that_needs_shortening_excuses_no_later_one(ending, evidence, monkeypatch):
    def finds(search, base, steps, is_literal):
        return steps > similar.FIRST_STEPS and thoroughly(
            search, base, steps, is_literal=is_literal
        )

    thoroughly = NearbySearch.finds
    monkeypatch.setattr(NearbySearch, "finds", finds)  # as in a run too long for a few variations
    monkeypatch.setattr(nearby, "MOST_TRIES", 4)
    old = lying(lambda step: step.node == 1 and commits(step), to=3)
    new = lying(lambda step: acknowledged_again(step) and not commits(step), to=3)
    script = [heartbeat(S3), *S1_COMMITS, heartbeat(S3), *ending]
    assert evidence_for_last(script, [lazy, old], [old, new]) == evidence
