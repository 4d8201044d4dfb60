"""The class that tells the kit how to run a Raft with threads."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable
from functools import partial
from typing import Any

from raft_ref.aio.errors import CallFailed
from raft_ref.aio.loop import running
from raft_ref.aio.server import Server
from raft_ref.aio.threads.scheduler import scheduler


class ThreadedServer(Server):
    """A server whose Raft uses threads. Each method that may block runs in a thread of its own."""

    @abstractmethod
    def start(self) -> None:
        """Create and start the Raft, in the main thread. This may return, or run for ever."""

    def handle(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Answer another server's `call` or `send`."""
        return self._handler(method)(*args, **kwargs)

    def call(self, to: Any, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Call `handle` at another server with a copy of the arguments, and wait for its result.

        Raises:
            CallFailed: if the call times out.
        """
        return scheduler().result(running().network.calls.call(to, method, args, kwargs))

    def stub(self, to: Any) -> Any:
        """An object on which every method is a `call` of that server. As with gRPC's stubs, an
        argument ``timeout`` limits the wait, and does not reach the handler."""
        return _Stub(to)


class _Stub:
    def __init__(self, to: Any) -> None:
        self._to = to

    def __getattr__(self, method: str) -> Callable[..., Any]:
        if method.startswith("__"):
            raise AttributeError(method)
        return partial(self._invoke, method)

    def _invoke(self, method: str, /, *args: Any, timeout: Any = None, **kwargs: Any) -> Any:
        network = running().network
        try:
            return scheduler().result(network.calls.call(self._to, method, args, kwargs), timeout)
        except (CallFailed, TimeoutError):
            raise network.stub_error(timeout) from None

    def __enter__(self) -> _Stub:
        return self

    def __exit__(self, *_: object) -> None:
        pass
