"""The cost of a finding: its consequences in a user's words, the worst first."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, TypeAlias, get_args

from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from spec.rules import RULES_BY_ID

CostKind: TypeAlias = Literal["safety", "failure", "progress", "unknown", "none"]
"""`safety`: a property is violated. `failure`: a server fails on a step. `progress`: the cluster
does not recover. `unknown`: the search for a consequence was not completed. `none`: it was, and
found nothing."""
COST_KINDS: tuple[CostKind, ...] = get_args(CostKind)
FailOn: TypeAlias = Literal["safety", "failure", "progress", "any"]
"""The least kind of finding that makes a command fail."""

ANSWERS = "ClientAnswers"
"""The only property of safety that the rules do not imply."""

_OUT_OF_ORDER = "applies entries twice, out of order or not at all"
DAMAGE: Mapping[str, str] = {
    "LeaderCompleteness": "loses a committed entry",
    "StateMachineSafety": "applies different entries at one index",
    "LinearizableReads": "answers a read with stale or uncommitted data",
    "StateMachineOrder": _OUT_OF_ORDER,
    "APPLY-ORDER": _OUT_OF_ORDER,
    "SNAPSHOT-APPLIED": _OUT_OF_ORDER,
    ANSWERS: "tells a client the wrong outcome of its write",
}
"""The violations that clients see in their data. Nothing worse is looked for. The two rules stand
for `StateMachineOrder` where lastApplied cannot be observed."""

SAFETY: Mapping[str, str] = {
    **DAMAGE,
    "ElectionSafety": "elects two leaders in one term",
    "LogMatching": "lets logs differ below an entry that they share",
    "LeaderAppendOnly": "lets a leader overwrite its own entries",
    "SnapshotsAreCommitted": "puts an uncommitted entry into a snapshot",
    "CommitStability": "takes back a commit",
    "LogTermOrder": "lets terms decrease along a log",
    "VoteOncePerTerm": "forgets or changes a vote",
    "MonotonicTerm": "returns to an earlier term",
    "ClientRedirection": "sends a client to a server that is not the leader",
}

HARM = "ElectionSafety", "LeaderCompleteness", "StateMachineSafety"
"""After two leaders or a wrong commit, correct servers break rules and fail, too."""

SPOILS_ANSWERS = *HARM, "LogMatching", "LeaderAppendOnly", "CommitStability", "MonotonicTerm"
"""After these, the answers of correct servers turn out wrong, too."""

CONSEQUENCES: Mapping[str, str] = {
    **SAFETY,
    TOTALITY: "crashes a server",
    PROGRESS: "can stop progress",
}
"""By the name of what is violated, the worst first."""

SURVIVED = "survived"
"""The first word of a failure that the implementation catches, after which it keeps running."""
THROWS = "throws an exception"
"""The consequence of such a failure."""

_RANKS = {name: rank for rank, name in enumerate(CONSEQUENCES)}


def risks_no_data(name: str) -> bool:
    """Whether this is a rule that a server can break and still be safe. The proof does not need the
    rules on reported members, but a server with the wrong members counts the wrong quorums."""
    rule = RULES_BY_ID.get(name)
    return bool(rule and rule.serves_liveness) and name not in ("MEMBERS-LATEST", "MEMBERS-APPLIED")


def rank(name: str) -> int:
    """The place of a violation among the `CONSEQUENCES`; a mere rule comes after all."""
    return _RANKS.get(name, len(_RANKS))


@dataclass(frozen=True, kw_only=True)
class Cost:
    """The consequences that were found for one cause of findings."""

    cause: int = 1
    """Its number in a report, from 1."""
    rules: tuple[str, ...]
    """The rules that it breaks."""
    violated: tuple[str, ...]
    """The `CONSEQUENCES` that runs have shown, the worst first."""
    steps: int = 0
    """The steps of the search for consequences."""
    stopped_by: str | None = None
    """Why that search was not completed."""
    fail_on: FailOn = "any"
    needs: tuple[str, ...] = ()
    """The conditions that all its runs have; see `model_check.findings.conditions`."""
    tolerated: tuple[str, ...] = ()
    """The rules that the run to its worst consequence breaks in a way that the profile allows."""
    hangs: bool = False
    """Whether a server that fails does not answer any more."""
    survives: bool = False
    """Whether all failures are `SURVIVED`."""

    @property
    def order(self) -> tuple[int, int]:
        """A key that puts the worst first."""
        is_safe = all(map(risks_no_data, self.rules))
        return COST_KINDS.index(self.kind), rank(self.violated[0]) if self.violated else is_safe

    @property
    def fails(self) -> bool:
        """Whether it is at least as bad as `fail_on`."""
        return self.fail_on == "any" or self.order[0] <= COST_KINDS.index(self.fail_on)

    @property
    def kind(self) -> CostKind:
        """The kind of the worst consequence."""
        if not self.violated:
            return "none" if self.stopped_by is None else "unknown"
        kinds: dict[str, CostKind] = {TOTALITY: "failure", PROGRESS: "progress"}
        return kinds.get(self.violated[0], "safety")

    @property
    def consequence(self) -> str:
        """The worst consequence in words."""
        return self._words(self.violated[0]) if self.violated else self._search()

    def __str__(self) -> str:
        """All consequences, and how far a worse one was looked for."""
        found = [*dict.fromkeys(map(self._words, self.violated))]
        is_final = bool(found) and self.violated[0] in DAMAGE
        is_searched = self.steps or self.stopped_by or not found
        return "; ".join([*found, *([self._search()] if is_searched and not is_final else [])])

    def _words(self, name: str) -> str:
        if name == TOTALITY and self.survives:
            return THROWS
        return "hangs a server" if name == TOTALITY and self.hangs else CONSEQUENCES[name]

    def _search(self) -> str:
        what = "nothing worse" if self.violated else "no consequence"
        if self.stopped_by is None:
            return f"{what} found within {self.steps:,} steps"
        return f"the search for consequences ended after {self.steps:,} steps: {self.stopped_by}"
