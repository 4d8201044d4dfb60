"""The HTTP server for Prometheus, with limits on the number of connections and their duration.

The server in `prometheus_client` starts a thread for each connection without a limit, and waits for
a request without a timeout. So only its WSGI application is used, which negotiates format and
compression, and selects metrics by ``?name[]=``.
"""

import asyncio
import sys
from email.parser import BytesHeaderParser
from io import BytesIO
from wsgiref.handlers import SimpleHandler

from prometheus_client import CollectorRegistry, make_wsgi_app

from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.timers import Seconds

MAX_CONNECTIONS = 16
"""Further connections are closed at once."""

MAX_DURATION: Seconds = 5.0
"""A connection is closed after this time, even if it is still sending or receiving slowly."""

_log = EventLog("metrics")


async def serve_metrics(address: Address, registry: CollectorRegistry) -> asyncio.Server:
    """Answer every request with the metrics. Raises `OSError` if the address is not available."""
    room = asyncio.Semaphore(MAX_CONNECTIONS)

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            if not room.locked():
                async with room, asyncio.timeout(MAX_DURATION):
                    writer.write(_response(await reader.readuntil(b"\r\n\r\n"), registry))
                    await writer.drain()
        except OSError, asyncio.IncompleteReadError, asyncio.LimitOverrunError:
            writer.transport.abort()  # `close` would wait until the client has read everything
            _log.warning("metrics not served", address=str(writer.get_extra_info("peername")))
        finally:
            writer.close()

    return await asyncio.start_server(answer, *address)


def _response(request: bytes, registry: CollectorRegistry) -> bytes:
    """The response to the head of a request, whatever its method and path."""
    line, _, rest = request.partition(b"\r\n")
    headers = BytesHeaderParser().parsebytes(rest)
    environment = {
        "REQUEST_METHOD": "GET",
        "PATH_INFO": "/metrics",
        "SERVER_PROTOCOL": "HTTP/1.0",
        "QUERY_STRING": line.decode("latin-1").partition("?")[2].partition(" ")[0],
        "HTTP_ACCEPT": ",".join(map(str, headers.get_all("Accept", []))),
        "HTTP_ACCEPT_ENCODING": ",".join(map(str, headers.get_all("Accept-Encoding", []))),
    }
    response = BytesIO()
    SimpleHandler(BytesIO(), response, sys.stderr, environment).run(make_wsgi_app(registry))
    return response.getvalue()
