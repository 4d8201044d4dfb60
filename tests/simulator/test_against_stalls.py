"""A stall of the base makes only those stalls old that it may stand for."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import ASYNC_DISK
from model_check.simulator.against.nearby import NearbySearch
from model_check.simulator.against.replay import Occurrence, TolerantReplay
from model_check.simulator.healing.phase import heal
from raft_ref import AppendEntries, Restart
from raft_ref.disk import WriteCompleted
from tests.simulator.test_healing_exact import ABANDONED, COMPACTED, refusing
from tests.support.changed_servers import build, gets, sending, taken
from tests.support.run_scripts import S1, S2, S3, deliver, finish_write, request, restart, timeout

FEATURES = "snapshots", "transfer"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("base", "changed", "is_old"),
    [
        ("transfer_votes", "transfer_votes", True),
        ("transfer_votes", "snapshots_and_transfer_votes", False),
        # The fix of one stall uncovers another.
        ("snapshots_and_transfer_votes", "transfer_votes", True),
        (None, "snapshots", False),
    ],
)
def test_a_later_goal_that_the_base_misses_hides_no_earlier_one(base, changed, is_old):
    run = refusing(changed, FEATURES, *ABANDONED, *COMPACTED)
    stalled = heal(run).run
    occurrence = Occurrence(run.servers, run.moves, stalled.ending, stalled.stall)
    replay = TolerantReplay(occurrence, refusing(base, FEATURES).servers, lambda: None)
    assert replay.shows_violation() == is_old


def test_a_variation_ends_with_the_healing_phase():
    run = refusing("snapshots", FEATURES, *COMPACTED)
    stalled = heal(run).run
    occurrence = Occurrence(run.servers, run.moves, stalled.ending, stalled.stall)
    search = NearbySearch(occurrence, run.servers, lambda: None)
    bases = run.servers, refusing(None, FEATURES).servers
    assert [search.finds(base, 1, is_literal=True) for base in bases] == [True, False]


def deaf_after(writes):
    """Return a Raft whose S2 ignores all leaders once it has restarted after exactly that many
    ``writes``, as if a crash between two of them had left its disk inconsistent."""
    events = []

    def deaf(stepped, step):
        if step.node != 2:
            return None
        events.append(type(step.event))
        is_torn = (
            Restart in events and events[: events.index(Restart)].count(WriteCompleted) == writes
        )
        ignored = stepped._replace(step=replace(step, after=step.before))
        return is_torn and gets(AppendEntries)(step) and sending(ignored)

    def restore(actions, _states):
        events[:] = (type(action.event) for action in actions if getattr(action, "node", 0) == 2)

    servers = build(deaf, features=[ASYNC_DISK])
    servers.restore = restore
    return servers


@pytest.mark.parametrize(("writes", "is_old"), [(1, True), (9, False)])
def test_a_stall_that_the_base_has_with_one_write_less_is_old(writes, is_old):
    s1_is_elected = [
        timeout(S1),
        finish_write(S1),
        deliver(S1, S3),
        finish_write(S3),
        deliver(S3, S1),
    ]
    first_write = [deliver(S1, S2), finish_write(S2)]
    second_write = [request(S1), finish_write(S1), deliver(S1, S2), finish_write(S2)]
    script = [*s1_is_elected, *first_write, *second_write, restart(S2)]
    run, _ = taken(deaf_after(2), script, "Progress")
    stalled = heal(run).run
    occurrence = Occurrence(run.servers, run.moves, stalled.ending, stalled.stall)
    assert not TolerantReplay(occurrence, deaf_after(writes), lambda: None).shows_violation()
    search = NearbySearch(occurrence, run.servers, lambda: None)
    assert search.finds(deaf_after(writes), 200, is_literal=True) == is_old
