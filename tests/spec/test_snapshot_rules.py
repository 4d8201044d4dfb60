"""The rules and properties of snapshots, on short histories of server 1. The single steps that
break each rule are in `tests.support.observed_steps`."""

from dataclasses import replace
from functools import reduce

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ClientRequest,
    Compact,
    Entry,
    HeartbeatTimeout,
    Log,
    NodeState,
    Receive,
    Restart,
    Restore,
)
from raft_ref.disk import AsyncDisk, Write
from spec.describe import DISCARDED
from spec.extensions.snapshots.rules import snapshot_truthful
from spec.monitor.checker import STRICT, RuleChecker
from spec.observation.extensions.disk import with_disk
from spec.properties import (
    LeaderCompleteness,
    LogTermOrder,
    RaftStep,
    SnapshotsAreCommitted,
    StateMachineOrder,
)
from spec.properties.figure_3 import CommitHistory, CommittedEntry, ElectedLeader
from spec.property_forms import Step
from spec.rule_forms import Mismatch, NotDecidable
from spec.rules.append import append_truthful
from tests.support.observed_steps import (
    LEADER,
    A,
    B,
    C,
    append,
    compacted,
    server,
    snapshot,
    step,
    success,
)
from tests.support.step_histories import History, violations

TICK = HeartbeatTimeout()
HELD, APPLIED = server(log=(A, B)), server(log=(A, B), commit=2)
LEADING = server(1, 1, LEADER, (A, B), commit=2)
INSTALLED = compacted(server(2, log=(A, C), commit=2), 2)
STALE: History = (server(), append(A, B, commit=1), server(log=(A, B), commit=1), [Apply(1, A)])
LATER = snapshot(2, 2, term=2)


def on_disk(state: NodeState, durable: NodeState | None = None) -> NodeState:
    """``state`` while its disk still holds ``durable``."""
    writes = (Write(state.persistent),) if durable else ()
    return with_disk(state, AsyncDisk((durable or state).persistent, writes))


UNWRITTEN: History = (
    on_disk(server()),
    append(A, B, commit=1),
    on_disk(server(log=(A, B), commit=1)),
    LATER,
    on_disk(INSTALLED, server(2, log=(A, B))),
)

LEGAL: dict[str, History] = {
    "a snapshot behind the applied index": (APPLIED, Compact(1), compacted(APPLIED, 1)),
    "append, commit, apply and compact at once": (
        server(),
        append(A, B, commit=2),
        compacted(APPLIED, 2),
        [Apply(1, A), Apply(2, B), success(2, source=1)],
    ),
    "send entries, then compact them": (
        LEADING,
        TICK,
        compacted(LEADING, 2),
        [append(A, source=1)],
    ),
    "send a snapshot and keep its entries": (LEADING, TICK, [snapshot(2, 1, source=1)]),
    "an empty heartbeat after a compaction": (compacted(LEADING, 2), TICK, [append(source=1)]),
    "a matching snapshot only commits": (HELD, snapshot(2, 1), APPLIED, [success(2, source=1)]),
    "a matching snapshot is restored": (HELD, snapshot(1, 1), compacted(HELD, 1), [Restore(1, 1)]),
    "a thread loads a snapshot once a later one has arrived": (
        *STALE,
        LATER,
        INSTALLED,
        TICK,
        [Restore(1, 1)],
    ),
    "the commit index follows later": (
        *STALE,
        LATER,
        replace(INSTALLED, commit_index=1),
        TICK,
        INSTALLED,
    ),
    "a restart drops the entries kept": (APPLIED, Restart(), compacted(APPLIED, 2)),
    "a restart finds discarded entries": (compacted(APPLIED, 1), Restart(), HELD),
    "an unwritten snapshot is acknowledged": (*UNWRITTEN, [success(2, 2, source=1)]),
    "a crash loses the snapshot, not the earlier commit": (
        *UNWRITTEN,
        Restart(),
        on_disk(server(2, log=(A, B), commit=1)),
    ),
}
BREACHES: list[tuple[str, History]] = [
    ("SNAPSHOT-COMMITTED", (server(), append(A, B), compacted(HELD, 2))),
    ("SNAPSHOT-COMMITTED", (*STALE, Restart(), compacted(HELD, 2))),
    ("SNAPSHOT-COMMITTED", (*STALE, LATER, compacted(server(2, log=(A, B), commit=1), 2))),
    ("COMMIT-CLAIMED", (server(), append(A, B), compacted(APPLIED, 2), [Apply(1, A), Apply(2, B)])),
    ("ACK-CONFIRMED", (HELD, snapshot(1, 1), compacted(HELD, 1), [success(2, source=1)])),
    ("ACK-CONFIRMED", (server(), snapshot(1, 1), [success(1, source=1)])),
    ("APPLY-COMMITTED", (*STALE, LATER, INSTALLED, [Apply(2, B)])),
    ("APPLY-ORDER", (*STALE, LATER, INSTALLED, [Restore(1, 1)])),
    ("RESTART-LOG", (INSTALLED, Restart(), server(2, log=(A, B)))),
    (
        "ACK-DURABLE",
        (
            *UNWRITTEN,
            append(C, prev=(2, 2), term=2),
            on_disk(INSTALLED.with_log(INSTALLED.log.append(C)), server(2, log=(A, B))),
            [success(3, 2, source=1)],
        ),
    ),
    ("COMMIT-CONFIRMED", (*UNWRITTEN, Restart(), on_disk(server(2, log=(A, B), commit=2)))),
]


@pytest.mark.parametrize("history", LEGAL.values(), ids=LEGAL)
def test_odd_but_legal(history: History) -> None:
    assert violations(history, STRICT) == []


