"""The configurations that an operator asks for, one after the other.

The operator has no state. It reads its progress from the log of the leader that it asks, so it asks
again for a change that was lost with an earlier leader.

It may repeat a request, or stop asking, at any time.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise

from raft_ref import ChangeRequest, Log, Members
from raft_ref.features import MEMBERSHIP

FIXED = "fixed"


def parse_configurations(servers: int, text: str) -> tuple[Members, ...]:
    """Read a list such as ``1+2,1+2+L3,1+2+3``, in which ``L3`` is a learner; `FIXED` is empty.

    Raises:
        ValueError: if ``text`` is no such list.
    """
    found = []
    ids = range(1, servers + 1)
    for part in () if text == FIXED else text.split(","):
        words = part.strip().split("+")
        voters = frozenset(each for each in ids if str(each) in words)
        learners = frozenset(each for each in ids if f"L{each}" in words)
        if not voters or len(voters | learners) != len(words):
            raise ValueError(
                f"members: {part!r} must be different servers of 1 to {servers}, at least one of "
                "them a voter, such as 1+2 or 1+L2"
            )
        found.append(Members(voters, learners=learners))
    if any(old == new for old, new in pairwise(found)):
        raise ValueError("members: each configuration must differ from the one before it")
    return tuple(found)


@dataclass(frozen=True, slots=True)
class Reconfigurations:
    """The requests of an operator to servers with these ``features``.

    Raises:
        ValueError: if such servers cannot make the changes.
    """

    configurations: tuple[Members, ...]
    """The initial one first; none if the members are fixed."""
    features: frozenset[str]

    def __post_init__(self) -> None:
        if self.configurations and not self.features & MEMBERSHIP:
            raise ValueError("--members needs the feature single or joint")
        if not self.configurations and self.features & {*MEMBERSHIP, "members_on_apply"}:
            raise ValueError("the features single, joint and on-apply need --members")
        # Snapshots would hide the operator's progress.
        if self.configurations and "snapshots" in self.features:
            raise ValueError("--members cannot be combined with snapshots; raft-ref check has both")
        needs_joint = any(self.request(each + 1).members.outgoing for each in range(self.count))
        if needs_joint and "joint_consensus" not in self.features:
            raise ValueError("members: a change of several voters needs the feature joint")

    @property
    def count(self) -> int:
        """The number of changes."""
        return len(self.configurations[1:])

    def request(self, number: int, *, is_repeated: bool = False) -> ChangeRequest:
        """The request for a change, counted from 1. It is joint only if it has to be, and then
        its repetition leaves the joint configuration."""
        old, new = self.configurations[number - 1 : number + 1]
        most = 1 if "single_server_changes" in self.features else 0
        is_direct = is_repeated or len(old.voters ^ new.voters) <= most
        return ChangeRequest(new if is_direct else replace(new, outgoing=old.voters))

    def done(self, log: Log, index: int) -> int:
        """The number of changes that are complete in ``log`` up to ``index``."""
        return sum(old != new and not new.outgoing for old, new in _changes(log, index))

    def askable(self, log: Log) -> Iterator[int]:
        """The changes that a leader may be asked for: the next, and the last one again, as after a
        lost answer. Repeating ends once a repetition was appended, so that logs stay bounded."""
        if not self.count or (is_joint(log) and "auto_leave" in self.features):
            return
        done = self.done(log, log.last_index)
        if done < self.count:
            yield done + 1
        is_new = all(old != new for old, new in _changes(log, log.last_index))
        if 0 < done <= self.count and is_new and not is_joint(log):
            yield done


def is_joint(log: Log) -> bool:
    """Whether the last configuration in ``log`` is a joint one."""
    members = log.members_at(log.last_index)
    return members is not None and bool(members.outgoing)


def _changes(log: Log, index: int) -> Iterator[tuple[Members, Members]]:
    named = (log.snapshot_members, *(each.members for each in log.entries[:index]))
    return pairwise(filter(None, named))
