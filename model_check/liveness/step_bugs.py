"""Reported bugs of liveness that are killed by a single step instead of a fair cycle.

Most only delay the cluster. One needs a snapshot and a restart, which the timing network lacks.

A mutant is killed if a step breaks a rule or a progress property (`spec.properties.progress`), and
no step of the unchanged core does so in the same cluster and bounds.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import cast

from model_check.kernel.counterexample import replayed
from model_check.kernel.explore import UNLIMITED, Budget, Exploration
from model_check.kernel.means import Means, explore_system
from model_check.kernel.network import Replayable
from model_check.liveness.mutants import LivenessBugVerdict
from model_check.raft.bounds import Bounds
from model_check.raft.check import RaftReplay
from model_check.raft.monitored import RuleProperty, StepChecker, monitored_system
from model_check.raft.mutants.node import MutantNode
from model_check.raft.own_core import mutant_named
from model_check.raft.system import RaftNetwork, RaftSystem
from raft_ref import Message
from raft_ref.disk import ServerEvent
from spec.properties.progress import PROGRESS


@dataclass(frozen=True, slots=True)
class StepBug:
    """A mutant, the rule or property that kills it, and where."""

    id: str
    breaks: str
    bounds: Bounds

    def system(self, *, with_bug: bool) -> RaftSystem:
        """The cluster, with all its rules and the progress properties."""
        mutant = mutant_named(self.id)
        checker = self.bounds.checker
        changes = mutant.substitutions if with_bug else ()
        node = MutantNode(self.bounds, replace(mutant, substitutions=changes))
        steps = StepChecker(self.bounds.servers, checker)
        properties = (*(RuleProperty(rule, steps) for rule in checker.rules), *PROGRESS)
        return monitored_system(node, cast(RaftNetwork, Replayable()), properties, checker)


_TWO_TERMS = Bounds(servers=2, max_term=2, values=1)
_ONE_CANDIDATE = Bounds(max_log=0, only_timeout=(1,))
_SHRINKING = Bounds(
    servers=2, values=1, only_timeout=(1,), membership="joint", configurations=("1",)
)

_BUGS = (
    StepBug("vote-reply-of-higher-term-ignored", "ReplyTermAdopted", _TWO_TERMS),
    StepBug("repeated-request-refused", "VoteRepeated", _TWO_TERMS),
    StepBug("acknowledges-in-old-term", "ACK-TERM", replace(_ONE_CANDIDATE, max_term=2)),
    StepBug("stale-rejection-rewinds", "NextIndexAboveMatch", replace(_TWO_TERMS, restarts=True)),
    StepBug(
        "recovery-append-does-not-reset-timer",
        "LeaderResetsTimer",
        replace(_TWO_TERMS, restarts=True),
    ),
    StepBug(
        "prevote-keeps-old-vote-set",
        "PREVOTE-QUORUM",
        replace(_ONE_CANDIDATE, servers=4, pre_vote=True),
    ),
    StepBug(
        "snapshot-written-log-not-truncated", "RESTART-LOG", replace(_TWO_TERMS, restarts=True)
    ),
    StepBug("checkquorum-any-config", "QUORUM-CHECK", replace(_SHRINKING, check_quorum=True)),
    StepBug(
        "transfer-to-non-voter",
        "TRANSFER-TARGET",
        replace(_SHRINKING, max_term=2, voters=1, learners=True, transfer=True),
    ),
    StepBug(
        "commit-not-reevaluated-after-removal",
        "ReplicatedEntryCommitted",
        replace(_SHRINKING, max_log=2, membership="single", effective="apply"),
    ),
)

STEP_BUGS: Mapping[str, StepBug] = {each.id: each for each in _BUGS}


@dataclass(frozen=True, slots=True)
class StepBugRun:
    """The explorations of a mutant and of the unchanged core."""

    bug: StepBug
    found: Exploration[ServerEvent, Message]
    of_core: Exploration[ServerEvent, Message]
    counterexample: RaftReplay | None

    @property
    def broken(self) -> str | None:
        """The rule or property that the mutant breaks first."""
        return None if self.found.violation is None else self.found.violation.property

    @property
    def verdict(self) -> LivenessBugVerdict:
        """A violation says nothing about the mutant unless the core has none."""
        if self.of_core.verdict != "holds" or self.found.verdict == "inconclusive":
            return "inconclusive"
        return "survived" if self.broken is None else "killed"


def run_step_bug(bug: StepBug, budget: Budget = UNLIMITED) -> StepBugRun:
    """Explore the mutant, and the unchanged core."""
    system = bug.system(with_bug=True)
    means = Means(symmetry=False)
    found = explore_system(system, budget, means)
    run = None if found.violation is None else replayed(system, found)
    of_core = explore_system(bug.system(with_bug=False), budget, replace(means, eager=True))
    return StepBugRun(bug, found, of_core, run)
