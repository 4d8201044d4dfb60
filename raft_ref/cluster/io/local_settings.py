"""Writes the TOML settings files for a cluster of Raft servers that all run on this machine.

`local_cluster` calls this before it starts the processes. Each server gets a folder of its own, and
free ports on loopback. The *founders* are the cluster's first members. `settings` describes the
file, and reads it.
"""

import os
import secrets
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from raft_ref.cluster.io.durable import write_durably
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.secret import make_secret, read_secret
from raft_ref.cluster.io.settings import DATABASE, SECRET, TRACE, Address, SettingsError
from raft_ref.cluster.io.snapshot_files import DirectoryFiles
from raft_ref.cluster.server.jobs import snapshot_names
from raft_ref.types import NodeId

type Links = Mapping[tuple[NodeId, NodeId], Address]
"""By connecting server and destination: the address to connect to."""

SETTINGS = "settings.toml"
LOG = "log.ndjson"


def require_unused(directory: Path, settings: list[Path]) -> None:
    """Refuse a directory in which new servers would not start, before anything is written."""
    for folder in (path.parent for path in settings):
        if os.path.lexists(folder) and not folder.is_dir():
            raise SettingsError(f"{folder} is no directory: move it, or choose another directory")
        if os.path.isdir(log := folder / LOG):
            raise SettingsError(f"{log} is no file: move it, or choose another directory")
    for folder in sorted(directory.glob("server-*/")):
        data = [path.name for name in (f"{DATABASE}*", TRACE) for path in folder.glob(name)]
        with suppress(OSError):  # writing the settings reports a folder that cannot be used
            data += snapshot_names(DirectoryFiles(folder))
        if data:
            raise SettingsError(
                f"{folder} has {min(data)}, but no {SETTINGS}: restore the settings of all "
                "servers, or choose another directory for a new cluster"
            )
    if (directory / SECRET).exists():
        read_secret(directory / SECRET)


def write_founder_settings(
    paths: list[Path], links: Links, tracing: Mapping[str, object], more: str
) -> None:
    """Write the secret and the settings of a new cluster. Raises `SettingsError`."""
    ports = free_ports(2 * len(paths))
    addresses = [Address(HOST, port) for port in ports]
    servers = dict(enumerate(addresses[: len(paths)], start=1))
    clients = addresses[len(paths) :]
    name = secrets.token_hex(16)
    directory = paths[0].parent.parent
    try:
        directory.mkdir(0o700, parents=True, exist_ok=True)
    except OSError as error:
        raise SettingsError(
            f"cannot write {error.filename or directory}: {error.strerror}"
        ) from None
    make_secret(directory / SECRET)
    for number, (path, client) in enumerate(zip(paths, clients, strict=True), start=1):
        content = {
            "id": number,
            "cluster": name,
            "secret": f"../{SECRET}",
            "directory": ".",
            "client": client,
            **tracing,
            "servers": {to: links.get((number, to), each) for to, each in servers.items()},
        }
        write_settings(path, content, more)


def write_settings(path: Path, content: Mapping[str, object], more: str = "") -> None:
    """Write one server's settings, followed by the text ``more``. Raises `SettingsError`."""
    try:
        path.parent.mkdir(0o700, exist_ok=True)
        write_durably(path, _as_toml(content) + more)
    except OSError as error:
        raise SettingsError(f"cannot write {error.filename or path}: {error.strerror}") from None


def _as_toml(content: Mapping[str, object]) -> str:
    import tomlkit  # not at the top, since a server only reads settings

    return tomlkit.dumps(_with_texts(content))


def _with_texts(value: Any) -> Any:
    """Return a setting with strings in place of addresses, and of the ids that are its keys."""
    if isinstance(value, Mapping):
        return {str(key): _with_texts(each) for key, each in value.items()}
    return str(value) if isinstance(value, Address) else value
