"""A Raft may sleep before a write or a reply. Races across the sleep show, and crashes wait."""

import pytest

from tests.aio.driver import driving_source

pytestmark = pytest.mark.expensive

SLOW = """
class Slow(storages.Memory):
    is_slow = True

    async def save(self, state):
        await {}
        self.write(state)

storages.Memory, Mine = Slow, Calls

async def flusher():
    done = asyncio.Event()
    asyncio.get_running_loop().call_later(0.005, done.set)
    await done.wait()

async def polling():
    async def poll():
        while True:
            await asyncio.sleep(0.02)
    asyncio.create_task(poll())
    await flusher()
"""


@pytest.mark.parametrize("wait", ["asyncio.sleep(0.002)", "flusher()", "polling()"])
def test_no_crash_comes_between_a_change_and_its_delayed_write(tmp_path, wait):
    with driving_source(tmp_path, SLOW.format(wait)) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.finish(1)
        assert driver.deliver(1, 2)["state"].get("busy", False) == ("sleep" in wait)
        driver.finish(2)
        assert driver.event("restart", 2)["state"]["voted_for"] == 1
        driver.deliver(2, 1)
        driver.event("propose", 1, command="v1")
        driver.finish(1)
        assert driver.event("restart", 1)["state"]["log"]


def test_a_reply_before_its_delayed_write_is_not_excused(tmp_path):
    source = SLOW.format("flusher()") + "sys.argv += ['Mine', 'bug=unawaited-write']"
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        assert driver.deliver(1, 2)["messages"]
        assert driver.event("restart", 2)["state"]["voted_for"] is None


def test_a_leader_may_collect_commands_before_it_stores_them(tmp_path):
    source = """
    class Mine(Calls):
        async def propose(self, command):
            self.node.log.append({"term": self.node.term, "command": command})
            await asyncio.sleep(0.001)
            await self.node.save()
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.finish(1)
        assert driver.event("restart", 1)["state"]["log"]
        driver.event("election_timeout", 1)
        driver.settle()
        driver.event("propose", 1, command="v2")
        assert len(driver.event("restart", 1)["state"]["log"]) == 2


def test_another_request_may_arrive_while_a_handler_sleeps(tmp_path):
    source = """
    asyncio.to_thread = lambda *_: asyncio.sleep(0.001)
    sys.argv += ["Mine", "bug=await-in-vote"]
    Mine = Calls
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        for candidate in 1, 2:
            driver.event("election_timeout", candidate)
            driver.deliver(candidate, 3)
        steps = driver.finish(3)
    assert [each["state"]["voted_for"] for each in steps if each["messages"]] == [1, 2]
    assert "in request_vote: the vote changed" in steps[-1]["notes"][0]
