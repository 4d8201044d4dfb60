"""Violations are grouped by presumed bug, whatever the evidence is."""

import networkx as nx
from hypothesis import given
from hypothesis import strategies as st

from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup, grouped, sharing_blame


def alone(*blames):
    return [ViolationGroup(findings=(at,), blamed_on=tuple(it)) for at, it in enumerate(blames)]


@given(st.lists(st.sets(st.sampled_from("abcdefgh"), min_size=1, max_size=2), max_size=8))
def test_groups_that_share_a_blame_are_the_connected_components(blames):
    graph = nx.Graph((at, name) for at, names in enumerate(blames) for name in names)
    groups = grouped(alone(*blames), sharing_blame)
    found = [{*group.findings, *group.blamed_on} for group in groups]
    assert found == [*nx.connected_components(graph)]
    assert all(group.worst == min(group.findings) for group in groups)


def test_weak_evidence_merges_no_two_groups():
    groups = grouped(alone("a", "b", "ab"), lambda new, old: sharing_blame(new, old)[:1])
    assert [group.findings for group in groups] == [(0, 2), (1,)]


def test_a_merged_group_has_the_consequences_of_both():
    rule = ViolationGroup(findings=(0,), consequence=Consequence(rules=("VOTE-ONCE",), violated=()))
    harm = ViolationGroup(
        findings=(1,), consequence=Consequence(rules=(), violated=("ElectionSafety",))
    )
    both = rule.merged(harm).consequence
    assert (both.rules, both.violated) == (("VOTE-ONCE",), ("ElectionSafety",))
