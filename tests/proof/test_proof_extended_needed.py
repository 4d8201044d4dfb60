"""The extended proof needs each of its rules, and one of its assumptions.

Without one, a run satisfies all other hypotheses of its actions, and breaks a property. So no proof
can exist: some invariant does not survive that run.
"""

from dataclasses import replace

import pytest

from model_check.proof.extended_replay import ExtendedReplay
from model_check.proof.extended_run import ObservedCluster
from model_check.proof.prove import EXTENDED_UNSAT_CORES, ProofQuestion, Strategy, discharge
from model_check.raft.most_general import most_general_steps
from model_check.rules.necessity import NECESSITY
from model_check.rules.runs import run_without
from raft_ref import (
    Apply,
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    Receive,
    Restart,
    Send,
)
from raft_ref.events import ChangeRequest, Compact
from raft_ref.types import Members
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import disk_of
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.state import PRE
from spec.proof.properties import STATE_PROPERTIES
from spec.rules import RULES_BY_ID
from tests.support.extended_steps import ALL

FEATURES = frozenset({"snapshots", "read_index", "single_server_changes", "joint_consensus"})


def outcome(replay: ExtendedReplay) -> tuple[set[str], set[str]]:
    """The hypotheses that a run does not satisfy, and the properties that it breaks in the end."""
    list(replay.run())
    assert replay.broken_invariants()
    broken = {
        name for name, it in STATE_PROPERTIES.items() if not replay.value(it(PRE), replay.state)
    }
    return {name for each in replay.taken for name in each.refused}, broken


# --- rules ---------------------------------------------------------------------------------------


def kept_run(rule: str) -> ExtendedReplay:
    """The run of most general servers that ``raft-ref rules necessary`` finds without a rule."""
    run, (scope,) = run_without(RULES_BY_ID[rule]), NECESSITY[rule].searches
    default = Members.all_voting(range(1, scope.servers + 1))
    evidence = Evidence(effective_index=0 if scope.on_apply else None)
    servers = {
        node: MonitorState(node, default, state, evidence, disk_of(state))
        for node, state in enumerate(run.initial, start=1)
    }
    steps, found = [], list(most_general_steps(run.moments))
    received = {Send(each.event.message) for each in found if isinstance(each.event, Receive)}
    for each in found:
        # Such servers send all that they may. Only the messages that arrive matter.
        outputs = tuple(it for it in each.outputs if it in received or not isinstance(it, Send))
        disk = disk_of(each.after)
        steps.append(observe(servers[each.node], each.event, each.after, outputs, disk))
        servers[each.node] = steps[-1].after
    return ExtendedReplay(steps, default.voters, bool(scope.configurations), completes_writes=False)


SIDE_CONDITIONS = {
    "MEMBERS-CANDIDATE": ("candidate", "decomposition/win-election/candidate"),
    "MEMBERS-KNOWN-COMMITTED": ("may-count", "lemma/leaders-may-count"),
    "CAMPAIGN-APPLIED": ("may-count", "lemma/leaders-may-count"),
}
"""By rule: the side condition of actions that follows from it, and where that is proved."""


@pytest.mark.expensive
@pytest.mark.parametrize("rule", ADDED_GUARDS)
def test_without_a_rule_the_actions_reach_a_violation(rule: str) -> None:
    refused, broken = outcome(kept_run(rule))
    condition, obligation = SIDE_CONDITIONS.get(rule, (rule, ""))
    assert any(rule in core for name, core in EXTENDED_UNSAT_CORES.items() if obligation in name)
    assert refused == {condition}
    assert NECESSITY[rule].breaks in broken


@pytest.mark.expensive
def test_without_members_own_term_the_proof_fails_at_a_direct_change() -> None:
    rule, lost = "MEMBERS-OWN-TERM", "extended/lemma/propose/new-changes-are-orderly/0"
    users = {name for name, core in EXTENDED_UNSAT_CORES.items() if rule in core}
    assert {name for name in users if "decomposition" not in name} == {lost}
    actions = tuple(each for each in EXTENDED_ACTIONS if each.name == "propose")
    theory = ExtendedTheory(without=frozenset({rule}), actions=actions)
    (obligation,) = (each for each in theory.obligations() if each.name == lost)
    assert rule not in obligation.hypotheses
    strategies = (Strategy(from_core=True, milliseconds=100),)
    assert discharge(ProofQuestion.of(obligation), "z3", 0, strategies).verdict == "unknown"
    replay = kept_run(rule)
    list(replay.run())
    first = next(each for each in replay.taken if each.broken)
    assert first.broken == ("changes-are-orderly",)


def test_every_invariant_is_used_for_something_else() -> None:
    def is_used(name: str) -> bool:
        return any(
            name in core and f"/{name}/" not in it for it, core in EXTENDED_UNSAT_CORES.items()
        )

    assert [each.name for each in EXTENDED_INVARIANTS if not is_used(each.name)] == []


# --- runs beyond the scopes of the most general server -------------------------------------------


