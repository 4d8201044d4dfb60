"""Calls of gRPC and HTTP to a server of the same process."""

import asyncio
import socket
import sys
from contextlib import asynccontextmanager

import aiohttp
import grpc
import httpx


def own_port():
    if "raft_ref.aio" in sys.modules:
        return 9001  # that of server 1, in memory
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@asynccontextmanager
async def stub_for(handler, on_server=None, on_client=None):
    server, address = grpc.aio.server(interceptors=on_server), f"127.0.0.1:{own_port()}"
    methods = {"m": grpc.unary_unary_rpc_method_handler(handler)}
    server.add_generic_rpc_handlers(
        [grpc.method_handlers_generic_handler(handler.__name__, methods)]
    )
    server.add_insecure_port(address)
    await server.start()
    options = [("grpc.enable_http_proxy", 0)]
    async with grpc.aio.insecure_channel(address, options, interceptors=on_client) as channel:
        yield channel.unary_unary(f"/{handler.__name__}/m")
    await server.stop(0)


async def outcome(call):
    try:
        return (await call).decode()
    except grpc.aio.AioRpcError as error:
        return error.code().name, error.details(), dict(error.trailing_metadata()).get("leader")


async def statuses():
    async def answer(request, context):
        if request == b"abort":
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, "no", (("leader", "2"),))
        if request == b"code":
            context.set_code(grpc.StatusCode.UNAVAILABLE)
            context.set_details("later")
        return repr([context.cancelled(), context.time_remaining() > 0]).encode()

    async with stub_for(answer) as stub:
        found = [await outcome(stub(it, timeout=60)) for it in (b"abort", b"code", b"plain")]
        return found, (await stub(b"code", timeout=60).code()).name


async def metadata_and_interceptors():
    seen = []

    class OnServer(grpc.aio.ServerInterceptor):
        async def intercept_service(self, continuation, details):
            seen.append(dict(details.invocation_metadata)["added"])
            return await continuation(details)

    class OnClient(grpc.aio.UnaryUnaryClientInterceptor):
        async def intercept_unary_unary(self, continuation, details, request):
            metadata = grpc.aio.Metadata(*details.metadata, ("added", "vote"))
            return await continuation(details._replace(metadata=metadata), request)

    async def read(_, context):
        return dict(context.invocation_metadata())["node-id"].encode()

    async with stub_for(read, [OnServer()], [OnClient()]) as stub:
        return await outcome(stub(b"", metadata=[("node-id", "1")])), seen


async def unawaited_call():
    arrived, done = asyncio.Event(), asyncio.Event()

    async def note(request, _):
        arrived.set()
        return request

    async with stub_for(note) as stub:
        call = stub(b"{}")
        call.add_done_callback(lambda _: done.set())
        await arrived.wait()
        await done.wait()
        return call.done(), asyncio.iscoroutine(call), await outcome(call)


async def closed_connections():
    async def accept(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.close()

    server = await asyncio.start_server(accept, "127.0.0.1", port := own_port())
    errors = []
    async with httpx.AsyncClient(trust_env=False) as first, aiohttp.ClientSession() as second:
        for client in first, second:
            try:
                await client.post(f"http://127.0.0.1:{port}/")
            except (httpx.HTTPError, aiohttp.ClientError) as error:
                errors.append(type(error).__name__)
    server.close()
    return errors


def results(name):
    return globals()[name]()
