"""Puts the client side of ``grpc.aio`` on the simulated network.

gRPC opens its sockets in C, where they can be neither simulated nor refused. So its channels are
replaced by ones that send each call through `calls`. Generated stubs run unchanged, with metadata,
interceptors and status codes. Only unary calls are carried. `grpc_server` has the other end.
"""

import asyncio
import sys
from collections.abc import Callable, Generator, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Any, NoReturn, Self

from raft_ref.aio.errors import CallFailed, refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.network.grpc_server import Server, Status, metadata_argument, nothing
from raft_ref.aio.sandbox.patching import when_imported, wrap


def install() -> None:
    """Patch gRPC once it is imported."""
    when_imported("grpc", _patch)


def _patch(grpc: Any) -> None:
    for name in "insecure_channel", "secure_channel":
        wrap(grpc.aio, name, _channel)
    wrap(grpc.aio, "server", lambda _, *args, **named: Server(*args, **named))


def _channel(_: object, target: str, *__: object, interceptors: Any = None, **___: object) -> Any:
    return _Channel(
        target, [it for it in interceptors or () if hasattr(it, "intercept_unary_unary")]
    )


def _refuse(*_: object, **__: object) -> NoReturn:
    advice = "Nothing was sent. Replace the stub by self.stub(peer)"
    refuse_here("uses streaming gRPC", advice)


def stub_error(timeout: float | None) -> Exception:
    """The `CallFailed` of a stub. If the Raft uses gRPC, its ``except RpcError`` catches it too."""
    if (aio := sys.modules.get("grpc.aio")) is None:
        return CallFailed()
    return _error(_also_call_failed(aio.AioRpcError), Status.without_reply(timeout))


@cache
def _also_call_failed(kind: type) -> type:
    return type(kind.__name__, (kind, CallFailed), {})


def _error(kind: Callable[..., Exception], status: Status) -> Exception:
    grpc = sys.modules["grpc"]
    code = getattr(grpc.StatusCode, status.code)
    metadata = grpc.aio.Metadata
    return kind(code, metadata(), metadata(*status.metadata), status.details)


class _Channel:
    def __init__(self, target: str, interceptors: Sequence[Any]) -> None:
        self._target = target
        self._interceptors = interceptors

    def unary_unary(self, method: str, *_: object, **__: object) -> Callable[..., _Call]:
        def call(request: object, *, timeout: Any = None, metadata: Any = None, **_: Any) -> _Call:
            if not self._interceptors:
                return self._send(method, request, timeout, metadata)
            aio = sys.modules["grpc"].aio
            details = aio.ClientCallDetails(method.encode(), timeout, metadata, None, None)
            return _Call(asyncio.ensure_future(self._intercepted(details, request)), timeout)

        return call

    def _send(self, method: str, request: object, timeout: float | None, metadata: Any) -> _Call:
        """Begin a call at once, as gRPC does even if nobody awaits it."""
        named = metadata_argument(metadata)
        reply = running().network.calls.call(self._target, method, (request,), named)
        if timeout is not None:
            timer = running().call_later(timeout, _fail, reply)
            reply.add_done_callback(lambda _: timer.cancel())
        return _Call(reply, timeout)

    async def _intercepted(self, details: Any, request: object) -> Any:
        result = await self._intercept(self._interceptors, details, request)
        return await result if isinstance(result, _Call) else result

    async def _intercept(self, remaining: Sequence[Any], details: Any, request: object) -> Any:
        if remaining:
            proceed = partial(self._intercept, remaining[1:])
            return await remaining[0].intercept_unary_unary(proceed, details, request)
        method = details.method if isinstance(details.method, str) else details.method.decode()
        return self._send(method, request, details.timeout, details.metadata)

    def unary_stream(self, *_: object, **__: object) -> Any:
        return _refuse

    def get_state(self, try_to_connect: bool = False) -> Any:
        return sys.modules["grpc"].ChannelConnectivity.READY

    async def wait_for_state_change(self, last_observed_state: object) -> None:
        if last_observed_state == self.get_state():
            await asyncio.Event().wait()

    async def __aenter__(self) -> Self:
        return self

    stream_unary = stream_stream = unary_stream
    __aexit__ = close = channel_ready = nothing


def _fail(reply: asyncio.Future[Any]) -> None:
    if not reply.done():
        reply.set_exception(CallFailed())


class _Call:
    """A ``grpc.aio.UnaryUnaryCall``, whose ``reply`` is a response or an encoded `Status`."""

    def __init__(self, reply: asyncio.Future[Any], timeout: float | None) -> None:
        self._reply = reply
        self._timeout = timeout
        self._began = running().now
        self.cancel = reply.cancel
        self.cancelled = reply.cancelled
        self.done = reply.done

    def __await__(self) -> Generator[Any, None, Any]:
        try:
            response = yield from self._reply.__await__()
            status = Status.decode(response)
        except TimeoutError:
            response = None
            status = Status.without_reply(self._timeout)
        if status:
            raise _error(sys.modules["grpc"].aio.AioRpcError, status) from CallFailed()
        return response

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        self._reply.add_done_callback(lambda _: callback(self))

    def time_remaining(self) -> float | None:
        return self._timeout and max(0, self._began + self._timeout - running().now)

    async def _failure(self) -> Any:
        await asyncio.wait([self._reply])
        with suppress(asyncio.CancelledError):
            try:
                await self
            except sys.modules["grpc"].aio.AioRpcError as error:
                return error
            return None
        return _error(sys.modules["grpc"].aio.AioRpcError, Status("CANCELLED", "cancelled"))

    async def code(self) -> Any:
        failure = await self._failure()
        return failure.code() if failure else sys.modules["grpc"].StatusCode.OK

    async def details(self) -> Any:
        failure = await self._failure()
        return failure.details() if failure else ""

    wait_for_connection = nothing
