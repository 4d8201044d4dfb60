"""The conditions that steps meet, and the monitor that compares them with a baseline and a base."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.conditions import RunConditions, of_step
from model_check.findings.monitor import BaselineMonitor, protects
from model_check.findings.signature import Signature
from raft_ref import Compact, HeartbeatTimeout, ReadRequest, Receive, Restart, Send, TransferRequest
from raft_ref.disk import AsyncDisk
from spec.observation.extensions.disk import with_disk
from spec.property_forms import Step
from spec.rules import RULES_BY_ID
from tests.support.given_runs import configuration, unwritten
from tests.support.observed_steps import (
    LEADER,
    LED,
    A,
    B,
    C,
    append,
    compacted,
    server,
    snapshot,
    vote,
)

TICK, HOLDER, PAIR = HeartbeatTimeout(), server(log=(A,)), configuration(1, 2)
JOINT = replace(PAIR, members=replace(PAIR.members, outgoing=frozenset({3})))


def step(event=TICK, before=HOLDER, after=None, *messages):
    return Step(1, before, event, after or before, (*map(Send, messages),))


def leading(entry):
    return server(role=LEADER, log=(entry,))


FIRST, ARRIVAL = step(TICK, server(0)), step(Receive(vote()))


@pytest.mark.parametrize(
    ("steps", "met"),
    [
        ([step(Restart(), with_disk(HOLDER, AsyncDisk(HOLDER.persistent)))], ["restart"]),
        ([step(Restart(), unwritten(HOLDER, server()), server())], ["lost write", "restart"]),
        ([step(Compact(1))], []),
        ([step(Compact(1), HOLDER, replace(HOLDER, commit_index=1))], ["snapshot"]),
        ([step(TICK, HOLDER, compacted(HOLDER, 1))], ["snapshot"]),
        ([step(TICK, LED, LED, snapshot(1, 1))], ["snapshot"]),
        ([step(TransferRequest(2))], ["transfer"]),
        ([step(ReadRequest(1), LED)], ["read"]),
        ([step(ReadRequest(1))], ["follower read", "read"]),
        ([step(Receive(append()), HOLDER, server(log=(C,)))], ["truncation"]),
        ([step(Receive(append()), HOLDER, server(log=(A, B)))], []),
        ([step(TICK, server(), leading(PAIR))], ["membership change"]),
        ([step(TICK, server(), server(log=(PAIR,)))], []),
        ([step(TICK, leading(JOINT))], ["joint configuration"]),
        ([step(TICK, leading(configuration(1, learners=[2])))], ["learner", "single voter"]),
        ([step(TICK, leading(configuration(2, 3)))], ["leader without a vote"]),
        ([ARRIVAL] * 2, ["duplicate RequestVoteReply"]),
        ([step(TICK, LED, LED, vote(), vote()), *[ARRIVAL] * 2], []),
    ],
)
def test_the_conditions_of_a_run(steps, met):
    conditions = RunConditions().after([FIRST, *steps[:-1]]).after(steps[-1:])
    assert (sorted(conditions.met), conditions.steps) == (met, len(steps) + 1)


def test_only_its_first_state_makes_a_cluster_old():
    old = step(TICK, server(2**32))
    assert [RunConditions().after(it).met for it in ([old], [FIRST, old])] == [
        {"old cluster"},
        set(),
    ]


def test_the_parity_is_that_of_the_voters():
    cases = (LED, 3), (LED, 4), (leading(PAIR), 3)
    found = [dict(of_step(step(TICK, state), servers))["voters"] for state, servers in cases]
    assert found == ["odd", "even", "even"]


@pytest.mark.parametrize(
    ("rule", "names"),
    [
        ("VOTE-ONCE", ["ElectionSafety", "LinearizableReads"]),
        ("READ-CONFIRMED", ["LinearizableReads"]),
        ("PREVOTE-QUORUM", []),
    ],
)
def test_a_rule_explains_only_the_properties_that_it_protects(rule, names):
    every = "ElectionSafety", "LinearizableReads", "ClientAnswers"
    assert [name for name in every if protects(RULES_BY_ID[rule], name)] == names


KNOWN, OLD, NEW = map(Signature, ("VOTE-ONCE", "VOTE-SELF", "TERM-ADOPT"))
HOW = Fake(key="", conjunct="")


def base_with(*names, has_old=False):
    def shows(signature, _):
        return signature.violates in names

    return Fake(shows=shows, shows_consequence=shows, has_old=has_old, copy=lambda: "copy")


@pytest.mark.parametrize(
    ("found", "is_accepted"),
    [([KNOWN], True), ([OLD], True), ([KNOWN, NEW], False), ([OLD, NEW], False)],
)
def test_one_new_violation_is_enough(found, is_accepted):
    monitor = BaselineMonitor((KNOWN,), 3, base_with(OLD.violates))
    assert (monitor.accepts(*found), monitor.has_accepted) == (is_accepted, KNOWN in found)


def test_a_base_accepts_without_a_baseline():
    monitor = BaselineMonitor((), 3, base_with("VOTE-SELF", "LogMatching", has_old=True))
    assert monitor.accepts_breach(RULES_BY_ID["VOTE-SELF"], HOW)
    assert [*map(monitor.accepts_property, ("LogMatching", "ElectionSafety"))] == [True, False]
    assert (monitor.has_accepted, monitor.copy().base) == (True, "copy")


def test_harm_is_known_while_all_its_causes_are():
    monitor, answers = BaselineMonitor((KNOWN,), 3), []
    for rule in ("PREVOTE-QUORUM", "VOTE-ONCE", "TERM-ADOPT"):
        monitor.add(step(Restart(), server(0)))
        monitor.of_breach(RULES_BY_ID[rule], HOW)
        answers.append(monitor.accepts_property("ElectionSafety"))
    assert answers == [False, True, False]
    assert monitor.of_last_step("VOTE-ONCE").needs == {"restart", "after PREVOTE-QUORUM"}


def test_a_known_broken_promise_corrupts_no_state():
    monitor = BaselineMonitor((Signature("MinorPromise", "a"),), 3)
    answers = [monitor.accepts_promise(Fake(violates="MinorPromise", name=it)) for it in "ab"]
    assert (answers, monitor.seen, monitor.has_accepted) == ([True, False], {0}, False)


@pytest.mark.parametrize(("entries", "most"), [(256, 1024), (257, 64)])
def test_fewer_steps_are_kept_if_logs_are_long(entries, most):
    monitor, long, kept = BaselineMonitor((), 3), step(TICK, server(log=(A,) * entries)), []
    for _ in range(most + 1):
        monitor.add(long)
        kept.append(len(monitor._steps))
    assert kept[-2:] == [most, 0]
