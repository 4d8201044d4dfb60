"""Hand-made runs of the world of the kit for goroutines, and a stand-in that repeats them."""

import json
from pathlib import Path

from model_check.world.harness import Harness
from model_check.world.judges.run import JudgedRun, judge_run
from model_check.world.runner.process import EndedRun, RunSpec
from tests.support.recorded_programs import GivenRun
from tests.support.wire_scripts import Script

WORLD = Harness(("world", "--", "adapter"), is_world=True)


class WorldNotes:
    """The notes of a run. Each is a millisecond after the last."""

    def __init__(self, script: Script | None = None) -> None:
        self.script, self.notes = script or Script(0), []
        self._lives, self._operations = {}, []

    def note(self, kind: str, /, **fields: object) -> WorldNotes:
        self.notes.append((kind, {"t": len(self.notes) + 1, "line": 0, **fields}))
        return self

    def _of_life(self, kind: str, server: int, **fields: object) -> WorldNotes:
        return self.note(kind, server=server, life=self._lives.get(server, 1), **fields)

    def state(self, server: int, *, log=None, first: int = 1, **parts: object) -> WorldNotes:
        """``log`` has words such as ``2:v0001``; a bare term is an entry without a value."""
        if log is not None:
            words = (word.partition(":") for word in log.split())
            add = [[int(term), value or None] for term, _, value in words]
            parts["log"] = {"first": first, "from": first, "add": add}
        return self._of_life("state", server, **parts)

    def apply(self, server: int, words: str) -> WorldNotes:
        """``words`` are values, ``restore`` or ``resume``; each may follow ``INDEX:``."""
        for word in words.split():
            index, _, value = word.rpartition(":")
            fields = {value: True} if value in ("restore", "resume") else {"value": value or None}
            self._of_life("applied", server, **fields, index=int(index) if index else None)
        return self

    def item(self, kind: str, text: str, **fields: object) -> WorldNotes:
        return self.note("item", at=(len(self.notes) + 1) * 10**6, kind=kind, text=text, **fields)

    def event(
        self, kind: str, text: str, server: int | None = None, **fields: object
    ) -> WorldNotes:
        return self.note("event", what={"kind": kind}, text=text, server=server, **fields)

    def restart(self, server: int, kind: str = "kill") -> WorldNotes:
        self.item(kind, f"server {server} crashes")._of_life("life", server, event=kind)
        self._lives[server] = self._lives.get(server, 1) + 1
        return self._of_life("life", server, event="start")

    def write(self, server: int, value: str, *, is_acknowledged: bool = True) -> WorldNotes:
        self.item("write", f"a client writes x={value} at server {server}", key="x", value=value)
        if is_acknowledged:
            self.note("acknowledged", server=server, key="x", value=value)
            self._operation("set", server, value=value, result="OK")
        return self

    def read(self, server: int, result: str | None) -> WorldNotes:
        self.item("read", f"a client reads x at server {server}", servers=[server])
        return self._operation("get", server, result=result)

    def answer(self, kind: str, server: int, **fields: object) -> WorldNotes:
        """Add any operation of the history, in a moment of its own."""
        return self.item(kind, kind)._operation(kind, server, **fields)

    def _operation(self, kind: str, server: int, **fields: object) -> WorldNotes:
        now = len(self.notes)
        times = {"invoked": now / 1e6, "responded": (now + 0.5) / 1e6, "t": now}
        client = f"server {server}"
        self._operations.append(
            {"operation": kind, "client": client, "key": "x", **times, **fields}
        )
        return self

    def given(self, printed: str = "", **world: object) -> GivenRun:
        """The run with its last notes."""
        last = [
            ("faults_end", {"at": 10**9}),
            ("history", self._operations),
            ("world", {"servers": [1, 2, 3], **world}),
            ("done", ""),
        ]
        return GivenRun(self.script, [*self.notes, *last], printed)

    def judged(self, directory: Path, harness: Harness = WORLD, **world: object) -> JudgedRun:
        wire = directory / "wire.ndjson"
        wire.write_text("".join(f"{json.dumps(record)}\n" for record in self.script.records))
        noted = [(kind, json.dumps(value)) for kind, value in self.given(**world).notes]
        ended = EndedRun(
            spec=RunSpec(seed=0),
            exit_code=0,
            stopped_by="",
            notes={kind: [text for own, text in noted if own == kind] for kind, _ in noted},
            wire=wire,
            printed=wire,
            noted=noted,
        )
        return judge_run(ended, harness, directory / "history.ndjson")


def healthy(script: Script | None = None) -> WorldNotes:
    """A run in which server 1 leads term 1, and all commit and apply v0001."""
    run = WorldNotes(script)
    for server in (1, 2, 3):
        run.state(server, term=0, role="follower", commit=0, log="")
    run.state(1, term=1, role="leader").write(1, "v0001")
    for server in (1, 2, 3):
        run.state(server, term=1, commit=1, log="1:v0001").apply(server, "1:v0001")
    return run.read(1, "v0001")
