"""The safety properties of Raft: the five of Figure 3, six auxiliary ones, and those of features.

Each property is one class, whose docstring states it, in the words of the paper where it has them.
A property judges the states, events and outputs of the servers of a cluster, never the code that
produced them. `spec.property_forms` explains the forms of properties.

- `figure_3` has the paper's five, and `figure_3_fast` forms of three of them for long logs.
- `auxiliary` has what these five need or leave out. `term_order`: the terms in a log never
  decrease. `snapshots`: they cover only committed entries. `reads`: they are linearizable.
  `answers/`: clients are told the truth about their writes.
- Two need only what clients see: `key_value/` judges the values of a store, and `accounting` that
  each acknowledged write takes effect once.
- `progress` demands a reaction in a step.
- For speed, `changes` skips the properties that a step cannot affect, and `sorted_sets` holds their
  history.

To add a property:

1. Write its class in one of these modules, and add it to `_EXPLORED`, with the features it needs.
2. Prove it in ``spec/proof/obligations.py``, or exempt it in ``tests/proof/test_proof.py``.
3. If traces can show it, add it to ``model_check/trace/cluster_properties.py``.
"""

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
from spec.properties.snapshots import SnapshotsAreCommitted
from spec.properties.term_order import LogTermOrder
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

_EXPLORED: dict[Property, tuple[str, ...]] = {
    ElectionSafety(): (),
    LeaderAppendOnly(): (),
    LogMatching(): (),
    LeaderCompleteness(): (),
    StateMachineSafety(): (),
    MonotonicTerm(): (),
    VoteOncePerTerm(): (),
    CommitStability(): (),
    StateMachineOrder(): (),
    ClientRedirection(): (),
    SnapshotsAreCommitted(): ("snapshots",),
    LogTermOrder(): (),
    LinearizableReads(): ("read_index", "lease_reads"),
}
"""The properties that an exploration can check, each with the features to which it belongs."""

RUN_PROPERTIES: tuple[Property, ...] = (ClientAnswers(),)
"""The properties that only single runs check: their memory would make a state space infinite."""

ALL_PROPERTIES = (*_EXPLORED, *RUN_PROPERTIES)


def properties_of(features: Container[str]) -> tuple[Property, ...]:
    """The properties of a Raft with these features (`raft_ref.features`), in their order."""
    return tuple(
        item
        for item, names in _EXPLORED.items()
        if not names or any(each in features for each in names)
    )


PROPERTIES = properties_of(())
"""The properties of every Raft. Those of Figure 3 are first, in its order."""
PROPERTY_NAMES = tuple(item.name for item in ALL_PROPERTIES)
WITHOUT_REDIRECTS = tuple(
    item.name for item in ALL_PROPERTIES if not isinstance(item, ClientRedirection | ClientAnswers)
)
"""The properties that do not depend on how a non-leader answers a client."""
FIGURE_3 = PROPERTY_NAMES[:5]
"""The properties of Figure 3. The others are auxiliary: most are violated earlier in a run."""
