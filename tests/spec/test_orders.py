"""Comparisons of logs and of evidence, against their definitions."""

from dataclasses import replace
from itertools import product

import pytest

from raft_ref import Entry, Follower, IndexMap, Log, NodeState, PersistentState
from raft_ref.disk import AsyncDisk
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import after_crash, last_common_index
from spec.observation.extensions.elections import EarlierCandidacy
from spec.observation.extensions.reads import LeaseEvidence, ReadEvidence
from tests.support.observed_steps import LEADER

TERMS = [(), (1,), (2,), (1, 1), (1, 2), (2, 2), (1, 1, 1), (1, 1, 2), (1, 2, 2)]
LOGS = [
    (terms, Log(tuple(Entry(term, "a") for term in terms)).compacted(base))
    for terms in TERMS
    for base in range(len(terms) + 1)
]


def test_two_logs_are_the_same_as_far_as_their_whole_logs_or_their_snapshots_are():
    """Snapshots are of committed entries, so two of them never conflict."""
    for (terms, log), (others, other) in product(LOGS, repeat=2):
        common = max(n for n in range(4) if n <= len(terms) and terms[:n] == others[:n])
        low, high = sorted((log.snapshot_index, other.snapshot_index))
        equal = [
            n + 1 for n, pair in enumerate(zip(terms, others, strict=False)) if len({*pair}) < 2
        ]
        if common >= low and common == len(equal):  # the second is Log Matching
            assert last_common_index(log, other) == (common if common >= high else low)


def test_a_crash_keeps_what_is_committed_as_far_as_the_disk_has_it():
    for (terms, log), written in product(LOGS, range(4)):
        if log.snapshot_index <= written <= len(terms):
            state = NodeState(PersistentState(2, 1, log), LEADER, len(terms), min(1, len(terms)))
            durable = PersistentState(2, 1, log.truncate_from(written + 1))
            lost = NodeState(durable, Follower(), written, min(1, written))
            assert after_crash(state, AsyncDisk(durable)) == (
                lost if written < len(terms) else state
            )


BASE = Evidence(reads=ReadEvidence(), lease=LeaseEvidence())


@pytest.mark.parametrize(
    ("fields", "is_more"),
    [
        ({"votes_granted": frozenset({2})}, True),
        ({"match_index": IndexMap(((2, 1),))}, True),
        ({"confirmed_index": 1}, True),
        ({"highest_commit": 1}, True),
        ({"reported_commit": 1}, True),
        ({"deferred_commit": 1}, True),
        ({"informed_terms": frozenset({1})}, True),
        ({"unread_terms": frozenset({1})}, True),
        ({"earlier_candidacies": (EarlierCandidacy(1, (1, 1)),)}, False),
        ({"begun_reads": ()}, False),
        ({"earlier_leaders": frozenset({2})}, True),
        ({"termless_leaders": frozenset({2})}, True),
        ({"reads": ReadEvidence(received=1)}, True),
        ({"reads": ReadEvidence(received=1, sent=1)}, False),
        ({"reads": ReadEvidence(sent=1)}, False),
        ({"lease": LeaseEvidence(expired=1)}, False),
        ({"effective_index": 1}, False),
        ({"replaced_log": Log()}, False),
    ],
)
def test_evidence_includes_other_evidence_only_if_it_has_more_of_what_allows(fields, is_more):
    other = replace(BASE, **fields)
    assert (other.includes(other), other.includes(BASE), BASE.includes(other)) == (1, is_more, 0)
