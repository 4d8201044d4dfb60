"""The kit's large commands, clock jumps and dead connections, one event at a time."""

import pytest

from tests.aio.driver import AdapterError, driving, driving_source
from tests.aio.test_clients import STORE, driving_store
from tests.support.peers import PEERS

pytestmark = pytest.mark.expensive


def offers(driver, node):
    return {each["name"] for each in driver.states[node].get("offered", ())}


def test_a_misspelt_switch_is_refused(tmp_path):
    source = """
    class Mine(Calls):
        without = {"clock_jump"}
    """
    refused = pytest.raises(AdapterError, match=r"Mine\.without must list some of clock_jumps")
    with driving_source(tmp_path, source) as driver, refused:
        driver.init()


@pytest.mark.parametrize(("chunk", "largest"), [(0, 3), (1000, 1), (12, None)])
def test_large_commands_fit_into_a_few_chunks_of_a_snapshot(tmp_path, chunk, largest):
    with driving(tmp_path, STORE / "check.py", f"chunk={chunk}") as driver:
        init = driver.init()
    sizes = {each["name"]: each.get("max") for each in init["events"]}
    assert sizes.get("raft.large_command") == largest
    assert any("too many chunks" in each for each in init["left_out"]) == bool(chunk)


def test_a_step_of_the_wall_clock_outlasts_a_restart_and_spares_the_monotonic_clock(tmp_path):
    source = """
    import datetime, time
    class Mine(Calls):
        async def propose(self, command):
            lead = datetime.datetime.now().timestamp() - time.monotonic() - 1_700_000_000
            await super().propose(f"lead{round(100 + lead)}")
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        assert "raft.clock_jump" not in offers(driver, 1)
        driver.commit()
        assert "raft.clock_jump" in offers(driver, 1)
        driver.custom(1, "raft.clock_jump", 0)
        driver.event("restart", 1)
        driver.commit()
        assert [each["command"] for each in driver.states[1]["log"]] == ["lead100", "lead70"]
        assert "raft.long_wait" in offers(driver, 1)
        driver.custom(1, "raft.long_wait")
        assert "raft.long_wait" not in offers(driver, 1)


@pytest.mark.parametrize(("name", "redials"), [("Connections", True), ("KeepsConnection", False)])
def test_only_the_raft_itself_replaces_a_dead_connection(tmp_path, name, redials):
    with driving(tmp_path, STORE / "production.py", name) as driver:
        driver.init()
        driver.commit()
        driver.custom(1, "raft.dead_connections")
        for event in "heartbeat_timeout", "request_timeout":
            driver.event(event, 1)
        assert not driver.in_flight
        driver.custom(1, "raft.long_wait")
        driver.event("heartbeat_timeout", 1)
        assert bool(driver.in_flight) == redials


@pytest.mark.parametrize("stays_silent", [False, True], ids=["one lost request", "a silent peer"])
def test_the_waits_for_calls_without_a_timeout_end_although_others_are_answered(
    tmp_path, stays_silent
):
    """Each wait brings an election, so endless waits would stall a working cluster."""
    with driving(tmp_path, PEERS / "threaded_raft/adapter.py", "XmlRpc") as driver:
        driver.init()
        driver.custom(1, "raft.dead_connections")
        driver.event("election_timeout", 1)
        driver.take(1, to=3)  # the request is lost, and its call hangs for ever
        driver.settle()
        waits = 0
        while "raft.long_wait" in offers(driver, 1) and waits < 20:
            driver.custom(1, "raft.long_wait")
            if stays_silent:
                driver.take(1, to=3)
            driver.settle()
            driver.event("election_timeout", 2)
            driver.settle()
            waits += 1
    assert 0 < waits < 20


def test_a_request_may_leave_after_its_entries_are_compacted(tmp_path):
    with driving(tmp_path, STORE / "production.py", "Connections") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        for source, to in (1, 2), (2, 1), (1, 2), (2, 1):
            driver.deliver(source, to)
        driver.event("propose", 1, command="v1")
        driver.deliver(1, to=2)
        assert driver.deliver(2, to=1)["state"]["snapshot_index"] == 2
        driver.deliver(1, to=3)
        (queued,) = driver.deliver(3, to=1)["messages"]
    assert (queued["fields"]["prev_log_index"], queued["late"]) == (0, True)


def test_a_duplicate_of_the_network_is_no_retry(tmp_path):
    source = """
    class Mine(KeyValue):
        async def change(self, command):
            if self.node.role == "leader":
                return await super().change(command)
            self.send(self.node.leader, "forwarded_write", command)
    """
    with driving_store(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        promised = []
        for command, copies in ("v3", 1), ("v4", 2):
            driver.event("propose", 2, command=command)
            forwarded = driver.take(2, to=1)
            for _ in range(copies):
                driver.hand_over(forwarded)
            driver.settle()
            driver.event("heartbeat_timeout", 1)
            promised.append(driver.deliver(1, to=3)["key_value"].get("exactly_once"))
            driver.settle()
    assert promised == [["contents"], None]
