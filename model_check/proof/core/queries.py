"""Asks an SMT solver whether the goals of the proof hold, in batches and with growing effort.

A *goal* is a claim with its assumptions. It holds if these contradict the negated claim. The
formulas have *binders*, such as "for some entry of the log". The solver gets these as constants,
with some instances of the facts that define them, their *laws*
(`model_check.proof.interpreter.laws`).

More instances prove more, but take longer. So `GoalQueries` first tries without laws, then asks
small goals together, and spends more effort only on a single goal that is left.
"""

from collections.abc import Iterable, Iterator
from functools import cache, cached_property
from typing import NamedTuple

from model_check.proof.core.goals import CoreGoal
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.laws import MOST_FACTS, Laws
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import (
    BINDERS,
    FALSE,
    TRUE,
    Sym,
    SymFunction,
    conjunction,
    conjuncts,
    domain_of,
)
from model_check.proof.solvers import Attempt, SolverName, SolverSession, is_unsatisfiable


class Effort(NamedTuple):
    """One attempt at a goal."""

    instances: int
    """The effort of `Laws`."""
    milliseconds: int
    """See `Attempt.milliseconds`."""
    facts: int = MOST_FACTS


FIRST_EFFORT = Effort(0, 20_000)
FURTHER_EFFORTS = (Effort(1, 20_000), Effort(2, 10_000))
FOR_SEARCHES = Effort(1, 20_000, 3 * MOST_FACTS)
"""The effort to show that a search for a commit index misses none. Each index that is tried brings
a count of servers, and each pair of counts a law."""
WITHOUT_LAWS = 100
"""The milliseconds for a query that treats each binder as a mere constant, without its laws."""
FEW_FACTS = 120
"""With no more facts than these, more instances cost less than a search for a counterexample."""
LARGEST_BATCH = 3
"""The maximum number of binders in goals that are asked together, not counting their assumptions.
Each binder brings instances of all laws."""


class GoalQueries:
    """The queries of one case to one solver."""

    def __init__(
        self, solver: SolverName, seed: int, pivot: Sym, *, persists: bool = False
    ) -> None:
        """With ``persists``, a single goal gets more instances before it is called open. ``pivot``
        is the acting server, which the laws on counts treat separately."""
        self.solver = solver
        self._seed = seed
        self._pivot = pivot
        self._persists = persists
        self._unsettled: dict[CoreGoal, Sym] = {}
        self._flags: dict[Sym, str] = {}
        self.count = 0

    def hold(self, goals: list[CoreGoal], effort: Effort = FIRST_EFFORT) -> bool:
        """Whether the solver proves these ``goals``, which have the same assumptions."""
        assumed = goals[0].assumed
        claim = conjunction(map(self._rest_of, goals))
        parts = _batches((each, assumed, each) for each in conjuncts(claim))
        retries = effort is FIRST_EFFORT and len(goals) == 1
        return all(self._follows(assumed, conjunction(it), effort, retries=retries) for it in parts)

    def _follows(self, assumed: Sym, claim: Sym, effort: Effort, *, retries: bool = False) -> bool:
        facts: dict[Sym, None] = {}
        # At first, try the relevant assumptions alone, which is faster; then all of them.
        relevant = [_relevant(assumed, claim)] * (effort not in FURTHER_EFFORTS)
        for given in dict.fromkeys((*relevant, assumed)):
            facts = Laws(
                [given & ~claim], effort.instances, self._pivot, most_facts=effort.facts
            ).facts
            writer = ScriptWriter()
            writer.assert_all(facts)
            self.count += 1
            attempt = Attempt(self._seed, effort.milliseconds)
            if is_unsatisfiable(self.solver, writer.taken(), attempt):
                return True
        if not retries or not (self._persists or len(facts) <= FEW_FACTS):
            return False
        return self._follows(assumed, claim, Effort(1, 5_000 if self._persists else 1_000))

    def _rest_of(self, goal: CoreGoal) -> Sym:
        """The conjuncts of a goal that need laws. Many others are about a branch that is not taken,
        and their binders would only add instances."""
        if goal not in self._unsettled:
            parts = conjuncts(goal.formula)
            rest = (it for it in parts if not self.is_contradiction(goal.assumed, ~it))
            self._unsettled[goal] = conjunction(rest)
        return self._unsettled[goal]

    def is_contradiction(self, *facts: Sym) -> bool:
        """Whether some facts contradict each other without any laws, which is soon known."""
        session, writer = self._without_laws
        self._flags |= {each: writer.flag(each) for each in facts if each not in self._flags}
        flags = " ".join(self._flags[each] for each in facts)
        self.count += 1
        return session.ask(f"{writer.taken()}(check-sat-assuming ({flags}))") == "unsat"

    @cached_property
    def _without_laws(self) -> tuple[SolverSession, ScriptWriter]:
        attempt = Attempt(self._seed, WITHOUT_LAWS)
        return SolverSession(self.solver, attempt, is_incremental=True), ScriptWriter()

    def open_batches(self, goals: Iterable[CoreGoal]) -> Iterator[list[CoreGoal]]:
        """Groups of the goals that are not all proved with the first effort."""
        asked = (it for it in goals if not is_trivial(it) and self._rest_of(it) is not TRUE)
        batches = _batches((it, it.assumed, self._rest_of(it)) for it in asked)
        return (each for each in batches if not self.hold(each))

    def open_goals(self, batches: Iterable[list[CoreGoal]]) -> Iterator[CoreGoal]:
        """The goals of these ``batches`` that are not proved when asked alone, either."""
        return (it for each in batches for it in each if len(each) == 1 or not self.hold([it]))


