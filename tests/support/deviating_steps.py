"""By deviation: a step that it tolerates, and its nearest neighbour that must stay a violation."""

from dataclasses import replace

from raft_ref import (
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    IndexMap,
    Members,
    NotLeader,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadIndexReply,
    ReadReady,
    TimeoutNow,
)
from spec.observation.evidence import Evidence
from spec.observation.extensions.begun_reads import BegunRead
from spec.observation.extensions.elections import LOST_CANDIDACY
from spec.observation.extensions.reads import PendingRead, ReadEvidence
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    A,
    append,
    request_vote,
    server,
    snapshot,
    step,
    success,
    writing,
)

ASKING = PreCandidate(frozenset({1}))
NOBODY, S2, S3 = frozenset(), frozenset({2}), frozenset({3})
OLD, NEW, OTHER = frozenset({1, 2, 3}), frozenset({1}), frozenset({4, 5})
JOINT = Entry(1, None, Members(NEW, OLD))


def voters(*servers: int) -> Entry:
    return Entry(1, None, Members.all_voting(servers))


def pre_vote(term: int = 2, last: tuple[int, int] = (0, 0)) -> PreVote:
    return PreVote(
        source=2, destination=1, term=term, last_log_index=last[0], last_log_term=last[1]
    )


def answer(term: int, granted: bool, source: int = 1) -> PreVoteReply:
    return PreVoteReply(source=source, destination=3 - source, term=term, vote_granted=granted)


def hand_over(term: int = 1, source: int = 1) -> TimeoutNow:
    return TimeoutNow(source=source, destination=3 - source, term=term)


def stays(state, event, *sent, **evidence):
    return step(state, event, state, *sent, evidence=Evidence(**evidence))


def standing_again(candidacy):
    evidence = Evidence(candidacy=candidacy)
    return step(server(1, 1), HeartbeatTimeout(), server(1, 1, CANDIDATE), evidence=evidence)


def after_joint(members: Members, term: int = 1):
    """The leader of ``term`` appends a configuration after a joint one of term 1."""
    before = server(term, 1, LEADER, (JOINT,), commit=1)
    after = before.with_log(before.log.append(Entry(term, None, members)))
    return step(before, ChangeRequest(members), after)


def with_one_answer(*servers: int):
    leader = server(1, 1, LEADER, (voters(*servers),), commit=1)
    reads = ReadEvidence(1, 0, IndexMap(((2, 1),)), pending=(PendingRead(1, 0, 1, 0),))
    return stays(leader, HeartbeatTimeout(), ReadReady(1, 1), reads=reads)


def with_read_at(index: int):
    """A leader has committed two entries, and applied one."""
    reads = ReadEvidence(pending=(PendingRead(1, 0, 2, 0, is_confirmed=True),))
    leader = server(1, 1, LEADER, (A, A), commit=2)
    return stays(leader, HeartbeatTimeout(), ReadReady(1, index), reads=reads, highest_applied=1)


def answers_late(state):
    """A read of term 1 is answered with a quorum of that term, and without."""
    reads = ReadEvidence(pending=(PendingRead(1),))
    begun = (BegunRead(1, 1, 0, 0, Members(OLD), each) for each in (OLD, NEW))
    return [
        stays(state, HeartbeatTimeout(), ReadReady(1, 0), reads=reads, begun_reads=(each,))
        for each in begun
    ]


def commits_late(before, after, **known):
    """With the entry deferred, and without."""
    return [
        step(before, HeartbeatTimeout(), after, evidence=Evidence(deferred_commit=index, **known))
        for index in (1, 0)
    ]


def hears_late(before, after, *sent, **known):
    """An outdated request calls entry 1 committed, and does not."""
    evidence = Evidence(reported_commit=0, **known)
    return [step(before, append(commit=index), after, *sent, evidence=evidence) for index in (1, 0)]


FOLLOWING = server(2, log=(A,)), server(2, log=(A,), commit=1)
LEADING = server(2, 1, LEADER, (A,)), server(2, 1, LEADER, (A,), commit=1)

_FOUR = frozenset({1, 2, 3, 4})
_AGAIN = server(1, 1, CANDIDATE), answer(1, granted=True, source=2), server(2, 1, CANDIDATE)


