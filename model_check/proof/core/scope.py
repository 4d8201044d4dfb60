"""The features for which the core is proved, and the values that only occur with them.

The switch of each chosen feature is an unknown, at each server: all combinations are proved at
once. All other features are off. That a cluster then has no other values than those named here is a
goal of the proof.

This module lists only what the proof leaves out. So a new feature, setting or field is an unknown.
"""

from collections.abc import Iterator
from dataclasses import MISSING, fields
from typing import Any, NamedTuple

from model_check.proof.core.stages import HEAD, STAGES
from raft_ref import events, messages, types
from raft_ref.config import Config
from raft_ref.event_kinds import KINDS_BY_TYPE
from raft_ref.features import FEATURES, features_with
from raft_ref.schema import members_of
from spec.monitor.profiles import ON_APPLY

PROVED_FEATURES = tuple(FEATURES)

_CHANGES = ("single_server_changes", "joint_consensus")
CHANGE_FEATURES = (*_CHANGES, "auto_leave", ON_APPLY)
FIXED_FEATURES = tuple(name for name in PROVED_FEATURES if name not in CHANGE_FEATURES)
"""Those with which the members stay the same."""

READS = ("read_index", "lease_reads")
FURTHER_READS = ("lease_reads", "follower_reads")
"""The features with evidence of their own: see `leases` and `forwarding`."""
PATH_FEATURES = tuple(name for name in PROVED_FEATURES if name not in (*FURTHER_READS, ON_APPLY))
"""Those whose paths are listed, and written as test vectors."""

FIELD_FEATURES: dict[tuple[type, str], tuple[str, ...]] = {
    **{(Config, name): (name,) for name in FEATURES},
    (types.Log, "snapshot_index"): ("snapshots",),
    (types.Log, "snapshot_term"): ("snapshots",),
    (types.Log, "snapshot_members"): _CHANGES,
    (types.Entry, "members"): _CHANGES,
    (types.Follower, "in_contact"): ("sticky", "pre_vote", "lease_reads"),
    (types.Leader, "active"): ("check_quorum",),
    (types.Leader, "transferee"): ("transfer",),
    (types.Leader, "reads"): READS,
    (types.Reads, "expired"): ("lease_reads",),
    (types.Reads, "has_transferred"): ("lease_reads",),
    (types.Reads, "revoked"): ("lease_reads",),
    (types.Reads, "asked"): ("follower_reads",),
    (types.Reads, "served"): ("follower_reads",),
    (types.NodeState, "forwarding"): ("follower_reads",),
    (messages.RequestVote, "committed"): (),
    (messages.RequestVoteReply, "committed"): (),
    (messages.PreVote, "committed"): (),
    (messages.PreVoteReply, "committed"): (),
    (messages.InstallSnapshot, "round"): (),
    (messages.RequestVote, "by_transfer"): ("transfer",),
    (messages.AppendEntries, "round"): READS,
    (messages.AppendEntriesReply, "round"): READS,
    (messages.AppendEntriesReply, "hint"): ("conflict_hints",),
    (messages.InstallSnapshot, "members"): ("snapshots",),
}
"""By field: the features without which it has its default. With none listed, it always has."""

CLASS_FEATURES: dict[type, tuple[str, ...]] = {
    types.PreCandidate: ("pre_vote",),
    messages.PreVote: ("pre_vote",),
    messages.PreVoteReply: ("pre_vote",),
    messages.TimeoutNow: ("transfer",),
    messages.InstallSnapshot: ("snapshots",),
    messages.ReadIndex: ("follower_reads",),
    messages.ReadIndexReply: ("follower_reads",),
    events.Restore: ("snapshots",),
    events.ReadReady: READS,
}
"""By role, message or output: the features without which it does not occur."""


def has_changes(features: frozenset[str]) -> bool:
    """Whether the members may change with these features."""
    return not features.isdisjoint(_CHANGES)


def without_changes(features: frozenset[str]) -> frozenset[str]:
    """The features of the cases with a fixed membership."""
    return features.difference(CHANGE_FEATURES)


class Assumption(NamedTuple):
    """Something that the proof assumes of a run."""

    title: str
    """The few words by which an answer lists it."""
    statement: str


