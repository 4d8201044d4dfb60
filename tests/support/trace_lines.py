"""Lines of traces in the format of raft-ref, and verdicts on them."""

import json
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from model_check.trace.judge import judge_trace
from model_check.trace.native import reader
from model_check.trace.verdict import TraceVerdict
from raft_ref.tracing import EVENTS
from spec.monitor.profiles import profile_named
from tests.support.recorded_runs import placed

Json = dict[str, Any]

UNCLAIMED: Json = {"format": "raft-ref", "version": 1, "servers": [1, 2]}
"""The first line of a trace that may miss any line."""
HAS_SENDS: Json = {"complete": [name for name in EVENTS if name != "apply"]}
"""The claim that only lines of applied entries may be missing."""
LACKS_SENDS: Json = {"complete": [name for name in EVENTS if name not in ("apply", "send")]}
"""The claim that lines of messages sent may be missing, too."""
HEAD: Json = {**UNCLAIMED, **HAS_SENDS, "synchronous": True}
START = {"event": "start", "server": 1}
GRANT = {"kind": "RequestVoteReply", "fields": {"term": 1, "vote_granted": True}}


def verdict_on(lines: list[bytes], profile: str = "paper") -> TraceVerdict:
    """The verdict on a trace."""
    return judge_trace(reader.read(placed(lines)), profile_named(profile))


def changed(lines: list[bytes], change: Callable[[int, Json], Json | None]) -> list[bytes]:
    """``lines`` with all but the first changed, or left out if ``change`` returns None."""
    found = [change(number, json.loads(line)) for number, line in enumerate(lines[1:])]
    return [lines[0], *(json.dumps(line).encode() + b"\n" for line in found if line is not None)]


def one_step(**line: Any) -> list[bytes]:
    """A trace of a server that starts and takes a spontaneous step, followed by ``line``."""
    head = {**HEAD, "servers": [1, 2, 3]}
    log = {"from": 1, "entries": []}
    step = {"event": "heartbeat_timeout", "server": 1, "state": {"log": log}}
    return [json.dumps(each).encode() for each in (head, START, step, {"server": 1, **line})]


def arrival(*, term: int, entries: list[Json], leader_commit: int) -> Json:
    fields: Json = {"term": term, "prev_log_index": 0, "prev_log_term": 0}
    fields |= {"entries": entries, "leader_commit": leader_commit}
    message = {"from": 2, "to": 1, "kind": "AppendEntries", "fields": fields}
    return {"event": "receive", "server": 1, "message": message}


def encoded(lines: Iterable[Mapping[str, object]]) -> list[bytes]:
    """``lines`` as bytes."""
    return [json.dumps(line).encode() + b"\n" for line in lines]


# --- server 1 of three, of which little is observed -----------------------------------------------

SPARSE: Json = {**HEAD, "servers": [1, 2, 3], **LACKS_SENDS}
ENTRY = {"term": 1, "command": "x"}
SECOND: Json = {"term": 2, "command": "y"}
TIMEOUT: Json = {"event": "election_timeout", "server": 1}
BEAT: Json = {"event": "heartbeat_timeout", "server": 1}
RESTART: Json = {"event": "restart", "server": 1}


def showing(line: Json, **state: Any) -> Json:
    """``line`` with fields of the state after its step."""
    return line | {"state": line.get("state", {}) | state}


def receives(kind: str, source: int = 2, **fields: Any) -> Json:
    message = {"from": source, "to": 1, "kind": kind, "fields": fields}
    return {"event": "receive", "server": 1, "message": message}


def sends(kind: str, destination: int = 2, **fields: Any) -> Json:
    message = {"from": 1, "to": destination, "kind": kind, "fields": fields}
    return {"event": "send", "server": 1, "message": message}


def applies(index: int) -> Json:
    return {"event": "apply", "server": 1, "index": index}


def campaign(term: int, source: int = 3) -> Json:
    """A candidate requests a vote for another term, with a log longer than any."""
    return receives("RequestVote", source, term=term, last_log_index=9, last_log_term=term - 1)


def request(term: int, entries: list[Json], leader_commit: int, prev: Json | None = None) -> Json:
    """An AppendEntries arrives; ``prev`` holds ``prev_log_index`` and ``prev_log_term``."""
    line = arrival(term=term, entries=entries, leader_commit=leader_commit)
    line["message"]["fields"] |= prev or {}
    return line


def after_third(term: int = 1) -> Json:
    return {"prev_log_index": 3, "prev_log_term": term}


def granted(term: int) -> Json:
    return receives("RequestVoteReply", term=term, vote_granted=True)


UNKNOWN_MESSAGE = receives("Gossip")
"""A message of an unknown kind arrives."""


LEADS: list[Json] = [TIMEOUT, showing(granted(1), role="leader")]
"""Server 1 becomes leader of term 1."""


def after_start(*lines: Json) -> TraceVerdict:
    return verdict_on(encoded([SPARSE, START, *lines]))
