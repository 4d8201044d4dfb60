"""A stand-in for the server of ``grpc.aio``, which takes its calls from the simulated network.

`grpc` installs it, and has the client side. Generated servicers and interceptors run unchanged. The
classes here imitate those of gRPC, so their methods are documented there.
"""

import ast
import asyncio
import inspect
import sys
from collections.abc import Callable, Sequence
from functools import partial
from types import SimpleNamespace
from typing import Any, NamedTuple, NoReturn

from raft_ref.aio.errors import refuse
from raft_ref.aio.loop import running

_STATUS = "grpc-status: "


async def nothing(*_: object, **__: object) -> None:
    """Stand for a method that has no effect without sockets."""


class Status(NamedTuple):
    """The result of a call that has failed."""

    code: str
    """The name of a ``grpc.StatusCode``."""
    details: str = ""
    metadata: tuple[tuple[str, str | bytes], ...] = ()

    def encode(self) -> str:
        """Return it as one text, in which the kit looks for no fields of a message."""
        return f"{_STATUS}{(*self,)!r}"

    @staticmethod
    def without_reply(timeout: float | None) -> Status:
        """The status of a call with this ``timeout`` that gets no reply."""
        return Status("UNAVAILABLE" if timeout is None else "DEADLINE_EXCEEDED", "no reply")

    @staticmethod
    def decode(reply: object) -> Status | None:
        """The inverse of `encode`; None for any other reply."""
        if isinstance(reply, str) and reply.startswith(_STATUS):
            return Status(*ast.literal_eval(reply.removeprefix(_STATUS)))
        return None


def metadata_argument(metadata: Any) -> dict[str, str]:
    """A call's metadata as one text, so that they are not taken for fields of the message."""
    return {"metadata": repr([*map(tuple, metadata)])} if metadata else {}


class _Context:
    """A ``grpc.aio.ServicerContext``. Its handler is never cancelled, as if the caller's own
    cancellation were late."""

    def __init__(self, metadata: Sequence[tuple[str, str | bytes]], *, is_async: bool) -> None:
        self.status = Status("OK")
        self.is_aborted = False
        self._metadata = metadata
        self.abort = self._abort_later if is_async else self._abort

    def _abort(self, code: Any, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        metadata = (*map(tuple, trailing_metadata),) or self.status.metadata
        self.status = Status(code.name, details or self.status.details, metadata)
        self.is_aborted = True
        raise sys.modules["grpc"].aio.AbortError("Locally aborted.")

    async def _abort_later(self, *args: Any, **named: Any) -> NoReturn:
        self._abort(*args, **named)

    def set_code(self, code: Any) -> None:
        self.status = self.status._replace(code=code.name)

    def set_details(self, details: str) -> None:
        self.status = self.status._replace(details=details)

    def set_trailing_metadata(self, trailing_metadata: Any) -> None:
        self.status = self.status._replace(metadata=(*map(tuple, trailing_metadata),))

    def code(self) -> Any:
        return sys.modules["grpc"].StatusCode[self.status.code]

    def details(self) -> str:
        return self.status.details

    def peer(self) -> str:
        return "ipv4:127.0.0.1:0"

    def invocation_metadata(self) -> Sequence[tuple[str, str | bytes]]:
        return self._metadata

    def time_remaining(self) -> float:
        """Each server has its own clock, so the caller's deadline never comes closer here."""
        return 1.0

    def cancelled(self) -> bool:
        return False

    def is_active(self) -> bool:
        return True

    done = cancelled


class _Metadatum(NamedTuple):
    key: str
    value: str | bytes


class Server:
    """A ``grpc.aio.Server``, with the parameters of ``grpc.aio.server``."""

    def __init__(
        self,
        migration_thread_pool: object = None,
        handlers: Sequence[Any] | None = None,
        interceptors: Sequence[Any] | None = None,
        *_: object,
        **__: object,
    ) -> None:
        calls = running().network.calls
        self._services = list(handlers or ())
        self._interceptors = list(interceptors or ())
        # A Raft may have a second server, for its clients.
        self._handle_other, calls.handle = calls.handle, self._handle

    def add_generic_rpc_handlers(self, handlers: Any) -> None:
        """Add services."""
        self._services += handlers

    def add_registered_method_handlers(self, *_: object) -> None:
        """Do nothing: generated code also adds them as generic handlers."""

    def add_insecure_port(self, address: str, *_: object) -> int:
        """Return the port, which is never opened."""
        return int(address.rpartition(":")[2])

    async def start(self) -> None:
        """Begin to take calls."""
        running().network.calls.is_served = True

    async def wait_for_termination(self, timeout: float | None = None) -> bool:
        """Wait for ever, or until the ``timeout``."""
        await (asyncio.Event().wait() if timeout is None else asyncio.sleep(timeout))
        return True

    async def _handle(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        if not method.startswith("/"):  # a call of `AsyncioServer.stub`
            return await self._handle_other(method, *args, **kwargs)
        metadata = tuple(_Metadatum(*it) for it in ast.literal_eval(kwargs.get("metadata", "[]")))
        details = SimpleNamespace(method=method, invocation_metadata=metadata)
        if await self._handler([], details) is None:
            if isinstance(getattr(self._handle_other, "__self__", None), Server):
                return await self._handle_other(method, *args, **kwargs)
            refuse(f"no gRPC service has the method {method}: add its servicer in start()")
        if (handler := await self._handler(self._interceptors, details)) is None:
            return Status("UNIMPLEMENTED", "Method not found!").encode()
        context = _Context(metadata, is_async=inspect.iscoroutinefunction(handler.unary_unary))
        try:
            result = await self._invoke(partial(handler.unary_unary, *args, context))
        except Exception:
            if not context.is_aborted:
                raise
        else:
            if context.status.code == "OK":
                return result
        return context.status.encode()

    async def _invoke(self, handler: Callable[[], Any]) -> Any:
        result = handler()
        return await result if inspect.isawaitable(result) else result

    async def _handler(self, interceptors: Sequence[Any], details: Any) -> Any:
        if interceptors:
            proceed = partial(self._handler, interceptors[1:])
            return await interceptors[0].intercept_service(proceed, details)
        return next(filter(None, (service.service(details) for service in self._services)), None)

    add_secure_port = add_insecure_port
    stop = nothing
