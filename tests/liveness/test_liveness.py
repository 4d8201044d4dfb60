"""Liveness of the core: the quotient loses no run, and every lasso is a true, fair, bad run."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial, reduce
from itertools import combinations
from operator import or_
from random import Random

import pytest

from model_check.kernel.explore import Budget
from model_check.kernel.graphs.fair_cycles import Streett, fair_part
from model_check.kernel.graphs.graph import explore_graph
from model_check.liveness import marks, search
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.dead_ends import find_dead_ends
from model_check.liveness.known import CHAIN, DEAF_SERVER, KNOWN_CASES
from model_check.liveness.lasso import LAPS
from model_check.liveness.mutants import LIVENESS_BUGS, NEEDED_FOR_LIVENESS, run_liveness_bug
from model_check.liveness.quotient import TermQuotient
from model_check.liveness.step_bugs import STEP_BUGS, run_step_bug
from model_check.liveness.table import FEATURE_SETS, core_column, features_in, table_rows
from model_check.liveness.timing import TimingNetwork
from model_check.liveness.topology import (
    Topology,
    chosen_topologies,
    directed_topologies,
    symmetric_topologies,
    topologies_with_quorum,
)
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants.catalogue import ALL_MUTANTS, MUTANTS
from raft_ref import Candidate, Follower
from spec.observation.observed_step import becomes_leader
from spec.rules import FEATURE_RULES

SMALL_CASES = (
    *("chain", "chain-pre-vote", "chain-logs-alone", "chain-all", "chain-any-order"),
    *("deaf", "deaf-pre-vote", "deaf-check-quorum", "deaf-all", "removed-pre-vote"),
)
"""The slow checks run ``raft-ref liveness known``, which has all."""


def checked(features: str, assumed: Assumptions) -> search.LivenessResult:
    return core_column(assumed.servers, features).check(assumed).result


def test_topologies_are_as_many_as_unlabelled_graphs() -> None:
    assert [len(directed_topologies(each)) for each in range(1, 5)] == [1, 3, 16, 218]
    assert [len(symmetric_topologies(each)) for each in range(1, 6)] == [1, 2, 4, 11, 34]
    everything = directed_topologies(4)
    assert topologies_with_quorum(4) == [each for each in everything if each.has_connected_quorum]
    assert all(Topology.parse(4, str(each)) == each for each in everything)


@pytest.mark.expensive
@pytest.mark.parametrize("features", ["transfer", "sticky,check-quorum,transfer", "all,transfer"])
def test_every_step_with_true_terms_is_an_edge_of_the_quotient(features: str) -> None:
    assert_steps_are_edges(features, directed_topologies(3)[::5], steps=30)


def assert_steps_are_edges(features: str, topologies: list[Topology], steps: int) -> None:
    choice, servers = Random(0).choice, core_column(3, features).servers  # noqa: S311
    for topology in topologies:
        assumed = Assumptions(dead=str(topology), max_log=2, max_losses=1, max_transfers=2)
        if "joint" in features:
            assumed = replace(assumed, members="1+2+L3,2+3,3")
        network = TimingNetwork(servers, assumed)
        quotient, state = TermQuotient(network), network.initial()
        for _ in range(steps):
            stimulus = choice([*network.stimuli(state)])
            after = choice([*network.take(state, stimulus)])
            true = marks.state_marks(network, state)
            true |= marks.step_marks(network, state, stimulus, after)
            edges = search.edges_from(quotient, quotient.representative(state))
            assert (true, quotient.representative(after)) in edges
            state = after


@pytest.mark.expensive
def test_no_fair_run_approaches_a_constant_term_for_ever() -> None:
    """In the quotient, the isolated S3 can time out for ever and stay behind the stable leader."""
    assumed = Assumptions(dead="3", dead_before="1,2", max_log=0)
    quotient = TermQuotient(TimingNetwork(core_column(3, "none").servers, assumed))
    graph = explore_graph(quotient.network.initial(), partial(search.edges_from, quotient)).graph
    approaching = [Streett(response=marks.of_server(1, marks.APPROACHED))]
    assert len(fair_part(graph, approaching))
    assert not len(fair_part(graph, approaching + marks.fairness_conditions(assumed, "weak")))


def test_every_unstable_cycle_is_of_some_kind() -> None:
    bits = (
        marks.COMMITS,
        marks.WRONG_LEADER,
        marks.STUCK,
        marks.LAGGING,
        marks.UNREAD,
        marks.STALLED,
        marks.DEAF,
        marks.LEADERLESS,
    )
    cycles = (reduce(or_, each) for count in range(1, 9) for each in combinations(bits, count))
    for cycle in (each | elects for each in cycles for elects in (0, marks.ELECTS)):
        is_named = any(
            not cycle & each.never and all(cycle & needed for needed in each.recurring)
            for each in marks.FAILURES.values()
        )
        # Without elections the leaders of a cycle are the same, so none is deaf only at times.
        assert is_named == (cycle not in (marks.COMMITS, marks.STALLED | marks.DEAF))


@pytest.mark.expensive
@pytest.mark.parametrize("name", SMALL_CASES)
def test_a_known_case_is_reproduced(name: str) -> None:
    assert KNOWN_CASES[name].is_reproduced_by(KNOWN_CASES[name].check())


@pytest.mark.expensive
def test_a_livelock_is_replayed_with_rising_terms() -> None:
    (failure,) = checked("none", CHAIN).failures
    lasso = failure.lasso
    assert (failure.fairness, failure.is_permanent, len(lasso.cycle)) == ("strong", True, 6)
    assert max(lasso.terms[-1]) - max(lasso.terms[0]) == 2 * (LAPS - 1)
    steps = [(each.before, each.outcome) for each in lasso.run.moments]
    assert sum(becomes_leader(old, new.state) for old, new in steps if old and new) >= 2 * LAPS


def test_strong_fairness_ends_the_starvation_by_a_deaf_candidate() -> None:
    (failure,) = checked("check-quorum,sticky", DEAF_SERVER).failures
    assert (failure.fairness, failure.is_permanent) == ("weak", False)
    assert checked("check-quorum,sticky", replace(DEAF_SERVER, fairness="strong")).verdict == "live"


def test_a_cycle_that_only_the_quotient_has_is_not_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    true_edges = search.edges_from
    loop = (1 << 62) - (1 << 9) | marks.TICK | marks.LEADERLESS
    monkeypatch.setattr(search, "edges_from", lambda of, at: [*true_edges(of, at), (loop, at)])
    result = checked("all", CHAIN)
    assert result.verdict == "inconclusive"
    assert "could not be replayed" in str(result.stopped_by)


@pytest.mark.parametrize(
    "features", ["none", "single", "joint", "single,joint", "single,on-apply", "all,transfer,noop"]
)
def test_the_servers_have_exactly_the_features_that_were_asked_for(features: str) -> None:
    assert core_column(3, features).servers.features == features_in(features)


@pytest.mark.parametrize("members", ["1+2,1+2+3", "1+2+3,1+2", "1+2+3,1+2+L3"])
def test_the_target_of_transfers_must_be_a_voter_in_every_configuration(members: str) -> None:
    assert Assumptions(members=members, transfer_to=2).transfer_to == 2
    with pytest.raises(ValueError, match="transfer_to must be a voter in every configuration"):
        Assumptions(members=members, transfer_to=3)


@pytest.mark.expensive
def test_no_feature_helps_without_a_quorum() -> None:
    assert checked("all", Assumptions(dead="1,2")).verdict == "violated"


@pytest.mark.expensive
def test_an_incomplete_search_is_never_live() -> None:
    assert core_column(3, "all").check(CHAIN, Budget(max_states=9)).result.verdict == "inconclusive"
    assert checked("noop", Assumptions(dead="3")).verdict == "inconclusive"
    assert checked("all,noop", Assumptions(dead="3")).verdict == "live"


@pytest.mark.expensive
@pytest.mark.parametrize(("features", "live"), [(FEATURE_SETS[0], 5), (FEATURE_SETS[-1], 9)])
def test_only_all_features_are_live_in_all_topologies(features: str, live: int) -> None:
    assert live_in(Assumptions(max_log=0), [features]) == ([live], 9)


def live_in(assumed: Assumptions, features: Sequence[str]) -> tuple[list[int], int]:
    """In how many topologies each set of features is live, and how many there are."""
    columns = [core_column(assumed.servers, each) for each in features]
    rows = table_rows(chosen_topologies(assumed.servers, 20, 0)[0], columns, assumed)
    verdicts = [[cell.result.verdict for cell in each] for each in zip(*rows, strict=True)]
    assert not any("inconclusive" in each for each in verdicts)
    return [each.count("live") for each in verdicts], len(rows)


# --- mutants and rules ---------------------------------------------------------------------------

QUICK = (
    "next-index-not-advanced",
    "transfer-uses-prevote",
    "joint-config-never-left",
)
OF_FEATURES = sorted(ALL_MUTANTS.keys() - MUTANTS.keys())


def test_no_mutant_and_no_rule_of_a_feature_is_left_out() -> None:
    assert set(OF_FEATURES) <= LIVENESS_BUGS.keys() | STEP_BUGS.keys()
    assert NEEDED_FOR_LIVENESS.keys() == {rule.id for rule in FEATURE_RULES if rule.serves_liveness}


@pytest.mark.expensive
@pytest.mark.parametrize("name", [each for each in LIVENESS_BUGS if each in QUICK])
def test_a_mutant_fails_as_expected(name: str) -> None:
    bug = LIVENESS_BUGS[name]
    run = run_liveness_bug(bug)
    assert run.verdict == "killed"
    assert run.failure is not None
    assert run.failure.kind == bug.expected
    assert all(run.shows_need_of(rule) for rule, of in NEEDED_FOR_LIVENESS.items() if of is bug)


def test_a_mutant_without_a_cycle_is_killed_by_a_step() -> None:
    bounds = Bounds(servers=2, max_log=0)
    run = run_step_bug(replace(STEP_BUGS["repeated-request-refused"], bounds=bounds))
    assert (run.verdict, run.broken) == ("killed", run.bug.breaks)


@pytest.mark.expensive
def test_a_bug_of_joint_configurations_survives_among_plain_voters() -> None:
    bug = STEP_BUGS["checkquorum-any-config"]
    bounds = replace(bug.bounds, membership="single", max_log=2, max_client_requests=1)
    run = run_step_bug(replace(bug, bounds=bounds))
    assert run.verdict == "survived"
    assert "configuration_committed" in run.found.reached


@pytest.mark.expensive
def test_a_mutant_is_not_killed_where_the_core_fails_too_or_neither_does() -> None:
    bug = LIVENESS_BUGS["votes-while-in-contact"]
    assert run_liveness_bug(replace(bug, features="none")).verdict == "inconclusive"
    assert run_liveness_bug(replace(bug, assumptions=Assumptions())).verdict == "survived"


# --- dead ends -----------------------------------------------------------------------------------

TWO = Bounds(servers=2, max_term=2, max_log=2, values=1, restarts=True)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("mutant", "bounds"),
    [
        ("prevote-reply-carries-local-term", replace(TWO, max_log=1, pre_vote=True)),
    ],
)
def test_a_mutant_has_a_dead_end_and_the_core_has_none(mutant: str, bounds: Bounds) -> None:
    setup = Setup(bounds=bounds, network="fifo", max_in_flight=1)
    assert find_dead_ends(setup).verdict == "holds"
    found = find_dead_ends(replace(setup, mutant=mutant))
    assert found.verdict == "violated"
    assert found.run is not None
    assert found.run.not_enabled is None


def test_the_run_to_a_dead_end_reaches_it_in_the_fewest_actions() -> None:
    """Two timeouts, a pre-vote and its answer: one server is in term 1, and the other is not."""
    bounds = replace(TWO, max_log=1, pre_vote=True, restarts=False)
    mutant = "prevote-reply-carries-local-term"
    run = find_dead_ends(Setup(bounds=bounds, mutant=mutant, network="fifo", max_in_flight=1)).run
    assert run is not None
    assert (len(run.moments), run.not_enabled) == (4, None)
    last = {(type(each.role), each.current_term) for each in run.last}
    assert last == {(Candidate, 1), (Follower, 0)}


@pytest.mark.expensive
def test_dead_ends_need_the_whole_graph_and_a_state_with_room() -> None:
    assert find_dead_ends(Setup(bounds=TWO), max_edges=50).verdict == "inconclusive"
    assert find_dead_ends(Setup(bounds=replace(TWO, max_term=0))).verdict == "inconclusive"
