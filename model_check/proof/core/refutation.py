"""From a goal that is not proved to a run in which the real step breaks a rule.

``raft-ref prove core`` reports a bug only with such a run. A solver gives a state and an event for
which the goal fails (`_candidates`). Then a new server is led to that state, and is given the event
under the monitor of the rules (`_confirmed`). The *subject* is the code under proof.

Such a run has at most 104 servers, 100,000 entries, 2,000 rounds or reads, and 270 outstanding
writes. A bug that needs more gives the verdict ``unknown``.
"""

from collections.abc import Iterator
from contextlib import suppress
from itertools import chain
from typing import NamedTuple

from model_check.proof.core.cases import InterpretedCase, interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.history import (
    breach_soon_after,
    has_orderly_changes,
    led_to,
    may_arrive,
)
from model_check.proof.core.models import ModelSearch, StepInputs, universe_of
from model_check.proof.core.path_questions import call_of, questions_for
from model_check.proof.core.paths import large_style, paths_of, small_style
from model_check.proof.core.queries import GoalQueries
from model_check.proof.core.replay import MonitoredServerRun, RuleBreach, StepGivenUp
from model_check.proof.core.scope import ProofCase
from model_check.proof.core.stages import STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.wishes import (
    for_readers,
    has_one_leader,
    have_commands,
    holds_lease,
    is_plausible,
    of_a_run,
)
from model_check.proof.core.witnesses import (
    SERVERS_OF_A_WITNESS,
    WitnessSearch,
    WitnessSearchGivenUp,
)
from model_check.proof.interpreter.terms import TRUE, Sym, term_of
from model_check.proof.solvers import missing
from raft_ref import Leader

UNIVERSES = (5, 12, 24, 48, 104)
"""The most servers in a first search for a model, and in further ones."""
_BEYOND_MACHINE_WORDS = 2**64


class Refutation(NamedTuple):
    """The result of an attempt to refute a goal."""

    breach: RuleBreach | None
    example: StepInputs | None
    """Inputs for which the solver says that the goal fails. No run need lead to them."""


def refute(subject: ProofSubject, goals: CaseGoals, goal: CoreGoal) -> Refutation:
    """Look for inputs for which a goal fails, and for a run that shows the consequence."""
    example = None
    for inputs in _candidates(goals, goal):
        example = example or inputs
        with suppress(StepGivenUp):
            if (breach := _confirmed(subject, goals, inputs)) is not None:
                return Refutation(breach, inputs)
    return Refutation(None, example)


def tested(subject: ProofSubject, case: ProofCase) -> RuleBreach | None:
    """A broken rule on one of the paths that the core itself has in a case, with the fewest
    features with which the subject is refused. That needs no result of its interpretation."""
    if missing(("z3",)) or subject == ProofSubject() or case.stage in STAGES:
        return None
    for question in questions_for(case.features):
        own = question.case
        assert isinstance(own, ProofCase)
        if question.cover == "paths" and own.name == case.name and _has_refusal(subject, own):
            goals = CaseGoals(interpreted(own, ProofSubject()), is_exact=True)
            found = paths_of(question, (small_style, large_style), large=_BEYOND_MACHINE_WORDS)
            for inputs in chain.from_iterable(found.steps if found else ()):
                with suppress(StepGivenUp):
                    if (breach := _confirmed(subject, goals, inputs, depth=0)) is not None:
                        return breach
            return None
    return None


def _has_refusal(subject: ProofSubject, case: ProofCase) -> bool:
    return any(each.is_refusal for each in interpreted(case, subject).machine.mishaps)


def _candidates(goals: CaseGoals, goal: CoreGoal) -> Iterator[StepInputs]:
    step = goals.step
    consequences = list(_consequences(goals.step))
    fails = goal.assumed & goals.is_possible & is_plausible(step) & ~goal.formula
    with suppress(WitnessSearchGivenUp):
        yield from _small_candidates(step, fails, consequences)
    for size in universe_sizes(step, fails):
        universe = universe_of(size)
        wishes = [has_one_leader(step), *of_a_run(step), *for_readers(step, universe)]
        wishes.append(have_commands(step))
        search = ModelSearch(step, fails, universe, [*wishes, *consequences])
        if search.solve([], []):
            for consequence in consequences:
                if search.solve([consequence], [*wishes, *search.small()]):
                    yield from filter(None, [search.inputs()])
            return


def _small_candidates(
    step: InterpretedCase, fails: Sym, consequences: list[Sym]
) -> Iterator[StepInputs]:
    """Most bugs show with few servers and entries, and then a search needs no laws."""
    search = WitnessSearch(call_of(step), fails, _BEYOND_MACHINE_WORDS**2, milliseconds=3_000)
    if not search.solve([]):
        return
    readable = for_readers(step, [*map(term_of, SERVERS_OF_A_WITNESS)])
    usual = (has_one_leader(step), *of_a_run(step), *readable, have_commands(step))
    wishes = [*map(search.flag, usual), *search.distinct_commands(), *search.small_numbers()]
    for consequence in map(search.flag, consequences):
        if search.solve([consequence], wishes) and (found := search.inputs()):
            yield StepInputs._make(found[:3])


def universe_sizes(step: InterpretedCase, fails: Sym) -> Iterator[int]:
    """A large universe is costly, so it is tried only if it is the first that can have a model."""
    queries = GoalQueries("z3", 0, step.config.id)
    servers = step.config.count(step.config.is_server)
    yield UNIVERSES[0]
    for size in UNIVERSES[1:]:
        if not queries.hold([CoreGoal("invariant", "servers", fails, servers > size)]):
            yield size
            return


def _consequences(step: InterpretedCase) -> Iterator[Sym]:
    """The smallest example may be one in which a slip is harmless. Others are tried then."""
    before = step.before
    reads = step.config.has("read_index")
    yield TRUE
    yield reads
    yield reads & (before.term > 0) & before.term_at(before.commit).equals(before.term)
    if "lease_reads" in step.case.features and step.case.role is Leader:
        yield holds_lease(step)
    yield before.commit < before.last
    yield (before.base < before.commit) & (before.commit + 1 < before.last)


def _confirmed(
    subject: ProofSubject, goals: CaseGoals, inputs: StepInputs, depth: int = 2
) -> RuleBreach | None:
    """The broken rule on the way to these inputs, at their event, or within ``depth`` more events;
    None if there is none.
    """
    step = goals.step
    if inputs.config.changes_members and not has_orderly_changes(*inputs):
        return None
    first = inputs.state.log.snapshot_members
    run = led_to(MonitoredServerRun.start(subject, inputs.config, first), inputs.state)
    if run.breach is not None or type(run.state.role) is not step.case.role:
        return run.breach
    # The state may differ from the one that was wanted, so the event is checked again.
    try:
        valuation = step.valuation(inputs.config, run.state, inputs.event)
    except AttributeError, TypeError, ValueError:  # the step has made a value of another type
        return None
    if not valuation.value(goals.is_event & is_plausible(step)):
        return None
    if not may_arrive(run, inputs.event):
        return None
    run = run.after(inputs.event)
    return run.breach or breach_soon_after(run, depth)
