"""Collects the mutants, the planted bugs and harmless changes of the core, from this package's
modules.

``--mutant ID`` looks one up here. So do the checks that measure which bugs a search finds.
"""

from collections.abc import Iterable, Mapping
from types import MappingProxyType

from model_check.raft.mutants import (
    acknowledgements,
    apply,
    changes,
    commit,
    commit_by_vote,
    compaction,
    controls,
    disk,
    election,
    extensions,
    follower_reads,
    habits,
    leaders,
    leases,
    libraries,
    liveness,
    log_controls,
    membership_liveness,
    pairs,
    persistence,
    quorums,
    reads,
    replication,
    shortcuts,
    snapshots,
    stale_members,
    voters,
)
from model_check.raft.mutants.mutant import Mutant
from spec.rule_forms import CoreFunction, Rule

MUTANTS: Mapping[str, Mutant] = MappingProxyType(
    {
        value.id: value
        for module in (
            voters,
            election,
            replication,
            acknowledgements,
            leaders,
            commit,
            apply,
            persistence,
            disk,
            extensions,
            controls,
            log_controls,
            commit_by_vote,
            compaction,
            snapshots,
            reads,
            follower_reads,
            leases,
            pairs,
            changes,
            quorums,
            stale_members,
            libraries,
            habits,
            shortcuts,
        )
        for value in vars(module).values()
        if isinstance(value, Mutant)
    }
)
"""The mutants by which checks of safety are measured, by id, in the order of their definitions."""

ALL_MUTANTS: Mapping[str, Mutant] = MappingProxyType(
    {
        **MUTANTS,
        **{
            each.id: each
            for module in (liveness, membership_liveness)
            for each in vars(module).values()
            if isinstance(each, Mutant)
        },
    }
)
"""Those, and the mutants of features that serve only liveness."""


def harmful_mutants(features: Iterable[str]) -> tuple[str, ...]:
    """The ids of the mutants with a bug that a Raft with these features can have."""
    on = frozenset(features)
    bugs = (each for each in MUTANTS.values() if each.kind == "bug")
    return tuple(each.id for each in bugs if each.needed_features <= on)


def breaking(rule: Rule) -> list[str]:
    """The ids of the mutants whose counterexamples break ``rule`` before any other rule."""
    return [each.id for each in ALL_MUTANTS.values() if each.breaks == rule.id]


def name_of(function: CoreFunction) -> str:
    """The full name of a function, such as ``raft_ref.election.adopt_term``."""
    return f"{function.__module__}.{function.__qualname__}"
