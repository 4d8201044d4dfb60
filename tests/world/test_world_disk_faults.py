"""The judges of the world's runs after errors and damage, and with a durable state machine."""

import pytest

from tests.support.wire_scripts import led, outcome
from tests.support.world_runs import WorldNotes, healthy
from tests.wire.test_wire_servers import etcd


def keys(run, directory, **world):
    return [finding.signature.key for finding in run.judged(directory, **world).found]


@pytest.mark.parametrize(
    ("applied", "found"),
    [
        ("2:resume 3:v0003", []),
        ("1:resume 2:v0002", []),
        ("0:resume 1:v0001", []),
        ("2:resume 0: 3:v0003", []),
        ("2:resume 1:restore 2:v0002", []),
        ("2:resume 2:v0002", ["repeated"]),
        ("2:resume 1:v0001", ["repeated"]),
        ("1:resume 3:v0003", ["skipped"]),
        ("0:resume 2:v0002", ["skipped"]),
        ("2:v0002", []),
    ],
)
def test_a_durable_state_machine_goes_on_after_the_index_that_it_holds(tmp_path, applied, found):
    run = healthy().apply(1, "2:v0002 3:v0003").restart(2).state(2, log="1:v0001")
    assert keys(run.apply(2, applied), tmp_path) == found


@pytest.mark.parametrize(
    ("has_error", "log", "is_found"),
    [(False, "1 1", True), (True, "1 1", False), (True, "1", True)],
)
def test_after_an_error_a_leader_may_take_back_what_is_not_committed(
    tmp_path, has_error, log, is_found
):
    run = WorldNotes().state(1, term=1, role="leader", commit=2, log="1 1 1")
    if has_error:
        run.note("disk_error", server=1, life=1)
    assert keys(run.state(1, log=log), tmp_path) == ["changed-entry"] * is_found


@pytest.mark.parametrize(
    ("faults", "log", "is_found"),
    [
        (["reordered_writes"], "1 2 1", True),
        (["write_errors"], "1 2 2", False),
        ([], "1 2 1", False),
    ],
)
def test_a_loaded_log_has_no_old_tail(tmp_path, faults, log, is_found):
    run = WorldNotes().state(1, log="1 1 1").restart(1).state(1, log=log)
    assert keys(run, tmp_path, disk_faults=faults) == ["falling-term"] * is_found


@pytest.mark.parametrize(
    ("before", "loaded", "is_found"),
    [("2", "2 1", True), ("2", "2 2", False), ("2", "2", False), ("2 1", "2 1", False)],
)
def test_a_dropped_entry_does_not_return_behind_a_snapshot(tmp_path, before, loaded, is_found):
    run = WorldNotes().state(2, term=2, commit=2, log="1 2").state(1, log=before, first=3)
    run.restart(1).state(1, log=loaded, first=3)
    assert keys(run, tmp_path) == ["falling-term"] * is_found


@pytest.mark.parametrize(("has_error", "result"), [(False, "RESTART-LOG"), (True, "conforms")])
def test_after_an_error_a_server_may_reject_what_it_holds(has_error, result):
    script = etcd()
    script.restart(1)
    if has_error:
        script.add("disk_error", life=script.life[1])
    script.tell(0, 1, "MsgApp", 2, 4, 2)
    script.tell(1, 0, "MsgAppResp", 2, 4, Reject=True)
    assert outcome(script) == result


def restarted(*, is_damaged):
    """Server 1 has acknowledged two entries of term 1, has stood in term 3, and restarts."""
    script = led()
    script.vote(1, 2, 3, (2, 1), granted=False)
    script.restart(1)
    script.add("disk_error", life=script.life[1], damaged=is_damaged)
    return script


@pytest.mark.parametrize(("is_damaged", "result"), [(False, "RESTART-TERM"), (True, "conforms")])
def test_a_leader_of_an_earlier_term_may_repair_a_damaged_server(is_damaged, result):
    script = restarted(is_damaged=is_damaged)
    script.append(0, 1, 1, (0, 0), [1, 1])
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("term", "last", "result"),
    [(2, (2, 1), "RESTART-TERM"), (4, (1, 1), "RESTART-LOG"), (4, (2, 1), "conforms")],
)
def test_a_damaged_server_must_not_stand_as_if_it_had_lost_nothing(term, last, result):
    script = restarted(is_damaged=True)
    script.stand(1, 2, term, last)
    assert outcome(script) == result
