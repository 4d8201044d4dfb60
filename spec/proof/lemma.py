"""Lets a part of the proof of Raft's safety be written out in steps, for an SMT solver to follow.

A function with the decorator `lemma` returns a `LemmaProof`: what is given, the named steps, and
the conclusion. An *obligation* is one formula that a solver must prove.

Solvers do not find an argument that needs a dozen instances of quantified hypotheses, nor any
induction. So a lemma names the steps of its proof. Each step is an obligation, and is then a
hypothesis of the later ones.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from inspect import signature

from spec.proof.logic.formulas import TRUE, And, Expr, ForAll, Implies, Sort, constant, expr_of


@dataclass(frozen=True, slots=True)
class LemmaProof:
    """A lemma for given values of its variables, with its proof."""

    shows: Expr
    given: Expr = TRUE
    steps: Mapping[str, Expr] = field(default_factory=dict)
    """Formulas, by name, that follow from `given` and lead to `shows`."""
    supposing: Expr = TRUE
    """A further premise, which a later lemma refutes. Unlike `given`, no run satisfies it."""

    @property
    def premise(self) -> Expr:
        """All that the lemma assumes."""
        return And(self.given, self.supposing)


@dataclass(frozen=True)
class Lemma:
    """A statement about all values of some variables."""

    name: str
    sorts: tuple[Sort, ...]
    proof: Callable[..., LemmaProof]
    """It takes a variable of each sort."""
    by_induction: bool = False
    """Whether the proof may assume the lemma for all natural numbers below the first variable."""

    @cached_property
    def formula(self) -> Expr:
        """The statement."""
        return ForAll(self.sorts, self._instance) if self.sorts else self._instance()

    def goals(self) -> Iterator[tuple[str, dict[str, Expr], Expr]]:
        """All that proves the lemma: a name, the hypotheses that the proof adds, and a goal.

        The variables become constants of which nothing else is assumed.
        """
        names = signature(self.proof).parameters
        values = [
            constant(f"any_{name}", sort) for name, sort in zip(names, self.sorts, strict=True)
        ]
        proof = self.proof(*values)
        known = {"given": proof.premise}
        if self.by_induction:
            known["induction-hypothesis"] = self._below(values[0])
        for name, formula in proof.steps.items():
            yield f"{self.name}:{name}", known, formula
            known = {**known, name: formula}
        yield self.name, known, proof.shows

    def _instance(self, *values: Expr) -> Expr:
        proof = self.proof(*values)
        return Implies(proof.premise, proof.shows)

    def _below(self, bound: Expr) -> Expr:
        def holds(number: Expr, *others: Expr) -> Expr:
            is_below = And(expr_of(0) <= number, number < bound)
            return Implies(is_below, self._instance(number, *others))

        return ForAll(self.sorts, holds)


def lemma(*sorts: Sort, by_induction: bool = False) -> Callable[[Callable[..., LemmaProof]], Lemma]:
    """A decorator that makes a lemma of a function, under its name."""
    return lambda proof: Lemma(
        proof.__name__.strip("_").replace("_", "-"), sorts, proof, by_induction
    )


def plain(formulas: Mapping[str, Expr]) -> tuple[Lemma, ...]:
    """Formulas, by name, as lemmas that solvers prove in one step."""

    def of(name: str, formula: Expr) -> Lemma:
        return Lemma(name, (), lambda: LemmaProof(formula))

    return tuple(of(*each) for each in formulas.items())
