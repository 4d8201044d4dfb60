"""The safety properties of Raft: the five of Figure 3, five auxiliary ones, and those of features.

Each property is one class, whose docstring states it, in the words of the paper where it has them.
A property judges the states, events and outputs of the servers of a cluster, never the code that
produced them. `spec.property_forms` explains the forms of properties.

To add a property:

1. Add a class to `PROPERTIES`, with the milestones that a violation needs.
2. Prove it in ``spec/proof/obligations.py``, or exempt it in ``tests/spec/test_proof.py``.
3. If traces can show it, add it to ``model_check/oracle/traces/cluster_properties.py``.
"""

from __future__ import annotations

from collections.abc import Container

from spec.properties.answers.client_answers import ClientAnswers
from spec.properties.auxiliary import (
    ClientRedirection,
    CommitStability,
    MonotonicTerm,
    StateMachineOrder,
    VoteOncePerTerm,
)
from spec.properties.figure_3 import ElectionSafety, LeaderAppendOnly, RaftStep
from spec.properties.figure_3_fast import LeaderCompleteness, LogMatching, StateMachineSafety
from spec.properties.reads import LinearizableReads
from spec.properties.snapshots import LogTermOrder, SnapshotsAreCommitted
from spec.property_forms import Property

__all__ = [
    "ALL_PROPERTIES",
    "FIGURE_3",
    "PROPERTIES",
    "PROPERTY_NAMES",
    "RUN_PROPERTIES",
    "WITHOUT_REDIRECTS",
    "ClientAnswers",
    "ClientRedirection",
    "CommitStability",
    "ElectionSafety",
    "LeaderAppendOnly",
    "LeaderCompleteness",
    "LinearizableReads",
    "LogMatching",
    "LogTermOrder",
    "MonotonicTerm",
    "RaftStep",
    "SnapshotsAreCommitted",
    "StateMachineOrder",
    "StateMachineSafety",
    "VoteOncePerTerm",
    "properties_of",
]

PROPERTIES: tuple[Property, ...] = (
    ElectionSafety(),
    LeaderAppendOnly(),
    LogMatching(),
    LeaderCompleteness(),
    StateMachineSafety(),
    MonotonicTerm(),
    VoteOncePerTerm(),
    CommitStability(),
    StateMachineOrder(),
    ClientRedirection(),
)
"""The properties of every Raft. Those of Figure 3 are first, in its order."""

_OF_FEATURES: dict[Property, tuple[str, ...]] = {
    SnapshotsAreCommitted(): ("snapshots",),
    LogTermOrder(): ("snapshots",),
    LinearizableReads(): ("read_index", "lease_reads"),
}

RUN_PROPERTIES: tuple[Property, ...] = (ClientAnswers(),)
"""The properties that only single runs check: their memory would make a state space infinite."""

ALL_PROPERTIES = (*PROPERTIES, *_OF_FEATURES, *RUN_PROPERTIES)


def properties_of(features: Container[str]) -> tuple[Property, ...]:
    """The properties of a Raft with these features (`raft_ref.features`), in their order."""
    added = (
        item for item, names in _OF_FEATURES.items() if any(each in features for each in names)
    )
    return (*PROPERTIES, *added)


PROPERTY_NAMES = tuple(item.name for item in ALL_PROPERTIES)
WITHOUT_REDIRECTS = tuple(
    item.name for item in ALL_PROPERTIES if not isinstance(item, ClientRedirection | ClientAnswers)
)
"""The properties that do not depend on how a non-leader answers a client."""
FIGURE_3 = PROPERTY_NAMES[:5]
"""The properties of Figure 3. The others are auxiliary: most are violated earlier in a run."""
