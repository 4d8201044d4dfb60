"""Hashes the source of the Raft that a search explores, for the search's checkpoints.

A search must not resume from states that other code has produced. With a digest for each file, the
message can also say which file has changed.
"""

import hashlib
from importlib.util import find_spec
from pathlib import Path

import raft_ref

_CORE = Path(raft_ref.__file__).parent


def core_files() -> list[Path]:
    """The files of the reference core, apart from the one that only exports its names."""
    paths = {*_CORE.glob("*.py"), *_CORE.glob("extensions/*.py")}
    return sorted(paths - {_CORE / "__init__.py"})


def code_identity(own: str | None) -> dict[str, str]:
    """A digest of each of the `core_files`, and of the user's file.

    ``own`` is the name of a core or mutant: see `model_check.raft.own_core`.
    """
    files = {path.relative_to(_CORE.parent).as_posix(): path for path in core_files()}
    place = (own or "").rpartition(":")[0]
    if place.endswith(".py"):
        files[place] = Path(place)
    elif place and (module := find_spec(place)) is not None and module.origin is not None:
        files[place] = Path(module.origin)
    return {
        f"the digest of {name}": hashlib.sha256(path.read_bytes()).hexdigest()[:12]
        for name, path in files.items()
        if path.is_file()
    }
