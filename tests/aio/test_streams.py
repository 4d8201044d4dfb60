"""Connections fail and deliver their bytes as those of TCP may."""

import pytest

from tests.aio.driver import AdapterError, driving_source

pytestmark = pytest.mark.expensive


def test_a_reader_that_retries_after_a_timeout_learns_of_the_reset(tmp_path):
    source = """
    class Mine(Lines):
        async def read(self, reader):
            while True:
                try:
                    return await asyncio.wait_for(super().read(reader), 5)
                except TimeoutError:
                    continue
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        assert "offered" not in driver.event("request_timeout", 1)["state"]


def test_split_frames_break_only_a_reader_that_expects_whole_ones(tmp_path):
    source = """
    class Mine(Lines):
        split_frames = True

        async def read(self, reader):
            if self.options and (data := await reader.read(4096)):
                return json.loads(data)
            return await super().read(reader)
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        assert driver.states[3]["commit_index"] == 1
        driver.init(careless="yes")
        with pytest.raises(AdapterError, match="13: JSONDecodeError"):
            driver.commit()


def test_a_console_on_a_unix_socket_is_never_opened(tmp_path):
    source = """
    class Mine(Lines):
        async def start(self):
            await asyncio.start_unix_server(print, "console")
            await super().start()
    """
    with driving_source(tmp_path, source) as driver:
        assert [it["name"] for it in driver.init()["settings"]] == ["short_reads"]
    assert not (tmp_path / "console").exists()


def test_an_error_is_a_reply_if_other_replies_are_known(tmp_path):
    source = """
    class Mine(Lines):
        async def handle(self, method, request):
            if request.get("entries") and self.id >= int(self.options["failing"]):
                return {"error": "server_error"}
            return await super().handle(method, request)

        async def request(self, *arguments):
            if "error" in (reply := await super().request(*arguments)):
                raise ConnectionError
            return reply
    """
    with driving_source(tmp_path, source) as driver:
        with pytest.raises(AdapterError, match="no AppendEntriesReply in"):
            driver.init(failing="1")
        driver.init(failing="3")
        assert "Other" in {each["kind"] for each in driver.commit()}
        assert driver.states[2]["commit_index"] == 1
