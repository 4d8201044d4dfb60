"""An adapter process for a class in any file, such as a test module; see `raft_ref.testing`."""

import argparse
import atexit
import gc
import json
import os
import sys
import threading
from contextlib import nullcontext
from functools import reduce
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, module_from_spec, spec_from_file_location
from pathlib import Path
from typing import Any

from raft_ref import adapter
from raft_ref.entry.definitions import definitions
from raft_ref.entry.stand_ins import without_test_frameworks


def imported(name: str, path: Path) -> Any:
    """Import the file or directory ``path`` as ``name``, after the packages around it.

    The name need not be on the import path, as with pytest's ``--import-mode=importlib``.
    """
    path = path.parent if path.name == "__init__.py" else path
    package, _, last = name.rpartition(".")
    parent = imported(package, path.parent) if package else None
    if parent and name in sys.modules:  # its package has imported it
        return sys.modules[name]
    file = path / "__init__.py" if path.is_dir() else path
    spec = spec_from_file_location(name, file) if file.exists() else _namespace(name, path)
    assert spec is not None
    sys.modules[name] = module = module_from_spec(spec)
    if spec.loader:
        spec.loader.exec_module(module)
    if parent:
        setattr(parent, last, module)
    return module


def _namespace(name: str, folder: Path) -> ModuleSpec:
    """Return the spec of a package without ``__init__.py``, which may have further folders."""
    found = find_spec(name)
    spec = ModuleSpec(name, None, is_package=True)
    others = found.submodule_search_locations if found and not found.origin else None
    spec.submodule_search_locations = [str(folder), *(others or ())]
    return spec


def _try_exit_handlers() -> None:
    """Let the asyncio kit report what it stops at the exit. The adapters of a check are reused, and
    exit only after the verdict."""
    threading.Timer(1, os._exit, [0]).start()  # a handler may wait for a thread
    atexit._run_exitfuncs()


def main() -> None:
    """Serve the class that the command line names."""
    parser = argparse.ArgumentParser(description="An adapter for a class in a Python file.")
    parser.add_argument("file", type=Path)
    parser.add_argument("name", metavar="MODULE:CLASS")
    parser.add_argument("--path", action="append", default=[], help="a directory for imports")
    parser.add_argument("--asyncio", action="store_true", help="the class is an AsyncioServer")
    parser.add_argument("--definitions", action="store_true", help="only list what is imported")
    parser.add_argument("--frameworks", action="store_true", help="import pytest and hypothesis")
    given = parser.parse_args()
    module, _, name = given.name.partition(":")
    if not given.file.is_file():
        parser.error(f"there is no file {given.file}")
    sys.path[:0], sys.argv[:] = given.path, [str(given.file)]
    replies = os.dup(1)
    os.dup2(2, 1)  # an import may print
    if given.asyncio:
        gc.disable()  # as the kit does later; imports leave little garbage
        from raft_ref.aio import install

        install()
    with nullcontext() if given.frameworks else without_test_frameworks():
        server = reduce(getattr, name.split("."), imported(module, given.file))
    sys.stdout.flush()
    if given.definitions:
        with open(replies, "w", encoding="utf-8") as output:
            json.dump(definitions(server), output)
        if given.asyncio:
            _try_exit_handlers()
        os._exit(0)  # an import may have started a thread
    os.dup2(replies, 1)
    os.close(replies)
    if given.asyncio:
        from raft_ref.aio import serve

        serve(server)
    else:
        adapter.serve(name, server)


if __name__ == "__main__":
    main()
