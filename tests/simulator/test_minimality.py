"""No action of a shortened finding can be left out. The judge is the replay of saved schedules,
which shares no code with shortening."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.kernel.actions import Occur
from model_check.kernel.shortening import in_sweeps, omitting, shorten
from model_check.raft.runs.stored import recorded_runs
from model_check.simulator import removal_orders
from model_check.simulator import shorten as shortening
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.healing.phase import heal
from model_check.simulator.move_removal import MoveRemoval
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.stepped.play.player import Player
from model_check.stepped.play.shortening import confirmed_finding
from model_check.stepped.schedules.healing import replay_healed_schedule
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import schedule_of
from model_check.support.deadline import Deadline
from raft_ref import ContactLost, ElectionTimeout, LeaseExpired, Restart
from tests.support.conversations import conversations, setup_of
from tests.support.healing_runs import LOST_ENTRY, NO_RETRY, START, opaque, played

__all__ = ["conversations"]  # fixtures
pytestmark = pytest.mark.usefixtures("conversations")


def needless(setup, finding):
    """The places of the actions without which the replay has the same violation."""
    schedule = schedule_of(setup, finding.run)

    def violates(*places):
        rest = replace(schedule, actions=omitting(schedule.actions, places))
        found = replay_healed_schedule(setup, rest).findings
        return any(finding.label in each.labels for each in found)

    assert violates()
    return (place for place in range(len(schedule.actions)) if violates(place))


@pytest.mark.expensive
@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
def test_a_guided_run(network, monkeypatch):
    monkeypatch.setattr(removal_orders, "COSTLY_LENGTH", 5)
    setup = setup_of("toy bug=commits-alone", network=network)
    with closing(AdapterServers(setup)) as servers:
        run = GuidedSearch(servers, "0").violating_run(2000)
        results = [shortened_within(run, Deadline(), is_hasty=each) for each in (False, True)]
    assert next(needless(setup, confirmed(setup, run)), None) is not None
    for shortest, is_minimal in results:
        assert (is_minimal, shortest.label) == (True, run.label)
        assert [*needless(setup, confirmed(setup, shortest))] == []


@pytest.mark.parametrize(
    ("costly_length", "is_hasty", "is_cut"), [(1, True, True), (60, True, False), (1, False, False)]
)
def test_only_a_hasty_shortening_of_a_long_run_has_a_budget(
    forgotten_vote, costly_length, is_hasty, is_cut, monkeypatch
):
    def recording(removal, run, positions, **how):
        literal_attempts.append(how.get("is_literal"))
        return without(removal, run, positions, **how)

    without, literal_attempts = MoveRemoval.without, []
    monkeypatch.setattr(MoveRemoval, "without", recording)
    monkeypatch.setattr(removal_orders, "COSTLY_LENGTH", costly_length)
    monkeypatch.setattr(removal_orders, "HASTY_BUDGET", -1)
    shortest, _ = shortened_within(forgotten_vote, Deadline(), is_hasty=is_hasty)
    assert (len(shortest.moves), shortest.label) == (2, "RESTART-VOTE")
    assert any(literal_attempts) != is_cut


@pytest.mark.expensive
def test_a_run_whose_progress_stops():
    setup = setup_of(f"core mutant={NO_RETRY}")
    with opaque(setup) as servers:
        run = heal(played(servers, *START, *LOST_ENTRY), trusts_fingerprints=True).run
        shortest, is_minimal = shortened_within(run, Deadline())
    assert (is_minimal, shortest.label) == (True, "Progress: entries-not-sent")
    assert [*needless(setup, confirmed(setup, shortest))] == []


@pytest.mark.expensive
@pytest.mark.parametrize("is_misled", [False, True])
def test_a_played_run_in_which_each_action_is_followed_by_writes(is_misled, monkeypatch):
    bug = "truncate-without-conflict"
    setup = setup_of(f"core disk=async mutant={bug}")
    with closing(Player(setup)) as player:
        as_played = player.play(recorded_runs()[bug]).finding
        if is_misled:  # to a run without that finding
            monkeypatch.setattr(
                "model_check.stepped.play.shortening.shortened", lambda run, _: Run(run.servers)
            )
        finding = confirmed_finding(player, as_played)
    assert next(needless(setup, as_played), None) is not None
    assert [*needless(setup, finding)] == []


def test_a_sweep_is_repeated_if_a_removal_makes_a_later_action_needless():
    def without(run, places):
        rest = "".join(omitting(run, places))
        return rest if rest in ("bc", "c") else None

    assert shorten("abc", without, in_sweeps, length=len) == "c"


@pytest.fixture
def forgotten_vote():
    actions = Occur(1, Restart()), Occur(2, ElectionTimeout()), Occur(1, ElectionTimeout())
    with closing(AdapterServers(setup_of("toy bug=forgets-vote"))) as servers:
        yield Run.of(servers, (*actions, Occur(1, Restart())), only="RESTART-VOTE")


def test_moves_without_influence_are_known_without_an_attempt(forgotten_vote):
    retaking = MoveRemoval(lambda: None, trusts_fingerprints=False)
    run = retaking.replayed_on(forgotten_vote.servers, forgotten_vote)
    assert (retaking.irrelevant(run, ()), retaking.irrelevant(run, run.nodes)) == ({0, 1}, {0})


def test_the_servers_try_the_removals_that_the_memory_has_rejected(forgotten_vote, monkeypatch):
    unchanged = removal_orders.ShortenedRun(forgotten_vote, is_complete=True)
    monkeypatch.setattr(shortening, "_shortened_with_cache", lambda *_: unchanged)
    assert len(shortening.shortened(forgotten_vote).moves) == 2


def test_a_run_does_not_count_as_minimal_after_too_many_hangs(forgotten_vote, monkeypatch):
    monkeypatch.setattr(removal_orders, "MOST_HANGS", 0)
    assert shortened_within(forgotten_vote, Deadline()) == (forgotten_vote, False)


def test_a_played_run_keeps_the_expiry_of_a_lease_that_bounded_clock_drift_demands():
    setup = setup_of("core reads=lease")
    with closing(Player(setup)) as player:
        run = player.play(recorded_runs()["lease-not-protected"]).run
        actions = [
            *(it.action for it in run.moments),
            *(Occur(n, ContactLost()) for n in (1, 2, 3)),
        ]
        actions = [each for each in actions if not is_expiry(each)]
        for expires in (False, True):
            moments = player.take(actions, expires_leases=expires).run.moments
            assert any(is_expiry(each.action) for each in moments) == expires


def is_expiry(action):
    return isinstance(action, Occur) and isinstance(action.event, LeaseExpired)
