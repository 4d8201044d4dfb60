"""Similar steps on both sides of a rule: those that it allows, and those that it forbids."""

import pytest

from raft_ref import (
    AppendEntriesReply,
    Apply,
    Compact,
    HeartbeatTimeout,
    InstallSnapshot,
    Log,
    Members,
    NodeState,
    PersistentState,
    PreVoteReply,
    Restart,
)
from raft_ref.disk import AsyncDisk, Write
from spec.extensions.disk.rules import ack_durable, vote_stored_with_term
from spec.monitor.checker import STRICT
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.rules.vote import vote_once
from tests.support.observed_steps import (
    LEADER,
    LED,
    A,
    B,
    C,
    append,
    compacted,
    request_vote,
    server,
    step,
    vote,
    writing,
)

TICK = HeartbeatTimeout()
HELD, VOTED = server(2, log=(A, B)), server(1, 2)
COMMITTED, APPLIED = server(1, 1, LEADER, (A,), commit=1), server(log=(A,), commit=1)

STEPS: dict[str, tuple[ObservedStep, str]] = {
    "votes on request": (step(server(), request_vote(), VOTED, vote(source=1)), ""),
    "votes unasked": (step(server(), TICK, VOTED), "VOTE-REQUESTED"),
    "repeats its vote": (step(VOTED, request_vote(), VOTED, vote(source=1)), ""),
    "refuses a vote": (step(server(), request_vote(), server(), vote(1, False, source=1)), ""),
    "keeps its vote in a restart": (step(VOTED, Restart(), VOTED), ""),
    "loses its vote in a restart": (step(VOTED, Restart(), server()), "RESTART-VOTE"),
    "loses its snapshot in a restart": (
        step(compacted(APPLIED, 1), Restart(), server()),
        "RESTART-LOG",
    ),
    "keeps its log as leader": (step(LED, TICK, LED), ""),
    "shortens its log as leader": (step(LED, TICK, server(1, 1, LEADER)), "LEADER-APPEND-ONLY"),
    "announces its commit index": (
        step(COMMITTED, TICK, COMMITTED, append(commit=1, source=1)),
        "",
    ),
    "announces a higher commit index": (
        step(LED, TICK, LED, append(commit=1, source=1)),
        "APPEND-COMMIT",
    ),
    "keeps its log as follower": (step(HELD, TICK, HELD), ""),
    "keeps entries beyond a request": (step(HELD, append(A, term=2), HELD), ""),
    "adds the entries of a request": (step(server(), append(A), server(log=(A,))), ""),
    "adds more than a request has": (
        step(server(), append(A), server(log=(A, B))),
        "FOLLOWER-SPLICE-SOURCE",
    ),
    "replaces a conflict": (step(HELD, append(C, term=2), server(2, log=(C,))), ""),
    "only removes a conflict": (step(HELD, append(C, term=2), server(2)), ""),
    "keeps an entry after a conflict": (
        step(HELD, append(C, term=2), server(2, log=(C, B))),
        "FOLLOWER-SPLICE-CONFLICT",
    ),
    "removes an entry before a conflict": (
        step(HELD, append(A, C, term=2), server(2)),
        "FOLLOWER-SPLICE-CONFLICT",
    ),
    "applies index 1": (step(APPLIED, TICK, APPLIED, Apply(1, A)), ""),
    "applies index 0": (step(APPLIED, TICK, APPLIED, Apply(0, A)), "APPLY-COMMITTED APPLY-ORDER"),
    "applies an entry that its snapshot hides": (
        step(compacted(APPLIED, 1), TICK, compacted(APPLIED, 1), Apply(1, B)),
        "",
    ),
    "applies another entry than it compacts": (
        step(APPLIED, TICK, compacted(APPLIED, 1), Apply(1, B)),
        "APPLY-COMMITTED",
    ),
}
"""Each with all the rules that it breaks."""


@pytest.mark.parametrize(("seen", "rules"), STEPS.values(), ids=STEPS)
def test_a_step_breaks_exactly_the_rules_that_forbid_it(seen: ObservedStep, rules: str) -> None:
    assert " ".join(rule.id for rule, _ in STRICT.verdicts(seen)) == rules


