"""A Raft that pulls, behind an adapter: played runs, schedules and their texts."""

import json
import sys

import pytest

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage, understood
from model_check.explain.clauses import send_clause
from model_check.pages.captions import kind_of
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.describe import describe_message
from model_check.stepped.play import selection
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import Arrival, ObservedState, observed_event
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import AdapterSetup
from tests.support import pulling_adapter
from tests.support.schedules import played
from tests.support.untested import REPORTS

COMMAND = sys.executable, pulling_adapter.__file__
POSITION = {"term": 2, "last_log_index": 3, "last_log_term": 1}


def campaign(kinds=("mutants",), **options):
    adapter = Adapter(command=COMMAND, servers=3, options=(*options.items(),), step_timeout=30)
    setup = AdapterSetup(
        adapter=adapter,
        space=Setup(bounds=Bounds(), rules=True),
        escalates=False,
        allow_untested=REPORTS,
    )
    return run_campaign(setup, selection.RunSelection(kinds=kinds, walks=50, workers=1))


def message(kind, **fields):
    return AdapterMessage(1, 2, kind, json.dumps(fields), "")


@pytest.mark.expensive
def test_scripted_deliveries_match():
    result = campaign(style="no-noop")
    assert (result.verdict, result.progress.deliveries_left_out) == ("conforms", 0)
    assert result.progress.sent["raft.FetchDiverged"]


@pytest.mark.expensive
def test_the_known_runs_find_a_truncation_to_the_commit_index():
    result = campaign(bug="truncates-to-commit", style="batches")
    (finding,) = result.findings
    text = schedule_text(result.setup, finding.run)
    assert finding.label == "FOLLOWER-SPLICE-CONFLICT"
    assert " raft.Fetch " in text
    assert 'name="Announce"' in text
    assert played(text, COMMAND).verdict == "violates"
    assert played(text.replace("option bug", "#"), COMMAND).verdict == "played"


def test_a_truncation_that_no_rule_can_read_is_inconclusive():
    result = campaign(style="no-noop", divergence_kind="Cut")
    (shortfall,) = result.shortfalls
    assert result.verdict == "inconclusive"
    assert "removal of entries on Cut" in shortfall.lack


def test_a_schedule_in_the_papers_terms_is_played():
    text = """timeout 1
        deliver RequestVote 1 -> 2 name="Vote"
        deliver RequestVoteReply 2 -> 1
        deliver AppendEntries 1 -> 2 name="Announce"
        deliver AppendEntries 1 -> 2 entries>0
        expect commit 1 = 0
        deliver AppendEntriesReply 2 -> 1 success=true match_index=1
        expect commit 1 = 1"""
    assert played(text, COMMAND).verdict == "played"
    assert played(text.replace("Announce", "Other"), COMMAND).verdict == "inconclusive"
    assert played(f"manual raft.FetchReply\n{text}", COMMAND).verdict == "inconclusive"


def test_texts_tell_a_fetch_from_an_ack_and_show_its_own_name():
    fetch = message("raft.Fetch", name="Poll", **POSITION)
    assert describe_message(fetch) == "Fetch(term=2, last_log_index=3, last_log_term=1) [Poll]"
    assert send_clause(fetch).text == "sends S2 a fetch after entry 3 (term 2) [Poll]"
    assert kind_of(fetch) == "Fetch [Poll]"


@pytest.mark.parametrize("wrong", [{"match_index": 3}, {"name": 7}, {"name": ""}])
def test_other_fields_are_refused(wrong):
    with pytest.raises(AdapterProtocolError, match=next(iter(wrong))):
        understood(message("raft.Fetch", **POSITION, **wrong))


@pytest.mark.parametrize(("fields", "term"), [({"term": 2}, 2), ({"term": "2"}, None), ({}, None)])
def test_the_term_of_a_harmless_kind_is_read(fields, term):
    state = ObservedState(harmless_kinds=frozenset({"Error"}))
    assert observed_event(Arrival(message("Error", **fields)), state).carried_term == term
