"""The conditions of a violation: the history of its run, and the kind of its step.

Baselines store these words, so they never change.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from model_check.findings.stall import PROGRESS
from model_check.raft.age import age_of
from model_check.raft.situations import ServerStateClass, situation_of
from raft_ref import (
    Compact,
    InstallSnapshot,
    Leader,
    Message,
    ReadRequest,
    Receive,
    Restart,
    Send,
    TransferRequest,
    role_name,
)
from spec.extensions.disk.evidence import disk_of
from spec.monitor.run import MonitoredStep

RESTART, LOST_WRITE = "restart", "lost write"
COMPACTION, TRUNCATION, TRANSFER = "snapshot", "truncation", "transfer"
READ, FOLLOWER_READ = "read", "follower read"
CHANGE, JOINT, LEARNER = "membership change", "joint configuration", "learner"
SINGLE_VOTER, LEADER_WITHOUT_VOTE = "single voter", "leader without a vote"
OLD_CLUSTER = "old cluster"
DUPLICATE = "duplicate "
"""The kind of the message follows."""
AFTER = "after "
"""The id of another rule follows, which an earlier step has broken."""

OF_RUNS = (
    *(RESTART, LOST_WRITE, COMPACTION, TRUNCATION, TRANSFER, READ, FOLLOWER_READ),
    *(CHANGE, JOINT, LEARNER, SINGLE_VOTER, LEADER_WITHOUT_VOTE, OLD_CLUSTER),
)
OF_STEPS = "role", "event", "term", "entry", "voters"

_UNUSUAL = frozenset(
    {
        LEADER_WITHOUT_VOTE,
        *(DUPLICATE + each for each in ("ReadIndex", "ReadIndexReply", "TimeoutNow")),
    }
)
OF_ELECTIONS = frozenset(
    {
        RESTART,
        TRANSFER,
        *(
            DUPLICATE + each
            for each in ("PreVote", "PreVoteReply", "RequestVote", "RequestVoteReply")
        ),
    }
)
"""Shortcuts to a new leader, which shortened runs tend to keep."""
COUNTING = frozenset(
    {
        *("ELECT-QUORUM", "PREVOTE-QUORUM", "COMMIT-QUORUM", "QUORUM-CHECK"),
        *("READ-CONFIRMED", "READ-REPLY", PROGRESS),
    }
)
"""These depend on who counts in a quorum, so learners and joint configurations tell bugs apart."""


def unusual(conditions: Iterable[str]) -> frozenset[str]:
    """The conditions that few bugs need. Findings that share one probably share their cause."""
    return _UNUSUAL.intersection(conditions)


def without_background(conditions: frozenset[str]) -> frozenset[str]:
    """The `unusual` conditions and those on reads and voters, without the way to them: a run may
    get there by a snapshot, a transfer or a restart, or by none."""
    return unusual(conditions) | conditions & {
        READ,
        FOLLOWER_READ,
        CHANGE,
        SINGLE_VOTER,
        OLD_CLUSTER,
    }


def without_variations(conditions: frozenset[str], name: str) -> frozenset[str]:
    """The kinds of requests and faults, without the form that these took in a run that violates
    ``name``. Shortening leaves moves out, but never varies them."""
    kept = {RESTART, COMPACTION, TRUNCATION, TRANSFER, READ, FOLLOWER_READ, CHANGE, OLD_CLUSTER}
    kept.update(each for each in conditions if each.startswith(DUPLICATE))
    if name in COUNTING:
        kept |= {JOINT, LEARNER}
    return conditions & kept or conditions


def essential(conditions: frozenset[str]) -> frozenset[str]:
    """The conditions that tell causes apart. A shortened run often has the others by chance: it
    may demote a server where a removal would do."""
    duplicates = (each for each in conditions if each.startswith(DUPLICATE))
    telling = {RESTART, COMPACTION, TRANSFER, CHANGE, *duplicates}
    return unusual(conditions) or conditions & {OLD_CLUSTER} or conditions & telling


@dataclass(frozen=True)
class RunConditions:
    """The conditions that the first ``steps`` of a run have met. A run never loses any."""

    steps: int = 0
    met: frozenset[str] = frozenset()
    undelivered: Mapping[Message, int] = field(default_factory=dict)
    """How much more often each message was sent than delivered."""

    def after(self, steps: Iterable[MonitoredStep]) -> RunConditions:
        """The conditions after these further steps."""
        count, met, undelivered = self.steps, {*self.met}, Counter(self.undelivered)
        for step in steps:
            if not count and age_of([step.before]):
                met.add(OLD_CLUSTER)
            count += 1
            met.update(_of_event(step), _of_log(step))
            if isinstance(step.event, Receive):
                # The sending of a relayed read is not observed.
                if undelivered.setdefault(message := step.event.message, 1):
                    undelivered[message] -= 1
                else:
                    met.add(DUPLICATE + type(message).__name__)
            undelivered.update(each.message for each in step.outputs if isinstance(each, Send))
        return RunConditions(count, frozenset(met), undelivered)


def _of_event(step: MonitoredStep) -> Iterator[str]:
    if isinstance(step.event, Restart):
        yield RESTART
        if (disk := disk_of(step.before)) is not None and disk.writes:
            yield LOST_WRITE
    elif isinstance(step.event, Compact) and step.after != step.before:
        yield COMPACTION  # a library may keep the entries that its snapshot covers
    elif isinstance(step.event, TransferRequest):
        yield TRANSFER
    elif isinstance(step.event, ReadRequest):
        yield READ
        if not isinstance(step.before.role, Leader):
            yield FOLLOWER_READ


def _of_log(step: MonitoredStep) -> Iterator[str]:
    old, new = step.before.log, step.after.log
    # A library may send a snapshot without compacting its log.
    sent = {type(each.message) for each in step.outputs if isinstance(each, Send)}
    if new.snapshot_index > old.snapshot_index or InstallSnapshot in sent:
        yield COMPACTION
    elif isinstance(step.event, Receive) and new.term_at(old.last_index) != old.last_term:
        yield TRUNCATION
    # Every configuration is at first the last one in the log of a leader.
    if not isinstance(step.after.role, Leader) or not (members := new.members_at(new.last_index)):
        return
    if members != old.members_at(old.last_index):
        yield CHANGE
    if members.outgoing:
        yield JOINT
    if members.learners:
        yield LEARNER
    if len(members.voters) == 1:
        yield SINGLE_VOTER
    if not members.is_voter(step.node):
        yield LEADER_WITHOUT_VOTE


def of_step(step: MonitoredStep, servers: int) -> frozenset[tuple[str, str]]:
    """The values of `OF_STEPS` for a step in a cluster of this size."""
    state = step.before
    role = role_name(state.role)
    _, event, term, entry, _ = situation_of(ServerStateClass(role, ()), state, step.event)
    if isinstance(step.event, Receive):
        event = type(step.event.message).__name__
    members = state.log.members_at(state.log.last_index)
    parity = "odd" if (len(members.voters) if members else servers) % 2 else "even"
    values = zip(OF_STEPS, (role, event, term, entry, parity), strict=True)
    return frozenset((name, value) for name, value in values if value)
