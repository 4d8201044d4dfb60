"""A stall: the finding that a cluster makes no progress although all faults have ended.

A test run ends with a fault-free *healing phase* (`model_check.simulator.healing`), in which the
cluster must reach some *goals*, such as a leader and a commit. A `Stall` records the goal that it
has missed, and the *symptom*, the way in which it is stuck. Reports, saved runs and the user's file
of accepted findings (the *baseline*) store these names.
"""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from model_check.findings.lasting_fault import LastingFault
from model_check.findings.promises import LibraryPromise
from model_check.kernel.monitor import Violation
from raft_ref import NodeId
from raft_ref.types import ReadId

PROGRESS = "Progress"
"""The name of the property that a `Stall` violates."""

STATEMENT = (
    "Once links work, disks finish and timers fire fairly, a leader is elected, commands are "
    "committed, all members catch up, and reads, changes and transfers end (§2, §5.6)."
)
"""The statement of that property, as users see it."""

type GoalKey = Literal[
    "no-leader",
    "command-refused",
    "transfer-pending",
    "not-committed",
    "not-caught-up",
    "not-applied",
    "joint-not-left",
    "transfer-refused",
    "read-dropped",
    "read-pending",
    "leave-joint-refused",
    "down-removal-refused",
    "promotion-refused",
    "addition-refused",
    "removal-refused",
    "change-refused",
    "new-read-pending",
    "read-refused",
    "log-grows",
    "leader-deposed",
    "leader-ignored",
    "call-open",
]
"""The stable name of a missed goal. Baselines store these names, so they never change."""

QUORUM_GOALS: tuple[GoalKey, ...] = "no-leader", "not-committed", "not-caught-up"
"""One stuck server makes a cluster miss any of these, depending on whether a quorum needs it."""

TERM_NOT_LEARNT = "term-not-learnt"
"""The symptom of a member that ignores the leader from a later term. It has all `QUORUM_GOALS`."""
NON_VOTER_SILENT = "non-voter-silent"
"""The symptom of an election that needs a server which has not learnt of its vote, and ignores
the candidate."""
NO_HEARTBEATS = "no-heartbeats"
"""The symptom of leaders that send nothing when their heartbeats are due."""

HealingWorkload = Literal["none", "command", "change", "transfer", "wait", "all"]
"""The requests of a healing phase to a cluster that has caught up; see
`model_check.simulator.healing.goals`."""


class StuckRead(NamedTuple):
    """A read that a server neither answers nor refuses."""

    server: NodeId
    id: ReadId | None = None
    """The id of the read; None for the new reads that the healing phase sends."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Stall(Violation):
    """The violation of `PROGRESS` by a healing phase that has missed a goal.

    No single action shows a stall. So a replay takes the actions before the phase, and then runs
    the phase again.
    """

    begins: int
    """The number of actions before the healing phase."""
    down: frozenset[NodeId] = frozenset()
    """The servers that stay cut off during the phase."""
    timeouts: int
    """The length of the phase, in election timeouts."""
    cycle: int | None = None
    """The number of actions before the servers begin to repeat themselves; None if they do not.
    The run ends after the first repetition."""
    is_exact: bool = False
    """Whether all servers return to the same states in the cycle, so that it never ends."""
    goal: str = ""
    """The missed goal, in words."""
    key: GoalKey | None = None
    """The stable name of the missed goal."""
    read: StuckRead | None = None
    """The read that keeps the goal from being reached, if a read does."""
    evidence: str = ""
    """The part of the explanation that says why the goal should have been reached."""
    workload: HealingWorkload = "all"
    symptom: str = ""
    """The stable name of the way in which the cluster is stuck; empty if only the goal is known."""
    obstacle: str = ""
    """The symptom in words: what is refused, repeated or left undone."""
    promise: LibraryPromise | None = None
    """The library's documented guarantee, if the missed goal is that a call ends."""
    other_symptom: str = ""
    """A less exact symptom that the run shows too, under which a baseline may have the stall."""
    fault: LastingFault | None = None
    """The fault that lasts during the phase, if one does."""
    is_limit: bool = False
    """Whether no progress is owed under that fault, so that the stall is no finding."""
    cure: str = ""
    """The feature or the change that would end a stall under that fault."""

    @property
    def label(self) -> str:
        """The name that stalls share if they probably have one cause."""
        return f"{PROGRESS}: {self.symptom or self.key}"
