"""Puts the blocking API of gRPC on the simulated network, for a Raft with threads.

gRPC opens its sockets in C, where they can be neither simulated nor refused. So its channels and
servers are replaced by the classes here, which imitate them. Generated stubs and servicers run
unchanged, the latter in the server's own pool of threads. Only unary calls are carried.
"""

import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from importlib import import_module
from typing import Any, NoReturn, Self

from raft_ref.aio.errors import CallFailed, refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.network.grpc_server import Server, Status, metadata_argument
from raft_ref.aio.sandbox.patching import when_imported, wrap
from raft_ref.aio.threads.scheduler import scheduler


def install() -> None:
    """Patch gRPC once it is imported."""
    when_imported("grpc", _patch)


def _patch(grpc: Any) -> None:
    import_module("grpc._channel")  # as the first real channel would
    for name in "insecure_channel", "secure_channel":
        wrap(grpc, name, lambda _, target, *__, **___: _Channel(target))
    wrap(grpc, "server", lambda _, *args, **options: _Server(*args, **options))
    wrap(grpc, "intercept_channel", _refuse)


def _refuse(*_: object, **__: object) -> NoReturn:
    advice = "Nothing was sent. In start(), replace the stub by self.stub(peer)"
    refuse_here("uses gRPC's streams or interceptors", advice)


def _error(status: Status) -> Any:
    """The exception of gRPC's own, since many Rafts catch it by its private name."""
    grpc = sys.modules["grpc"]
    state = grpc._channel._RPCState(
        (), (), status.metadata, grpc.StatusCode[status.code], status.details
    )
    return grpc._channel._InactiveRpcError(state)


class _Future(Future[Any]):
    """The result of ``stub.Method.future()``."""

    def result(self, timeout: float | None = None) -> Any:
        self.exception(timeout)
        return super().result()

    def exception(self, timeout: float | None = None) -> Any:
        try:
            return super().exception(timeout)
        except TimeoutError as error:
            raise sys.modules["grpc"].FutureTimeoutError from error

    def code(self) -> Any:
        return (self.exception() or _error(Status("OK"))).code()

    def details(self) -> Any:
        return (self.exception() or _error(Status("OK"))).details()


class _Call:
    def __init__(self, target: str, method: str) -> None:
        self._target = target
        self._method = method

    def __call__(
        self,
        request: object,
        timeout: float | None = None,
        metadata: Any = None,
        *_: Any,
        **__: Any,
    ) -> Any:
        named = metadata_argument(metadata)
        future = running().network.calls.call(self._target, self._method, (request,), named)
        try:
            result = scheduler().result(future, timeout)
        except TimeoutError as error:
            raise _error(Status.without_reply(timeout)) from error
        if status := Status.decode(result):
            raise _error(status) from CallFailed()
        return result

    def with_call(self, *args: Any, **options: Any) -> tuple[Any, Any]:
        return self(*args, **options), _error(Status("OK"))

    def future(self, *args: Any, **options: Any) -> Future[Any]:
        def work() -> None:
            try:
                result = self(*args, **options)
            except sys.modules["grpc"].RpcError as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        future = _Future()
        future.set_running_or_notify_cancel()
        scheduler().start(work, None)
        return future


class _Channel:
    def __init__(self, target: str) -> None:
        self._target = target

    def unary_unary(self, method: str, *_: object, **__: object) -> _Call:
        return _Call(self._target, method)

    def unary_stream(self, *_: object, **__: object) -> Any:
        return _refuse

    def subscribe(self, callback: Any, try_to_connect: bool = False) -> None:
        scheduler().start(partial(callback, sys.modules["grpc"].ChannelConnectivity.READY), None)

    def close(self, *_: object) -> None:
        pass

    def __enter__(self) -> Self:
        return self

    stream_unary = stream_stream = unary_stream
    __exit__ = unsubscribe = close


class _Server(Server):
    def __init__(
        self, thread_pool: Any, handlers: Any = None, interceptors: Any = None, *_: Any, **__: Any
    ) -> None:
        if interceptors:
            _refuse()
        super().__init__(None, handlers)
        self._pool = thread_pool
        self._stopped = threading.Event()

    def start(self) -> None:  # type: ignore[override]
        running().network.calls.is_served = True

    def stop(self, grace: object = None) -> threading.Event:  # type: ignore[override]
        self._stopped.set()
        return self._stopped

    def wait_for_termination(self, timeout: float | None = None) -> bool:  # type: ignore[override]
        return not self._stopped.wait(timeout)

    async def _invoke(self, handler: Callable[[], Any]) -> Any:
        if self._stopped.is_set():
            return Status("UNAVAILABLE", "the server has stopped").encode()
        result = await scheduler().call(lambda: self._pool.submit(handler).result())
        return Status("INTERNAL", "no response").encode() if result is None else result
