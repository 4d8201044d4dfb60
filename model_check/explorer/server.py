"""The local web server of the explorer, in which a reader steps through a Raft run in a browser.

It only passes each request's query to `answers.ExplorerPages`, which makes the page.

It listens on the loopback interface alone, and every path begins with a secret, so that no other
web page that the reader has open can ask it for anything.
"""

import secrets
import socket
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from model_check.explorer.answers import ExplorerPages

STATIC = Path(__file__).with_name("static")


_HEADERS = {"Referrer-Policy": "no-referrer", "Cache-Control": "no-store"}
_LONGEST_REQUEST = 1 << 20
"""Bytes; an address holds whole runs."""


def application(pages: ExplorerPages, secret: str) -> Starlette:
    """``pages``, at the path ``/secret/``."""

    # A coroutine that never waits, so that requests take turns: a mutant changes the core while it
    # takes a step, and an adapter answers one request at a time.
    async def respond(request: Request) -> Response:
        found = pages.answer(request.url.query, is_part="explorer-part" in request.headers)
        return HTMLResponse(found.html.encode(errors="backslashreplace"), found.status, _HEADERS)

    routes = [Mount("/static", StaticFiles(directory=STATIC)), Route("/", respond)]
    return Starlette(routes=[Mount(f"/{secret}", routes=routes)])


def serve(pages: ExplorerPages, query: str, port: int, on_start: Callable[[str], None]) -> None:
    """Serve the pages until an interrupt, and call ``on_start`` with the URL of ``query``.

    Raises:
        OSError: if the port cannot be used.
    """
    secret = secrets.token_urlsafe(12)
    with closing(socket.create_server(("127.0.0.1", port))) as listener:
        # Or the body of a short answer would wait for the acknowledgement of its head.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        root = f"http://127.0.0.1:{listener.getsockname()[1]}/{secret}/"
        on_start(f"{root}?{query}")
        config = uvicorn.Config(
            application(pages, secret),
            http="h11",  # httptools, if it is installed, refuses URLs of over 64 KiB
            log_level="warning",
            h11_max_incomplete_event_size=_LONGEST_REQUEST,
        )
        uvicorn.Server(config).run([listener])
