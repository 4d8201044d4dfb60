"""Serves a Raft's ASGI application, such as FastAPI's, on the simulated network.

It is a minimal HTTP/1.1 server in place of uvicorn, which would turn an exception of a handler into
the status 500. Here the exception surfaces, so that the check can report it.
"""

import asyncio
from collections.abc import Iterable
from typing import Any
from urllib.parse import unquote

from raft_ref.adapter import Json
from raft_ref.aio.loop import running
from raft_ref.aio.network.framing import HttpMessage, parse_http

_VERSION = {"asgi": {"version": "3.0"}}


def http_bytes(start: str, headers: Iterable[tuple[bytes, bytes]], body: bytes) -> bytes:
    """An HTTP/1.1 message."""
    framing = b"content-length", b"transfer-encoding"
    lines = [name + b": " + value for name, value in headers if name.lower() not in framing]
    return b"\r\n".join([start.encode(), *lines, b"content-length: %d" % len(body), b"", body])


async def serve_asgi(app: Any, port: int) -> None:
    """Run the startup of ``app``, and then listen."""
    loop = running()
    events = asyncio.Queue[Json]()
    state: Json = {}
    started = asyncio.Event()

    async def send(_: Json) -> None:
        started.set()

    async def lifespan() -> None:
        try:
            await app({"type": "lifespan", "state": state, **_VERSION}, events.get, send)
        except Exception:
            if events.empty():  # otherwise the application does not know of lifespans
                raise
        started.set()

    events.put_nowait({"type": "lifespan.startup"})
    loop.create_task(lifespan())
    await started.wait()
    await loop.create_server(lambda: _Handler(app, state), None, port)


class _Handler(asyncio.Protocol):
    def __init__(self, app: Any, state: Json) -> None:
        self._app = app
        self._state = state

    def connection_made(self, transport: Any) -> None:
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        if request := parse_http(data):  # a frame arrives whole
            running().create_task(self._answer(request))

    async def _answer(self, request: HttpMessage) -> None:
        path, _, query = request.start[1].partition("?")
        scope = {
            "type": "http",
            "http_version": "1.1",
            "scheme": "http",
            "method": request.start[0],
            "path": unquote(path),
            "raw_path": path.encode(),
            "root_path": "",
            "query_string": query.encode(),
            "headers": request.headers,
            "client": self._transport.get_extra_info("peername"),
            "server": self._transport.get_extra_info("sockname"),
            "state": {**self._state},
        }
        events = asyncio.Queue[Json]()
        events.put_nowait({"type": "http.request", "body": request.body})
        parts: list[Json] = []

        async def send(part: Json) -> None:
            parts.append(part)
            if part["type"] == "http.response.body" and not part.get("more_body"):
                body = b"".join(each.get("body", b"") for each in parts)
                start = f"HTTP/1.1 {parts[0]['status']} "
                self._transport.write(http_bytes(start, parts[0].get("headers", ()), body))
                events.put_nowait({"type": "http.disconnect"})

        await self._app(scope | _VERSION, events.get, send)
