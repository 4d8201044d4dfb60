"""The flags and counts of a suite are what running each bug on each case gives."""

from collections import Counter

import pytest

from model_check.kernel.contracts import attempt
from model_check.raft.bounds import Bounds
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.node import MutantNode
from model_check.stepped.vectors import suite as suites
from model_check.stepped.vectors.cases import cluster_of
from model_check.stepped.vectors.format import answer_of, data_of
from model_check.stepped.vectors.suite import Suite, make_suite
from raft_ref.codec import decode_event, decode_state
from tests.stepped.test_vectors import TINY, with_bugs

AT_ONCE = ("vote-not-persisted", "quorum-is-half", "lower-term-adopted", "follower-commit-falls")
BUGS = (*AT_ONCE, "vote-reply-before-sync")


@pytest.fixture(scope="module")
def suite() -> Suite:
    with with_bugs(*BUGS):
        return make_suite(TINY)


def node_of(bug: str, trace) -> MutantNode:
    return MutantNode(Bounds(servers=len(trace.configs)), MUTANTS[bug])


def seen(answer) -> tuple:
    state = answer.state
    return state.persistent, state.role, state.commit_index, state.last_applied, answer.outputs


@pytest.mark.expensive
def test_a_trace_has_the_flags_of_the_bugs_that_answer_any_of_its_actions_otherwise(suite) -> None:
    for trace in suite.traces.cases:
        differing = set()
        for bug in BUGS:
            node = node_of(bug, trace)
            states = {server: node.initial(server) for server in range(1, node.count + 1)}
            for action in trace.actions:
                event = decode_event(data_of(action.event))
                (answer,) = attempt(node, action.node, states[action.node], event)
                states[action.node] = answer.state
                if answer.failure or seen(answer) != seen(answer_of(action)):
                    differing.add(bug)
        assert set(trace.flags) == differing, trace.id
    assert all(0 < count < len(suite.traces.cases) for count in suite.traces.counts.flags.values())


def test_a_step_has_the_flags_and_the_forbidden_answers_that_the_bugs_give(suite) -> None:
    traces = {each.id: each for each in suite.traces.cases}
    for case in suite.steps.cases:
        trace = traces[case.taken_in.trace]
        step = trace.actions[case.taken_in.action].node, decode_state(data_of(case.pre))
        event = decode_event(data_of(case.event))
        answers = {bug: seen(attempt(node_of(bug, trace), *step, event)[0]) for bug in AT_ONCE}
        assert set(case.flags) == {b for b in AT_ONCE if answers[b] != seen(answer_of(case))}
        assert set(case.rules) <= set(trace.rules)
        for each in case.forbidden:
            assert set(each.flags) == {b for b in AT_ONCE if answers[b] == seen(answer_of(each))}


@pytest.mark.expensive
def test_the_counts_are_those_of_the_cases_and_the_covering_ones_come_first(suite) -> None:
    with with_bugs():
        covering = make_suite(TINY)
    for name, file in suite.files.items():
        counts, first = file.counts, covering.files[name].cases
        assert +Counter(counts.rules) == Counter(e for case in file.cases for e in case.rules)
        assert +Counter(counts.flags) == Counter(e for case in file.cases for e in case.flags)
        assert (counts.cases, counts.covering) == (len(file.cases), len(first))
        assert [case.id for case in file.cases[: len(first)]] == [case.id for case in first]


@pytest.mark.expensive
def test_a_run_that_several_bugs_share_is_one_case(monkeypatch) -> None:
    run = suites.recorded_runs()[AT_ONCE[0]]
    monkeypatch.setattr(suites, "recorded_runs", lambda: dict.fromkeys(AT_ONCE[:3], run))
    with with_bugs(*AT_ONCE[:3]):
        traces = make_suite(TINY).traces
    clusters = {cluster_of(MUTANTS[bug].bounds) for bug in AT_ONCE[:3]}
    assert traces.counts.cases - traces.counts.covering == len(clusters) < 3
