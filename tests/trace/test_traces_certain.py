"""Everything that is certain is checked, however little the trace shows of the rest.

Two servers may contradict each other although one field was never logged, or although one of them,
or both, have no lines: their messages say what they did.
"""

from typing import Any

import pytest

from model_check.trace.verdict import BEGINNING
from raft_ref.tracing import EVENTS
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    UNCLAIMED,
    Json,
    applies,
    campaign,
    encoded,
    granted,
    request,
    sends,
    showing,
    verdict_on,
)

OTHER: Json = {"term": 1, "command": "other"}


def at(server: int, line: Json, source: int | None = None) -> Json:
    """``line`` at another server, and ``source`` as the sender of its message."""
    line = line | {"server": server}
    if "message" in line:
        sender = line["message"]["from"] if source is None else source
        line["message"] = line["message"] | {"to": server, "from": sender}
    return line


def campaign_of(server: int, **state: Any) -> list[Json]:
    """A server without logged entries is elected in term 1 by the vote of server 3."""
    return [
        at(server, START),
        at(server, showing(TIMEOUT, current_term=1, role="candidate", **state)),
        at(server, showing(granted(1), current_term=1, role="leader", **state), source=3),
    ]


def elected(server: int, voter: int) -> list[Json]:
    start, timeout, vote = campaign_of(server)
    return [start, timeout, at(server, vote, source=voter)]


@pytest.mark.parametrize(
    ("lines", "violated"),
    [
        (elected(1, voter=3), None),
        ([*elected(1, voter=3), *elected(2, voter=3)], "VoteOncePerTerm"),
        (
            [START, at(1, request(1, [], 0), source=2), at(1, request(1, [], 0), source=3)],
            "ElectionSafety",
        ),
        ([START, *2 * [at(1, request(1, [], 0), source=2)]], None),
        (
            [START, at(1, request(1, [ENTRY], 1), source=2), at(1, request(2, [OTHER], 1), 3)],
            "StateMachineSafety",
        ),
        (
            [START, at(1, request(1, [ENTRY], 0), source=2), at(1, request(2, [OTHER], 1), 3)],
            None,
        ),
        ([START, request(1, [{"term": 2, "command": "x"}], 0)], "MESSAGE-WELL-FORMED"),
        ([START, request(0, [], 0)], "MESSAGE-WELL-FORMED"),
    ],
    ids=[
        "one-leader",
        "a-vote-for-two-candidates",
        "two-leaders-heard",
        "one-leader-heard-twice",
        "a-committed-entry-replaced",
        "an-uncommitted-entry-replaced",
        "an-entry-of-a-later-term",
        "a-leader-of-term-0",
    ],
)
def test_messages_tell_what_servers_without_lines_did(
    lines: list[Json], violated: str | None
) -> None:
    found = verdict_on(encoded([SPARSE, *lines])).violation
    assert (None if found is None else found.name) == violated


def test_two_leaders_are_found_although_their_logs_are_not_shown() -> None:
    other = campaign_of(2)
    other[-1] = at(2, showing(granted(1), current_term=1, role="leader"), source=1)
    found = verdict_on(encoded([SPARSE, *elected(1, voter=3), *other])).violation
    assert found is not None
    assert found.name in {"ElectionSafety", "VoteOncePerTerm"}


def test_conflicting_commits_are_found_although_roles_are_not_shown() -> None:
    lines = [START, at(2, START)]
    for server, entry in ((1, ENTRY), (2, OTHER)):
        log: Json = {"from": 1, "entries": [entry]}
        taken = showing(request(1, [entry], 1), current_term=1, commit_index=1, log=log)
        lines.append(at(server, taken, source=3))
    found = verdict_on(encoded([SPARSE, *lines])).violation
    assert found is not None
    assert found.name == "StateMachineSafety"


def test_a_vote_contradicts_the_lines_of_the_voter() -> None:
    voted = showing(TIMEOUT, current_term=1, role="candidate", voted_for=3)
    lines = [START, at(2, START), at(3, START), at(3, voted)]
    found = verdict_on(encoded([SPARSE, *lines, TIMEOUT, at(1, granted(1), source=3)])).violation
    assert found is not None
    assert found.name == "VoteOncePerTerm"


def test_a_trace_of_starts_alone_is_inconclusive() -> None:
    found = verdict_on(encoded([SPARSE, START, at(2, START)])).with_adequacy()
    assert found.verdict == "inconclusive"
    assert "no leader was elected" in found.reason


