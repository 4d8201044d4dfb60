"""Each write takes effect once at every server, and a restart keeps the term and the vote."""

import pytest

from model_check.world.judges.effects import skips_repetitions
from model_check.world.judges.notes import AppliedNote
from tests.support.world_runs import WorldNotes, healthy

LOST, TWICE = "ClientAnswers/lost-write", "ClientAnswers/repeated-write"
STALE = "LinearizableReads/wrong-value"


@pytest.fixture
def found(tmp_path):
    def keys(run, **world):
        findings = run.judged(tmp_path, **world).found
        return [f"{finding.rule}/{finding.signature.key}" for finding in findings]

    return keys


def written(*values):
    run = WorldNotes()
    for value in values:
        run.write(1, value)
    return run


@pytest.mark.parametrize(
    "words", [["1:v0001 2:v0001"], ["1:v0001", "1:restore 2:v0001"], ["restore v0001 v0001"]]
)
def test_a_write_that_two_entries_apply_takes_effect_twice(words, found):
    run = written("v0001")
    for server, own in enumerate(words, start=1):
        run.apply(server, own)
    assert found(run) == [TWICE]
    assert found(run, at_least_once=True) == []


def test_a_write_that_is_applied_again_after_a_restart_or_a_snapshot_takes_effect_once(found):
    assert found(written("v0001").apply(1, "v0001").restart(1).apply(1, "v0001")) == []
    assert found(written("v0001").apply(1, "v0001 restore v0001")) == []
    assert found(written("v0001").apply(1, "v0001 v0001")) == []  # an unreported snapshot


def test_the_entry_of_a_read_may_hold_its_result(found):
    run = written("v0001").apply(1, "1:v0001")
    assert found(run.note("read", key="x").apply(1, "2:v0001")) == []
    run = written("v0001").apply(1, "1:v0001")
    assert found(run.note("read", key="y").apply(1, "2:v0001")) == [TWICE]


@pytest.mark.parametrize(("expected", "is_retry"), [("v0001", False), (None, True)])
def test_the_value_that_a_comparison_expects_is_no_skipped_retry(expected, is_retry):
    first, again = AppliedNote(server=1, t=1), AppliedNote(server=1, t=2)
    operations = [
        {"operation": "set", "key": "x", "value": "v0001"},
        {"operation": "cas", "key": "x", "value": "v0002", "expected": expected},
        {"operation": "get", "key": "x", "result": "v0002", "source": "local"},
    ]
    applied = [("v0001", first), ("v0002", again), ("v0001", again)]
    assert skips_repetitions([("v0001", first, again)], applied, operations) == is_retry


@pytest.mark.parametrize(
    ("held", "keys"),
    [("v0001,v0002,v9000", []), ("v0002,v9000", [LOST]), ("v0001,v0002,v0001", [TWICE])],
)
def test_a_log_or_a_set_holds_each_acknowledged_write_once(held, keys, found):
    run = written("v0001", "v0002").write(1, "v0003", is_acknowledged=False)
    assert found(run.note("held", server=2, values=held, until=99)) == keys


def test_a_write_that_is_acknowledged_after_the_last_question_is_not_due(found):
    assert found(written("v0001").note("held", server=2, values="", until=1)) == []


def test_lost_writes_are_counted(tmp_path):
    run = written("v0001", "v0002", "v0003").note("held", server=2, values="v9000", until=99)
    (lost,) = run.judged(tmp_path).found
    assert lost.summary.startswith("3 acknowledged writes are lost: ")


@pytest.mark.parametrize("source", ["read", "local"])
def test_a_write_that_the_last_read_misses_is_lost(source, found):
    run = written("v0001", "v0002").answer("get", 2, result="v0001", source=source)
    assert found(run) == [LOST]
    run = written("v0001", "v0002").read(2, "v0001").answer("get", 1, result="v0002", source=source)
    assert found(run) == [STALE]


def test_at_least_once_excuses_an_old_value_unless_it_was_applied_once(found):
    assert found(written("v0001", "v0002").read(1, "v0001"), at_least_once=True) == []
    run = written("v0001", "v0002").apply(1, "1:v0001 2:v0002").read(1, "v0001")
    assert found(run, at_least_once=True) == [STALE]
    assert found(written("v0001").read(1, None), at_least_once=True) == [STALE]


def test_a_deleted_key_stays_deleted(found):
    def deleted():
        return written("v0001").answer("set", 1, value=None, result="OK")

    assert found(deleted().read(1, None)) == []
    assert found(deleted().read(1, "v0001")) == [STALE]


def test_only_one_comparison_with_a_value_succeeds(found):
    def compared(result):
        run = written("v0001").answer("cas", 1, expected="v0001", value="v0002", result=1)
        return run.answer("cas", 1, expected="v0001", value="v0003", result=result)

    assert found(compared(0)) == []
    assert found(compared(1)) == ["ClientAnswers/wrong-comparison"]


def voted(until=99, **parts):
    run = healthy().state(2, **{"term": 5, "vote": 3} | parts)
    return run.note("settled", server=2, life=1, until=until).restart(2)


@pytest.mark.parametrize(
    ("run", "keys"),
    [
        (voted().state(2, term=4), ["RESTART-TERM/state"]),
        (voted().state(2, term=5, vote=None).state(2, vote=1), ["RESTART-VOTE/state"]),
        (voted().state(2, term=0).state(2, term=5, vote=3), []),  # it loads its files later
        (voted().state(2, term=5, vote=None), []),  # it may refuse all votes of that term
        (
            voted()
            .state(1, term=5, vote=1, role="follower")
            .state(1, role="leader")
            .state(2, term=5, vote=1),
            [],
        ),  # its leader
        (voted(until=1).state(2, term=4), []),  # the crash came during its write
        (voted(vote=None).state(2, term=4), []),  # it had only heard of that term
        (voted().note("condition", name="bad record").state(2, term=4), []),
    ],
)
def test_a_restart_keeps_the_term_and_the_vote(run, keys, found):
    assert found(run) == keys
