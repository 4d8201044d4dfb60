"""Finds small examples of a path, and puts them in the words of the user's code."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.layout import labels_of
from model_check.proof.adapter.result import ExampleStep
from model_check.proof.interpreter.terms import Sym, conjunction
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import Compound, Description, Opaque, Reference, Rows
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.solver import Example

_BOUNDS = (3, 20, 70, 300)
_ROLES = ("follower", "candidate", "leader")
_LONGEST_TEXT = 70
_RANK = re.compile(r"\bS(\d)\b")


def _numbers(transition: Transition, *, only_lengths: bool) -> list[Sym]:
    """The integers of the state and of the message."""
    case = transition.case
    shapes = [case.shape, *([case.arrival.shape] if case.arrival else [])]
    if only_lengths:
        return [table.length for shape in shapes for table in shape.tables]
    leaves = (leaf for shape in shapes for leaf in shape.leaves)
    return [each.term for each in leaves if each.options is None and not each.term.is_bool]


def any_example(induction: Induction, transition: Transition) -> Example | None:
    """An example of a path with short lists; None if the solver finds none."""
    assumed = induction.assumed(transition.case.node, transition.case.shape)
    lengths = _numbers(transition, only_lengths=True)
    for bound in _BOUNDS:
        formulas = [*transition.conditions, *(each <= bound for each in lengths)]
        if example := induction.solver.example(assumed, formulas):
            return example
        if not induction.prover.is_possible(assumed, transition.conditions):
            break
    return None


def least_example(
    induction: Induction, transition: Transition, conditions: Sequence[Sym]
) -> Example | None:
    """An example of some conditions, in which no number can be made smaller by itself."""
    solver = induction.solver
    assumed = induction.assumed(transition.case.node, transition.case.shape)
    numbers = _numbers(transition, only_lengths=False)
    formulas = [*conditions]
    small = conjunction((each <= _BOUNDS[0]) & (each >= -1) for each in numbers)
    if example := solver.example(assumed, [*formulas, small]):
        return example
    for number in dict.fromkeys((*_numbers(transition, only_lengths=True), *numbers)):
        if solver.check(assumed, formulas, rounds=2) != "sat":
            break
        low, (high,) = 0, solver.values([number])
        while low < high:
            middle = (low + high) // 2
            is_possible = solver.is_possible(assumed, [*formulas, number <= middle], rounds=2)
            low, high = (low, middle) if is_possible else (middle + 1, high)
        formulas.append(number <= high)
    return solver.example(assumed, formulas) or solver.rough_example(assumed, formulas)


def example_step(induction: Induction, transition: Transition, example: Example) -> ExampleStep:
    """An example, as plain data."""
    case = transition.case
    nodes = induction.names.by_rank(case.node)
    state: dict[str, Any] = {}
    if view := induction.shown_before(case).view:
        rank = example.value(view.vote)
        state = {
            "current_term": example.value(view.term),
            "voted_for": nodes[rank] if example.value(view.has_voted) and rank >= 0 else None,
            "role": _ROLES[example.value(view.role)],
            "log_length": example.value(view.last),
            "commit_index": example.value(view.commit),
        }
        state |= {"snapshot_index": base} if (base := example.value(view.base)) else {}
    fields = _fields(case.shape.description, "", example)
    step = {"server": case.node, "event": case.event, "state": state, "fields": fields}
    if case.arrival is None:
        return ExampleStep(**step)  # type: ignore[arg-type]
    message = {}
    if transition.message:
        message = {
            name: bool(example.value(term)) if term.is_bool else example.value(term)
            for name, term in transition.message.scalars
        }
        if case.arrival.kind == "AppendEntries":
            message["entry_count"] = example.value(transition.message.entries.length)
    return ExampleStep(**step, source=case.arrival.source, kind=case.arrival.kind, message=message)  # type: ignore[arg-type]


def _fields(value: Description, name: str, example: Example) -> dict[str, str]:
    """The text of each field of the user's objects, by its name. A container is one field."""
    if isinstance(value, Reference | Opaque):
        return {}
    is_object = isinstance(value, Compound) and isinstance(value.kind, type)
    if is_object and value.kind.__module__ not in ("builtins", "collections"):  # type: ignore[union-attr]
        pairs = zip(labels_of(value), value.parts, strict=True)  # type: ignore[arg-type, union-attr]
        found = (_fields(part, name + label, example) for label, part in pairs)
        return {key.removeprefix("."): text for each in found for key, text in each.items()}
    if isinstance(value, Compound) and not (is_object or isinstance(value.kind, Encoding)):
        return {}
    try:
        plain = ConcreteValues(example).make(value)
        text = repr(plain)
    except Exception:  # it refers to another field, or the user's __repr__ fails
        return {}
    if (
        len(text) > _LONGEST_TEXT
        and isinstance(value, Compound)
        and any(isinstance(it, Rows) for it in value.parts)
    ):
        return {f"len({name.removeprefix('.')})": str(len(plain))}
    is_data = (not callable(plain) and not text.startswith("<")) or type(
        plain
    ).__class__.__name__ == "EnumType"
    return {name: text[:_LONGEST_TEXT]} if is_data else {}


def in_words(term: Sym, nodes: Sequence[int]) -> str:
    """A term in the user's fields, with the numbers of servers in place of their ranks."""
    return _RANK.sub(lambda found: f"S{nodes[int(found[1])]}", _text(term))


def _text(term: Sym) -> str:
    match term.op:
        case "apply":
            name = str(term.data.name).strip().replace("['payload']", "").replace("self.", "")
            return name.replace("[i]", f"[{_text(term.args[0])}]") if term.args else name
        case "le" | "eq":
            return _comparison(term.args[0], "<=" if term.op == "le" else "==")
        case "not" if term.args[0].op in ("le", "eq"):
            inner = term.args[0]
            return _comparison(inner.args[0], ">" if inner.op == "le" else "!=")
        case "not" if term.args[0].op == "and":
            return f"({' or '.join(_text(~each) for each in term.args[0].args)})"
        case "not":
            return f"not {_text(term.args[0])}"
        case "and":
            return f"({' and '.join(map(_text, term.args))})"
        case "ite":
            condition, then, otherwise = map(_text, term.args)
            return f"({then} if {condition} else {otherwise})"
        case "sum":
            return " - ".join(filter(None, _sides(term)))
        case _:
            return "i" if term.op == "variable" else str(term.data)


def _sides(term: Sym) -> tuple[str, str]:
    """The summands of a term that are added, and those that are subtracted."""
    constant, *factors = term.data if term.op == "sum" else (0, 1)
    parts = [*zip(factors, map(_text, term.args if term.op == "sum" else (term,)), strict=True)]
    sides = []
    for sign in (1, -1):
        own = [text if it == sign else f"{abs(it)} * {text}" for it, text in parts if it * sign > 0]
        sides.append(" + ".join(own + [str(abs(constant))] * (constant * sign > 0)))
    return sides[0], sides[1]


def _comparison(term: Sym, sign: str) -> str:
    left, right = _sides(term)
    return f"{left or 0} {sign} {right or 0}"
