"""Safe steps of real libraries, which the rules allow, each beside the nearest forbidden one."""

from dataclasses import replace

import pytest

from raft_ref import (
    ChangeRequest,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    Members,
    Receive,
    Restart,
)
from raft_ref.disk import AsyncDisk, Write, WriteCompleted
from spec.observation.extensions.disk import Released
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rules import RULES_BY_ID
from tests.support.deviating_steps import OLD, hand_over, voters
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    A,
    B,
    C,
    append,
    compacted,
    request_vote,
    server,
    snapshot,
    step,
    success,
    writing,
)


def stands(event, *log: Entry):
    return step(server(2, log=log), event, server(3, 1, CANDIDATE, log))


def asks(members: Entry, stored_term: int):
    """A candidate that has not voted for itself."""
    before, after = server(log=(members,)), server(2, None, CANDIDATE, (members,))
    asking = step(before, ElectionTimeout(), after, request_vote(2, source=1))
    return writing(asking, server(stored_term, log=(members,)))


def leads_alone(request, durable):
    """A sole voter that is elected, and sends to its learner at once."""
    before, after = server(log=(voters(1),)), server(2, 1, LEADER, (voters(1), C))
    return writing(step(before, ElectionTimeout(), after, request), durable)


def answers_snapshot(covered: int):
    """It has not written its two entries, and acknowledges both when a snapshot arrives."""
    held = server(log=(A, B))
    return writing(step(held, snapshot(covered, 1), held, success(2, source=1)), server())


def releases_late(now, durable, term_of_write=1):
    """An acknowledgement of two entries of term 1 leaves while their write is outstanding."""
    reply, made_in = success(2, source=1), server(term_of_write, log=(A, B)).persistent
    disk = AsyncDisk(durable.persistent, (Write(made_in, (reply,)), Write(now.persistent)))
    known = MonitorState(1, Members(OLD), now, disk=disk)
    return observe(known, HeartbeatTimeout(), now, (Released(frozenset({reply})),), disk)


def releases_first_copy(last: Entry, *stored: Entry):
    """An acknowledgement of A and C leaves in term 3, with the entries ``stored``. Its copy waits
    for a write of that term, whose leader has the entries A and ``last``."""
    reply, now = success(2, 2, source=1), server(3, log=(A, last))
    first, second = (Write(it.persistent, (reply,)) for it in (server(2, log=(A, C)), now))
    before = AsyncDisk(server(2, log=(A,)).persistent, (first, second))
    after = AsyncDisk(server(2, log=stored).persistent, (second,))
    known = MonitorState(1, Members(OLD), now, disk=before)
    return observe(known, WriteCompleted(), now, (Released(frozenset({reply})),), after)


def changes(pending: Members, new: Members):
    before = server(1, 1, LEADER, (A, Entry(1, None, pending)), commit=1)
    return step(before, ChangeRequest(new), before.with_log(before.log.append(Entry(1, None, new))))


def commits_after_lost_term(durable: Entry):
    """It has entry A confirmed in term 1, enters term 2, and crashes before that is stored."""
    disk = AsyncDisk(server(log=(durable,)).persistent)
    known = MonitorState(1, Members(OLD), server(), disk=disk)
    known = observe(known, Receive(append(A)), server(log=(A,)), (), disk).after
    later = server(2, 1, CANDIDATE, (A,))
    pending = replace(disk, writes=(Write(later.persistent),))
    known = observe(known, ElectionTimeout(), later, (), pending).after
    known = observe(known, Restart(), server(log=(durable,)), (), disk).after
    return observe(known, Receive(append(commit=1)), server(log=(durable,), commit=1), (), disk)


