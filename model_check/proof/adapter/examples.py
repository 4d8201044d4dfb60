"""Finds the least example of a failed goal, and gives it as plain data."""

from collections.abc import Iterator, Sequence
from functools import partial
from types import BuiltinMethodType, MethodType
from typing import Any

from model_check.proof.adapter.forms import labels_of
from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.layout import is_list
from model_check.proof.adapter.result import ExampleStep
from model_check.proof.adapter.views import KIND_NUMBERS, ROLE_NAMES, MessageView, ServerView
from model_check.proof.interpreter.terms import Sym, conjunction
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Description,
    Opaque,
    Reference,
    Subset,
    is_option,
    within_description,
)
from model_check.proof.symbolic.example import Example
from model_check.proof.symbolic.objects import Closure

_METHODS = (MethodType, BuiltinMethodType, partial)
_SMALL = 3
_LONGEST_TEXT = 70


def _numbers(transition: Transition, *, only_lengths: bool) -> list[Sym]:
    """The integers of the state and of the message."""
    case = transition.case
    shapes = [case.shape, *([case.arrival.shape] if case.arrival else [])]
    if only_lengths:
        return [table.length for shape in shapes for table in shape.tables]
    leaves = (leaf for shape in shapes for leaf in shape.leaves)
    return [each.term for each in leaves if each.options is None and not each.term.is_bool]


def least_example(
    induction: Induction, transition: Transition, conditions: Sequence[Sym]
) -> Example | None:
    """An example of some conditions, in which no number can be made smaller by itself."""
    solver = induction.solver
    assumed = induction.assumed(transition.case.node, transition.case.shape)
    numbers = _numbers(transition, only_lengths=False)
    formulas = [*conditions]
    small = conjunction((each <= _SMALL) & (each >= -1) for each in numbers)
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
    view = induction.shown_before(case).view
    return ExampleStep(
        server=case.node,
        event=case.event,
        state=_state(view, example, induction.names.by_rank(case.node)) if view else {},
        fields=dict(_fields(case.shape.description, "", example)),
        source=case.arrival.source if case.arrival else None,
        kind=case.arrival.kind if case.arrival else None,
        message=_message(transition.message, example) if transition.message else {},
    )


def _state(view: ServerView, example: Example, nodes: Sequence[int]) -> dict[str, Any]:
    rank = example.value(view.vote)
    state = {
        "current_term": example.value(view.term),
        "voted_for": nodes[rank] if example.value(view.has_voted) and rank >= 0 else None,
        "role": ROLE_NAMES[example.value(view.role)],
        "log_length": example.value(view.last),
        "commit_index": example.value(view.commit),
    }
    base = example.value(view.base)
    return state | {"snapshot_index": base} if base else state


def _message(view: MessageView, example: Example) -> dict[str, Any]:
    message: dict[str, Any] = {
        name: bool(example.value(term)) if term.is_bool else example.value(term)
        for name, term in view.scalars
    }
    if view.kind == KIND_NUMBERS["AppendEntries"]:
        message["entry_count"] = example.value(view.entries.length)
    return message


def _fields(value: Description, name: str, example: Example) -> Iterator[tuple[str, str]]:
    """The name and the text of each field of the user's objects. A small container is one field."""
    if isinstance(value, Compound) and _is_record(value):
        for label, part in zip(labels_of(value), value.parts, strict=True):
            yield from _fields(part, name + label, example)
    elif _is_data(value):
        plain = ConcreteValues(example).make(value)
        try:
            text = repr(plain)
        except Exception:  # a `__repr__` of the user's
            return
        name = name.removeprefix(".")
        is_long_list = len(text) > _LONGEST_TEXT and is_list(value)
        yield (f"len({name})", str(len(plain))) if is_long_list else (name, text[:_LONGEST_TEXT])


def _is_record(value: Compound) -> bool:
    """Whether a value is an instance, or a dict that is used as one."""
    if not isinstance(value.kind, type) or len(value.keys) != len(value.parts):
        return hasattr(value.kind, "_fields")
    is_nested = any(isinstance(each, Compound | Subset) for each in value.parts)
    return is_nested if issubclass(value.kind, dict) else value.kind.__module__ != "builtins"


def _is_data(value: Description) -> bool:
    """Whether a value can be shown by itself: it has no function, alias or unknown content."""
    for part in within_description(value):
        if isinstance(part, Reference | Opaque):
            return False
        if isinstance(part, Constant) and not is_option(part.value):
            return False
        if isinstance(part, Compound) and (isinstance(part.kind, Closure) or part.kind in _METHODS):
            return False
    return True