def test_a_server_may_apply_at_its_start_what_is_committed() -> None:
    """The commit index may be durable, too."""
    log: Json = {"from": 1, "entries": [ENTRY]}
    state = {"current_term": 1, "voted_for": None, "role": "follower", "commit_index": 1}
    start = START | {"state": state | {"log": log}}
    for entry, verdict in ((ENTRY, "conforms"), (OTHER, "violates")):
        applied = applies(1) | {"entry": entry}
        assert verdict_on(encoded([SPARSE, start, applied])).verdict == verdict


# --- the first line of a server ------------------------------------------------------------------


@pytest.mark.parametrize(("term", "violated"), [(1, "ElectionSafety"), (2, None)])
def test_the_first_line_of_a_server_is_checked_although_it_is_no_start(
    term: int, violated: str | None
) -> None:
    first = showing(BEAT, current_term=1, voted_for=1, role="leader")
    second = at(2, showing(BEAT, current_term=term, voted_for=2, role="leader"))
    found = verdict_on(encoded([UNCLAIMED, first, second]))
    assert (found.violation and found.violation.name) == violated
    assert found.verdict == ("violates" if violated else "inconclusive")


@pytest.mark.parametrize(("commit_index", "violated"), [(5, None), (6, BEGINNING)])
def test_a_start_may_show_only_the_end_of_the_log(commit_index: int, violated: str | None) -> None:
    """Entries 3 and 4 are neither in the snapshot nor in the line."""
    start = showing(START, current_term=1, voted_for=None, role="follower")
    start = showing(start, snapshot_index=2, snapshot_term=1, log={"from": 5, "entries": [ENTRY]})
    found = verdict_on(encoded([UNCLAIMED, showing(start, commit_index=commit_index), BEAT]))
    assert (found.violation and found.violation.name) == violated
    assert found.verdict == ("violates" if violated else "conforms")


# --- no line is missing, but steps may come apart ------------------------------------------------

COMPLETE: Json = UNCLAIMED | {"servers": [1, 2, 3], "complete": list(EVENTS)}
HEARTBEAT: Json = {"prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0}
SNAPSHOT: Json = {"last_included_index": 1, "last_included_term": 1}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("late", "verdict"),
    [
        (sends("RequestVoteReply", term=1, vote_granted=True), "violates"),
        (sends("AppendEntriesReply", term=1, success=True, match_index=1), "violates"),
        (sends("RequestVote", term=1, last_log_index=0, last_log_term=0), "violates"),
        (sends("AppendEntries", term=1, **HEARTBEAT), "inconclusive"),
        (sends("raft.InstallSnapshot", term=1, **SNAPSHOT), "inconclusive"),
    ],
    ids=["vote", "acknowledgement", "candidacy", "heartbeat", "snapshot"],
)
def test_only_a_request_of_a_leader_may_have_a_past_term_that_no_state_explains(
    late: Json, verdict: str
) -> None:
    """The server goes from term 0 to term 2, and then sends a message of term 1."""
    lines = [START, showing(campaign(2), current_term=2), BEAT, late]
    assert verdict_on(encoded([COMPLETE, *lines])).verdict == verdict
    assert verdict_on(encoded([COMPLETE | {"synchronous": True}, *lines])).verdict == "violates"


def leads_and_appends(entry: Json) -> list[Json]:
    propose: Json = {"event": "propose", "server": 1, "command": entry["command"]}
    return [
        showing(TIMEOUT, current_term=1, role="leader"),
        showing(propose, log={"from": 1, "entries": [entry]}),
    ]


def test_a_single_server_may_lose_an_entry_that_no_line_shows_as_committed() -> None:
    crash = showing(RESTART, current_term=0, log={"from": 1, "entries": []})
    lines = [START, *leads_and_appends(ENTRY), BEAT, crash, *leads_and_appends(OTHER)]
    lines += [showing(BEAT, commit_index=1), applies(1) | {"entry": OTHER}]
    assert verdict_on(encoded([COMPLETE | {"servers": [1]}, *lines])).verdict == "conforms"


@pytest.mark.parametrize("claims", [{"servers": [1], "synchronous": True}, {"servers": [1, 2]}])
def test_a_falling_term_is_proven_with_whole_steps_or_a_second_server(claims: Json) -> None:
    lines = [START, showing(TIMEOUT, current_term=1), showing(BEAT, current_term=0)]
    found = verdict_on(encoded([COMPLETE | claims, *lines])).violation
    assert (found and found.name) == "TERM-MONOTONIC"
