"""Turns the functions by which a variant states its rules and invariants into formulas.

Each function is called once, on a step or a state of which nothing is known. All other uses
substitute into that formula. So the monitor and both halves of the proof get the same statement,
whatever the function does in Python.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass, replace
from difflib import get_close_matches
from inspect import getdoc
from traceback import extract_tb
from types import MappingProxyType
from typing import Any

from spec.proof import vocabulary
from spec.proof.guards import DERIVED, GUARDS, READ_GUARDS, Guard
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.completeness import I_STAR, Q_STAR, T_STAR
from spec.proof.invariants.invariant import Invariant
from spec.proof.logic.formulas import (
    FALSE,
    OPERATORS,
    QUANTIFIERS,
    TRUE,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    constant,
    is_number,
    subexpressions,
    substituted,
)
from spec.proof.state import PRE, ClusterState, parts_of
from spec.proof.step import ANY_STEP, SymbolicStep

REPLACEABLE = tuple(
    name for name in GUARDS if name not in (DERIVED, "MESSAGE-WELL-FORMED", *READ_GUARDS)
)
"""The rules that a variant may replace. The proof of the code assumes that arriving messages are
well-formed, so that rule stays."""
MOST_SERVERS = 7
"""The largest limit on a cluster's size. The proof names each majority."""

_VOCABULARY = {it.name for it in vars(vocabulary).values() if isinstance(it, FunctionSymbol)}
_CONNECTIVES = ("and", "or", "not", "=>", *QUANTIFIERS)


@dataclass(frozen=True, slots=True)
class StatedRule:
    """A variant's own form of a rule."""

    id: str
    statement: str
    formula: Expr
    """On `ANY_STEP`."""

    def of(self, step: SymbolicStep) -> Expr:
        """The formula that says that ``step`` obeys the rule."""
        return substituted(self.formula, dict(_meanings(ANY_STEP, step)))

    @property
    def for_any_vote(self) -> Expr:
        """The formula, whichever server stands for the vote of one that has not voted. The proof of
        the rules assumes it of some server, so code may not obey it by having none there."""
        before, after = ANY_STEP.before, ANY_STEP.after
        if {before.voted_for, after.voted_for}.isdisjoint(subexpressions(self.formula)):
            return self.formula

        def with_votes(one: Expr, other: Expr) -> Expr:
            first = replace(before, voted_for=If(before.has_voted, before.voted_for, one))
            second = replace(after, voted_for=If(after.has_voted, after.voted_for, other))
            return self.of(replace(ANY_STEP, before=first, after=second))

        return ForAll(("Node", "Node"), with_votes)


@dataclass(frozen=True, slots=True)
class StatedRules:
    """All that a variant states for the proof of its rules."""

    rules: tuple[StatedRule, ...] = ()
    invariants: tuple[Invariant[ClusterState], ...] = ()
    sizes: tuple[int, ...] = ()
    """The numbers of servers that a cluster may have; empty for any."""

    @classmethod
    def of(
        cls,
        rules: Mapping[str, Guard] = MappingProxyType({}),
        invariants: Sequence[Callable[[ClusterState], Expr]] = (),
        servers: int | Sequence[int] = (),
    ) -> StatedRules:
        """The statements in these fields of a `spec.variant.Variant`.

        Raises:
            ValueError: if one has a mistake.
        """
        if not isinstance(rules, Mapping):
            raise ValueError('rules: give a dict, such as {"COMMIT-CLAIMED": my_function}')
        if not isinstance(invariants, Sequence):
            raise ValueError("invariants: give a tuple of functions, such as (my_function,)")
        own = tuple(map(stated_invariant, invariants))
        if len({each.name for each in own}) < len(own):
            raise ValueError("invariants: two have the same name; rename one")
        replaced = tuple(stated_rule(*each) for each in rules.items())
        return cls(replaced, own, _sizes(servers))

    def __bool__(self) -> bool:
        return self.has_formulas or bool(self.sizes)

    @property
    def has_formulas(self) -> bool:
        """Whether it states more than sizes, and so needs its own proof of the rules."""
        return bool(self.rules or self.invariants)

    @property
    def names(self) -> str:
        """The ids of the replaced rules, for a sentence."""
        return ", ".join(each.id for each in self.rules)

    @property
    def clusters(self) -> str:
        """The sizes, for a sentence."""
        if not self.sizes:
            return "any number of servers"
        return f"{' or '.join(map(str, self.sizes))} server{'s' * (self.sizes != (1,))}"


def _sizes(servers: int | Sequence[int]) -> tuple[int, ...]:
    sizes = tuple(servers) if isinstance(servers, Sequence) else (servers,)
    if not all(type(each) is int and 1 <= each <= MOST_SERVERS for each in sizes):
        raise ValueError(
            f"servers={servers!r}: give a number from 1 to {MOST_SERVERS}, or a tuple of such "
            "numbers; or leave it out, for any number of servers"
        )
    return tuple(sorted(set(sizes)))


