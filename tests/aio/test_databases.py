"""A power loss takes what SQLite and `shelve` have not synced. The kit asks about other stores."""

import pytest

from raft_ref.aio.losses import PowerLoss
from tests.aio.driver import driving_source

pytestmark = pytest.mark.expensive

SOURCE = """
import dbm
dbm._names[:] = [{implementation!r}]
import dbm.dumb, os, shelve, sqlite3, sys, types
sys.modules["dbm.gnu"] = types.ModuleType("dbm.gnu")
def connect(mode="delete", synchronous="extra", name="a.db", **named):
    db = sqlite3.connect(name, **{{"isolation_level": None}} | named)
    db.execute("pragma synchronous = extra")
    db.execute(f"pragma journal_mode = {{mode}}")
    db.execute("create table if not exists t(x)")
    db.execute(f"pragma synchronous = {{synchronous}}")
    return db
def add(db, *values):
    for value in values:
        db.execute("insert into t values (?)", [value])
    return db
def sync(*names):
    for name in names:
        os.fsync(os.open(name, os.O_RDONLY))
class Mine(Calls):
    async def start(self):
        found = ""
        if os.path.exists("a.db"):
            db = sqlite3.connect("a.db")
            assert db.execute("pragma integrity_check").fetchall() == [("ok",)]
            found = "".join(str(x) for x, in db.execute("select x from t"))
            db.close()
        elif os.path.exists("s.dir") or os.path.exists("s"):
            found = "".join(sorted(shelve.open("s", "w")))
        print(f"[{{found}}]")
        await super().start()
    async def propose(self, command):
        if command.startswith("v"):
            connect(name="trial.db")
            return await super().propose(command)
        exec(command, globals())
"""
ADVICE = "set PRAGMA synchronous = EXTRA, or journal_mode = WAL with synchronous = FULL"
WAL = "db = connect('wal', 'normal')"
DEFAULT = "db = connect('delete', 'full')"
ANY = "insert into t values (?)"
TWO = "insert into t values (1); insert into t values (2)"
RETURNING = "execute('insert into t values (1) returning x')"
RENAMED = "add(connect('delete', 'off', 'b.db'), 1).close(); os.rename('b.db', 'a.db')"
SQLITE = {
    **{
        f"add(connect({mode!r}, {synchronous!r}), 1, 2)": kept
        for mode in ("delete", "truncate", "persist", "memory", "off", "wal")
        for synchronous, kept in {
            "off": "",
            "normal": {"wal": "", "truncate": "1", "delete": "1"}.get(mode, "12"),
            "full": {"delete": "1"}.get(mode, "12"),
            "extra": "12",
        }.items()
    },
    f"{WAL}; add(db, 1).execute('pragma wal_checkpoint'); add(db, 2)": "1",
    f"{WAL}; db.execute('pragma wal_autocheckpoint = 1'); add(db, 1, 2)": "12",
    f"{WAL}; add(db, 1).close()": "1",
    f"{WAL}; add(db, 1); add(connect('wal'), 2); add(db, 3)": "12",
    f"{WAL}; add(db, 1); sync('a.db-wal'); add(db, 2)": "1",
    f"{WAL}; add(db, 1); sync('a.db')": "",
    f"{WAL}; add(db, 1); os.sync()": "1",
    "add(connect('wal', 'off'), 1).close()": "",
    "add(connect('delete', 'off'), 1); sync('a.db')": "1",
    "db = add(connect(), 1); db.execute('begin'); add(db, 2)": "1",
    "db = connect(); db.execute('begin'); add(db, 1).commit()": "1",
    "db = connect('delete', 'off'); db.execute('begin'); add(db, 1).commit()": "",
    "connect().executescript('pragma synchronous = off; insert into t values (1)')": "",
    "connect('delete', 'off').executescript("
    "'pragma synchronous = extra; insert into t values (1); pragma synchronous = off')": "1",
    f"{DEFAULT}; add(db, 1).close()": "",
    f"{DEFAULT}; add(db, 1); sync('.')": "1",
    f"{DEFAULT}; add(db, 1); sync('a.db')": "",
    f"{DEFAULT}; add(db, 1); add(connect(), 2); add(db, 3)": "12",
    f"{DEFAULT}; db.execute('pragma locking_mode = exclusive'); add(db, 1)": "1",
    f"{DEFAULT}; db.executemany({ANY!r}, [[1], [2]])": "1",
    f"{DEFAULT}; db.executescript('{TWO}')": "1",
    f"{DEFAULT}; db.executescript('begin; {TWO}; commit')": "",
    f"{DEFAULT}; db.isolation_level = ''; db.executescript('begin; {TWO}; commit')": "",
    f"{DEFAULT}; db.autocommit = False; add(db, 1).commit(); add(db, 2).commit()": "1",
    f"{DEFAULT}; db.{RETURNING}.fetchall(); db.execute('pragma synchronous = extra')": "",
    f"db = connect(); db.{RETURNING}.fetchone(); db.execute('pragma synchronous = off')": "1",
    f"db = connect(); [*db.{RETURNING}]": "1",
    "connect().executescript(\"insert into t values ('1;2') -- and;\")": "1;2",
    "add(connect(name='b.db'), 1).backup(connect())": "1",
    f"{RENAMED}; sync('.')": "",
    f"{RENAMED}; sync('a.db')": "1",
}
SHELF = "s = shelve.open('s'); s['1'] = 1"
SHELVES = {
    SHELF: ("", "", "1"),
    f"{SHELF}; s.sync(); s['2'] = 2": ("", "1", "12"),
    f"{SHELF}; s.close()": ("", "1", "1"),
    f"{SHELF}; s.sync(); sync(*[it for it in os.listdir() if it[0] == 's'])": ("1", "1", "1"),
    "s = shelve.Shelf(dbm.dumb.open('s')); s['1'] = 1; s.close()": ("", "", ""),
}
"""For each program, the keys that are left with each of `IMPLEMENTATIONS`."""
IMPLEMENTATIONS = "dbm.dumb", "dbm.gnu", "dbm.sqlite3"


