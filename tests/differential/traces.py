"""Play against the trace checker: both check the same run of the core or of a mutant."""

from collections import Counter
from dataclasses import dataclass, replace
from functools import lru_cache
from random import Random
from typing import Any, NamedTuple, cast

from hypothesis import strategies as st

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.mutants.node import MutantNode
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import RaftAction, RaftNode
from model_check.stepped.confirming.finding import monitored_steps
from model_check.stepped.play.player import Played, Player
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.setup import AdapterSetup
from model_check.trace.verdict import TraceVerdict
from spec.observation.extensions.disk import Acknowledged
from tests.differential.harness import Comparison, assert_equal
from tests.differential.local_adapter import LocalAdapter
from tests.differential.setups import core_of, cores, without_defaults
from tests.support.record_traces import trace_of
from tests.support.seeded_runs import random_runs
from tests.support.trace_lines import verdict_on
from tests.support.walks import walk

MUTANTS = [name for name, each in ALL_MUTANTS.items() if not each.is_of_disk]
"""`trace_of` writes only synchronous steps."""
FIELDS = ("voted_for", "role", "commit_index", "current_term", "log")
WALK_ATTEMPTS = 150


@dataclass(frozen=True)
class TraceCase:
    """The actions of a run of the core, and the servers on which they are played."""

    bounds: Bounds
    mutant: str | None
    actions: tuple[RaftAction, ...]
    hidden: tuple[str, ...]
    """The fields that a second, partial trace leaves out."""

    def __str__(self) -> str:
        servers = f"{without_defaults(self.bounds)}, mutant={self.mutant}"
        return "\n".join([f"{servers}, hidden={self.hidden}", *map(repr, self.actions)])


class Accusation(NamedTuple):
    """The first step that Raft does not allow, counted from 1, and the rule that it breaks."""

    step: int
    rule: str


@st.composite
def wide_bounds(draw: st.DrawFn, mutant: str | None) -> Bounds:
    """Bounds that a run hardly ever reaches."""
    if mutant is None:
        core: dict[str, Any] = {**draw(cores(most=6)), "disk": "sync"}
        servers = draw(st.sampled_from([3, 3, 2, 4, 5, 1]))
        voters = draw(st.integers(1, servers)) if "membership" in core else None
    else:
        own = ALL_MUTANTS[mutant]
        core, servers, voters = core_of(own), own.bounds.servers, own.bounds.voters
    wide = Bounds(servers=servers, voters=voters, max_term=20, max_log=30, max_rounds=30, **core)
    return replace(wide, restarts=True, redirects=True, learners=wide.membership != "none")


@lru_cache(maxsize=8)  # Hypothesis often varies only the actions that it keeps
def random_actions(bounds: Bounds, seed: int, *, is_walk: bool) -> list[RaftAction]:
    """A walk has the events of all extensions. The other kind of run changes leaders often."""
    chance = Random(seed)  # noqa: S311 - no secret
    if is_walk:
        return cast("list[RaftAction]", walk(bounds, chance, WALK_ATTEMPTS).actions)
    return random_runs("partitions", bounds, 1, seed)[0]


@st.composite
def cases(draw: st.DrawFn) -> TraceCase:
    mutant = draw(st.sampled_from(MUTANTS)) if draw(st.integers(0, 2)) else None
    bounds, hidden = draw(wide_bounds(mutant)), draw(st.frozensets(st.sampled_from(FIELDS)))
    actions = random_actions(bounds, draw(st.integers(0, 2**32)), is_walk=draw(st.booleans()))
    if mutant and mutant in recorded_runs() and draw(st.booleans()):  # few bugs show by chance
        actions = [*recorded_runs()[mutant], *actions]
    # A draw for each action lets Hypothesis remove any of them.
    kept = tuple(each for each in actions if draw(st.integers(0, 39)))
    return TraceCase(bounds, mutant, kept, tuple(sorted(hidden)))


def play(case: TraceCase) -> Played:
    bounds = case.bounds
    core = RaftNode(bounds) if case.mutant is None else MutantNode(bounds, ALL_MUTANTS[case.mutant])
    # As on the command line: the options of the core are the adapter's to declare.
    space = Setup(bounds=Bounds(servers=bounds.servers, voters=bounds.voters), rules=True)
    setup = AdapterSetup(adapter=LocalAdapter.of(core), space=space)
    return Player(setup).play(case.actions)


def by_play(played: Played) -> Accusation | None:
    finding = played.finding
    if finding is None or finding.is_failure:
        return None
    name = finding.violation.property if finding.breach is None else finding.breach.rule.id
    return Accusation(len(played.run.moments), name)


def by_trace(verdict: TraceVerdict, servers: int) -> Accusation | None:
    if verdict.violation is None:
        return None
    # The first steps of a trace are the starts of its servers.
    position = [*verdict.trace.steps].index(verdict.violation.step)
    return Accusation(position - servers + 1, verdict.violation.name)


def completed_steps(played: Played) -> AdapterReplay:
    """The run without a last step in which a server failed: that has no line in a trace."""
    if played.finding is not None and played.finding.is_failure:
        return replace(played.run, moments=played.run.moments[:-1])
    return played.run


def first_lost_write(run: AdapterReplay) -> int | None:
    """The first restart, counted from 1, that loses a write on which nothing has depended."""
    for number, step in enumerate(monitored_steps(run), start=1):
        if step and any(isinstance(each, Acknowledged) for each in step.outputs):
            return number
    return None


def compare(case: TraceCase) -> Counter[str]:
    """Both accuse the same step of breaking the same rule, or none; neither accuses the core.

    A partial trace may hide a fault, but must not accuse a step that play allows. Only play allows
    a `first_lost_write`, since these traces claim that each step's writes are durable.
    """
    played = play(case)
    assert case.mutant is not None or played.finding is None, f"play accuses the core: {played}"
    run, expected = completed_steps(played), by_play(played)
    if not run.moments:
        return Counter()
    features, servers = case.bounds.needed_features, case.bounds.servers
    lines = [*trace_of(run, frozenset(), features)]
    whole = verdict_on(lines)
    accused = by_trace(whole, servers)
    if lost := first_lost_write(run):
        assert accused is not None, "a synchronous trace may not lose a write"
        assert_equal(lost_write=lost, trace=accused.step)
        expected = accused
    assert_equal(play=expected, trace=accused)
    assert whole.verdict != "inconclusive", f"a complete trace is inconclusive {whole.reason}"
    if case.hidden:
        partial = [*trace_of(run, frozenset(case.hidden), features)]
        partial[: servers + 1] = lines[: servers + 1]  # the format requires complete first states
        found = by_trace(verdict_on(partial), servers)
        if found is not None:
            assert_equal(play=expected and expected.step, partial_trace=found.step)
    if expected is not None:
        return Counter({"broken rules": 1, "steps": len(run.moments)})
    if "election" in played.coverage.reached:
        return Counter({"correct runs with a leader": 1, "steps": len(run.moments)})
    return Counter()


COMPARISON = Comparison(
    name="traces",
    cases=cases(),
    compare=compare,
    needs=("broken rules", "correct runs with a leader"),
    cases_per_round=60,
    describe=str,
)
