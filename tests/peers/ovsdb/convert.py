"""Makes a trace for ``raft-ref trace`` of the files that `record.py` keeps.

``convert.py DIRECTORY > TRACE``. The state at a start is read from the database file, as the server
does. Everything else is in its log: the messages, and lines in which it says that it starts an
election, wins it, or commits an entry.
"""

from __future__ import annotations

import heapq
import json
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = dict[str, Any]

RPC = re.compile(r'.*?: (received|send) notification, method="(\w+)", params=\[(.*)\]$')
ELECTION = re.compile(r"term (\d+): .*starting election$")
VICTORY = re.compile(r"term \d+: elected leader by ")
COMMIT = re.compile(r"index (\d+) committed to ")

COMPLETE = ("start", "election_timeout", "heartbeat_timeout", "propose", "receive", "send")
"""The events of which no line is missing. The log does not have the entries that are applied."""


def members(servers: Iterable[str], names: Mapping[str, str]) -> Json:
    """The configuration with these servers. There are no learners."""
    return {"voters": sorted(names[each] for each in servers)}


def entry(record: Json, names: Mapping[str, str]) -> Json:
    """An entry. Its command is its identifier, which a no-op and a configuration do not have."""
    command = str(record.get("election_timer", ""))
    named = {"members": members(record["servers"], names)} if "servers" in record else {}
    return {"term": record["term"], "command": record.get("eid", command), **named}


def kind_and_fields(method: str, rpc: Json, names: Mapping[str, str]) -> tuple[str, Json]:
    """The kind of a message and its fields other than the term, by the names of the paper."""
    match method:
        case "vote_request":
            return "RequestVote", {name: rpc[name] for name in ("last_log_index", "last_log_term")}
        case "vote_reply":
            return "RequestVoteReply", {"vote_granted": rpc["vote"] == rpc["to"]}
        case "append_request":
            same = ("prev_log_index", "prev_log_term", "leader_commit")
            entries = [entry(each, names) for each in rpc["log"]]
            return "AppendEntries", {name: rpc[name] for name in same} | {"entries": entries}
        case "append_reply":
            success = rpc["result"] == "OK"
            match_index = rpc["prev_log_index"] + rpc["n_entries"] if success else 0
            return "AppendEntriesReply", {"success": success, "match_index": match_index}
        case "install_snapshot_request":
            return "raft.InstallSnapshot", {
                "last_included_index": rpc["last_index"],
                "last_included_term": rpc["last_term"],
                "members": members(rpc["last_servers"], names),
            }
        case "install_snapshot_reply":
            return "AppendEntriesReply", {"success": True, "match_index": rpc["last_index"]}
        case _:  # become_leader, with which a leader passes its leadership on
            return method, {}


def key_of_request(asking: str, rpc: Json) -> tuple[object, ...]:
    """The server that sent a request, and the fields that the reply repeats."""
    entries = rpc.get("n_entries", len(rpc.get("log", ())))
    return (
        asking,
        rpc.get("prev_log_index"),
        rpc.get("prev_log_term"),
        entries,
        rpc.get("last_index"),
    )


@dataclass
class Step:
    """A step of a server."""

    time: str
    event: Json
    """The first line of the step in the trace."""
    sent: list[Json] = field(default_factory=list)

    def show(self, **state: object) -> None:
        """Add to what the trace shows of the state after the step."""
        self.event["state"] |= state

    def lines(self) -> Iterator[Json]:
        """The lines of the step in the trace."""
        yield self.event
        for message in self.sent:
            yield {"event": "send", "server": self.event["server"], "message": message}


