"""Replaces the channels and servers of ``grpc.aio``, whose sockets no guard would see.

Generated stubs and servicers run unchanged. Only unary calls are carried.
"""

from __future__ import annotations

import asyncio
import inspect
import sys
from collections.abc import Callable
from functools import cache
from types import SimpleNamespace
from typing import Any, NoReturn, Self

from raft_ref.aio.errors import CallFailed, refuse, refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.sandbox.patching import when_imported, wrap


def install() -> None:
    """Patch gRPC once it is imported."""
    when_imported("grpc", _patch)


def _patch(grpc: Any) -> None:
    for name in "insecure_channel", "secure_channel":
        wrap(grpc.aio, name, lambda _, target, *__, **___: _Channel(target))
    wrap(grpc.aio, "server", lambda *_, **__: _Server())


def _refuse(*_: object, **__: object) -> NoReturn:
    advice = "Nothing was sent. Replace the stub by self.stub(peer)"
    refuse_here("uses streaming gRPC", advice)


def stub_error(timeout: float | None) -> Exception:
    """The `CallFailed` of a stub. If the Raft uses gRPC, its ``except RpcError`` catches it too."""
    if (aio := sys.modules.get("grpc.aio")) is None:
        return CallFailed()
    return _no_reply(_also_call_failed(aio.AioRpcError), timeout)


@cache
def _also_call_failed(kind: type) -> type:
    return type(kind.__name__, (kind, CallFailed), {})


def _no_reply(kind: Callable[..., Exception], timeout: float | None) -> Exception:
    grpc = sys.modules["grpc"]
    codes, empty = grpc.StatusCode, grpc.aio.Metadata()
    code = codes.UNAVAILABLE if timeout is None else codes.DEADLINE_EXCEEDED
    return kind(code, empty, empty, "no reply")


async def _nothing(*_: object, **__: object) -> None:
    pass


class _Channel:
    def __init__(self, target: str) -> None:
        self._target = target

    def unary_unary(self, method: str, *_: object, **__: object) -> Any:
        async def call(request: object, *, timeout: float | None = None, **_: object) -> Any:
            try:
                async with asyncio.timeout(timeout):
                    return await running().network.calls.call(self._target, method, (request,), {})
            except TimeoutError as error:
                raise _no_reply(sys.modules["grpc"].aio.AioRpcError, timeout) from error

        return call

    def unary_stream(self, *_: object, **__: object) -> Any:
        return _refuse

    def get_state(self, try_to_connect: bool = False) -> Any:
        return sys.modules["grpc"].ChannelConnectivity.READY

    async def __aenter__(self) -> Self:
        return self

    stream_unary = stream_stream = unary_stream
    __aexit__ = close = channel_ready = _nothing


class _Context:
    async def abort(self, *_: object, **__: object) -> NoReturn:
        raise CallFailed

    def set_code(self, code: Any) -> None:
        if code.name != "OK":
            raise CallFailed

    def set_details(self, details: str) -> None:
        pass

    def peer(self) -> str:
        return "ipv4:127.0.0.1:0"

    def invocation_metadata(self) -> tuple[()]:
        return ()


class _Server:
    def __init__(self) -> None:
        calls = running().network.calls
        # A Raft may have a second server, for its clients.
        earlier = getattr(calls.handle, "__self__", None)
        self._services: list[Any] = earlier._services if isinstance(earlier, _Server) else []
        self._handle_other, calls.handle = calls.handle, self._handle

    def add_generic_rpc_handlers(self, handlers: Any) -> None:
        self._services += handlers

    def add_registered_method_handlers(self, *_: object) -> None:
        """Do nothing: generated code also adds them as generic handlers."""

    def add_insecure_port(self, address: str, *_: object) -> int:
        return int(address.rpartition(":")[2])

    async def wait_for_termination(self, timeout: float | None = None) -> bool:
        await (asyncio.Event().wait() if timeout is None else asyncio.sleep(timeout))
        return True

    async def _handle(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        if not method.startswith("/"):  # a call of `AsyncioServer.stub`
            return await self._handle_other(method, *args, **kwargs)
        for service in self._services:
            if handler := service.service(SimpleNamespace(method=method)):
                result = handler.unary_unary(*args, _Context())
                return await result if inspect.isawaitable(result) else result
        return refuse(f"no gRPC service has the method {method}: add its servicer in start()")

    add_secure_port = add_insecure_port
    start = stop = _nothing
