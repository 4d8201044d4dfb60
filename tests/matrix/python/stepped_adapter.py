"""`kvraft` behind the adapter protocol. Its files are in memory, and a restart is a power loss."""

import json
from functools import partial

from journal import Journal
from kvraft import Node, Refused

from raft_ref.adapter import AdapterServer, sent, serve

KEY = "x"
KINDS = {
    "pre_vote": "raft.PreVote",
    "pre_vote_reply": "raft.PreVoteReply",
    "request_vote": "RequestVote",
    "request_vote_reply": "RequestVoteReply",
    "append_entries": "AppendEntries",
    "append_entries_reply": "AppendEntriesReply",
}


class MemoryFile:
    def __init__(self):
        self.written = []
        self.synced = 0

    def lines(self):
        return self.written

    def append(self, line):
        self.written.append(line)

    def sync(self):
        self.synced = len(self.written)


def described(entries):
    return [{"term": it["term"], "command": it["command"] and it["command"][1]} for it in entries]


class Stepped(AdapterServer):
    def __init__(self, node, nodes, options):
        self.files = {"votes": MemoryFile(), "entries": MemoryFile()}
        peers = [peer for peer in nodes if peer != node]
        self.start = partial(Node, node, peers, Journal(self.files.get), self.send, **options)
        self.outbox, self.answers, self.report = [], [], {}
        self.restart()

    def send(self, to, message):
        fields = {it: message[it] for it in message if it not in ("type", "sender", "retry_index")}
        if "entries" in fields:
            fields["entries"] = described(fields["entries"])
        self.outbox.append(sent(to, KINDS[message["type"]], json.dumps(message), **fields))

    def take_messages(self):
        messages, self.outbox = self.outbox, []
        return messages

    def features(self):
        style = self.node.style
        optional = ["noop"] * style.has_no_op + ["pre_vote"] * style.has_pre_vote
        return ["read_index", "key_value", *optional]

    def restart(self):
        for file in self.files.values():
            del file.written[file.synced :]
        self.node = self.start()
        self.reading = set()
        return []

    def election_timeout(self):
        self.node.election_timeout()
        return self.take_messages()

    def heartbeat_timeout(self):
        self.node.heartbeat()
        return self.take_messages()

    def deliver(self, source, payload):
        self.node.receive(json.loads(payload))
        return self.take_messages()

    def propose(self, command):
        def answer(is_applied):
            outcome = "committed" if is_applied else "refused"
            self.answers.append({"command": command, "outcome": outcome})

        self.report["write"] = {"key": KEY}
        try:
            self.node.write(KEY, command, answer)
        except Refused:
            answer(False)
        return self.take_messages()

    def read(self, read):
        def answer(value):
            self.reading.remove(read)
            if not isinstance(value, Refused):
                result = {"read": read, "key": KEY, "value": value}
                self.report.setdefault("reads", []).append(result)

        self.reading.add(read)
        try:
            self.node.read(KEY, answer)
        except Refused as refusal:
            answer(refusal)
        return self.take_messages()

    def read_ready(self):
        return []  # reads have values, and no indexes

    def write_answers(self):
        answers, self.answers = self.answers, []
        return answers

    def key_value_report(self):
        report, self.report = self.report, {}
        return report | {"contents": self.node.store}

    def state(self):
        node = self.node
        return {
            "current_term": node.term,
            "voted_for": node.vote,
            "role": node.role,
            "log": described(node.log),
            "commit_index": node.commit,
            "reads": {"pending": sorted(self.reading), "round": node.round},
        }

    def fingerprint(self):
        node = self.node
        waiting = {index: [term for term, _ in writes] for index, writes in node.writes.items()}
        volatile = sorted(node.grants), node.progress, [read.round for read in node.reads], waiting
        unsynced = [file.written[file.synced :] for file in self.files.values()]
        return repr((self.state(), volatile, unsynced, any(unsynced) and self.durable()))

    def durable(self):
        """Return the state that a restart would load after a power loss."""
        copies = {name: MemoryFile() for name in self.files}
        for name, file in self.files.items():
            copies[name].written = file.written[: file.synced]
        return Journal(copies.get).load()


if __name__ == "__main__":
    serve("kvraft", Stepped)
