"""A monitor of the rules gives the verdicts of checking every rule in every step."""

from dataclasses import fields, replace

import pytest

from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from raft_ref import Members, NodeState, PersistentState, Restart, Send
from raft_ref.disk import AsyncDisk, Write
from spec.monitor.checker import RuleChecker, atomic_steps
from spec.monitor.profiles import PROFILES
from spec.monitor.run import RunMonitor
from spec.observation.evidence import (
    EXPIRING_EVIDENCE,
    READ_EVIDENCE,
    UNREAD_EVIDENCE,
    initial_evidence,
)
from spec.observation.extensions.disk import ReportedState
from spec.observation.held import held_after, merged_arrival
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rule_forms import Mismatch
from spec.rules import TIMER_RULES
from tests.support.arbitrary_steps import CONFIGURATIONS, Arbitrary
from tests.support.sizes import sized

ELECTIONS = "noop pre_vote sticky check_quorum transfer"
CHECKERS = {
    "figure 2": ("paper", "", ""),
    "elections": ("paper", ELECTIONS, ""),
    "reads": ("common", "snapshots read_index follower_reads", ""),
    "leases": ("paper", f"{ELECTIONS} lease_reads", ""),
    "joint consensus": ("paper-joint", "snapshots joint_consensus", ""),
    "etcd": ("etcd", f"{ELECTIONS} snapshots read_index joint_consensus members_on_apply", ""),
    "raft-rs": ("raft-rs", "pre_vote snapshots read_index", ""),
    "hashicorp": ("hashicorp", "pre_vote snapshots single_server_changes", ""),
    "openraft": ("openraft", "snapshots read_index joint_consensus", ""),
    "ra": ("ra", "pre_vote", ""),
    "hidden vote": ("paper", "", "voted_for"),
    "hidden log": ("paper", "snapshots", "log commit_index"),
}


def faulty_run(drawn, has_disk, length):
    """Steps of S1. Its disk may hold anything, and it may report any members and timer."""
    reports_timer = drawn.one(False, True)

    def reported(state, disk):
        values = {each.name: getattr(state, each.name) for each in fields(NodeState)}
        members = drawn.one(None, None, state.log.members_at(9), CONFIGURATIONS[0])
        return ReportedState(**values, disk=disk, members=members, reports_timer=reports_timer)

    state = reported(NodeState(), AsyncDisk(PersistentState()) if has_disk else None)
    for _ in range(length):
        step = drawn.step(state)
        after, disk = drawn.one(step.after, step.after, state), state.disk
        if disk and isinstance(step.event, Restart):
            after, disk = replace(after, persistent=disk.durable), AsyncDisk(disk.durable)
        elif disk:
            held = tuple(each.message for each in step.outputs if isinstance(each, Send))
            stored = drawn.one(disk.durable, after.persistent, drawn.later(after).persistent)
            writes = drawn.one((), (Write(after.persistent),), (Write(after.persistent, held),))
            disk = drawn.one(disk, AsyncDisk(stored, writes))
        is_same = after is state and disk is state.disk
        state = state if is_same else reported(after, disk)
        yield replace(step, after=state)


def unabridged(checker, steps):
    """The broken rules of each step, from all rules and all evidence that they may read."""
    first = steps[0].before
    wanted = checker.evidence | EXPIRING_EVIDENCE | READ_EVIDENCE | UNREAD_EVIDENCE
    evidence = initial_evidence(first).recording(wanted)
    server = MonitorState(1, Members.all_voting((1, 2, 3)), first, evidence, first.disk)
    held = frozenset()
    for step in steps:
        event, held = merged_arrival(held, step) or step.event, held_after(held, step)
        seen = observe(server, event, step.after, step.outputs, step.after.disk)
        parts, server = [*atomic_steps(seen)], seen.after
        verdicts = ((rule, checker.check(rule, parts)) for rule in checker.rules + TIMER_RULES)
        yield [(rule.id, found) for rule, found in verdicts if isinstance(found, Mismatch)]


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=6)))
@pytest.mark.parametrize("name", CHECKERS)
def test_skipping_and_caching_change_no_verdict(name, seed):
    profile, features, hidden = CHECKERS[name]
    checker = RuleChecker(
        PROFILES[profile], frozenset(hidden.split()), features=frozenset(features.split())
    )
    drawn, broken = Arbitrary(f"{name} {seed}"), set()
    for number in range(sized(12, full=200)):
        whole = [*faulty_run(drawn, has_disk=number % 2, length=7)]
        # Without the steps that keep the state, the same steps meet other evidence in the cache.
        for steps in (whole, [each for each in whole if each.after is not each.before] or whole):
            expected = [*unabridged(checker, steps)]
            for kind in (RunMonitor, MemoizedMonitor):
                monitor = kind((steps[0].before,) * 3, checker)
                found = [[(rule.id, how) for rule, how in monitor.observe(it)] for it in steps]
                assert found == expected, steps
            broken.update(rule for verdicts in expected for rule, _ in verdicts)
    assert len(broken) > 8
