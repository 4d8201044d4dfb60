"""etcd logs ``Ready`` before the write, so a crash may lose or tear the last batches."""

import pytest

from model_check.trace.etcd import reader
from model_check.trace.judge import judge_trace
from tests.support.recorded_runs import placed
from tests.support.trace_lines import Json, encoded

KINDS = {
    "MsgVote": "RequestVoteRequest",
    "MsgVoteResp": "RequestVoteResponse",
    "MsgApp": "AppendEntriesRequest",
    "MsgAppResp": "AppendEntriesResponse",
    "MsgHeartbeat": "AppendEntriesRequest",
    "MsgHeartbeatResp": "AppendEntriesResponse",
}


def parsed(state: str) -> tuple[str, dict[str, str]]:
    """The server and the fields of a state. ``vote=0`` is no vote; ``log`` is the last index."""
    server, *fields = state.removeprefix("S").split()
    return server, {"commit": "0", "role": "Follower"} | dict(each.split("=") for each in fields)


def line(name: str, state: str, **others: object) -> Json:
    server, given = parsed(state)
    hard = {"term": int(given["term"]), "vote": given["vote"], "commit": int(given["commit"])}
    shown = {"state": hard, "role": f"State{given['role']}", "log": int(given["log"])}
    return {"name": name, "nid": server, **shown, "conf": [["1", "2", "3"], []], **others}


def message(way: str, state: str, text: str, index: int = 0, entries: int = 0, **others) -> Json:
    kind, source, destination = text.split()
    fields = {"type": kind, "term": 1, "from": source, "to": destination, "entries": entries}
    fields |= {"logTerm": 0, "index": index, "commit": 0, "reject": False, **others}
    return line(way + KINDS[kind], state, msg=fields)


def start(state: str) -> list[Json]:
    server, given = parsed(state)
    empty, members = (
        f"S{server} term=0 vote=0 log={given['log']}",
        {"cc": {"newconf": ["1", "2", "3"]}},
    )
    unread = [line("InitState", empty), line("ApplyConfChange", empty, prop=members)]
    return [*unread, line("BecomeFollower", state)]


