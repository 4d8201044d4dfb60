"""Ways in which implementations name their fields, and number their entries and terms."""

from dataclasses import dataclass

from raft_ref import AppendEntries, InstallSnapshot, PreVote, RequestVote
from raft_ref.messages import claim_in


@dataclass(frozen=True)
class Dialect:
    methods: str = "Raft.RequestVote Raft.AppendEntries Raft.InstallSnapshot"
    vote: str = "Term LastLogIndex LastLogTerm"
    append: str = "Term PrevLogIndex PrevLogTerm Entries LeaderCommit"
    snapshot: str = "Term LastIncludedIndex LastIncludedTerm"
    replies: str = "Term VoteGranted Success"
    entry: str = "Term Command"
    prefix: str = ""
    empty: int = 0
    last: int = 0
    commit: int = 0
    first_term: int = 1
    inline: bool = False
    sends_placeholder: bool = False
    blind_heartbeats: bool = False
    """Whether a heartbeat of an empty log leaves its fields at 0."""
    flags_pre_vote: bool = False
    always_matches: bool = False
    sets_reply_term: bool = True

    def server(self, number):
        return f"{self.prefix}{number}" if self.prefix else number - 1

    def term(self, term):
        return term + self.first_term - 1

    def members(self, members):
        if members is None:
            return {}
        voters, outgoing = (
            list(map(self.server, sorted(it))) for it in (members.voters, members.outgoing)
        )
        return {"Members": {"voters": voters, "outgoing": outgoing} if outgoing else voters}

    def request(self, message, items):
        vote, append, snapshot = self.methods.split()
        term = self.term(message.term)
        if isinstance(message, RequestVote | PreVote):
            log = message.last_log_index + self.last, self.term(message.last_log_term)
            value, is_pre = _named(self.vote, term, *log), isinstance(message, PreVote)
            value |= self._claim(message)
            if self.flags_pre_vote:
                return vote, value | {"IsPreVote": is_pre}
            return "Raft.PreVote" if is_pre else vote, value
        if isinstance(message, InstallSnapshot):
            last = message.last_included_index + self.empty, self.term(message.last_included_term)
            return snapshot, _named(self.snapshot, term, *last) | self.members(message.members)
        if not isinstance(message, AppendEntries):
            return type(message).__name__, {"Term": term}
        index, entries = message.prev_log_index + self.empty, []
        for each in message.entries:
            members = self.members(each.members)
            entries.append(_named(self.entry, self.term(each.term), each.payload) | members)
        if self.sends_placeholder and message.prev_log_index == 0 and len(entries) % 2:
            index, entries = index - 1, [_named(self.entry, self.term(0), None), *entries]
        if self.blind_heartbeats and message.prev_log_index == 0 and not entries:
            index = 0
        if not self.inline:
            entries = _runs(items.setdefault(_key(each), (len(items), each))[0] for each in entries)
        before, commit = self.term(message.prev_log_term), message.leader_commit + self.commit
        return append, _named(self.append, term, index, before, entries, commit)

    def reply(self, request, reply, end_of):
        term, granted, success = self.replies.split()
        is_yes = getattr(reply, "success", False) or getattr(reply, "vote_granted", False)
        value = {term: self.term(reply.term if self.sets_reply_term or not is_yes else 0)}
        if isinstance(request, RequestVote | PreVote):
            return value | {granted: is_yes} | self._claim(reply)
        if self.always_matches or (is_yes and reply.match_index != end_of(request)):
            value["MatchIndex"] = reply.match_index + self.empty
        return value | ({success: is_yes} if isinstance(request, AppendEntries) else {})

    def _claim(self, message):
        claim = claim_in(message)
        return {"CommitIndex": claim.index + self.commit} if claim else {}

    def apply(self, applied):
        command, index = applied.entry.payload, applied.index + max(self.empty, 0)
        return {"CommandValid": command is not None, "Command": command, "CommandIndex": index}


def _named(names, *values):
    if "." not in names:
        return dict(zip(names.split(), values, strict=True))
    value = {}
    for name, each in zip(names.split(), values, strict=True):
        outer, _, inner = name.rpartition(".")
        (value.setdefault(outer, {}) if outer else value)[inner] = each
    return value


def _key(entry):
    return repr(entry) if "Members" in entry else tuple(entry.values())


def _runs(numbers):
    runs = []
    for number in numbers:
        if runs and runs[-1][1] == number - 1:
            runs[-1][1] = number
        else:
            runs.append([number, number])
    return runs


PAPER = Dialect()
DIALECTS = (
    PAPER,
    Dialect(empty=-1, last=-1, commit=-1, blind_heartbeats=True, sets_reply_term=False),
    Dialect(
        vote="CandidateTerm CandidateLastLogIdx CandidateLastLogTerm",
        append="LeaderTerm PreLogIndex PreLogTerm Logs CommitIndex",
        snapshot="LeaderTerm SnapshotIndex SnapshotTerm",
        replies="FollowerTerm Granted Ok",
        entry="LogTerm Content",
        empty=-1,
        last=-1,
        first_term=0,
        flags_pre_vote=True,
    ),
    Dialect(
        methods="request_vote append_entries install_snapshot",
        vote="term last_log_index last_log_term",
        append="term prev_log_index prev_log_term entries leader_commit",
        snapshot="term last_included_index last_included_term",
        replies="term vote_granted success",
        entry="term op",
        prefix="n",
        empty=1,
        last=1,
        commit=1,
        inline=True,
        sends_placeholder=True,
    ),
    Dialect(
        methods="Node.HandleVote Node.HeartBeat Node.SendSnap",
        vote="CurrentTerm Last.Index Last.Term",
        append="CurrentTerm Prev.Index Prev.Term Batch.Entries LeaderCommitted",
        snapshot="CurrentTerm Snap.LastIndex Snap.LastTerm",
        replies="CurrentTerm Agree IsSuccess",
        entry="Term Cmd",
        last=1,
        first_term=2,
        always_matches=True,
    ),
)
