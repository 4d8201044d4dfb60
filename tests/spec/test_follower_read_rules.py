"""The rules on reads at followers: what breaks them, and what is odd but legal."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from raft_ref import (
    ElectionTimeout,
    ReadIndex,
    ReadIndexReply,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
)
from spec.monitor.run import RunMonitor
from spec.observation.events import UnknownMessage
from spec.observation.extensions.reads import MOST_PASSED
from spec.property_forms import Step
from tests.support.diagnoses import assert_reads_well
from tests.support.observed_steps import CANDIDATE, LEADER, LED, A, append, server, success, vote
from tests.support.read_steps import AT_0, AT_1, COMMITTED, EMPTY, READ, TICK, answer, heartbeat
from tests.support.step_histories import History, violations

CHECKER = Bounds(reads="index", follower_reads=True).checker


def ask(number: int = 1, source: int = 1) -> ReadIndex:
    return ReadIndex(source=source, destination=3 - source, term=1, id=number)


def give(index: int, number: int = 1, source: int = 2) -> ReadIndexReply:
    return ReadIndexReply(source=source, destination=3 - source, term=1, id=number, index=index)


ASKED: History = (server(), READ, [ask()])
ASKING: History = (ask(source=2), [heartbeat(1)], answer(1))
GIVES_0, GIVES_1 = give(0, source=1), give(1, source=1)
ELECTED: History = (
    *(ElectionTimeout(), server(2, 1, CANDIDATE, (A,))),
    *(vote(2), server(2, 1, LEADER, (A,))),
)

BREACHES: list[tuple[str, History]] = [
    ("READ-LEADER", (*ASKED, TICK, [AT_0])),
    ("READ-LEADER", (server(), TICK, [ask()], READ, give(0), [AT_0])),
    ("READ-LEADER", (*ASKED, Restart(), READ, [ask()], give(0), [AT_0])),
    ("READ-INDEX", (*ASKED, give(1), [AT_0])),
    ("READ-INDEX", (*ASKED, give(1), append(term=2), server(2), [AT_0])),
    ("READ-APPLIED", (*ASKED, give(1), [AT_1])),
    ("READ-REPLY", (EMPTY, TICK, [GIVES_0])),
    ("READ-REPLY", (server(), ask(source=2), [GIVES_0])),
    ("READ-REPLY", (EMPTY, ask(source=2), [GIVES_0])),
    ("READ-REPLY", (EMPTY, TICK, [heartbeat(1)], ask(source=2), answer(1), [GIVES_0])),
    ("READ-REPLY", (EMPTY, *ASKING, ask(2, source=2), [give(0, 2, source=1)])),
    ("READ-REPLY", (EMPTY, *ASKING, [replace(GIVES_0, destination=3)])),
    ("READ-REPLY", (COMMITTED, *ASKING, [GIVES_0])),
    (
        "READ-REPLY",
        (server(2, 1, LEADER, (A,)), ask(source=2), [heartbeat(1, 2)], answer(1, 2), [GIVES_0]),
    ),
]
LEGAL: dict[str, History] = {
    "a leader keeps a request across a restart": (
        *(EMPTY, ask(source=2), Restart()),
        *(TICK, [heartbeat(1)], answer(1), [GIVES_0]),
    ),
    "it answers in the next term": (*ASKED, give(0), append(term=2), server(2), TICK, [AT_0]),
    "the reply arrives in the next term": (*ASKED, append(term=2), server(2), give(0), [AT_0]),
    "it answers as the next leader": (
        server(1, log=(A,)),
        READ,
        [ask()],
        give(0),
        *ELECTED,
        [AT_0],
    ),
    "a later request serves an earlier read": (
        *(*ASKED, ReadRequest(2), [ask(2)]),
        *(give(0, 2), [AT_0, ReadReady(2, 0)]),
    ),
    "the lower of two indexes counts": (*ASKED, give(0), give(1), [AT_0]),
    "the index is that of the arrival": (LED, *ASKING, success(1), COMMITTED, [GIVES_0]),
    "the leader need not have applied it": (COMMITTED, *ASKING, [GIVES_1]),
    "a retry needs no new round": (EMPTY, *ASKING, [GIVES_0], ask(source=2), [GIVES_0]),
    "a deposed leader replies": (EMPTY, *ASKING, append(term=2), server(2), TICK, [GIVES_0]),
}


@pytest.mark.parametrize(("name", "history"), BREACHES)
def test_a_breach_is_reported_by_its_rule_alone(name: str, history: History) -> None:
    (found,) = violations(history, CHECKER)
    assert found.rule.id == name
    assert_reads_well(str(found.mismatch))


@pytest.mark.parametrize("history", LEGAL.values(), ids=LEGAL)
def test_odd_but_legal(history: History) -> None:
    assert violations(history, CHECKER) == []


@pytest.mark.parametrize("later", [(append(term=2), server(2, log=(A,))), ELECTED])
@pytest.mark.parametrize("is_after_read", [False, True])
def test_an_unknown_message_may_have_brought_the_index(later: History, is_after_read: bool) -> None:
    unknown = UnknownMessage(2, "MsgReadIndexResp")
    events = (READ, unknown) if is_after_read else (unknown, READ)
    found = violations((server(1, log=(A,)), *events, *later, [AT_0]), CHECKER)
    assert bool(found) != is_after_read


def test_a_monitor_forgets_old_requests() -> None:
    monitor = RunMonitor((EMPTY,), CHECKER)
    for number in range(1, 3 * MOST_PASSED):
        step = Step(1, EMPTY, Receive(ask(number, 2)), EMPTY, (Send(give(0, number, source=1)),))
        assert monitor.observe(step) == ()
    assert len(monitor.evidence(1).reads.asked) == MOST_PASSED + 1
