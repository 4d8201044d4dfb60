"""The fault-free phase repairs nothing, and each exemption ends where its reason ends."""

from collections import Counter
from dataclasses import replace

import pytest

from model_check.findings.signature import Signature
from model_check.plan.core import CoreSubject
from model_check.plan.plan import SEARCHES
from model_check.plan.results import SearchResult
from model_check.plan.verdict import PlanResult
from model_check.simulator.consequences.cause_names import CauseNames
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.search import GuidedSearch, SearchCoverage
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.healed import Healed
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import RunMove
from model_check.simulator.servers import Stepped
from raft_ref import (
    Candidate,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    ReadRequest,
    TransferRequest,
    TransferTimeout,
)
from spec.milestones import DESCRIPTIONS
from tests.support.healing_runs import ALL, COMMAND_1, NO_RETRY, change, led
from tests.support.simulated_servers import core

SINGLE, TWO, FOUR = "single_server_changes", (1, 2), (1, 2, 3, 4)
COMPACTED = (1, COMMAND_1, TWO), (1, Compact(2), ())
DEMOTED = (1, change(TWO, learners=[3]), TWO), (1, Compact(2), ())
ABANDONED = (1, TransferRequest(3), ()), (1, TransferTimeout(), ())
BOTH_TIME_OUT = (2, ElectionTimeout(), ()), (3, ElectionTimeout(), ())


def refusing(name, features, *steps, is_library=False, **shape):
    run = led(features, *steps, core=name and f"tests.support.refusing:{name}", **shape)
    run.servers.is_white_box = not is_library
    return run


def outcome(run, down=(), **options):
    """The key of the stall, or the reason for an exemption, or None."""
    healing = heal(run, frozenset(down), trusts_fingerprints=True, **options)
    assert healing.run.failure is None
    return healing.run.ending.key if healing.stall else healing.undecided


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "features", "steps", "key"),
    [
        ("promotions_after_a_snapshot", [SINGLE, "snapshots"], DEMOTED, "promotion-refused"),
        (
            "transfers_after_a_snapshot",
            ["transfer", "snapshots"],
            ABANDONED + COMPACTED,
            "transfer-refused",
        ),
        ("every_quorum", ["check_quorum", "noop"], (), "leader-deposed"),
    ],
)
def test_a_stall_that_only_an_idle_cluster_keeps(name, features, steps, key):
    assert outcome(refusing(name, features, *steps), workload="command") is None
    assert outcome(refusing(name, features, *steps)) == key
    assert outcome(refusing(None, features, *steps)) is None


@pytest.mark.expensive
@pytest.mark.parametrize("is_library", [False, True])
@pytest.mark.parametrize(
    ("name", "features", "steps", "down", "key"),
    [
        (
            "pre_votes_of_rivals",
            ["pre_vote", "sticky"],
            BOTH_TIME_OUT,
            [1],
            "no-leader/vote-ignored",
        ),
        ("transfer_votes", ["transfer"], (), (), "transfer-refused"),
        ("snapshots", ["snapshots"], COMPACTED, (), "not-caught-up/snapshot-repeated"),
        # The change would leave no quorum, but only the server that is down has it.
        ("votes", [SINGLE], [(1, change(TWO), ())], [1], "no-leader/vote-ignored"),
        (
            "reads_when_alone",
            [SINGLE, "read_index"],
            [(1, change(TWO), ALL), (1, ReadRequest(1), ()), (1, change([1]), ())],
            (),
            "read-pending/read-at-leader",
        ),
    ],
)
def test_a_stall_that_no_timer_ends(name, features, steps, down, key, is_library):
    assert outcome(refusing(name, features, *steps, is_library=is_library), down) == key
    assert outcome(refusing(None, features, *steps, is_library=is_library), down) is None


@pytest.mark.expensive
def test_a_quorum_check_that_counts_learners_is_found_despite_the_allowed_half():
    servers = core(
        [SINGLE, "check_quorum"],
        required=True,
        core="tests.support.refusing:to_step_down_with_learners",
        profile="half-keeps-a-leader",
    )
    assert GuidedSearch(servers, "0").violating_run(4_000).violated == "QUORUM-CHECK"


