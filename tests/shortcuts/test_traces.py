"""The checks of a trace miss nothing that the definitions and the rules find."""

import json
from collections import Counter
from random import Random

import pytest

from model_check.trace.belief import Belief
from model_check.trace.cluster_properties import ClusterProperties
from raft_ref import Entry, role_name
from raft_ref.tracing import header
from spec.observation.shared_log import Chains
from tests.shortcuts.definitions import DEFINED, History
from tests.shortcuts.faulty_servers import SHAPES, compared_steps
from tests.shortcuts.test_properties import Unabridged
from tests.support.routine_steps import outcome
from tests.support.sizes import sized

OF_CLUSTERS = DEFINED - {"LogTermOrder", "SnapshotsAreCommitted"}
"""A trace checks the order of terms by the property itself. It reports a snapshot only if another
commit contradicts it, since the server that committed the entry may have no lines."""


class OfTraces:
    """The incremental check of a trace. It cannot be copied, so it reads the run again."""

    def __init__(self, states, steps=()):
        self.steps = steps

    def after(self, step, states):
        following = OfTraces(states, (*self.steps, step))
        chains, cluster, logs = Chains(), ClusterProperties(), {}
        for each in following.steps:
            belief = belief_after(each, logs.get(each.node, chains.beginning()), chains)
            logs[each.node] = belief.log
            found = [*cluster.update(each.node, [belief])]
            found += (cluster.apply(each.node, it.index, it.entry) for it in each.outputs)
        following.violated = {each.property for each in found if each}
        return following


def belief_after(step, chain, chains):
    """A trace still knows the entries that a server has compacted itself."""
    state, base = step.after, step.after.log.snapshot_index
    is_own = step.before.log.snapshot_index <= base and chain.term_at(base) == state.log.base[1]
    beginning = chain.until(base) if is_own else chains.beginning(*state.log.base)
    return Belief(
        chains.extended(beginning, *state.log.entries),
        state.current_term,
        role=role_name(state.role),
        commit_index=state.commit_index,
        base=base,
        is_installed=beginning.beginning.last_index > 0,
    )


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=8)))
@pytest.mark.parametrize("shape", [each for each in SHAPES if not each.shared], ids=str)
def test_the_incremental_properties_miss_nothing(shape, seed):
    seen, checkers = Counter(), [History, Unabridged, OfTraces]
    for step, (defined, whole, found) in compared_steps(
        seed, shape, checkers, sized(400, full=2500)
    ):
        if whole and whole <= OF_CLUSTERS:
            assert found, (step, defined)
            seen.update(defined)
    assert len(seen) >= 3


@pytest.mark.parametrize(
    ("command", "violated"), [("a", set()), ("b", {"LogMatching", "StateMachineSafety"})]
)
def test_entries_that_return_from_below_a_snapshot_are_checked(command, violated):
    chains, cluster = Chains(), ClusterProperties()
    committed, returned = (
        chains.extended(chains.beginning(), Entry(1, it)) for it in ("a", command)
    )
    for server, log in ((2, committed), (1, chains.beginning(1, 1)), (1, returned)):
        belief = Belief(log, 1, commit_index=1, is_installed=log.entry is None)
        found = {each.property for each in cluster.update(server, [belief])}
    assert found == violated


def following(server, chance, term):
    """The lines of a server that obeys S1, which has no lines and tells each server its own
    story. The terms of its entries may decrease."""
    state = {"current_term": term, "voted_for": None, "role": "follower"}
    yield {"event": "start", "server": server}
    previous = commit = 0
    for index in range(6):
        entry = {"term": chance.choice([previous or 1] * 6 + [1, term]), "command": "a"}
        entry["command"] = chance.choice("a" * 14 + "b")
        commit = chance.choice([commit, commit, index + 1])
        fields = {"term": term, "prev_log_index": index, "prev_log_term": previous}
        fields |= {"entries": [entry], "leader_commit": commit}
        yield {
            "event": "receive",
            "server": server,
            "message": {"from": 1, "to": server, "kind": "AppendEntries", "fields": fields},
            "state": state
            | {"commit_index": commit, "log": {"from": index + 1, "entries": [entry]}},
        }
        previous = entry["term"]


@pytest.mark.expensive
def test_routine_steps_of_servers_that_contradict_each_other():
    chance, verdicts = Random(1), set()  # noqa: S311 - no secret
    for _ in range(sized(25, full=600)):
        servers = {it: following(it, chance, chance.choice((1, 2, 3))) for it in (2, 3, 4)}
        order = chance.sample([*servers], counts=[7] * 3, k=21)
        lines = [header([1, *servers]), *(next(servers[each]) for each in order)]
        lines = [json.dumps(each).encode() for each in lines]
        found = outcome(lines)[1]
        assert found == outcome(lines, by_rules_alone=True)[1]
        verdicts.add(found.violation and found.violation.name)
    assert verdicts >= {None, "LogMatching", "StateMachineSafety"}


@pytest.mark.parametrize("terms", [[1, 1, 2], [1, 2, 1]])
def test_the_order_of_terms_is_checked_in_the_log_with_which_a_trace_starts(terms):
    log = {"from": 1, "entries": [{"term": term, "command": "a"} for term in terms]}
    state = {"current_term": 2, "voted_for": None, "role": "follower", "commit_index": 0}
    start = {"event": "start", "server": 1, "state": state | {"log": log}}
    found = outcome([json.dumps(each).encode() for each in (header([1, 2, 3]), start)])[1]
    assert (found.violation is None) == (terms == sorted(terms))