def is_trivial(goal: CoreGoal) -> bool:
    """Whether a goal holds as it is written."""
    return goal.assumed & ~goal.formula is FALSE


@cache
def _binders(formula: Sym) -> frozenset[Sym]:
    closed = subterms([formula], lambda each: each.height and not each.free)
    return frozenset(each for each in closed if each.op in BINDERS)


def _relevant(assumed: Sym, claim: Sym) -> Sym:
    """The assumptions that a proof probably needs: those about the claim's collections and
    evidence. An assumption about all pairs has many instances, and mostly serves only a claim about
    pairs."""
    named = _collections(claim)

    def is_relevant(fact: Sym) -> bool:
        own = _collections(fact)
        is_apart = own.isdisjoint(named) or any(each.is_ghost for each in own - named)
        return not is_apart and (_is_about_pairs(claim) or not _is_about_pairs(fact))

    return conjunction(
        each for each in conjuncts(assumed) if not _binders(each) or is_relevant(each)
    )


@cache
def _collections(formula: Sym) -> frozenset[SymFunction]:
    parts = subterms([formula], lambda each: each.args)
    return frozenset(each.data for each in parts if each.op == "apply")


@cache
def _is_about_pairs(formula: Sym) -> bool:
    def is_nested(key: Sym, body: Sym) -> bool:
        inner = subterms([body], lambda each: key in each.free)
        return any(it.op == "exists" and domain_of(it.args[0]) == domain_of(key) for it in inner)

    return any(each.op == "exists" and is_nested(*each.args) for each in _binders(formula))


def _batches[T](items: Iterable[tuple[T, Sym, Sym]]) -> list[list[T]]:
    """Group ``items`` into batches. Each item comes with its assumptions and its claim."""
    batches: list[tuple[Sym, set[Sym], list[T]]] = []
    for item, assumed, claim in items:
        own = set(_binders(claim) - _binders(assumed))
        for given, binders, batch in batches:
            most = max(LARGEST_BATCH, len(binders), len(own))
            if given is assumed and len(binders | own) <= most:
                binders |= own
                batch.append(item)
                break
        else:
            batches.append((assumed, own, [item]))
    return [batch for _, _, batch in batches]
