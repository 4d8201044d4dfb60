"""The checks on one step of a *trace*, a real Raft's log of its steps, that need no earlier step.

A line may show a message only in part, or states from the middle of a step. `monitor` first finds
the complete steps that Raft allows. These functions test what was logged against them, and describe
a mismatch for the user.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from model_check.trace.belief import is_possible_within
from model_check.trace.cluster_properties import PropertyViolation
from model_check.trace.describe import describe_observed_fields
from model_check.trace.estimator import CheckedStep
from model_check.trace.outputs import reaches_into_snapshot, with_entries
from model_check.trace.steps import (
    NOTHING_OBSERVED,
    MessageSent,
    OpaqueMessage,
    TraceStep,
    is_elided,
)
from raft_ref import Message
from spec.properties import ALL_PROPERTIES, StateMachineOrder
from spec.property_forms import Step, StepProperty
from spec.rules.apply import apply_order

_STEP_PROPERTIES = tuple(
    item
    for item in ALL_PROPERTIES
    if isinstance(item, StepProperty) and not isinstance(item, StateMachineOrder)
)


def possible_messages(sent: MessageSent, allowed: Sequence[CheckedStep]) -> Iterator[Message]:
    """The full messages that ``sent`` may stand for, one for each allowed step; none if its entries
    are not known."""
    message = sent.message
    if isinstance(message, OpaqueMessage):
        return
    if is_elided(message) and any(
        reaches_into_snapshot(message, each.after.log) for each in allowed
    ):
        return
    yield from (with_entries(message, each.after.log) for each in allowed)


def passes_through(step: TraceStep, checked: CheckedStep) -> bool:
    """Whether the states observed within the step are possible."""
    return all(
        is_possible_within(checked.before, each, checked.after) for each in step.intermediate
    )


def describe_intermediate(step: TraceStep) -> str:
    """Describe why the states observed within ``step`` are impossible."""
    shown = "; ".join(dict.fromkeys(map(describe_observed_fields, step.intermediate)))
    return f"no step that Raft allows from the state before passes through {shown}"


def describe_impossible_log(step: TraceStep) -> str:
    """Describe why the log observed after ``step`` is impossible."""
    seen = step.observed
    shown = replace(
        NOTHING_OBSERVED,
        log=seen.log,
        last_log_index=seen.last_log_index,
        last_log_term=seen.last_log_term,
        base=seen.base,
    )
    return (
        f"no step that Raft allows from the state before leads to {describe_observed_fields(shown)}"
    )


def violated_property(
    step: CheckedStep, *, has_all_applied: bool, replaced: frozenset[str] = frozenset()
) -> PropertyViolation | None:
    """Return the first property of single steps that ``step`` violates, unless ``replaced``."""
    observed = step.observed
    # StateMachineOrder needs the entries applied before, which a rule knows as evidence.
    order = apply_order.predicate(observed) if has_all_applied else None
    if order is not None:
        return PropertyViolation(StateMachineOrder().name, str(order))
    taken = Step(
        observed.after.id,
        observed.before.state,
        observed.event,
        observed.after.state,
        observed.outputs,
    )
    for item in _STEP_PROPERTIES:
        explanation = item.violation(taken)
        if explanation is not None and item.name not in replaced:
            return PropertyViolation(item.name, explanation)
    return None
