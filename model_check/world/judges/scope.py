"""Sums up what the runs of the world have checked, and what would make them check more.

The *world* is the Go program that simulates the cluster of a user's Raft. Which checks and faults
apply there depends on what the user's *adapter*, the glue code, provides: without its logs, for
example, Log Matching is not checked. `CheckScope` gets each run. It then tells the answer what was
left out, with advice, and whether too little was checked for a pass.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from msgspec.structs import astuple

from model_check.adequacy import ANSWERS, APPLYING
from model_check.support.advice import Advice
from model_check.world.judges.notes import LeftOut, Omission, RunSizes
from model_check.world.judges.records import Difference
from model_check.world.judges.run import WorldRun
from model_check.world.kits import GO_KIT, USE_SNAPSHOT_THRESHOLD, Kit
from raft_ref.support.text import listed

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

    kit: Kit = GO_KIT
    """The kit in whose terms it gives advice."""
    runs: int = 0
    checks: Counter[str] = field(default_factory=Counter)
    """The number of runs to which each check has applied."""
    goals: Counter[str] = field(default_factory=Counter)
    """The number of runs that show the goal of each scene."""
    sizes: RunSizes = field(default_factory=RunSizes)
    has: set[str] = field(default_factory=set)
    disk_faults: set[str] = field(default_factory=set)
    deviations: set[str] = field(default_factory=set)
    limits: dict[str, tuple[int, int]] = field(default_factory=dict)
    """The range of each limit that the runs have varied."""
    repeated: int = 0
    """The number of runs that were made twice."""
    excess_cost: int = 0
    """The `WorldRun.cost` of all runs beyond that of as many usual ones."""
    differences: list[Difference] = field(default_factory=list)
    warnings: dict[str, tuple[str, int]] = field(default_factory=dict)
    """By kind, the first text of a warning, and the number of runs that have one."""
    _misses: Counter[tuple[str, str]] = field(default_factory=Counter)
    _left_out: dict[str, Omission] | None = None
    _lacks: Counter[Omission] = field(default_factory=Counter)
    _wire_obstacles: Counter[str] = field(default_factory=Counter)
    _unjudged_gaps: int = 0
    _skips_repetitions: bool = False

    def add(self, run: WorldRun | None) -> None:
        """Count a run, unless another harness has made it."""
        if run is None:
            return
        self.runs += 1
        self.checks.update(run.checks)
        self.goals.update(run.goals)
        self._misses.update(run.missed.items())
        self.sizes = RunSizes(*map(max, astuple(self.sizes), astuple(run.sizes), strict=True))
        self.has |= run.has
        self.disk_faults |= run.disk_faults
        self.deviations |= run.deviations
        self.limits |= run.limits
        self.repeated += run.is_repeated
        self.excess_cost += run.cost - 1
        self.differences += filter(None, [run.difference])
        for kind, text in run.warnings.items():
            first, runs = self.warnings.get(kind, (text, 0))
            self.warnings[kind] = first, runs + 1
        self._lacks.update(run.lacks)
        if run.servers:  # otherwise the run has not come to its end
            own = {it.what: it for it in run.left_out}
            before = self._left_out
            # Keep only what every run has left out. None means that no run has ended yet.
            self._left_out = {it: own[it] for it in own if before is None or it in before}
        self._wire_obstacles.update(filter(None, [run.wire_obstacle]))
        self._unjudged_gaps += run.has_unjudged_gap
        self._skips_repetitions |= run.skips_repetitions

    def why_missed(self, scene: str) -> str:
        """Return the most frequent reason why the runs of a scene have missed its goal."""
        whys = (why for (name, why), _ in self._misses.most_common() if name == scene)
        return next(whys, "no run has played it to its end")

    def obstacles(self, reached: Mapping[str, int]) -> Iterator[str]:
        """Yield the reasons why these runs, which have ``reached`` such events, justify no pass."""
        if not self.checks:
            whys = (f" (messages: {why})" for why, _ in self._wire_obstacles.most_common(1))
            advice = self.kit.worded(Advice("show-anything"))
            if "read" in self.has:
                advice = "no run has answered a client"
            yield f"no check applies: {advice}{next(whys, '')}"
        elif not reached.get("committed entries"):
            is_hidden = self.has.isdisjoint({"read", "write"})
            how = Advice("show-commits") if is_hidden else None
            yield self.kit.with_advice("no run shows a committed command", how)
        else:
            # A run that ends early may lack anything.
            lacks = (lack for lack, runs in self._lacks.items() if 2 * runs > self.runs)
            for lack in lacks:
                problem = f"no run tests {lack.what}, since {lack.why}"
                yield self.kit.with_advice(problem, lack.advice)

    def unreported(self, *, is_program: bool) -> Iterator[tuple[str, Advice]]:
        """Yield the names of `model_check.adequacy.OF_ADAPTER` that no run has shown, with advice.
        The state machine of a program may show in its reads alone, as little else reaches it."""
        if not self.checks["acknowledged writes"]:
            yield ANSWERS, self._advice_on_writes
        shows = ["applied entries", "applied index", "state machines", *["reads"] * is_program]
        if not (any(self.checks[it] for it in shows) or "read-all" in self.has):
            yield APPLYING, Advice("show-applying")

    @property
    def _advice_on_writes(self) -> Advice:
        if "write" not in self.has:
            return Advice("define-write")
        return Advice("show-stale-read") if "read" in self.has else Advice("show-writes")

    @property
    def mostly_judges_messages(self) -> bool:
        """Whether the messages of nearly all runs were judged. A short run may have none."""
        return bool(self.checks["messages"]) and 10 * self._wire_obstacles.total() <= self.runs

    @property
    def has_fixed_threshold(self) -> bool:
        """Whether the Raft may take snapshots, and has never asked the world when to do so."""
        return any(it.advice == USE_SNAPSHOT_THRESHOLD for it in (self._left_out or {}).values())

    @property
    def unreached(self) -> list[LeftOut]:
        """The faults, commands and situations that no run has reached."""
        return [it.worded(self.kit) for it in (self._left_out or {}).values()]

    @property
    def checks_left_out(self) -> Iterator[LeftOut]:
        """The checks that have not applied, or only in part."""
        return (omission.worded(self.kit) for omission in self._omitted_checks())

    def _omitted_checks(self) -> Iterator[Omission]:
        if not self.checks:  # advice would be a guess, since the servers may not have started
            yield Omission(what="anything", why="no run has shown an answer, a state or a message")
            return
        yield from self._omitted_by_clients()
        yield from self._omitted_by_servers()

    def _omitted_by_clients(self) -> Iterator[Omission]:
        if not self.checks["reads"] and "read" in self.has:
            yield Omission(what="reads", why="no read was answered")
        elif not self.checks["reads"]:
            yield Omission(what="reads", advice=Advice("define-read"))
        if not self.checks["acknowledged writes"] and {"read", "write"} <= self.has:
            yield Omission(what="acknowledged writes", why="no run has both written and read")
        elif not self.checks["acknowledged writes"]:
            yield Omission(what="acknowledged writes", advice=self._advice_on_writes)

    def _omitted_by_servers(self) -> Iterator[Omission]:
        if missing := [name for name in _STATE_PARTS if not self.checks[name]]:
            what = "states" if len(missing) == len(_STATE_PARTS) else listed(missing, 4)
            yield Omission(what=what, advice=_advice_on_state(missing, self.kit))
        if not (self.checks["applied entries"] or self.checks["applied index"]):
            yield Omission(what="applied entries", advice=Advice("report-applied"))
        elif self._unjudged_gaps:
            why = f"a snapshot may explain them in {self._unjudged_gaps:,} runs"
            yield Omission(what="skipped entries", why=why, advice=Advice("report-restores-or-log"))
        if self._skips_repetitions:
            yield Omission(
                what="commands applied twice",
                why="skipped retries are reported as applied",
                advice=Advice("report-only-effects"),
            )
        lacking = self._wire_obstacles.total()
        if lacking and not self.mostly_judges_messages:
            what = f"messages of {lacking:,} runs" if self.checks["messages"] else "messages"
            yield Omission(what=what, why=self._wire_obstacles.most_common(1)[0][0])


def _advice_on_state(unchecked: Sequence[str], kit: Kit) -> Advice:
    """Return which parts of its state a server must show for the ``unchecked`` properties."""
    shown = {part for name in FIGURE_3 - {*unchecked} for part in _STATE_PARTS[name]}
    needed = dict.fromkeys(part for name in unchecked for part in _STATE_PARTS[name])
    lacking = [part for part in needed if part not in shown]
    parts = (", ".join(map(kit.state_part, lacking)) or "all parts",)
    return Advice("report-state", parts)
