"""Checks what a user's step function returns, before the checker reads it.

Otherwise a wrong result would fail somewhere in the checker, far from its cause. `Setup` calls a
user's core only through `checked_step`.
"""

from dataclasses import is_dataclass
from functools import partial
from typing import Any, NoReturn

from model_check.kernel.contracts import ContractError
from model_check.raft.additions import Additions
from model_check.raft.crash import COLD_RESTART, cold
from model_check.raft.custom_events import as_custom
from model_check.raft.own_messages import OwnSend
from model_check.raft.own_properties import as_declared
from model_check.raft.system import StepFunction
from model_check.raft.tracing import FieldValue, line_that_sets, shown_path
from raft_ref import Config, Event, Message, NodeState, Role, Send, Transition
from spec.variant import DECLARATIONS


class StepError(Exception):
    """A step function has returned something that no driver could carry out."""


def checked_step(
    step: StepFunction,
    additions: Additions,
    config: Config,
    state: NodeState,
    event: Event,
    *,
    has_rules: bool,
) -> Transition:
    """Return the result of ``step``. ``has_rules`` says whether the rules will read it.

    Events and outputs are translated between the checker's forms and those of the variant.

    Raises:
        StepError: if the result is no `Transition`, or has a message without `Send`.
        ContractError: if the checker cannot take one of its values. That is no bug of Raft.
    """
    state, event = _inputs(additions, state, event)
    result = _result(step, config, state, event)
    if not isinstance(result, Transition) or not isinstance(result.state, NodeState):
        raise StepError(f"step must return a raft_ref.Transition of a NodeState, not {result!r}")
    outputs: list[Any] = [*result.outputs]  # a generator can be read only once
    for output in outputs:
        if isinstance(output, Message):
            name = type(output).__name__
            raise StepError(f"step must put out Send({name}(...)), not the message itself")

    def refuse(value: FieldValue, problem: str) -> NoReturn:
        line = line_that_sets(value, partial(step, config, state, event))
        raise ContractError(f"{shown_path(line[0])}:{line[1]}: {problem}" if line else problem)

    role: object = result.state.role
    if has_rules and not isinstance(role, Role):
        refuse(
            FieldValue(type(result.state), "role", role),
            f"the rules do not know the role {type(role).__name__}; make it a subclass of a role, "
            "or check only the properties, by raft-ref check with --max-term and without --rules",
        )
    if (first := additions.variant.initial) is not None:
        _require_classes(first, result.state, event)
    for place, output in enumerate(outputs):
        sent: Any = output.message if isinstance(output, Send) else None
        if isinstance(output, Send) and not isinstance(sent, Message):
            if not (
                is_dataclass(sent) and hasattr(sent, "source") and hasattr(sent, "destination")
            ):
                problem = f"make {sent!r} a frozen dataclass with the fields source and destination"
                refuse(FieldValue(Send, "message", sent), problem)
            outputs[place] = OwnSend(output.message)
    return Transition(result.state, tuple(outputs))


def _inputs(additions: Additions, state: NodeState, event: Event) -> tuple[NodeState, Event]:
    """The state and the event as the user's code gets them."""
    is_cold = (custom := as_custom(event)) and custom.name == COLD_RESTART
    given = cold(state, additions.variant.initial) if is_cold else state
    return given, as_declared(event, additions.timers)


def _result(step: StepFunction, config: Config, state: NodeState, event: Event) -> object:
    """What ``step`` returns, unless it loads a variant that came too late to be found."""
    declared = len(DECLARATIONS)
    result = step(config, state, event)
    for late in DECLARATIONS[declared:]:
        raise ContractError(
            f"{late.variant.place} declares a Variant during a step, so it is not in use: "
            "import it at the top of the module"
        )
    return result


def _require_classes(first: NodeState, state: NodeState, event: Event) -> None:
    """Refuse a state that has lost the fields of the variant's ``first`` state."""
    for wanted, found in ((first, state), (first.persistent, state.persistent)):
        if not isinstance(found, type(wanted)):
            name = type(wanted).__name__
            raise ContractError(
                f"on {type(event).__name__}, step returns a {type(found).__name__}, which lacks "
                f"the fields of your {name}: handle this event, and return a {name}"
            )
