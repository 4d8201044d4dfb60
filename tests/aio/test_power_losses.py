"""The files of the Python kit obey the one model of a power loss."""

import pytest

from raft_ref.aio.losses import PowerLoss
from tests.aio.driver import AdapterError, driving_source
from tests.support.power_losses import OLD, OLD_LOG, PROGRAMS

pytestmark = pytest.mark.expensive

SOURCE = """
import mmap, os, shutil
from pathlib import Path
def put(name, page, text, flags=0):
    os.pwrite(os.open(name, os.O_CREAT | os.O_WRONLY | flags), text.encode(), int(page) * 4096)
def add(name, text):
    with open(name, "a") as file:
        file.write(text)
def store(name, page, text):
    (memory := mmap.mmap(os.open(name, os.O_RDWR), 0))[int(page) * 4096] = ord(text)
    return memory
STEPS = {{
    "add": add, "put": put, "dsync": lambda *given: put(*given, os.O_DSYNC),
    "map": store, "msync": lambda *given: store(*given).flush(int(given[1]) * 4096, 1),
    "sync": lambda name: os.fsync(os.open(name, os.O_RDONLY)),
    "empty": lambda name: os.truncate(name, 0), "rmtree": lambda name: shutil.rmtree(name),
}}
class Mine(Calls):
    {settings}
    async def start(self):
        paths = map(Path, "ab")
        texts = ("/" if it.is_dir() else it.read_text() if it.exists() else "-" for it in paths)
        print(",".join(texts).replace("\\0", ""))
        await super().start()
    async def propose(self, command):
        if command.startswith("v"):
            add("log", command)
            return await super().propose(command)
        step, *arguments = command.split()
        (STEPS.get(step) or getattr(os, step))(*arguments)
"""
POWER_LOSSES = [("PowerLoss", int(power)) for power in PowerLoss]
REORDERED = "disk_faults = ['reordered_writes']"
WITHOUT_KILLS = {program: it for program, it in PROGRAMS.items() if "kill" not in program}
BETWEEN_CHANGES = {
    f"{OLD}; remove a; add a 2; sync a": ["-,-"],
    f"{OLD}; add b 2; sync b; rename b a": ["1,-"],
    f"{OLD}; add b 2; rename b a; sync a": ["1,2"],
}
"""The outcomes that the kit never shows, since it has one choice for all changes of a name."""


def outcomes(driver, output, program, crashes):
    """Return the outcome of each crash, and the notes on all."""
    found, notes = [], []
    for crash in crashes:
        driver.event("reset", 1)
        for step in program.split("; "):
            if step == "kill":
                driver.event("restart", 1)
            else:
                driver.event("propose", 1, command=step)
        notes += driver.custom(1, *crash).get("notes", ())
        found.append(output.read_text().splitlines()[-1])
    return found, notes


@pytest.fixture(scope="module")
def lose_power(tmp_path_factory):
    """Return the outcomes and notes of a program, under default settings."""
    folder = tmp_path_factory.mktemp("power")
    with driving_source(folder, SOURCE.format(settings="")) as driver:
        driver.init(output=str(output := folder / "output"))
        yield lambda program, crashes=POWER_LOSSES: outcomes(driver, output, program, crashes)


@pytest.mark.parametrize("program", WITHOUT_KILLS)
def test_a_power_loss_takes_up_to_all_that_is_unsynced(lose_power, program):
    (_, *found), allowed = lose_power(program)[0], PROGRAMS[program].of("plain")
    assert {*found} <= {*allowed}
    assert found[-1] == allowed[0]


@pytest.mark.parametrize(
    ("program", "outcome"),
    [
        ("add a 1", "-,-"),
        (f"{OLD}; add a 2", "1,-"),
        (f"{OLD}; add b 2; sync b; rename b a", "2,-"),
        (f"{OLD}; add b 2; rename b a; sync .", "1,-"),
        (f"{OLD}; remove a", "-,-"),
        (f"{OLD}; map a 0 2", "2,-"),
        (f"{OLD}; add a 2; kill", "12,-"),
    ],
)
def test_the_power_loss_of_stored_schedules_takes_only_plain_writes(lose_power, program, outcome):
    assert lose_power(program, [("PowerLoss",)])[0] == [outcome]


def test_a_removed_directory_comes_back_with_its_synced_files(lose_power):
    found, _ = lose_power(
        "mkdir c; add c/d 1; sync c/d; symlink c/d a; sync .; add c/d 2; rmtree c"
    )
    assert found == ["-,-", "-,-", "1,-", "1,-", "1,-"]


