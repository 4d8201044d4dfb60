"""How raft-ref is installed: how to add an extra, and whether its files are intact."""

from __future__ import annotations

import base64
import hashlib
import json
import shlex
import sys
from importlib.metadata import Distribution, PackageNotFoundError, PackagePath, distribution
from importlib.util import find_spec
from pathlib import Path

from raft_ref.entry import OURS


def how_to_add(extra: str) -> str:
    """The command that adds an extra to this installation.

    It names the packages of the extra. A command that named raft-ref would look for it on PyPI,
    where the name is not ours.
    """
    installed = _installed()
    if installed is None or _is_editable(installed):
        return f"in your clone, pip install '.[{extra}]'"
    parts = (each.partition(";") for each in installed.requires or ())
    packages = [name.strip() for name, _, marker in parts if extra in shlex.split(marker)]
    return shlex.join([*_installer(), *packages])


def damage() -> str | None:
    """In one line, a module of ours that has changed or vanished since it was installed, if any.

    Installers let a package overwrite the files of another, and remove them with it.
    """
    installed = _installed()
    if installed is None:
        return None
    # `Distribution.files` leaves out missing files since Python 3.12.
    for line in (installed.read_text("RECORD") or "").splitlines():
        name, recorded, _ = line.rsplit(",", 2)
        if name.endswith(".py") and PackagePath(name).parts[0] in OURS:
            path = Path(str(installed.locate_file(name)))
            if not path.is_file() or (recorded.startswith("sha256=") and recorded != _hash(path)):
                return (
                    f"{path} was overwritten or removed, probably by another package of that "
                    "name: install raft-ref in an environment of its own, with pipx or uv tool"
                )
    return None


def _hash(path: Path) -> str:
    digest = hashlib.sha256(path.read_bytes()).digest()
    return "sha256=" + base64.urlsafe_b64encode(digest).decode().rstrip("=")


def _installed() -> Distribution | None:
    try:
        return distribution("raft-ref")
    except PackageNotFoundError:
        return None


def _is_editable(installed: Distribution) -> bool:
    origin = json.loads(installed.read_text("direct_url.json") or "{}")
    return bool(origin.get("dir_info", {}).get("editable"))


def _installer() -> tuple[str, ...]:
    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").exists():
        return "pipx", "inject", environment.name
    if find_spec("pip") is None:  # uv makes environments without it
        return "uv", "pip", "install", "--python", sys.executable
    return sys.executable, "-m", "pip", "install"
