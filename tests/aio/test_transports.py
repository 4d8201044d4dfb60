"""Each transport, timer and storage carries an election and a command."""

import pytest

from tests.aio.driver import PEER, AdapterError, driving, driving_source

pytestmark = pytest.mark.expensive

ENTRY = {"term": 1, "command": "v1"}


@pytest.mark.parametrize(
    "arguments",
    [
        "Calls style=serial timer=call_later",
        "Lines storage=File timer=fine",
        "Frames storage=Sqlite timer=event style=gather",
        "Compressed storage=Shelf timer=count",
        "Datagrams timer=datetime",
        "Aiohttp",
        "Httpx",
    ],
)
def test_a_command_is_committed_repeatably_and_survives(tmp_path, arguments):
    with driving(tmp_path, PEER / "adapter.py", *arguments.split()) as driver:
        driver.init()
        first = driver.commit()
        driver.init()
        assert driver.commit() == first
        assert [each["commit_index"] for each in driver.states.values()] == [1, 1, 1]
        assert first[-1]["fields"] == {"term": 1, "success": True, "match_index": 1}
        state = driver.event("restart", 2)["state"]
        assert (state["voted_for"], state["log"], state["commit_index"]) == (1, [ENTRY], 0)

        driver.event("heartbeat_timeout", 1)
        driver.in_flight.clear()
        for event in ["request_timeout", "heartbeat_timeout"] * 2:
            driver.event(event, 1)
            driver.settle()
        assert driver.states[2]["commit_index"] == 1
    assert [*tmp_path.iterdir()] == []


def test_numbers_from_zero_and_a_polled_inbox(tmp_path):
    with driving(tmp_path, PEER / "actor.py") as driver:
        assert driver.init()["features"] == ["noop"]
        messages = driver.commit()
        state = driver.states[3]
        assert (state["voted_for"], state["commit_index"]) == (1, 2)
        assert state["log"] == [{"term": 1, "command": None}, ENTRY]
        assert messages[0]["fields"] == {"term": 1, "last_log_index": 0, "last_log_term": 0}
        assert messages[-1]["fields"]["match_index"] == 2
        assert driver.hand_over(messages[0])["messages"] == []  # a connection repeats nothing


def test_unreadable_messages_are_errors_that_name_the_remedy(tmp_path):
    source = """
    class Mine(Compressed):
        @property
        def field_names(self):
            return {"epoch": "term"} if "named" in self.options else {}
        def decode(self, data):
            assert "broken" not in self.options
            return json.loads(zlib.decompress(data[4:]).replace(b'"term"', b'"epoch"'))
    """
    with driving_source(tmp_path, source) as driver:
        with pytest.raises(AdapterError, match=r"no RequestVote.*decode.*AssertionError"):
            driver.init(broken="")
        with pytest.raises(AdapterError, match=r"has no term.*field_names"):
            driver.init()
        driver.init(named="")
        driver.commit()
        assert driver.states[2]["log"] == [ENTRY]


def test_prev_and_last_are_indexes_beside_their_terms(tmp_path):
    source = """
    class Mine(Compressed):
        def decode(self, data):
            text = zlib.decompress(data[4:])
            assert b"LogIndex" in text or b"entries" not in text
            return json.loads(text.replace(b"LogIndex", b""))
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        appends = [each["fields"] for each in driver.commit() if "entries" in each["fields"]]
    assert {each["prev_log_index"] for each in appends} == {0, 1}


def test_global_variables_and_a_sentinel(tmp_path):
    (tmp_path / "single.py").write_text("node = None\n")
    source = """
    import os
    class Mine(Calls):
        def activate(self):
            os.environ["NODE"] = str(self.id)
        async def start(self):
            self.module = self.import_fresh("single")
            assert self.module.node is None
            storage = storages.Nothing({})
            self.node = self.module.node = Raft(self.id, self.peers, self.request, storage)
            await self.node.run()
        def state(self):
            import single
            assert single.node.me == self.id == int(os.environ["NODE"])
            return super().state()._replace(log=[(0, None), *self.node.log])
    """
    with driving_source(tmp_path, source) as driver:
        assert driver.init()["unsupported"] == ["restart"]
        driver.commit()
        assert driver.states[3]["log"] == [ENTRY]


def test_a_stub_takes_a_number_and_fails_as_grpc_would(tmp_path):
    source = """
    from unittest.mock import Mock

    class RpcError(Exception):
        pass

    class Mine(Calls):
        def node_id(self, server):
            return "abc"[server - 1]

        def state(self):
            return super().state()._replace(voted_for=None)

        async def propose(self, command):
            sys.modules["grpc"] = sys.modules["grpc.aio"] = Mock(AioRpcError=RpcError)
            try:
                await self.stub(2).term_at(0)
            except RpcError:
                self.node.term = 9
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("propose", 1, command="v1")
        assert driver.custom(1, "CallTimeout", 2)["state"]["current_term"] == 9
