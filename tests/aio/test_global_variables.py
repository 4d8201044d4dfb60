"""Each start of a server has its own global variables, as a process would."""

import pytest

from tests.aio.driver import driving_source

pytestmark = pytest.mark.expensive

SOURCE = """
import itertools

class Settings:
    me = None

CALLS, SENT, LOCK, settings, node = itertools.count(7), {"to": []}, asyncio.Lock(), Settings(), None
ALIAS = SENT

class Mine(Lines):
    starts = 0

    async def listen(self, host, port):
        global node
        Mine.starts += 1
        settings.me, node = self.id, node or self.node
        await super().listen(host, port)

    async def request(self, peer, method, request, sent=SENT):
        sent["to"].append(peer)
        seen = f"call={next(CALLS)} sent_to={ALIAS['to']} starts={Mine.starts}"
        seen += f" settings.me={settings.me} node.me={node.me}"
        async with LOCK:
            return await super().request(peer, method, request | {"seen": seen})
"""


def test_a_module_that_start_imports_keeps_its_effects(tmp_path):
    (tmp_path / "late.py").write_text("import __main__\n__main__.KNOWN.append(1)\nticks = 0\n")
    source = """
    KNOWN = []
    class Mine(Lines):
        async def start(self):
            import late
            assert KNOWN == [1]
            await super().start()

        async def write(self, writer, message):
            import late
            late.ticks += 1
            writer.write(b" " * late.ticks)
            await super().write(writer, message)
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        first = driver.commit()
        driver.init()
        assert driver.commit() == first


def test_no_variable_is_shared_or_survives_a_restart(tmp_path):
    def first_request(node):
        return driver.event("election_timeout", node)["messages"][0]["payload"]

    with driving_source(tmp_path, SOURCE) as driver:
        driver.init()
        assert "call=7 sent_to=[2] starts=1 settings.me=1 node.me=1" in first_request(1)
        assert "call=7 sent_to=[1] starts=1 settings.me=3 node.me=3" in first_request(3)
        driver.deliver(1, 2)
        second_request = driver.deliver(2, 1)["messages"][0]["payload"]
        assert "call=8 sent_to=[2, 3] starts=1 settings.me=1 node.me=1" in second_request
        driver.event("restart", 1)
        assert "call=7 sent_to=[2] starts=1 settings.me=1 node.me=1" in first_request(1)
