"""The Raft of ``pulling_adapter.py`` with other timers: ``--option habits=A,B``, of `HABITS`."""

import json

from raft_ref.adapter import serve
from tests.support.pulling_adapter import PullingRaft

HABITS = {
    "incessant": "each answer to the newest numbered fetch is followed by another fetch",
    "no-event": "the adapter lacks request_timeout",
    "own-timer": "only a custom event resends",
    "paper-kinds": "a fetch passes as an acknowledgement",
    "own-kinds": "the checker understands no message",
    "asks-first": "a follower's election timer resends once before it starts an election",
    "unannounced": "a leader does not announce itself",
    "paced": "a follower fetches only on its timer",
    "backs-off": "only every third request timeout resends",
    "refuses-3": "a bug: leaders refuse the fetches of S3, which never campaigns",
}


class RetryingRaft(PullingRaft):
    def __init__(self, node, nodes, options):
        self.habits, self.number, self.has_asked = options.get("habits", "").split(","), 0, False
        self.timeouts = 0
        assert {*self.habits} <= {"", *HABITS}
        super().__init__(node, nodes, options)

    def provides(self, method):
        is_hidden = method == "request_timeout" and "no-event" in self.habits
        return not is_hidden and super().provides(method)

    def request_timeout(self):
        self.timeouts = (self.timeouts + ("backs-off" in self.habits)) % 3
        if "own-timer" in self.habits or self.timeouts:
            return []
        return super().fetch() if "paced" in self.habits else self.fetch()

    def heartbeat_timeout(self):
        return self.end_polls() if "unannounced" in self.habits else super().heartbeat_timeout()

    def custom_events(self):
        timer = {"name": "Refetch", "description": "a timer", "like": "request_timeout"}
        return [timer] if "own-timer" in self.habits else []

    def custom_event(self, name, argument, like):
        return self.fetch()

    def election_timeout(self):
        if "asks-first" in self.habits and self.leader in self.peers and not self.has_asked:
            self.has_asked = True
            return self.fetch()
        return [] if "refuses-3" in self.habits and self.node == 3 else super().election_timeout()

    def fetch(self):
        if "paced" in self.habits:
            return []
        if "incessant" not in self.habits or self.role != "follower":
            return super().fetch()
        self.number += 1
        peer = self.leader or self.peers[self.number % len(self.peers)]
        return [numbered(self.message(peer, "raft.Fetch", **self.position()), self.number)]

    def deliver(self, source, payload):
        (kind, fields), self.has_asked = json.loads(payload), False
        if "refuses-3" in self.habits and (kind, source) == ("raft.Fetch", 3):
            return self.refuse(source)
        number = fields.pop("number", None)
        messages = super().deliver(source, json.dumps([kind, fields]))
        if kind == "raft.Fetch":
            return [numbered(reply, number) for reply in messages]
        return self.fetch() if number == self.number and not messages else messages

    def message(self, to, kind, data=None, **fields):
        message = super().message(to, kind, data, **fields)
        if "own-kinds" in self.habits:
            message["kind"] = f"own.{kind}"
        elif "paper-kinds" in self.habits and kind == "raft.FetchReply":
            message["kind"] = "AppendEntries"
        elif "paper-kinds" in self.habits and kind == "raft.Fetch":
            index = len(self.log) if fields["last_log_term"] == self.term else 0
            message["kind"] = "AppendEntriesReply"
            message["fields"] = {"term": self.term, "success": True, "match_index": index}
        return message


def numbered(message, number):
    kind, fields = json.loads(message["payload"])
    return message | {"payload": json.dumps([kind, fields | {"number": number}])}


if __name__ == "__main__":
    serve("a Raft that pulls", RetryingRaft)
