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

from model_check.explorer.address import RunAddress
from model_check.explorer.answers import answer

STATIC = Path(__file__).with_name("static")


def application(secret: str) -> Starlette:
    """The pages, below the path ``/secret/``."""
    pages = [
        Mount("/static", StaticFiles(directory=STATIC)),
        Route("/{path:path}", _respond),
    ]
    return Starlette(routes=[Mount(f"/{secret}", routes=pages)])


def _respond(request: Request) -> Response:
    path = request.path_params["path"]
    found = answer(path, request.url.query)
    if found.address is not None:
        return RedirectResponse(f"{'../' * path.count('/') or './'}?{found.address}", found.status)
    return HTMLResponse(found.html, found.status)


def serve(address: RunAddress, port: int, on_start: Callable[[str], None]) -> None:
    """Serve the pages until an interrupt, and call ``on_start`` with the URL of ``address``.

    Raises:
        OSError: if the port cannot be used.
    """
    secret = secrets.token_urlsafe(12)
    with closing(socket.create_server(("127.0.0.1", port))) as listener:
        on_start(f"http://127.0.0.1:{listener.getsockname()[1]}/{secret}/?{address}")
        config = uvicorn.Config(application(secret), log_level="warning")
        uvicorn.Server(config).run([listener])
