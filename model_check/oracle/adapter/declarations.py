"""The features, fields and events that an adapter must declare together."""

from __future__ import annotations

from raft_ref.features import MEMBERSHIP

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
