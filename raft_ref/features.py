"""The features of a Raft beyond Figure 2, by name.

A feature is an extension that a field of `Config` turns on, and has the name of that field. Traces
and test vectors name the features that they use (``spec/formats``), so that readers which do not
know one can tell.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Final

from raft_ref.config import Config
from raft_ref.schema import fields_of

FEATURES: Final = {each.json_name: each for each in fields_of(Config) if each.is_extension}
"""By name: the field of `Config` that turns the feature on."""

MEMBERSHIP: Final = frozenset({"single_server_changes", "joint_consensus"})
"""The features with which the members can change."""


def features_of(config: Config) -> list[str]:
    """The names of the features that ``config`` turns on."""
    return [name for name, each in FEATURES.items() if getattr(config, each.name) != each.default]


_EVENTS_OF: Final = {
    "sticky": ("contact_lost",),
    "check_quorum": ("quorum_check",),
    "transfer": ("transfer", "transfer_timeout"),
    "read_index": ("read",),
    "lease_reads": ("read", "lease_expired", "contact_lost"),
}


def events_of(features: Container[str]) -> list[str]:
    """The events on which the rules of ``features`` depend, as adapters and traces name them."""
    named = (event for name, events in _EVENTS_OF.items() if name in features for event in events)
    return list(dict.fromkeys(named))
