import json

from raft import Persister, Raft

from raft_ref.adapter import AdapterServer, sent, serve

KINDS = {
    "request_vote": "RequestVote",
    "request_vote_reply": "RequestVoteReply",
    "append_entries": "AppendEntries",
    "append_entries_reply": "AppendEntriesReply",
    "install_snapshot": "raft.InstallSnapshot",
}


class Network:
    def __init__(self):
        self.pending = []

    def send(self, peer, method, args):
        fields = {k: v for k, v in args.items() if k not in ("data", "x_index", "x_term")}
        self.pending.append(sent(peer + 1, KINDS[method], json.dumps([method, args]), **fields))

    def take(self):
        pending, self.pending = self.pending, []
        return pending


class Lab(AdapterServer):
    def __init__(self, node, nodes, options):
        self.net, self.apply_ch = Network(), []
        self.rf = Raft(node - 1, len(nodes), Persister(), self.net, self.apply_ch)

    def features(self):
        return ["snapshots"]

    def restart(self):
        self.rf = Raft(self.rf.me, self.rf.n, self.rf.persister, self.net, self.apply_ch)
        return []

    def election_timeout(self):
        self.rf.start_election()
        return self.net.take()

    def heartbeat_timeout(self):
        self.rf.broadcast()
        return self.net.take()

    def propose(self, command):
        self.rf.start(command)
        return self.net.take()

    def deliver(self, source, payload):
        method, args = json.loads(payload)
        self.rf.dispatch(source - 1, method, args)
        return self.net.take()

    def compact(self, index):
        if index <= self.rf.last_applied:
            self.rf.take_snapshot()
        return []

    def pop(self, snapshot):
        found = [m for m in self.apply_ch if m["snapshot"] == snapshot]
        self.apply_ch[:] = [m for m in self.apply_ch if m["snapshot"] != snapshot]
        return [{k: v for k, v in m.items() if k != "snapshot"} for m in found]

    def applied(self):
        return self.pop(False)

    def restored(self):
        snapshots = self.pop(True)
        return snapshots[-1] if snapshots else None

    def state(self):
        rf = self.rf
        return {
            "current_term": rf.current_term,
            "voted_for": rf.voted_for + 1 if rf.voted_for >= 0 else None,
            "role": ["follower", "candidate", "leader"][rf.state],
            "log": rf.log[1:],
            "commit_index": rf.commit_index,
            "snapshot_index": rf.base,
            "snapshot_term": rf.log[0]["term"],
        }

    def fingerprint(self):
        rf = self.rf
        return json.dumps(
            [self.state(), rf.got_vote, rf.next_index, rf.match_index, rf.persister.raft_state]
        )


if __name__ == "__main__":
    serve("snapshots", Lab)
