import ast

import raftlib

from raft_ref.adapter import AdapterServer, sent, serve


def entries(log):
    return [{"term": e[0], "command": e[1]} for e in log]


class Course(AdapterServer):
    def __init__(self, node, nodes, options):
        self.s = raftlib.init(node, nodes, {})

    def flush(self):
        result = []
        while self.s["outbox"]:
            to, m = self.s["outbox"].pop(0)
            f = {"term": m["term"]}
            if m["type"] == "VoteRequest":
                kind = "RequestVote"
                f.update(last_log_index=m["logLength"], last_log_term=m["logTerm"])
            elif m["type"] == "VoteResponse":
                kind = "RequestVoteReply"
                f.update(vote_granted=m["granted"])
            elif m["type"] == "LogRequest":
                kind = "AppendEntries"
                f.update(
                    prev_log_index=m["prefixLen"],
                    prev_log_term=m["prefixTerm"],
                    entries=entries(m["suffix"]),
                    leader_commit=m["leaderCommit"],
                )
            else:
                kind = "AppendEntriesReply"
                f.update(success=m["success"], match_index=m["ack"])
            result.append(sent(to, kind, str(m), **f))
        return result

    def election_timeout(self):
        raftlib.election_timeout(self.s)
        return self.flush()

    def heartbeat_timeout(self):
        raftlib.replicate_all(self.s)
        return self.flush()

    def propose(self, command):
        raftlib.broadcast(self.s, command)
        return self.flush()

    def deliver(self, source, payload):
        raftlib.receive(self.s, ast.literal_eval(payload))
        return self.flush()

    def restart(self):
        self.s = raftlib.init(self.s["id"], self.s["nodes"], self.s["disk"])
        return []

    def applied(self):
        result = [{"index": i + 1, "term": e[0], "command": e[1]} for i, e in self.s["delivered"]]
        self.s["delivered"] = []
        return result

    def state(self):
        s = self.s
        return {
            "current_term": s["currentTerm"],
            "voted_for": s["votedFor"],
            "role": s["role"],
            "log": entries(s["log"]),
            "commit_index": s["commitLength"],
        }

    def fingerprint(self):
        return str([(k, self.s[k]) for k in sorted(self.s) if k != "messagesSent"])


if __name__ == "__main__":
    serve("procedural", Course)
