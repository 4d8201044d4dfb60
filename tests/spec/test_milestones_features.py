"""Each milestone of a feature is reached by the steps that it describes, and not by similar ones.

Those of Figure 2 are in `tests.spec.test_milestones`.
"""

import pytest

from raft_ref import (
    Apply,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    Message,
    NodeState,
    Output,
    QuorumCheck,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
)
from raft_ref.types import NOOP
from spec.extensions.disk.milestones import LOST_WRITE, OUTSTANDING_WRITE
from spec.extensions.membership.milestones import LEARNER_PROMOTED
from spec.milestones import FEATURE_MILESTONES, MILESTONES, milestones_of
from spec.properties import RaftStep
from spec.property_forms import Step
from tests.spec.test_membership_rules import LEARNS, ONE, OTHERS, TO_ONE, TWO, change, leading
from tests.spec.test_snapshot_rules import APPLIED, HELD, on_disk
from tests.support.observed_steps import (
    CANDIDATE,
    LED,
    A,
    B,
    C,
    append,
    compacted,
    request_vote,
    server,
    snapshot,
    success,
    vote,
)
from tests.support.step_histories import (
    ASKING,
    GRANT,
    GRANTED,
    ORDERED,
    REFUSAL,
    RESIGNED,
    STANDING,
    pre_vote,
)

TICK, ASKED, TIMEOUT, READ = (
    HeartbeatTimeout(),
    ClientRequest(""),
    ElectionTimeout(),
    ReadRequest(1),
)
READY = ReadReady(1, 0)


def does(
    before: NodeState, event: Event | Message, after: NodeState, *outputs: Message | Output
) -> RaftStep:
    """A step of server 1."""
    made = tuple(Send(each) if isinstance(each, Message) else each for each in outputs)
    return Step(1, before, Receive(event) if isinstance(event, Message) else event, after, made)


def stays(state: NodeState, event: Event | Message, *outputs: Message | Output) -> RaftStep:
    return does(state, event, state, *outputs)


def holding(*log: Entry, commit: int = 0) -> NodeState:
    return server(log=log, commit=commit)


def commits(*log: Entry) -> RaftStep:
    """A leader commits the last entry of its log."""
    return does(leading(*log, commit=len(log) - 1), TICK, leading(*log, commit=len(log)))


def stores(*log: Entry) -> RaftStep:
    """A follower stores the last entry of its log."""
    return does(holding(*log[:-1]), append(*log), holding(*log))


def tracking(next_index: int, match_index: int = 0) -> NodeState:
    """A leader with these indexes for server 2."""
    return server(1, 1, Leader(IndexMap(((2, next_index),)), IndexMap(((2, match_index),))))


WRITING, WRITTEN = on_disk(HELD, server()), on_disk(HELD)
IGNORES_A_CANDIDATE = (
    [stays(LED, request_vote(2))],
    [does(LED, request_vote(2), server(2)), stays(LED, request_vote()), stays(LED, pre_vote())],
)
RIVAL = change("13", term=2)

