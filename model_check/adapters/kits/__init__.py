"""The kits for Go and Rust: libraries with the world around a Raft, for short adapters.

A kit owns the disk, the apply thread, the clients and the shutdown of a server. It is assembled
from its folder here and the protocol and simulation files of its language's skeleton. raft-ref
writes it into an ignored folder of the user's project, where compilers and editors find it.

A library's call that acts like a timeout, such as forgetting the leader, cannot be one of
``Library.Calls``. The adapter makes that call in ``Timeout`` instead, when a setting says so.
"""

from __future__ import annotations

import os
from importlib.resources import files
from pathlib import Path

from model_check.adapters.skeletons import skeleton_files

KITS = Path(".raft-ref/kit")
"""The folder of the kits, relative to the project file."""
MANIFESTS = {"go.mod": "go", "go.work": "go", "Cargo.toml": "rust"}
"""The language of each file in which a project can depend on a kit."""
_WITHOUT_MANIFESTS = frozenset({"node_modules", "target", "vendor"})


def kit_files(language: str) -> dict[str, str]:
    """Return the text of each file of a kit, by its path."""
    found = files(__name__).joinpath(language).iterdir()
    texts = {each.name: each.read_text("utf-8") for each in found if each.is_file()}
    for name, text in skeleton_files(language).items():
        if not name.startswith(("protocol.", "simulation")):
            continue
        if language == "go":
            texts[f"protocol/{name}"] = text.replace("\npackage main\n", "\npackage protocol\n")
        else:
            texts[name] = text
    return texts


def install_kits(project: Path) -> None:
    """Write or update the kits on which a manifest below the directory ``project`` depends."""
    for language in sorted(_used_kits(project)):
        update_file(project / KITS.parent / ".gitignore", "*\n")
        folder, texts = project / KITS / language, kit_files(language)
        for name, text in texts.items():
            update_file(folder / name, text)
        # Go would compile a file that only an earlier version of the kit had.
        for path in folder.rglob("*.go"):
            if path.relative_to(folder).as_posix() not in texts:
                path.unlink(missing_ok=True)


def _used_kits(project: Path) -> set[str]:
    """Return the languages whose kit a manifest names."""
    used = set()
    for directory, folders, names in os.walk(project):
        folders[:] = [each for each in folders if each[0] != "." and each not in _WITHOUT_MANIFESTS]
        for name in MANIFESTS.keys() & names:
            path, kit = Path(directory, name), (KITS / MANIFESTS[name]).as_posix()
            if path.is_file() and kit.encode() in path.read_bytes():
                used.add(MANIFESTS[name])
    return used


def update_file(path: Path, text: str) -> None:
    """Write a file unless it has this text, since build tools look at its modification time."""
    if path.is_file() and path.read_bytes() == text.encode():
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_name(f".{path.name}.{os.getpid()}")  # Another check may be compiling it.
    partial.write_bytes(text.encode())
    partial.replace(path)
