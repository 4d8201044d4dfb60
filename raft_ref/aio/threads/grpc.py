"""Replaces the channels and servers of blocking gRPC, whose sockets no guard would see.

Generated stubs and servicers run unchanged, the latter in the server's own pool of threads. Only
unary calls are carried.
"""

from __future__ import annotations

import sys
from concurrent.futures import Future
from functools import cache, partial
from types import SimpleNamespace
from typing import Any, NamedTuple, NoReturn, Self

from raft_ref.aio.errors import CallFailed, is_mistake, refuse, refuse_here
from raft_ref.aio.loop import running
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


class _Status(NamedTuple):
    """The result of a call that has failed at the receiver."""

    code_name: str
    details: str


@cache
def _error_type() -> Any:
    class RpcError(sys.modules["grpc"].RpcError):  # type: ignore[misc, name-defined]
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
        arguments = request, [*map(tuple, metadata or ())]
        future = running().network.calls.call(self._target, self._method, arguments, {})
        try:
            result = scheduler().result(future, timeout)
        except TimeoutError as error:
            code = "UNAVAILABLE" if timeout is None else "DEADLINE_EXCEEDED"
            raise _error_type()(code, "no reply") from error
        if isinstance(result, _Status):
            raise _error_type()(*result) from CallFailed()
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


class _Aborted(Exception):
    pass


class _Context:
    def __init__(self, metadata: list[tuple[str, Any]]) -> None:
        self.status, self._metadata = _Status("OK", ""), metadata

    def abort(self, code: Any, details: str) -> NoReturn:
        self.status = _Status(code.name, details)
        raise _Aborted

    def set_code(self, code: Any) -> None:
        self.status = self.status._replace(code_name=code.name)

    def set_details(self, details: str) -> None:
        self.status = self.status._replace(details=details)

    def invocation_metadata(self) -> tuple[_Metadatum, ...]:
        return tuple(_Metadatum(*each) for each in self._metadata)

    def peer(self) -> str:
        return "ipv4:127.0.0.1:0"

    def is_active(self) -> bool:
        return True

    def time_remaining(self) -> None:
        return None


class _Metadatum(NamedTuple):
    key: str
    value: Any


class _Server:
    def __init__(
        self, thread_pool: Any, handlers: Any = None, interceptors: Any = None, *_: Any, **__: Any
    ) -> None:
        if interceptors:
            _refuse()
        self._pool, self._services = thread_pool, [*(handlers or ())]
        self._is_stopped, self._waiters = False, list[Any]()
        calls = running().network.calls
        self._handle_other, calls.handle = calls.handle, self._handle

    def add_generic_rpc_handlers(self, handlers: Any) -> None:
        self._services += handlers

    def add_registered_method_handlers(self, *_: object) -> None:
        """Do nothing: generated code also adds them as generic handlers."""

    def add_insecure_port(self, address: str, *_: object) -> int:
        return int(address.rpartition(":")[2])

    add_secure_port = add_insecure_port

    def start(self) -> None:
        pass

    def stop(self, grace: object = None) -> None:
        self._is_stopped = True
        notify(self._waiters)

    def wait_for_termination(self, timeout: float | None = None) -> bool:
        return not scheduler().wait_until(lambda: self._is_stopped, self._waiters, timeout)

    async def _handle(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        details = SimpleNamespace(method=method, invocation_metadata=())
        handler = next(filter(None, (each.service(details) for each in self._services)), None)
        if handler is None:
            is_last = not isinstance(getattr(self._handle_other, "__self__", None), _Server)
            if is_last and method.startswith("/"):
                refuse(f"no gRPC service has the method {method}: add its servicer in start()")
            return await self._handle_other(method, *args, **kwargs)
        if self._is_stopped:
            return _Status("UNAVAILABLE", "the server has stopped")
        work = partial(_answer, handler.unary_unary, *args)
        return await scheduler().call(lambda: self._pool.submit(work).result())


def _answer(handler: Any, request: object, metadata: Any = ()) -> Any:
    context = _Context(metadata)
    try:
        result = handler(request, context)
    except _Aborted:
        return context.status
    except Exception as error:
        if is_mistake(error):
            raise
        return _Status("UNKNOWN", f"Exception calling application: {error}")
    if context.status.code_name != "OK":
        return context.status
    return _Status("INTERNAL", "Failed to serialize response!") if result is None else result