def stated_rule(name: str, function: Guard) -> StatedRule:
    """The rule that ``function`` states in place of the rule ``name``.

    Raises:
        ValueError: if that rule cannot be replaced, or the function gives no formula on a step.
    """
    if name not in REPLACEABLE:
        close = get_close_matches(str(name).upper(), REPLACEABLE, n=1, cutoff=0.85)
        advice = f"did you mean {close[0]}?" if close else f"choose from {', '.join(REPLACEABLE)}"
        raise ValueError(f"rules: {name!r} is no rule that a variant can replace; {advice}")
    symbols = _VOCABULARY - {vocabulary.common_member.name}
    symbols |= dict(_meanings(ANY_STEP, ANY_STEP)).keys()
    formula = _formula(f"the rule {name}", function, ANY_STEP, symbols)
    if not _is_on_one_server(formula):
        raise ValueError(
            f"the rule {name}{_place(function)}: quantify only over 'Int' and 'Node'; for a "
            "majority, use step.is_replicated or the form of ELECT-QUORUM"
        )
    return StatedRule(name, _statement(function), formula)


def stated_invariant(function: Callable[[ClusterState], Expr]) -> Invariant[ClusterState]:
    """The invariant that ``function`` states, under the function's name.

    Raises:
        ValueError: if the name is taken, or the function gives no formula on a state.
    """
    name = getattr(function, "__name__", "").replace("_", "-")
    if name.startswith("<") or any(name == each.name for each in INVARIANTS):
        raise ValueError(f"the invariant {name}{_place(function)}: use a def with a new name")
    symbols = {*_VOCABULARY, *parts_of(PRE), T_STAR.head, I_STAR.head, Q_STAR.head}
    formula = _formula(f"the invariant {name}", function, PRE, symbols)
    # The prefix keeps the name apart from those of the proof's other hypotheses.
    return Invariant(
        f"own-{name}",
        "commit",
        _statement(function),
        lambda state: substituted(formula, parts_of(state)),
    )


def _statement(function: object) -> str:
    return " ".join((getdoc(function) or "").split())


def _place(function: object) -> str:
    code = getattr(function, "__code__", None)
    return f" ({code.co_filename}:{code.co_firstlineno})" if code else ""


def _formula(what: str, function: Any, argument: object, symbols: set[str]) -> Expr:
    if not hasattr(function, "__code__"):
        raise ValueError(f"{what}: give a function that returns a formula, not {function!r}")
    try:
        formula: Expr = function(argument)
    except Exception as error:  # whatever the user's code raises
        file = function.__code__.co_filename
        lines = [it.lineno for it in extract_tb(error.__traceback__) if it.filename == file]
        place = f" ({file}:{lines[-1]})" if lines else _place(function)
        raise ValueError(f"{what}{place}: {type(error).__name__}: {error}") from None
    if mistake := next(_mistakes(formula, symbols, is_condition=True), None):
        raise ValueError(f"{what}{_place(function)}: {mistake}")
    return formula


def _mistakes(expr: object, symbols: set[str], *, is_condition: bool) -> Iterator[str]:
    """Yield the reasons why ``expr`` is no well-sorted expression over these symbols."""
    if not isinstance(expr, Expr):
        yield f"{expr!r} is no formula; return one, and write Equal(a, b) for a == b"
        return
    if is_condition and expr.sort != "Bool":
        yield f"{expr.head} is of the sort {expr.sort}, and no condition; compare it with something"
    is_logical = expr.head in (*OPERATORS, *QUANTIFIERS, TRUE.head, FALSE.head)
    if not (is_logical or is_number(expr) or expr.head in symbols):
        yield f"{expr.head} is not known here; use only the function's argument and the vocabulary"
    within = symbols | {each.head for each in expr.bound}
    for each in expr.arguments:
        yield from _mistakes(each, within, is_condition=expr.head in _CONNECTIVES)
    sorts = {each.sort for each in expr.arguments}
    is_arithmetic = expr.head in ("<", "<=", "+", "-")
    if (expr.head == "=" and len(sorts) > 1) or (is_arithmetic and sorts != {"Int"}):
        yield f"{expr.head} is applied to {' and '.join(sorted(sorts))}; servers are not numbers"


def _is_on_one_server(expr: Expr) -> bool:
    """Whether all that ``expr`` quantifies over has a meaning in a step of a real server. A quorum
    has one only in "there is a majority whose members all ...", which the server can count."""
    match expr:
        case Expr(head="exists", bound=(Expr(sort="Quorum") as quorum,), arguments=(body,)):
            parts = [each for each in _conjuncts(body) if each != vocabulary.is_electing(quorum)]
            uses = sum(each == quorum for part in parts for each in subexpressions(part))
            is_counted = uses == 1 and any(_is_of_members(each, quorum) for each in parts)
            return is_counted and _is_on_one_server(body)
        case _:
            is_simple = all(each.sort in ("Int", "Node") for each in expr.bound)
            return is_simple and all(map(_is_on_one_server, expr.arguments))


def _conjuncts(expr: Expr) -> list[Expr]:
    if expr.head != "and":
        return [expr]
    return [each for part in expr.arguments for each in _conjuncts(part)]


def _is_of_members(expr: Expr, quorum: Expr) -> bool:
    match expr:
        case Expr(head="forall", bound=(own,), arguments=(Expr(head="=>", arguments=(one, _)),)):
            return one == vocabulary.is_member(own, quorum)
        case _:
            return False


def _meanings(symbols: Any, values: Any) -> Iterator[tuple[str, Callable[..., Expr]]]:
    """Yield the name of each symbol in ``symbols``, with what ``values`` has in its place."""
    if isinstance(symbols, Expr):
        yield symbols.head, lambda: values
    elif callable(symbols):
        yield symbols(constant("argument", "Int")).head, values
    elif is_dataclass(symbols):
        for each in fields(symbols):
            yield from _meanings(getattr(symbols, each.name), getattr(values, each.name))
