"""The asyncio Raft on each transport: ``adapter.py TRANSPORT [SETTING=VALUE]...``."""

import asyncio
import json
import pickle
import socket
import sys
import uuid
import zlib
from collections import defaultdict
from contextlib import closing, suppress

import storages
from raft import Raft

from raft_ref.aio import AsyncioServer, State, serve


class Calls(AsyncioServer):
    async def start(self):
        settings = dict(each.split("=") for each in sys.argv[2:])
        storage = getattr(storages, settings.pop("storage", "Memory"))(self.disk)
        self.node = Raft(self.id, self.peers, self.request, storage, **settings)
        await self.listen(*self.address(self.id))
        await self.node.run()

    async def listen(self, host, port):
        pass

    async def request(self, peer, method, request):
        return await getattr(self.stub(peer), method)(request)

    async def propose(self, command):
        await self.node.submit(command)

    def state(self):
        node = self.node
        return State(node.term, node.voted_for, node.role, node.log, node.commit_index)


class Lines(Calls):
    """A connection for each call, and a line of JSON for each message."""

    async def listen(self, host, port):
        await asyncio.start_server(self.accept, host, port, limit=1 << 24)

    async def accept(self, reader, writer):
        while True:
            await self.write(writer, await self.handle(*await self.read(reader)))

    async def request(self, peer, method, request):
        reader, writer = await asyncio.open_connection(*self.address(peer))
        with closing(writer):
            await self.write(writer, [method, request])
            return await self.read(reader)

    async def write(self, writer, message):
        writer.write(json.dumps(message).encode())
        writer.write(b"\n")
        await writer.drain()

    async def read(self, reader):
        return json.loads(await reader.readuntil())


class WholeMessages(Lines):
    """A bug: a reply, which is always short, is what one read returns."""

    async def request(self, peer, method, request):
        reader, writer = await asyncio.open_connection(*self.address(peer))
        with closing(writer):
            await self.write(writer, [method, request])
            return json.loads(await reader.read(4096))


class Sockets(Calls):
    """As `Lines`, by the loop's methods for sockets."""

    async def listen(self, host, port):
        listener, self.loop = socket.create_server((host, port)), asyncio.get_running_loop()
        listener.setblocking(False)
        self.node.spawn(self.accept(listener))

    async def accept(self, listener):
        while True:
            connection, _ = await self.loop.sock_accept(listener)
            self.node.spawn(self.answer(connection))

    async def answer(self, connection):
        with connection, suppress(OSError):
            await self.write(connection, await self.handle(*await self.read(connection)))

    async def request(self, peer, method, request):
        with socket.socket() as connection:
            connection.setblocking(False)
            await self.loop.sock_connect(connection, self.address(peer))
            await self.write(connection, [method, request])
            return await self.read(connection)

    async def write(self, connection, message):
        await self.loop.sock_sendall(connection, json.dumps(message).encode() + b"\n")

    async def read(self, connection):
        line = b""
        while not line.endswith(b"\n"):
            if not (piece := await self.loop.sock_recv(connection, 1 << 16)):
                raise ConnectionError
            line += piece
        return json.loads(line)


class OneSockRecv(Sockets):
    """A bug: a message is what one ``sock_recv`` returns."""

    async def read(self, connection):
        if not (piece := await self.loop.sock_recv(connection, 1 << 20)):
            raise ConnectionError
        return json.loads(piece)


class Frames(Lines):
    """A lasting connection with a greeting and one call at a time; a length before each pickle."""

    dumps, loads = pickle.dumps, pickle.loads

    async def listen(self, host, port):
        self.idle, self.locks = {}, defaultdict(asyncio.Lock)
        await super().listen(host, port)

    async def accept(self, reader, writer):
        assert (await self.read(reader))["hello"] in self.peers
        await super().accept(reader, writer)

    async def request(self, peer, method, request):
        async with self.locks[peer]:
            if peer not in self.idle:
                self.idle[peer] = await asyncio.open_connection(*self.address(peer))
                await self.write(self.idle[peer][1], {"hello": self.id})
            reader, writer = self.idle.pop(peer)
            try:
                await self.write(writer, [method, request])
                reply = await self.read(reader)
            except BaseException:
                writer.close()
                raise
            self.idle[peer] = reader, writer
            return reply

    async def write(self, writer, message):
        data = self.dumps(message)
        for part in len(data).to_bytes(4), data[:9], data[9:]:
            writer.write(part)
            await asyncio.sleep(0)

    async def read(self, reader):
        return self.loads(await reader.readexactly(int.from_bytes(await reader.readexactly(4))))


class Compressed(Frames):
    def dumps(self, message):
        return zlib.compress(json.dumps(message).encode())

    def loads(self, data):
        return json.loads(zlib.decompress(data))

    def decode(self, data):
        return self.loads(data[4:])


class Datagrams(Calls, asyncio.DatagramProtocol):
    """Calls that are matched by random identifiers."""

    async def listen(self, host, port):
        self.waiting, loop = {}, asyncio.get_running_loop()
        self.socket, _ = await loop.create_datagram_endpoint(lambda: self, (host, port))

    def post(self, address, **message):
        self.socket.sendto(json.dumps(message).encode(), address)

    async def request(self, peer, method, request):
        self.waiting[token := uuid.uuid4().hex] = reply = asyncio.Future()
        self.post(self.address(peer), id=token, method=method, params=request)
        return await reply

    def datagram_received(self, data, addr):
        self.node.spawn(self.receive(json.loads(data), addr))

    async def receive(self, message, sender):
        if "method" in message:
            result = await self.handle(message["method"], message["params"])
            self.post(sender, id=message["id"], result=result)
        elif (reply := self.waiting.pop(message["id"], None)) and not reply.done():
            reply.set_result(message["result"])


class Aiohttp(Calls):
    async def listen(self, host, port):
        from aiohttp import ClientSession, web

        async def answer(request):
            method = request.match_info["method"]
            return web.json_response(await self.handle(method, await request.json()))

        app, self.session = web.Application(), ClientSession()
        app.router.add_post("/{method}", answer)
        await (runner := web.AppRunner(app)).setup()
        await web.TCPSite(runner, host, port).start()

    async def request(self, peer, method, request):
        url = f"http://localhost:{self.address(peer)[1]}/{method}"
        async with self.session.post(url, json=request) as response:
            return await response.json()


class Httpx(Calls):
    async def listen(self, host, port):
        import httpx
        import uvicorn
        from starlette.applications import Starlette
        from starlette.responses import JSONResponse

        async def answer(request):
            method = request.path_params["method"]
            return JSONResponse(await self.handle(method, await request.json()))

        app, self.client = Starlette(), httpx.AsyncClient()
        app.add_route("/{method}", answer, ["POST"])
        self.node.spawn(uvicorn.Server(uvicorn.Config(app, host, port)).serve())

    async def request(self, peer, method, request):
        import httpx

        url = f"http://localhost:{self.address(peer)[1]}/{method}"
        try:
            return (await self.client.post(url, json=request)).json()
        except httpx.TransportError:
            return None


if __name__ == "__main__":
    serve(globals()[sys.argv[1]])
