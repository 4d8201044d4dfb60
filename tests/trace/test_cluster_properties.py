"""The cluster properties of traces find the same violations as the properties of `spec`."""

import random
from dataclasses import dataclass
from itertools import permutations

import pytest

from model_check.trace.belief import Belief
from model_check.trace.cluster_properties import ClusterProperties
from raft_ref import (
    Apply,
    Candidate,
    Entry,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    Log,
    RoleName,
)
from raft_ref.types import NodeState, PersistentState, Role
from spec.observation.shared_log import Chains
from spec.properties import (
    ElectionSafety,
    LeaderCompleteness,
    LogMatching,
    RaftStep,
    StateMachineSafety,
)
from spec.property_forms import HistoryProperty, Step

ROLES: dict[RoleName, Role] = {
    "follower": Follower(),
    "candidate": Candidate(frozenset()),
    "leader": Leader(IndexMap(), IndexMap()),
}


@dataclass(frozen=True)
class Shown:
    """The state of a server as a trace shows it."""

    server: int
    term: int
    role: RoleName
    log: tuple[Entry, ...]
    commit: int

    @property
    def state(self) -> NodeState:
        persistent = PersistentState(self.term, None, Log(self.log))
        return NodeState(persistent, ROLES[self.role], self.commit, self.commit)

    def belief(self, chains: Chains) -> Belief:
        log = chains.extended(chains.beginning(), *self.log)
        return Belief(log, self.term, None, self.role, self.commit)


def random_history(chance: random.Random) -> list[Shown]:
    """Random states of three servers, one after the other, in which terms never decrease."""
    terms = {1: 0, 2: 0, 3: 0}
    shown = []
    for _ in range(8):
        server = chance.randint(1, 3)
        terms[server] += chance.randint(0, 1)
        log = [
            Entry(chance.randint(1, 2), chance.choice("ab")) for _ in range(chance.randint(0, 3))
        ]
        entries = tuple(sorted(log, key=lambda entry: entry.term))
        role, commit = chance.choice(sorted(ROLES)), chance.randint(0, len(entries))
        shown.append(Shown(server, terms[server], role, entries, commit))
    return shown


def step_to(before: NodeState, shown: Shown) -> RaftStep:
    after = shown.state
    applied = tuple(
        Apply(index, entry)
        for index, entry in enumerate(shown.log[: shown.commit], start=1)
        if index > before.commit_index or entry != before.log.entry_at(index)
    )
    return Step(shown.server, before, HeartbeatTimeout(), after, applied)


def violated_in(history: list[Shown]) -> list[set[str]]:
    """The properties that are violated after each step."""
    states = {server: NodeState() for server in (1, 2, 3)}
    properties: list[HistoryProperty[NodeState, object, object, object, object]]
    properties = [ElectionSafety(), LeaderCompleteness(), StateMachineSafety()]  # type: ignore[list-item] # each has its own type of facts
    memories = [item.initial() for item in properties]
    found = []
    for shown in history:
        step = step_to(states[shown.server], shown)
        states[shown.server] = shown.state
        violated = set()
        for number, item in enumerate(properties):
            fact = item.fact(step)  # type: ignore[arg-type] # as above
            if fact is not None:
                memories[number] = item.remember(memories[number], fact)
            if item.violation(memories[number]) is not None:
                violated.add(item.name)
        if any(
            LogMatching().violation(one, states[one].log, two, states[two].log) is not None
            for one in states
            for two in states
            if one < two
        ):
            violated.add("LogMatching")
        found.append(violated)
    return found


@pytest.mark.expensive
def test_the_first_violation_is_the_same() -> None:
    chance = random.Random(0)  # noqa: S311
    found = set().union(*(first_violations(random_history(chance)) for _ in range(250)))
    assert found == {"ElectionSafety", "LeaderCompleteness", "LogMatching", "StateMachineSafety"}


def first_violations(history: list[Shown]) -> set[str]:
    chains, cluster, committed = Chains(), ClusterProperties(), {}
    for shown, expected in zip(history, violated_in(history), strict=True):
        before, committed[shown.server] = committed.get(shown.server, ()), shown.log[: shown.commit]
        is_stable = shown.log[: len(before)] == before
        found = {each.property for each in cluster.update(shown.server, [shown.belief(chains)])}
        # Logs must match even if they do not exist at the same time. If two entries are committed
        # at one index, or logs do not match, other violations may go unreported.
        assert found <= expected | {"LogMatching"}
        if found == set() != expected and not is_stable:
            break  # it replaces an entry that it has committed, which CommitStability reports
        assert expected <= found or found & {"StateMachineSafety", "LogMatching"}
        if found:
            return found
    return set()


def test_an_entry_may_prove_to_have_been_committed_earlier() -> None:
    """A leader that was elected in between should have had the entry."""
    chains, cluster = Chains(), ClusterProperties()
    log = (Entry(1, "a"),)
    assert not list(cluster.update(2, [Shown(2, 2, "leader", (), 0).belief(chains)]))
    assert not list(cluster.update(1, [Shown(1, 3, "follower", log, 1).belief(chains)]))
    found = list(cluster.update(3, [Shown(3, 1, "follower", log, 1).belief(chains)]))
    assert [each.property for each in found] == ["LeaderCompleteness"]


@pytest.mark.parametrize("order", list(permutations((1, 2))))
def test_a_snapshot_does_not_hide_the_commits_of_other_servers(order: tuple[int, ...]) -> None:
    """One server has the entries in a snapshot, another in its log; the leader lacks them."""
    chains, cluster = Chains(), ClusterProperties()
    log = (Entry(1, "a"), Entry(1, "b"))
    shown = {
        1: Belief(chains.beginning(2, 1), 2, None, "follower", 2),
        2: Shown(2, 2, "follower", log, 2).belief(chains),
    }
    for server in order:
        assert not list(cluster.update(server, [shown[server]]))
    leader = Shown(3, 3, "leader", (), 0).belief(chains)
    found = list(cluster.update(3, [leader]))
    assert [each.property for each in found] == ["LeaderCompleteness"]


@pytest.mark.parametrize("order", list(permutations((1, 2, 3))))
def test_log_matching_next_to_a_snapshot(order: tuple[int, ...]) -> None:
    chains, cluster = Chains(), ClusterProperties()
    last = Entry(2, "b")
    shown = {
        1: Belief(chains.extended(chains.beginning(1, 1), last), 2),
        2: Shown(2, 2, "follower", (Entry(1, "a"), last), 0).belief(chains),
        3: Shown(3, 2, "follower", (Entry(2, "q"), last), 0).belief(chains),
    }
    found = [each for server in order for each in cluster.update(server, [shown[server]])]
    assert [each.property for each in found] == ["LogMatching"]


def test_a_leader_may_lack_entries_committed_later() -> None:
    chains, cluster = Chains(), ClusterProperties()
    log = (Entry(1, "a"), Entry(5, "b"))
    assert not list(cluster.update(1, [Shown(1, 6, "follower", log, 2).belief(chains)]))
    hidden = Belief(chains.beginning(9, 5), 6, None, "follower", 9)
    assert not list(cluster.update(2, [hidden]))
    leader = Shown(3, 4, "leader", log[:1], 1).belief(chains)
    assert not list(cluster.update(3, [leader]))