def test_the_note_on_a_lost_rename_says_what_to_sync(lose_power):
    (note,) = {*lose_power(f"{OLD_LOG}; add b 2; sync b; rename b a")[1]}
    assert "in propose: this rename to a is lost: sync its directory" in note


@pytest.mark.parametrize("mode", ["reordered", "posix"])
def test_reordered_writes_leave_the_outcomes_of_the_model(tmp_path, mode):
    source = SOURCE.format(settings=f"{REORDERED}; bare_posix = {mode == 'posix'}")
    crashes = [("raft.reorder_writes", kept) for kept in range(4)]
    with driving_source(tmp_path, source) as driver:
        driver.init(output=str(output := tmp_path / "output"))
        for program, allowed in WITHOUT_KILLS.items():
            if any(step in program for step in ("map", "mkdir", "link")):
                continue  # only a power loss takes these
            found, notes = outcomes(driver, output, program, crashes)
            unseen = BETWEEN_CHANGES.get(program, ()) if mode == "posix" else ()
            assert {*found} == {*allowed.of(mode)} - {*unseen}, program
            needs_posix = not {*found} <= {*allowed.of("reordered")}
            assert ("bare POSIX" in str(notes)) == needs_posix, program


def test_bare_posix_needs_reordered_writes(tmp_path):
    with (
        driving_source(tmp_path, SOURCE.format(settings="bare_posix = True")) as driver,
        pytest.raises(AdapterError, match="bare_posix needs reordered_writes"),
    ):
        driver.init()


@pytest.mark.parametrize(
    ("syncs_at_start", "acknowledges", "entries"),
    [(False, True, 0), (True, True, 1), (False, False, 1)],
)
def test_the_write_of_a_killed_process_is_lost_once_the_next_relies_on_it(
    tmp_path, syncs_at_start, acknowledges, entries
):
    source = f"""
    import json, os, storages
    class Appending(storages.Memory):
        def load(self):
            self.file = open("log", "ab+", buffering=0)
            if {syncs_at_start}:
                os.fsync(self.file)
            self.file.seek(0)
            self.state = json.loads([b"null", *self.file][-1])
            return json.loads(json.dumps(self.state))
        async def save(self, state):
            if (state := json.loads(json.dumps(state))) != self.state:
                self.state = state
                self.file.write(json.dumps(state).encode() + b"\\n")
                await asyncio.to_thread(os.fsync, self.file)
    storages.Memory = Appending
    class Mine(Calls): pass
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.settle()
        driver.event("propose", 1, command="v1")
        driver.finish(1)
        driver.event("heartbeat_timeout", 1)
        driver.hand_over(request := driver.take(1, 2))
        assert len(driver.event("restart", 2)["state"]["log"]) == 1
        if acknowledges:
            driver.hand_over(request)
            assert driver.take(2, 1)["kind"] == "AppendEntriesReply"
        reply = driver.custom(2, "PowerLoss", int(PowerLoss.ALL))
    assert len(reply["state"]["log"]) == entries
    assert ("sync the file at each start" in str(reply.get("notes"))) == (not entries)


@pytest.mark.parametrize(("cuts_first", "snapshot_index"), [(False, 1), (True, 0)])
def test_a_compaction_is_lost_only_if_its_entries_are(tmp_path, cuts_first, snapshot_index):
    source = f"""
    import json, os
    from pathlib import Path
    from raft_ref.aio import State
    class Mine(Calls):
        async def start(self):
            self.base = int(Path("snapshot").read_text()) if Path("snapshot").exists() else 0
            await super().start()
        def last_included(self):
            return self.base, min(self.base, 1)
        def state(self):
            state = super().state()
            return State(*state[:3], state.log[self.base:], max(state.commit_index, self.base))
        async def take_snapshot(self):
            if self.node.commit_index and not self.base:
                self.base = 1
                if {cuts_first}:
                    self.disk["state"][2].clear()
                with open("new", "w") as file:
                    file.write("1"); file.flush(); os.fsync(file)
                os.replace("new", "snapshot")
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        assert driver.event("compact", 1, index=1)["state"]["snapshot_index"] == 1
        reply = driver.custom(1, "PowerLoss", int(PowerLoss.ALL))
    assert reply["state"].get("snapshot_index", 0) == snapshot_index
    assert ("rename to snapshot is lost" in str(reply.get("notes"))) == cuts_first
