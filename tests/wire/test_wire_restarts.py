"""``raft-ref wire`` on snapshots that a server loses, and on terms that a leader resumes."""

import pytest

from tests.support.wire_scripts import Script, led, outcome

SUCCESS, STORES_FIRST = {"Success": True}, {"async_snapshots": False}


def with_snapshot(up=None, reply=None, **request):
    """Server 2 has nothing but a snapshot up to entry 2."""
    script = led()
    script.restart(2, **up or {})
    script.snapshot(0, 2, 1, (2, 1), reply, **request)
    return script


@pytest.mark.parametrize(
    ("up", "reply", "fields", "result"),
    [
        ({}, {}, {}, "inconclusive"),
        ({}, SUCCESS, {}, "SNAPSHOT-KEEPS"),
        ({}, {"MatchIndex": 2}, {}, "SNAPSHOT-KEEPS"),
        ({}, SUCCESS | {"Busy": True}, {}, "inconclusive"),
        ({"async_snapshots": True}, SUCCESS, {}, "conforms"),
        ({"async_disk": True}, SUCCESS, {}, "conforms"),
        (STORES_FIRST, {}, {}, "SNAPSHOT-KEEPS"),
        (STORES_FIRST, {"Term": 0}, {}, "inconclusive"),
        (STORES_FIRST, {"Term": 2}, {}, "conforms"),
        (STORES_FIRST, {"Success": False}, {}, "conforms"),
        (STORES_FIRST, {"MatchIndex": 1}, {}, "conforms"),
        (STORES_FIRST, {"NextIndex": 2}, {}, "conforms"),
        (STORES_FIRST, {}, {"Offset": 9, "Done": True}, "SNAPSHOT-KEEPS"),
        (STORES_FIRST, {}, {"Offset": 0, "Done": False}, "conforms"),
        (STORES_FIRST, {}, {"Offset": 0}, "inconclusive"),
        (STORES_FIRST, {}, {"More": True}, "inconclusive"),
    ],
)
def test_a_snapshot_is_lost_only_if_its_reply_proves_the_installation(up, reply, fields, result):
    script = with_snapshot(up, reply, **fields)
    script.restart(2)
    script.stand(2, 1, 3)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("then", "result"),
    [
        (lambda s: s.stand(2, 1, 2, (2, 1)), "conforms"),
        (lambda s: s.stand(2, 1, 2), "SNAPSHOT-KEEPS"),
        (lambda s: s.stand(2, 1, 1), "conforms"),  # built before the snapshot arrived
        (lambda s: s.pre_vote(2, 1, 2), "conforms"),
        (lambda s: s.pre_vote(2, 1, 3), "SNAPSHOT-KEEPS"),
        (lambda s: (s.restart(2), s.pre_vote(2, 1, 2)), "SNAPSHOT-KEEPS"),
        (lambda s: (s.restart(3, voter=False), s.vote(3, 2, 2)), "VOTE-UP-TO-DATE"),
        (lambda s: (s.snapshot(0, 2, 1, (1, 1)), s.stand(2, 1, 2, (1, 1))), "SNAPSHOT-KEEPS"),
        (lambda s: (s.add("gap"), s.stand(2, 1, 2)), "inconclusive"),
    ],
)
def test_only_a_later_message_shows_a_lost_snapshot(then, result):
    then(script := with_snapshot(STORES_FIRST))
    assert outcome(script) == result


@pytest.mark.parametrize(("reply", "fields"), [(SUCCESS, {}), ({}, {"Done": True})])
def test_a_flag_that_other_snapshots_have_is_false_if_omitted(reply, fields):
    script = with_snapshot(STORES_FIRST)
    script.stand(2, 1, 2)
    script.snapshot(0, 1, 1, (2, 1), reply, **fields)
    assert outcome(script) == "conforms"


def test_a_snapshot_that_is_installed_late_must_then_be_kept():
    script = with_snapshot({"async_snapshots": True})
    script.stand(2, 1, 2)
    script.stand(2, 1, 3, (2, 1))
    assert outcome(script) == "conforms"
    assert "lacked the snapshot" in script.verdict().notes[0]
    script.restart(2)
    script.stand(2, 1, 4)
    assert outcome(script) == "SNAPSHOT-KEEPS"


def test_an_asynchronous_disk_loses_a_snapshot_only_in_a_crash():
    script = with_snapshot({"async_disk": True}, SUCCESS)
    script.restart(2, async_disk=True)
    script.snapshot(0, 2, 1, (2, 1), SUCCESS)
    script.stand(2, 1, 2)
    assert outcome(script) == "SNAPSHOT-KEEPS"


def test_a_snapshot_is_binding_after_a_late_start():
    script = Script()
    script.snapshot(0, 2, 7, (100, 7), SUCCESS)
    script.stand(2, 1, 8, (90, 7))
    assert outcome(script) == "SNAPSHOT-KEEPS"


@pytest.mark.parametrize(
    ("keeps_role", "result"),
    [(None, "inconclusive"), (False, "ELECT-CANDIDATE"), (True, "conforms")],
)
@pytest.mark.parametrize(
    "leads",
    [
        lambda s: s.offer(0, 1, 1, (2, 1), [1]),
        lambda s: s.send(0, 1, "Heartbeat", Term=1),
        lambda s: s.snapshot(0, 2, 1, (2, 1)),
    ],
)
def test_a_leader_resumes_its_term_only_if_it_keeps_its_role(leads, keeps_role, result):
    script = led()
    script.restart(0, keeps_role=keeps_role)
    leads(script)
    assert outcome(script) == result


@pytest.mark.parametrize(("keeps_role", "result"), [(None, "conforms"), (False, "ELECT-CANDIDATE")])
def test_a_candidate_that_leads_after_a_restart_has_no_entries_at_risk(keeps_role, result):
    script = Script()
    script.vote(0, 1, 1)
    script.restart(0, keeps_role=keeps_role)
    script.offer(0, 1, 1, (0, 0), [1])
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("resumes", "last", "result"),
    [(True, 1, "RESTART-LOG"), (True, 2, "conforms"), (False, 1, "conforms")],
)
def test_a_leader_that_resumes_must_hold_all_that_it_has_sent(resumes, last, result):
    script = led()
    script.offer(0, 2, 1, (0, 0), [1])
    script.restart(0, keeps_role=True)
    if resumes:
        script.offer(0, 1, 1, (1, 1))
    script.stand(0, 1, 2, (last, 1))
    assert outcome(script) == result


def test_neither_a_late_request_nor_a_new_election_resumes_a_term():
    script = led()
    old_life, delayed = script.life[0], script.offer(0, 2, 1)
    script.restart(0, keeps_role=False)
    script.deliver(delayed)
    script.offer(0, 1, 1, (2, 1))
    script.records[-1]["life"] = old_life
    script.vote(0, 1, 2, (2, 1))
    script.offer(0, 1, 2, (2, 1))
    assert (outcome(script), script.verdict().notes) == ("conforms", [])


@pytest.mark.parametrize("is_seen_leading", [False, True])
def test_a_term_from_before_a_late_start_may_have_entries_at_risk(is_seen_leading):
    script = Script()
    if is_seen_leading:
        script.tell(0, 1, "MsgHeartbeat", 7)
    script.restart(0)
    script.tell(0, 1, "MsgHeartbeat", 7)
    assert "keeps_role" in script.verdict().withheld[0]
