"""Imports a test module without the frameworks that only declare its tests.

A check starts a dozen adapter processes. Importing pytest and hypothesis in each would take longer
than finding a usual bug.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from types import ModuleType

_DECLARING = {
    "pytest": "mark fixture param",
    "hypothesis": "given settings seed example strategies Phase HealthCheck Verbosity",
    "hypothesis.stateful": "run_state_machine_as_test invariant precondition rule initialize",
    "model_check": "adapter_machine step_machine",
}
"""By module, the names that get a `Placeholder`. Any other name imports the real module."""


class Placeholder(type):
    """Stands for a decorator, for its result, or for a base class of tests."""

    def __call__(cls, *_arguments: object, **_keywords: object) -> Placeholder:
        """Return the placeholder itself."""
        return cls

    def __getattr__(cls, name: str) -> Placeholder:
        if name.startswith("__"):
            raise AttributeError(name)
        return cls

    def __iter__(cls) -> Iterator[object]:
        return iter(())


class _StandIn(ModuleType):
    def __getattr__(self, name: str) -> object:
        if name in _DECLARING[self.__name__].split():
            return Placeholder(name, (), {})
        if name.startswith("__"):
            raise AttributeError(name)
        _remove_stand_ins()
        return getattr(import_module(self.__name__), name)


def _remove_stand_ins() -> None:
    for name in _DECLARING:
        if isinstance(sys.modules.get(name), _StandIn):
            del sys.modules[name]


@contextmanager
def without_test_frameworks() -> Iterator[None]:
    """Replace the frameworks meanwhile. An import that fails then may work with the real ones."""
    sys.modules.update({name: _StandIn(name) for name in _DECLARING.keys() - sys.modules.keys()})
    try:
        yield
    finally:
        _remove_stand_ins()
