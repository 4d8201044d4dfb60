"""States and messages of a leader that answers reads."""

from dataclasses import replace

from raft_ref import AppendEntries, AppendEntriesReply, HeartbeatTimeout, ReadReady, ReadRequest
from tests.support.observed_steps import LEADER, A, append, server, success


def heartbeat(number: int, term: int = 1, source: int = 1) -> AppendEntries:
    return replace(append(term=term, source=source), round=number)


def answer(number: int, term: int = 1, source: int = 2) -> AppendEntriesReply:
    return replace(success(0, term, source), round=number)


READ, TICK = ReadRequest(1), HeartbeatTimeout()
EMPTY, COMMITTED = server(1, 1, LEADER), server(1, 1, LEADER, (A,), commit=1)
AT_0, AT_1 = ReadReady(1, 0), ReadReady(1, 1)
