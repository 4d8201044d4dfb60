"""Defines the names that an adapter may declare in ``init_ok``, and checks its declarations.

An adapter lists the *features* of its Raft, such as snapshots, and under ``reports`` the optional
fields, events and capabilities that it supports. These, with the basic fields and events that it
does not exclude, are what it *provides*. See ``spec/formats/adapter_protocol.md``.
"""

from functools import lru_cache
from typing import Literal, get_args

import msgspec
from msgspec import UNSET, Struct

from model_check.encoding.decoding import AdapterProtocolError
from raft_ref.event_kinds import EVENT_KINDS, EnvironmentEvent
from raft_ref.events import ExtensionEvent
from raft_ref.features import EXCLUSIVE, FEATURES, NEEDS, all_events_of, features_on, features_with
from spec.observation.key_value import KEY_VALUE

StateField = Literal["current_term", "voted_for", "role", "log", "commit_index"]
"""The fields of a state that an adapter gives, unless it lists them as unobservable."""
BASIC_EVENTS = tuple(name for name, kind in EVENT_KINDS.items() if kind.is_basic)
"""The events that an adapter can cause, unless it lists them as unsupported."""
OptionalName = Literal["applied", "redirect", "disk", "answers"]
"""The fields that an adapter gives only if it lists them. ``disk`` includes the event ``persist``.

An extension of the protocol adds its names here, never to the two lists above, so that older
adapters keep working.
"""
FEATURE_REPORTS = (
    *(name for name, kind in EVENT_KINDS.items() if issubclass(kind.type, ExtensionEvent)),
    *("in_contact", "transferee", "members"),
)
"""The optional events and fields that only a Raft with some feature needs.

The event ``read`` includes ``reads`` in a state and ``read_ready`` in a reply. The event
``apply_turn`` includes ``backlog`` in a state.
"""

# The capabilities that an adapter may list in ``reports``.
SOLE_VOTER_WAITS = "sole_voter_waits"
"""With ``disk``: a sole voter commits only entries that its disk has stored."""
SPLIT_WRITES = "split_writes"
"""With ``disk``: the storage operations of one event are separate writes."""
INITIAL_SNAPSHOT = "initial_snapshot"
"""The request ``reset`` may give a snapshot, from which the server starts."""
REPEAT = "repeat"
"""The adapter supports the request ``repeat``, which has many events and one reply."""
DECODE = "decode"
"""The adapter supports the request ``decode``, which shows the message in a payload."""
WIDE_LIMITS = "wide_limits"
"""With the option ``wide_limits=true``, batches and windows hold thousands of entries."""
MEMBERS_ON_ARRIVAL = "members_on_arrival"
"""With ``members_on_apply``: a server adopts a snapshot's members on arrival, before it loads the
snapshot. Without the name, it may do so at either moment."""
RESENDS_SNAPSHOTS = "resends_snapshots"
"""A leader notices that a snapshot was lost, at the latest when its timers fire."""
ANSWERS_EVERY_READ = "answers_every_read"
"""A leader that has committed in its term lists no dropped read as pending. Without the name, only
a read that began a round of heartbeats must be answered."""
NO_UNKNOWN_FETCHES = "no_unknown_fetches"
"""No message of the adapter's own kinds is a follower's fetch. Without the name, a stall that only
an election ends can be inconclusive."""
RECOVERS_FROM_ERRORS = "recovers_from_errors"
"""After an error of its disk, a server either stops, or works again once the disk does."""
REPAIRS_DAMAGE = "repairs_damage"
"""After damage, a server either stops, or catches up with a leader."""
RESTORED = "restored"
"""Each snapshot that a state machine loads after its start is reported as ``restored``."""
PARTIAL_FINGERPRINTS = "partial_fingerprints"
"""Fingerprints omit some state, so two states with equal fingerprints may differ. They should still
cover the ``state``, and the last message to each peer."""
SLOW_START = "slow_start"
"""A new process costs far more than a further ``init``, so searches should share processes."""
ELECTION_TIMER = "election_timer"
"""Each reply says whether its event has reset the election timer. A reset may follow in a later
step, while the server has outstanding writes, a ``backlog`` or ``due`` events. The timer rules also
need ``current_term`` and ``role``."""
STRICT_TIMER = "strict_timer"
"""The timer works as in etcd raft. Each answered request of the leader, granted vote and candidacy
must reset it, also at non-voters. Other servers' pre-votes, replies and harmless messages must not,
unless they change the term or role."""
ASSUMED_ANSWERS = "assumed_answers"
"""With ``answers``: the adapter itself says ``committed`` when a client's command is applied. That
is checked, but does not show what the Raft answers."""
CAPABILITIES = (
    *(SOLE_VOTER_WAITS, INITIAL_SNAPSHOT, REPEAT, WIDE_LIMITS, MEMBERS_ON_ARRIVAL, SPLIT_WRITES),
    *(ELECTION_TIMER, STRICT_TIMER, DECODE),
    *(RESENDS_SNAPSHOTS, ANSWERS_EVERY_READ, NO_UNKNOWN_FETCHES, PARTIAL_FINGERPRINTS),
    *(SLOW_START, RECOVERS_FROM_ERRORS, REPAIRS_DAMAGE, RESTORED, ASSUMED_ANSWERS),
)

