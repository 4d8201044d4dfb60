"""Translates the JSON ``state`` in an adapter's reply (`states`) into an `ObservedState`.

The rules of Raft are checked on that form. An adapter need not show every field of its Raft, but
must always show those that it has declared, the ``provided`` ones. Most replies repeat an earlier
state, so translations are cached.
"""

from collections.abc import Hashable
from dataclasses import replace
from functools import lru_cache
from hashlib import sha256

import msgspec
from msgspec import UNSET, UnsetType

from model_check.encoding.cache import BoundedCache
from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage, understood
from model_check.encoding.number_sets import numbers_in
from model_check.encoding.values import optional_members
from model_check.stepped.protocol.custom import NO_DECLARATIONS, CustomDeclarations
from model_check.stepped.protocol.declarations import (
    HAS_EQUAL_TIMEOUTS,
    HAS_WIDE_LIMITS,
    MEMBERS_ON_ARRIVAL,
    RESTORED,
    SOLE_VOTER_WAITS,
    STRICT_TIMER,
)
from model_check.stepped.protocol.observed import NO_READS, ObservedState, adapter_message
from model_check.stepped.protocol.states import DiskPart, ReadProgress, ReadsPart, StatePart
from model_check.stepped.protocol.stored import durable_state, persistent_state
from model_check.stepped.protocol.timers import reports_timer
from raft_ref import Follower, Leader, NodeId, Role, RoleName
from raft_ref.disk import AsyncDisk, Write
from spec.observation.extensions.disk import StorageReport
from spec.observation.observed_step import BARE_ROLES, ShutDown

LONGEST_FINGERPRINT = 1 << 14
"""A longer one, as with a long log, is replaced by its digest, since a run keeps all its states."""

_encoded = msgspec.json.Encoder().encode
# The key of each is the JSON of a part, and what else its translation depends on.
_STATES: BoundedCache[Hashable, ObservedState] = BoundedCache(most=1 << 23)
_DISKS: BoundedCache[Hashable, tuple[AsyncDisk, tuple[AdapterMessage, ...]]] = BoundedCache(1 << 22)


def observed_state(
    part: StatePart,
    fingerprint: str,
    provided: frozenset[str],
    harmless_kinds: frozenset[str] = frozenset(),
    *,
    custom: CustomDeclarations = NO_DECLARATIONS,
) -> ObservedState:
    """Translate the state in ``part``, which must have exactly the ``provided`` fields.

    Raises:
        AdapterProtocolError: if ``part`` lacks one of them, or has another one.
    """
    if len(fingerprint) > LONGEST_FINGERPRINT:
        fingerprint = sha256(fingerprint.encode()).hexdigest()
    key = _encoded(part), fingerprint, custom, provided, harmless_kinds
    if (state := _STATES.get(key)) is None:
        state = _translated(part, custom, fingerprint, provided, harmless_kinds)
        # The size is an estimate in bytes.
        _STATES.add(key, state, 500 + len(key[0]) + len(fingerprint) + 8 * len(state.log.entries))
    return state


def _translated(
    part: StatePart,
    custom: CustomDeclarations,
    fingerprint: str,
    provided: frozenset[str],
    harmless_kinds: frozenset[str],
) -> ObservedState:
    if part.busy and not part.due:
        raise AdapterProtocolError("state.busy needs an event in state.due, which ends the wait")
    persistent = persistent_state("state", part, provided)
    disk, waiting = (None, ()) if isinstance(part.disk, UnsetType) else _disk(part.disk, provided)
    role = _role(part.role, part.in_contact, part.transferee)
    storage = StorageReport(
        has_error=part.disk_error,
        is_armed=part.fault_armed,
        has_stopped=part.shut_down and (part.disk_error or part.damaged_from > 0),
        damaged_from=part.damaged_from,
        resumed_at=part.resumed_at,
        reports_restores=RESTORED in provided,
    )
    return ObservedState(
        persistent=persistent,
        role=ShutDown(stopped_as=role if storage.has_stopped else None) if part.shut_down else role,
        storage=storage,
        commit_index=part.commit_index or 0,
        fingerprint=fingerprint,
        reads=_reads(part.reads),
        members=optional_members(part.members),
        backlog=part.backlog or 0,
        skips_pre_vote=part.skips_pre_vote,
        sole_voter_waits=SOLE_VOTER_WAITS in provided,
        members_on_arrival=MEMBERS_ON_ARRIVAL in provided,
        harmless_kinds=harmless_kinds,
        has_wide_limits=HAS_WIDE_LIMITS in provided,
        reports_timer=reports_timer(provided),
        has_strict_timer=STRICT_TIMER in provided,
        has_equal_timeouts=HAS_EQUAL_TIMEOUTS in provided,
        disk=disk,
        waiting=waiting,
        due=custom.due(part.due) if part.due else (),
        offered=custom.offered(part.offered) if part.offered else (),
        is_busy=part.busy,
        open_calls=custom.open_calls(part.open_calls) if part.open_calls else (),
    )


def _disk(part: DiskPart, provided: frozenset[str]) -> tuple[AsyncDisk, tuple[AdapterMessage, ...]]:
    """A disk, and the messages that wait for it."""
    key = _encoded(part), provided
    if (known := _DISKS.get(key)) is not None:
        return known
    writes = []
    waiting = []
    for number, write in enumerate(part.writes):
        stored = durable_state(f"state.disk.writes[{number}].durable", write.durable, provided)
        messages = [adapter_message(each, each.source) for each in write.messages]
        writes.append(Write(stored, tuple(filter(None, map(understood, messages)))))
        waiting += messages
    durable = durable_state("state.disk.durable", part.durable, provided)
    disk = AsyncDisk(durable, tuple(writes)), tuple(waiting)
    latest = writes[-1].persistent if writes else durable
    _DISKS.add(key, disk, size=300 + len(key[0]) + 8 * len(latest.log.entries))
    return disk


@lru_cache(maxsize=1 << 8)
def _role(
    name: RoleName | UnsetType, in_contact: bool | UnsetType, transferee: NodeId | UnsetType | None
) -> Role:
    role = BARE_ROLES["follower" if name is UNSET else name]
    if isinstance(role, Follower) and in_contact is True:
        return replace(role, in_contact=True)
    if isinstance(role, Leader) and isinstance(transferee, int):
        return replace(role, transferee=transferee)
    return role


@lru_cache(maxsize=1 << 10)
def _reads(part: ReadsPart | UnsetType) -> ReadProgress:
    if part is UNSET:
        return NO_READS
    return ReadProgress(pending=numbers_in(part.pending), round=part.round, expired=part.expired)
