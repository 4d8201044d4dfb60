"""A stand-in for Ray within this process, with the part of its interface that the engine uses.

As on a cluster, values are pickled and arrays arrive read-only. Calls are run at once, in order.
`tests/integration/ray` and `.ci/slow ray` use the real one.
"""

import pickle
import sys
from importlib.machinery import ModuleSpec
from types import SimpleNamespace

import pytest


class RayError(Exception):
    pass


class RayTaskError(RayError):
    def __init__(self, cause):
        self.cause = cause


class GetTimeoutError(RayError):
    pass


class Reference(int):
    """The place of a value in the store."""


def _sent(value):
    buffers = []
    data = pickle.dumps(value, protocol=5, buffer_callback=buffers.append)
    return pickle.loads(data, buffers=[bytes(each.raw()) for each in buffers])  # noqa: S301


class _Method:
    def __init__(self, actor, name, returns=1):
        self._actor, self._name, self._returns = actor, name, returns

    def options(self, num_returns=1, max_task_retries=0):
        return _Method(self._actor, self._name, num_returns)

    def remote(self, *arguments):
        ray = self._actor.ray
        ray.calls.append(self._name)
        try:
            if self._actor.is_killed or ray.is_lost(self._name):
                raise RayError
            given = [ray.get(it) if isinstance(it, Reference) else _sent(it) for it in arguments]
            result = getattr(self._actor.instance, self._name)(*given)
            values = result if self._returns > 1 else [result]
        except Exception as error:
            values = [error if type(error) is RayError else RayTaskError(error)] * self._returns
        references = [ray.put(each) for each in values]
        return references if self._returns > 1 else references[0]


class _Actor:
    def __init__(self, ray, instance, options):
        self.ray, self.instance, self.options, self.is_killed = ray, instance, options, False

    def __getattr__(self, name):
        return _Method(self, name)


class FakeRay:
    """The module ``ray``, connected to a cluster of two processors."""

    __spec__ = ModuleSpec("ray", None)

    def __init__(self):
        self.actors, self.calls, self.resources = [], [], {"CPU": 2.0}
        self.is_lost = lambda method: False
        """Whether the worker is lost in this call."""
        self._store = {}

    def is_initialized(self):
        return True

    def cluster_resources(self):
        return self.resources

    def remote(self, **options):
        def start(kind, *arguments):
            given = [self.get(it) if isinstance(it, Reference) else _sent(it) for it in arguments]
            self.actors.append(_Actor(self, kind(*given), options))
            return self.actors[-1]

        return lambda kind: SimpleNamespace(remote=lambda *arguments: start(kind, *arguments))

    def kill(self, actor):
        actor.is_killed = True

    def put(self, value):
        kept = [value if isinstance(value, RayError) else _sent(value)]
        self._store[id(kept)] = kept
        return Reference(id(kept))

    def get(self, wanted, timeout=None):
        if isinstance(wanted, list):
            return [self.get(each) for each in wanted]
        (value,) = self._store[wanted]
        if isinstance(value, RayError):
            raise value
        return value

    def wait(self, references, num_returns, timeout):
        return references, []


@pytest.fixture
def ray(monkeypatch):
    """A `FakeRay` in the place of the real one. No actor may outlive the test."""
    fake = FakeRay()
    importing = [f"model_check.kernel.distributed.{name}" for name in ("actor", "driver")]
    monkeypatch.setitem(sys.modules, "ray", fake)
    monkeypatch.setitem(sys.modules, "ray.exceptions", sys.modules[__name__])
    for name in importing:
        monkeypatch.delitem(sys.modules, name, raising=False)
    yield fake
    for name in importing:
        sys.modules.pop(name, None)
    assert all(each.is_killed for each in fake.actors)