# The names that the checker itself adds to `InitOk.provided`.
HAS_WIDE_LIMITS = f"{WIDE_LIMITS}=true"
"""The adapter was started with the option ``wide_limits=true``."""
ELECTION_TIMEOUTS = "election_timeouts"
"""``init_ok`` has samples of the servers' election timeouts."""
HAS_EQUAL_TIMEOUTS = "election_timeouts=equal"
"""A majority of the servers shares one fixed election timeout."""

DECLARED_AS = {"reads": "read", "backlog": "apply_turn"}
"""The fields of a state that are declared under another name, each with that name."""

BASIC_NAMES: frozenset[str] = frozenset({*get_args(StateField), *BASIC_EVENTS})

EVENT_TYPES: dict[str, type[EnvironmentEvent]] = {
    name: EVENT_KINDS[name].type
    for name in (*BASIC_EVENTS, *FEATURE_REPORTS)
    if name in EVENT_KINDS
}
"""The type of each event that an adapter can declare. ``persist`` is declared by ``disk``."""

# The events of elections may be offered without a feature.
_OF_ELECTIONS = all_events_of(features_on("elections"))
_FEATURES_OF = {
    **{name: features_with(name) for name in all_events_of(FEATURES) if name not in _OF_ELECTIONS},
    "members": features_with("change"),
    **NEEDS,
}
"""For each event, field or variant: the features of which it needs one, or no rule checks it."""
_NEEDED_REPORTS = {"apply_turn": "applied", SPLIT_WRITES: "disk", STRICT_TIMER: ELECTION_TIMER}
_OBSERVED = {name: (each.observes, each.observes_because) for name, each in FEATURES.items()} | {
    KEY_VALUE: (
        ("answers", "current_term", "role", "log", "commit_index"),
        "values are judged by the committed entries",
    )
}
"""For each feature: what an adapter must provide with it, and why."""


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
    for name, (observed, reason) in _OBSERVED.items():
        if name in features and (missing := ", ".join(sorted({*observed} - provided))):
            raise ValueError(f"init_ok lists {name!r}, but does not provide {missing}: {reason}")


def require_as_declared(name: str, part: Struct, provided: frozenset[str]) -> None:
    """Check that ``part`` has exactly the optional fields that the adapter provides.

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
    """Return the optional fields of ``part_type``. Each comes with the name that declares it, and
    with whether that name is ``provided``."""
    names = sorted(each.name for each in msgspec.structs.fields(part_type) if each.default is UNSET)
    declaring = {name: DECLARED_AS.get(name, name) for name in names}
    return tuple((name, declared, declared in provided) for name, declared in declaring.items())
