"""A Raft with threads commits a command on every transport, and its messages are understood."""

import pytest

from tests.aio.driver import ROOT, driving

THREADED = ROOT / "tests/peers/threaded_raft/adapter.py"
TRANSPORTS = "Stubs Lines OneAtATime BusyLoop XmlRpc Http Flask LoopInThread Uvicorn Grpc Script"
pytestmark = pytest.mark.expensive


@pytest.mark.parametrize("transport", TRANSPORTS.split())
def test_a_command_is_committed_and_survives_a_restart(tmp_path, transport):
    if transport == "Grpc":
        pytest.importorskip("grpc")
    with driving(tmp_path, THREADED, transport) as driver:
        driver.init()
        kinds = {message["kind"] for message in driver.commit()}
        assert kinds == {"RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply"}
        assert [state["commit_index"] for state in driver.states.values()] == [1, 1, 1]
        assert driver.event("restart", 2)["state"]["log"] == [{"term": 1, "command": "v1"}]
        driver.event("heartbeat_timeout", 1)
        driver.settle()
        assert driver.states[2]["commit_index"] == 1
