"""etcd logs ``Ready`` before the write, so a crash may lose or tear the last batch."""

from __future__ import annotations

import pytest

from model_check.oracle.traces.etcd import reader
from model_check.oracle.traces.judge import judge_trace
from tests.support.recorded_runs import placed
from tests.support.trace_lines import Json, encoded

KINDS = {
    "MsgVote": "RequestVoteRequest",
    "MsgVoteResp": "RequestVoteResponse",
    "MsgApp": "AppendEntriesRequest",
    "MsgAppResp": "AppendEntriesResponse",
}


def line(name: str, state: str, **others: object) -> Json:
    """``state`` has the server, its term, vote and last index, and its role."""
    server, term, vote, last, *role = state.split()
    hard = {"term": int(term), "vote": vote, "commit": 0}
    shown = {"state": hard, "role": "State" + (role or ["Follower"])[0], "log": int(last)}
    return {"name": name, "nid": server, **shown, "conf": [["1", "2", "3"], []], **others}


def message(way: str, state: str, text: str, index: int = 0, entries: int = 0) -> Json:
    kind, source, destination = text.split()
    fields = {"type": kind, "term": 1, "from": source, "to": destination, "entries": entries}
    fields |= {"logTerm": 0, "index": index, "commit": 0, "reject": False}
    return line(way + KINDS[kind], state, msg=fields)


def start(state: str) -> list[Json]:
    server, _, _, last = state.split()
    empty, members = f"{server} 0 0 {last}", {"cc": {"newconf": ["1", "2", "3"]}}
    unread = [line("InitState", empty), line("ApplyConfChange", empty, prop=members)]
    return [*unread, line("BecomeFollower", state)]


CANDIDATE, LEADER = "1 1 1 0 Candidate", "1 1 1 1 Leader"
STANDS = [
    *(each for server in "123" for each in start(f"{server} 0 0 0")),
    line("BecomeCandidate", CANDIDATE),
    *(message("Send", CANDIDATE, each) for each in ("MsgVoteResp 1 1", "MsgVote 1 2")),
    line("Ready", CANDIDATE),
]
OWN_VOTE = message("Receive", CANDIDATE, "MsgVoteResp 1 1")
VOTES = [
    message("Receive", "2 0 0 0", "MsgVote 1 2"),
    line("BecomeFollower", "2 1 0 0"),
    message("Send", "2 1 0 0", "MsgVoteResp 2 1"),
    line("Ready", "2 1 1 0"),
]
VOTED = [*STANDS, OWN_VOTE, *VOTES]
GRANT = message("Receive", CANDIDATE, "MsgVoteResp 2 1")
AGAIN = [
    message("Receive", "2 1 1 0", "MsgVote 1 2"),
    message("Send", "2 1 1 0", "MsgVoteResp 2 1"),
]
LEADS = [
    *(*VOTED, GRANT, line("BecomeLeader", "1 1 1 0 Leader"), line("Replicate", "1 1 1 0 Leader")),
    message("Send", LEADER, "MsgAppResp 1 1", index=1),
    message("Send", LEADER, "MsgApp 1 2", entries=1),
    line("Ready", LEADER),
]
STORES = [
    message("Receive", "2 1 1 0", "MsgApp 1 2", entries=1),
    message("Send", "2 1 1 1", "MsgAppResp 2 1", index=1),
    line("Ready", "2 1 1 1"),
]
FORGETS, EMPTIES = start("2 0 0 0"), start("2 1 1 0")

CASES = {
    "a vote that has not left": ([*VOTED, *FORGETS], None),
    "and is given again": ([*VOTED, *FORGETS, *VOTES, GRANT], None),
    "a vote that was written": ([*VOTED, *start("2 1 1 0"), GRANT], None),
    "steps during the write": ([*VOTED, *AGAIN, *FORGETS], None),
    "a candidacy that has not left": ([*STANDS, *start("1 0 0 0")], None),
    "entries that were not acknowledged": ([*LEADS, *STORES, *EMPTIES], None),
    "a leader's entries that have left": ([*LEADS, *start("1 1 1 0"), *STORES], None),
    "a vote that has arrived": ([*VOTED, GRANT, *FORGETS], "RESTART-TERM"),
    "a vote that arrives later": ([*VOTED, *FORGETS, GRANT], "RESTART-TERM"),
    "a vote before another Ready": ([*VOTED, *AGAIN, VOTES[-1], *FORGETS], "RESTART-TERM"),
    "a vote without its term": ([*VOTED, *start("2 1 0 0")], "RESTART-VOTE"),
    "its own vote, once counted": ([*STANDS, OWN_VOTE, *start("1 0 0 0")], "RESTART-TERM"),
    "acknowledged entries": (
        [*LEADS, *STORES, message("Receive", LEADER, "MsgAppResp 2 1", index=1), *EMPTIES],
        "violates",
    ),
}


@pytest.mark.parametrize(("lines", "broken"), CASES.values(), ids=CASES)
@pytest.mark.parametrize("is_complete", [True, False])
def test_a_crash_after_ready(lines: list[Json], broken: str | None, is_complete: bool) -> None:
    trace = reader.read(placed(encoded(lines)))
    found = judge_trace(trace if is_complete else trace.without_claims())
    if broken is None:
        assert found.verdict == "conforms", found.violation or found.reason
    else:
        assert broken in (found.verdict, found.violation and found.violation.name)