def judged(cluster: ObservedCluster, *features: str) -> tuple[set[str], set[str], set[str]]:
    """The rules that a monitor finds broken in a run, and the run's `outcome`."""
    checker = RuleChecker(features=FEATURES.union(features))
    rules = {rule.id for step in cluster.steps for rule, _ in checker.verdicts(step)}
    return rules, *outcome(ExtendedReplay(cluster.steps, frozenset(cluster.servers)))


def test_a_sole_voter_must_wait_for_its_vote() -> None:
    """It sends an entry to a learner, loses its term, and appends another entry in that term."""
    cluster = ObservedCluster(Members(frozenset({1}), learners=frozenset({2})), asynchronous=(1,))
    for command in "ab":
        cluster.happen(1, Restart())
        cluster.happen(1, ElectionTimeout())
        cluster.happen(1, ClientRequest(command))
        hasty = cluster.steps.pop()
        outputs = tuple(each for each in hasty.outputs if isinstance(each, Send))
        requests = tuple(replace(each.message, leader_commit=0) for each in outputs)
        cluster.servers[1] = hasty.before
        state = replace(hasty.after.state, commit_index=0, last_applied=0)
        cluster.record(
            1, hasty.event, state, tuple(map(Send, requests)), hasty.after.disk, requests
        )
        if command == "a":
            cluster.deliver(1, 2)
    rules, refused, broken = judged(cluster)
    assert rules == {"VOTE-REQUEST-DURABLE"}
    assert refused == {"VOTE-REQUEST-DURABLE", "sole-voter-waits"}
    assert "LogMatching" in broken


@pytest.mark.expensive
def test_a_server_that_restarts_as_leader_must_keep_its_members() -> None:
    """On apply, S1 promotes two learners, forgets that with its commit index, and commits alone."""
    one = frozenset({1})
    cluster = ObservedCluster(Members(one, learners=ALL.voters - one), (), on_apply=True)
    cluster.happen(1, ElectionTimeout())
    cluster.lead(1, ChangeRequest(replace(ALL, outgoing=one)), 2, 3)
    cluster.lead(1, ChangeRequest(ALL), 2, 3)
    cluster.lead(1, HeartbeatTimeout(), 2, 3)
    cluster.record(
        1,
        Restart(),
        replace(cluster.servers[1].state, commit_index=0, last_applied=0),
        (),
        None,
        (),
    )
    cluster.happen(1, ClientRequest("a"))
    cluster.lead(2, ElectionTimeout(), 3)
    rules, refused, broken = judged(cluster, "members_on_apply")
    assert (rules, refused) == ({"MEMBERS-KNOWN-COMMITTED"}, {"may-count"})
    assert "LeaderCompleteness" in broken


@pytest.mark.expensive
def test_a_server_that_loses_its_term_must_forget_its_commits() -> None:
    """Figure 8, with a learner. It applies the entry of term 1 once that is committed in term 3,
    and loses that term. The leader of term 2 then replaces the entry, and it applies that, too."""
    cluster = ObservedCluster(replace(ALL, learners=frozenset({4})), asynchronous=(4,))
    cluster.lead(1, ElectionTimeout(), 2)
    cluster.lead(1, ClientRequest("a"), 4)
    cluster.lead(2, ElectionTimeout(), 3)
    cluster.happen(2, ClientRequest("b"))
    late = [each for each in cluster.in_transit if (each.source, each.destination) == (2, 4)][-1]
    cluster.lead(1, HeartbeatTimeout(), 3)
    cluster.lead(1, ElectionTimeout(), 3)
    cluster.lead(1, ClientRequest("c"), 3)
    cluster.exchange(1, 3)
    cluster.happen(1, HeartbeatTimeout())
    cluster.deliver(1, 4)
    cluster.happen(4, Restart())
    cluster.happen(4, Receive(late))
    learner = cluster.servers[4]
    again = (Apply(1, learner.state.log.entry_at(1)),)
    cluster.record(4, HeartbeatTimeout(), learner.state, again, learner.disk, ())
    rules, refused, broken = judged(cluster)
    assert not rules
    assert refused == {"APPLY-COMMITTED"}  # in the proof, the crash has made it forget
    assert "StateMachineSafety" in broken


@pytest.mark.expensive
def test_an_unwritten_entry_must_not_be_discarded_before_its_acknowledgement_leaves() -> None:
    """S2 compacts the first of two unwritten entries, acknowledges both, and loses them."""
    cluster = ObservedCluster(ALL, asynchronous=(2,))
    cluster.lead(1, ElectionTimeout(), 2)
    cluster.lead(1, ClientRequest("a"), 3)
    cluster.happen(1, ClientRequest("b"))
    cluster.deliver(1, 2)
    cluster.happen(2, Compact(1))
    follower = cluster.servers[2]
    waiting = follower.disk.writes[0].messages
    cluster.record(2, HeartbeatTimeout(), follower.state, (), follower.disk, waiting)
    cluster.deliver(2, 1)
    cluster.happen(2, Restart())
    cluster.lead(3, ElectionTimeout(), 2)
    assert isinstance(cluster.servers[3].state.role, Leader)
    rules, refused, broken = judged(cluster)
    assert rules == refused == {"ACK-DURABLE"}
    assert "LeaderCompleteness" in broken