PAIR, LEARNER = Members(frozenset({1, 2})), frozenset({4})
NEIGHBOURS = {
    "an answer acknowledges nothing": (
        "ACK-DURABLE",
        *(
            writing(step(server(), append(term=2), server(2), success(index, 2, 1)), server())
            for index in (0, 1)
        ),
    ),
    "acknowledged entries are committed": ("ACK-DURABLE", answers_snapshot(2), answers_snapshot(1)),
    "acknowledged entries are all compacted": (
        "ACK-DURABLE",
        *(releases_late(compacted(server(log=(A, B)), base), server()) for base in (2, 1)),
    ),
    "they were committed in the term of the answer": (
        "ACK-DURABLE",
        *(releases_late(compacted(server(term, log=(A, B)), 2), server()) for term in (1, 2)),
    ),
    "the log of a later leader is durable": (
        "ACK-DURABLE",
        *(
            releases_late(compacted(server(2, log=(A, C)), 2), durable)
            for durable in (server(2, log=(A, C)), server())
        ),
    ),
    "a copy waits for the write that replaces the entry": (
        "ACK-DURABLE",
        releases_first_copy(Entry(3, "d"), A, C),
        releases_first_copy(C, A),
    ),
    "or that replaces it by an older entry (Figure 8)": (
        "ACK-DURABLE",
        releases_first_copy(B, A, C),
        releases_first_copy(B),
    ),
    "the only copy waits for a write of a later term": (
        "ACK-DURABLE",
        *(releases_late(server(2, log=(A, B)), server(log=log), 2) for log in ((A, B), (A,))),
    ),
    "a sole voter sends entries once its term is durable": (
        "VOTE-REQUEST-DURABLE",
        *(leads_alone(append(C, term=2, source=1), it) for it in (server(2, 1), server(1, 1))),
    ),
    "and a snapshot once its vote is": (
        "VOTE-REQUEST-DURABLE",
        *(leads_alone(snapshot(1, 1, term=2, source=1), it) for it in (server(2, 1), server(2))),
    ),
    "a write starts an election": (
        "TERM-ADOPT",
        stands(WriteCompleted()),
        stands(HeartbeatTimeout()),
    ),
    "a late TimeoutNow starts one": ("TERM-ADOPT", stands(hand_over(source=2)), stands(append())),
    "the sole voter starts one": (
        "TERM-ADOPT",
        stands(HeartbeatTimeout(), voters(1)),
        stands(HeartbeatTimeout(), voters(2)),
    ),
    "a non-voter stores no vote": ("VOTE-REQUEST-DURABLE", asks(voters(2), 2), asks(voters(1), 2)),
    "but its term": ("VOTE-REQUEST-DURABLE", asks(voters(2), 2), asks(voters(2), 1)),
    "a learner joins during a change": (
        "MEMBERS-ONE",
        changes(PAIR, replace(PAIR, learners=LEARNER)),
        changes(PAIR, Members(PAIR.voters | LEARNER)),
    ),
    "voters change while a learner joins": (
        "MEMBERS-ONE",
        changes(Members(OLD, learners=LEARNER), PAIR),
        changes(Members(OLD | LEARNER), Members(OLD)),
    ),
    "a crash returns to a confirmed log": (
        "COMMIT-CONFIRMED",
        commits_after_lost_term(A),
        commits_after_lost_term(B),
    ),
}


@pytest.mark.parametrize("name", NEIGHBOURS)
def test_the_safe_step_is_allowed_and_its_neighbour_is_not(name: str) -> None:
    rule, safe, unsafe = NEIGHBOURS[name]
    assert RULES_BY_ID[rule].check(safe) is None
    assert RULES_BY_ID[rule].check(unsafe) is not None


@pytest.mark.parametrize(("leader", "is_contact"), [(2, True), (3, False)])
def test_only_the_leaders_snapshot_is_contact_with_it(leader: int, is_contact: bool) -> None:
    known = replace(step(server(), append(), server()).after.evidence, leaders=frozenset({leader}))
    arrives = step(server(), snapshot(1, 1), server(), evidence=replace(known, in_contact=False))
    evidence = arrives.after.evidence
    assert (evidence.in_contact, evidence.leaders) == (is_contact, {leader})