CANDIDATE, LEADER = "S1 term=1 vote=1 log=0 role=Candidate", "S1 term=1 vote=1 log=1 role=Leader"
STANDS = [
    *(each for server in "123" for each in start(f"S{server} term=0 vote=0 log=0")),
    line("BecomeCandidate", CANDIDATE),
    *(message("Send", CANDIDATE, each) for each in ("MsgVoteResp 1 1", "MsgVote 1 2")),
    line("Ready", CANDIDATE),
]
OWN_VOTE = message("Receive", CANDIDATE, "MsgVoteResp 1 1")
VOTES = [
    message("Receive", "S2 term=0 vote=0 log=0", "MsgVote 1 2"),
    line("BecomeFollower", "S2 term=1 vote=0 log=0"),
    message("Send", "S2 term=1 vote=0 log=0", "MsgVoteResp 2 1"),
    line("Ready", "S2 term=1 vote=1 log=0"),
]
VOTED = [*STANDS, OWN_VOTE, *VOTES]
GRANT = message("Receive", CANDIDATE, "MsgVoteResp 2 1")
AGAIN = [
    message("Receive", "S2 term=1 vote=1 log=0", "MsgVote 1 2"),
    message("Send", "S2 term=1 vote=1 log=0", "MsgVoteResp 2 1"),
]
LEADS = [
    *(
        *VOTED,
        GRANT,
        line("BecomeLeader", "S1 term=1 vote=1 log=0 role=Leader"),
        line("Replicate", "S1 term=1 vote=1 log=0 role=Leader"),
    ),
    message("Send", LEADER, "MsgAppResp 1 1", index=1),
    message("Send", LEADER, "MsgApp 1 2", entries=1),
    line("Ready", LEADER),
]
STORES = [
    message("Receive", "S2 term=1 vote=1 log=0", "MsgApp 1 2", entries=1),
    message("Send", "S2 term=1 vote=1 log=1", "MsgAppResp 2 1", index=1),
    line("Ready", "S2 term=1 vote=1 log=1"),
]
FORGETS, EMPTIES = start("S2 term=0 vote=0 log=0"), start("S2 term=1 vote=1 log=0")
COMMITS = [
    *(*LEADS, *STORES, message("Receive", LEADER, "MsgAppResp 1 1", index=1)),
    message("Receive", LEADER, "MsgAppResp 2 1", index=1),
    line("Commit", "S1 term=1 vote=1 log=1 commit=1 role=Leader"),
    line("Ready", "S1 term=1 vote=1 log=1 commit=1 role=Leader"),
]
BEATS = [
    message("Send", "S1 term=1 vote=1 log=1 commit=1 role=Leader", "MsgHeartbeat 1 2", commit=1),
    line("Ready", "S1 term=1 vote=1 log=1 commit=1 role=Leader"),
]
LEARNS = [
    message("Receive", "S2 term=1 vote=1 log=1", "MsgHeartbeat 1 2", commit=1),
    message("Send", "S2 term=1 vote=1 log=1 commit=1", "MsgHeartbeatResp 2 1"),
]
ANSWER = message("Receive", "S1 term=1 vote=1 log=1 commit=1 role=Leader", "MsgHeartbeatResp 2 1")
STANDS_TOO = [
    line("BecomeCandidate", "S2 term=2 vote=2 log=1 commit=1 role=Candidate"),
    message(
        "Send",
        "S2 term=2 vote=2 log=1 commit=1 role=Candidate",
        "MsgVote 2 3",
        index=1,
        term=2,
        logTerm=1,
    ),
    line("Ready", "S2 term=2 vote=2 log=1 commit=1 role=Candidate"),
]
ANSWERS_AND_STANDS = [
    *COMMITS,
    *BEATS,
    *LEARNS,
    *STANDS_TOO,
    ANSWER,
    *start("S2 term=1 vote=1 log=1"),
]
# S3 is elected by S2, and replaces the only entry of S1, which then crashes.
REPLACED = [
    *LEADS,
    line("BecomeCandidate", "S3 term=1 vote=3 log=0 role=Candidate"),
    line("BecomeCandidate", "S3 term=2 vote=3 log=0 role=Candidate"),
    *(
        message("Send", "S3 term=2 vote=3 log=0 role=Candidate", f"MsgVote 3 {to}", term=2)
        for to in "12"
    ),
    line("Ready", "S3 term=2 vote=3 log=0 role=Candidate"),
    message("Receive", "S2 term=1 vote=1 log=0", "MsgVote 3 2", term=2),
    line("BecomeFollower", "S2 term=2 vote=0 log=0"),
    message("Send", "S2 term=2 vote=0 log=0", "MsgVoteResp 2 3", term=2),
    line("Ready", "S2 term=2 vote=3 log=0"),
    message("Receive", LEADER, "MsgVote 3 1", term=2),
    *(line(name, "S1 term=2 vote=0 log=1") for name in ("BecomeFollower", "Ready")),
    message("Receive", "S3 term=2 vote=3 log=0 role=Candidate", "MsgVoteResp 2 3", term=2),
    *(line(name, "S3 term=2 vote=3 log=0 role=Leader") for name in ("BecomeLeader", "Replicate")),
    message("Send", "S3 term=2 vote=3 log=1 role=Leader", "MsgApp 3 1", entries=1, term=2),
    line("Ready", "S3 term=2 vote=3 log=1 role=Leader"),
    message("Receive", "S1 term=2 vote=0 log=1", "MsgApp 3 1", entries=1, term=2),
    message("Send", "S1 term=2 vote=0 log=1", "MsgAppResp 1 3", index=1, term=2),
    line("Ready", "S1 term=2 vote=0 log=1"),
    *start("S1 term=2 vote=0 log=1"),
]
ACKNOWLEDGED = message(
    "Receive", "S3 term=2 vote=3 log=1 role=Leader", "MsgAppResp 1 3", index=1, term=2
)


