"""Runs of `StoreNode` in this process and in virtual time, in the dialects of other authors."""

import heapq
from contextlib import nullcontext
from itertools import count
from random import Random

from model_check.maelstrom.runs import MaelstromOptions, check_nodes
from model_check.support.deadline import Deadline
from tests.support.maelstrom_node import StoreNode


def without_ids(body):
    return {name: each for name, each in body.items() if name not in ("msg_id", "in_reply_to")}


def renamed(body, names, types):
    found = {names.get(name, name): each for name, each in body.items()}
    return found | {"type": types[body["type"]]}


def lecture(body):
    """Lengths for indexes, and no ids."""
    names = {
        "last_log_index": "logLength",
        "last_log_term": "logTerm",
        "prev_log_index": "prefixLen",
        "prev_log_term": "prefixTerm",
        "entries": "suffix",
        "vote_granted": "granted",
        "upto": "ack",
    }
    types = "VoteRequest VoteResponse LogRequest LogResponse"
    return renamed(without_ids(body), names, dict(zip(TYPES, types.split(), strict=True)))


def silent(body):
    """No ids, and no reply to a request for a vote that is refused."""
    return None if body.get("vote_granted") is False else without_ids(body)


def wrapped(body):
    """As serde writes an enum inside another."""
    ids = {name: body[name] for name in ("msg_id", "in_reply_to") if name in body}
    inner = {name: each for name, each in without_ids(body).items() if name != "type"}
    return {"type": "raft", **ids, "rpc": {body["type"].title().replace("_", ""): inner}}


def terse(body):
    """Types that say nothing, entries as arrays, and null for the term of no entry."""
    found = renamed(body, {}, dict(zip(TYPES, ["RV", "RVR", "AE", "AER"], strict=True)))
    if "entries" in found:
        found["entries"] = [
            [each["op"]["key"], each["op"], each["term"]] for each in body["entries"]
        ]
    return {name: each or None if "log_term" in name else each for name, each in found.items()}


def omitting(body):
    """As Go writes with omitempty."""
    return {name: each for name, each in body.items() if each}


def typed(body):
    """The type of a reply says whether it accepts."""
    found = dict(body)
    for flag, types in {"vote_granted": "vote_denied vote_granted", "success": "nack ack"}.items():
        if flag in found:
            name = types.split()[found.pop(flag)]
            found["type"] = name if "vote" in name else f"append_{name}"
    return found


def announcing(body):
    """A heartbeat is a message of its own, with just the commit index, at times."""
    if body.get("entries") == [] and body["leader_commit"] and body["msg_id"] % 2:
        kept = {name: body[name] for name in ("term", "msg_id")}
        return kept | {"type": "decided", "commit_upto": body["leader_commit"]}
    return body


def echoing(body):
    """A reply has the type of its request, and no ids."""
    return without_ids(body) | {"type": body["type"].removesuffix("_ok")}


TYPES = ("request_vote", "request_vote_ok", "append_entries", "append_entries_ok")
DIALECTS = {
    each.__name__: each
    for each in (dict, lecture, silent, wrapped, terse, omitting, typed, announcing, echoing)
}


class VirtualNodes:
    """A `NodeGroup`. A node takes about ``delay`` seconds to react, and its threads may overtake
    each other. A dialect changes only what the network sees of a message of Raft."""

    def __init__(self, names, random, *, dialect=dict, delay=0.001, node=StoreNode, **options):
        self.names, self._random, self._dialect, self._delay = names, random, dialect, delay
        self._time, self._written, self._numbers = 0.0, [], count()
        self._nodes = {name: node(self._sender(name), random, **options) for name in names}

    def _sender(self, name):
        def send(target, body):
            shown = self._dialect(body) if body["type"] in TYPES else body
            if shown is not None:
                due = self._time + self._random.expovariate(1 / self._delay)
                message = {"src": name, "dest": target, "body": shown, "meant": body}
                heapq.heappush(self._written, (due, next(self._numbers), name, message))

        return send

    def now(self):
        return self._time

    def write(self, node, message):
        self._nodes[node].receive(message["src"], message.get("meant", message["body"]), self._time)

    def read(self, until):
        timers = (each.due for each in self._nodes.values())
        self._time = max(self._time, min(until, *timers, *(each[0] for each in self._written[:1])))
        for each in self._nodes.values():
            each.tick(self._time)
        while self._written and self._written[0][0] <= self._time:
            yield heapq.heappop(self._written)[2:]

    def unfinished_line(self, node):
        return ""


def virtual_start(seed=1, **options):
    random = Random(seed)  # noqa: S311 - no secret
    return lambda _command, names, _directory: nullcontext(VirtualNodes(names, random, **options))


def judged_nodes(directory, seed=1, settings=None, **options):
    """The report on nodes with these options."""
    start = virtual_start(seed, **options)
    whole = MaelstromOptions(
        command=["node"], directory=directory, seed=seed, start=start, **settings or {}
    )
    return check_nodes(whole, Deadline()).report


def shown_by(report):
    """The rules that are broken, and the verdict."""
    wire = report.runs[report.shown].wire
    return {report.verdict, *(each.rule for each in (wire.findings if wire else ()))}
