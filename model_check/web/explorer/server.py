"""A local web server for the explorer's pages.

It listens on the loopback interface alone, and every path begins with a secret, so that no other
web page that the reader has open can ask it for anything.
"""

from __future__ import annotations

import secrets
import socket
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, RedirectResponse, Response
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from model_check.web.explorer.address import RunAddress
from model_check.web.explorer.answers import ExplorerPages

STATIC = Path(__file__).with_name("static")


_HEADERS = {"Referrer-Policy": "no-referrer", "Cache-Control": "no-store"}
_LONGEST_PRINTED = 100
_LONGEST_REQUEST = 1 << 20
"""Bytes; an address holds whole runs."""


def application(pages: ExplorerPages, secret: str, first: str = "") -> Starlette:
    """``pages``, at the path ``/secret/``. ``/secret/start`` leads to the address ``first``."""

    # A coroutine that never waits, so that requests take turns: a mutant changes the core while it
    # takes a step, and an adapter answers one request at a time.
    async def respond(request: Request) -> Response:
        found = pages.answer(request.url.query, is_part="explorer-part" in request.headers)
        return HTMLResponse(found.html.encode(errors="backslashreplace"), found.status, _HEADERS)

    routes = [Mount("/static", StaticFiles(directory=STATIC)), Route("/", respond)]
    routes.append(Route("/start", RedirectResponse(f"/{secret}/?{first}", headers=_HEADERS)))
    return Starlette(routes=[Mount(f"/{secret}", routes=routes)])


def serve(
    pages: ExplorerPages, address: RunAddress, port: int, on_start: Callable[[str], None]
) -> None:
    """Serve the pages until an interrupt, and call ``on_start`` with a short URL of ``address``.

    Raises:
        OSError: if the port cannot be used.
    """
    secret = secrets.token_urlsafe(12)
    with closing(socket.create_server(("127.0.0.1", port))) as listener:
        # Or the body of a short answer would wait for the acknowledgement of its head.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        root = f"http://127.0.0.1:{listener.getsockname()[1]}/{secret}/"
        on_start(url if len(url := f"{root}?{address}") <= _LONGEST_PRINTED else f"{root}start")
        config = uvicorn.Config(
            application(pages, secret, str(address)),
            log_level="warning",
            h11_max_incomplete_event_size=_LONGEST_REQUEST,
        )
        uvicorn.Server(config).run([listener])
