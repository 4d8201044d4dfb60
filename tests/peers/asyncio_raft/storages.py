"""The ways in which the Raft stores its state. All servers use the same paths."""

import asyncio
import json
import os
import shelve
import sqlite3
from pathlib import Path


class Memory:
    is_slow = False

    def __init__(self, disk):
        self.disk = disk

    def load(self):
        return self.disk.get("state")

    def write(self, state):
        self.disk["state"] = state

    async def save(self, state):
        if self.is_slow:
            await asyncio.to_thread(self.write, state)
        else:
            self.write(state)


class Threaded(Memory):
    is_slow = True


class Nothing(Memory):
    def write(self, state):
        pass


class File(Memory):
    path, sync = Path("data/state.json").absolute(), os.fsync

    def load(self):
        self.path.parent.mkdir(parents=True, exist_ok=True)
        return json.loads(self.path.read_text()) if self.path.exists() else None

    def write(self, state):
        with open("data/state.new", "w") as file:
            json.dump(state, file)
            file.flush()
            self.sync(file.fileno())
        os.replace("data/state.new", self.path)
        self.sync_directory()

    def sync_directory(self):
        directory = os.open("data", os.O_RDONLY)
        self.sync(directory)
        os.close(directory)


class Unsynced(File):
    def sync(self, descriptor):
        pass


class UnsyncedRename(File):
    def sync_directory(self):
        pass


class Shelf(Memory):
    def load(self):
        self.disk = shelve.open("state")  # noqa: S301, SIM115
        return super().load()

    def write(self, state):
        super().write(state)
        self.disk.sync()
        os.sync()  # since not every implementation of dbm does


class Sqlite(Threaded):
    synchronous = "EXTRA"

    def load(self):
        self.database = sqlite3.connect("state.db", check_same_thread=False)
        self.database.execute(f"PRAGMA synchronous = {self.synchronous}")
        self.database.execute("CREATE TABLE IF NOT EXISTS state (id PRIMARY KEY, value)")
        row = self.database.execute("SELECT value FROM state").fetchone()
        return row and json.loads(row[0])

    def write(self, state):
        with self.database:
            self.database.execute("REPLACE INTO state VALUES (1, ?)", [json.dumps(state)])


class DefaultSqlite(Sqlite):
    synchronous = "FULL"


class UnsyncedSqlite(Sqlite):
    def load(self):
        state = super().load()
        self.database.execute("PRAGMA synchronous = OFF")
        return state
