"""The Raft of ``odd_raft.py`` without locks: one thread owns the state, others carry messages."""

import json
import queue
import socket
import threading
import time
from contextlib import suppress

from raft_ref.aio import ThreadedServer, serve
from tests.support.odd_raft import OddRaft


def finish(coroutine):
    with suppress(StopIteration):
        coroutine.send(None)


class Actor(ThreadedServer):
    def start(self):
        self.node, self.inbox = OddRaft(), queue.Queue()
        vars(self.node).update(vars(self), send=self.post)
        with suppress(RuntimeError):  # at its first sleep, since this thread has no event loop
            finish(self.node.start())
        for target in self.tick, self.listen:
            threading.Thread(target=target).start()
        while True:
            self.inbox.get()()

    def propose(self, command):
        self.inbox.put(lambda: finish(self.node.propose(command)))

    def state(self):
        return self.node.state()

    def tick(self):
        while True:
            time.sleep(0.05)
            self.inbox.put(self.node.tick)

    def listen(self):
        listener = socket.create_server(self.address(self.id))
        while True:
            threading.Thread(target=self.read, args=[listener.accept()[0]]).start()

    def read(self, connection):
        message = json.load(connection.makefile())
        self.inbox.put(lambda: finish(self.node.handle(*message)))

    def post(self, peer, *message):
        threading.Thread(target=self.write, args=[peer, json.dumps(message)]).start()

    def write(self, peer, text):
        socket.create_connection(self.address(peer)).sendall(text.encode())


if __name__ == "__main__":
    serve(Actor)
