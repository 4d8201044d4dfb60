"""An exception is a finding only if the Raft has not handled it, and is not about to."""

import pytest

from tests.aio.driver import AdapterError, driving_source

SOURCE = """
from contextlib import suppress

async def fail(kind):
    raise kind("planted")

class Mine(Calls):
    async def start(self):
        self.go = asyncio.Event()
        await asyncio.gather(super().start(), self.background(), return_exceptions=True)

    async def background(self):
        await self.go.wait()
        await fail(RuntimeError)

    async def propose(self, command):
        await getattr(self, command, super().propose)(command)

    async def gathered(self, _):
        await asyncio.gather(fail(KeyError), asyncio.sleep(0.01), return_exceptions=True)

    async def waited(self, command):
        tasks = map(asyncio.create_task, [fail(KeyError), asyncio.sleep(0.01)])
        done, _ = await asyncio.wait([*tasks])
        if command == "waited":
            [each.exception() for each in done]

    never_read = waited

    async def in_turn(self, _):
        tasks = [*map(asyncio.create_task, [asyncio.sleep(0.01), fail(KeyError)])]
        for task in tasks:
            with suppress(KeyError):
                await task

    async def later(self, _):
        task = asyncio.create_task(fail(RuntimeError))
        await asyncio.sleep(0.01)
        with suppress(RuntimeError):
            await task

    async def asserts(self, _):
        assert self.node.role == "nobody", "planted"

    async def held(self, _):
        task = asyncio.create_task(fail(KeyError))
        await asyncio.Future()

    async def main_loop(self, _):
        self.go.set()

    async def job(self, _):
        asyncio.get_running_loop().run_in_executor(None, int, "planted")

    async def group(self, command):
        if command:
            return self.node.spawn(self.group(None))
        async with asyncio.TaskGroup() as group:
            group.create_task(fail(KeyError))

    async def twice(self, _):
        await fail(asyncio.InvalidStateError)

    async def timeout(self, _):
        self.node.spawn(self.retry())

    async def retry(self):
        while True:
            await fail(TimeoutError)

    async def in_timer(self, _):
        self.node.spawn(self.timer(is_wrapped=False))

    async def wrapped(self, _):
        self.node.spawn(self.timer(is_wrapped=True))

    async def timer(self, is_wrapped):
        try:
            await fail(TimeoutError)
        except TimeoutError:
            if is_wrapped:
                raise ValueError("the peer is down")
            await fail(ValueError)
"""


@pytest.fixture(scope="module")
def adapter(tmp_path_factory):
    with driving_source(tmp_path_factory.mktemp("exceptions"), SOURCE) as driver:
        yield driver


def take(driver, command):
    driver.init()
    driver.event("propose", 1, command=command)
    driver.finish(1)
    return driver.event("election_timeout", 1)


@pytest.mark.parametrize(
    "command", ["gathered", "waited", "in_turn", "later", "asserts", "wrapped"]
)
def test_a_handled_exception_is_no_crash(adapter, command):
    assert take(adapter, command)["state"]["role"] == "candidate"


@pytest.mark.parametrize(
    "command", ["never_read", "held", "main_loop", "job", "twice", "group", "in_timer"]
)
def test_an_unhandled_exception_is_a_crash(adapter, command):
    with pytest.raises(AdapterError, match=r"13: .*planted"):
        take(adapter, command)


def test_an_assertion_at_a_leader_is_no_refusal(adapter):
    adapter.init()
    adapter.commit()
    with pytest.raises(AdapterError, match="13: AssertionError"):
        adapter.event("propose", 1, command="asserts")


def test_a_task_that_a_failed_call_ends_is_named(adapter):
    adapter.init()
    (note,) = adapter.event("propose", 1, command="timeout")["notes"]
    assert note.endswith(" in retry: an uncaught TimeoutError ends this task")


@pytest.mark.expensive
def test_a_failed_call_that_ends_the_program_is_a_crash(tmp_path):
    source = """
    Raft.ask = lambda self, *request: self.call(*request)
    sys.argv += ["Mine", "style=serial"]
    Mine = Calls
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        with pytest.raises(AdapterError, match=r"(?s)13: CallFailed.* in solicit"):
            driver.event("request_timeout", 1)
