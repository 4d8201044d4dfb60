"""The Raft of ``raft.py`` as a program with a console: ``python script.py ID PEER...``."""

import pickle
import socket
import sys
import threading
from dataclasses import dataclass

from raft import Node

NAME, *PEERS = map(int, sys.argv[1:])
listener = socket.create_server(("127.0.0.1", 9000 + NAME))


@dataclass
class Request:
    method: str
    arguments: dict


def call(peer, method, **arguments):
    connection = socket.create_connection(("127.0.0.1", 9000 + peer))
    connection.sendall(pickle.dumps(Request(method, arguments)))
    return pickle.load(connection.makefile("rb"))  # noqa: S301


def listen():
    while True:
        connection, _ = listener.accept()
        request = pickle.load(connection.makefile("rb"))  # noqa: S301
        connection.sendall(pickle.dumps(getattr(node, request.method)(**request.arguments)))


if __name__ == "__main__":
    node = Node(NAME, PEERS, call)
    node.start()
    threading.Thread(target=listen).start()
    for line in sys.stdin:
        node.submit(line)
