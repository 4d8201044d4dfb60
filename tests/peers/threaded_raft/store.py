"""A key-value store on the Raft of ``raft.py``, with a thread that applies the entries."""

import threading

from adapter import Calls
from raft import Node

from raft_ref.aio import WriteRefused, serve

BUGS = {
    "read-before-apply": "a read does not wait for the thread that applies",
    "applied-before-stored": "the lock is released between last_applied and the data",
}


class Store(Node):
    def __init__(self, name, peers, call, bug):
        assert bug is None or bug in BUGS, bug
        super().__init__(name, peers, call)
        self.own_bug, self.changed = bug, threading.Condition(self.lock)
        self.data, self.last_applied = {}, 0
        threading.Thread(target=self.apply, daemon=True).start()

    def count_acknowledgements(self):
        super().count_acknowledgements()
        self.changed.notify_all()

    def append_entries(self, **request):
        reply = super().append_entries(**request)
        with self.changed:
            self.changed.notify_all()
        return reply

    def apply(self):
        while True:
            with self.changed:
                self.changed.wait_for(lambda: self.last_applied < self.commit)
                batch, last = self.log[self.last_applied : self.commit], self.commit
                if self.own_bug == "applied-before-stored":
                    self.last_applied = last
            with self.changed:
                self.data.update(each["command"] for each in batch if each["command"])
                self.last_applied = last
                self.changed.notify_all()

    def replicated(self, command):
        """Return the index of the command once it is committed, or None if it is lost."""
        with self.changed:
            if self.role != "leader":
                raise WriteRefused
            self.append(command)
            self.broadcast(self.replicate)
            term, index = self.term, len(self.log)
            self.changed.wait_for(lambda: self.commit >= index)
            return index if self.term_at(index) == term else None

    def read(self, key):
        if (index := self.replicated(None)) is None:
            raise TimeoutError
        with self.changed:
            if self.own_bug != "read-before-apply":
                self.changed.wait_for(lambda: self.last_applied >= index - 1)
            return self.data.get(key)


class KeyValue(Calls):
    def start(self):
        self.node = Store(self.id, self.peers, self.request, self.options.get("bug"))
        self.node.start()

    def client_write(self, key, value):
        return self.node.replicated([key, value]) is not None

    def client_read(self, key):
        return self.node.read(key)

    def applied_state(self):
        return self.node.data


if __name__ == "__main__":
    serve(KeyValue)
