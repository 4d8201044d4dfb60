"""
Raft for the distributed systems course. All the state of a server is in one dict,
and the functions change it. Lengths are used instead of indexes, as in the lecture notes.
"""

import copy
import math
import sys

DEBUG = False
DURABLE_KEYS = ("currentTerm", "votedFor", "log")


def trace(s, text):
    if DEBUG:
        print("node %d (term %d): %s" % (s["id"], s["currentTerm"], text), file=sys.stderr)


def init(node_id, nodes, disk):
    s = {
        "id": node_id,
        "nodes": nodes,
        "disk": disk,
        "currentTerm": 0,
        "votedFor": None,
        "log": [],
        "commitLength": 0,
        "role": "follower",
        "leader": None,
        "votesReceived": [],
        "sentLength": [0] * (max(nodes) + 1),
        "ackedLength": [0] * (max(nodes) + 1),
        "outbox": [],
        "delivered": [],
        "messagesSent": 0,
    }
    s.update(copy.deepcopy(disk))
    return s


def sync(s):
    for key in DURABLE_KEYS:
        s["disk"][key] = copy.copy(s[key])


def send(s, to, msg):
    s["messagesSent"] += 1
    s["outbox"].append((to, msg))


def quorum(s):
    return math.ceil((len(s["nodes"]) + 1) / 2)


def last_term(s):
    if len(s["log"]) > 0:
        return s["log"][len(s["log"]) - 1][0]
    return 0


def election_timeout(s):
    if s["role"] == "leader":
        return
    s["currentTerm"] = s["currentTerm"] + 1
    s["role"] = "candidate"
    s["votedFor"] = s["id"]
    s["votesReceived"] = [s["id"]]
    sync(s)
    for node in s["nodes"]:
        if node != s["id"]:
            send(
                s,
                node,
                {
                    "type": "VoteRequest",
                    "sender": s["id"],
                    "term": s["currentTerm"],
                    "logLength": len(s["log"]),
                    "logTerm": last_term(s),
                },
            )
    check_elected(s)


def check_elected(s):
    if len(set(s["votesReceived"])) >= quorum(s):
        trace(s, "elected")
        s["role"] = "leader"
        s["leader"] = s["id"]
        for node in s["nodes"]:
            s["sentLength"][node] = len(s["log"])
            s["ackedLength"][node] = 0
        replicate_all(s)


def vote_request(s, msg):
    log_ok = msg["logTerm"] > last_term(s)
    if msg["logTerm"] == last_term(s) and msg["logLength"] >= len(s["log"]):
        log_ok = True
    if msg["term"] == s["currentTerm"] and log_ok and s["votedFor"] in [msg["sender"], None]:
        s["votedFor"] = msg["sender"]
        sync(s)
        granted = True
    else:
        granted = False
    send(
        s,
        msg["sender"],
        {"type": "VoteResponse", "sender": s["id"], "term": s["currentTerm"], "granted": granted},
    )


def vote_response(s, msg):
    if s["role"] == "candidate" and msg["term"] == s["currentTerm"] and msg["granted"]:
        if msg["sender"] not in s["votesReceived"]:
            s["votesReceived"].append(msg["sender"])
        check_elected(s)


def broadcast(s, command):
    if s["role"] == "leader":
        s["log"].append((s["currentTerm"], command))
        sync(s)
        s["ackedLength"][s["id"]] = len(s["log"])
        commit_log_entries(s)
        replicate_all(s)


def replicate_all(s):
    if s["role"] == "leader":
        for node in s["nodes"]:
            if node != s["id"]:
                replicate_log(s, node)


def replicate_log(s, follower):
    prefix_len = s["sentLength"][follower]
    suffix = []
    for i in range(prefix_len, len(s["log"])):
        suffix.append(s["log"][i])
    prefix_term = 0
    if prefix_len > 0:
        prefix_term = s["log"][prefix_len - 1][0]
    send(
        s,
        follower,
        {
            "type": "LogRequest",
            "sender": s["id"],
            "term": s["currentTerm"],
            "prefixLen": prefix_len,
            "prefixTerm": prefix_term,
            "leaderCommit": s["commitLength"],
            "suffix": suffix,
        },
    )


def log_request(s, msg):
    if msg["term"] == s["currentTerm"]:
        s["role"] = "follower"
        s["leader"] = msg["sender"]
    n = msg["prefixLen"]
    log_ok = len(s["log"]) >= n and (n == 0 or s["log"][n - 1][0] == msg["prefixTerm"])
    reply = {
        "type": "LogResponse",
        "sender": s["id"],
        "term": s["currentTerm"],
        "ack": 0,
        "success": False,
    }
    if msg["term"] == s["currentTerm"] and log_ok:
        append_entries(s, n, msg["leaderCommit"], msg["suffix"])
        reply["ack"] = n + len(msg["suffix"])
        reply["success"] = True
    send(s, msg["sender"], reply)


def append_entries(s, prefix_len, leader_commit, suffix):
    log = s["log"]
    if len(suffix) > 0 and len(log) > prefix_len:
        index = min(len(log), prefix_len + len(suffix)) - 1
        if log[index][0] != suffix[index - prefix_len][0]:
            while len(log) > prefix_len:
                log.pop()
    if prefix_len + len(suffix) > len(log):
        for i in range(len(log) - prefix_len, len(suffix)):
            log.append(suffix[i])
        sync(s)
    deliver_up_to(s, min(leader_commit, prefix_len + len(suffix)))


def log_response(s, msg):
    if msg["term"] != s["currentTerm"] or s["role"] != "leader":
        return
    follower = msg["sender"]
    if msg["success"]:
        if msg["ack"] >= s["ackedLength"][follower]:
            s["sentLength"][follower] = msg["ack"]
            s["ackedLength"][follower] = msg["ack"]
            commit_log_entries(s)
    elif s["sentLength"][follower] > 0:
        s["sentLength"][follower] -= 1
        replicate_log(s, follower)


def commit_log_entries(s):
    ready = 0
    for length in range(s["commitLength"] + 1, len(s["log"]) + 1):
        acks = 0
        for node in s["nodes"]:
            if s["ackedLength"][node] >= length:
                acks += 1
        if acks >= quorum(s):
            ready = length
    if ready > 0 and s["log"][ready - 1][0] == s["currentTerm"]:
        deliver_up_to(s, ready)


def deliver_up_to(s, length):
    for i in range(s["commitLength"], length):
        trace(s, "delivering {!r}".format(s["log"][i]))
        s["delivered"].append((i, s["log"][i]))
        s["commitLength"] = i + 1


HANDLERS = {
    "VoteRequest": vote_request,
    "VoteResponse": vote_response,
    "LogRequest": log_request,
    "LogResponse": log_response,
}


def receive(s, msg):
    if msg["term"] > s["currentTerm"]:
        s["currentTerm"] = msg["term"]
        s["role"] = "follower"
        s["votedFor"] = None
        sync(s)
    HANDLERS[msg["type"]](s, msg)
