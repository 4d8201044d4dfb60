"""Traces of correct servers whose steps come apart: threads that send, write and log by themselves.

Each function takes the lines of a trace of the core, without the first, and gives those that a
server with threads would have written.
"""

import random
from collections.abc import Callable, Iterator, Mapping, Sequence

from tests.support.trace_lines import Json

type Lines = Sequence[Json]
Change = Callable[[Lines, random.Random], Iterator[Json]]

REACH = 12
"""The most lines by which a line is late."""


def late_messages(lines: Lines, chance: random.Random) -> Iterator[Json]:
    """A thread sends the messages, some of them when the server is already elsewhere."""
    arrivals: dict[str, int] = {}
    for number, line in reversed(list(enumerate(lines))):
        if line["event"] == "receive":
            arrivals[str(line["message"])] = number
    places = []
    for number, line in enumerate(lines):
        latest = number
        if line["event"] == "send" and chance.random() < 0.4:
            arrival = arrivals.get(str(line["message"]), len(lines))
            latest = min(arrival - 1, number + chance.randrange(REACH))
        places.append((max(number, latest), number, line))
    yield from (line for _, _, line in sorted(places, key=lambda each: each[:2]))


def _in_two(line: Json, first: Mapping[str, object]) -> Iterator[Json]:
    """A line that shows only a part of the change, and one that shows all of it."""
    yield line | {"state": line["state"] | first}
    yield {"event": "heartbeat_timeout", "server": line["server"], "state": line["state"]}


def votes_after_terms(lines: Lines, _: random.Random) -> Iterator[Json]:
    """A server stores its new term, and then its vote."""
    terms: dict[int, int] = {}
    for line in lines:
        state = line.get("state")
        if state is None:
            yield line
            continue
        is_new = state["current_term"] > terms.get(line["server"], 0)
        terms[line["server"]] = state["current_term"]
        if is_new and line["event"] in ("receive", "election_timeout") and state["voted_for"]:
            yield from _in_two(line, {"voted_for": None})
        else:
            yield line


def commits_after_logs(lines: Lines, _: random.Random) -> Iterator[Json]:
    """A follower changes its log, and then its commit index."""
    commits: dict[int, int] = {}
    for line in lines:
        state = line.get("state")
        if state is None:
            yield line
            continue
        before = commits.get(line["server"], 0)
        commits[line["server"]] = state["commit_index"]
        if line["event"] == "receive" and state["commit_index"] > before:
            yield from _in_two(line, {"commit_index": before})
        else:
            yield line


def logs_after_requests(lines: Lines, _: random.Random) -> Iterator[Json]:
    """A disk writes entries on a thread of its own, and the server then replies."""
    ends: dict[int, int] = {}
    for line in lines:
        state = line.get("state")
        if state is None:
            yield line
            continue
        end = ends.get(line["server"], 0)
        ends[line["server"]] = _end(line)
        if line["event"] == "receive" and state["log"]["entries"] and state["role"] == "follower":
            unchanged = {"log": {"from": end + 1, "entries": []}}
            yield from _in_two(line, unchanged | {"commit_index": min(state["commit_index"], end)})
        else:
            yield line


def crashes_before_the_line(lines: Lines, _: random.Random) -> Iterator[Json]:
    """A server crashes when it has stored its state, and before it writes the line or sends."""
    for number, line in enumerate(lines):
        later = (each for each in lines[number + 1 :] if each["server"] == line["server"])
        is_last = line["event"] == "receive" and next(later, {"event": ""})["event"] == "restart"
        if not is_last:
            yield line


def own_messages(lines: Lines, _: random.Random) -> Iterator[Json]:
    """A candidate also asks itself for its vote, in a message."""
    for line in lines:
        yield line
        if line["event"] == "election_timeout":
            server, state = line["server"], line["state"]
            fields = {"term": state["current_term"], "vote_granted": True}
            reply = {"from": server, "to": server, "kind": "RequestVoteReply", "fields": fields}
            same = {**state, "log": {"from": _end(line) + 1, "entries": []}}
            yield {"event": "receive", "server": server, "message": reply, "state": same}


def _end(line: Json) -> int:
    log = line["state"]["log"]
    return int(log["from"]) - 1 + len(log["entries"])


def forwarded_proposals(lines: Lines, _: random.Random) -> Iterator[Json]:
    """Clients ask any server, which forwards the command to the leader."""
    for line in lines:
        if line["event"] != "propose":
            yield line
            continue
        source = line["server"] % 3 + 1
        fields = {"command": line["command"]}
        message = {"from": source, "to": line["server"], "kind": "Forward", "fields": fields}
        yield {"event": "send", "server": source, "message": message}
        kept = {name: part for name, part in line.items() if name != "command"}
        yield {**kept, "event": "receive", "message": message}


def late_applying(lines: Lines, chance: random.Random) -> Iterator[Json]:
    """A thread applies the entries, long after they were committed. A crash loses its queue."""
    queues: dict[int, list[Json]] = {}
    for line in lines:
        queue = queues.setdefault(line["server"], [])
        if line["event"] == "apply":
            queue.append(line)
            continue
        if line["event"] == "restart":
            queue.clear()
        yield line
        while queue and chance.random() < 0.2:
            yield queue.pop(0)


def heartbeats_apart(lines: Lines, chance: random.Random) -> Iterator[Json]:
    """A thread sends heartbeats that compare no logs, also to a server that was removed. It notices
    late that the leadership has ended."""
    led: dict[int, int] = {}
    for line in lines:
        yield line
        server = line["server"]
        if line.get("state", {}).get("role") == "leader":
            led[server] = line["state"]["current_term"]
        elif line["event"] == "restart":
            led.pop(server, None)
        if server in led and chance.random() < 0.1:
            fields = {"term": led[server], "entries": [], "leader_commit": 0}
            fields |= {"prev_log_index": 0, "prev_log_term": 0}
            way = {"from": server, "to": chance.choice([server % 3 + 1, 9])}
            message = {**way, "kind": "AppendEntries", "fields": fields}
            yield {"event": "send", "server": server, "message": message}


def all_threads(lines: Lines, chance: random.Random) -> Iterator[Json]:
    """Sending, applying and heartbeats each have a thread, and votes take two steps."""
    for change in (votes_after_terms, heartbeats_apart, late_applying, late_messages):
        lines = list(change(lines, chance))
    yield from lines


CHANGES: tuple[Change, ...] = (
    late_messages,
    votes_after_terms,
    commits_after_logs,
    logs_after_requests,
    crashes_before_the_line,
    own_messages,
    forwarded_proposals,
    late_applying,
    heartbeats_apart,
    all_threads,
)