@pytest.mark.parametrize(("features", "key"), [([], "leader-ignored"), (["pre_vote"], None)])
def test_a_candidate_that_ignores_its_leader_gets_its_timeout(features, key):
    """With pre-votes, that timeout deposes nobody, and ends the wait."""
    run = led(features, (1, COMMAND_1, TWO), mutant="candidate-does-not-step-down")
    run.states[2] = replace(run.states[2], role=Candidate(frozenset({3})))
    assert outcome(run) == key


@pytest.mark.parametrize(
    ("name", "features"),
    [
        ("rivals_during_the_leaders_lease", ["sticky", "pre_vote"]),
        ("rivals_during_the_leaders_lease", ["sticky"]),
        ("rivals_just_after_the_own_vote", ["sticky"]),
    ],
)
def test_a_lease_that_a_timer_ends_is_no_stall(name, features):
    assert outcome(refusing(name, features, *BOTH_TIME_OUT), [1]) is None


@pytest.mark.parametrize("features", [[], ["sticky"], ["sticky", "check_quorum"], ["pre_vote"]])
def test_a_server_that_returns_from_its_own_elections_may_depose_the_leader(features):
    assert outcome(led(features, *[(3, ElectionTimeout(), ())] * 3)) is None


def test_a_candidate_that_has_followed_late_is_not_blamed_for_its_next_election(monkeypatch):
    """It drops one request. Then the leader pauses its heartbeats, so that it times out."""
    run = led([], (1, COMMAND_1, ()))
    run.states[2] = replace(run.states[2], role=Candidate(frozenset({3})))
    deliver, occur, seen = run.servers.deliver, run.servers.occur, Counter()

    def slow_deliver(state, message):
        seen[type(state.role)] += 1
        stepped = deliver(state, message)
        if isinstance(state.role, Candidate) and seen[Candidate] == 1:
            return Stepped(replace(stepped.step, after=state, outputs=()), ())
        return stepped

    def pausing_occur(node, state, event):
        seen[type(event)] += 1
        stepped = occur(node, state, event)
        if event == HeartbeatTimeout() and 3 < seen[HeartbeatTimeout] <= 6:
            return Stepped(stepped.step, [it for it in stepped.messages if it.destination != 3])
        return stepped

    monkeypatch.setattr(run.servers, "deliver", slow_deliver)
    monkeypatch.setattr(run.servers, "occur", pausing_occur)
    assert outcome(run, workload="wait") is None
    assert seen[ElectionTimeout] == 1


def test_a_link_that_was_full_only_at_first_excuses_nothing():
    run = refusing("snapshots", ["snapshots"], *COMPACTED, network="fifo")
    run.links.overflows.append((1, 3))
    assert outcome(run) == "not-caught-up/snapshot-repeated"
    run.links._capacity = 0
    assert outcome(run) == exemptions.FULL_LINK


def test_a_library_without_no_ops_must_act_on_a_refused_heartbeat():
    steps = (1, COMMAND_1, TWO), (1, HeartbeatTimeout(), TWO), (2, ElectionTimeout(), TWO)
    assert (
        outcome(refusing("refusals_until_a_command", (), *steps, is_library=True))
        == "not-caught-up/append-refused"
    )
    assert outcome(refusing(None, (), *steps, is_library=True)) is None


def test_a_library_that_has_undone_a_change_must_accept_another():
    steps = (1, change(ALL), FOUR), (1, change(FOUR), FOUR)
    assert (
        outcome(refusing("changes_after_two", [SINGLE], *steps, is_library=True, servers=4))
        == "change-refused"
    )


def test_a_library_may_refuse_a_transfer_at_once():
    assert outcome(refusing("transfers", ["transfer"], is_library=True)) is None


def test_an_election_that_can_be_won_is_no_dead_end():
    assert outcome(refusing("votes", [SINGLE, "members_on_apply"]), [1]) == "no-leader/vote-ignored"


@pytest.mark.parametrize(
    ("name", "features", "expected"),
    [
        ("stale_appends", [], exemptions.SILENT_LEARNER),
        ("stale_appends", ["pre_vote"], "not-caught-up"),
        ("later_terms_in_replies", [], "not-caught-up"),
        ("stale_appends_and_snapshots", [], "not-caught-up/snapshot-repeated"),
    ],
)
def test_only_a_learner_that_may_keep_its_term_to_itself_is_exempt(name, features, expected):
    steps = (
        (1, change([1, 2, 4], learners=[3]), FOUR),
        (1, HeartbeatTimeout(), FOUR),
        (1, COMMAND_1, TWO),
    )
    steps += ((1, Compact(3), ()),) if "snapshots" in name else ()
    run = refusing(name, [SINGLE, "snapshots", *features], *steps, servers=4)
    learner = run.states[2]
    run.states[2] = replace(learner, persistent=replace(learner.persistent, current_term=5))
    assert outcome(run).startswith(expected)