def leads_with(last_term: int) -> list[Json]:
    """S1 is elected in term 3, and shows the term of its entry."""
    candidate = "S1 term=3 vote=1 log=1 role=Candidate"
    return [
        line("BecomeCandidate", candidate),
        message("Send", candidate, "MsgVote 1 2", index=1, term=3, logTerm=last_term),
        line("Ready", candidate),
        message(
            "Receive", "S2 term=2 vote=3 log=0", "MsgVote 1 2", index=1, term=3, logTerm=last_term
        ),
        line("BecomeFollower", "S2 term=3 vote=0 log=0"),
        message("Send", "S2 term=3 vote=0 log=0", "MsgVoteResp 2 1", term=3),
        line("Ready", "S2 term=3 vote=1 log=0"),
        message("Receive", candidate, "MsgVoteResp 2 1", term=3),
        *(
            line(name, "S1 term=3 vote=1 log=1 role=Leader")
            for name in ("BecomeLeader", "Replicate")
        ),
        message(
            "Send",
            "S1 term=3 vote=1 log=2 role=Leader",
            "MsgApp 1 2",
            1,
            1,
            term=3,
            logTerm=last_term,
        ),
        line("Ready", "S1 term=3 vote=1 log=2 role=Leader"),
    ]


CASES = {
    "the commit index": ([*COMMITS, *start("S1 term=1 vote=1 log=1")], None),
    "a batch whose heartbeat was answered": (ANSWERS_AND_STANDS, None),
    "and the next heartbeat commits": (
        [*ANSWERS_AND_STANDS, *LEARNS, line("Ready", "S2 term=1 vote=1 log=1 commit=1")],
        None,
    ),
    "a replaced entry that was written": ([*REPLACED, *leads_with(2)], None),
    "a replaced entry that was not": ([*REPLACED, *leads_with(1)], None),
    "a vote that has not left": ([*VOTED, *FORGETS], None),
    "and is given again": ([*VOTED, *FORGETS, *VOTES, GRANT], None),
    "a vote that was written": ([*VOTED, *start("S2 term=1 vote=1 log=0"), GRANT], None),
    "steps during the write": ([*VOTED, *AGAIN, *FORGETS], None),
    "a candidacy that has not left": ([*STANDS, *start("S1 term=0 vote=0 log=0")], None),
    "entries that were not acknowledged": ([*LEADS, *STORES, *EMPTIES], None),
    "a leader's entries that have left": (
        [*LEADS, *start("S1 term=1 vote=1 log=0"), *STORES],
        None,
    ),
    "a vote that has arrived": ([*VOTED, GRANT, *FORGETS], "RESTART-TERM"),
    "a vote that arrives later": ([*VOTED, *FORGETS, GRANT], "RESTART-TERM"),
    "a vote before another Ready": ([*VOTED, *AGAIN, VOTES[-1], *FORGETS], None),
    "one of which has arrived": ([*VOTED, *AGAIN, VOTES[-1], GRANT, *FORGETS], "RESTART-TERM"),
    "a vote without its term": ([*VOTED, *start("S2 term=1 vote=0 log=0")], "RESTART-VOTE"),
    "its own vote, once counted": (
        [*STANDS, OWN_VOTE, *start("S1 term=0 vote=0 log=0")],
        "RESTART-TERM",
    ),
    "acknowledged entries": (
        [*LEADS, *STORES, message("Receive", LEADER, "MsgAppResp 2 1", index=1), *EMPTIES],
        "violates",
    ),
}


@pytest.mark.expensive
@pytest.mark.parametrize(("lines", "broken"), CASES.values(), ids=CASES)
@pytest.mark.parametrize("is_complete", [True, False])
def test_a_crash_after_ready(lines: list[Json], broken: str | None, is_complete: bool) -> None:
    trace = reader.read(placed(encoded(lines)))
    found = judge_trace(trace if is_complete else trace.without_claims())
    if broken is None:
        assert found.verdict == "conforms", found.violation or found.reason
    else:
        assert broken in (found.verdict, found.violation and found.violation.name)


def test_a_replacement_whose_acknowledgement_has_arrived_was_written() -> None:
    found = judge_trace(reader.read(placed(encoded([*REPLACED, ACKNOWLEDGED, *leads_with(1)]))))
    assert found.verdict == "violates"
