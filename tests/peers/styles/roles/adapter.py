import json
from dataclasses import asdict

from log import Entry
from server import Accepted, AppendEntries, PersistentState, RequestVote, Server, Vote

from raft_ref.adapter import AdapterServer, sent, serve

CLASSES = {cls.__name__: cls for cls in Server.HANDLERS}


def plain(entries):
    return [{"term": e.term, "command": e.command} for e in entries]


class Transport:
    def __init__(self):
        self.queue = []

    def send(self, to, msg):
        if isinstance(msg, RequestVote):
            kind = "RequestVote"
            fields = {"last_log_index": msg.last_log_index, "last_log_term": msg.last_log_term}
        elif isinstance(msg, Vote):
            kind, fields = "RequestVoteReply", {"vote_granted": msg.granted}
        elif isinstance(msg, AppendEntries):
            kind = "AppendEntries"
            fields = {
                "prev_log_index": msg.prev_index,
                "prev_log_term": msg.prev_term,
                "entries": plain(msg.entries),
                "leader_commit": msg.commit,
            }
        elif isinstance(msg, Accepted):
            kind, fields = "AppendEntriesReply", {"success": True, "match_index": msg.match_index}
        else:
            kind, fields = "AppendEntriesReply", {"success": False, "match_index": 0}
        payload = json.dumps([type(msg).__name__, asdict(msg)])
        self.queue.append(sent(to, kind, payload, term=msg.term, **fields))

    def flush(self):
        queue, self.queue = self.queue, []
        return queue


class Recorder:
    def __init__(self):
        self.entries = []

    def apply(self, index, entry):
        self.entries.append({"index": index, **asdict(entry)})


class RolesAdapter(AdapterServer):
    def __init__(self, node, nodes, options):
        self.node, self.nodes = node, nodes
        self.stable, self.transport, self.recorder = PersistentState(), Transport(), Recorder()
        self.restart()

    def restart(self):
        self.server = Server(self.node, self.nodes, self.stable, self.transport, self.recorder)
        return []

    def election_timeout(self):
        self.server.role.election_timeout()
        return self.transport.flush()

    def heartbeat_timeout(self):
        self.server.role.heartbeat_timeout()
        return self.transport.flush()

    def propose(self, command):
        self.server.role.client_request(command)
        return self.transport.flush()

    def deliver(self, source, payload):
        name, body = json.loads(payload)
        if name == "AppendEntries":
            body["entries"] = tuple(Entry(**e) for e in body["entries"])
        self.server.receive(CLASSES[name](**body))
        return self.transport.flush()

    def applied(self):
        entries = self.recorder.entries[:]
        self.recorder.entries.clear()
        return entries

    def state(self):
        return {
            "current_term": self.stable.term,
            "voted_for": self.stable.voted_for,
            "role": type(self.server.role).__name__.lower(),
            "log": plain(self.stable.log),
            "commit_index": self.server.commit_index,
        }

    def fingerprint(self):
        of_role = {k: v for k, v in vars(self.server.role).items() if k not in ("server", "stable")}
        return f"{self.state()} {of_role}"


if __name__ == "__main__":
    serve("roles", RolesAdapter)
