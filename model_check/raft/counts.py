"""Limits how often each kind of event may happen in one run of an exhaustive search of Raft.

For example, ``--max-restarts 1`` sets `Bounds.max_restarts`, and the search then offers no second
restart. `count_limits` turns each such field of a `Bounds` into a `Limit`, which the model checker
counts along every run. A field that is None sets no limit.
"""

from collections.abc import Hashable
from functools import partial

from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    ReadRequest,
    RequestTimeout,
    Restart,
)
from spec.property_forms import AtMost, Limit

_LIMITED: dict[str, type | tuple[type, ...]] = {
    "max_election_timeouts": ElectionTimeout,
    "max_heartbeats": (HeartbeatTimeout, RequestTimeout),
    "max_client_requests": ClientRequest,
    "max_restarts": Restart,
    "max_compactions": Compact,
    "max_reads": ReadRequest,
    "max_changes": ChangeRequest,
}


def _is_of(kind: type | tuple[type, ...], event: Hashable) -> bool:
    return isinstance(event, kind)


def count_limits(bounds: object) -> tuple[Limit[Hashable], ...]:
    """The limits that a `Bounds` sets by these fields."""
    return tuple(
        AtMost(name, most, partial(_is_of, kind))
        for name, kind in _LIMITED.items()
        if (most := getattr(bounds, name)) is not None
    )
