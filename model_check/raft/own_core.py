"""Code of the user's in place of the core, or in place of one of its functions.

To see what a rule is for, leave it out. ``raft-ref rules`` names the function of the core that
obeys it. Write a function of that name in a file, here ``mine.py``::

    def is_up_to_date(log, last_log_index, last_log_term):
        return True  # vote for any candidate, even if its log is behind

and explore the core with it::

    raft-ref check --mutant mine.py:is_up_to_date --max-term 2 --values 1

The rest of the core stays as it is. A function that needs the original imports it under another
name: ``from raft_ref.election import is_up_to_date as original``.

To explore a core of your own, write a function with the signature of `raft_ref.step`, here in the
module ``my_raft``::

    import raft_ref

    def step(config, state, event):
        if isinstance(event, raft_ref.Restart):
            return raft_ref.Transition(state)  # a restart that forgets nothing
        return raft_ref.step(config, state, event)

and name it::

    raft-ref check --core my_raft:step --restarts
"""

from __future__ import annotations

import os
import runpy
import sys
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from importlib import import_module
from inspect import isfunction
from types import MappingProxyType
from typing import cast

from model_check.raft.bounds import Bounds
from model_check.raft.mutants import Mutant
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.mutants.mutant import mutant
from model_check.raft.system import StepFunction
from raft_ref import commit, election, node, replication
from raft_ref.extensions import conflict_hints, contact, noop, pipelining, prevote, transfer
from spec.rules.rule import CoreFunction

_EXTENSIONS = conflict_hints, pipelining, noop, prevote, contact, transfer

CORE_FUNCTIONS: Mapping[str, CoreFunction] = MappingProxyType(
    {
        name: value
        for module in (node, election, replication, commit, *_EXTENSIONS)
        for name, value in vars(module).items()
        if isfunction(value) and value.__module__ == module.__name__
    }
)
"""The functions of the core that a mutant may replace, by name."""


def core_named(name: str) -> StepFunction:
    """The core that ``MODULE:FUNCTION`` or ``FILE.py:FUNCTION`` names.

    Raises:
        ValueError: if there is no such function.
    """
    return cast(StepFunction, _function(name))


@cache
def mutant_named(name: str) -> Mutant:
    """The mutant of the catalogue with this id, or the core with the function that ``FILE.py:NAME``
    names in place of its own.

    Raises:
        ValueError: if there is no such mutant or function.
    """
    if name in ALL_MUTANTS:
        return ALL_MUTANTS[name]
    if ":" not in name:
        raise ValueError(
            f"there is no mutant {name!r}: see raft-ref mutants list, or give FILE.py:FUNCTION"
        )
    replacement = _function(name)
    original = CORE_FUNCTIONS.get(name.rpartition(":")[2])
    if original is None:
        raise ValueError(
            f"{name}: the core has no function of this name to replace; raft-ref rules says which "
            "function obeys which rule"
        )
    made = mutant(original, rule="", seen_in=(), bounds=Bounds(), expected=())(replacement)
    return replace(made, id=name, title=f"in place of {made.substitutions[0].where}")


@cache  # as an import is: types that the code defines must be the same each time
def _function(name: str) -> CoreFunction:
    place, _, function = name.rpartition(":")
    if not place:
        raise ValueError(f"{name!r} must look like MODULE:FUNCTION or FILE.py:FUNCTION")
    if os.getcwd() not in sys.path:
        sys.path.append(os.getcwd())
    try:
        names = runpy.run_path(place) if place.endswith(".py") else vars(import_module(place))
    except Exception as error:  # whatever the user's code raises
        raise ValueError(f"{name}: cannot load {place}: {type(error).__name__}: {error}") from None
    found = names.get(function)
    if not callable(found):
        raise ValueError(f"{name}: {place} has no function {function!r}")
    return cast(CoreFunction, found)
