"""The features, fields and events that an adapter declares, and which of them go together."""

from __future__ import annotations

from typing import Literal, TypeAlias, get_args

from raft_ref.features import MEMBERSHIP

StateField: TypeAlias = Literal["current_term", "voted_for", "role", "log", "commit_index"]
"""The fields of a state that every adapter gives, except those it lists as unobservable."""
EventName: TypeAlias = Literal["election_timeout", "heartbeat_timeout", "propose", "restart"]
"""The events that every adapter can cause, except those it lists as unsupported."""
OptionalName: TypeAlias = Literal["applied", "redirect", "disk"]
"""Fields and events that an adapter provides only if it lists them in `InitOk.reports`.

``disk`` stands for that field of a state, and for the event ``persist``.

An extension of the protocol adds its names here, never to the two lists above: adapters that were
written before it do not list them, and keep working.
"""
FeatureName: TypeAlias = Literal[
    "noop",
    "pre_vote",
    "sticky",
    "check_quorum",
    "transfer",
    "snapshots",
    "read_index",
    "lease_reads",
    "single_server_changes",
    "joint_consensus",
    "auto_leave",
    "members_on_apply",
]
"""The features (`raft_ref.features`) that an adapter may declare, so that their rules bind it."""
FeatureReport: TypeAlias = Literal[
    "contact_lost",
    "quorum_check",
    "transfer",
    "transfer_timeout",
    "in_contact",
    "transferee",
    "compact",
    "read",
    "lease_expired",
    "change",
    "members",
]
"""As `OptionalName`: the events and fields of features. Nothing is missing without the feature.

``read`` stands for that event, for ``reads`` in a state, and for ``read_ready`` in a reply.
"""

BASIC_NAMES: frozenset[str] = frozenset({*get_args(StateField), *get_args(EventName)})


_FEATURES_OF = {
    "compact": ("snapshots",),
    "read": ("read_index", "lease_reads"),
    "lease_expired": ("lease_reads",),
    "auto_leave": ("joint_consensus",),
    **dict.fromkeys(("change", "members", "members_on_apply"), tuple(sorted(MEMBERSHIP))),
}
"""Without one of these features, no rule would check the event, field or variant."""
_NEEDS = {
    "lease_reads": (
        {"current_term", "role", "read", "lease_expired"},
        "leases are safe only if their timers can be fired in time",
    ),
    **dict.fromkeys(sorted(MEMBERSHIP), ({"log"}, "quorums are counted by the log's members")),
    "members_on_apply": (
        {"commit_index", "applied"},
        "quorums are counted by the last configuration that is committed and applied",
    ),
}
"""By feature: the fields and events without which a correct server would be accused, and why."""


def check_features(features: frozenset[str], provided: frozenset[str]) -> None:
    """Check the ``features`` of ``init_ok`` against the fields and events that are ``provided``.

    Raises:
        ValueError: if they do not fit together.
    """
    if {"read_index", "lease_reads"} <= features:
        raise ValueError("init_ok lists both read_index and lease_reads: choose one")
    for name, needed in _FEATURES_OF.items():
        if name in provided | features and features.isdisjoint(needed):
            raise ValueError(f"init_ok lists {name!r}: add {' or '.join(needed)} to features")
    for name, (needs, reason) in _NEEDS.items():
        if name in features and (missing := ", ".join(sorted(needs - provided))):
            raise ValueError(f"init_ok lists {name!r}, but does not provide {missing}: {reason}")
