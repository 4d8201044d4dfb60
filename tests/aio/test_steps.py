"""The kit reports work across an await as steps that the rules can judge."""

import pytest

from tests.aio.driver import PEER, driving, driving_source

pytestmark = pytest.mark.expensive


def started(directory, arguments):
    return driving(directory, PEER / "adapter.py", *arguments.split())


def test_a_race_after_one_calls_timeout_names_its_await(tmp_path):
    with started(tmp_path, "Calls style=gather bug=no-recheck") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.deliver(1, 2)
        driver.deliver(2, 1)
        driver.event("election_timeout", 2)
        assert driver.deliver(2, 1)["state"]["offered"] == [{"name": "CallTimeout", "argument": 3}]
        reply = driver.custom(1, "CallTimeout", 3)
    assert reply["state"]["role"] == "leader"
    (note,) = reply["notes"]
    assert "in campaign: the term changed from 1 to 2" in note
    assert "await asyncio.gather(" in note


def test_handlers_behind_a_lock_get_a_step_each(tmp_path):
    with started(tmp_path, "Calls storage=Threaded") as driver:
        driver.init()
        for node in 1, 2, 2:
            driver.event("election_timeout", node)
            driver.finish(node)
        driver.take(2, 3)
        assert driver.deliver(1, 3)["state"]["busy"]
        assert driver.deliver(2, 3)["state"]["current_term"] == 1
        steps = driver.finish(3)
    assert all("continues" in each for each in steps if each["state"]["current_term"] == 2)
    votes = [each for each in steps if each["state"]["voted_for"]]
    assert [each["continues"]["message"]["from"] for each in votes] == [1, 1, 2, 2]
    assert sum(len(each["messages"]) for each in votes) == 2
    assert "busy" not in steps[-1]["state"]


def test_a_server_may_crash_once_it_has_promised_an_unfinished_write(tmp_path):
    with started(tmp_path, "Calls storage=Threaded bug=unawaited-write") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        assert "busy" not in driver.deliver(1, 2)["state"]
        assert driver.event("restart", 2)["state"]["voted_for"] is None


def test_a_request_of_an_earlier_candidacy_is_late(tmp_path):
    with started(tmp_path, "Calls style=serial") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.deliver(1, 2)
        driver.take(2, 1)
        driver.event("election_timeout", 2)
        driver.deliver(2, 1)
        (request,) = driver.custom(1, "CallTimeout", 2)["messages"]
    assert (request["to"], request["fields"]["term"], request["late"]) == (3, 1, True)


@pytest.mark.parametrize(
    ("setting", "effect", "timeouts"),
    [
        ("timer=count", "reset", 2),
        ("bug=no-timer-reset", "kept", 2),
        ("bug=fixed-timeout", "reset", 1),
    ],
)
def test_the_election_timer_is_measured(tmp_path, setting, effect, timeouts):
    with started(tmp_path, f"Calls {setting}") as driver:
        assert len(set(driver.init()["election_timeouts"][0])) == timeouts
        driver.event("election_timeout", 1)
        driver.deliver(1, 2)
        driver.deliver(2, 1)
        assert driver.deliver(1, 2).get("election_timer", "kept") == effect


def test_an_election_at_the_start_is_a_step_of_its_own(tmp_path):
    source = """
    class Mine(Calls):
        async def listen(self, host, port):
            await self.node.campaign()
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        for term in 0, 1:
            assert (driver.states[1]["current_term"], driver.states[1]["role"]) == (
                term,
                "follower",
            )
            (step,) = driver.finish(1)
            assert (step["continues"], len(step["messages"])) == ({"type": "election_timeout"}, 2)
            driver.event("restart", 1)


def test_a_second_election_shows_while_its_write_is_pending(tmp_path):
    with started(tmp_path, "Calls storage=Threaded") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.finish(1)
        state = driver.event("election_timeout", 1)["state"]
    assert (state["current_term"], state["busy"]) == (2, True)


def test_a_sole_candidate_that_never_wins_holds_one_election_per_timeout(tmp_path):
    source = """
    class Mine(AsyncioServer):
        term = 0
        async def start(self):
            while True:
                await asyncio.sleep(0.2)
                self.term += 1
        async def propose(self, command):
            pass
        def state(self):
            vote, role = (self.id, "candidate") if self.term else (None, "follower")
            return State(self.term, vote, role, [], 0)
    """
    with driving_source(tmp_path, source) as driver:
        driver.request("init", protocol_version=1, nodes=[1], options={})
        for term in 2, 3, 4:  # the first timeout also waits for the result of its election
            driver.event("election_timeout", 1)
            driver.finish(1)
            assert driver.states[1]["current_term"] == term
