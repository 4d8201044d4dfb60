"""A commit index that a trace does not show is inferred from later steps."""

import pytest

from tests.support.sizes import each_value_once
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    RESTART,
    SECOND,
    SPARSE,
    START,
    TIMEOUT,
    UNKNOWN_MESSAGE,
    Json,
    after_start,
    after_third,
    applies,
    arrival,
    campaign,
    encoded,
    granted,
    request,
    sends,
    showing,
    verdict_on,
)

# --- the commit index -----------------------------------------------------------------------------

FOLLOWS = showing(
    arrival(term=1, entries=[ENTRY] * 3, leader_commit=0),
    current_term=1,
    role="follower",
    log={"from": 1, "entries": [ENTRY] * 3},
)
"""Server 1 takes three entries of term 1."""
UNKNOWN_IN_TERM = showing(UNKNOWN_MESSAGE, current_term=1, role="follower")
NEXT_TERM = showing(campaign(2), current_term=2, role="follower")


@pytest.mark.parametrize("applied", [[1], [1, 2], [1, 2, 3]])
def test_an_entry_applied_in_the_next_term_was_committed_before(applied: list[int]) -> None:
    ends = [NEXT_TERM, *map(applies, applied)]
    assert after_start(FOLLOWS, UNKNOWN_IN_TERM, *ends).verdict == "inconclusive"
    assert after_start(FOLLOWS, *ends).verdict == "violates"


def test_all_entries_applied_in_the_next_term_were_committed_before() -> None:
    """Not only the first entry, the only one that a request has confirmed."""
    first = showing(request(1, [ENTRY], 0), current_term=1, role="follower")
    others = showing(UNKNOWN_IN_TERM, log={"from": 2, "entries": [ENTRY] * 2})
    ends = [NEXT_TERM, *map(applies, (1, 2, 3))]
    assert after_start(first, others, *ends).verdict == "inconclusive"


@pytest.mark.expensive
@pytest.mark.parametrize("applied", [[1], [1, 2, 3]])
@pytest.mark.parametrize("shown", [{}, {"commit_index": 0}], ids=["hidden", "shown"])
@each_value_once
def test_an_entry_applied_after_a_restart_may_have_been_committed_before(
    shown: Json, applied: list[int]
) -> None:
    """An unknown message may have committed it; the commit index is lost in the restart."""
    crash = showing(RESTART, role="follower", current_term=1, **shown)
    later = showing(NEXT_TERM, **shown)
    for ends in (
        [crash, later, *map(applies, applied)],
        [crash, later, *(line for index in applied for line in (BEAT, applies(index)))],
        [crash, crash, later, *map(applies, applied)],
    ):
        assert after_start(FOLLOWS, UNKNOWN_IN_TERM, *ends).verdict == "inconclusive"
        assert after_start(FOLLOWS, *ends).verdict == "violates"


def test_the_commit_index_after_a_restart_does_not_limit_the_one_before() -> None:
    committed = arrival(term=1, entries=[], leader_commit=2)
    committed["message"]["fields"] |= {"prev_log_index": 3, "prev_log_term": 1}
    crash = showing(RESTART, commit_index=0)
    assert after_start(FOLLOWS, committed, BEAT, applies(2), crash).verdict == "inconclusive"
    assert after_start(FOLLOWS, BEAT, applies(2), crash).verdict == "violates"


@pytest.mark.parametrize("entries", [{"entries": []}, {"entries": [ENTRY]}, {"entry_count": 1}])
def test_the_commit_index_that_a_leader_sends_may_be_from_an_earlier_term(entries: Json) -> None:
    """In its own term, a leader commits no entries of an earlier term."""
    request = sends(
        "AppendEntries", term=2, prev_log_index=0, prev_log_term=0, leader_commit=1, **entries
    )
    elected = [
        showing(TIMEOUT, current_term=2, role="candidate"),
        showing(granted(2), role="leader"),
        request,
    ]
    assert after_start(FOLLOWS, UNKNOWN_IN_TERM, *elected).verdict == "inconclusive"
    assert after_start(FOLLOWS, *elected).verdict == "violates"


# --- a commit index that no rule can check --------------------------------------------------------


