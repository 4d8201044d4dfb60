"""Simulated RPC between servers, for a Raft that uses `AsyncioServer.call` or gRPC.

A call is two messages, the request and the result, and the checker may delay or lose each. The
caller awaits a future until the result is delivered, or until the checker lets the call time out.
Arguments and results are pickled, so that two servers never share an object.
"""

import asyncio
import io
import pickle
import sys
from base64 import b64decode, b64encode
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any

from raft_ref.adapter import Json
from raft_ref.aio.errors import CallFailed, is_mistake, refuse_here
from raft_ref.aio.messages import OTHER, Message
from raft_ref.aio.network.framing import Decoder
from raft_ref.aio.network.outbox import Outbox

_classes: dict[str, type] = {}
"""The classes that pickle cannot import, such as those of many generated protocol buffers."""


class Calls:
    """The calls from and to one server."""

    def __init__(self, outbox: Outbox, decoder: Decoder) -> None:
        self._outbox = outbox
        self._decoder = decoder
        self._open: dict[str, tuple[int, asyncio.Future[Any]]] = {}
        self.handle: Callable[..., Awaitable[Any]] = outbox.server.handle
        self.is_served = False
        """Whether a gRPC server has started."""

    def send(self, to: Any, method: str, args: tuple[Any, ...], kwargs: Json) -> Message:
        """Send a request."""
        body = [method, *map(self._decoded, args), kwargs]
        if named := self._decoder.named(method, args, kwargs):
            body = [method, named]
        # "call" becomes the name of the call if the sender awaits a result.
        packet = {"call": None, "request": _pickled((method, args, kwargs))}
        return self._outbox.send(self._outbox.resolve(to), body, packet)

    def post(self, to: Any, method: str, args: tuple[Any, ...], kwargs: Json) -> None:
        """Send a request that gets no reply."""
        self._outbox.name_copy(self.send(to, method, args, kwargs))

    def call(self, to: Any, method: str, args: tuple[Any, ...], kwargs: Json) -> Awaitable[Any]:
        """Send a request, and return the future of its result."""
        request = self.send(to, method, args, kwargs)
        future = self._outbox.loop.create_future()
        request.packet["call"] = token = self._outbox.token(request)
        self._open[token] = request.peer, future
        return future

    def deliver(self, message: Message) -> None:
        """Start the handler of a request, or end a call."""
        packet = message.packet
        if "request" in packet:
            if message.kind == OTHER and packet["call"]:
                # No RPC repeats by itself. The refusal of a copy would deny a forwarded write.
                self._outbox.tokens[key := f"received {packet['call']}"] += 1
                if self._outbox.tokens[key] > 1:
                    return
            self._outbox.messages.receive(message, message)
            self._outbox.loop.create_task(self._answer(message))
        elif packet["call"] in self._open:
            _, future = self._open.pop(packet["call"])
            if not future.done():
                self._outbox.messages.receive(message)
                future.set_result(_unpickled(packet["result"]))

    def open_calls(self) -> Iterator[tuple[int, Callable[[], None]]]:
        """For each call that waits, the oldest first: its peer, and a function that fails it."""
        self._open = {token: (to, it) for token, (to, it) in self._open.items() if not it.done()}
        for peer, future in self._open.values():
            yield peer, partial(future.set_exception, CallFailed)

    async def _answer(self, request: Message) -> None:
        method, args, kwargs = _unpickled(request.packet["request"])
        try:
            result = await self.handle(method, *args, **kwargs)
        except Exception as error:
            if request.kind == OTHER and not is_mistake(error):
                return  # as when a forwarded command is refused; the call times out
            raise
        if token := request.packet["call"]:
            packet = {"call": token, "result": _pickled(result)}
            self._outbox.send(request.peer, self._decoded(result), packet, request)

    def _decoded(self, value: Any) -> Any:
        return self._decoder.whole(value) if isinstance(value, bytes) else value


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, type):
            module = value.__module__
            name = value.__qualname__
            if module != "builtins" and getattr(sys.modules.get(module), name, None) is not value:
                _classes[f"{module}.{name}"] = value
                return _class, (f"{module}.{name}",)
        return NotImplemented


def _class(name: str) -> type:
    return _classes[name]


def _pickled(value: object) -> str:
    pickler = _Pickler(data := io.BytesIO())
    pickler.fast = True  # equal values give equal bytes, whichever objects they share
    try:
        pickler.dump(value)
    except (pickle.PicklingError, AttributeError, TypeError, ValueError) as error:
        refuse_here(f"sends a value that cannot be copied ({error})", "Send only data")
    return b64encode(data.getvalue()).decode()


def _unpickled(text: str) -> Any:
    return pickle.loads(b64decode(text))  # noqa: S301 - a server of this adapter has made it
