"""Finds what a user's code adds to the core: classes of states and messages, timers, features."""

import ast
import re
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from inspect import ismodule

from model_check.proof.core.module_names import LoadedModule, ModuleNames, UnknownModule
from model_check.proof.core.module_state import users_modules
from model_check.proof.core.subject import ProofSubject
from model_check.raft.named_core import NamedCore
from model_check.raft.variants import additions_of
from raft_ref import Entry, Log, NodeState, PersistentState, Role
from raft_ref.events import ExtensionEvent
from raft_ref.features import FEATURES
from raft_ref.schema import members_of

_WITH_FEATURES = re.compile(r"raft_ref(\.(node|disk|reconfiguration|extensions.*))?")
_OF_A_STATE = NodeState, PersistentState, Role, Log, Entry


def added_classes(subject: ProofSubject) -> list[str]:
    """The names of the subject's own classes of states, messages and timers. If there are any, the
    proof of the core does not apply."""
    variant = subject.variant
    declared = [*variant.timers, *([] if variant.initial is None else [variant.initial])]
    is_new = (it for it in declared if type(it) is not NodeState or it != NodeState())
    kinds = [*_own_classes(subject), *map(type, is_new)]
    return [*dict.fromkeys(each.__name__ for each in kinds)]


def knows_only_figure_2(subject: ProofSubject) -> bool:
    """Whether the subject is a user's core that names no feature, no event of one, and no code
    that adds one."""
    modules = _modules(subject) if subject.core and not subject.mutant else []
    values = [value for module in modules for value in module.namespace.values()]
    homes = (it.__name__ if ismodule(it) else getattr(it, "__module__", None) for it in values)
    if not modules or any(_WITH_FEATURES.fullmatch(str(each)) for each in homes):
        return False
    try:
        nodes = [node for module in modules for node in ast.walk(ModuleNames(module).tree)]
    except UnknownModule:
        return False
    names = {getattr(node, field, None) for node in nodes for field in ("id", "attr")}
    return names.isdisjoint([*FEATURES, *(each.__name__ for each in members_of(ExtensionEvent))])


def _own_classes(subject: ProofSubject) -> Iterator[type]:
    for named in (NamedCore(core=subject.core), NamedCore(mutant=subject.mutant)):
        classes = additions_of(named).classes
        yield from (it for it in classes if issubclass(it, _OF_A_STATE) or _is_message(it))


def _modules(subject: ProofSubject) -> list[LoadedModule]:
    try:
        return users_modules(subject.modules)
    except UnknownModule:  # the proof of the core refuses it
        return subject.modules


def _is_message(kind: type) -> bool:
    names = [it.name for it in fields(kind)] if is_dataclass(kind) else getattr(kind, "_fields", ())
    return {"source", "destination"} <= {*names}
