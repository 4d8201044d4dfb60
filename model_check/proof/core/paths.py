"""A witness for every path of the core: concrete inputs with which the real step takes it.

``raft-ref prove paths`` calls `paths_of` for each *case*: a role and a kind of event, such as "a
follower receives AppendEntries". `refutation` calls it, too, for inputs to try on the real code.

A *path* is the way that a step goes at each branch of the source, outside the repeated part of a
loop: how many peers or entries there are makes no other path. The solver lists the paths of a case
that the proof's assumptions allow. If these contradicted each other, it would find none.

Each feature multiplies the paths. So with all of them, only each *outcome* gets a witness: each
way at a branch, and each statement, also within a loop, for each call that leads there.

Leases, follower reads and changes on apply are left out. Witnesses are searched among small inputs
only. For all but 15 cases, z3 proves that larger inputs add no further path.

With membership changes, the proof cuts a step into its *head*, which handles the event, and the
*stages*, the functions that follow it (`stages`). It replaces two functions that search the log by
formulas, their *contracts* (`contracts`). Each of these parts is a case here, too. A stage is no
step, so its witnesses give no test vectors. These come from the outcomes of whole steps.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from model_check.proof.core.calls import InterpretedCall, valuation_of
from model_check.proof.core.cases import InterpretedCase, interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import StepInputs
from model_check.proof.core.path_questions import PathQuestion, call_of
from model_check.proof.core.queries import Effort, GoalQueries
from model_check.proof.core.scope import ProofCase, cases_of, cases_with_changes, has_changes
from model_check.proof.core.side_cases import SideCase
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.wishes import (
    for_readers,
    has_legal_members,
    have_commands,
    is_plausible,
    of_a_run,
)
from model_check.proof.core.witnesses import (
    SERVERS_OF_A_WITNESS,
    WitnessSearch,
    WitnessSearchGivenUp,
    has_ghost,
    opposite,
)
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.terms import (
    TRUE,
    ZERO,
    Sym,
    conjunction,
    conjuncts,
    disjunction,
    term_of,
)

LARGE = 2**32
"""The terms of a large witness exceed this, and so do its indexes if a log may be compacted. They
stay below 2**53, so JSON represents them exactly in every language."""
_EFFORTS = (Effort(0, 2_000), Effort(1, 2_000))
"""The attempts to prove that no path is missing, of 2,000 ms each. The second gives the solver more
instances of the laws on collections."""

type Witness = tuple[Any, ...]
"""The arguments of a call; those of a step are `StepInputs`."""


@dataclass(frozen=True, slots=True)
class CasePaths:
    """The answer to a question."""

    question: PathQuestion
    witnesses: tuple[tuple[Witness, ...], ...]
    """For each path that was listed and has one."""
    steps: tuple[tuple[StepInputs, ...], ...]
    """The witnesses in a style, for each path that has some: whole steps with legal members."""
    without_witness: int
    """The paths that were listed and have none; at least 1 if the solver gave up."""
    disagreements: tuple[Witness, ...]
    """Witnesses for which Python's result is not the interpreter's."""
    covered: int
    """The number of paths or outcomes that have a witness."""
    is_whole: bool
    """Whether it is proved that inputs of any size have no others."""


class WitnessWishes(NamedTuple):
    """The flags from which a style of witnesses chooses."""

    usual: list[str]
    """For a state and an event that a cluster may have."""
    readable: list[str]
    small: list[str]
    large: list[str]
    """For large numbers, and for comparisons that are decided by a difference of 1."""


type WitnessStyle = Callable[[WitnessWishes], list[str]]


def small_style(own: WitnessWishes) -> list[str]:
    """Witnesses that are easy to read."""
    return [*own.usual, *own.readable, *own.small]


def large_style(own: WitnessWishes) -> list[str]:
    """Witnesses for overflows and errors by one."""
    return [*own.usual, *own.large, *own.readable]


def paths_of(
    question: PathQuestion, styles: Sequence[WitnessStyle] = (), large: int = LARGE
) -> CasePaths | None:
    """A witness for each path in each style; without ``styles``, any witness. None if the feature
    that is on makes no difference to the case."""
    if isinstance(case := question.case, SideCase):  # no step: a contract, or the disk's code
        goals, _, call = case.goals(ProofSubject(), case.features)
        assert call is not None
        return _PathListing(question, call, goals[-1].assumed, ZERO, large).answer()
    step = _traced(case)
    if question.feature and not _is_affected(step, question.feature):
        return None
    assumed = CaseGoals(step, is_exact=True).of_types.assumed
    assumed &= step.config.has(question.feature) if question.feature else TRUE
    assumed &= has_legal_members(step) if question.part == "staged step" else TRUE
    listing = _PathListing(question, call_of(step), assumed, step.config.id, large)
    if styles and question.part != "stage":
        listing.use(styles, step, large)
    return listing.answer()


def _traced(case: ProofCase) -> InterpretedCase:
    contracts = CONTRACTS if has_changes(case.features) else ()
    return interpreted(case, ProofSubject(), traces=True, contracts=contracts)


def _is_affected(step: InterpretedCase, feature: str) -> bool:
    """Whether a statement or a branch depends on an input that only a feature brings."""
    plain = step.case._replace(features=step.case.features - {feature})
    is_case = plain in (*cases_of(plain.features), *cases_with_changes(plain.features))
    return not is_case or not _deciding(step) <= _plainly_deciding(plain)


def _deciding(step: InterpretedCase) -> set[str]:
    every = subterms(_outcomes(step.machine), lambda _: True)
    return {
        it.data.name for it in every if it.op == "apply" and not it.data.name.startswith("loop")
    }


@cache
def _plainly_deciding(case: ProofCase) -> set[str]:
    return _deciding(_traced(case))


def _outcomes(machine: SymbolicMachine) -> list[Sym]:
    ways = (it.when & way for it in machine.branches for way in (it.condition, ~it.condition))
    return list(dict.fromkeys((*ways, *(when for when, _ in machine.statements or ()))))


class _PathListing:
    def __init__(
        self, question: PathQuestion, call: InterpretedCall, assumed: Sym, pivot: Sym, large: int
    ) -> None:
        self._question = question
        self._call = call
        self._assumed = assumed
        self._pivot = pivot
        """The server that takes the step, which the solver's laws on counts treat separately."""
        # A head and its stages may append two entries. With the default ``large``, the bound on
        # numbers is just below 2**53.
        added = 2 if question.part == "staged step" else 1
        self._search = search = WitnessSearch(call, assumed, (large << 21) - 1_000, added)
        self._is_of_paths = question.cover == "paths"
        # A turn is the formula that a branch is reached and its condition holds. A path is a truth
        # value for each turn, and a flag is the solver's name for a formula.
        turns = [each.when & each.condition for each in call.machine.branches]
        self._turns = [*dict.fromkeys(turns if self._is_of_paths else _outcomes(call.machine))]
        self._flags = [*map(search.flag, self._turns)]
        self._styles: list[list[str]] = []
        self._legal: list[str] = []
        """The flags that all witnesses in a style have."""
        # `_takes` evaluates the assumptions on each witness, so as not to trust the solver. It must
        # skip those on ghost variables, for which a witness has no values.
        self._checked = conjunction(it for it in conjuncts(assumed) if not has_ghost(it))
        self._paths: list[list[bool]] = []
        self._witnesses: list[tuple[Witness, ...]] = []
        self._steps: list[tuple[StepInputs, ...]] = []

    def use(self, styles: Sequence[WitnessStyle], step: InterpretedCase, large: int) -> None:
        """Look for witnesses in these styles."""
        search = self._search
        usual = [is_plausible(step), *of_a_run(step), have_commands(step)]
        readable = for_readers(step, [*map(term_of, SERVERS_OF_A_WITNESS)])
        are_large = [step.before.term > large, step.before.base > large, *_are_tight(self._turns)]
        wishes = WitnessWishes(
            [*map(search.flag, usual), *search.distinct_commands()],
            [*map(search.flag, readable)],
            search.small_numbers(),
            [*map(search.flag, are_large)],
        )
        self._styles = [each(wishes) for each in styles]
        self._legal = [search.flag(has_legal_members(step))] if step.case.stage else []

    def answer(self) -> CasePaths:
        is_listed = False
        with suppress(WitnessSearchGivenUp):
            self._run()
            is_listed = True
        found = tuple(filter(None, self._witnesses))
        steps = tuple(filter(None, self._steps))
        wrong = tuple(it for several in found for it in several if not self._call.agrees(it))
        lacking = len(self._witnesses) - len(found) + (not is_listed)
        is_whole = not lacking and self._question.part != "staged step" and self._is_whole()
        return CasePaths(self._question, found, steps, lacking, wrong, self._covered(), is_whole)

    def _run(self) -> None:
        """The paths of legal inputs come first. Any others get a witness, too, but in no style."""
        rest = dict.fromkeys(self._flags)
        for needed, styles in [(self._legal, self._styles), *([([], [])] if self._legal else [])]:
            while self._search.solve(needed):
                path = self._take(needed, styles)
                rest = dict.fromkeys(each for each in rest if each not in path)
                # The next model must differ from this path, or have an outcome not yet seen.
                self._search.require_any(map(opposite, path) if self._is_of_paths else rest)

    def _take(self, needed: list[str], styles: list[list[str]]) -> list[str]:
        """Note the path of the last model with its witnesses. Returns its flags."""
        search = self._search
        ways = self._search.truths(self._flags)
        path = [it if way else opposite(it) for it, way in zip(self._flags, ways, strict=True)]
        found = [search.inputs() for each in styles if search.solve([*path, *needed], each)]
        taking = (it for it in found or [search.inputs()] if it and self._takes(it, ways))
        self._witnesses.append(tuple(dict.fromkeys(taking)))
        self._steps.append(tuple(map(StepInputs._make, self._witnesses[-1] if styles else ())))
        self._paths.append(ways)
        return path

    def _takes(self, inputs: Witness, ways: list[bool]) -> bool:
        value = valuation_of(self._call.inputs, inputs).value
        return bool(value(self._checked)) and [bool(value(each)) for each in self._turns] == ways

    def _covered(self) -> int:
        taken = [ways for ways, own in zip(self._paths, self._witnesses, strict=True) if own]
        return len(taken) if self._is_of_paths else sum(map(any, zip(*taken, strict=True)))

    def _is_whole(self) -> bool:
        """Whether z3 proves that inputs of any size take only the paths or outcomes found."""
        if self._is_of_paths:
            is_listed = disjunction(
                conjunction(it if way else ~it for it, way in zip(self._turns, ways, strict=True))
                for ways in self._paths
            )
        else:
            columns = zip(self._turns, *self._paths, strict=True)
            is_listed = conjunction(~turn for turn, *ways in columns if not any(ways))
        goals = [CoreGoal("invariant", "paths", self._assumed, is_listed)]
        queries = GoalQueries("z3", 0, self._pivot)
        return any(queries.hold(goals, each) for each in _EFFORTS)


def _are_tight(turns: Sequence[Sym]) -> Iterator[Sym]:
    """For each comparison: that a difference of 1 would decide it the other way."""
    for each in subterms(turns, lambda it: not it.free):
        if each.op in ("le", "eq"):
            yield (each.args[0] >= (0 if each.op == "le" else -1)) & (each.args[0] <= 1)