def left_by(driver, output, program, power=PowerLoss.ALL):
    """Return the values that a power loss leaves, and the notes on it."""
    driver.event("reset", 1)
    driver.event("propose", 1, command=program)
    notes = driver.custom(1, "PowerLoss", int(power)).get("notes", [])
    return output.read_text().splitlines()[-1].strip("[]"), notes


def test_sqlite_keeps_what_its_settings_promise(tmp_path):
    with driving_source(tmp_path, SOURCE.format(implementation="dbm.dumb")) as driver:
        assert "a missing fsync" not in driver.init(output=str(tmp_path / "output"))["left_out"]
        for program, expected in SQLITE.items():
            kept, notes = left_by(driver, tmp_path / "output", program)
            assert kept == expected, program
            assert kept != "12" or not notes or "3" in program, program
        program = f"{WAL}; add(db, 1)"
        (note,) = left_by(driver, tmp_path / "output", program)[1]
        assert note.endswith(f"only at checkpoints with NORMAL: {ADVICE}")
        assert left_by(driver, tmp_path / "output", program, PowerLoss.WRITES) == ("1", [])
        program = f"{DEFAULT}; add(db, 1)"
        (note,) = left_by(driver, tmp_path / "output", program)[1]
        assert note.endswith(f"does not sync the removal of its journal: {ADVICE}")
        for saved_by_0_9_0 in range(4):
            assert left_by(driver, tmp_path / "output", program, saved_by_0_9_0) == ("1", [])


@pytest.mark.parametrize("implementation", IMPLEMENTATIONS)
def test_a_shelf_syncs_as_this_pythons_dbm_does(tmp_path, implementation):
    with driving_source(tmp_path, SOURCE.format(implementation=implementation)) as driver:
        driver.init(output=str(output := tmp_path / "output"))
        for program, kept in SHELVES.items():
            expected = kept[IMPLEMENTATIONS.index(implementation)]
            assert left_by(driver, output, program)[0] == expected, program


UNSEEN = {
    "file = open('a', 'wb', 0); file.write(b'x'); ctypes.CDLL(None).fsync(file.fileno())": (
        "the Raft calls fsync() in C"
    ),
    "ctypes.CDLL(None).write(os.open('a', os.O_CREAT | os.O_WRONLY), b'x', 1)": (
        "code in C writes a"
    ),
}


@pytest.mark.parametrize("power_loss", [True, False])
@pytest.mark.parametrize(("store", "reason"), UNSEEN.items())
def test_the_kit_asks_about_a_store_whose_syncs_it_cannot_see(tmp_path, store, reason, power_loss):
    source = f"""
    import ctypes, os
    class Mine(Calls):
        power_loss = {power_loss}
        async def start(self):
            {store}
            await super().start()
    """
    with driving_source(tmp_path, source) as driver:
        declared = driver.init()
    asked = [it for it in declared.get("unconfirmed", []) if it.startswith(reason)]
    assert len(asked) == power_loss
    assert "PowerLoss" not in str(declared["events"])
