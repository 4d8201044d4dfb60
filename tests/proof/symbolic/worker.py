"""What `test_against_python` runs in its process with rewritten imports.

That process imports this module after it has begun to rewrite. So the classes of `programs`, which
`differential` imports, are rewritten too.
"""

import importlib
from collections.abc import Callable

from model_check.proof.symbolic.descriptions import with_terms
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.paths import Place, Refused
from model_check.proof.symbolic.shared_state import SharedState
from tests.proof.symbolic import differential, exercised, programs, properties

# These files are rewritten too, but a refusal must name a line of the function.
RUN.own_files.update({__file__, differential.__file__, exercised.__file__, properties.__file__})


def _function(module: str, name: str) -> Callable[..., object]:
    return getattr(importlib.import_module(f"{programs.__name__}.{module}"), name)


def _comparison(module: str, name: str) -> differential.Comparison:
    return differential.Comparison(_function(module, name))


def tested(module: str, name: str, examples: int, is_seeded: bool) -> frozenset[str]:
    """`properties.tested`."""
    function, is_followed = _function(module, name), module in programs.FOLLOWED
    return properties.tested(function, examples, is_seeded=is_seeded, is_followed=is_followed)


def names_of_models() -> set[str]:
    """`exercised.all_names`."""
    return exercised.all_names()


def compared(module: str, name: str) -> tuple[list[str], list[str]]:
    """The refusals of a function, and its differences from plain Python."""
    comparison = _comparison(module, name)
    refusals = [f"{each.what} at {each.place}" for each in comparison.refusals]
    return refusals, list(comparison.differences())


def errors(module: str, name: str) -> list[str]:
    """The exceptions with which the paths of a function end."""
    return [repr(path.error) for path in _comparison(module, name).paths if path.error]


def refused_places(module: str, name: str) -> list[Place | None]:
    """The lines at which a function of `programs.REFUSED` is refused."""
    return [each.place for each in _comparison(module, name).refusals]


def change_of_shared_state(name: str) -> str | None:
    """The refusal of `SharedState` after a function of `programs.sharing` has run plainly."""
    function = _function("sharing", name)
    shared = SharedState()
    function()
    try:
        shared.require_unchanged()
    except Refused as refusal:
        return refusal.what
    return None


def compared_with_fault(name: str, fault: str) -> list[str]:
    """The differences of a function of `programs.scalars`, after a fault is put into its paths."""
    comparison = _comparison("scalars", name)
    first = comparison.paths[0]
    if fault == "a lost path":
        del comparison.paths[1:]
    elif fault == "a lost condition":
        first.decisions.clear()
    elif fault == "a lost operand":
        first.intermediates = frozenset()
    else:
        first.value = with_terms(first.value, lambda term: term + 1)
    return list(comparison.differences())
