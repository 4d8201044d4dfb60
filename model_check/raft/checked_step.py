"""Checks what a user's step function returns, before the checker reads it.

Otherwise a wrong result would fail somewhere in the checker, far from its cause. `Setup` calls a
user's core only through `checked_step`.
"""

from collections.abc import Iterator
from functools import partial

from model_check.kernel.contracts import ContractError
from model_check.raft.system import StepFunction
from model_check.raft.tracing import FieldValue, line_that_sets, shown_path
from raft_ref import Config, Event, Message, NodeState, Role, Send, Transition


class StepError(Exception):
    """A step function has returned something that no driver could carry out."""


def checked_step(
    step: StepFunction, config: Config, state: NodeState, event: Event, *, has_rules: bool
) -> Transition:
    """Return the result of ``step``. ``has_rules`` says whether the rules will read it.

    Raises:
        StepError: if the result is no `Transition`, or has a message without `Send`.
        ContractError: if it has a role or a message that the rules do not know. That is no bug.
    """
    result: object = step(config, state, event)
    if not isinstance(result, Transition) or not isinstance(result.state, NodeState):
        raise StepError(f"step must return a raft_ref.Transition of a NodeState, not {result!r}")
    for output in result.outputs:
        if isinstance(output, Message):
            name = type(output).__name__
            raise StepError(f"step must put out Send({name}(...)), not the message itself")
    unknown = next(_unknown_to_rules(result), None) if has_rules else None
    if unknown is not None:
        line = line_that_sets(unknown, partial(step, config, state, event))
        place = f"{shown_path(line[0])}:{line[1]}: " if line else ""
        raise ContractError(
            f"{place}the rules do not know the {unknown.field} {type(unknown.value).__name__}; "
            "check only the properties, by raft-ref check with --max-term and without --rules"
        )
    return result


def _unknown_to_rules(result: Transition) -> Iterator[FieldValue]:
    role: object = result.state.role
    if not isinstance(role, Role):
        yield FieldValue(type(result.state), "role", role)
    messages: list[object] = [it.message for it in result.outputs if isinstance(it, Send)]
    yield from (FieldValue(Send, "message", it) for it in messages if not isinstance(it, Message))
