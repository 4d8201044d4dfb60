"""PySyncObj with its own thread, TCP transport and journal, in the kit for threads."""

import pickle

from pysyncobj import SyncObj, SyncObjConf, replicated

from raft_ref.aio import State, ThreadedServer, serve


class Store(SyncObj):
    @replicated
    def add(self, command):
        pass


class PySyncObj(ThreadedServer):
    def start(self):
        conf = SyncObjConf(journalFile="journal")
        self.node = Store(self.node_id(self.id), [*map(self.node_id, self.peers)], conf)

    def node_id(self, server):
        return "{}:{}".format(*self.address(server))

    def propose(self, command):
        self.node.add(command)

    def state(self):
        node = self.node
        role = ["follower", "candidate", "leader"][node._SyncObj__raftState]
        vote, log = node._SyncObj__votedForNodeId, node._SyncObj__raftLog[:]
        return State(node.raftCurrentTerm, vote, role, log, node.raftCommitIndex)

    def entry(self, entry):
        command, _, term = entry
        return term, pickle.loads(command[1:]) if command[1:] else None  # noqa: S301


if __name__ == "__main__":
    serve(PySyncObj)
