"""The reference explorer against the compiled one, on generic systems and on Raft."""

from collections import Counter
from dataclasses import dataclass, replace
from typing import Any

from hypothesis import strategies as st

from model_check.kernel.engine.prepared import prepare
from model_check.kernel.explore import Budget
from model_check.kernel.system import System
from model_check.raft.check import Means, Setup, explore_system
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from tests.differential.harness import Comparison, assert_equal
from tests.differential.setups import core_of, cores, on_any_network, small_bounds, without_defaults
from tests.support.engines import assert_replays, by_reference, summary
from tests.support.random_systems import (
    LIMITS,
    NoSuchStep,
    RandomSystem,
    RetiringNodes,
    SymmetricNodes,
    random_systems,
)
from tests.support.same_verdicts import assert_same_verdict

MOST_STATES = 3000
"""A larger system is skipped, since the reference explorer is slow."""
FEWEST_STATES = 10
"""A smaller system is compared, but is trivial unless it has a violation."""


@dataclass(frozen=True)
class ExplorerCase:
    """A system, and the options of the compiled explorer."""

    subject: RandomSystem | Setup
    workers: int
    symmetry: bool | None
    eager: bool
    forget: bool

    def __str__(self) -> str:
        return "\n".join(f"{name}={without_defaults(each)}" for name, each in vars(self).items())


def _blind_to_dead_messages(system: RandomSystem) -> RandomSystem:
    """Without the property and the limit that would see the arrival of a dead message."""
    forms = tuple(each for each in system.forms if each is not NoSuchStep)
    limits = tuple(each for each in system.limits if each is not LIMITS[1])
    return replace(system, forms=forms, limits=limits)


@st.composite
def raft_setups(draw: st.DrawFn) -> Setup:
    """The core or a mutant. Few mutants violate a property in small bounds; more break a rule."""
    name = draw(st.none() | st.sampled_from([*ALL_MUTANTS]))
    core = draw(cores(most=2)) if name is None else core_of(ALL_MUTANTS[name])
    limit = st.sampled_from([None, None, 1, 2])
    bounds = replace(
        draw(small_bounds(core)), max_election_timeouts=draw(limit), max_heartbeats=draw(limit)
    )
    return replace(draw(on_any_network(bounds)), mutant=name, rules=draw(st.booleans()))


generic_systems = st.one_of(
    random_systems(),
    random_systems(of=SymmetricNodes),
    random_systems(of=RetiringNodes).map(_blind_to_dead_messages),
)


@st.composite
def cases(draw: st.DrawFn) -> ExplorerCase:
    subject = draw(raft_setups()) if draw(st.booleans()) else draw(generic_systems)
    is_reduced = subject.network in ("replayable", "once") and draw(st.booleans())
    return ExplorerCase(
        subject,
        workers=draw(st.integers(1, 3)),
        symmetry=draw(st.sampled_from([False, None, None])),
        eager=is_reduced and draw(st.booleans()),
        forget=is_reduced and draw(st.booleans()),
    )


def compare(case: ExplorerCase) -> Counter[str]:
    """All figures are equal. With a reduction, only the verdict and the milestones must be."""
    system: System[Any, Any, Any, Any, Any, Any] = case.subject.system()
    expected = by_reference(system, Budget(max_states=MOST_STATES))
    if expected.states >= MOST_STATES:  # even with a violation, its level may be unfinished
        return Counter()
    means = Means(
        workers=case.workers, symmetry=case.symmetry, eager=case.eager, forget=case.forget
    )
    # The limit turns a search that would never end into a disagreement.
    found = explore_system(system, Budget(max_states=100 * MOST_STATES), means)
    if case.eager or case.forget:
        assert_equal(reference=expected.verdict, compiled=found.verdict)
        assert_same_verdict(system, expected, found)
    else:
        assert_equal(reference=summary(expected), compiled=summary(found))
        if found.violation is not None:
            assert_replays(system, found)
    if expected.states < FEWEST_STATES and expected.violation is None:
        return Counter()
    kind = "Raft" if isinstance(case.subject, Setup) else "generic"
    verdict = "complete searches" if expected.violation is None else "violations"
    return Counter({f"{kind} {verdict}": 1, "states": expected.states})


COMPARISON = Comparison(
    name="explorers",
    cases=cases(),
    compare=compare,
    needs=("Raft complete searches", "generic complete searches", "generic violations"),
    cases_per_round=60,
    describe=str,
    prepare=prepare,
)
