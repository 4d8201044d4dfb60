"""The features, fields and events that an adapter declares, and which of them go together."""

from __future__ import annotations

from functools import lru_cache
from typing import Literal, TypeAlias, get_args

import msgspec
from msgspec import UNSET, Struct

from model_check.encoding.decoding import AdapterProtocolError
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
OptionalName: TypeAlias = Literal["applied", "redirect", "disk", "answers"]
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
SPLIT_WRITES = "split_writes"
"""In `InitOk.reports`, with ``disk``: the storage operations of one event are separate writes."""
INITIAL_SNAPSHOT = "initial_snapshot"
"""In `InitOk.reports`: ``reset`` may have a ``snapshot``, from which an old cluster begins."""
REPEAT = "repeat"
"""In `InitOk.reports`: that request, which has many events and one reply."""
DECODE = "decode"
"""In `InitOk.reports`: that request, which shows the message in a payload."""
WIDE_LIMITS = "wide_limits"
"""In `InitOk.reports`: with this option ``true``, batches and windows hold thousands of entries."""
HAS_WIDE_LIMITS = f"{WIDE_LIMITS}=true"
"""In `InitOk.provided`: the adapter was started with that option."""
MEMBERS_ON_ARRIVAL = "members_on_arrival"
"""In `InitOk.reports`: a server takes a snapshot's members at once, before it loads it."""
RESENDS_SNAPSHOTS = "resends_snapshots"
"""In `InitOk.reports`: a leader learns of a lost snapshot, at the latest when its timers fire."""
ANSWERS_EVERY_READ = "answers_every_read"
"""In `InitOk.reports`: a leader that has committed in its term lists no dropped read as pending."""
NO_UNKNOWN_FETCHES = "no_unknown_fetches"
"""In `InitOk.reports`: no message of the adapter's own kinds is a follower's fetch."""
PARTIAL_FINGERPRINTS = "partial_fingerprints"
"""In `InitOk.reports`: fingerprints omit state, so no state may be taken for another."""
ELECTION_TIMER = "election_timer"
"""In `InitOk.reports`: that field of a reply, which says whether the event has reset the timer."""
ELECTION_TIMEOUTS = "election_timeouts"
"""In `InitOk.provided`: that field of ``init_ok`` has samples."""
STRICT_TIMER = "strict_timer"
"""In `InitOk.reports`: the timer rules leave fewer resets optional, and also bind non-voters."""
HAS_EQUAL_TIMEOUTS = "election_timeouts=equal"
"""In `InitOk.provided`: a majority of the servers shares one fixed election timeout."""
CAPABILITIES = (
    *(SOLE_VOTER_WAITS, INITIAL_SNAPSHOT, REPEAT, WIDE_LIMITS, MEMBERS_ON_ARRIVAL, SPLIT_WRITES),
    *(ELECTION_TIMER, STRICT_TIMER, DECODE),
    *(RESENDS_SNAPSHOTS, ANSWERS_EVERY_READ, NO_UNKNOWN_FETCHES, PARTIAL_FINGERPRINTS),
)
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
_NEEDED_REPORTS = {"apply_turn": "applied", SPLIT_WRITES: "disk", STRICT_TIMER: ELECTION_TIMER}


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
    for name, report in _NEEDED_REPORTS.items():
        if name in provided and report not in provided:
            raise ValueError(f"init_ok lists {name!r}: add {report} to reports")
    if INITIAL_SNAPSHOT in provided and not provided >= {"current_term", "log"}:
        raise ValueError(f"init_ok lists {INITIAL_SNAPSHOT!r}: report current_term and log")
    for name, feature in FEATURES.items():
        if name in features and (missing := ", ".join(sorted({*feature.observes} - provided))):
            raise ValueError(
                f"init_ok lists {name!r}, but does not provide {missing}: "
                f"{feature.observes_because}"
            )


def require_as_declared(name: str, part: Struct, provided: frozenset[str]) -> None:
    """Check that ``part`` has exactly those of its declarable fields that the adapter provides.

    Raises:
        AdapterProtocolError: if it does not.
    """
    for field, declared, is_provided in _declarable_fields(type(part), provided):
        if (is_given := getattr(part, field) is not UNSET) is not is_provided:
            if field == "snapshot_members":
                raise AdapterProtocolError(
                    f"{name} must have the field {field!r} if, and only if, init_ok lists "
                    "single_server_changes or joint_consensus"
                )
            is_basic = field in BASIC_NAMES
            raise AdapterProtocolError(
                f"{name} {'has' if is_given else 'lacks'} the field {field!r}, which init_ok "
                f"{'lists' if is_given == is_basic else 'does not list'} in "
                f"{'unobservable' if is_basic else 'reports'}"
                + ("" if declared == field else f" as {declared!r}")
            )


@lru_cache(maxsize=1 << 10)
def _declarable_fields(
    part_type: type[Struct], provided: frozenset[str]
) -> tuple[tuple[str, str, bool], ...]:
    """The fields whose presence depends on what the adapter declared at ``init``: each with the
    name that declares it, and whether that is ``provided``."""
    names = sorted(each.name for each in msgspec.structs.fields(part_type) if each.default is UNSET)
    declaring = {name: DECLARED_AS.get(name, name) for name in names}
    return tuple((name, declared, declared in provided) for name, declared in declaring.items())
