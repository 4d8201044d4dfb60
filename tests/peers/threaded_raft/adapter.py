"""The Raft of ``raft.py`` on each transport: ``python adapter.py CLASS``."""

import json
import socket
import socketserver
import sys
import threading
from contextlib import suppress

from raft import Node

from raft_ref.aio import State, ThreadedServer, serve


class Calls(ThreadedServer):
    def start(self):
        self.node = Node(self.id, self.peers, self.request, self.options.get("bug"))
        self.node.start()
        self.listen()

    def propose(self, command):
        self.node.submit(command)

    def state(self):
        node = self.node
        with node.lock:
            return State(node.term, node.vote, node.role, node.log, node.commit)

    def request(self, peer, method, **arguments):
        return self.call(peer, method, **arguments)

    def listen(self):
        pass

    def answer(self, data):
        request = json.loads(data)
        return json.dumps(getattr(self.node, request.pop("method"))(**request)).encode()


class Lines(Calls):
    """A connection for each call, and a thread for each connection."""

    def request(self, peer, method, **arguments):
        with socket.create_connection(self.address(peer), timeout=1) as connection:
            connection.sendall(json.dumps({"method": method, **arguments}).encode() + b"\n")
            return json.loads(connection.makefile().readline())

    def listen(self):
        answer = self.answer

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                for line in self.rfile:
                    self.wfile.write(answer(line) + b"\n")

        self.server_type(self.address(self.id), Handler).serve_forever()

    server_type = socketserver.ThreadingTCPServer


class OneAtATime(Lines):
    """One thread serves each connection until its end."""

    server_type = socketserver.TCPServer


class Datagrams(Calls):
    def request(self, peer, method, **arguments):
        with socket.socket(type=socket.SOCK_DGRAM) as own:
            own.settimeout(1)
            own.sendto(json.dumps({"method": method, **arguments}).encode(), self.address(peer))
            return json.loads(own.recv(65536))

    def listen(self):
        own = socket.socket(type=socket.SOCK_DGRAM)
        own.bind(self.address(self.id))
        while True:
            data, sender = own.recvfrom(65536)
            own.sendto(self.answer(data), sender)


class BusyLoop(Datagrams):
    def listen(self):
        own = socket.socket(type=socket.SOCK_DGRAM)
        own.bind(self.address(self.id))
        own.setblocking(False)
        while True:
            with suppress(BlockingIOError):
                data, sender = own.recvfrom(65536)
                own.sendto(self.answer(data), sender)


class XmlRpc(Calls):
    def request(self, peer, method, **arguments):
        from xmlrpc.client import ServerProxy

        with ServerProxy("http://{}:{}".format(*self.address(peer))) as proxy:
            return getattr(proxy, method)(*arguments.values())

    def listen(self):
        from xmlrpc.server import SimpleXMLRPCServer

        server = SimpleXMLRPCServer(self.address(self.id))
        server.register_instance(self.node)
        server.serve_forever()


class Http(Calls):
    """A response has no length, and ends with its connection."""

    def request(self, peer, method, **arguments):
        from urllib.request import urlopen

        body = json.dumps({"method": method, **arguments}).encode()
        with urlopen("http://{}:{}/".format(*self.address(peer)), body, 1) as response:  # noqa: S310
            return json.load(response)

    def listen(self):
        from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

        answer = self.answer

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(answer(self.rfile.read(int(self.headers["Content-Length"]))))

        ThreadingHTTPServer(self.address(self.id), Handler).serve_forever()


class Flask(Calls):
    def request(self, peer, method, **arguments):
        import requests

        url = "http://{}:{}/{}".format(*self.address(peer), method)
        return requests.post(url, json=arguments, timeout=1).json()

    def listen(self):
        import flask

        app = flask.Flask("raft")
        app.post("/<method>")(lambda method: getattr(self.node, method)(**flask.request.json))
        app.run(*self.address(self.id), debug=True)  # noqa: S201 - the kit turns it off


class LoopInThread(Lines):
    """The listener runs on asyncio's own loop, and the handlers in its executor."""

    def listen(self):
        import asyncio

        async def handle(reader, writer):
            writer.write(await asyncio.to_thread(self.answer, await reader.readline()) + b"\n")
            writer.close()

        async def main():
            await (await asyncio.start_server(handle, *self.address(self.id))).serve_forever()

        threading.Thread(target=asyncio.run, args=[main()]).start()


if __name__ == "__main__":
    serve(globals()[sys.argv[1]])