REACHED: dict[str, tuple[list[RaftStep], list[RaftStep]]] = {
    "skipped_by_hint": (
        [does(tracking(3), success(0), tracking(1))],
        [
            does(tracking(3), success(0), tracking(2)),
            does(tracking(3), TICK, tracking(1)),
            does(tracking(3), success(0, source=3), tracking(1)),
        ],
    ),
    "pipelined": (
        [does(tracking(2), TICK, tracking(3))],
        [
            does(tracking(1), TICK, tracking(2)),
            stays(tracking(2), TICK),
            does(tracking(2), success(1), tracking(3, 1)),
            does(server(1, 1, CANDIDATE), vote(), tracking(3)),
            does(tracking(2), Restart(), server(1, 1)),
        ],
    ),
    "outstanding_write": (
        [does(WRITTEN, TICK, WRITING)],
        [does(WRITING, TICK, WRITTEN), stays(HELD, TICK)],
    ),
    "lost_write": (
        [does(WRITING, Restart(), on_disk(server()))],
        [stays(WRITING, TICK), stays(WRITTEN, Restart()), stays(HELD, Restart())],
    ),
    "noop_committed": (
        [stays(LED, TICK, Apply(1, Entry(1, NOOP)))],
        [stays(LED, TICK, Apply(1, A)), stays(LED, TICK, Apply(1, TWO)), stays(LED, TICK, READY)],
    ),
    "pre_vote_granted": (
        [stays(server(), pre_vote(), GRANT)],
        [stays(server(), pre_vote(), REFUSAL), stays(server(), request_vote(), vote(source=1))],
    ),
    "pre_vote_refused": (
        [stays(server(), pre_vote(), REFUSAL)],
        [stays(server(), pre_vote(), GRANT), stays(server(), pre_vote(), READY)],
    ),
    "pre_vote_won": (
        [does(ASKING, GRANTED, STANDING)],
        [
            stays(STANDING, GRANTED),
            does(ASKING, GRANTED, server(2)),
            does(ASKING, TIMEOUT, STANDING),
            does(ASKING, ORDERED, STANDING),
        ],
    ),
    "pre_vote_at_leader": (
        [stays(LED, pre_vote())],
        [stays(LED, pre_vote(1)), stays(server(), pre_vote()), stays(LED, request_vote(2))],
    ),
    "pre_vote_outdated": (
        [stays(HELD, pre_vote(length=1))],
        [stays(HELD, pre_vote(length=2)), stays(HELD, pre_vote(1)), stays(HELD, request_vote(2))],
    ),
    "vote_ignored": IGNORES_A_CANDIDATE,
    "lease_protected": IGNORES_A_CANDIDATE,
    "quorum_lost": (
        [does(LED, QuorumCheck(), RESIGNED)],
        [stays(LED, QuorumCheck()), stays(RESIGNED, QuorumCheck()), does(LED, Restart(), RESIGNED)],
    ),
    "transfer": (
        [does(server(), ORDERED, STANDING)],
        [stays(server(), ORDERED), does(ASKING, GRANTED, STANDING)],
    ),
    "compaction": (
        [does(APPLIED, Compact(1), compacted(APPLIED, 1))],
        [
            stays(compacted(APPLIED, 1), Compact(1)),
            does(APPLIED, snapshot(1, 1), compacted(APPLIED, 1)),
            does(server(), TICK, compacted(APPLIED, 2)),
        ],
    ),
    "snapshot_sent": (
        [stays(LED, TICK, snapshot(1, 1, source=1))],
        [stays(LED, TICK, append(source=1), READY), stays(HELD, snapshot(1, 1))],
    ),
    "snapshot_installed": (
        [does(server(), snapshot(2, 1), compacted(APPLIED, 2))],
        [does(HELD, snapshot(2, 1), compacted(APPLIED, 2))],
    ),
    "suffix_kept": (
        [does(HELD, snapshot(1, 1), compacted(holding(A, B, commit=1), 1))],
        [
            does(HELD, snapshot(2, 1), compacted(APPLIED, 2)),
            stays(holding(A, B, commit=1), snapshot(1, 1)),
            stays(server(2, log=(A, B)), snapshot(1, 1)),
        ],
    ),
    "snapshot_outdated": (
        [stays(APPLIED, snapshot(1, 1))],
        [
            stays(APPLIED, snapshot(2, 1)),
            stays(server(2, log=(A, B), commit=2), snapshot(1, 1)),
            stays(APPLIED, append()),
        ],
    ),
    "read": ([stays(LED, TICK, READY)], [stays(LED, READ, append(source=1))]),
    "read_at_new_leader": (
        [stays(leading(A, term=2), READ), stays(leading(A, B, C, commit=1, term=2), READ)],
        [
            stays(leading(A), READ),
            stays(leading(A, commit=1, term=2), READ),
            stays(leading(A, C, commit=1, term=2), READ),
            stays(leading(A, term=2), TICK),
            stays(server(2, log=(A,)), READ),
        ],
    ),
    "lease_read": ([stays(LED, READ, READY)], [stays(LED, READ), stays(LED, TICK, READY)]),
    "follower_read": (
        [stays(server(2), TICK, READY)],
        [stays(LED, TICK, READY), stays(server(2), READ)],
    ),
    "configuration_appended": (
        [does(leading(), ASKED, leading(TWO))],
        [does(leading(TWO), ASKED, leading(TWO, A)), stores(TWO)],
    ),
    "configuration_replicated": (
        [stores(TWO)],
        [
            stores(TWO, A),
            does(leading(), ASKED, leading(TWO)),
            does(holding(TWO, commit=1), Compact(1), compacted(holding(TWO, commit=1), 1)),
        ],
    ),
    "configuration_committed": ([commits(A, TWO)], [commits(TWO, A), stores(TWO)]),
    "second_configuration": (
        [stores(TWO, ONE), stores(TWO, A, ONE)],
        [stores(A, TWO), stores(TWO, ONE, A), does(leading(TWO), ASKED, leading(TWO, ONE))],
    ),
    "configuration_truncated": (
        [does(holding(TWO), append(C, term=2), server(2, log=(C,)))],
        [
            stores(TWO, A),
            does(holding(TWO, A), append(TWO, C, term=2), server(2, log=(TWO, C))),
            does(holding(TWO, commit=1), Compact(1), compacted(holding(TWO, commit=1), 1)),
        ],
    ),
    "two_configurations_at_once": (
        [
            stays(holding(TWO), append(RIVAL, term=2)),
            stays(holding(A, TWO), append(RIVAL, term=2, prev=(1, 1))),
        ],
        [
            stays(holding(TWO), append(C, term=2)),
            stays(holding(TWO), append(change("12", term=2), term=2)),
            stays(holding(TWO), append(TWO, RIVAL, term=2)),
            stays(holding(TWO, ONE), append(TWO)),
            stays(compacted(holding(TWO, A, ONE, commit=2), 2), append(TWO, RIVAL, term=2)),
            stays(compacted(holding(TWO, A, ONE, commit=2), 2), append(TWO)),
            stays(holding(TWO), TICK),
        ],
    ),
    "election_during_change": (
        [does(server(1, 1, CANDIDATE, (TWO,)), vote(), leading(TWO))],
        [
            does(server(1, 1, CANDIDATE, (TWO,), 1), vote(), leading(TWO, commit=1)),
            stays(leading(TWO), vote()),
        ],
    ),
    "leader_removed": (
        [commits(OTHERS)],
        [commits(TWO), does(holding(OTHERS), append(commit=1), holding(OTHERS, commit=1))],
    ),
    "timeout_without_vote": (
        [stays(holding(OTHERS, commit=1), TIMEOUT)],
        [
            stays(holding(OTHERS, commit=1), TICK),
            stays(holding(OTHERS, TWO, commit=1), TIMEOUT),
            stays(holding(TWO, commit=1), TIMEOUT),
            stays(server(), TIMEOUT),
        ],
    ),
    "vote_across_configurations": (
        [stays(holding(OTHERS), request_vote(2)), stays(holding(ONE), request_vote(2))],
        [
            stays(holding(TWO), request_vote(2)),
            stays(holding(ONE), request_vote(1)),
            stays(server(), request_vote(2)),
            stays(holding(ONE), append(term=2)),
        ],
    ),
    "joint_entered": ([commits(TO_ONE)], [commits(TO_ONE, ONE), stores(TO_ONE)]),
    "joint_left": (
        [commits(TO_ONE, ONE)],
        [commits(TO_ONE), commits(TWO, ONE), commits(TO_ONE, TO_ONE)],
    ),
    "learner_promoted": (
        [commits(LEARNS, change("123"))],
        [commits(TWO, change("123")), commits(LEARNS, TWO), commits(LEARNS)],
    ),
    "configuration_compacted": (
        [does(holding(TWO, commit=1), Compact(1), compacted(holding(TWO, commit=1), 1))],
        [does(APPLIED, Compact(1), compacted(APPLIED, 1))],
    ),
    "read_after_change": (
        [stays(leading(TWO), TICK, READY)],
        [stays(leading(TWO), READ), stays(LED, TICK, READY)],
    ),
}
"""For each milestone, steps that reach it, and steps that do not."""

OF_FEATURES = {
    each.name: each
    for each in (
        *milestones_of(FEATURE_MILESTONES),
        OUTSTANDING_WRITE,
        LOST_WRITE,
        LEARNER_PROMOTED,
    )
    if each not in MILESTONES
}


@pytest.mark.parametrize("name", OF_FEATURES)
def test_a_milestone_is_reached_by_exactly_the_steps_it_describes(name: str) -> None:
    reach, do_not = REACHED[name]
    reached = [OF_FEATURES[name].reached_by(step) for step in (*reach, *do_not)]
    assert reached == [True] * len(reach) + [False] * len(do_not)


@pytest.mark.parametrize(
    ("features", "added"),
    [
        ((), ""),
        (("sticky",), "vote_ignored"),
        (("read_index",), "read read_at_new_leader"),
    ],
)
def test_a_run_has_only_the_milestones_of_its_features(
    features: tuple[str, ...], added: str
) -> None:
    assert [
        each.name for each in milestones_of(features) if each not in MILESTONES
    ] == added.split()
