"""When a server may stand again in its term, by the evidence that a monitor collects."""

import pytest

from raft_ref import Apply, ElectionTimeout, HeartbeatTimeout, Restart
from raft_ref.disk import AsyncDisk, Write
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import PROFILES
from spec.observation.extensions.disk import Released, with_disk
from tests.support.observed_steps import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    A,
    C,
    append,
    request_vote,
    server,
    vote,
)
from tests.support.step_histories import violations

CHECKER = RuleChecker(PROFILES["resumed-candidacy"], features=frozenset({"single_server_changes"}))
BOTH = ["CANDIDATE-NEW-TERM", "MEMBERS-CANDIDATE"]


def state(role, *log, flushed=2):
    return with_disk(server(2, 1, role, log), AsyncDisk(server(2, 1, log=log[:flushed]).persistent))


STANDING = server(log=(A,)), ElectionTimeout(), state(CANDIDATE, A)


@pytest.mark.parametrize(
    ("history", "log", "broken"),
    [
        ((*STANDING, append(term=2), state(FOLLOWER, A)), (A,), []),
        ((*STANDING, append(A, C, term=2), state(FOLLOWER, A, C)), (A, C), BOTH[1:]),
        (
            (*STANDING, vote(2), state(LEADER, A), HeartbeatTimeout(), state(FOLLOWER, A)),
            (A,),
            BOTH,
        ),
        ((*STANDING[:2], state(CANDIDATE, A, flushed=0)), (), BOTH),
    ],
    ids=["with the same log", "with the winner's log", "after leading", "after losing an entry"],
)
def test_a_restart_as_candidate(history, log, broken):
    found = violations((*history, Restart(), state(CANDIDATE, *log)), CHECKER)
    assert [each.rule.id for each in found] == broken


@pytest.mark.parametrize(("commit", "applied"), [(2, [Apply(1, A), Apply(2, C)]), (0, [])])
def test_a_sole_voter_that_restarts_as_leader_may_apply_again(commit, applied):
    history = server(2, 1, log=(A,), commit=1), HeartbeatTimeout(), [Apply(1, A)], Restart()
    leading = server(2, 1, LEADER, (A, C), commit)
    found = violations((*history, leading, applied), CHECKER, servers=1)
    assert [each.rule.id for each in found] == ["MEMBERS-CANDIDATE"]


def unwritten(volatile):
    """``volatile``, with the disk of the candidate."""
    durable = server(2, 1, log=(A,)).persistent
    return with_disk(volatile, AsyncDisk(durable, (Write(volatile.persistent, ()),)))


def leaving(*messages):
    return [*messages, Released(frozenset(messages))]


def broken_by_a_restart(*history):
    found = violations((*STANDING, *history, Restart(), state(CANDIDATE, A)), CHECKER)
    return [each.rule.id for each in found]


@pytest.mark.parametrize(("earlier", "broken"), [((), []), ((vote(2), state(LEADER, A)), BOTH)])
@pytest.mark.parametrize("terms", [[3], [3, 4]])
def test_a_crash_that_loses_later_terms_returns_to_the_candidacy(earlier, terms, broken):
    later = [it for term in terms for it in (request_vote(term), unwritten(server(term, log=(A,))))]
    assert broken_by_a_restart(*earlier, *later) == broken


REPLICATION = append(C, term=2, prev=(1, 1), source=1)


@pytest.mark.parametrize(
    ("outputs", "broken"),
    [
        ([leaving()], []),
        ([leaving(REPLICATION)], BOTH),
        ([leaving(), HeartbeatTimeout(), leaving(REPLICATION)], BOTH),
        ([leaving(REPLICATION), HeartbeatTimeout(), leaving()], BOTH),
        ([[]], BOTH),
    ],
    ids=["nothing sent", "entries sent", "sent later", "sent earlier", "not observed"],
)
def test_a_crash_may_undo_a_leadership_that_had_no_effect(outputs, broken):
    elected = unwritten(server(2, 1, LEADER, (A, C)))
    assert broken_by_a_restart(vote(2), elected, *outputs) == broken


def test_a_leader_that_has_committed_may_not_stand_again():
    committing = unwritten(server(2, 1, LEADER, (A, C), commit=1))
    assert {*BOTH} <= {*broken_by_a_restart(vote(2), committing, leaving())}
