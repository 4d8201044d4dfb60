"""Connects RaftServer to raft-ref."""

import json

import messages
from server import Candidate, Leader, RaftServer

from raft_ref.adapter import AdapterServer, sent, serve


class Codec:
    @staticmethod
    def encode(message):
        return json.dumps({"class": type(message).__name__, "values": message})

    @staticmethod
    def decode(text):
        document = json.loads(text)
        message = getattr(messages, document["class"])(*document["values"])
        if isinstance(message, messages.AppendRequest):
            message = message._replace(entries=[messages.LogEntry(*e) for e in message.entries])
        return message


class RecordingTransport:
    def __init__(self):
        self._posted = []

    def post(self, peer, message):
        kind, fields = self._describe(message)
        self._posted.append(sent(peer, kind, Codec.encode(message), term=message.term, **fields))

    def drain(self):
        posted, self._posted = self._posted, []
        return posted

    @staticmethod
    def _describe(message):
        if isinstance(message, messages.VoteRequest):
            return "RequestVote", {
                "last_log_index": message.last_index,
                "last_log_term": message.last_term,
            }
        if isinstance(message, messages.VoteResponse):
            return "RequestVoteReply", {"vote_granted": message.granted}
        if isinstance(message, messages.AppendRequest):
            return "AppendEntries", {
                "prev_log_index": message.prev_index,
                "prev_log_term": message.prev_term,
                "entries": [entry._asdict() for entry in message.entries],
                "leader_commit": message.commit_index,
            }
        if isinstance(message, messages.AppendAccepted):
            return "AppendEntriesReply", {"success": True, "match_index": message.last_index}
        return "AppendEntriesReply", {"success": False, "match_index": 0}


class RecordingStateMachine:
    def __init__(self):
        self._executed = []

    def execute(self, index, entry):
        self._executed.append({"index": index, "term": entry.term, "command": entry.command})

    def drain(self):
        executed, self._executed = self._executed, []
        return executed


class RaftServerAdapter(AdapterServer):
    def __init__(self, identity, members, options):
        self._identity, self._members = identity, members
        self._meta_store, self._log_store = {}, {}
        self._transport = RecordingTransport()
        self._machine = RecordingStateMachine()
        self.restart()

    def restart(self):
        self._server = RaftServer(
            self._identity,
            self._members,
            self._meta_store,
            self._log_store,
            self._transport,
            self._machine,
        )
        return self._transport.drain()

    def election_timeout(self):
        self._server.role.on_election_timeout()
        return self._transport.drain()

    def heartbeat_timeout(self):
        self._server.role.on_heartbeat_timeout()
        return self._transport.drain()

    def propose(self, command):
        self._server.role.on_command(command)
        return self._transport.drain()

    def deliver(self, source, payload):
        self._server.receive(source, Codec.decode(payload))
        return self._transport.drain()

    def applied(self):
        return self._machine.drain()

    def state(self):
        server = self._server
        return {
            "current_term": server.term,
            "voted_for": server.ballot.voted_for,
            "role": server.role.name,
            "log": [entry._asdict() for entry in server.journal],
            "commit_index": server.commit_index,
        }

    def fingerprint(self):
        role, details = self._server.role, None
        if isinstance(role, Candidate):
            details = sorted(role.supporters)
        elif isinstance(role, Leader):
            details = [(r.next_index, r.match_index) for r in role.replicators.values()]
        return json.dumps(
            [self.state(), details, self._meta_store, self._log_store], sort_keys=True
        )


if __name__ == "__main__":
    serve("dict_log", RaftServerAdapter)
