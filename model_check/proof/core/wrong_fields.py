"""Names the field and the line by which a step breaks the local invariant.

The *local invariant* says how the fields of one server relate (`invariant`), and that all values
have the types that the proof models (`shapes`). If a solver finds inputs for which a step breaks
it, `wrong_field` runs the real step on them, and looks at the result. No verdict depends on this.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields, is_dataclass
from functools import partial
from typing import Any, NamedTuple

import raft_ref
from model_check.proof.core.cases import any_config
from model_check.proof.core.evidence import any_evidence
from model_check.proof.core.goals import TYPES
from model_check.proof.core.invariant import local_invariant
from model_check.proof.core.models import StepInputs
from model_check.proof.core.replay import as_python
from model_check.proof.core.scope import (
    CLASS_FEATURES,
    FIELD_FEATURES,
    default_of,
    has_default,
    occurs,
)
from model_check.proof.core.shapes import ArbitraryValues
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import ServerView
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.machine import SourceLine
from model_check.proof.interpreter.terms import TRUE
from model_check.raft.tracing import FieldValue, Lines, line_that_sets, suspect_lines, traced
from raft_ref import NodeState, Transition, schema
from raft_ref.schema import Shape, fields_of

_MOST_ELEMENTS = 4


class WrongField(NamedTuple):
    """The part of a step's result that breaks the local invariant."""

    text: str
    """Its name and its value, in words."""
    line: SourceLine | None
    """The line that sets it."""


def wrong_field(
    subject: ProofSubject, features: frozenset[str], part: str, inputs: StepInputs
) -> WrongField | None:
    """Return the field by which the step on ``inputs`` breaks this ``part`` of the invariant;
    None if its result shows none."""
    lines: Lines = {}
    try:
        with subject.in_force() as step:
            result: object = traced(partial(step, *inputs), lines)
    except Exception:  # whatever the code under test raises
        return None
    if type(result) is not Transition:
        last = next(reversed(suspect_lines(lines)), None)
        text = f"the step returns {_shown(result)}, and no Transition"
        return WrongField(text, last and SourceLine(*last))
    found = (
        _misfits(result, features) if part == TYPES else _changes(result, features, part, inputs)
    )
    wrong, text = next(found, (None, ""))
    if wrong is None:
        return None
    with subject.in_force() as step:
        line = line_that_sets(wrong, partial(step, *inputs))
    return WrongField(text, line and SourceLine(*line))


def _shown(value: object) -> str:
    try:
        return as_python(value, _MOST_ELEMENTS)
    except TypeError:  # a set of values that have no order
        return repr(value)


# --- types ---------------------------------------------------------------------------------------


def _misfits(record: object, features: frozenset[str]) -> Iterator[tuple[FieldValue, str]]:
    """Yield each field within ``record`` that `shapes.TypeCheck` refuses, with the reason."""
    owner = type(record)
    for each in fields_of(owner):
        own = FieldValue(owner, each.name, getattr(record, each.name))
        if has_default(owner, each.name, features) and own.value != default_of(owner, each.name):
            reason = _needs(FIELD_FEATURES[owner, each.name])
            yield own, f"{own.name} is {_shown(own.value)}, {reason}"
        for value, shape in _parts(own.value, each.shape):
            kind = type(value)
            verb = "is" if value is own.value else "has"
            if kind not in _classes(shape):
                expected = " or ".join(it.__name__ for it in _classes(shape))
                known = "the classes of raft_ref" if isinstance(shape, schema.Sum) else expected
                yield own, f"{own.name} {verb} {_shown(value)}, but the proof knows only {known}"
            elif not occurs(kind, features):
                yield own, f"{own.name} {verb} {_shown(value)}, {_needs(CLASS_FEATURES[kind])}"
            elif isinstance(shape, schema.Record | schema.Sum):
                yield from _misfits(value, features)


def _needs(features: tuple[str, ...]) -> str:
    options = " or ".join(f"--feature {name}" for name in features)
    return f"which needs {options}" if features else "but the proof knows only its default"


def _parts(value: Any, shape: Shape) -> Iterator[tuple[object, Shape]]:
    """Yield ``value`` and the elements of a right collection, each with its shape."""
    if isinstance(shape, schema.Nullable):
        yield from () if value is None else _parts(value, shape.item)
        return
    yield value, shape
    if type(value) not in _classes(shape):
        return
    if isinstance(shape, schema.Array | schema.SetOf):
        yield from (part for each in value for part in _parts(each, shape.item))
    elif isinstance(shape, schema.MapOf):
        yield from (part for each in value.values() for part in _parts(each, shape.value))


def _classes(shape: Shape) -> tuple[type, ...]:
    match shape:
        case schema.Scalar() | schema.Record() | schema.MapOf():
            return (shape.type,)
        case schema.Sum():
            return shape.members
        case schema.Array():
            return (tuple,)
        case schema.SetOf():
            return (frozenset,)
        case schema.Nullable():
            return (*_classes(shape.item), type(None))


# --- other parts of the invariant ----------------------------------------------------------------


def _changes(
    result: Transition, features: frozenset[str], part: str, inputs: StepInputs
) -> Iterator[tuple[FieldValue, str]]:
    """Yield the fields that ``part`` is about, if the reference core gives them other values. It
    keeps the invariant, unless it was edited; then yield those that the step changes."""
    named = _fields_in(part, features)
    own = [it for it in _values(result) if it.field in named or not named]
    own.sort(key=lambda it: _is_record(it.value))  # a field says more than the record around it
    others: list[object] = [inputs.state]
    with suppress(Exception):  # an edited core may raise anything
        others.insert(0, raft_ref.step(*inputs))
    for other in others:
        usual = [*_values(other)]
        yield from ((it, f"{it.name} is {_shown(it.value)}") for it in own if it not in usual)


def _is_record(value: object) -> bool:
    return is_dataclass(value) and not isinstance(value, raft_ref.IndexMap)


def _values(value: Any) -> Iterator[FieldValue]:
    """Yield the fields of all records in ``value``, each after the fields within it."""
    if isinstance(value, tuple):
        yield from (found for each in value for found in _values(each))
    elif _is_record(value):
        for each in fields(value):
            own = getattr(value, each.name)
            yield from _values(own)
            yield FieldValue(type(value), each.name, own)


def _fields_in(part: str, features: frozenset[str]) -> set[str]:
    """Return the fields of a state that a part of the invariant reads; none if it is about the
    messages. The unknowns of a formula are named after their fields."""
    arbitrary = ArbitraryValues(features)
    server = ServerView(arbitrary.record(NodeState, "state"))
    parts = local_invariant(any_config(arbitrary).view, server, any_evidence(features))
    terms = subterms([parts.get(part, TRUE)], lambda _: True)
    names = (term.data.name for term in terms if term.op == "apply")
    return {field for name in names if "state." in name for field in re.findall(r"\.(\w+)", name)}
