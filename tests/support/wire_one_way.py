"""Runs of the core as the one-way messages of etcd raft and raft-rs."""

from dataclasses import dataclass

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from raft_ref.messages import claim_in
from tests.support.wire_dialects import Dialect
from tests.support.wire_runs import Run, Sent

_TYPES = (
    RequestVote,
    RequestVoteReply,
    PreVote,
    PreVoteReply,
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    TimeoutNow,
)


@dataclass(frozen=True)
class Rejection:
    """The core's rejections do not name the index that they reject."""

    reply: AppendEntriesReply
    index: int

    def __getattr__(self, name):
        return getattr(self.reply, name)


class OneWayRun(Run):
    """A cluster whose replies are messages of their own."""

    def carrier(self, message, life, direct):
        shown, request = message, direct and direct.sent.message
        is_rejection = isinstance(message, AppendEntriesReply) and not message.success
        if is_rejection and self.answers_at_once and isinstance(request, AppendEntries):
            shown = Rejection(message, request.prev_log_index * (request.term == message.term))
        self.sent.append(sent := Sent(shown, life, self.now))
        return sent


@dataclass(frozen=True)
class OneWayDialect(Dialect):
    is_json_of_protobuf: bool = False
    """Whether it quotes numbers, omits zeros, and has names in lower camel case."""

    def server(self, number):
        return number

    def request(self, message, items):
        kind = type(message.reply if isinstance(message, Rejection) else message)
        method = dict(zip(_TYPES, self.methods.split(), strict=True)).get(kind, "MsgReadIndex")
        value = {"From": message.source, "To": message.destination, "Term": message.term}
        return method, self._written(value | self._fields(message))

    def _fields(self, message):
        match message:
            case RequestVote() | PreVote():
                log = {"Index": message.last_log_index, "LogTerm": message.last_log_term}
                return log | self._commit(message)
            case RequestVoteReply() | PreVoteReply():
                return {"Reject": not message.vote_granted} | self._commit(message)
            case AppendEntries():
                entries = [
                    {"Term": each.term, "Index": index, "Data": each.payload}
                    | self.members(each.members)
                    for index, each in enumerate(message.entries, message.prev_log_index + 1)
                ]
                before = {"Index": message.prev_log_index, "LogTerm": message.prev_log_term}
                return before | {"Entries": entries, "Commit": message.leader_commit}
            case AppendEntriesReply():
                return {"Index": message.match_index, "Reject": not message.success}
            case Rejection():
                return {"Index": message.index, "Reject": True}
            case InstallSnapshot(members=members):
                last = {"Index": message.last_included_index, "Term": message.last_included_term}
                if members:
                    halves = sorted(members.voters), sorted(members.outgoing)
                    last["ConfState"] = dict(zip(("Voters", "VotersOutgoing"), halves, strict=True))
                return {"Snapshot": {"Metadata": last}}
        return {}

    def _commit(self, message):
        claim = claim_in(message)
        return {"Commit": claim.index} if claim else {}

    def _written(self, value):
        if not self.is_json_of_protobuf:
            return value
        if isinstance(value, dict):
            return {
                it[0].lower() + it[1:]: self._written(each) for it, each in value.items() if each
            }
        if isinstance(value, list):
            return list(map(self._written, value))
        return str(value) if type(value) is int else value


_OF_ETCD = "MsgVote MsgVoteResp MsgPreVote MsgPreVoteResp MsgApp MsgAppResp MsgSnap MsgTimeoutNow"
ETCD = OneWayDialect(methods=_OF_ETCD)
ONE_WAY_DIALECTS = (
    ETCD,
    OneWayDialect(methods=_OF_ETCD, is_json_of_protobuf=True),
    OneWayDialect(
        methods="MsgRequestVote MsgRequestVoteResponse MsgRequestPreVote MsgRequestPreVoteResponse "
        "MsgAppend MsgAppendResponse MsgSnapshot MsgTimeoutNow"
    ),
)