def _assumptions(features: frozenset[str], *, is_asynchronous: bool) -> Iterator[tuple[str, str]]:
    """The title and the statement of each `Assumption`."""
    yield (
        "all servers run this code and start empty and alike",
        "all servers run this code, and begin with an empty log and the same members",
    )
    if ON_APPLY in features:
        yield (
            "all or none can change members, all on append or all on apply",
            "either all servers have a feature by which members change, or none has; the same "
            f"goes for {ON_APPLY}",
        )
    elif has_changes(features):
        yield (
            "all or none can change members",
            "either all servers have a feature by which members change, or none has",
        )
    else:
        yield "members are fixed", "a fixed membership"
    yield (
        "no stored state is lost",
        "a server restarts with its persistent state; one that has lost it never returns",
    )
    if is_asynchronous:
        yield (
            "disk writes are atomic and ordered, and outputs wait for them",
            "each disk is synchronous, or asynchronous with raft_ref.disk: it completes each write "
            "whole and in order, and all outputs of a step wait as long as its messages",
        )
    else:
        yield (
            "disks are synchronous",
            "a synchronous disk: a step's changes are durable before its outputs are carried out",
        )
    yield (
        "no message is altered or forged",
        "messages may be lost, repeated, delayed and reordered, but are neither changed nor forged",
    )
    yield (
        "drivers carry out outputs in order",
        "a driver carries out outputs in order; it reports a write as done only when it applies an "
        "entry with the index and term of its Appended",
    )
    if not features.isdisjoint(READS):
        yield "read ids are unique", "no two pending reads of a server have the same id"
    if "follower_reads" in features:
        yield (
            "requests for read indexes are never renumbered",
            "a server restarts with a Forwarding.last_request no lower than its last one",
        )
    if "lease_reads" in features:
        yield (
            "for reads by lease: all servers have leases, which expire before election timers fire",
            "only for reads by lease: all servers have lease_reads, and the lease of a round "
            "expires before an election timer fires at a server that has received it",
        )


OWN_EVENTS = Assumption(
    "no server gets the events of a feature that is off",
    "a driver gives a server only the events of Figure 2, and those of the server's features",
)
"""Assumed for a step function of the user's."""


def assumptions_for(features: frozenset[str], *, is_asynchronous: bool = False) -> list[Assumption]:
    """All that is assumed of a run."""
    return [Assumption(*each) for each in _assumptions(features, is_asynchronous=is_asynchronous)]


def default_of(owner: type, name: str) -> Any:
    """The default of a field; `MISSING` if it has none."""
    (field,) = (each for each in fields(owner) if each.name == name)
    return field.default if field.default_factory is MISSING else field.default_factory()


def has_default(owner: type, name: str, features: frozenset[str]) -> bool:
    """Whether a field always has its default with these features."""
    needed = FIELD_FEATURES.get((owner, name))
    is_unused = needed is not None and features.isdisjoint(needed)
    return is_unused and default_of(owner, name) is not MISSING


def free_settings() -> list[str]:
    """The fields of a configuration that are no features. The proof holds for all their values."""
    return [each.name for each in fields(Config) if each.name not in FEATURES]


def occurs(kind: type, features: frozenset[str]) -> bool:
    """Whether there may be a value of this class with these features."""
    return kind not in CLASS_FEATURES or not features.isdisjoint(CLASS_FEATURES[kind])


def features_for(event: type) -> tuple[str, ...] | None:
    """The features of which a server needs one to have a use for an event of this class. None for
    the events of Figure 2, for messages, and for the disk's event, which no step gets."""
    is_of_extension = issubclass(event, events.ExtensionEvent)
    return features_with(KINDS_BY_TYPE[event].name) if is_of_extension else None


class ProofCase(NamedTuple):
    """The steps of a server with one role, on events of one kind."""

    event: type
    """The class of the event; for `Receive`, that of the message."""
    role: type
    features: frozenset[str]
    stage: str = ""
    """Empty for the whole step; else `HEAD` or one of `STAGES`, and the members do change."""

    @property
    def is_on_apply(self) -> bool:
        """Whether ``members_on_apply`` is on, and no unknown. Solvers could hardly count voters
        that depend on it, so the cases with changes come once without it and once with it."""
        return bool(self.stage) and ON_APPLY in self.features

    @property
    def name(self) -> str:
        """Such as ``RequestVote at a Follower``."""
        what = self.stage if self.stage in STAGES else self.event.__name__
        is_whole = not self.stage and has_changes(self.features)
        part = ", with changes" * (self.stage == HEAD) + ", with its stages" * is_whole
        return f"{what} at a {self.role.__name__}{part}" + ", on apply" * self.is_on_apply


def cases_of(features: frozenset[str]) -> Iterator[ProofCase]:
    """The cases of the whole step. Every event may happen, even if its feature is off."""
    others = (each for each in members_of(events.Event) if each is not events.Receive)
    for event in (*members_of(messages.Message), *others):
        for role in members_of(types.Role):
            if occurs(event, features) and occurs(role, features):
                yield ProofCase(event, role, features)


def cases_with_changes(features: frozenset[str]) -> Iterator[ProofCase]:
    """The cases for servers whose members change: those of each stage, and of the head."""
    if not has_changes(features):
        return
    if ON_APPLY in features:
        yield from cases_with_changes(features - {ON_APPLY})
    for name, stage in STAGES.items():
        for role in (types.Leader,) if stage.needs_leader else members_of(types.Role):
            is_called = hasattr(stage.module, name) and stage.feature in (None, *features)
            if is_called and occurs(role, features):
                yield ProofCase(events.ApplyTurn, role, features, name)  # no rule knows this event
    yield from (each._replace(stage=HEAD) for each in cases_of(features))
