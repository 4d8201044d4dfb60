"""Patches the network libraries of Rafts with threads, such as Flask, requests and XML-RPC.

They run unchanged on the simulated `sockets`, with two exceptions. Each catches the exceptions of
handlers, which the check must see. And some write the time into their messages, which would then
differ when a run is shortened. Libraries that cannot be simulated, such as ZeroMQ, stop the check
with advice. `raft_ref.aio.serving` calls `install` once.
"""

import asyncio
import os
import sys
from contextlib import suppress
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary, ref

from raft_ref.aio.errors import Refused, is_installed, is_mistake, is_ours, refuse, refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.sandbox.patching import replace_methods, when_imported, wrap
from raft_ref.aio.threads.scheduler import report

_STUB = "Nothing was sent. In start(), replace the Raft's function that sends by self.call(peer, "
_STUB += '"method", request), or self.send() if it awaits no reply, and start no listener'
_THREAD = "In start(), call its target in a threading.Thread instead"
_GEVENT = (
    "Only threading and asyncio are supported. Before the import, put stand-ins for gevent and its "
    "users, such as grequests, into sys.modules"
)
_REFUSED = {
    "zmq": ("Socket.__init__", "uses ZeroMQ", _STUB),
    "rpyc.core.protocol": ("Connection.__init__", "uses RPyC", _STUB),
    "Pyro4.core": ("Proxy._pyroInvoke", "uses Pyro", _STUB),
    "Pyro5.client": ("Proxy._pyroInvoke", "uses Pyro", _STUB),
    "multiprocessing.connection": ("SocketListener.__init__", "uses multiprocessing", _STUB),
    "multiprocessing.process": (
        "BaseProcess.start",
        "starts a process of multiprocessing",
        _THREAD,
    ),
    "multiprocessing.queues": (
        "Queue.__init__",
        "uses a queue of multiprocessing",
        "In start(), replace it by a queue.Queue",
    ),
    "gevent.hub": ("Hub.__init__", "uses gevent", _GEVENT),
    "eventlet.hubs.hub": (
        "BaseHub.__init__",
        "uses eventlet",
        "Only threading and asyncio are supported",
    ),
}
"""For each module: the method that is refused, what it does, and the advice."""


def install() -> None:
    """Patch each library once it is imported."""
    os.environ["no_proxy"] = "*"
    when_imported("socketserver", _patch_socketserver)
    when_imported("http.server", _patch_http_server)
    when_imported("xmlrpc.server", _patch_xmlrpc)
    when_imported("flask.app", _patch_flask)
    when_imported("werkzeug.serving", _patch_werkzeug)
    when_imported("requests.sessions", _patch_requests)
    when_imported("httpx", _patch_httpx)
    when_imported("uvicorn", _patch_uvicorn)
    when_imported("gevent.monkey", _patch_gevent)
    for module, refusal in _REFUSED.items():
        when_imported(module, partial(_refuse, *refusal))
    replace_methods(asyncio.BaseEventLoop, {"call_exception_handler": _on_error_of_loop})
    nothing = dict.fromkeys(["add_signal_handler", "remove_signal_handler"], _nothing)
    replace_methods(asyncio.SelectorEventLoop, nothing)


def _nothing(*_: object, **__: object) -> None:
    pass


def _refuse(method: str, what: str, advice: str, module: Any) -> None:
    owner, name = method.split(".")
    if hasattr(module, owner):
        replace_methods(getattr(module, owner), {name: lambda *_, **__: refuse_here(what, advice)})


def _patch_gevent(monkey: Any) -> None:
    """Gevent would replace the kit's sockets and threads by real ones."""
    if monkey.is_anything_patched():
        with suppress(Refused):  # the first request fails
            refuse(f"an import has let gevent patch the standard library. {_GEVENT}")
    wrap(monkey, "patch_all", lambda *_, **__: refuse_here("uses gevent", _GEVENT))


def _report_current(*_: object) -> None:
    if isinstance(error := sys.exception(), Exception):
        report(error)


def _on_error_of_loop(_: Any, loop: object, context: dict[str, Any]) -> None:
    """Report an exception in the event loop of a thread."""
    if isinstance(error := context.get("exception"), Exception) and running().thread:
        report(error)