def test_a_missing_transfer_timer_does_not_explain_a_follower_that_lags():
    run = refusing("snapshots", ["snapshots", "transfer"], *ABANDONED, *COMPACTED)
    run.servers.events -= {TransferTimeout}
    assert outcome(run) == "not-caught-up/snapshot-repeated"


def test_a_shipped_adapter_must_send_a_lost_snapshot_again():
    run = led(["snapshots", "pre_vote"], *COMPACTED, (1, COMMAND_1, TWO), mutant=NO_RETRY)
    run.servers.is_white_box = False
    assert outcome(run) == exemptions.LOST_SNAPSHOT
    run.servers.resends_snapshots = True
    assert outcome(run).startswith("not-caught-up")


@pytest.mark.parametrize("is_owed", [False, True])
def test_an_adapter_can_owe_a_read_that_got_no_round(is_owed):
    """The protocol lets other adapters list a read that their library has dropped."""
    run = refusing("rounds", ["read_index"], is_library=True)
    run.servers.answers_every_read = is_owed
    run.take(RunMove(1, ReadRequest(1)))
    assert outcome(run, workload="none") == ("read-pending/read-at-leader" if is_owed else None)


def test_a_replay_is_undecided_if_any_workload_is():
    run = refusing("timeout_now", ["transfer"], is_library=True)
    run.servers.events -= {TransferTimeout}
    assert outcome(run, workload="all") is None
    assert outcome(run) == exemptions.NO_TRANSFER_TIMEOUT


def test_an_earlier_transfer_does_not_excuse_a_joint_configuration():
    features, joint = ["joint_consensus", "auto_leave", "transfer", "noop"], change([2, 3], ALL)
    run = led(features, *ABANDONED, (1, joint, ()), mutant="joint-config-never-left")
    run.take(RunMove(2, None, next(sent for sent in run.pending if sent.link == TWO)))
    run.servers.is_white_box = False
    assert outcome(run, [1], workload="none") == "joint-not-left"
    run.requests.transferring |= {(2, run.states[1].log.last_index + 1)}
    assert outcome(run, [1], workload="none") is None


@pytest.mark.parametrize("why", [*exemptions.REMEDIES, *sorted(exemptions.NOT_OWED)])
def test_a_stall_that_is_not_judged_is_no_pass(why):
    search, subject = SEARCHES["core"][0], CoreSubject()
    coverage = SearchCoverage(healed=Healed(undecided=Counter([why])), effective={*subject.events})
    done = SearchResult(search=search, coverage=coverage, reached=dict.fromkeys(DESCRIPTIONS, 1))
    result = PlanResult(subject=subject, planned=[search], results=(done,))
    assert result.outcome == ("inconclusive" if why in exemptions.REMEDIES else "passed")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("known", "found"),
    [
        ((), ["snapshot-repeated", "transfer-refused"]),
        (["snapshot-repeated"], ["transfer-refused"]),
    ],
)
def test_one_stall_does_not_hide_another(known, found):
    servers = core(
        ["snapshots", "transfer"],
        required=True,
        core="tests.support.refusing:snapshots_and_transfer_votes",
    )
    servers.checks = replace(
        servers.checks, baseline=tuple(Signature("Progress", key) for key in known)
    )
    servers.drawn = lambda _: servers
    search = ContinuingSearch(servers, "0", lambda: None)
    wanted = {f"Progress: {key}" for key in found}
    assert any(search.witnesses.keys() == wanted for _ in search.discoveries(4_000))


def test_stalls_share_a_cause_by_their_symptom_and_entries_without_one_still_fit():
    keys = (
        "not-caught-up/append-refused",
        "not-committed/append-refused",
        "not-caught-up/entries-not-sent",
    )
    lagging, blocked, other = stalls = [Signature("Progress", key) for key in keys]
    names = CauseNames(stalls)
    assert names.of(lagging) == names.of(blocked) != names.of(other)
    assert [*map(lagging.covers, stalls)] == [True, False, False]
    assert [*map(Signature("Progress", "not-caught-up").covers, stalls)] == [True, False, True]
