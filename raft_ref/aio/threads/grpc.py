"""Replaces the channels and servers of blocking gRPC, whose sockets no guard would see.

Generated stubs and servicers run unchanged, the latter in the server's own pool of threads. Only
unary calls are carried.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from concurrent.futures import Future
from functools import cache, partial
from typing import Any, NoReturn, Self

from raft_ref.aio.errors import CallFailed, refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.network.grpc_server import Server, Status, metadata_argument
from raft_ref.aio.sandbox.patching import when_imported, wrap
from raft_ref.aio.threads.scheduler import notify, scheduler


def install() -> None:
    """Patch gRPC once it is imported."""
    when_imported("grpc", _patch)


def _patch(grpc: Any) -> None:
    for name in "insecure_channel", "secure_channel":
        wrap(grpc, name, lambda _, target, *__, **___: _Channel(target))
    wrap(grpc, "server", lambda _, *args, **options: _Server(*args, **options))
    wrap(grpc, "intercept_channel", _refuse)


def _refuse(*_: object, **__: object) -> NoReturn:
    advice = "Nothing was sent. In start(), replace the stub by self.stub(peer)"
    refuse_here("uses gRPC's streams or interceptors", advice)


@cache
def _error_type() -> Any:
    class RpcError(sys.modules["grpc"].RpcError):  # type: ignore[misc]
        def code(self) -> Any:
            return sys.modules["grpc"].StatusCode[self.args[0]]

        def details(self) -> Any:
            return self.args[1]

    return RpcError


class _Call:
    def __init__(self, target: str, method: str) -> None:
        self._target, self._method = target, method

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
            code = "UNAVAILABLE" if timeout is None else "DEADLINE_EXCEEDED"
            raise _error_type()(code, "no reply") from error
        if status := Status.decode(result):
            raise _error_type()(*status) from CallFailed()
        return result

    def with_call(self, *args: Any, **options: Any) -> tuple[Any, Any]:
        return self(*args, **options), _error_type()("OK", "")

    def future(self, *args: Any, **options: Any) -> Future[Any]:
        def work() -> None:
            try:
                result = self(*args, **options)
            except _error_type() as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        future = Future[Any]()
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
        self._pool, self._is_stopped, self._waiters = thread_pool, False, list[Any]()

    def start(self) -> None:  # type: ignore[override]
        pass

    def stop(self, grace: object = None) -> None:  # type: ignore[override]
        self._is_stopped = True
        notify(self._waiters)

    def wait_for_termination(self, timeout: float | None = None) -> bool:  # type: ignore[override]
        return not scheduler().wait_until(lambda: self._is_stopped, self._waiters, timeout)

    async def _invoke(self, handler: Callable[[], Any]) -> Any:
        if self._is_stopped:
            return Status("UNAVAILABLE", "the server has stopped").encode()
        result = await scheduler().call(lambda: self._pool.submit(handler).result())
        return Status("INTERNAL", "no response").encode() if result is None else result
