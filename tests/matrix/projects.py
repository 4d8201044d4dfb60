"""Sets up the project of a cell, as its user would."""

import shutil
from pathlib import Path

from tests.matrix.cells import STYLES, Cell
from tests.matrix.python import hosts

_BUILD = "GOWORK=off CGO_ENABLED=0 go build -mod=mod -buildvcs=false"
_PROGRAM = f'program = true\nbuild = "{_BUILD} -o store ./server"\nquick_share = 0.25\n'
_SETTINGS = {
    "goroutines": f'threads = true\nbuild = "{_BUILD} -o store ./adapter"\nadapter = "./store"\n',
    "program": _PROGRAM + 'adapter = "server/with_states.py"\n',
    "bare-program": _PROGRAM + 'adapter = "server/adapter.py"\n',
}


def project_of(cell: Cell, folder: Path) -> tuple[Path, list[str]]:
    """Return the directory and the last arguments of ``raft-ref conform`` for ``cell``. The cells
    of one kind share a directory in ``folder``."""
    if cell.kind not in _SETTINGS:
        return hosts.arguments(cell)
    project = folder / cell.kind
    if not project.exists():
        shutil.copytree(Path(__file__).with_name("go"), project)
        (project / "raft-ref.toml").write_text(f"[conform]\n{_SETTINGS[cell.kind]}")
        if cell.kind != "goroutines":  # a program does not use the kit
            (project / "go.mod").write_text("module matrix\n\ngo 1.27\n")
    return project, [f"--option={name}={value}" for name, value in options_of(cell).items()]


def options_of(cell: Cell) -> dict[str, str]:
    """Return the options by which the Raft in Go takes its style and its bug."""
    traits = (name for name, has in STYLES[cell.style]._asdict().items() if has)
    return {"traits": ",".join(traits), "bug": cell.bug or "none"}
