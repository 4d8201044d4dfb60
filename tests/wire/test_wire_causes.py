"""Where the messages allow two causes, ``raft-ref wire`` names the likelier, and gives both."""

import pytest

from tests.support.wire_scripts import Script, led


def cause_of(script):
    (finding,) = script.verdict().findings
    return finding.rule, finding.alternative.rpartition("(")[2].rstrip(")")


@pytest.mark.parametrize(
    ("has_heartbeat", "causes"),
    [
        (True, ("FOLLOWER-SPLICE-CONFLICT", "RESTART-LOG")),
        (False, ("RESTART-LOG", "FOLLOWER-SPLICE-CONFLICT")),
    ],
)
def test_a_log_is_cut_by_a_late_request_after_a_restart(has_heartbeat, causes):
    script = led()
    script.restart(1)
    if has_heartbeat:
        script.append(0, 1, 1, (2, 1))
    late = len(script.records) + 1
    script.append(0, 1, 1, (0, 0), [1])
    script.stand(1, 2, 2, (1, 1))
    assert cause_of(script) == causes
    assert late in [record.line for record in script.verdict().findings[0].messages]


@pytest.mark.parametrize(
    ("refuses", "follows", "causes"),
    [
        (True, True, ("VOTE-ONCE", "RESTART-VOTE")),
        (False, True, ("RESTART-VOTE", "VOTE-ONCE")),
        (False, False, ("RESTART-VOTE", "")),
    ],
)
def test_a_second_vote_after_a_restart(refuses, follows, causes):
    script = Script()
    script.vote(0, 1, 1)
    script.restart(1)
    if refuses:
        script.vote(2, 1, 1, granted=False)
    if follows:
        script.append(0, 1, 1)
    script.vote(2, 1, 1)
    assert cause_of(script) == causes


def test_a_restart_that_loses_nothing_is_not_blamed():
    script = led()
    script.vote(2, 1, 1)
    script.restart(1)
    script.vote(2, 1, 1)
    assert cause_of(script) == ("VOTE-ONCE", "")


def test_a_placeholder_may_begin_every_request():
    script = Script()
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [-1])
    script.append(0, 1, 1, (0, 0), [0, (1, "x")])
    script.append(0, 1, 1, (1, 1), [0, (1, "y")], 1)
    assert script.verdict().verdict == "conforms"


def test_a_placeholder_hides_no_commit():
    script = Script()
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [0, 1, 1])
    script.append(0, 1, 1, (2, 1), [0], 3)
    assert cause_of(script) == ("COMMIT-QUORUM", "")


def test_a_leader_that_repeats_the_previous_entry_does_not_conform():
    script = Script()
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [0, (1, "x")])
    script.append(0, 1, 1, (1, 1), [(1, "x"), (1, "y")])
    assert script.verdict().verdict == "inconclusive"