@dataclass
class Server:
    """The steps of a server."""

    name: str
    names: Mapping[str, str]
    """The names of all servers, by identifier."""
    steps: list[Step] = field(default_factory=list)
    election: Step | None = None
    """The last step that began an election."""
    requests: dict[tuple[object, ...], Step] = field(default_factory=dict)
    """By `key_of_request`: the last step that received such a request."""

    def read(self, database: Path, log: Path) -> None:
        """Read what the server did from a start until it was killed."""
        lines = [line.split("|", 4) for line in log.read_text().splitlines()]
        state = stored_state(records(database), self.names)
        self.begin(lines[0][0], "restart" if self.steps else "start", state=state)
        for time, _, module, _, text in lines:
            if module == "raft":
                self.add_note(time, text)
            elif (rpc := RPC.match(text)) and "term" in (parameters := json.loads(rpc[3])):
                self.add_message(time, rpc[1], rpc[2], parameters)

    def begin(self, time: str, event: str, **fields: object) -> Step:
        """Begin a step."""
        self.steps.append(Step(time, {"event": event, "server": self.name, "state": {}, **fields}))
        return self.steps[-1]

    def add_note(self, time: str, text: str) -> None:
        """Add what the server says about itself."""
        if election := ELECTION.match(text):
            self.election = self.begin(time, "election_timeout")
            term = int(election[1])
            self.election.show(current_term=term, voted_for=self.name, role="candidate")
        elif VICTORY.match(text):
            self.steps[-1].show(role="leader")
        elif commit := COMMIT.match(text):
            self.steps[-1].show(commit_index=int(commit[1]))

    def add_message(self, time: str, direction: str, method: str, rpc: Json) -> None:
        """Add a message that the server has received or sends."""
        kind, fields = kind_and_fields(method, rpc, self.names)
        message = {
            "from": self.names[rpc["from"]],
            "to": self.names[rpc["to"]],
            "kind": kind,
            "fields": {"term": rpc["term"], **fields},
        }
        if direction == "send":
            self.sender(time, method, rpc).sent.append(message)
            return
        step = self.begin(time, "receive", message=message)
        if method.endswith("_request"):
            self.requests[key_of_request(rpc["from"], rpc)] = step

    def sender(self, time: str, method: str, rpc: Json) -> Step:
        """The step that sends a message.

        It may be an earlier one than the last: the server holds a message back until the term, vote
        and entries that it is about are on the disk, and receives others meanwhile.
        """
        step = self.steps[-1]
        match method:
            case "vote_request":
                assert self.election is not None
                return self.election
            case "vote_reply":
                step = self.requests[key_of_request(rpc["to"], rpc)]
                step.show(current_term=rpc["term"], voted_for=self.names[rpc["vote"]])
            case "append_reply":
                step = self.requests[key_of_request(rpc["to"], rpc)]
                step.show(current_term=rpc["term"], last_log_index=rpc["log_end"] - 1)
            case "install_snapshot_reply":
                step = self.requests[key_of_request(rpc["to"], rpc)]
                step.show(current_term=rpc["term"])
            case "append_request" if self.is_spontaneous(step, rpc):
                return self.begin(time, "heartbeat_timeout")
            case "append_request" if rpc.get("comment") == "execute command":
                new = entry(rpc["log"][0], self.names)
                if "members" in new and new["members"] != step.event.get("members"):
                    log = {"from": rpc["prev_log_index"] + 1, "entries": [new]}
                    return self.begin(time, "change", members=new["members"], state={"log": log})
                command = new["command"]
                if command and command != step.event.get("command"):
                    return self.begin(time, "propose", command=command)
            case _:
                pass
        return step

    def is_spontaneous(self, last: Step, request: Json) -> bool:
        """Whether a leader begins to send heartbeats: by its timer, or since it has committed."""
        if request.get("comment") != "heartbeat":
            return False
        has_sent = self.names[request["to"]] in [message["to"] for message in last.sent]
        return has_sent or last.event["event"] != "heartbeat_timeout"


def records(database: Path) -> list[Json]:
    """The records of a database file: every second line. The others have lengths and hashes."""
    return [json.loads(line) for line in database.read_text().splitlines()[1::2]]


def stored_state(records: list[Json], names: Mapping[str, str]) -> Json:
    """The state that a server reads from its file: a snapshot, then the changes since."""
    snapshot, *changes = records
    if "prev_index" not in snapshot:  # it has yet to join
        snapshot = {"prev_index": 0, "prev_term": 0, "prev_servers": ()}
    first = snapshot["prev_index"] + 1
    term, vote, commit_index = snapshot["prev_term"], None, snapshot["prev_index"]
    entries: list[Json] = []
    for record in changes:
        if record.get("term", 0) > term:
            term, vote = record["term"], None
        vote = record.get("vote", vote)
        commit_index = record.get("commit_index", commit_index)
        if "index" in record:  # also replaces the entries from there on
            entries[record["index"] - first :] = [entry(record, names)]
    return {
        "current_term": term,
        "voted_for": names[vote] if vote else None,
        "role": "follower",
        "commit_index": commit_index,
        "log": {"from": first, "entries": entries},
        "snapshot_index": snapshot["prev_index"],
        "snapshot_term": snapshot["prev_term"],
        "snapshot_members": members(snapshot["prev_servers"], names),
    }


def convert(directory: Path) -> Iterator[Json]:
    """The lines of the trace."""
    databases = sorted(directory.glob("?-0.db"))
    if not databases:
        raise SystemExit(f"{directory} has no files of record.py")
    names = {records(each)[0]["server_id"]: each.name[0] for each in databases}
    joining = [each.name[0] for each in databases if "prev_index" not in records(each)[0]]
    # The log has every message and every start, and a reply belongs to the step that caused it.
    yield {
        "format": "raft-ref",
        "version": 1,
        "servers": [name for name in names.values() if name not in joining],
        "joining": joining,
        "features": ["single_server_changes"],
        "complete": [*COMPLETE, "configurations"],
        "synchronous": True,
    }
    servers = [Server(name, names) for name in names.values()]
    for server in servers:
        for start in range(len([*directory.glob(f"{server.name}-*.db")])):
            files = directory / f"{server.name}-{start}"
            server.read(files.with_suffix(".db"), files.with_suffix(".log"))
    # Times order the steps of different servers only roughly, which is enough for the reader.
    for step in heapq.merge(*(server.steps for server in servers), key=lambda step: step.time):
        yield from step.lines()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        raise SystemExit(f"usage: {sys.argv[0]} DIRECTORY")
    for line in convert(Path(sys.argv[1])):
        print(json.dumps(line))
