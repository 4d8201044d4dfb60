# Generated from docs/tutorial/write-a-raft.md by `python -m tests.regenerate`.
import json

from raft import Node, durable, step
from raft_ref.adapter import AdapterServer, sent
from raft_ref.testing import assert_conforms


def entries(log):
    return [{"term": term, "command": command} for term, command in log]


def described(message):
    match message:
        case {"kind": "request_vote", "log_end": [term, index]}:
            kind, fields = "RequestVote", {"last_log_index": index, "last_log_term": term}
        case {"kind": "vote", "granted": granted}:
            kind, fields = "RequestVoteReply", {"vote_granted": granted}
        case {"kind": "append", "previous": [index, term]}:
            kind, fields = "AppendEntries", {"prev_log_index": index, "prev_log_term": term}
            fields |= {"entries": entries(message["entries"]), "leader_commit": message["commit"]}
        case {"kind": "appended", "match": index}:
            kind = "AppendEntriesReply"
            fields = {"success": index is not None, "match_index": index or 0}
    return sent(message["to"], kind, json.dumps(message), term=message["term"], **fields)


class MyRaft(AdapterServer):
    fixed_servers = 3  # since SERVERS is a constant

    def __init__(self, node, nodes, options):
        self.node, self.last_applied, self.last_answered = Node(node), 0, 0

    def handle(self, **event):
        return [described(message) for message in step(self.node, event)]

    def election_timeout(self):
        return self.handle(kind="timeout")

    def heartbeat_timeout(self):
        return self.handle(kind="heartbeat")

    def propose(self, command):
        return self.handle(kind="client", command=command)

    def deliver(self, source, payload):
        return self.handle(**json.loads(payload))

    def restart(self):
        self.node = Node(self.node.id, *json.loads(durable(self.node)))
        self.last_applied = self.last_answered = 0
        return []

    def applied(self):  # what a state machine gets since the last call
        log, first, self.last_applied = self.node.log, self.last_applied + 1, self.node.commit
        new = range(first, self.node.commit + 1)
        return [{"index": at, "term": log[at][0], "command": log[at][1]} for at in new]

    def write_answers(self):  # as in `submit`, a client's command is done once it is committed
        log, first, self.last_answered = self.node.log, self.last_answered + 1, self.node.commit
        new = range(first, self.node.commit + 1)
        return [{"index": at, "outcome": "committed", "command": log[at][1]} for at in new]

    def state(self):
        node = self.node
        return {
            "current_term": node.term,
            "voted_for": node.voted_for,
            "role": node.role,
            "log": entries(node.log[1:]),
            "commit_index": node.commit,
        }

    def fingerprint(self):  # the whole state, so that a search recognises a repeated state
        return repr(self.node)


def test_my_raft():
    assert_conforms(MyRaft)


if __name__ == "__main__":
    from raft_ref.adapter import serve

    serve("tutorial", MyRaft)
