"""Routine steps are only a faster way to the verdict of the rules."""

import json
from dataclasses import fields
from itertools import groupby

import pytest

from model_check.trace import spilling
from model_check.trace.judge import judge_trace
from model_check.trace.monitor import TraceMonitor
from model_check.trace.native.reader import read
from model_check.trace.routine import cluster
from model_check.trace.routine.server import IMPLIED_RULES, ROUTINE_ASPECTS
from model_check.trace.steps import Place
from raft_ref.tracing import EVENTS, header
from spec.monitor.profiles import ETCD, PAPER, PROFILES
from spec.observation.evidence import Evidence
from spec.rules import ALL_RULES
from tests.support.recorded_runs import CALM, placed, random_trace
from tests.support.routine_steps import (
    FEATURE_SETS,
    compare_steps,
    compare_traces,
    outcome,
    trace_with,
)


def checked_by_rules(monkeypatch, lines, profile=PAPER):
    """The number of steps of a trace, which conforms, that are not routine."""
    checked, check = [], TraceMonitor.check
    monkeypatch.setattr(TraceMonitor, "check", lambda *each: checked.append(1) or check(*each))
    assert judge_trace(read(lines), profile).verdict == "conforms"
    return len(checked)


def test_every_rule_that_concerns_a_routine_step_is_implied():
    """For a new rule, add the condition that implies it to `RoutineServer`, then its id."""
    assert {rule.id for rule in ALL_RULES if rule.concerns & ROUTINE_ASPECTS} == IMPLIED_RULES


def test_all_evidence_is_accounted_for():
    """A new variable must be updated by `RoutineServer`, or `is_settled` must keep it as it is."""
    updated = "match_index confirmed_index leader_commit last_applied highest_applied leaders"
    on_demand = "highest_commit effective_index reads lease in_contact in_log_contact silent_peers"
    settled = "sent_timeout_now transfer_abandoned begun_reads reported_commit"
    unaffected = "votes_granted pre_votes applied_unseen snapshot_at_start replaced_log"
    of_others = "late_pre_votes earlier_leaders confirmed_earlier unknown_messages deferred_commit"
    names = f"{updated} {on_demand} {settled} {unaffected} {of_others} informed_terms"
    names += " termless_leaders"
    names += " contact_expired in_possible_contact candidacy unread_terms timer earlier_candidacies"
    assert {each.name for each in fields(Evidence)} == set(names.split())


def test_a_rule_that_is_not_implied_leaves_all_steps_to_the_rules(monkeypatch):
    monkeypatch.setattr(cluster, "IMPLIED_RULES", IMPLIED_RULES - {"APPLY-ORDER"})
    assert checked_by_rules(monkeypatch, placed(random_trace(3, 60, 1, CALM))) == 63


@pytest.mark.expensive
def test_nearly_all_steps_under_a_stable_leader_are_routine(monkeypatch):
    lines = random_trace(3, 300, 1, CALM)
    assert checked_by_rules(monkeypatch, placed(lines)) < 80


@pytest.mark.expensive
def test_so_they_are_with_a_file_for_each_server(monkeypatch):
    first, *rest = random_trace(3, 300, 1, CALM)

    def server(line):
        return json.loads(line)["server"]

    lines = [
        (Place(number, f"{name}.ndjson"), line)
        for name, own in groupby(sorted(rest, key=server), server)
        for number, line in enumerate([first, *own], start=1)
    ]
    assert checked_by_rules(monkeypatch, lines) < 80


@pytest.mark.expensive
@pytest.mark.parametrize("name", FEATURE_SETS)
def test_a_step_that_is_routine_obeys_the_rules_and_leads_to_their_belief(name):
    routine, others = compare_steps(trace_with(FEATURE_SETS[name], 60, seed=1), seed=1)
    assert routine > 10
    assert others > 100


@pytest.mark.expensive
@pytest.mark.parametrize("name", FEATURE_SETS)
def test_the_monitor_knows_the_same_with_routine_steps_and_without(monkeypatch, name):
    for setting, value in (("ITEMS_IN_MEMORY", 4), ("PAGE", 3), ("BLOCK", 2)):
        monkeypatch.setattr(spilling, setting, value)
    lines = trace_with(FEATURE_SETS[name], 90, seed=2)
    found = outcome(lines)
    assert found == outcome(lines, by_rules_alone=True)
    assert found[1].matched == 93


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["reads", "leases"])
def test_reads_under_a_stable_leader_are_routine(monkeypatch, name):
    lines = trace_with(FEATURE_SETS[name], 300, seed=1, weather=CALM)
    assert sum(b"read_ready" in each for each in lines) > 5
    assert checked_by_rules(monkeypatch, placed(lines)) < 100


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["reads", "leases"])
def test_a_routine_answer_obeys_the_rules_on_reads(name):
    routine, _ = compare_steps(trace_with(FEATURE_SETS[name], 70, seed=4, weather=CALM), seed=1)
    assert routine > 100


