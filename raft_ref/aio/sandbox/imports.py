"""Caches the compiled code of modules, to make the restart of a simulated server fast.

A Raft that keeps its state in global variables is imported anew at every start of a server
(`Server.import_fresh`), which a check does thousands of times.
"""

from importlib.machinery import SourceFileLoader
from typing import Any

from raft_ref.aio.files import Files, using
from raft_ref.aio.sandbox.patching import replace_methods

_compiled: dict[tuple[type, str], Any] = {}


def install() -> None:
    """Cache the code of source files."""
    replace_methods(SourceFileLoader, {"get_code": _get_code})


def _get_code(real: Any, loader: SourceFileLoader, name: str) -> Any:
    files = Files.current
    with using(None):
        is_own = files and files.locate(loader.path, writes=False).startswith(files.root)
    if is_own:  # the server has written it, as it may a configuration
        return real(loader, name)
    if (key := (type(loader), loader.path)) not in _compiled:
        _compiled[key] = real(loader, name)
    return _compiled[key]
