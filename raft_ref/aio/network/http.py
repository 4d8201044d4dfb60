"""Makes a Raft's HTTP libraries (aiohttp, httpx, uvicorn) use the simulated network of `streams`.

`serving` calls `install` once. A library is patched only if the Raft imports it.
"""

import asyncio
import sys
from typing import Any

from raft_ref.aio.errors import CallFailed
from raft_ref.aio.loop import running
from raft_ref.aio.network.asgi import http_bytes, serve_asgi
from raft_ref.aio.network.framing import parse_http
from raft_ref.aio.sandbox.patching import when_imported


def install() -> None:
    """Patch each library once it is imported."""
    when_imported("aiohttp.connector", _patch_aiohttp_client)
    when_imported("aiohttp.web_protocol", _patch_aiohttp_server)
    when_imported("httpx", _patch_httpx)
    when_imported("uvicorn", _patch_uvicorn)


def _patch_aiohttp_client(_: object) -> None:
    # The threaded resolver asks the loop, while that of aiodns would ask the real network.
    resolvers = sys.modules["aiohttp.resolver"]
    resolvers.AsyncResolver.__new__ = lambda *_, **__: resolvers.ThreadedResolver()


def _patch_aiohttp_server(protocol: Any) -> None:
    def log_exception(*_: object, exc_info: object = None, **__: object) -> None:
        if isinstance(exc_info, Exception):
            running().errors.append(exc_info)

    protocol.RequestHandler.log_exception = log_exception


def _patch_httpx(httpx: Any) -> None:
    async def nothing(self: object, *_: object) -> object:
        return None

    async def handle(_: object, request: Any) -> Any:
        url = request.url
        body = await request.aread()
        port = url.port or (443 if url.scheme == "https" else 80)
        reader, writer = await asyncio.open_connection(url.host, port)
        start = f"{request.method} {url.raw_path.decode()} HTTP/1.1"
        writer.write(http_bytes(start, request.headers.raw, body))
        try:
            async with asyncio.timeout(request.extensions.get("timeout", {}).get("read")):
                reply = parse_http(await reader.read(sys.maxsize))
        except TimeoutError as error:
            raise httpx.ReadTimeout("no reply", request=request) from error
        finally:
            writer.close()
        if reply is None:
            text = "Server disconnected without sending a response."
            raise httpx.RemoteProtocolError(text, request=request) from CallFailed()
        stream = httpx.ByteStream(reply.body)
        return httpx.Response(int(reply.start[1]), headers=reply.headers, stream=stream)

    transport = httpx.AsyncHTTPTransport
    transport.__init__ = lambda *_, **__: None  # which would load certificates for each client
    transport.__aenter__ = httpx.AsyncBaseTransport.__aenter__
    transport.__aexit__ = transport.aclose = nothing
    transport.handle_async_request = handle


def _patch_uvicorn(uvicorn: Any) -> None:
    async def serve(self: Any, sockets: object = None) -> None:
        app = uvicorn.importer.import_from_string(self.config.app)
        await serve_asgi(app() if self.config.factory else app, self.config.port)
        self.started = True
        await asyncio.Event().wait()

    uvicorn.Server.serve = serve
    uvicorn.Config.configure_logging = lambda _: None
