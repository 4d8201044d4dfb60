"""Builds the world of the kit for goroutines, and variants of the example for it."""

import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

from model_check.adapters import SOURCES
from model_check.building.go import find_go
from model_check.building.go_overlay import KIT, make_overlay
from model_check.world.harness import Harness
from tests.support.edits import TextEdit

EXAMPLE = SOURCES / "templates" / "goroutines"
_MODULE = f"""module example
go 1.27
require raftref/goroutines v0.0.0
replace raftref/goroutines => "{KIT}"
"""
_SCRAMBLED = """
type scrambled struct{ net.Conn }

func (c scrambled) Read(data []byte) (int, error) {
	count, err := c.Conn.Read(data)
	copy(data, flipped(data[:count]))
	return count, err
}

func (c scrambled) Write(data []byte) (int, error) { return c.Conn.Write(flipped(data)) }

func flipped(data []byte) []byte {
	data = slices.Clone(data)
	for i := range data {
		data[i] ^= 0xa5
	}
	return data
}

func accept(listener net.Listener) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		go rpc.ServeConn(scrambled{conn})
	}
}

// Transport.
"""
OWN_FRAMING = (
    TextEdit("example.go", "\n// Transport.\n", _SCRAMBLED),
    TextEdit("example.go", "go rpc.Accept(listener)", "go accept(listener)"),
    TextEdit("example.go", "rpc.NewClient(conn)", "rpc.NewClient(scrambled{conn})"),
)
"""Edits after which no message can be decoded."""
HISTORY_ALONE = (
    *OWN_FRAMING,
    TextEdit("adapter.go", "{ s.ApplyAt(index, operation) }", "{}"),
    TextEdit(
        "adapter.go",
        "State: func() goroutines.State {",
        "State: map[int]func() goroutines.State{1: func() goroutines.State {",
    ),
    TextEdit("adapter.go", "\t\t},\n\t}, err", "\t\t}}[0],\n\t}, err"),
)
"""Edits after which only the clients' history shows anything."""


class WorldBuilder:
    """Builds the world on construction, and then adapters beside it."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        overlay = make_overlay(find_go(directory).root, directory / "overlay", [KIT])
        self._flag = overlay.write(directory / "overlay.json")
        self._environment = os.environ | overlay.environment | {"GOFLAGS": "", "GOWORK": "off"}
        self._world = self._build(KIT / "world", directory / "world")

    def example(
        self,
        name: str,
        edits: Iterable[TextEdit] = (),
        adapter: Path | None = None,
        added: Iterable[Path] = (),
    ) -> Harness:
        """Return the harness of the example with these edits, perhaps with another adapter and
        further files."""
        texts = {file.name: file.read_text() for file in EXAMPLE.glob("*.go")} | {"go.mod": _MODULE}
        texts |= {file.name: file.read_text() for file in added}
        if adapter:
            texts["adapter.go"] = adapter.read_text()
        for edit in edits:
            assert texts[edit.file].count(edit.old) == 1, edit
            texts[edit.file] = texts[edit.file].replace(edit.old, edit.new)
        (folder := self._directory / name).mkdir(exist_ok=True)
        for file, text in texts.items():
            (folder / file).write_text(text)
        return Harness((self._world, "--", self._build(folder, folder / "adapter")), is_world=True)

    def module(self, source: Path) -> Harness:
        """Return the harness of a Go module whose ``go.mod`` does not yet name the kit."""
        folder = shutil.copytree(source, self._directory / source.name)
        with (folder / "go.mod").open("a") as file:
            file.write(_MODULE[_MODULE.index("require") :])
        return Harness((self._world, "--", self._build(folder, folder / "adapter")), is_world=True)

    def test(self, file: Path) -> None:
        """Run a file of Go tests that imports the kit."""
        (folder := self._directory / file.stem).mkdir()
        (folder / "go.mod").write_text(_MODULE)
        shutil.copy(file, folder)
        self._go(folder, "test", "-vet=off")

    def _build(self, folder: Path, program: Path) -> str:
        self._go(folder, "build", "-o", str(program))
        return str(program)

    def _go(self, folder: Path, *arguments: str) -> None:
        command = ["go", *arguments, "-buildvcs=false", "-trimpath", "-ldflags=-w", self._flag]
        subprocess.run(command, cwd=folder, env=self._environment, check=True)  # noqa: S603
