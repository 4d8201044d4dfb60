"""The features for which the core is proved, and the values that only occur with them.

The switch of each chosen feature is an unknown, at each server: all combinations are proved at
once. All other features are off. That a cluster then has no other values than those named here is a
goal of the proof.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from model_check.proof.core.stages import HEAD, STAGES
from raft_ref import events, messages, types
from raft_ref.config import Config
from raft_ref.schema import Field, members_of

FIXED_FEATURES = (
    "max_size_per_append",
    "conflict_hints",
    "pipelining",
    "noop",
    "pre_vote",
    "sticky",
    "check_quorum",
    "transfer",
    "snapshots",
    "read_index",
)
"""Those with which the members stay the same."""

_CHANGES = ("single_server_changes", "joint_consensus")
CHANGE_FEATURES = (*_CHANGES, "auto_leave")
PROVED_FEATURES = (*FIXED_FEATURES, *CHANGE_FEATURES)

FIELD_FEATURES: dict[tuple[type, str], tuple[str, ...]] = {
    **{(Config, name): (name,) for name in PROVED_FEATURES},
    (types.Log, "snapshot_index"): ("snapshots",),
    (types.Log, "snapshot_term"): ("snapshots",),
    (types.Log, "snapshot_members"): _CHANGES,
    (types.Entry, "members"): _CHANGES,
    (types.Follower, "in_contact"): ("sticky", "pre_vote"),
    (types.Leader, "active"): ("check_quorum",),
    (types.Leader, "transferee"): ("transfer",),
    (types.Leader, "reads"): ("read_index",),
    (types.Reads, "expired"): (),
    (types.Reads, "has_transferred"): (),
    (messages.RequestVote, "by_transfer"): ("transfer",),
    (messages.AppendEntries, "round"): ("read_index",),
    (messages.AppendEntriesReply, "round"): ("read_index",),
    (messages.AppendEntriesReply, "hint"): ("conflict_hints",),
    (messages.InstallSnapshot, "members"): ("snapshots",),
}
"""By field: the features without which it has its default. A field of an extension that is not
named here always has it."""

CLASS_FEATURES: dict[type, tuple[str, ...]] = {
    types.PreCandidate: ("pre_vote",),
    messages.PreVote: ("pre_vote",),
    messages.PreVoteReply: ("pre_vote",),
    messages.TimeoutNow: ("transfer",),
    messages.InstallSnapshot: ("snapshots",),
    messages.ReadIndex: (),
    messages.ReadIndexReply: (),
    events.Restore: ("snapshots",),
    events.ReadReady: ("read_index",),
}
"""By role, message or output: the features without which it does not occur."""


def has_changes(features: frozenset[str]) -> bool:
    """Whether the members may change with these features."""
    return not features.isdisjoint(_CHANGES)


def without_changes(features: frozenset[str]) -> frozenset[str]:
    """The features of the cases with a fixed membership."""
    return features.difference(CHANGE_FEATURES)


def assumptions_for(features: frozenset[str], *, is_asynchronous: bool = False) -> list[str]:
    """All that is assumed of a run, in words."""
    of_members = "a fixed membership: all servers run this code, and begin with an empty state"
    if has_changes(features):
        of_members = (
            "all servers run this code, and begin with an empty log and the same members; either "
            "all of them have a feature by which members change, or none has; a server that has "
            "lost its disk never returns under its name"
        )
    of_disks = (
        "a synchronous disk: the changes of a step are durable before its outputs are carried out"
    )
    if is_asynchronous:
        of_disks = (
            "each disk is synchronous, or asynchronous with raft_ref.disk: it completes each write "
            "whole and in order, and all outputs of a step wait as long as its messages. A step "
            "that a crash undoes before then has had no effect, and does not count"
        )
    of_reads = ["the id of a read is not that of one which is pending at the same server"]
    return [
        of_members,
        of_disks,
        "messages may be lost, repeated, delayed and reordered, but are neither changed nor forged",
        *(of_reads if "read_index" in features else ()),
    ]


def brief_assumptions_for(features: frozenset[str], *, is_asynchronous: bool) -> list[str]:
    """Each of the `assumptions_for` in a few words."""
    of_changes = "all or none can change members; a wiped server never returns"
    return [
        "all servers run this code and start empty and alike; "
        + (of_changes if has_changes(features) else "members are fixed"),
        "disk writes are atomic and ordered, and outputs wait for them"
        if is_asynchronous
        else "disks are synchronous",
        "no message is altered or forged",
        *(["read ids are unique"] if "read_index" in features else ()),
    ]


def has_default(owner: type, field: Field, features: frozenset[str]) -> bool:
    """Whether a field always has its default with these features."""
    needed = FIELD_FEATURES.get((owner, field.name))
    return field.is_extension if needed is None else features.isdisjoint(needed)


def occurs(kind: type, features: frozenset[str]) -> bool:
    """Whether there may be a value of this class with these features."""
    return kind not in CLASS_FEATURES or not features.isdisjoint(CLASS_FEATURES[kind])


class ProofCase(NamedTuple):
    """The steps of a server with one role, on events of one kind."""

    event: type
    """The class of the event; for `Receive`, that of the message."""
    role: type
    features: frozenset[str]
    stage: str = ""
    """Empty for the whole step; else `HEAD` or one of `STAGES`, and the members do change."""

    @property
    def name(self) -> str:
        """Such as ``RequestVote at a Follower``."""
        what = self.stage if self.stage in STAGES else self.event.__name__
        is_whole = not self.stage and has_changes(self.features)
        part = ", with changes" * (self.stage == HEAD) + ", with its stages" * is_whole
        return f"{what} at a {self.role.__name__}{part}"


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
    for name, stage in STAGES.items():
        for role in (types.Leader,) if stage.needs_leader else members_of(types.Role):
            if hasattr(stage.module, name) and occurs(role, features):
                yield ProofCase(events.ApplyTurn, role, features, name)  # no rule knows this event
    yield from (each._replace(stage=HEAD) for each in cases_of(features))