def checks_quorum(members: Members, *silent: int):
    leader = server(1, 1, LEADER, (Entry(1, None, members),))
    return stays(leader, QuorumCheck(), silent_peers=frozenset(silent))


NEAR_MISSES = {
    "only a learner answers": checks_quorum(Members(frozenset({1, 2}), learners=S3), 2),
    "only the old voters answer": checks_quorum(Members(frozenset({1, 4, 5}), _FOUR), 4, 5),
    "a pre-vote restarts an election": step(
        *_AGAIN, evidence=Evidence(pre_votes=NOBODY, late_pre_votes=S2)
    ),
    "a non-member is woken": step(
        server(1, 1, LEADER, (voters(1, 3),)),
        QuorumCheck(),
        server(1, 1, log=(voters(1, 3),)),
        hand_over(),
    ),
    "a later TimeoutNow starts a pre-vote": step(
        server(1), hand_over(2, source=2), server(2), replace(pre_vote(3), source=1, destination=2)
    ),
}
"""Bugs that resemble a deviation, and that all deviations together must not allow."""

STEPS = {
    "keeps-a-reported-commit": hears_late(*FOLLOWING, confirmed_index=1),
    "leads-with-a-reported-commit": hears_late(*LEADING),
    "commits-older-entries-as-reported": hears_late(*LEADING, match_index=IndexMap(((2, 1),))),
    "passes-on-a-reported-commit": hears_late(
        LEADING[0], LEADING[0], append(term=2, commit=1, source=1)
    ),
    "commits-what-was-confirmed-earlier": commits_late(*FOLLOWING, leader_commit=1),
    "commits-what-was-claimed-earlier": commits_late(*FOLLOWING, confirmed_index=1),
    "commits-what-was-counted-earlier": commits_late(*LEADING),
    "commits-older-entries-known-earlier": commits_late(*LEADING, match_index=IndexMap(((2, 1),))),
    "records-the-leader-as-its-vote": [
        step(server(), append(), server(vote=vote)) for vote in (2, 3)
    ],
    "moves-its-vote-to-the-leader": [
        step(server(vote=3), message, server(vote=2)) for message in (append(), request_vote())
    ],
    "commits-what-all-hold": [
        step(
            server(2, 1, LEADER, (A,)),
            success(1, term=2),
            server(2, 1, LEADER, (A,), commit=1),
            evidence=Evidence(match_index=IndexMap(others)),
        )
        for others in (((3, 1),), ())
    ],
    "confirms-a-read-as-it-began": answers_late(server(2, 1, LEADER)),
    "confirms-a-read-after-its-term": answers_late(server(2)),
    "keeps-the-index-of-a-read": answers_late(server(2, 1, LEADER, (A,))),
    "learns-the-leader-from-a-rejection": [
        stays(server(2), ClientRequest("a"), NotLeader(3), informed_terms=frozenset({term}))
        for term in (2, 1)
    ],
    "names-an-earlier-leader": [
        stays(server(2), ClientRequest("a"), NotLeader(named), earlier_leaders=S2)
        for named in (2, 3)
    ],
    "commits-up-to-a-read-index": [
        step(
            server(2, log=(A,)),
            ReadIndexReply(source=2, destination=1, term=term, id=1, index=1),
            server(2, log=(A,), commit=1),
        )
        for term in (2, 1)
    ],
    "reads-at-the-applied-index": [with_read_at(1), with_read_at(0)],
    "sole-voter-commits-older-entries": [
        step(server(2, 1, LEADER, log), success(1, term=2), server(2, 1, LEADER, log, commit=1))
        for log in ((voters(1),), (voters(1, 2),))
    ],
    "follower-sends-its-snapshot": [
        stays(server(log=(A,), commit=commit), HeartbeatTimeout(), snapshot(1, 1, source=1))
        for commit in (1, 0)
    ],
    "rolls-back-a-joint-configuration": [after_joint(Members(OLD), term) for term in (1, 2)],
    "chains-joint-configurations": [after_joint(Members(OTHER, half)) for half in (NEW, OLD)],
    "half-confirms-a-read": [with_one_answer(1, 2, 3, 4), with_one_answer(1, 2, 3, 4, 5)],
    "half-keeps-a-leader": [
        stays(server(1, 1, LEADER, (voters(1, 2, 3, 4),)), QuorumCheck(), silent_peers=silent)
        for silent in (frozenset({3, 4}), frozenset({2, 3, 4}))
    ],
    "retries-without-pre-vote": [
        step(before, ElectionTimeout(), server(2, 1, CANDIDATE))
        for before in (server(1, 1, CANDIDATE), server())
    ],
    "counts-a-late-pre-vote": [
        step(
            server(role=ASKING),
            ElectionTimeout(),
            server(2, 1, CANDIDATE),
            evidence=Evidence(pre_votes=NOBODY, late_pre_votes=late),
        )
        for late in (S2, NOBODY)
    ],
    "non-voter-stands": [
        step(
            server(role=ASKING, log=(voters(2),), commit=1),
            ElectionTimeout(),
            server(2, 1, CANDIDATE, (voters(2),), commit=1),
            evidence=Evidence(late_pre_votes=granted),
        )
        for granted in (S2, NOBODY)
    ],
    "refuses-in-the-proposed-term": [
        stays(server(), pre_vote(), answer(2, granted=False)),
        step(server(role=ASKING), answer(2, granted=False, source=2), server(2)),
    ],
    "refuses-pre-votes-of-strangers": [
        stays(server(role=ASKING, log=(members,)), pre_vote(last=(2, 1)), answer(1, granted=False))
        for members in (voters(1, 3), voters(1, 2))
    ],
    "candidate-refuses-pre-votes": [
        stays(
            server(1, 1, CANDIDATE),
            pre_vote(last=(1, 1)),
            answer(1, granted=False),
            contact_expired=is_over,
        )
        for is_over in (False, True)
    ],
    "votes-for-its-former-leader": [
        step(server(), request_vote(2), server(2), evidence=Evidence(in_contact=True, leaders=led))
        for led in (S2, S3)
    ],
    "pre-votes-for-its-former-leader": [
        stays(server(), pre_vote(), answer(2, granted=True), in_contact=True, leaders=led)
        for led in (S2, S3)
    ],
    "resumes-its-candidacy": [
        writing(standing_again(it), server(1, 1)) for it in (LOST_CANDIDACY, (1, 1))
    ],
    "resumes-its-candidacy-with-the-same-log": [
        standing_again((0, 0)),
        standing_again(LOST_CANDIDACY),
    ],
    "votes-after-a-snapshot": [
        step(
            server(),
            request_vote(2),
            server(2),
            evidence=Evidence(in_contact=True, in_log_contact=by_log),
        )
        for by_log in (False, True)
    ],
    "pre-votes-after-a-snapshot": [
        stays(server(), pre_vote(), answer(2, granted=True), in_contact=True, in_log_contact=by_log)
        for by_log in (False, True)
    ],
    "timeout-now-has-no-term": [
        step(server(2), hand_over(source=2), server(3, 1, CANDIDATE)),
        step(
            server(2),
            hand_over(source=2),
            server(2, role=ASKING),
            replace(pre_vote(3), source=1, destination=2),
        ),
    ],
    "answers-a-round-in-an-old-term": [
        step(
            server(2),
            replace(append(term=term), round=1),
            server(2),
            replace(success(0, term=1, source=1), round=1),
            evidence=Evidence(reads=ReadEvidence()),
        )
        for term in (2, 1)
    ],
    "wakes-a-successor": [
        step(before, QuorumCheck(), server(1, 1, log=(A,)), hand_over())
        for before in (server(1, 1, LEADER, (A,)), server(1, 1, log=(A,)))
    ],
    "removed-leader-wakes-a-successor": [
        stays(server(1, 1, LEADER, (voters(*servers),)), HeartbeatTimeout(), hand_over())
        for servers in ((2, 3), (1, 2))
    ],
    "hands-over-once-all-is-committed": [
        stays(server(1, 1, LEADER, (A,), commit), HeartbeatTimeout(), hand_over())
        for commit in (1, 0)
    ],
}