@pytest.mark.parametrize(
    ("term", "granted", "is_allowed"),
    [(-1, False, False), (0, False, True), (0, True, False), (1, False, True), (1, True, True)],
)
def test_only_a_refused_pre_vote_may_be_of_term_0_and_none_of_a_lower_term(
    term: int, granted: bool, is_allowed: bool
) -> None:
    reply = PreVoteReply(source=1, destination=2, term=term, vote_granted=granted)
    broken = [rule.id for rule, _ in STRICT.verdicts(step(server(0), TICK, server(0), reply))]
    assert broken == ([] if is_allowed else ["MESSAGE-WELL-FORMED"])


@pytest.mark.parametrize(
    ("term", "is_snapshot", "success", "is_allowed"),
    [
        (0, True, False, True),
        (1, True, False, False),
        (0, False, False, False),
        (0, True, True, False),
    ],
)
def test_a_server_in_term_0_may_refuse_a_snapshot_in_that_term(
    term: int, is_snapshot: bool, success: bool, is_allowed: bool
) -> None:
    chunk = InstallSnapshot(
        source=2, destination=1, term=1, last_included_index=1, last_included_term=1
    )
    reply = AppendEntriesReply(source=1, destination=2, term=0, success=success, match_index=0)
    seen = step(server(term), chunk if is_snapshot else append(), server(term), reply)
    assert all(rule.id != "MESSAGE-WELL-FORMED" for rule, _ in STRICT.verdicts(seen)) == is_allowed


@pytest.mark.parametrize(
    ("durable", "stored", "current", "is_allowed"),
    [
        ((1, None), (1, 3), (1, 3), True),
        ((1, 2), (1, 3), (1, 3), False),
        ((1, 2), (1, None), (1, None), False),
        ((1, 2), (1, 3), (1, 2), False),
        ((1, 2), (2, 3), (2, 3), True),
        ((1, 2), (2, None), (2, 3), True),
        ((1, None), (1, 3), (2, 3), False),
        ((1, 2), (2, 3), (3, 3), False),
        ((2, None), (1, None), (2, None), False),
    ],
)
def test_a_disk_stores_a_vote_only_with_its_term_and_never_replaces_it(
    durable: tuple[int, int | None],
    stored: tuple[int, int | None],
    current: tuple[int, int | None],
    is_allowed: bool,
) -> None:
    """Each state is a term and a vote."""
    seen = writing(
        step(server(*durable), TICK, server(*current)), server(*durable), server(*stored)
    )
    changes_in_memory = vote_once.check(seen) is not None
    assert (vote_stored_with_term.check(seen) is None and not changes_in_memory) == is_allowed


@pytest.mark.parametrize(
    ("outstanding", "written", "is_allowed"),
    [
        ([], [(A,), (A, C)], True),
        ([], [(), (A, C)], False),
        ([], [(A,), (A, B, C)], False),
        ([(A, B)], [(A,), (A, B, C)], True),  # B may have been replaced and brought back meanwhile
    ],
)
def test_a_disk_deletes_only_entries_that_the_log_has_lost(outstanding, written, is_allowed):
    def known(logs) -> MonitorState:
        states = [PersistentState(2, None, Log(log)) for log in ((A, B), *logs)]
        disk = AsyncDisk(states[0], tuple(map(Write, states[1:])))
        return MonitorState(1, Members.all_voting((1, 2, 3)), NodeState(states[-1]), disk=disk)

    seen = ObservedStep(known(outstanding), TICK, known(written), ())
    assert (ack_durable.check(seen) is None) == is_allowed


@pytest.mark.parametrize(("first_vote", "is_allowed"), [(2, True), (3, False)])
def test_a_compaction_may_change_outstanding_writes_but_not_their_votes(
    first_vote: int, is_allowed: bool
) -> None:
    def known(log: Log, vote: int) -> MonitorState:
        durable, *writes = (PersistentState(*each, log) for each in ((1, None), (2, vote), (3, 3)))
        disk = AsyncDisk(durable, tuple(map(Write, writes)))
        return MonitorState(1, Members.all_voting((1, 2, 3)), NodeState(writes[-1]), disk=disk)

    log = Log((A,))
    seen = ObservedStep(known(log, 2), Compact(1), known(log.compacted(1), first_vote), ())
    assert (vote_stored_with_term.check(seen) is None) == is_allowed
