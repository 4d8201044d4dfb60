"""The verdicts on fixed arbitrary steps, with their words. A stored trace must keep its verdict."""

from __future__ import annotations

from collections import defaultdict
from functools import cache

import pytest

from raft_ref import Members
from spec.milestones import milestones_of
from spec.monitor.checker import RuleChecker, atomic_steps
from spec.monitor.conditions import QUANTITIES
from spec.monitor.profiles import PROFILES
from spec.observation.evidence import NO_EVIDENCE
from spec.observation.extensions.disk import disk_of
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.properties import ALL_PROPERTIES
from spec.property_forms import HistoryProperty, PairProperty, StepProperty
from tests.known_answers.answers import digest
from tests.support.arbitrary_steps import Arbitrary
from tests.support.random_steps import random_run, random_steps

ELECTIONS = frozenset({"pre_vote", "sticky", "check_quorum", "transfer", "snapshots"})
FEATURES = {
    "on append": ELECTIONS | {"lease_reads", "single_server_changes", "joint_consensus"},
    "on apply": ELECTIONS | {"read_index", "joint_consensus", "auto_leave", "members_on_apply"},
}


@cache
def observed_runs(name):
    """Short runs from any state, so that evidence builds up; every third with a disk."""
    drawn, steps = Arbitrary(len(name)), []
    evidence = NO_EVIDENCE.recording(RuleChecker(features=FEATURES[name]).evidence)
    for number in range(170):
        state, known = drawn.state(), None
        for _ in range(5):
            step = drawn.step(state)
            state = step.after
            step = step if number % 3 else drawn.with_disks(step)
            everyone = Members.all_voting((1, 2, 3))
            known = known or MonitorState(1, everyone, step.before, evidence, disk_of(step.before))
            steps.append(observe(known, step.event, step.after, step.outputs, disk_of(step.after)))
            known = steps[-1].after
    return steps


@cache
def drawn_steps():
    return [*random_steps(0, 700), *random_run(0, range(1, 4), 300)]


def by_rule(checker, steps):
    verdicts = defaultdict(list)
    for number, step in enumerate(steps):
        for rule, verdict in checker.verdicts(step):
            verdicts[rule.id].append((number, str(verdict)))
    return [f"{rule}: {digest(each)}" for rule, each in sorted(verdicts.items())]


@pytest.mark.expensive
@pytest.mark.parametrize("name", FEATURES)
def test_the_rules_on_runs(name, known):
    known(*by_rule(RuleChecker(features=FEATURES[name]), observed_runs(name)))


@pytest.mark.expensive
def test_the_rules_on_steps_with_any_evidence(known):
    known(*by_rule(RuleChecker(features=frozenset({"snapshots", "read_index"})), drawn_steps()))


@pytest.mark.expensive
def test_the_rules_with_departures_and_hidden_fields(known):
    hidden = ("voted_for", "log", "role", "commit_index", "current_term", "applied")
    checkers = {
        **{name: RuleChecker(PROFILES[name]) for name in ("etcd", "harmless", "even-quorum")},
        **{name: RuleChecker(PROFILES["etcd"], frozenset({name})) for name in hidden},
    }
    steps = drawn_steps()[:100]
    known(*(f"{name}: {digest(by_rule(each, steps))}" for name, each in checkers.items()))


def test_the_parts_of_steps(known):
    parts = (each for step in observed_runs("on apply") for each in atomic_steps(step))
    known(digest((type(it.event), it.after.state.commit_index, len(it.outputs)) for it in parts))


def test_the_quantities_of_departures(known):
    steps = (*drawn_steps()[:400], *observed_runs("on append")[:400])
    known(
        *(
            f"{name}: {digest([*quantity.values(step)] for step in steps)}"
            for name, quantity in QUANTITIES.items()
            if name.startswith(("commit.", "sent.", "request.", "nonvoter.", "evidence."))
        )
    )


@pytest.mark.parametrize("name", FEATURES)
def test_the_evidence(name, known):
    kept = [step.after.evidence for step in observed_runs(name)]
    reads, leases = [it.reads for it in kept], [it.lease for it in kept]
    parts = {
        **dict.fromkeys(("votes_granted", "match_index", "leaders", "pre_votes"), kept),
        **dict.fromkeys(("confirmed_index", "leader_commit", "effective_index"), kept),
        **dict.fromkeys(("last_applied", "highest_applied", "applied_unseen"), kept),
        **dict.fromkeys(("snapshot_at_start", "replaced_log", "in_contact", "silent_peers"), kept),
        **dict.fromkeys(("sent_timeout_now", "transfer_abandoned"), kept),
        **dict.fromkeys(("sent", "received", "confirmed", "revoked"), reads),
        **dict.fromkeys(("expired", "promised_term", "is_transferee"), leases),
    }
    known(
        *(f"{part}: {digest(it and getattr(it, part) for it in of)}" for part, of in parts.items())
    )


def explanations(item, steps):
    for number, step in enumerate(steps):
        match item:
            case StepProperty():
                yield item.violation(step)
            case PairProperty():
                yield item.violation(1, item.view(step.before), 2, item.view(step.after))
            case HistoryProperty():
                if number % 4 == 0:
                    memory = item.initial()
                if (fact := item.fact(step)) is not None:
                    memory = item.remember(memory, fact)
                    yield item.violation(memory)


@cache
def any_steps():
    drawn = Arbitrary(2)
    return [drawn.step() for _ in range(800)]


@pytest.mark.expensive
def test_the_properties(known):
    steps = any_steps()
    known(*(f"{each.name}: {digest(explanations(each, steps))}" for each in ALL_PROPERTIES))


@pytest.mark.expensive
def test_the_milestones(known):
    steps = any_steps()
    every = milestones_of(frozenset().union(*FEATURES.values()))
    known(*(f"{each.name}: {digest(map(each.reached_by, steps))}" for each in every))
