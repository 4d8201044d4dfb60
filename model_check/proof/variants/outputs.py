"""The conditions under which the adapter of a variant carries out a step as a driver would.

The adapter sends copies of messages, and shows only a part of the other outputs. A step for which
that makes a difference raises an exception, and the prover must show that no step raises.
"""

from collections.abc import Iterable, Mapping
from dataclasses import fields
from enum import Enum
from functools import cached_property
from types import MemberDescriptorType, NoneType
from typing import Any

from raft_ref import Appended, Apply, NodeState, NotLeader, Restore, Transition

type FieldNames = Mapping[type, tuple[str, ...]]


class UnprovableOutput(Exception):
    """A step has an output of which the proof would miss something."""


def value_fields(classes: Iterable[Any]) -> FieldNames:
    """The fields of those ``classes`` that are frozen dataclasses, and compare all they hold."""
    return {each: tuple(it.name for it in fields(each)) for each in classes if _is_of_values(each)}


def _is_of_values(kind: Any) -> bool:
    if "__dataclass_params__" not in vars(kind):
        return False
    code = getattr(vars(kind).get("__eq__"), "__code__", None)
    is_generated = code is not None and code.co_filename == "<string>"
    members = [each for base in kind.__mro__ for each in vars(base).items()]
    stored = {name for name, it in members if type(it) in (MemberDescriptorType, cached_property)}
    compared = {each.name for each in fields(kind) if each.compare}
    is_whole = stored | {each.name for each in fields(kind)} == compared
    return is_generated and is_whole and vars(kind)["__dataclass_params__"].frozen


def is_value(value: object, known: FieldNames) -> bool:
    """Whether nothing but ``is`` can tell ``value`` from its copy. `value_fields` gives the
    ``known`` classes."""
    if isinstance(value, (int, str, NoneType, bytes, Enum)):
        return True
    if isinstance(value, (tuple, frozenset)):
        return all(is_value(each, known) for each in value)
    names = known.get(type(value))
    if names is None or (type(value).__dictoffset__ and not vars(value).keys() <= {*names}):
        return False
    return all(is_value(getattr(value, name), known) for name in names)


def require_value(message: object, known: FieldNames) -> None:
    """Check a message that is sent.

    Raises:
        UnprovableOutput: if a part is mutable, or may compare by identity.
    """
    if not is_value(message, known):
        raise UnprovableOutput(
            "a message holds something other than ints, strings, bytes, None, enums, tuples, "
            "frozensets and frozen dataclasses that have only fields, and compare them all"
        )


def require_restore_first(transition: Transition) -> None:
    """Check a step that has a `Restore`. The prover takes that to precede the applied entries.

    Raises:
        UnprovableOutput: if it does not, or if there is a second one.
    """
    own = [each for each in transition.outputs if isinstance(each, (Apply, Restore))]
    if any(isinstance(each, Restore) for each in own[1:]):
        raise UnprovableOutput("a Restore follows an Apply or another Restore in one step")


def require_true_answers(before: NodeState, command: str, transition: Transition) -> None:
    """Check a step from the state ``before``, for a client's ``command``.

    Raises:
        UnprovableOutput: if an `Appended` does not name a new entry with that command, or if a
            step with `NotLeader` makes the log longer.
    """
    log = transition.state.persistent.log
    is_refused = any(isinstance(it, NotLeader) for it in transition.outputs)
    if is_refused and log.last_index > before.log.last_index:
        raise UnprovableOutput("a step that answers NotLeader appends an entry")
    for each in [it for it in transition.outputs if isinstance(it, Appended)]:
        entry = log.entry_at(each.index) if each.index > before.log.last_index else None
        if entry is None or entry.term != each.term or entry.payload != command:
            raise UnprovableOutput("Appended does not name a new entry with the command")
