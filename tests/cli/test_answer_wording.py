"""Sentences of answers that must say no more, and no less, than the run shows."""

from collections import Counter
from types import SimpleNamespace

from model_check.conform.answer.excused import base_caveats
from model_check.conform.outcome import BaseResult
from model_check.encoding.messages import AdapterMessage
from model_check.explain.clauses import StepClause, step_clauses
from model_check.findings.signature import Signature
from model_check.kernel.actions import Deliver, Occur
from model_check.plan.answer.notes import notes_on_uncombined
from model_check.stepped.describe import describe_outputs
from model_check.stepped.protocol.observed import AdapterSend
from raft_ref import AppendEntries, Entry, HeartbeatTimeout, NotLeader, Restart
from spec.monitor.profiles import profile_named
from tests.support.observed_steps import server

EMPTY = server()
FILLED = server(log=(Entry(1, "a"),))


def told(action, before, after, messages=()):
    outcome = SimpleNamespace(state=after, failure=None, outputs=(), messages=messages)
    moment = SimpleNamespace(action=action, node=1, before=before, outcome=outcome)
    return [clause.text for clause in step_clauses(moment, StepClause(""), is_decisive=True)]


def request(*entries):
    return AppendEntries(
        source=2,
        destination=1,
        term=1,
        prev_log_index=0,
        prev_log_term=0,
        entries=entries,
        leader_commit=0,
    )


def test_a_restart_stores_nothing():
    assert told(Occur(1, Restart()), EMPTY, FILLED)[1:] == [
        "still has entry 1 of term 1 on its disk"
    ]


def test_a_heartbeat_carries_no_entry():
    assert told(Deliver(request()), EMPTY, EMPTY) == ["gets a heartbeat (term 1) from S2"]
    assert told(Deliver(request()), EMPTY, FILLED)[0] == "gets an AppendEntries (term 1) from S2"
    timeout = Occur(1, HeartbeatTimeout())
    assert told(timeout, FILLED, FILLED, [request()]) == ["is due to send heartbeats"]
    assert "heartbeat" not in told(timeout, FILLED, FILLED, [request(Entry(1, "a"))])[0]


def test_a_forwarded_command_is_not_refused():
    sent = AdapterSend(AdapterMessage(1, 2, "Forward", "{}", ""))
    for outputs, words in ((sent, NotLeader(2)), "takes S2 for"), ((NotLeader(2),), "not the"):
        assert words in [*describe_outputs(SimpleNamespace(state=EMPTY, outputs=outputs))][-1]


def test_the_kinds_of_old_violations_add_up():
    crashes = Counter((Signature("Totality", key=key), "same run") for key in "abc")
    (row,) = base_caveats(BaseResult("HEAD", crashes))
    assert row[1] == "3 kinds of violation that HEAD has too: a crash (3 kinds)"


def test_no_note_advises_to_include_nothing():
    subject = SimpleNamespace(
        profile=profile_named("pre-votes-spread-the-term"),
        uncombined=[("REMOVED-LEADER", profile_named("removed-leader-stays"))],
    )
    (note,) = notes_on_uncombined(subject)
    assert "includes" not in str(note)
    assert "side condition" in str(note)
