import dataclasses
import json

from raft import Entry, Message, MsgType, Raft, StateType, Storage

from raft_ref.adapter import AdapterServer, sent, serve

KINDS = {
    MsgType.PreVote: "raft.PreVote",
    MsgType.PreVoteResp: "raft.PreVoteReply",
    MsgType.Vote: "RequestVote",
    MsgType.VoteResp: "RequestVoteReply",
    MsgType.App: "AppendEntries",
    MsgType.AppResp: "AppendEntriesReply",
}


def convert(entries):
    return [{"term": term, "command": data} for term, data in entries]


def fields(m):
    if m.type in (MsgType.PreVote, MsgType.Vote):
        return {"last_log_index": m.index, "last_log_term": m.log_term}
    if m.type in (MsgType.PreVoteResp, MsgType.VoteResp):
        return {"vote_granted": not m.reject}
    if m.type == MsgType.App:
        return {
            "prev_log_index": m.index,
            "prev_log_term": m.log_term,
            "entries": convert(m.entries),
            "leader_commit": m.commit,
        }
    return {"success": not m.reject, "match_index": 0 if m.reject else m.index}


class PreVoteAdapter(AdapterServer):
    def __init__(self, node, nodes, options):
        self.raft = Raft(node, nodes, Storage())
        self.done = []

    def features(self):
        return ["pre_vote"]

    def advance(self):
        msgs, to_apply = self.raft.ready()
        for index, entry in to_apply:
            self.done.append({"index": index, "term": entry.term, "command": entry.data})
        return [
            sent(m.to, KINDS[m.type], json.dumps(dataclasses.asdict(m)), term=m.term, **fields(m))
            for m in msgs
        ]

    def election_timeout(self):
        if self.raft.state != StateType.Leader:
            self.raft.elapsed = self.raft.timeout
            self.raft.tick()
        return self.advance()

    def heartbeat_timeout(self):
        if self.raft.state == StateType.Leader:
            self.raft.tick()
        return self.advance()

    def propose(self, command):
        self.raft.propose(command)
        return self.advance()

    def deliver(self, source, payload):
        m = Message(**json.loads(payload))
        m.type = MsgType(m.type)
        m.entries = [Entry(*e) for e in m.entries]
        self.raft.step(m)
        return self.advance()

    def restart(self):
        self.raft = Raft(self.raft.id, self.raft.voters, self.raft.storage)
        return []

    def applied(self):
        done, self.done = self.done, []
        return done

    def state(self):
        r = self.raft
        return {
            "current_term": r.term,
            "voted_for": r.vote,
            "role": r.state.value,
            "log": convert(r.log[1:]),
            "commit_index": r.committed,
        }

    def fingerprint(self):
        r = self.raft
        return str((self.state(), sorted(r.votes.items()), r.progress, vars(r.storage)))


if __name__ == "__main__":
    serve("pre_vote", PreVoteAdapter)