def test_entries_that_may_have_been_committed_may_be_replaced() -> None:
    """A leader of the next term replaces two entries; the new ones are committed and applied."""
    replaces = request(2, [SECOND] * 2, 3, {"prev_log_index": 1, "prev_log_term": 1})
    replaces = showing(replaces, current_term=2, log={"from": 2, "entries": [SECOND] * 2})
    ends = [BEAT, replaces, *map(applies, (1, 2, 3))]
    assert after_start(FOLLOWS, UNKNOWN_IN_TERM, *ends).verdict == "conforms"
    is_committed = showing(UNKNOWN_IN_TERM, commit_index=2)
    assert after_start(FOLLOWS, is_committed, *ends).verdict == "violates"


def test_an_observed_commit_index_is_not_a_guess() -> None:
    """A crash may keep the commit index. The trace then shows only that one entry is applied."""
    shown = showing(UNKNOWN_IN_TERM, commit_index=3)
    complete = {**SPARSE, "complete": ["apply", "start"]}
    lines = [complete, START, FOLLOWS, shown, RESTART, NEXT_TERM, *map(applies, (1,))]
    assert verdict_on(encoded(lines)).verdict == "inconclusive"


@pytest.mark.parametrize(
    "lines",
    [
        [FOLLOWS],
        [FOLLOWS, UNKNOWN_IN_TERM, applies(1)],
    ],
    ids=["all-known", "one-guessed"],
)
def test_the_highest_commit_index_that_the_rules_allow_is_taken(
    lines: list[Json],
) -> None:
    """The leader has committed three entries. They are applied one by one, later."""
    says = request(1, [], 3, after_third())
    one_by_one = [NEXT_TERM, applies(2), BEAT, applies(3)]
    if lines[-1] != applies(1):
        one_by_one[1:1] = [applies(1), BEAT]
    verdict = "inconclusive" if UNKNOWN_IN_TERM in lines else "conforms"
    assert after_start(*lines, says, *one_by_one).verdict == verdict


@pytest.mark.expensive
def test_an_undecided_rule_of_another_group_does_not_make_the_commit_index_a_guess() -> None:
    """The server acknowledges more than the known messages of its term confirm."""
    says = request(2, [], 2, {"prev_log_index": 2, "prev_log_term": 1})
    reply = sends("AppendEntriesReply", term=2, success=True, match_index=3)
    third = showing(campaign(3), current_term=3, role="follower")
    ends = [third, applies(1), BEAT, applies(2)]
    for unknown, verdict in ([UNKNOWN_MESSAGE], "inconclusive"), ([], "violates"):
        found = after_start(FOLLOWS, NEXT_TERM, *unknown, says, reply, *ends)
        assert found.verdict == verdict


def test_a_step_is_conclusive_if_one_way_to_complete_it_is_decided() -> None:
    """The unknown message may have raised the term, but that makes no difference."""
    leads = showing(request(1, [], 0), current_term=1)
    assert after_start(UNKNOWN_MESSAGE, leads, NEXT_TERM, BEAT).verdict == "conforms"


@pytest.mark.parametrize(
    "lines",
    [[], [request(1, [], 1, after_third())], [UNKNOWN_IN_TERM]],
    ids=["nothing", "one-entry", "unknown"],
)
def test_an_unobserved_commit_index_does_not_hide_a_conflict_of_logs(lines: list[Json]) -> None:
    """Two servers have different entries of the same index and term."""

    def other(command: str) -> Json:
        entry = {"term": 1, "command": command}
        line = request(1, [entry], 0, after_third())
        return showing(line, current_term=1, role="follower", log={"from": 4, "entries": [entry]})

    def second(line: Json) -> Json:
        line = line | {"server": 3}
        if "message" in line:
            line["message"] = line["message"] | {"to": 3}
        return line

    for command, verdict in (("x", "violates"), ("y", "conforms")):
        theirs = [second(line) for line in (START, FOLLOWS, other("y"))]
        found = verdict_on(encoded([SPARSE, START, FOLLOWS, *lines, other(command), *theirs]))
        assert found.verdict == verdict
        assert found.violation is None or found.violation.name == "LogMatching"