def _patch_socketserver(module: Any) -> None:
    replace_methods(module.BaseServer, {"handle_error": _report_current})


def _patch_http_server(module: Any) -> None:
    def log(_: Any, handler: object, template: str, *args: object) -> None:
        print(template % args)

    # A message must stay the same when shortening removes a timeout before it.
    methods = {"log_message": log, "date_time_string": lambda real, handler, *_: real(handler, 0)}
    replace_methods(module.BaseHTTPRequestHandler, methods)


def _patch_xmlrpc(module: Any) -> None:
    def initialize(real: Any, dispatcher: Any, *args: Any, **kwargs: Any) -> None:
        real(dispatcher, *args, **kwargs)
        running().network.decoder.dispatchers.append(dispatcher)

    def dispatch(real: Any, dispatcher: Any, method: str, params: Any) -> Any:
        try:
            return real(dispatcher, method, params)
        except Exception as error:  # the caller gets a Fault, which may be a deliberate refusal
            if is_mistake(error):
                report(error)
            raise

    replace_methods(module.SimpleXMLRPCDispatcher, {"__init__": initialize, "_dispatch": dispatch})


def _patch_flask(module: Any) -> None:
    def initialize(real: Any, app: Any, *args: Any, **options: Any) -> None:
        own[app] = ref(running())
        real(app, *args, **options)

    def refuse_if_shared(app: Any) -> None:
        if app not in own or own[app]() is not running():
            advice = "Import its module only with self.import_fresh() or self.run_script()"
            refuse_here("changes a Flask application that all servers would share", advice)

    def add_url_rule(real: Any, app: Any, *args: Any, **options: Any) -> None:
        refuse_if_shared(app)
        real(app, *args, **options)

    def run(real: Any, app: Any, *args: Any, **options: Any) -> None:
        if any(map(_is_users_object, (*app.config.values(), *vars(app).values()))):
            refuse_if_shared(app)
        # The reloader would start a process, and the debugger would catch exceptions.
        real(app, *args[:2], **options | {"debug": False, "use_reloader": False})

    # For each application, the event loop of the server that has made it.
    own = WeakKeyDictionary[Any, Any]()
    methods: dict[str, Any] = {"__init__": initialize, "add_url_rule": add_url_rule, "run": run}
    replace_methods(module.Flask, methods | {"log_exception": _report_current})


def _is_users_object(value: object) -> bool:
    file = getattr(sys.modules.get(type(value).__module__), "__file__", None)
    return bool(file and not is_ours(file) and not is_installed(file))


def _patch_werkzeug(module: Any) -> None:
    replace_methods(module.BaseWSGIServer, {"log_startup": _nothing})
    replace_methods(module.WSGIRequestHandler, {"log_request": _nothing})


def _patch_requests(module: Any) -> None:
    def initialize(real: Any, session: Any) -> None:
        real(session)
        session.trust_env = False  # each request would read the user's proxies and ~/.netrc

    replace_methods(module.Session, {"__init__": initialize})


def _patch_httpx(httpx: Any) -> None:
    def initialize(real: Any, transport: Any, **options: Any) -> None:
        real(transport, **options | {"verify": False})  # or each client would load certificates

    replace_methods(httpx.HTTPTransport, {"__init__": initialize})


def _patch_uvicorn(uvicorn: Any) -> None:
    """In a thread, run the real server on that thread's loop, so that a handler may block."""

    def run(_: Any, server: Any, sockets: object = None) -> None:
        asyncio.run(server.serve())

    async def serve(real: Any, server: Any, sockets: object = None) -> None:
        if asyncio.get_running_loop() is running():
            await real(server, sockets)
            return
        config = server.config
        config.http = "h11"
        config.ws = "none"
        config.date_header = False
        config.load()
        config.loaded_app = partial(_report_errors, config.loaded_app)
        await server._serve()

    replace_methods(uvicorn.Server, {"run": run, "serve": serve})


async def _report_errors(app: Any, *call: Any) -> None:
    try:
        await app(*call)
    except Exception as error:
        if call[0]["type"] == "http":
            report(error)
        raise
