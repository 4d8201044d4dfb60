"""Requirements on all exception classes of the project."""

import importlib
import inspect
import pickle
import pkgutil
from annotationlib import Format
from collections.abc import Iterator
from types import ModuleType

import pytest

import model_check
import raft_ref
import spec
from model_check.simulator.healing.goals import NO_LEADER
from model_check.stepped.confirming.determinism import RunInputs
from model_check.stepped.protocol.cluster import Adapter
from model_check.trace.steps import Place

SAMPLES: dict[str, object] = {
    "str": "a reason",
    "bytes": b"a line",
    "int": 3,
    "str | None": "a reason",
    "ScheduleVerdict": "unexpected",
    "NodeId": 2,
    "FinalVerdict | None": "removed",
    "Literal['refused', 'unknown']": "unknown",
    "bool": True,
    "RunInputs | None": RunInputs(Adapter(command=("a",), servers=5, step_timeout=1), ()),
    "UnmetGoal": NO_LEADER,
    "Place | None": Place(file="trace.ndjson", number=3),
    "Sequence[str]": ["a line"],
    "tuple[str, ...]": ("a line", "another"),
}
"""A value for each type that a constructor asks for."""
NEED_RAY = ("distributed.actor", "distributed.driver")


def _modules(package: ModuleType) -> Iterator[ModuleType]:
    for info in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
        if not info.name.endswith(("__main__", *NEED_RAY)):
            yield importlib.import_module(info.name)


def exceptions() -> list[type[Exception]]:
    return sorted(
        {
            each
            for package in (raft_ref, spec, model_check)
            for module in _modules(package)
            for each in vars(module).values()
            if isinstance(each, type)
            and issubclass(each, Exception)
            and each.__module__ == module.__name__
        },
        key=lambda each: each.__qualname__,
    )


def sample(kind: type[Exception]) -> Exception:
    """One with something in every field."""
    if not inspect.isfunction(kind.__init__):  # that of a builtin
        return kind("a reason")
    fields = list(inspect.signature(kind, annotation_format=Format.STRING).parameters.values())
    if any(each.kind is each.VAR_POSITIONAL for each in fields):
        return kind("a reason")
    return kind(**{each.name: SAMPLES[each.annotation] for each in fields})


@pytest.mark.parametrize("kind", exceptions(), ids=lambda kind: kind.__name__)
def test_an_exception_crosses_processes_with_all_its_data(kind: type[Exception]) -> None:
    error = sample(kind)
    again = pickle.loads(pickle.dumps(error))  # noqa: S301 - it was ours a moment ago
    assert type(again) is kind
    assert (str(again), vars(again)) == (str(error), vars(error))
    assert str(error)
