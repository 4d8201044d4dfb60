"""The features, fields and events that an adapter declares, and which of them go together."""

from __future__ import annotations

from typing import Literal, TypeAlias, get_args

from raft_ref.event_kinds import (
    EVENT_KINDS,
    EnvironmentEvent,
)
from raft_ref.events import ExtensionEvent
from raft_ref.features import EXCLUSIVE, FEATURES, NEEDS, all_events_of, features_on, features_with

StateField: TypeAlias = Literal["current_term", "voted_for", "role", "log", "commit_index"]
"""The fields of a state that every adapter gives, except those it lists as unobservable."""
BASIC_EVENTS = tuple(name for name, kind in EVENT_KINDS.items() if kind.is_basic)
"""The events that every adapter can cause, except those it lists as unsupported."""
OptionalName: TypeAlias = Literal["applied", "redirect", "disk"]
"""Fields and events that an adapter provides only if it lists them in `InitOk.reports`.

``disk`` stands for that field of a state, and for the event ``persist``.

An extension of the protocol adds its names here, never to the two lists above: adapters that were
written before it do not list them, and keep working.
"""
FEATURE_REPORTS = (
    *(name for name, kind in EVENT_KINDS.items() if issubclass(kind.type, ExtensionEvent)),
    *("in_contact", "transferee", "members"),
)
"""As `OptionalName`: the events and fields of features. Nothing is missing without the feature.

``read`` stands for that event, for ``reads`` in a state, and for ``read_ready`` in a reply;
``apply_turn`` for that event, and for ``backlog`` in a state.
"""
SOLE_VOTER_WAITS = "sole_voter_waits"
"""In `InitOk.reports`, with ``disk``: a sole voter counts only what its disk has stored."""
DECLARED_AS = {"reads": "read", "backlog": "apply_turn"}
"""By field of a state: the name that declares it, if that is another one."""

BASIC_NAMES: frozenset[str] = frozenset({*get_args(StateField), *BASIC_EVENTS})

EVENT_TYPES: dict[str, type[EnvironmentEvent]] = {
    name: EVENT_KINDS[name].type
    for name in (*BASIC_EVENTS, *FEATURE_REPORTS)
    if name in EVENT_KINDS
}
"""The events that an adapter declares by their names: all but ``persist``."""

# The events of elections may be offered without a feature.
_OF_ELECTIONS = all_events_of(features_on("elections"))
_FEATURES_OF = {
    **{name: features_with(name) for name in all_events_of(FEATURES) if name not in _OF_ELECTIONS},
    "members": features_with("change"),
    **NEEDS,
}
"""Without one of these features, no rule would check the event, field or variant."""


def check_features(features: frozenset[str], provided: frozenset[str]) -> None:
    """Check the ``features`` of ``init_ok`` against the fields and events that are ``provided``.

    Raises:
        ValueError: if they do not fit together.
    """
    for one, other in EXCLUSIVE:
        if {one, other} <= features:
            raise ValueError(f"init_ok lists both {one} and {other}: choose one")
    for name, needed in _FEATURES_OF.items():
        if name in provided | features and features.isdisjoint(needed):
            raise ValueError(f"init_ok lists {name!r}: add {' or '.join(needed)} to features")
    if "apply_turn" in provided and "applied" not in provided:
        raise ValueError("init_ok lists 'apply_turn': add applied to reports")
    for name, feature in FEATURES.items():
        if name in features and (missing := ", ".join(sorted({*feature.observes} - provided))):
            raise ValueError(
                f"init_ok lists {name!r}, but does not provide {missing}: "
                f"{feature.observes_because}"
            )
