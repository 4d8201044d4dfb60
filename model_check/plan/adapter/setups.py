"""Derives the setup of a search, or of a replay, from the setup that the user has given.

An `AdapterSetup` says how to start the *adapter*, the program through which ``raft-ref conform``
steps a user's Raft, and what to check. Each search of a check has its own cluster size and bounds
(`setup_for`). A violating run is repeated on servers that start exactly as its own did
(`setup_like`).
"""

from collections.abc import Sequence
from dataclasses import replace

from model_check.raft.age import age_of
from model_check.raft.bounds import Bounds
from model_check.simulator.consequences.guides import ClusterShape, shape_of
from model_check.stepped.setup import AdapterSetup, with_features
from raft_ref import NodeState
from spec.properties import PROPERTY_NAMES


def setup_for(
    given: AdapterSetup, bounds: Bounds, ignored: frozenset[str] = frozenset()
) -> AdapterSetup:
    """Return the setup of a search within ``bounds``."""
    adapter = replace(given.adapter, servers=bounds.servers, voters=bounds.voters)
    space = replace(given.space, bounds=with_features(bounds, given.features), ignored=ignored)
    return replace(given, adapter=adapter, space=space, escalates=False, confirmed_walks=2)


def setup_like(
    given: AdapterSetup, initial: Sequence[NodeState], shape: ClusterShape | None = None
) -> AdapterSetup:
    """Return a setup with the term, index and settings of the ``initial`` states of a run, and
    with their servers unless a ``shape`` is given.

    It checks all properties, even client redirection, for which the searches check only a rule.
    """
    shape = shape or shape_of(initial)
    voters = shape.voters if shape.voters < shape.servers else None
    setup = setup_for(given, Bounds(servers=shape.servers, voters=voters))
    setup = setup.configured_like(initial).aged(age_of(initial))
    return replace(setup, space=replace(setup.space, properties=PROPERTY_NAMES))
