"""The files of the Python kit obey the one model of a power loss."""

import pytest

from tests.aio.driver import AdapterError, driving_source
from tests.support.power_losses import OLD, PROGRAMS, as_seen

pytestmark = pytest.mark.expensive

SOURCE = """
import os
from pathlib import Path
def put(name, page, text, flags=0):
    os.pwrite(os.open(name, os.O_CREAT | os.O_WRONLY | flags), text.encode(), int(page) * 4096)
def add(name, text):
    with open(name, "a") as file:
        file.write(text)
STEPS = {{
    "add": add, "put": put, "dsync": lambda *given: put(*given, os.O_DSYNC),
    "sync": lambda name: os.fsync(os.open(name, os.O_RDONLY)),
    "rename": lambda *names: os.rename(*names), "remove": lambda name: os.remove(name),
    "empty": lambda name: os.truncate(name, 0),
}}
class Mine(Calls):
    {settings}
    async def start(self):
        texts = (it.read_text() if it.exists() else "-" for it in map(Path, "ab"))
        print(",".join(texts).replace("\\0", ""))
        await super().start()
    async def propose(self, command):
        if command.startswith("v"):
            add("log", command)
            return await super().propose(command)
        step, *arguments = command.split()
        STEPS[step](*arguments)
"""
REORDERED = "disk_faults = ['reordered_writes']"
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


@pytest.mark.parametrize("settings", ["", "disk_faults = ['write_errors']"])
def test_a_power_loss_leaves_the_worst_outcome_whatever_errors_are_declared(tmp_path, settings):
    with driving_source(tmp_path, SOURCE.format(settings=settings)) as driver:
        driver.init(output=str(output := tmp_path / "output"))
        for program, allowed in PROGRAMS.items():
            found, _ = outcomes(driver, output, program, [("PowerLoss",)])
            assert as_seen(found, "plain") == allowed.of("plain")[:1], program


@pytest.mark.parametrize("mode", ["reordered", "posix"])
def test_reordered_writes_leave_the_outcomes_of_the_model(tmp_path, mode):
    source = SOURCE.format(settings=f"{REORDERED}; bare_posix = {mode == 'posix'}")
    crashes = [("raft.reorder_writes", kept) for kept in range(4)]
    with driving_source(tmp_path, source) as driver:
        driver.init(output=str(output := tmp_path / "output"))
        for program, allowed in PROGRAMS.items():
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