@pytest.mark.parametrize("is_chronological", [True, False])
def test_a_routine_answer_is_compared_with_the_commits_before_the_read(is_chronological):
    """S2 answers by its lease, which has not expired, after S3 has committed more."""
    features = {"features": ["lease_reads"], "chronological": is_chronological}
    first = header([1, 2, 3], [*EVENTS, "read", "lease_expired"]) | features
    *old, last = leader(2, 1, "a", "b")
    last["message"]["fields"]["round"] = 1
    state = last["state"] | {"log": {"from": 3, "entries": []}}
    read = {"event": "read", "server": 2, "read": 7, "state": state}
    answer = {"event": "read_ready", "server": 2, "read": 7, "index": 2}
    applied = [{"event": "apply", "server": 2, "index": each} for each in (1, 2)]
    log = {"from": 1, "entries": [{"term": 1, "command": each} for each in "abc"]}
    later = state | {"current_term": 2, "role": "follower", "commit_index": 3, "log": log}
    start = {"event": "start", "server": 3, "state": later}
    lines = [json.dumps(it).encode() for it in (first, *old, last, *applied, start, read, answer)]
    found = outcome(lines)[1]
    assert found == outcome(lines, by_rules_alone=True)[1]
    assert (found.violation and found.violation.name) == (
        "LinearizableReads" if is_chronological else None
    )


def test_also_under_a_profile():
    lines = trace_with((), 90, seed=3)
    assert outcome(lines, ETCD) == outcome(lines, ETCD, by_rules_alone=True)


@pytest.mark.expensive
def test_a_trace_with_a_fault_gets_the_same_verdict_both_ways():
    verdicts = compare_traces(random_trace(3, 45, 1, CALM), seed=1, count=12)
    assert len({each.name for each in verdicts if each and each != "malformed"}) >= 2


def follower(server, *requests, term=1):
    """The lines of a server that takes these requests of S1, which has no lines."""
    state = {"current_term": term, "voted_for": None, "role": "follower"}
    yield {"event": "start", "server": server}
    for index, (command, commit) in enumerate(requests):
        entries = [{"term": term, "command": command}]
        fields = {"term": term, "prev_log_index": index, "prev_log_term": index and term}
        fields |= {"entries": entries, "leader_commit": commit}
        yield {
            "event": "receive",
            "server": server,
            "message": {"from": 1, "to": server, "kind": "AppendEntries", "fields": fields},
            "state": state
            | {"commit_index": commit, "log": {"from": index + 1, "entries": entries}},
        }


@pytest.mark.parametrize(
    ("last", "name"),
    [(("c", 1), None), (("x", 1), "LogMatching"), (("x", 3), "StateMachineSafety")],
)
def test_servers_that_obey_the_rules_may_still_contradict_each_other(last, name):
    first = header([1, 2, 3])
    second = follower(2, ("a", 0), ("b", 1), ("c", 3))
    third = follower(3, ("a", 0), ("b", 1), last)
    lines = [json.dumps(each).encode() for each in (first, *second, *third)]
    found = outcome(lines)
    assert found[1] == outcome(lines, by_rules_alone=True)[1]
    assert (found[1].violation and found[1].violation.name) == name


def leader(server, term, *commands):
    """The lines of a leader whose entries S1, which has no lines, acknowledges one by one."""
    state = {"current_term": term, "voted_for": server, "role": "leader", "commit_index": 0}
    yield {"event": "start", "server": server, "state": state | {"log": {"from": 1, "entries": []}}}
    for index, command in enumerate(commands, start=1):
        log = {"from": index, "entries": [{"term": term, "command": command}]}
        fields = {"term": term, "success": True, "match_index": index}
        message = {"from": 1, "to": server, "kind": "AppendEntriesReply", "fields": fields}
        yield {"event": "heartbeat_timeout", "server": server, "state": state | {"log": log}}
        yield {
            "event": "receive",
            "server": server,
            "message": message,
            "state": state | {"commit_index": index * (index > 1), "log": log},
        }
        state["commit_index"] = index * (index > 1)


@pytest.mark.parametrize("roles", ["ff", "lf"])
def test_a_routine_commit_is_compared_with_those_of_other_terms(roles):
    def lines_of(role, server, term):
        if role == "l":
            return leader(server, term, "a", "b")
        return follower(server, ("a", 0), ("b", 2), term=term)

    first = header([1, 2, 3])
    both = (*lines_of(roles[1], 3, 2), *lines_of(roles[0], 2, 1))
    lines = [json.dumps(each).encode() for each in (first, *both)]
    found = outcome(lines)[1]
    assert found == outcome(lines, by_rules_alone=True)[1]
    assert found.violation.name == "StateMachineSafety"


@pytest.mark.expensive
@pytest.mark.parametrize(("name", "is_routine"), [("hashicorp", True), ("ra", False)])
def test_only_a_promise_about_replication_ends_routine_steps(name, is_routine, monkeypatch):
    lines = placed(random_trace(3, 60, 1, CALM))
    assert (checked_by_rules(monkeypatch, lines, PROFILES[name]) < 63) == is_routine


def test_the_evidence_that_only_a_deviation_reads_is_kept_up_to_date():
    lines = [
        json.dumps(it).encode()
        for it in (header([1, 2, 3]), *follower(2, ("a", 0), ("b", 1), ("c", 2)))
    ]
    profile = PROFILES["openraft-commits"]
    assert outcome(lines, profile) == outcome(lines, profile, by_rules_alone=True)
