"""A crash keeps what was stored, and nothing touches the user's files."""

import pytest

from tests.aio.driver import PEER, AdapterError, driving, driving_source


@pytest.mark.expensive
@pytest.mark.parametrize(("storage", "term"), [("File", 2), ("Unsynced", 1)])
def test_a_power_loss_keeps_only_synced_files(tmp_path, storage, term):
    (tmp_path / "data").mkdir()
    (users := tmp_path / "data/state.json").write_text("[7, 2, []]")
    with driving(tmp_path, PEER / "adapter.py", "Calls", f"storage={storage}") as driver:
        assert "a missing fsync" not in driver.init()["left_out"]
        driver.event("election_timeout", 1)
        assert driver.event("restart", 1)["state"]["current_term"] == 1
        driver.event("election_timeout", 1)
        reply = driver.custom(1, "PowerLoss")
        assert reply["state"]["current_term"] == term
        assert ("storages.py:" in str(reply.get("notes"))) == (storage == "Unsynced")
    assert [*users.parent.iterdir()] == [users]
    assert users.read_text() == "[7, 2, []]"


@pytest.mark.expensive
def test_a_crash_names_the_unfinished_work_of_threads(tmp_path):
    source = """
    class Mine(Calls):
        async def propose(self, command):
            await asyncio.to_thread(print)
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("propose", 1, command="v1")
        assert driver.event("restart", 1)["notes"][0].startswith("mine.py:5 in propose: the crash")


@pytest.mark.expensive
def test_neither_finally_nor_a_buffer_stores_or_sends(tmp_path):
    source = """
    import os, shutil, tempfile
    class Mine(Calls):
        async def start(self):
            assert "late" not in self.disk and not os.path.exists("late")
            shutil.rmtree("users", ignore_errors=True)
            with tempfile.NamedTemporaryFile(dir=".", delete=False) as new:
                os.replace(new.name, "renamed")
            with open("buffered", "a") as file:
                assert file.tell() == 0
                file.write("lost")
                try:
                    await super().start()
                finally:
                    self.disk["late"] = True
                    try:
                        open("late", "w").close()
                    finally:
                        self.send(2, "goodbye")
    """
    (tmp_path / "users").mkdir()
    with driving_source(tmp_path, source) as driver:
        driver.init()
        for _ in range(40):  # garbage is collected in between
            assert driver.event("restart", 1)["messages"] == []
    assert {each.name for each in tmp_path.iterdir()} == {"mine.py", "users"}


def test_the_exception_of_a_background_task_has_its_traceback(tmp_path):
    source = """
    class Mine(Calls):
        async def propose(self, command):
            self.kept = asyncio.create_task(self.background())
        async def background(self):
            raise OSError("full")
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        with pytest.raises(AdapterError, match=r"(?s)13: OSError: full.*line 7, in background"):
            driver.event("propose", 1, command="v1")


@pytest.mark.expensive
@pytest.mark.parametrize("transport", ["Lines", "Aiohttp", "Httpx"])
def test_no_listener_hides_the_exception_of_a_handler(tmp_path, transport):
    source = f"""
    class Mine({transport}):
        async def handle(self, method, request):
            return request["misspelt"]
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        with pytest.raises(AdapterError, match="13: KeyError: 'misspelt'"):
            driver.deliver(1, 2)


STORES = {
    "put('a', sync=True); os.symlink('a', 'data')": True,
    "put('a', sync=True); os.link('a', 'data'); os.remove('a')": True,
    "put('data'); mmap.mmap(os.open('data', os.O_RDWR), 0, access=mmap.ACCESS_READ)": False,
    "put('data'); view = mmap.mmap(os.open('data', os.O_RDWR), 0)": True,
    "open('data', 'w').close(); os.write(os.open('data', os.O_WRONLY | os.O_SYNC), b'x')": True,
    "os.mkdir('a'); put('a/b', sync=True); os.rename('a', 'c'); os.symlink('c/b', 'data')": True,
    "os.mkdir('a'); put('a/b'); os.rename('a', 'c'); os.symlink('c/b', 'data')": False,
    "put('a'); os.link('a', 'data')": False,
    "os.mkdir('a'); os.chdir('a'); put('../data', sync=True)": True,
    "put('data', sync=True); put('a', 'y'); os.replace('a', 'data')": True,
    "put('data', sync=True); fcntl.flock(lock := os.open('data', 0), 2); os.dup(lock)": True,
}


@pytest.mark.expensive
def test_a_file_is_durable_whatever_its_name_and_only_by_a_sync(tmp_path):
    source = f"""
    import fcntl, mmap, os
    def put(path, text="x", sync=False):
        with open(path, "w") as file:
            file.write(text); file.flush()
            if sync: os.fsync(file)
    class Mine(Calls):
        async def start(self):
            open("log", "a").close()
            if os.path.exists("data"):
                fcntl.flock(file := open("data"), fcntl.LOCK_EX | fcntl.LOCK_NB)
                print(file.read())
            await super().start()
        async def propose(self, command):
            if command.isdigit():
                exec({[*STORES]!r}[int(command)])
    """
    with driving_source(tmp_path, source) as driver:
        for number, (store, survives) in enumerate(STORES.items()):
            driver.init(output=str(output := tmp_path / f"output-{number}"))
            driver.event("propose", 1, command=str(number))
            driver.custom(1, "PowerLoss")
            assert output.read_text().strip() == ("x" if survives else ""), store
