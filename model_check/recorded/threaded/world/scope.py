"""Sums up what the runs of the world have checked, and what would make them check more."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from model_check.recorded.threaded.world.judges import WorldRun
from model_check.recorded.threaded.world.notes import LeftOut
from model_check.recorded.threaded.world.records import Difference
from raft_ref.files.text import listed

_STATE_PARTS = {
    "ElectionSafety": ("Term", "Role"),
    "LeaderAppendOnly": ("Term", "Role", "Log"),
    "LogMatching": ("Log",),
    "LeaderCompleteness": ("Term", "Role", "Log", "Commit"),
    "StateMachineSafety": ("Log", "Commit"),
}
"""The fields of the adapter's ``State`` that each property of Figure 3 needs."""
FIGURE_3 = frozenset(_STATE_PARTS)


@dataclass
class CheckScope:
    """The checks and faults of all runs so far."""

    runs: int = 0
    checks: Counter[str] = field(default_factory=Counter)
    """The number of runs to which each check has applied."""
    has: set[str] = field(default_factory=set)
    disk_faults: set[str] = field(default_factory=set)
    deviations: set[str] = field(default_factory=set)
    repeated: int = 0
    """The number of runs that were made twice."""
    excess_cost: int = 0
    """The `WorldRun.cost` of all runs beyond that of as many usual ones."""
    differences: list[Difference] = field(default_factory=list)
    warnings: dict[str, tuple[str, int]] = field(default_factory=dict)
    """By kind, the first text of a warning, and the number of runs that have one."""
    _left_out: dict[str, LeftOut] | None = None
    _lacks: Counter[LeftOut] = field(default_factory=Counter)
    _wire_obstacles: Counter[str] = field(default_factory=Counter)
    _unjudged_gaps: int = 0
    _skips_repetitions: bool = False

    def add(self, run: WorldRun | None) -> None:
        """Count a run, unless another harness has made it."""
        if run is None:
            return
        self.runs += 1
        self.checks.update(run.checks)
        self.has |= run.has
        self.disk_faults |= run.disk_faults
        self.deviations |= run.deviations
        self.repeated += run.is_repeated
        self.excess_cost += run.cost - 1
        self.differences += filter(None, [run.difference])
        for kind, text in run.warnings.items():
            first, runs = self.warnings.get(kind, (text, 0))
            self.warnings[kind] = first, runs + 1
        self._lacks.update(run.lacks)
        if run.servers:  # otherwise the run has not come to its end
            own, before = {it.what: it for it in run.left_out}, self._left_out
            self._left_out = {it: own[it] for it in own if before is None or it in before}
        self._wire_obstacles.update(filter(None, [run.wire_obstacle]))
        self._unjudged_gaps += run.has_unjudged_gap
        self._skips_repetitions |= run.skips_repetitions

    def obstacles(self, reached: Mapping[str, int]) -> Iterator[str]:
        """Yield the reasons why these runs, which have ``reached`` such events, justify no pass."""
        if not self.checks:
            whys = (f" (messages: {why})" for why, _ in self._wire_obstacles.most_common(1))
            advice = "give the adapter a State, Applied, or Write and Read"
            if {"read", "write"} <= self.has:
                advice = "no run has answered a client"
            yield f"no judge applies: {advice}{next(whys, '')}"
        elif not reached.get("committed entries"):
            yield (
                "no run shows a committed command: if the Raft commits, give the adapter Write, "
                "Applied, or a State with Log and Commit"
            )
        else:
            # A run that ends early may lack anything.
            lacks = (lack for lack, runs in self._lacks.items() if 2 * runs > self.runs)
            yield from (f"no run tests {it.what}, since {it.why}: {it.how}" for it in lacks)

    @property
    def mostly_judges_messages(self) -> bool:
        """Whether the messages of nearly all runs were judged. A short run may have none."""
        return bool(self.checks["messages"]) and 10 * self._wire_obstacles.total() <= self.runs

    @property
    def has_fixed_threshold(self) -> bool:
        """Whether the Raft may take snapshots, and has never asked the world when to do so."""
        return "different snapshot thresholds" in (self._left_out or ())

    @property
    def unreached(self) -> list[LeftOut]:
        """The faults, commands and situations that no run has reached."""
        return [*(self._left_out or {}).values()]

    @property
    def checks_left_out(self) -> Iterator[LeftOut]:
        """The checks that have not applied, or only in part."""
        if not self.checks:  # advice would be a guess, since the servers may not have started
            yield LeftOut(what="anything", why="no run has shown an answer, a state or a message")
            return
        if not self.checks["reads"]:
            why = "no read was answered" if "read" in self.has else ""
            yield LeftOut(what="reads", why=why, how="" if why else "give Read")
        if not self.checks["acknowledged writes"]:
            how = "give Read or Applied" if "write" in self.has else "give Write"
            yield LeftOut(what="acknowledged writes", how=how)
        if missing := [name for name in _STATE_PARTS if not self.checks[name]]:
            known = {it for name in FIGURE_3 - {*missing} for it in _STATE_PARTS[name]}
            parts = {it: None for name in missing for it in _STATE_PARTS[name] if it not in known}
            what = "states" if len(missing) == len(_STATE_PARTS) else listed(missing, 4)
            yield LeftOut(what=what, how=f"give a State with {', '.join(parts) or 'all parts'}")
        if not self.checks["applied entries"]:
            yield LeftOut(what="applied entries", how="give Applied, or call Apply")
        elif self._unjudged_gaps:
            why = f"a snapshot may explain them in {self._unjudged_gaps:,} runs"
            yield LeftOut(what="skipped entries", why=why, how="call Restore, or report the Log")
        if self._skips_repetitions:
            why, how = (
                "Apply also gets skipped retries",
                "call Apply only if a command takes effect",
            )
            yield LeftOut(what="commands applied twice", why=why, how=how)
        lacking = self._wire_obstacles.total()
        if lacking and not self.mostly_judges_messages:
            what = f"messages of {lacking:,} runs" if self.checks["messages"] else "messages"
            yield LeftOut(what=what, why=self._wire_obstacles.most_common(1)[0][0])