def test_a_cluster_of_one_may_compact_what_it_has_just_appended() -> None:
    after = compacted(server(1, 1, LEADER, (A,), commit=1), 1)
    history: History = (server(1, 1, LEADER), ClientRequest("a"), after, [Apply(1, A)])
    assert violations(history, STRICT, servers=1) == []


@pytest.mark.parametrize(("name", "history"), BREACHES)
def test_a_snapshot_hides_no_violation(name: str, history: History) -> None:
    assert name in [each.rule.id for each in violations(history, STRICT)]


@pytest.mark.parametrize(
    ("sent", "may_be_true"),
    [((1, 1), True), ((1, 2), True), ((1, 3), False), ((2, 1), False), ((3, 1), False)],
)
def test_only_an_earlier_snapshot_is_undecidable_without_the_discarded_entries(
    sent: tuple[int, int], may_be_true: bool
) -> None:
    leader = compacted(server(3, 1, LEADER, (A, C, C), commit=3), 2)
    steps = [step(leader, TICK, leader, snapshot(*sent, term=3, source=1))]
    strict = STRICT.check(snapshot_truthful, steps)
    assert isinstance(strict, Mismatch)
    verdict = RuleChecker(unobserved=frozenset({DISCARDED})).check(snapshot_truthful, steps)
    assert verdict == (NotDecidable((DISCARDED,)) if may_be_true else strict)


@pytest.mark.parametrize(
    ("acknowledged", "term", "entries", "may_be_true"),
    [
        (1, 1, (), True),
        (0, 1, (), False),
        (1, 0, (), False),
        (1, 3, (), False),
        (1, 1, (C,), False),
    ],
)
def test_a_heartbeat_may_name_a_discarded_entry_that_was_acknowledged(
    acknowledged: int, term: int, entries: tuple[Entry, ...], may_be_true: bool
) -> None:
    leader = compacted(server(3, 1, LEADER, (A, C, C), commit=3), 2)
    reply = AppendEntriesReply(
        source=2, destination=1, term=3, success=True, match_index=acknowledged
    )
    sent = AppendEntries(
        source=1, destination=2, term=3, prev_log_index=1, prev_log_term=term, entries=entries,
        leader_commit=3,
    )  # fmt: skip
    steps = [step(leader, Receive(reply), leader, sent)]
    verdict = RuleChecker(unobserved=frozenset({DISCARDED})).check(append_truthful, steps)
    assert isinstance(verdict, NotDecidable if may_be_true else Mismatch)


def test_a_late_heartbeat_after_a_discarded_entry_breaks_only_the_rule_on_its_sender() -> None:
    deposed = compacted(server(4, log=(A, C, C), commit=3), 2)
    sent = AppendEntries(
        source=1, destination=2, term=3, prev_log_index=1, prev_log_term=1, entries=(),
        leader_commit=3,
    )  # fmt: skip
    checker = RuleChecker(unobserved=frozenset({DISCARDED}))
    verdicts = checker.verdicts(step(deposed, HeartbeatTimeout(), deposed, sent))
    assert [rule.id for rule, it in verdicts if isinstance(it, Mismatch)] == ["APPEND-LEADER"]


INSTALL: RaftStep = Step(1, HELD, Receive(LATER), INSTALLED, (Restore(2, 2),))


@pytest.mark.parametrize(
    ("steps", "holds"),
    [
        ([INSTALL], False),
        ([Step(2, HELD, TICK, APPLIED, ()), INSTALL], False),
        ([Step(2, HELD, TICK, server(2, log=(A, C), commit=2), ()), INSTALL], True),
        ([Step(1, HELD, Compact(1), compacted(HELD, 1), ())], False),
        ([Step(1, APPLIED, Compact(1), compacted(APPLIED, 1), ())], True),
        ([Step(1, HELD, TICK, compacted(APPLIED, 2), ())], True),
    ],
)
def test_snapshots_are_committed(steps: list[RaftStep], holds: bool) -> None:
    item = SnapshotsAreCommitted()
    memory = reduce(item.remember, filter(None, map(item.fact, steps)), item.initial())
    assert (item.violation(memory) is None) == holds


def test_terms_do_not_fall_after_the_base() -> None:
    falling, level = (
        replace(INSTALL, after=INSTALLED.with_log(Log((each,), 2, 2))) for each in (B, C)
    )
    assert LogTermOrder().violation(level) is None
    assert (
        LogTermOrder().violation(falling)
        == "in the log of S1, index 3 of term 1 follows index 2 of term 2"
    )


@pytest.mark.parametrize(
    ("terms", "holds"), [((0, 0, 1), True), ((1, 0), False), ((1, 2, 2), True), ((1, 2, 1), False)]
)
def test_terms_do_not_fall_along_a_log_even_to_0(terms: tuple[int, ...], holds: bool) -> None:
    after = server(2, log=tuple(Entry(term, "") for term in terms))
    assert (LogTermOrder().violation(Step(1, server(2), TICK, after, ())) is None) == holds


def test_an_installed_snapshot_must_be_restored() -> None:
    assert StateMachineOrder().violation(INSTALL) is None
    assert "without restoring" in str(StateMachineOrder().violation(replace(INSTALL, outputs=())))
    late = replace(INSTALL, before=replace(HELD, last_applied=3))
    assert "now restores" in str(StateMachineOrder().violation(late))


@pytest.mark.parametrize(
    ("base", "holds"), [((1, 2), True), ((1, 3), False), ((2, 1), False), ((2, 2), True)]
)
def test_a_leaders_base_is_compared_with_committed_entries(
    base: tuple[int, int], holds: bool
) -> None:
    committed, elected = CommittedEntry(1, C, 2), ElectedLeader(4, Log((), *base))
    history = CommitHistory(frozenset({committed}), frozenset({elected}))
    assert (LeaderCompleteness().violation(history) is None) == holds
