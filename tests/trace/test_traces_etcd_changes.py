"""Traces by etcd with membership changes, as they were written and tampered with."""

import json

import pytest

from model_check.trace.etcd.reader import read
from model_check.trace.judge import judge_trace
from spec.monitor.profiles import ETCD
from tests.support.etcd_traces import written_by_etcd
from tests.support.recorded_runs import placed
from tests.support.trace_lines import Json, encoded


def events_of(name: str) -> list[Json]:
    return [json.loads(each)["event"] for each in written_by_etcd(f"interaction_confchange_{name}")]


def outcome(events: list[Json]) -> str:
    found = judge_trace(read(placed(encoded(events))), ETCD)
    return found.violation.name if found.violation else found.reason or found.verdict


@pytest.mark.parametrize(
    ("name", "line", "committed"),
    [
        pytest.param("v1_remove_leader", 99, 6, id="a removed leader counts itself"),
        pytest.param("v2_add_double_implicit", 28, 5, id="only the old half"),
    ],
)
def test_a_commit_needs_the_applied_voters(name: str, line: int, committed: int) -> None:
    events = events_of(name)[:line]
    assert outcome(events) == "conforms"
    events[-1]["state"]["commit"] = committed
    assert outcome(events) == "COMMIT-QUORUM"


def test_two_voters_change_only_through_a_joint_configuration() -> None:
    events = events_of("v2_replace_leader_stepdown")
    for each in events:
        each["conf"][1] = []
    assert outcome(events) == "MEMBERS-ADJACENT"


@pytest.mark.parametrize("line", [89, 97], ids=["leader", "follower"])
def test_a_server_applies_the_change_that_was_proposed(line: int) -> None:
    events = events_of("v1_remove_leader")
    events[line - 1]["prop"]["cc"]["newconf"] = ["1", "2"]
    for each in events[line:]:
        each["conf"][0] = ["1", "2"] if each["nid"] == events[line - 1]["nid"] else each["conf"][0]
    assert outcome(events) == "MEMBERS-APPLIED"


def test_a_change_takes_effect_only_once_it_is_committed() -> None:
    events = events_of("v1_remove_leader")
    events[71]["conf"][0] = ["2", "3"]
    assert outcome(events) == "MEMBERS-APPLIED"


def test_a_second_change_waits_for_the_first() -> None:
    assert outcome(events_of("disable_validation")) == "MEMBERS-ONE"


def test_a_second_change_that_changes_no_voter_need_not_wait() -> None:
    events = events_of("v1_remove_leader")
    events[58] |= {"name": "ChangeConf", "prop": events[54]["prop"]}
    assert outcome(events) == "conforms"


def test_a_candidate_has_applied_the_committed_changes() -> None:
    events = events_of("v1_remove_leader")[:112]
    stands: Json = {"name": "BecomeCandidate", "role": "StateCandidate"}
    stands["state"] = {"term": 2, "vote": "3", "commit": 5}
    assert outcome([*events, events[-1] | stands]) == "CAMPAIGN-APPLIED"


def test_a_proposal_may_be_dropped() -> None:
    events = events_of("v1_remove_leader")
    assert outcome([*events[:55], *events[54:]]) == "conforms"


def test_a_change_among_other_entries_is_inconclusive() -> None:
    *events, change, acknowledgement = events_of("v1_remove_leader")[:56]
    batch = [change, change | {"name": "Replicate"}, acknowledgement | {"log": 5}]
    assert outcome([*events, *batch]).endswith("proposed with other entries")
