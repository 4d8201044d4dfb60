"""The first lines of the first release's traces keep their meaning."""

import json

import pytest

from model_check.cli.main import run
from raft_ref.tracing import header as present_header
from tests.migrations.record_files import opened
from tests.support.untested import UNTESTED

BARE = {"format": "raft-ref", "version": 1, "servers": [1, 2, 3]}
ALL, NO_SENDS = BARE | {"unobserved": []}, BARE | {"unobserved": ["sends"]}


def start(server, **state):
    return {"event": "start", "server": server, "state": state}


def timeout(server, **state):
    return {"event": "election_timeout", "server": server, "state": state}


FIELDS = {"term": 1, "last_log_index": 0, "last_log_term": 0}
REQUEST = {"from": 1, "to": 2, "kind": "RequestVote", "fields": FIELDS}
UNSENT = [start(1), start(2), timeout(1), {"event": "receive", "server": 2, "message": REQUEST}]
UNELECTED = [start(1), timeout(1, current_term=1, voted_for=1, role="leader")]
VOTE_UNASKED = [start(1), timeout(1, current_term=1, voted_for=2, role="follower")]


@pytest.fixture
def judge(tmp_path):
    def judged(*files, options=()):
        paths = [tmp_path / str(number) for number in range(len(files))]
        for path, lines in zip(paths, files, strict=True):
            path.write_text("".join(json.dumps(each) + "\n" for each in lines))
        return opened(run, ["trace", UNTESTED, *map(str, paths), *options])[1]

    return judged


def test_a_message_must_have_been_sent_unless_sends_are_unobserved(judge):
    report = judge([ALL, *UNSENT])
    assert report["violation"]["name"] == "a message that was not sent"
    assert judge([NO_SENDS, *UNSENT])["verdict"] == "conforms"


@pytest.mark.parametrize("header", [ALL, NO_SENDS])
@pytest.mark.parametrize("lines", [UNELECTED, VOTE_UNASKED])
def test_all_steps_are_shown_whole(judge, header, lines):
    assert judge([header, *lines])["verdict"] == "violates"
    assert judge([header, *lines], options=["--incomplete"])["verdict"] == "inconclusive"


def test_applied_entries_may_be_left_out(judge):
    log = {"from": 1, "entries": [{"term": 1, "command": each} for each in "ab"]}
    state = {"current_term": 1, "voted_for": None, "role": "follower", "commit_index": 2}
    applying = [{"event": "apply", "server": 1, "index": index} for index in (2, 2)]
    report = judge([ALL, start(1, **state, log=log), timeout(1), *applying])
    assert report["verdict"] == "conforms"
    assert "APPLY-ORDER is not checked" in report["notes"][0]


def test_a_start_may_lack_the_term_of_its_snapshot(judge):
    state = {"current_term": 1, "voted_for": None, "role": "follower", "commit_index": 5}
    lines = [start(1, **state, snapshot_index=5, last_log_index=5), timeout(1)]
    assert judge([ALL, *lines])["verdict"] == "conforms"


def test_a_bare_first_line_claims_nothing_and_a_note_says_what_that_hides(judge):
    report = judge([BARE, *UNSENT])
    assert report["verdict"] == "conforms"
    (note,) = report["notes"]
    assert "line 5 is a violation (a message that was not sent)" in note
    assert judge([BARE, *UNSENT[:-1]])["notes"] == []
    assert judge([BARE | {"complete": ["start"]}, *UNSENT])["notes"] == []


def test_a_bare_first_line_equals_an_empty_unobserved_of_another_file(judge):
    assert judge([BARE, *UNELECTED], [ALL, start(2)])["verdict"] == "violates"
    assert judge([BARE, *UNELECTED], [NO_SENDS, start(2)])["verdict"] == "malformed"


def test_files_that_two_releases_have_begun_are_judged_without_claims(judge):
    report = judge([BARE, start(2)], [present_header([1, 2, 3]), *UNELECTED])
    assert report["verdict"] == "inconclusive"
    assert "were left out" in report["notes"][0]
    assert judge([BARE, start(2)], [present_header([1, 2]), start(1)])["verdict"] == "malformed"


@pytest.mark.parametrize(
    "more", [{"unobserved": ["votes"]}, {"unobserved": "sends"}, {"complete": []}, {"unseen": []}]
)
def test_a_wrong_first_line_is_malformed(judge, more):
    report = judge([ALL | more, *UNELECTED])
    assert report["verdict"] == "malformed"
    assert next(iter(more)) in report["reason"]
